/* Makes the plans (see actions.js) that undo changes, or delete a key or folder. This file is part of
 * the script in keys_page.html. */

const PREVIEWED = 5; /* how many keys a confirmation dialog shows with their values */

/* Describes how many keys an undo changes, creates and deletes, such as "change 2 keys, delete 1 key".
 * `all` has {then, today} for each key. `ending` is a suffix for the verbs, such as "s". */
function effectText(all, ending = '') {
    const verbs = all.map(({then, today}) =>
        then === undefined ? 'delete' : today === undefined ? 'create' : 'change',
    );

    return ['change', 'create', 'delete']
        .filter((verb) => verbs.includes(verb))
        .map((verb) => `${verb}${ending} ${plural(verbs.filter((other) => other === verb).length, 'key')}`)
        .join(', ');
}

/* Returns the label for a button that replaces the pair `today` with `then`. */
const undoLabel = (label, then, today) => `${label} (${effectText([{then, today}], 's')})`;

/* Builds a preview of the first few writes in an undo. Each goes from the value `today` back to `then`.
 * `n` is the total number of writes. */
function previewList(writes, n = writes.length) {
    const rows = writes
        .slice(0, PREVIEWED)
        .map(({key, then, today}) =>
            make(
                'li',
                '',
                make('span', 'name', shown(key)),
                make('span', 'what', ...differenceOf({then: today, today: then})),
            ),
        );

    if (n > rows.length) {
        rows.push(make('li', 'muted', `and ${count(n - rows.length)} more`));
    }
    return make('ul', 'changes', ...rows);
}

/* Shows the result of an undo. We return to the present, list the keys with their restored values, and
 * open the folders that contain all of them. */
async function showUndone(writes) {
    const rows = writes
        .slice(0, MORE)
        .map(({key, then, today}) =>
            changeRow({key, then: today, today: then, second: secondNow(), by: ''}, null, () =>
                choose(key).then(showDetails),
            ),
        );

    if (writes.length > rows.length) {
        rows.push(make('li', 'muted', `and ${count(writes.length - rows.length)} more`));
    }
    foldersAbove(writes[0].key)
        .filter((folder) => writes.every(({key}) => key.startsWith(folder)))
        .forEach((folder) => openFolders.add(folder));
    chooseNothing();
    await backToNow();
    $('undone').replaceChildren(...rows);
    showLatest();
    showDetails();
    loadMissing(now, openFolders).catch(showFault);
}

/* Does a dry run of an undo in an area, and returns a list of results. The node requires the right to
 * write the whole area, but the user may have it only for the changed `keys`. So after a refusal we try
 * the subfolders that contain those keys. In the end we reach a single key, which the refusal names. */
async function previewUndo(area, selected, keys) {
    const {folder} = area;

    if (folder !== '' || !isSplit()) {
        try {
            return [await dryRun(area, selected)];
        } catch (error) {
            if (!isDenial(error) || folder === undefined || keys.length === 0) {
                throw error;
            }
        }
    }
    const previews = [];
    for (const child of new Set(keys.map((key) => folderOf(folder, key)))) {
        const inside = keys.filter((key) => folderOf(folder, key) === child);
        for (const part of child === '' ? inside.map((key) => ({key})) : [{folder: child}]) {
            previews.push(...(await previewUndo(part, selected, inside)));
        }
    }
    return previews;
}

/* One key that the user may not write refuses the whole undo. The node's advice needs an administrator. */
const UNDO_OF_FEWER_KEYS = 'To undo only keys that you may write, choose one of them or their folder. ';

const keptText = (n) =>
    n === 0
        ? ''
        : ` ${plural(n, 'key')} that ${n === 1 ? 'was written later stays as it is' : 'were written later stay as they are'}.`;

/* Names the first of the keys that an undo leaves alone because they have or had a lease. */
function leasedText(lines) {
    const names = lines.slice(0, 3).map(({key}) => shown(key));
    const rest = lines.length > names.length ? ` and ${lines.length - names.length} more` : '';

    return lines.length === 0
        ? ''
        : ` An undo does not restore locks and other keys that expire: ${names.join(', ')}${rest}.`;
}

/* Returns a plan that undoes the selected changes in an area, after it has shown them in a question.
 * `keys` are the changed keys that we know of. `when` describes the state that we return to, such as
 * "at 14:02:30". */
