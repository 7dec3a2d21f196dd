/* The first part of the scripts of both pages: elements and numbers, the members of a cluster, and
 * requests to the node. */

const $ = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((done) => { setTimeout(done, ms); });
const count = (n) => Math.round(n).toLocaleString('en');
const rounded = (n) => (n < 10 ? n.toFixed(1) : count(n));
const plural = (n, word) => `${count(n)} ${word}${n === 1 ? '' : 's'}`;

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

const names = new Map(); /* of the members, by id */
const nameOf = (id) => names.get(id) ?? `Node ${id}`;

/* JavaScript has no numbers for ids up to 2^64 - 1, so large ones are quoted and remain text. The pattern
 * also matches strings, in order to skip the digits in them. */
const parseStatus = (text) => JSON.parse(text?.replace(/"(?:[^"\\]|\\.)*"|[-\d][-+.\de]*/gi,
    (word) => (/^\d+$/.test(word) && !Number.isSafeInteger(Number(word)) ? `"${word}"` : word)) ?? null);

/* Returns whether a member answers the leader, whose status is `leader`. `recent_active` alone remains
 * true for up to an election timeout after the connection has ended. */
const answersLeader = (leader, id) => leader?.progress[id]?.recent_active === true && leader.restart?.[id]?.waits_for !== 'connection';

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

/* Returns the warnings in the status of a member. Releases up to 0.5 lack some of the fields. */
function warningsOf({warnings = [], archive, clocks = {}}) {
    const lines = [...warnings];

    if (archive?.reason) {
        lines.push(`the archive is incomplete: ${archive.reason}`);
    }
    if (Object.values(clocks).some((ahead) => Math.abs(ahead) > 1)) {
        lines.push('the clock differs from that of another member: check it with timedatectl');
    }
    return lines;
}

/* Returns a line for each node of --members that waits, unless one of `members` has its message. */
const linesOfWaiting = (listed = [], members = []) => listed
    .filter(({url, waits_for: reason}) => reason !== '' && !members.some((m) => m.url === url && m.waitsFor))
    .map(({name, waits_for: reason}) => `${name} says: ${reason}`);

/* Shows each warning once, with the members that report it, and then the lines in `more`. */
function showWarnings(statuses, more = []) {
    const reporters = new Map();
    const lists = new Set(statuses.flatMap(({list}) => list?.split(',').sort().join() ?? []));

    for (const status of statuses) {
        for (const text of warningsOf(status)) {
            reporters.set(text, [...reporters.get(text) ?? [], nameOf(status.id)]);
        }
    }
    const lines = [...reporters].map(([text, members]) => `${members.join(', ')}: ${text}.`);
    if (lists.size > 1) {
        lines.push('The lists differ: give all machines the same --members, and restart them one at a time.');
    }
    lines.push(...more);
    setText($('warnings'), lines.join('\n'));
    $('warnings').hidden = lines.length === 0;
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
