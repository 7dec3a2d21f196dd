/* Shows the history of the chosen key: its versions, the lines that each version changed, and who wrote
 * each line. This file is part of the script in keys_page.html. */

const VERSIONS = 100; /* how many versions we read per request */
const VERSIONS_SHOWN = 5;
const BLAME_BYTES = 2 ** 24; /* most bytes of old values that we read to find who wrote each line */
const LINES_SHOWN = 5000;

/* --- versions of a key --- */

/* Reads a key's versions up to `revision`. In the result, `all` lists them newest first, each as
 * {revision, second, by, version, size, deleted, expired}. `asOf` is the revision at which we can read
 * the newest version's value. */
async function readVersions(key, revision) {
    const {lines: all, asOf} = await allLines(
        await list(key, {
            'X-Versions': String(VERSIONS),
            'X-Consistency': 'local',
            ...(revision > 0 ? {'X-Revision': String(revision)} : {}),
        }),
    );

    return {
        key,
        hasMore: all.length === VERSIONS,
        reading: null,
        asOf,
        pairs: new Map(),
        writers: new Map(),
        all: all.map((line) => ({
            ...line,
            by: shown(bytesIn(line, 'by') ?? ''),
            second: Date.parse(line.time) / 1000 || 0,
        })),
    };
}

/* Returns a key's latest versions. If there are so many that they do not reach back to the time range
 * on display, we return the versions up to the end of that range instead. */
async function versionsOf(key) {
    const versions = await readVersions(key, latest);
    const last = past?.last ?? null;

    return last !== null && versions.all.length === VERSIONS && versions.all.at(-1).revision > past.revision
        ? readVersions(key, last)
        : versions;
}

/* Reads the next batch of older versions, if the node still has any, and appends them. */
async function readOlder(versions) {
    versions.reading ??= readVersions(versions.key, versions.all.at(-1).revision - 1).catch((error) => {
        if (!error.isFinal) {
            versions.reading = null; /* the next call tries again */
            throw error;
        }
        return {all: [], hasMore: false};
    });
    const {all, hasMore} = await versions.reading;

    if (versions.reading !== null) {
        /* unless a concurrent call has already added them */
        versions.reading = null;
        versions.all.push(...all);
        versions.hasMore = hasMore;
    }
}

/* Returns the key-value pair at version `i`, or undefined if the key did not exist then. We read it
 * just before the next version, because the revision of the oldest version may have been compacted. */
function pairAt(versions, i) {
    if (!versions.pairs.has(i)) {
        const revision = i === 0 ? versions.asOf : versions.all[i - 1].revision - 1;
        const reading = read(versions.key, revision).then(({pair}) => pair);
        versions.pairs.set(i, reading);
        reading.catch(() => versions.pairs.delete(i));
    }
    return versions.pairs.get(i);
}
const linesOfPair = async (pair) => (pair === undefined ? '' : (await readable(pair.value, true)).text);

/* Returns the texts of two pairs. Formatting or unpacking can hide all that differs between the values.
 * We then return them as they are stored. */
async function textsToCompare(before, after) {
    const texts = await Promise.all([before, after].map(linesOfPair));

    return texts[0] !== texts[1] || before === undefined || after === undefined || before.value === after.value
        ? texts
        : [before, after].map(({value}) => textOf(value) ?? hexOf(value, 16));
}

/* Finds out which version wrote each line of version `i`. Lines that are older than all readable
 * versions get {before} instead. We redraw as soon as we know which lines version `i` wrote itself. */
async function findWriters(versions, i) {
    const {all} = versions;
    versions.writers.set(i, []);
    const blame = beginBlame(await linesOfPair(await pairAt(versions, i)));
    let last = i;

    versions.writers.set(i, blame.writers);

    for (let bytes = 0; blame.nOpen > 0 && all[last].version > 1; last++) {
        if (last + 1 === all.length && versions.hasMore) {
            await readOlder(versions);
        }
        if (last + 1 === all.length) {
            break;
        }
        bytes += all[last + 1].size;
        const pair = bytes > BLAME_BYTES ? null : await pairAt(versions, last + 1).catch(() => null);
        if (pair === null) {
            break;
        }
        blameLines(blame, await linesOfPair(pair), all[last]);
        if (last === i) {
            chosen?.drawLines?.();
        }
    }
    const rest = all[last].version === 1 ? all[last] : {before: all[last].second};
    blame.writers.forEach((writer, k) => {
        blame.writers[k] = writer ?? rest;
    });
    chosen?.drawLines?.();
}

