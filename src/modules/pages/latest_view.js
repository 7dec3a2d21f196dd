/* Lists the latest changes, which the page shows until the user chooses a key. This file is part of the
 * script in keys_page.html. */

const LATEST = 12;
let newest = {all: [], asOf: 0}; /* the latest changes, oldest first, and how far we have read */
let readsLatest = false;

/* Goes to the moment just before a change. */
function openLatest({key, second}) {
    chooseNothing();
    chosen = {key, asOf: 0};
    second > 0 ? void goTo(second) : void choose(key);
}

/* Updates the list of latest changes. We read only what is new since the last call, and skip ahead if
 * that is a lot. */
async function readLatest() {
    for (const n of [2 * LATEST, 1]) {
        const since = Math.max(now.revision - n, times.oldest, 1, newest.asOf);
        const {all, asOf} = await changesAfter(since, {'X-Limit': '200'});
        if (all.length < 200 || n === 1) {
            newest = {all: [...(since === newest.asOf ? newest.all : []), ...all].slice(-LATEST), asOf};
            break;
        }
    }
}

/* After an undo, we show its result instead of the latest changes, until the user navigates elsewhere. */
function showLatest() {
    const isElsewhere = chosen !== null || past !== null;

    if (isElsewhere) {
        $('undone').replaceChildren();
    }
    const hasResult = $('undone').children.length > 0;
    $('undone').hidden = !hasResult;
    $('latest').hidden = isElsewhere || hasResult;
    if (chosen === null) {
        setText(
            $('title'),
            hasResult
                ? 'Restored'
                : past !== null
                  ? 'Choose a change'
                  : newest.all.length === 0
                    ? 'Choose a key'
                    : 'Latest changes',
        );
    }
}

async function followLatest() {
    showLatest();
    if (chosen === null && !readsLatest && newest.asOf < now.revision && times.isKnown) {
        readsLatest = true;
        await readLatest().catch(() => {});
        $('latest').replaceChildren(...newest.all.map((change) => changeRow(change, null, openLatest)).reverse());
        showLatest();
        await sleep(1000);
        readsLatest = false;
        void followLatest();
    }
}
