/* The first part of the scripts of both pages: elements and numbers, the members of a cluster, and
 * requests to the node. */

const $ = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((done) => { setTimeout(done, ms); });
const count = (n) => Math.round(n).toLocaleString('en');
const rounded = (n) => (n < 10 ? n.toFixed(1) : count(n));
const plural = (n, word) => `${count(n)} ${word}${n === 1 ? '' : 's'}`;
const capital = (text) => text.replace(/^./, (first) => first.toUpperCase());

/* Returns a size such as "25.7 MiB", as `raftexample status` prints it (size_text.c). */
function sizeText(bytes) {
    const units = ['KiB', 'MiB', 'GiB', 'TiB'];
    let amount = bytes / 1024;

    if (bytes < 1024) {
        return `${bytes} ${bytes === 1 ? 'byte' : 'bytes'}`;
    }
    while (amount >= 1000 && units.length > 1) {
        amount /= 1024;
        units.shift();
    }
    return `${amount.toFixed(1)} ${units[0]}`;
}

function make(name, className = '', ...content) {
    const element = document.createElement(name);

    element.className = className;
    element.append(...content);
    return element;
}

function svg(name, attributes, ...content) {
    const element = document.createElementNS('http://www.w3.org/2000/svg', name);

    Object.entries(attributes).forEach(([key, value]) => element.setAttribute(key, value));
    element.append(...content);
    return element;
}

/* Sets a text only if it differs, because screen readers read out every text that is set. */
function setText(element, text) {
    if (element.textContent !== text) {
        element.textContent = text;
    }
}

/* Replaces the children only if they differ, so that the focus and the selection remain. */
function setChildren(parent, children) {
    if (parent.innerHTML !== children.map((child) => child.outerHTML).join('')) {
        parent.replaceChildren(...children);
    }
}

/* Makes these elements the children of `parent`. Those that are in their place keep the focus. */
function placeChildren(parent, elements) {
    const kept = new Set(elements);

    [...parent.children].filter((child) => !kept.has(child)).forEach((child) => child.remove());
    elements.forEach((element, i) => {
        if (parent.children[i] !== element) {
            parent.insertBefore(element, parent.children[i] ?? null);
        }
    });
}

/* We name members as `raftexample status` does: by their names with --members, and otherwise by their
 * ids. Each node knows the names of all members, so a member keeps its name while it is down. */
const names = new Map();
const nameOf = (id) => names.get(id) ?? `Member ${id}`;
const learnNames = ({members}) => members.filter(({name}) => name).forEach(({id, name}) => names.set(id, name));

/* JavaScript has no numbers for ids up to 2^64 - 1, so large ones are quoted and remain text. The pattern
 * also matches strings, in order to skip the digits in them. */
const parseStatus = (text) => JSON.parse(text?.replace(/"(?:[^"\\]|\\.)*"|[-\d][-+.\de]*/gi,
    (word) => (/^\d+$/.test(word) && !Number.isSafeInteger(Number(word)) ? `"${word}"` : word)) ?? null);

/* Returns whether a member answers the leader, whose status is `leader`. `recent_active` alone remains
 * true for up to an election timeout after the connection has ended. */
const answersLeader = (leader, id) => leader?.progress[id]?.recent_active === true && leader.restart?.[id]?.waits_for !== 'connection';

/* Our words for a member that is behind, by its `waits_for` in the field `restart` of the leader. */
const CATCHING_UP = {snapshot: 'needs a snapshot', entries: 'catching up', vote: 'does not vote yet'};

/* Returns the URL, or null if the text is not a URL for browsers. Texts come from users. */
function urlOf(text) {
    try {
        return /^https?:\/\//.test(text) ? new URL(text) : null;
    } catch {
        return null;
    }
}

/* Returns the name from --cluster-name, or the domain that all members have in common, such as prod-eu
 * for kv1.prod-eu and kv2.prod-eu, or else their hosts. */
function clusterName({cluster_name: name}, members) {
    const hosts = [...new Set(members.flatMap(({url}) => urlOf(url)?.hostname ?? []))];
    const domains = new Set(hosts.map((host) => (/[^\d.]/.test(host) ? host.split('.').slice(1).join('.') : '')));

    if (name) {
        return name;
    }
    if (hosts.length > 0 && hosts.every((host) => /^(localhost|127\.[\d.]+|\[::1\])$/.test(host))) {
        return 'This machine';
    }
    return hosts.length > 1 && domains.size === 1 && !domains.has('') ? [...domains][0]
        : hosts.length <= 3 ? hosts.join(', ') : `${hosts.slice(0, 2).join(', ')} and ${hosts.length - 2} more`;
}