/* --- row of the versions --- */

/* Formats a time as 20:08, or as 21 Dec 20:08 if it is not today. We add the seconds if one of the
 * times in `others` falls in the same minute. */
function clockText(second, others = []) {
    const isClose = others.some((other) => other !== second && Math.floor(other / 60) === Math.floor(second / 60));

    return second === 0 ? '' : isClose ? timeText(second) : timeText(second).replace(/:\d\d$/, '');
}

function versionButton(versions, i, isShown) {
    const {by, second, revision, deleted, expired} = versions.all[i];
    const time =
        clockText(
            second,
            versions.all.map((other) => other.second),
        ) || `revision ${count(revision)}`;
    const button = makeButton(
        '',
        () => selectVersion(i),
        [time, by, expired ? 'expired' : deleted ? 'deleted' : ''].join(' ').trim(),
    );

    button.setAttribute('aria-pressed', isShown);
    button.title = `Revision ${count(revision)}`;
    return make('li', '', button);
}

/* Draws the row of version buttons. The versions in the range [newest, oldest) are highlighted, and a
 * few neighbours are shown around them. */
function drawVersions({versions, newest, oldest}) {
    const n = versions.all.length;
    const first = Math.max(0, Math.min(newest - Math.floor(VERSIONS_SHOWN / 2), n - VERSIONS_SHOWN));
    const last = Math.min(n, first + VERSIONS_SHOWN);
    const isOpen = last < n || versions.hasMore;
    const hadFocus = $('versions').contains(document.activeElement);
    const items = versions.all
        .slice(first, last)
        .map((_, k) => versionButton(versions, first + k, first + k >= newest && first + k < oldest));

    $('versions').replaceChildren(
        ...(isOpen ? [make('li', 'muted', '⋯')] : []),
        ...items.reverse(),
        ...(first > 0 ? [make('li', 'muted', '⋯')] : []),
    );
    if (hadFocus) {
        focusOn($('versions').querySelector('[aria-pressed=true]'));
    }
    $('versions').hidden = n === 0;
    $('arrows').hidden = n < 2;
}

/* Shows what version `i` has changed. */
function selectVersion(i) {
    chosen.selected = chosen.compared.versions.all[i].revision;
    showMessage('');
    keepPlace();
    draw();
    showDifference().catch(showFault);
}

/* The left and right arrow keys select the previous and next version, unless the focused element uses
 * those keys itself. */
addEventListener('keydown', (event) => {
    const step = {ArrowLeft: 1, ArrowRight: -1}[event.key];
    const {versions, newest} = chosen?.compared ?? {};

    if (
        step === undefined ||
        versions === undefined ||
        event.altKey ||
        event.ctrlKey ||
        event.metaKey ||
        isWithin(event.target, 'input, textarea, select, [role=tree]') ||
        versions.all[newest + step] === undefined
    ) {
        return;
    }
    event.preventDefault();
    selectVersion(newest + step);
});

/* --- lines with their writers --- */

function writerElement(writer = null) {
    if (writer === null) {
        return make('span', 'who');
    }
    if (writer.before === undefined) {
        const time = clockText(writer.second) || `revision ${count(writer.revision)}`;
        return make('span', 'who', ...(writer.by === '' ? [time] : [make('b', '', writer.by), ` ${time}`]));
    }
    /* The lines may have been written at exactly that time, so we round up to the next minute. */
    return make('span', 'who', writer.before === 0 ? 'earlier' : `before ${clockText(writer.before + 60)}`);
}

/* Builds one line of a diff. `writers` says who wrote each line of the newer text. */
function lineElement(line, writers) {
    if (line === null) {
        return make('div', 'gap', make('span', 'who'), make('span', 'number', '⋯'));
    }
    const [sign, number, text] = line;
    return make(
        'div',
        sign === '-' ? 'minus' : sign === '+' ? 'plus' : '',
        writerElement(sign === '-' ? undefined : writers[number - 1]),
        make('span', 'number', String(number)),
        make('span', 'sign', sign),
        make('span', 'text', text || ' '),
    );
}

function drawLines(element, lines, writers) {
    element.replaceChildren(
        make('div', 'table', ...lines.slice(0, LINES_SHOWN).map((line) => lineElement(line, writers))),
        ...(lines.length > LINES_SHOWN ? [make('p', 'muted', `${count(lines.length - LINES_SHOWN)} more lines`)] : []),
    );
}

