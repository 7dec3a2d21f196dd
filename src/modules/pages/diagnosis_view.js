/* Shows the node's verdict on its cluster: the headline, what to do, and the warnings. The node works
 * all of that out (src/diagnosis/diagnosis_json.h), so that the pages say the same as `raftexample status`.
 * We only have words of our own for the case that we get no verdict. This file is part of the script
 * in both pages. */

const nameOf = ({id, name}) => (name === id ? `Member ${id}` : name);

/* Returns the CSS class for a member's text. Green would invite a restart, so we do not use it for
 * "up, do not restart". */
const colorOf = ({severity, safe_to_restart: isSafe}) => (severity === 'good' && !isSafe ? '' : severity);

/* --- links to the pages of other members --- */

/* Ports that browsers refuse to open [Fetch 2.9]. */
const BLOCKED = new Set([
    1, 7, 9, 11, 13, 15, 17, 19, 20, 21, 22, 23, 25, 37, 42, 43, 53, 69, 77, 79, 87, 95, 101, 102, 103, 104, 109, 110,
    111, 113, 115, 117, 119, 123, 135, 137, 139, 143, 161, 179, 389, 427, 465, 512, 513, 514, 515, 526, 530, 531, 532,
    540, 548, 554, 556, 563, 587, 601, 636, 989, 990, 993, 995, 1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061,
    6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080,
]);

/* Returns whether this browser could plausibly reach the URL. For example, a "localhost" URL is useless
 * if the browser runs on another machine. */
function isReachable(url) {
    const isLocal = (host) => /^(localhost|127\..*|\[::1\])$/.test(host);
    const host = urlOf(url)?.hostname;

    return (
        host !== undefined &&
        (!isLocal(host) || isLocal(location.hostname)) &&
        !/^(0\.0\.0\.0|\[::\])$/.test(host) &&
        !BLOCKED.has(Number(urlOf(url).port))
    );
}

/* The last client URL that we have seen for each peer URL. A verdict lacks it for a member that is
 * down, but that member may be back by the time that we need a link to it. */
const clientUrls = new Map();

/* Returns the address of this tab at another member, or null if we know none that would work. */
function pageOf({peer_url: peerUrl, is_self: isSelf}) {
    const url = clientUrls.get(peerUrl);

    return isSelf || !isReachable(url) ? null : new URL(document.body.dataset.tab, url).href;
}

/* Returns the parts of a sentence with links to the other members' pages. Those that were up come
 * first. */
function linksTo(members) {
    const links = members
        .filter(pageOf)
        .sort((a, b) => Number(b.state === 'up') - Number(a.state === 'up'))
        .map((member) => Object.assign(make('a', '', nameOf(member)), {href: pageOf(member)}));
    const before = (i) => (i === 0 ? 'Open the page of ' : i === links.length - 1 ? ' or ' : ', ');

    return links.length === 0 ? [] : [...links.flatMap((link, i) => [before(i), link]), '. '];
}

/* --- a node that gives no verdict --- */

let lastMembers = []; /* the members in the last verdict that had any */

function rememberMembers({members}) {
    members.filter(({client_url: url}) => url).forEach((member) => clientUrls.set(member.peer_url, member.client_url));
    lastMembers = members.length > 0 ? members : lastMembers;
}

/* Returns `verdict` as we may show it when it is no longer current. The operator may have stopped a
 * member since, so we do not say that another one is safe to restart. */
function outdated(verdict, headline, detail) {
    const members = verdict.members.map((member) =>
        member.state === 'up' ? {...member, severity: 'unknown', text: 'was up', safe_to_restart: null} : member,
    );

    return {...verdict, severity: 'unknown', headline, detail, members};
}

const OVERDUE_MS = 1500; /* how late the next verdict may be */
let expiry = 0; /* timer of the verdict on display */

/* A node that hangs does not refuse our request, and we only give up on it after ANSWER_MS. Its last
 * verdict must not stay for so long. Call this with each verdict that you show. Unless the next one
 * follows in about `periodMs`, we call `show` with an outdated one. */
function expireVerdict(verdict, periodMs, show) {
    clearTimeout(expiry);
    if (verdict.members.some(({severity}) => severity === 'good')) {
        expiry = setTimeout(
            () => show(outdated(verdict, 'Waiting for this node to answer', '')),
            periodMs + OVERDUE_MS,
        );
    }
}

/* Returns what we show in place of a verdict after `error`. Anything may have happened since the last
 * one, so we keep only the names and addresses of the members. */
function unknownVerdict(error) {
    const members = lastMembers.map(({id, name, peer_url, is_self}) => ({
        id,
        name,
        peer_url,
        is_self,
        role: null,
        state: 'unknown',
        severity: 'unknown',
        text: 'unknown',
        progress: null,
        lag: null,
    }));
    const rest = {
        severity: 'unknown',
        detail: '',
        progress: null,
        members,
        advice: [],
        warnings: [],
        store: null,
        protection: null,
    };

    if (error instanceof NeedsLogin) {
        return {...rest, headline: error.message, members: []};
    }
    if (error instanceof LoggedOut) {
        return {...rest, severity: 'warn', headline: error.message, detail: 'Reload this page to log in.'};
    }
    return {
        ...rest,
        severity: 'bad',
        headline: 'This node does not answer',
        detail: [
            ...linksTo(lastMembers),
            navigator.onLine ? '' : 'This browser is offline. ',
            'The state of the cluster is unknown.',
        ],
    };
}

/* --- the elements that both pages have --- */

/* `detail` is a text, or a list of texts and links. */
function showHeadline({severity, headline, detail}) {
    $('state').dataset.severity = severity;
    setText($('verdict'), headline);
    setChildren($('detail'), [make('span', '', ...[detail].flat())]);
}

function showProgress(progress) {
    $('progress').hidden = progress === null;
    if (progress !== null) {
        Object.assign($('progress'), {max: progress.total, value: progress.done});
    }
}

/* A narrow screen would break a line between the two dashes of a flag, so we keep each word together. */
function commandItem(command) {
    const words = command.split(' ').map((word) => make('span', '', word));

    words.forEach((word) => word.style.setProperty('display', 'inline-block'));
    return make('code', '', ...words.flatMap((word) => [' ', word]).slice(1));
}

const adviceItem = ({text, command}) => make('li', '', text, ...(command ? [' ', commandItem(command)] : []));

/* A node that needs a recovery has the command in the middle or at the end of its explanation
 * (src/autopilot/recover_in_place.c). We set it apart, so that nobody copies the punctuation with it. */
const RECOVERY = /(raftexample recover (?:'[^']*'|\S)+? --in-place(?: --choose| --force)*)[.,;]?/;

function warningItem({text, remedy}) {
    const parts = `${capital(text)}.`.split(RECOVERY).map((part, i) => (i % 2 === 1 ? commandItem(part) : part));

    return make('li', '', ...parts, ...(remedy ? [' ', make('span', 'remedy', `What to do: ${remedy}.`)] : []));
}

function showList(list, items) {
    setChildren(list, items);
    list.hidden = items.length === 0;
}

function showVerdict(verdict) {
    showHeadline(verdict);
    showProgress(verdict.progress);
    showList($('advice'), verdict.advice.map(adviceItem));
    showList($('warnings'), verdict.warnings.map(warningItem));
}