/* --- what to change before something fails --- */

/* Releases up to 0.7 have each warning as one text, and report some troubles only in other fields. */
function oldWarningsOf({warnings = [], warning, archive, clocks = {}}) {
    const causes = [...warning ? [warning] : [], ...warnings];

    if (archive?.reason) {
        causes.push(`the archive is incomplete: ${archive.reason}`);
    }
    if (Object.values(clocks).some((ahead) => Math.abs(ahead) > 1)) {
        causes.push('the clock differs from that of another member');
    }
    return causes.map((cause) => ({cause}));
}

/* Returns the warnings of a member as {code, cause, remedy}. Only the node knows the cause, so we add
 * no advice of our own. Unless the store is full, the field `warning` has the advice for two voters. */
function warningsOf(status) {
    const {warning_details: details, warning, full: isFull} = status;

    return details === undefined ? oldWarningsOf(status) : [...warning && !isFull ? [{cause: warning}] : [], ...details];
}

const hasWarning = (status, wanted) => status?.warning_details?.some(({code}) => code === wanted) === true;

/* Returns a line for each node of --members that waits, unless one of `members` has its message. */
const linesOfWaiting = (listed = [], members = []) => listed
    .filter(({url, waits_for: reason}) => reason !== '' && !members.some((m) => m.url === url && m.waitsFor))
    .map(({name, waits_for: reason}) => `${name} says: ${reason}`);

/* Shows each warning once, with the members that report it, and then the lines in `more`. */
function showWarnings(statuses, more = []) {
    const reporters = new Map();
    const lists = new Set(statuses.flatMap(({list}) => list?.split(',').sort().join() ?? []));

    for (const status of statuses) {
        for (const {cause, remedy} of warningsOf(status)) {
            const text = JSON.stringify({cause, remedy});
            reporters.set(text, [...reporters.get(text) ?? [], nameOf(status.id)]);
        }
    }
    const items = [...reporters].map(([text, members]) => {
        const {cause, remedy} = JSON.parse(text);
        return make('li', '', `${members.join(', ')}: ${cause}.`, ...remedy ? [' ', make('span', 'remedy', `What to do: ${remedy}.`)] : []);
    });
    /* While a voter waits for its replacement, a restart of another one would stop the writes. */
    if (lists.size > 1 && !statuses.some((status) => hasWarning(status, 'replacement_waits'))) {
        items.push(make('li', '', 'The lists differ: give all machines the same --members, and restart them one at a time.'));
    }
    items.push(...more.map((line) => make('li', '', line)));
    setChildren($('warnings'), items);
    $('warnings').hidden = items.length === 0;
}

/* --- requests to the client port of the node that served the page --- */

/* The URL of the node, which may have the path of a proxy. It has no "/" at the end. */
const root = new URL('.', location.href).href.slice(0, -1);

/* A proxy has ended the login of the user. */
class LoggedOut extends Error {}

/* The process that served the page has closed its node. `listed` is as in module.c. */
class NodeWaits extends Error {
    constructor(listed) {
        super('This node is waiting');
        this.listed = listed;
    }
}

/* Browsers add cookies and client certificates to these requests, for proxies and nodes that require
 * them. Without the field, the browser would open its own login window after status 401. */
async function fetchHere(path, {headers, ...options}) {
    const answer = await fetch(root + path, {
        cache: 'no-store', redirect: 'manual', headers: {...headers, 'X-Requested-With': 'XMLHttpRequest'}, ...options,
    });

    /* The node never redirects, and describes its own login with status 401. */
    if (answer.type === 'opaqueredirect' || (answer.status === 401 && !/^Bearer$|"raftexample"/.test(answer.headers.get('WWW-Authenticate')))) {
        throw new LoggedOut('The proxy of this node requires a login');
    }
    return answer;
}

/* Returns the answer that module.c describes, or null while the node still waits for other members.
 * `statuses` has the status of each member, or null, by its id as text. `own` is that of the node.
 * `waits` has the reasons of the members that run, but have no status yet. */
async function readCluster() {
    const answer = await fetchHere('/', {
        headers: {Accept: 'application/vnd.raftexample.cluster+json'}, signal: AbortSignal.timeout(5000),
    });
    const {id, members, asking, ...more} = await answer.json();

    if (members === undefined && more.listed !== undefined) {
        throw new NodeWaits(more.listed);
    }
    const statuses = new Map(members.map((member) => [member.id, parseStatus(member.status)]));
    const waits = new Map(members.map((member) => [member.id, member.waits_for]));

    return asking && members.some(({status}) => status === null) ? null : {own: statuses.get(id), statuses, waits, ...more};
}