/* Builds an element with the lines that differ between two pairs. */
async function differenceElement(before, after) {
    const element = make('div', 'lines');

    drawLines(element, hunksOf(visibleDiff(...(await Promise.all([before, after].map(linesOfPair))))), []);
    return element;
}

/* --- what one or several versions have changed --- */

/* Works out what to compare, and returns {versions, newest, oldest, before, after}. `before` and
 * `after` are the key-value pairs on either side of the change. The versions in the range [newest,
 * oldest) made that change. */
async function findCompared() {
    const {key, selected, pair, today} = chosen;

    chosen.versions ??= versionsOf(key).catch((error) => ({
        all: [],
        writers: new Map(),
        hasMore: false,
        fault: error.status === 404 ? 'This node has no versions of this key' : errorText(error),
    }));
    const versions = await chosen.versions;
    const indexAt = (revision) => {
        const i = versions.all.findIndex((version) => version.revision <= revision);
        return i < 0 ? versions.all.length : i;
    };

    if (selected === null) {
        return {
            versions,
            newest: indexAt(past.last ?? Infinity),
            oldest: indexAt(past.revision),
            before: pair,
            after: today,
        };
    }
    while (indexAt(selected) === versions.all.length && versions.hasMore) {
        await readOlder(versions);
    }
    if (versions.all.length === 0) {
        return {versions, newest: 0, oldest: 0, before: undefined, after: undefined};
    }
    const newest = Math.min(indexAt(selected), versions.all.length - 1);
    if (newest + VERSIONS_SHOWN > versions.all.length && versions.hasMore) {
        await readOlder(versions);
    }
    const isFirst = versions.all[newest]?.version === 1;
    const before = isFirst || newest + 1 >= versions.all.length ? undefined : await pairAt(versions, newest + 1);
    return {versions, newest, oldest: newest + 1, before, after: await pairAt(versions, newest)};
}

/* Returns what has happened to the key, such as "3 of 346 lines". */
function outcomeText({versions, newest, before, after}, texts, isToNow) {
    const since = isToNow ? ' since then' : '';

    if (chosen.selected !== null && versions.fault !== undefined) {
        return versions.fault;
    }
    if (before?.value === after?.value) {
        return !isToNow
            ? 'Not changed'
            : after === undefined
              ? 'There was no such key then, and there is none now'
              : 'The same value now';
    }
    return after === undefined
        ? `Deleted${since}`
        : before !== undefined
          ? changedLines(...texts)
          : isOldest({versions, newest})
            ? 'The oldest value that this node has'
            : `New${since}`;
}

const hasLease = (...pairs) => pairs.some((pair) => (pair?.lease ?? '0') !== '0');

/* Says who has made the versions in the range [newest, oldest), such as "by anna, ben". Returns '' if no
 * version of the key has an author. A deletion is the work of its last author alone. */
function authorsText({versions, newest, oldest, after}) {
    const made = versions.all.slice(newest, oldest).reverse();
    const nameOfAuthor = ({by, expired}) => (expired ? 'its expiry' : by || 'an unknown author');
    const names = (some) => [...new Set(some.map(nameOfAuthor))].join(', ');
    const others = oldest === versions.all.length && versions.hasMore ? ' and perhaps others' : '';

    if (made.length === 0 || versions.all.every(({by}) => by === '')) {
        return '';
    }
    return after === undefined && made.length > 1
        ? `by ${nameOfAuthor(made.at(-1))}, after changes by ${names(made.slice(0, -1))}${others}`
        : `by ${names(made)}${others}`;
}

/* Returns a short description of the change. */
function comparedText(compared, texts) {
    const {before, after} = compared;
    const isToNow = chosen.selected === null && past.last === null;
    const isSame = before?.value === after?.value;

    return [
        outcomeText(compared, texts, isToNow),
        isSame || chosen.selected !== null ? '' : authorsText(compared),
        !isSame && hasLease(before, after) ? 'it expires, so only its client can restore it' : '',
    ]
        .filter((part) => part !== '')
        .join(' · ');
}

/* Returns whether this is the oldest version that the node still has, so that its previous value is
 * unknown. */
const isOldest = ({versions, newest}) =>
    chosen.selected !== null && newest + 1 >= versions.all.length && versions.all[newest]?.version > 1;

/* Shows how the selected version changed the key. If no version is selected, we show how the key
 * changed during the time range on display. */
