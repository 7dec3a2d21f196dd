/* Lists the latest changes, which the page shows until the user chooses a key. This file is part of the
 * script in keys_page.html. */

const LATEST = 12; /* rows, each for one revision */
const COUNTED_MAX = 2000; /* most changes that we read of one revision */

let newest = {all: [], asOf: 0}; /* the rows, oldest first, and how far we have read */
let readsLatest = false;

/* Goes to the moment just before a change. For a transaction, we list the changes of its second. */
function openLatest(row) {
    const {key, folder, revision, second, isTransaction} = row;

    chooseNothing();
    if (second === 0) {
        isTransaction ? chooseFolder(folder) : void choose(key);
    } else if (isTransaction) {
        chosen = {folder, linked: revision};
        openGroups.set(idOf(row), MORE);
        void goTo(second, second + 1);
    } else {
        chosen = {key, asOf: 0};
        void goTo(second).then(showDetails);
    }
}

/* Reads the changes in a folder after the revision `since`. An import can have millions of keys, which the
 * node sends with their values. So we stop inside a revision that has too many, and set `isCut` in the
 * last change that we return. */
async function readUntilCut(folder, since) {
    const answer = await list(folder, {'X-Since': String(since)});
    const all = [];

    for await (const lines of linesOf(answer.body)) {
        for (const change of lines.map(madeChangeOf)) {
            if (all.at(-COUNTED_MAX)?.revision === change.revision) {
                all.at(-1).isCut = true;
                return {all, asOf: change.revision};
            }
            all.push(change);
        }
    }
    return {all, asOf: revisionOf(answer)};
}

/* Like readUntilCut, but continues with the next revision after each cut. */
async function readBriefly(folder, since) {
    const {all, asOf} = await readUntilCut(folder, since);

    if (!all.at(-1)?.isCut) {
        return {all, asOf};
    }
    const rest = await readBriefly(folder, asOf);

    return {all: [...all, ...rest.all], asOf: rest.asOf};
}

/* Updates the list of latest changes. We read only what is new since the last call, and skip ahead if
 * that is a lot. */
async function readLatest() {
    const since = Math.max(now.revision - 2 * LATEST, times.oldest, 1, newest.asOf);
    const {all, asOf} = await inAllAreas((folder) => readBriefly(folder, since));

    newest = {all: [...(since === newest.asOf ? newest.all : []), ...rowsByRevision(all)].slice(-LATEST), asOf};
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
