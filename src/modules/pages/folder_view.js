/* Shows the chosen folder, with the button that deletes or restores its keys. This file is part of the
 * script in keys_page.html.
 *
 * If `chosen.selected` is set, the user has picked a transaction in the list of changes. We then show
 * only what this revision has written. */

/* Describes how many keys a folder has or, in the past, how many of them have changed. Returns '' if we
 * do not know. */
function folderText(folder) {
    if (past !== null) {
        const n = changes.of === past ? changes.all.filter(({key}) => key.startsWith(folder)).length : 0;
        return n === 0 ? '' : `${plural(n, 'key')} changed${past.last === null ? ' since then' : ''}`;
    }
    const row = [...now.folders.values()]
        .map(({rows: known}) => known.get(folder))
        .find((known) => known !== undefined);
    return row === undefined ? '' : plural(row.n, 'key');
}

/* Shows who has written the transaction at `revision`, and the button that undoes only that. */
function showTransaction(revision) {
    const all = (changes.of === past ? (changes.each ?? []) : []).filter((change) => change.revision === revision);

    if (all.length === 0) {
        return; /* we are called again once the changes have been read */
    }
    const {folder, second, by} = transactionRow(all);
    const keys = all.map(({key}) => key);
    const plan = undoPlan(
        {folder},
        {since: revision - 1, last: revision},
        {keys, when: 'before this write', title: 'Undo this write?'},
    );
    const origin = (second > 0 ? ` at ${timeText(second)}` : '') + (by === '' ? '' : ` by ${by}`);
    const isNew = $('restore').hidden;

    setText($('about'), `Written together${origin}, as revision ${count(revision)}: ${effectCounts(all)}`);
    offer('undo-transaction', $('restore'), `Undo only this write of ${plural(keys.length, 'key')}`, plan);
    if (isNew) {
        requestAnimationFrame(showDetails); /* by then, the list above has its rows */
    }
}

/* Shows the size of the chosen folder, and the button that writes to it. */
function showFolder() {
    const {folder, selected, isDenied} = chosen;

    if (selected !== null && !isDenied) {
        showTransaction(selected);
    } else if (areaOf(folder) !== undefined && !isDenied) {
        setText($('about'), folderText(folder));
        offerForFolder(folder);
    }
}

function offerForFolder(folder) {
    if (past === null) {
        offer('delete-folder', $('delete'), 'Delete all keys in it', folderDeletionPlan(folder));
        return;
    }
    const label =
        past.last === null && only === null
            ? `Restore this folder to ${timeText(past.second)}`
            : selectedLabel('for this folder only');

    offer('undo-folder', $('restore'), label, undoOfSelected({folder}));
}

/* Shows a folder. `revision` selects a transaction in the time range on display. */
function chooseFolder(folder, revision = null) {
    chooseNothing();
    chosen = {folder, selected: past === null || past.last === null ? null : revision};
    $('title').textContent = shown(folder) || 'Keys in several folders';
    $('actions').hidden = false;
    showButtons(folder);
    showFolder();
    keepPlace();
    checkChosen().catch(showFault);
}

/* A link can lead to a folder outside the areas. We try to read it, which throws the node's denial. */
async function checkFolder() {
    const {folder, selected = null, isDenied} = chosen;

    if (selected === null && areaOf(folder) === undefined) {
        await call('kv/range', {...rangeOf(folder), limit: '1', keys_only: true, serializable: true});
    } else if (isDenied) {
        chooseFolder(folder);
    }
}