const undoPlan = (area, selected, {keys, when, title}) => ({
    async prepare() {
        showMessage('Reading what would change');
        const found = await previewUndo(area, selected, keys).catch((error) => {
            throw keys.length > 1 ? Object.assign(error, {wayOn: UNDO_OF_FEWER_KEYS}) : error;
        });
        const writes = found.flatMap(writesOf);
        const lines = found.flatMap(({all}) => all);
        const leased = lines.filter(({isLeased}) => isLeased);
        const kept = keptText(lines.length - writes.length - leased.length) + leasedText(leased);
        const where = area.folder ? ` below ${shown(area.folder)}` : '';

        if (writes.length === 0) {
            showMessage(`There is nothing to restore${where}.${kept}`);
            return null;
        }
        return {
            ...((await fitsTransaction(writes))
                ? {writes}
                : {undo: {previews: found.filter((preview) => writesOf(preview).length > 0), selected}}),
            question: {
                title,
                preview: [previewList(writes)],
                label: capital(effectText(writes)),
                text: `${plural(writes.length, 'key')}${where} will be as ${writes.length === 1 ? 'it was' : 'they were'} ${when}. This ${effectText(writes, 's')}.${kept}`,
            },
            conflict: 'Some of these keys have changed meanwhile',
            async onDone({since, last, writes: written, nKept}) {
                const back = undoPlan(
                    area,
                    {since, last},
                    {keys: written.map(({key}) => key), when: 'before', title: 'Take back the undo?'},
                );
                await showUndone(written);
                showDone(
                    `${capital(effectText(written, 'd'))}.${keptText(nKept)}`,
                    offer('take-back', make('button'), 'Take this back', back),
                );
                focusOn($('message'), {preventScroll: true}); /* the button was in a view that is now gone */
            },
        };
    },
});

const selectedTitle = () => (only === null ? 'Undo these changes' : `Undo the changes of ${authorName(only)}`);

/* The list and the details each have a button for the selected changes, so a label must say which keys
 * it is about. */
const selectedLabel = (whichKeys) => `${selectedTitle()} ${whichKeys}`;

/* Returns a plan that undoes the changes in an area, for the time range and the author on display. */
function undoOfSelected(area) {
    const listed = changes.of === past ? (changes.each ?? changes.all) : [];
    const keys = listed
        .filter((change) => change.key.startsWith(area.folder ?? area.key) && isByPickedAuthor(change))
        .map(({key}) => key);

    return undoPlan(
        area,
        {since: past.revision, last: past.last, author: only},
        {
            keys: [...new Set(keys)],
            title: `${selectedTitle()}?`,
            when: only === null ? `at ${shortTime(past.second)}` : 'before these changes',
        },
    );
}

/* Finds out what an undo could bring back after a measured deletion (writes.js), as `del --prefix` does. The
 * cluster drops the deleted values within seconds if they exceed its history, and an undo leaves out the
 * keys with a lease. Returns {canBeUndone, warning}. */
function deletionLoss({n, bytes, limit, leased}) {
    if (bytes > limit && leased.length < n) {
        return {
            canBeUndone: false,
            warning: `This cannot be undone: the ${n === 1 ? 'key takes' : 'keys take'} ${sizeText(bytes)}, and the history has room for ${sizeText(limit)}.`,
        };
    }
    return {canBeUndone: leased.length < n, warning: leasedText(leased).trim()};
}

/* Returns the question before the deletion of an area with `n` keys, the first of which are `pairs`. The
 * result is {question, canBeUndone}. */
async function deletionQuestion(area, pairs, n) {
    const isKey = area.key !== undefined;
    const {canBeUndone, warning} = deletionLoss(await (isKey ? measureKey(pairs[0]) : measureFolder(area.folder)));
    const writes = pairs.map(({key, value}) => ({key, today: value}));

    return {
        canBeUndone,
        question: {
            title: isKey ? 'Delete this key?' : 'Delete this folder?',
            text: `${isKey ? shown(area.key) : `${plural(n, 'key')} below ${shown(area.folder)}`} will be deleted.`,
            label: `Delete ${plural(n, 'key')}${canBeUndone ? '' : ' for good'}`,
            preview: [make('p', 'warn', warning), previewList(writes, n)],
        },
    };
}

/* Returns a plan that deletes the key of `pair`, after it has shown it in a question. */
const keyDeletionPlan = (pair) => ({
    async prepare() {
        showMessage('Reading what would change');
        const {question, canBeUndone} = await deletionQuestion({key: pair.key}, [pair], 1);
        const write = replacement(pair.key, pair, undefined);
        const plan = keyPlan(write, ({last}) =>
            canBeUndone ? showWritten(write, pair, last, 'Deleted.') : showResult(write, last, 'Deleted.'),
        );

        return {...plan, question};
    },
});

/* Returns a plan that deletes the keys in a folder, after it has shown them in a question. */
const folderDeletionPlan = (folder) => ({
    async prepare() {
        showMessage('Reading what would change');
        const {
            count: total = '0',
            kvs = [],
            header,
        } = await call('kv/range', {...rangeOf(folder), limit: String(PREVIEWED)});
        const n = Number(total);

        if (n === 0) {
            showMessage(`There are no keys below ${shown(folder)}.`);
            return null;
        }
        const {question, canBeUndone} = await deletionQuestion({folder}, kvs.map(pairOf), n);

        return {
            deletion: {folder, asOf: Number(header.revision)},
            question,
            conflict: `Somebody has written a key below ${shown(folder)} meanwhile`,
            onDone({since, last, nDeleted}) {
                const back = undoPlan({folder}, {since, last}, {keys: [], when: 'before', title: 'Undo the deletion?'});
                if (chosen?.folder === folder) {
                    setText($('about'), '');
                }
                const text = `Deleted ${plural(nDeleted, 'key')}.`;
                if (canBeUndone) {
                    showDone(text, offer('undo-deletion', make('button'), 'Undo', back));
                } else {
                    showMessage(text, 'good');
                }
            },
        };
    },
});
