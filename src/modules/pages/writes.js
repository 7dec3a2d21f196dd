/* Sends the page's writes to the node. Only carryOut in actions.js calls sendPlan, and no other file
 * writes. This file is part of the script in keys_page.html.
 *
 * Every write has a condition, which the node checks in the same step as it writes. So a write never
 * replaces a value that the page has not seen, and it cannot be applied twice.
 *
 * We describe the change of one key as {key, then, today, revision, lease}. It replaces the value
 * `today`, which was written at `revision`, with the value `then`. Either value is undefined if the key
 * does not exist. `lease` is optional, and has the fields of etcd's PutRequest that choose a lease. */

/* Thrown if the condition of a write is false. If `isDone` is set, the keys already are as the write
 * would have left them. */
class Outdated extends Error {
    constructor(isDone) {
        super('The keys have changed');
        this.isDone = isDone;
    }
}

/* --- transactions --- */

/* Describes a write that replaces the pair `present` with `value`. An existing key keeps its lease, and
 * a new one gets `lease`. */
const replacement = (key, present, value, lease = '0') => ({
    key,
    then: value,
    today: present?.value,
    revision: present?.revision,
    lease: present === undefined ? {lease} : {ignore_lease: present.lease !== '0'},
});

const isAbsent = (key) => ({key: btoa(key), target: 'CREATE', create_revision: '0'});

const transactionOf = (writes) => ({
    compare: writes.map(({key, today, revision}) =>
        today === undefined ? isAbsent(key) : {key: btoa(key), target: 'MOD', mod_revision: String(revision)},
    ),
    success: writes.map(({key, then, lease}) =>
        then === undefined
            ? {request_delete_range: {key: btoa(key)}}
            : {request_put: {key: btoa(key), value: btoa(then), ...lease}},
    ),
});

const TRANSACTION_BYTES = 2 ** 23; /* we do not even ask whether a larger transaction is allowed */

/* Returns whether we can send these lines of a dry run as one transaction. That is impossible if a value
 * gets its lease back, because a dry run does not tell us which lease that is. */
async function fitsTransaction(writes) {
    const bytes = writes.reduce((sum, {key, then = ''}) => sum + 2 * key.length + then.length, 0);

    if (bytes > TRANSACTION_BYTES || writes.some(({expires}) => expires)) {
        return false;
    }
    return call('kv/large-txn/check', transactionOf(writes)).then(
        () => true,
        (error) => {
            if (error.status !== 400 && error.status !== 413) {
                throw error;
            }
            return false;
        },
    );
}

const outcomeAt = ({revision}) => ({since: Number(revision) - 1, last: Number(revision)});

/* Writes all keys, or none. */
async function writeKeys(writes) {
    const path = writes.length === 1 ? 'kv/txn' : 'kv/large-txn';
    const {succeeded, header} = await call(path, transactionOf(writes));

    if (succeeded) {
        return {...outcomeAt(header), writes, nKept: 0};
    }
    /* If a connection breaks, the browser may repeat the request without telling us. The condition then
     * fails because of our own write, and we must not report that nothing was written. */
    const compare = writes.map(({key, then}) =>
        then === undefined ? isAbsent(key) : {key: btoa(key), target: 'VALUE', value: btoa(then)},
    );
    throw new Outdated((await call(path, {compare})).succeeded === true);
}

/* Deletes all keys in a folder, unless one of them was written after the revision `asOf`. */
async function deleteKeys({folder, asOf}) {
    const {succeeded, header, responses} = await call('kv/txn', {
        compare: [{...rangeOf(folder), target: 'MOD', result: 'LESS', mod_revision: String(asOf + 1)}],
        success: [{request_delete_range: rangeOf(folder)}],
    });
    const nDeleted = succeeded ? Number(responses[0].response_delete_range.deleted ?? 0) : 0;

    if (nDeleted === 0) {
        throw new Outdated(succeeded === true);
    }
    return {...outcomeAt(header), nDeleted};
}

const BYTES_PER_KEY = 192; /* what a key takes besides its name and value (SPACE_PER_KEY in the store) */