async function showDifference() {
    const [shownPair, moment, {selected}] = [chosen, past, chosen];
    const isShown = () => chosen === shownPair && past === moment && chosen.selected === selected;
    const compared = await findCompared();
    const {versions, newest, before, after} = compared;
    const texts = await textsToCompare(before, after);
    const isMoment = selected === null && moment.last === null;
    const present = isMoment ? after : (await read(shownPair.key)).pair;

    if (!isShown()) {
        return;
    }
    const isSame = before?.value === after?.value;
    const isUnknown = isOldest(compared);
    /* For a past moment, we show the value that the key had then. For a change, we show the new value. */
    const [whole, wholePair, wholeText] = isMoment ? [compared.oldest, before, texts[0]] : [newest, after, texts[1]];
    const hunks = isSame || isUnknown ? [] : hunksOf(visibleDiff(...texts));
    const draw = () => {
        drawLines($('difference'), hunks, versions.writers.get(newest) ?? []);
        if ($('blame').open) {
            drawLines($('lines'), diffLines(wholeText, wholeText), versions.writers.get(whole) ?? []);
        }
    };

    chosen.compared = {...compared, present, isVersion: selected !== null, isUnknown};
    drawVersions(compared);
    setText($('about'), comparedText(compared, texts));
    $('difference').hidden = hunks.length === 0;
    $('editor').hidden = true;
    $('blame').hidden = wholePair === undefined;
    setText(
        $('blame').firstElementChild,
        `The whole value${isMoment ? ` at ${timeText(moment.second)}` : ''}, with who wrote each line`,
    );
    $('facts').hidden = !isSame;
    offerRestoring(chosen.key, chosen.compared);
    chosen.drawLines = draw;
    draw();
    for (const [i, pair] of [
        [newest, after],
        [whole, wholePair],
    ]) {
        if (pair !== undefined && versions.all[i] !== undefined && !versions.writers.has(i)) {
            await findWriters(versions, i).catch(() => versions.writers.delete(i));
        }
    }
}
$('blame').addEventListener('toggle', () => {
    chosen?.drawLines?.();
});

/* --- restoring an old value --- */

/* Returns a plan that replaces the pair `present` with the value of the pair `old`. Returns null if the
 * key has that value already. */
function restoringPlan(key, present, old) {
    const write = replacement(key, present, old?.value);

    return write.then === write.today
        ? null
        : keyPlan(write, async ({last}) => {
              if (past !== null && chosen?.key === key) {
                  await backToNow(); /* return to the present, where the result is visible */
              }
              showWritten(write, present, last, old === undefined ? 'Deleted.' : 'Restored only this key.');
          });
}

/* Returns a plan that restores an older version. The present value is not on the screen, so we show in
 * a question what would be lost. */
function versionPlan(key, present, old) {
    const plan = restoringPlan(key, present, old);

    return (
        plan && {
            prepare: async () => ({
                ...plan,
                question: {
                    title: 'Restore this version?',
                    label: capital(effectText(plan.writes)),
                    preview: [await differenceElement(present, old)],
                    text: `${shown(key)} will be exactly as it was in this version. This is how that differs from the present:`,
                },
            }),
        }
    );
}

/* Draws the buttons for a change from `before` to `after`. `present` is the key's current pair. Each
 * button writes a whole value that the key once had.
 *
 * We do not offer to restore a key that has a lease. If it is a lock, it would come back without the
 * lease and be held forever. */
function offerRestoring(key, {versions, before, after, present, isVersion, isUnknown}) {
    const labelOf = (label, plan) => (plan === null ? label : undoLabel(label, before, present));

    withdraw('restore', 'revert');
    if (hasLease(before, after) || (isVersion && versions.all.length === 0)) {
        return;
    }
    if (isVersion) {
        /* If the key has changed again since, an undo would also revert that later change. */
        const plan = isUnknown || present?.value !== after?.value ? null : restoringPlan(key, present, before);
        offer('restore-version', $('restore'), 'Restore this version', versionPlan(key, present, after));
        offer('undo-version', $('revert'), labelOf('Undo this change', plan), plan);
    } else if (past.last === null && only === null) {
        const plan = restoringPlan(key, present, before);
        offer('restore-key', $('restore'), labelOf(`Restore the state of ${timeText(past.second)}`, plan), plan);
    } else {
        offer('undo-key', $('revert'), selectedLabel('for this key only'), undoOfSelected({key}));
    }
}
