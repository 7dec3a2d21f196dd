/* Keeps the chosen key and time in the page's URL, so that links and the Back button work. We call what
 * the URL describes a *place*. This file is part of the script in keys_page.html.
 *
 *   #key=/config/a&version=17&at=2026-12-22T14:02:00Z&until=2026-12-22T14:03:00Z&by=anna&view=compare
 *
 * `version` is a revision, or "latest". If `key` is a folder, it selects a transaction. `view` is "keys"
 * for the tree, or "compare". `below` limits the page to the keys with a prefix. */

const PARTS = ['key', 'version', 'at', 'until', 'by', 'view', 'below'];

const encoded = (key) => key.replace(/[^\w.~/-]/g, (c) => `%${hex(c)}`);
const decoded = (text) => text.replace(/%([0-9a-f]{2})/gi, (_, digits) => String.fromCharCode(parseInt(digits, 16)));

function placeText() {
    const name = chosen?.folder || chosen?.key;
    const version = name === undefined ? null : (chosen.linked ?? chosen.selected ?? null);
    const view = showsTree ? 'keys' : showsNet && until !== null ? 'compare' : null;
    const parts = [
        ...(name === undefined
            ? []
            : [`key=${encoded(name).replace(/\/$/, chosen.folder === undefined ? '%2f' : '/')}`]),
        ...(version === null ? [] : [`version=${version === Infinity ? 'latest' : version}`]),
        ...(wanted === null ? [] : [`at=${isoText(wanted)}`]),
        ...(until === null ? [] : [`until=${isoText(until)}`]),
        ...(only === null ? [] : [`by=${encoded(only)}`]),
        ...(wanted === null || view === null ? [] : [`view=${view}`]),
        ...(linkedScope === '' ? [] : [`below=${encoded(linkedScope)}`]),
    ];

    return parts.length === 0 ? '' : `#${parts.join('&')}`;
}

let opening = null; /* what openPlace is about to show */

/* Updates the URL and adds a history entry, so that the browser's Back button works. Consecutive moves
 * of the slider share one entry. */
function keepPlace() {
    const slides = document.activeElement === $('time');

    if (location.hash !== placeText() && !hasLoginEnded() && !isLeaving) {
        const url = placeText() || withoutPlace();
        history[opening !== null || (slides && history.state?.slides) ? 'replaceState' : 'pushState'](
            {slides, owner: placeOwner()},
            '',
            url,
        );
    }
}

const readPlace = () =>
    new Map(
        location.hash
            .slice(1)
            .split('&')
            .map((part) => {
                const [name, value] = part.split(/=(.*)/);
                return [name, value];
            }),
    );
const linkedScope = decoded(readPlace().get('below') ?? ''); /* show only the keys that begin with it */
setAreas([{folder: linkedScope}]);

/* Shows what the URL describes. */
async function openPlace() {
    const place = readPlace();

    opening = place;
    try {
        if (place.has('at')) {
            await renewClock();
        }
        if (opening === place) {
            await showPlace(place);
        }
    } finally {
        opening = opening === place ? null : opening;
    }
}

/* Interprets the parts of a link. Other programs may have escaped any of their characters. `faults` has
 * a sentence for each part that we have to ignore. */
function viewOf(place) {
    const faults = [];
    const textIn = (name) => (place.has(name) ? decoded(place.get(name) ?? '') : null);
    const refuse = (name, why) => {
        faults.push(
            `This page ignores "${shown(decoded(name))}${place.get(name) ? `=${shown(textIn(name))}` : ''}" in the link, because ${why}.`,
        );
        return null;
    };
    const timeIn = (name) => {
        const second = textIn(name) === null ? null : parseTime(textIn(name), secondNow());
        return Number.isNaN(second) ? refuse(name, 'it is not a time') : second;
    };
    let [second, end, linked] = [timeIn('at'), timeIn('until'), textIn('version')];

    if (second > secondNow()) {
        second = refuse('at', 'it is in the future');
    }
    if (end !== null && (second === null || end <= second)) {
        end = refuse('until', 'the link has no earlier time to begin with');
    }
    if (linked !== null) {
        linked = !textIn('key')
            ? refuse('version', 'the link has no key')
            : linked === 'latest'
              ? Infinity
              : /^[1-9]\d{0,14}$/.test(linked)
                ? Number(linked)
                : refuse('version', 'it is not a revision');
    }
    [...place.keys()]
        .filter((name) => name !== '' && !PARTS.includes(name))
        .forEach((name) => refuse(name, 'it does not know that part'));
    return {key: textIn('key') ?? '', author: textIn('by'), view: textIn('view'), second, end, linked, faults};
}

async function showPlace(place) {
    const {key, author, view, second, end, linked, faults} = viewOf(place);

    [showsTree, showsNet] = [view === 'keys', view === 'compare'];
    foldersAbove(key).forEach((folder) => openFolders.add(folder));
    /* The user may have clicked on another key while we were asking for the node's clock. */
    if (key !== '' && chosen === null && choosing === null) {
        chosen = place.get('key').endsWith('/')
            ? {folder: key, linked}
            : {key, asOf: 0, linked}; /* if a key itself ends in "/", the URL has %2f there */
    }
    await loadMissing(now, openFolders);
    if (opening !== place) {
        return; /* the Back button was used again */
    }
    if (second !== null) {
        await goTo(second, end, {author});
    } else if (times.shown !== null && times.shown[1] < times.revision) {
        await goTo(times.shown[0], null, {revision: times.shown[1]});
    } else {
        await backToNow();
    }
    drawNow();
    revealChosenRow();
    if (
        Number.isFinite(linked) &&
        chosen?.selected === linked &&
        chosen.compared?.versions.all.every(({revision}) => revision !== linked)
    ) {
        showMessage(
            `This node has no version of this key with revision ${count(linked)}. It may have forgotten it.`,
            'warn',
        );
    } else if (faults.length > 0) {
        showMessage(faults.join(' '), 'warn');
    }
}

/* The Back button was used, or the URL was changed. */
addEventListener('popstate', () => {
    const place = readPlace();

    if (LINK_WITH_TOKEN.test(location.hash) || decoded(place.get('below') ?? '') !== linkedScope) {
        location.reload();
    } else if (location.hash !== placeText()) {
        chooseNothing();
        openPlace().catch(showFault);
    }
});