/* Measures what the deletion of a folder would remove: `n` keys that take `bytes`, of which those in
 * `leased` have a lease. An undo can bring back up to `limit` bytes. */
async function measureFolder(folder) {
    const answer = await list(folder, {'X-Search': '*', 'X-Sizes': 'true'});
    const limit = Number(answer.headers.get('X-Undo-Limit'));
    const leased = [];
    let [n, bytes] = [0, 0];

    for await (const lines of linesOf(answer.body)) {
        for (const line of lines) {
            const key = bytesIn(line, 'key');
            n++;
            bytes += BYTES_PER_KEY + key.length + line.size;
            if (line.leased) {
                leased.push({key});
            }
        }
    }
    return {n, bytes, limit, leased};
}

/* Like measureFolder, for the key of one pair. The user may lack the right to list a prefix, so we get the
 * limit from the check of an empty transaction. */
async function measureKey({key, value, lease}) {
    const {undo_max: tooMuch} = await call('kv/large-txn/check');

    return {
        n: 1,
        bytes: BYTES_PER_KEY + key.length + value.length,
        limit: Number(tooMuch) - 1,
        leased: lease === '0' ? [] : [{key}],
    };
}

/* --- the node's undo --- */

/* Returns the headers that select the changes after revision `since` in an area, which is {folder} or
 * {key}. If given, `last` limits them to that revision, and `author` limits them to one author. */
function selection({folder, key}, {since, last = null, author = null}) {
    const start = key !== undefined ? 'X-Undo-Key-To' : last === null && author === null ? 'X-Undo-To' : 'X-Since';

    return {
        ...below(folder ?? key),
        [start]: String(since),
        ...(last === null ? {} : {'X-Until': String(last)}),
        ...(author === null ? {} : {'X-Undo-By': author === '' ? '-' : JSON.stringify({by_base64: btoa(author)})}),
    };
}

/* Undoes the selected changes. A large undo is split into `nParts` transactions, and `asOf` is the
 * revision of the first. For a dry run, `asOf` is the revision that was read. */
async function requestUndo(area, selected, headers) {
    const answer = await http('POST', '/', {...selection(area, selected), ...headers});
    const {lines, asOf} = await allLines(answer);

    return {area, all: lines.map(changeOf), asOf, nParts: Number(answer.headers.get('X-Parts')) || 1};
}
const dryRun = (area, selected) => requestUndo(area, selected, {'X-Dry-Run': 'true', Prefer: 'list-leased'});

const writesOf = ({all}) => all.filter(({isKept}) => !isKept);

/* Lets the node carry out the dry runs in `previews`, one after the other. It writes no key that has
 * changed since its dry run. It may go on with the others, so we count the keys that it has left. */
async function undoInParts({previews, selected}) {
    const done = [];

    for (const {area, asOf} of previews) {
        try {
            done.push(await requestUndo(area, selected, {'X-Revision': String(asOf)}));
        } catch (error) {
            const nWritten = done.flatMap(writesOf).length;
            throw error.status === 412 && nWritten === 0 ? new Outdated(false) : Object.assign(error, {nWritten});
        }
    }
    const written = done.filter((undo) => writesOf(undo).length > 0);
    const wanted = new Set(previews.flatMap(writesOf).map(({key}) => key));
    const nKept = done.flatMap(({all}) => all).filter(({key, isKept}) => isKept && wanted.has(key)).length;

    if (written.length === 0) {
        throw new Outdated(nKept === 0);
    }
    return {
        since: written[0].asOf - 1,
        last: written.at(-1).asOf + written.at(-1).nParts - 1,
        writes: written.flatMap(writesOf),
        nKept,
    };
}

/* --- sending a plan --- */

/* Sends the write of a plan (see actions.js). Its revisions are those after `since` and up to `last` in
 * the result. A deletion also returns `nDeleted`. The others return their `writes`, and `nKept`, the
 * number of planned keys that were left alone. */
function sendPlan({writes, deletion, undo}) {
    return writes !== undefined ? writeKeys(writes) : deletion !== undefined ? deleteKeys(deletion) : undoInParts(undo);
}
