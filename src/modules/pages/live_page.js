/* The script of live_page.html. */

const PERIOD_MS = 1000;
const ANSWER_MS = 2500;   /* time limit for the answer of a member */
const TURN_MS = 400;      /* how long an update of the page waits for answers */
const ACTIVE_MS = 2500;   /* longer than the time between two resets of recent_active */
const ELECTION_MS = 5000; /* by then the followers know whether the leader is down */
const WINDOW_MS = 120000; /* period that the plots show */
const ANNOUNCE_MS = 5000; /* between announcements to screen readers */
const RETRY_MS = 30000;   /* pause after a member had no /metrics */
const EVENTS_MAX = 100;

const highest = (list, key) => list.reduce((a, b) => (a && a[key] >= b[key] ? a : b), null);

/* --- requests to the members --- */

/* At the client port, the browser usually cannot reach peer ports, so the node relays the status of
 * the other members. Their metrics are not available there. */
const isRelayed = location.search === '?cluster';
const members = new Map(); /* by id */
let servedBy = null;       /* id of the node that served this page */
let isPaused = false;
let wake = () => {};       /* ends the wait of a page that is not active */
let shownAt = null;        /* when the page last showed the state of the cluster */

function newMember(id) {
    return {
        id,
        url: null,
        role: null,          /* voter, learner or leaving */
        isAwaited: false,    /* a founder that has never run */
        isCopy: false,       /* a learner that stays without a vote */
        status: null,        /* its last status */
        answers: false,      /* it answered the last request */
        answeredAt: 0,
        waitsFor: '',        /* why it has no status although it runs; only if isRelayed */
        wasOffline: false,   /* the last request failed because the browser had no network */
        isPolled: false,      /* a request is in progress */
        progress: null,      /* its entry in the leader's status */
        activeAt: -Infinity, /* when the leader last reported it as active */
        condition: null,     /* see conditionOf */
        histograms: null,    /* from the last /metrics */
        metricsAfter: 0,     /* when to read /metrics next */
        row: $('member-template').content.firstElementChild.cloneNode(true),
    };
}

async function read(base, path) {
    const answer = await fetch(base + path, {cache: 'no-store', signal: AbortSignal.timeout(ANSWER_MS)});

    if (!answer.ok) {
        throw new Error(`${path}: ${answer.status}`);
    }
    return answer.text();
}

async function poll(member) {
    /* The browser can reach the node that served this page at the URL of the page,
     * even if it cannot resolve the host name in the URL of the member. */
    const base = member.id === servedBy ? location.origin : member.url;

    if (member.isPolled || base === null) {
        return;
    }
    const wasOnline = navigator.onLine;

    member.isPolled = true;
    try {
        takeStatus(member, parseStatus(await read(base, '/status')));
        if (member.answers) {
            await readMetrics(member, base);
        }
    } catch {
        member.answers = false;
    }
    member.wasOffline = !member.answers && !(wasOnline && navigator.onLine);
    member.isPolled = false;
}

/* Takes the answer from the URL of a member. It may be missing, or come from another node. */
function takeStatus(member, status) {
    const last = member.status;

    member.answers = status?.id === member.id;
    if (!member.answers) {
        return;
    }
    if (last !== null && status.uptime_seconds < last.uptime_seconds) {
        member.histograms = null;
        member.metricsAfter = 0;
        if (member.condition === 'up') {
            report('warn', `${nameOf(member.id)} was restarted`);
        }
    }
    member.status = status;
    member.answeredAt = performance.now();
    if (status.name) {
        names.set(member.id, status.name);
    }
}

async function readMetrics(member, base) {
    if (performance.now() < member.metricsAfter) {
        return;
    }
    try {
        /* At the client port, /metrics without a query may be a key. */
        takeMetrics(member, await read(base, '/metrics?page'));
    } catch {
        member.histograms = null;
        member.metricsAfter = performance.now() + RETRY_MS;
    }
}

/* Takes the members from the status of the node that served the page. No member is
 * known before that. */
function findMembers(status) {
    servedBy = status.id;
    members.set(servedBy, newMember(servedBy));
    takeStatus(members.get(servedBy), status);
    followMembership(status, false);
}

/* Requests the status from each member. Returns whether there is a state to show. */
async function pollEach() {
    if (members.size === 0) {
        findMembers(parseStatus(await read(location.origin, '/status')));
    }
    await Promise.race([Promise.all([...members.values()].map(poll)), sleep(TURN_MS)]);
    /* Members on this machine answer without a network, too. */
    if (!navigator.onLine && ![...members.values()].some((m) => m.answers)) {
        showStale('This browser is offline');
        return false;
    }
    /* When the network is back, the failures from before say nothing about the members. */
    return !navigator.onLine || ![...members.values()].some((m) => m.wasOffline);
}

let listedNodes; /* the field `listed` of the last answer to readCluster */

/* Like pollEach, but sends requests only to the node that served the page. */
async function pollRelay() {
    const cluster = await readCluster().catch((error) => {
        showStale(error instanceof LoggedOut || error instanceof NodeWaits ? error.message : 'This node does not answer');
        if (error instanceof NodeWaits) {
            showWarnings([], linesOfWaiting(error.listed));
        }
        return null;
    });

    if (cluster === null) {
        return false;
    }
    if (members.size === 0) {
        findMembers(cluster.own);
    }
    for (const member of members.values()) {
        takeStatus(member, cluster.statuses.get(String(member.id)));
        member.waitsFor = cluster.waits.get(String(member.id)) ?? '';
    }
    listedNodes = cluster.listed;
    await readMetrics(members.get(servedBy), root);
    return true;
}

/* --- evaluating the status of the members --- */

function followMembership(status, isNews) {
    const listed = new Set(status.members.map((m) => m.id));

    for (const {id, url, role, name, awaited: isAwaited = false, copy: isCopy = false} of status.members) {
        const member = members.get(id) ?? newMember(id);

        names.set(id, name ?? nameOf(id));
        if (isNews && !members.has(id)) {
            report('change', `${nameOf(id)} was added as a ${isCopy ? 'copy without a vote' : role}`);
        } else if (isNews && member.role === 'learner' && role === 'voter') {
            report('change', `${nameOf(id)} became a voter`);
        }
        Object.assign(member, {url, role, isAwaited, isCopy});
        members.set(id, member);
    }
    for (const id of [...members.keys()].filter((known) => !listed.has(known))) {
        members.delete(id);
        if (isNews) {
            report('change', `${nameOf(id)} was removed`);
        }
    }
}

/* Returns the member that reports itself as leader. If there is none, returns the
 * one that the followers report, if the browser has not reached it for longer than
 * an election takes. */
function findLeader(answers, now) {
    const leader = highest(answers.filter((s) => s.role === 'leader'), 'term');
    const follower = highest(answers, 'term');

    if (leader !== null) {
        return members.get(leader.id) ?? null;
    }
    const reported = members.get(follower?.leader);
    return reported !== undefined && (reported.status === null || now - reported.answeredAt > ELECTION_MS)
        ? reported : null;
}

/* up       it answers the browser
 * hidden   it answers only the leader
 * awaited  it answers neither, and there is no sign that it ever ran
 * down     it answers neither, or only says why it waits
 * unknown  the browser has reached neither it nor the leader */
function conditionOf(member, leader, now) {
    /* The leader resets recent_active at each check of its quorum. So a member that
     * the browser never reaches is inactive for moments. */
    const graceMs = member.status === null ? ACTIVE_MS : 0;

    if (member.answers) {
        return 'up';
    }
    if (member === leader || now - member.activeAt <= graceMs) {
        return 'hidden';
    }
    if (member.waitsFor) {
        return 'down';
    }
    if (member.status === null && (member.isAwaited || (member.role === 'learner' && member.progress?.match === 0))) {
        return 'awaited';
    }
    return member.status !== null || member.progress !== null ? 'down' : 'unknown';
}

const isLive = ({condition}) => condition === 'up' || condition === 'hidden';

function takeProgress(leader, now) {
    for (const member of members.values()) {
        const progress = leader?.answers ? leader.status.progress[member.id] : undefined;

        if (progress !== undefined) {
            member.progress = progress;
            member.activeAt = answersLeader(leader.status, member.id) ? now : member.activeAt;
        }
    }
}

/* Returns the state of the cluster according to the last answers. */
function clusterState(now) {
    const answers = [...members.values()].filter((m) => m.answers).map((m) => m.status);
    const latest = highest(answers, 'applied');

    if (latest !== null) {
        followMembership(latest, true);
    }
    const leader = findLeader(answers, now);
    takeProgress(leader, now);
    const all = [...members.values()].sort((a, b) => a.id - b.id);
    for (const member of all) {
        followCondition(member, conditionOf(member, leader, now));
    }
    const voters = all.filter((m) => m.role === 'voter');
    const nLive = voters.filter(isLive).length;
    const majority = Math.floor(voters.length / 2) + 1;
    const down = all.filter((m) => m.condition === 'down');
    const isPartial = leader !== null && all.some((m) => m.condition === 'unknown');
    return {all, leader, latest, down, voters, nLive, majority, isPartial,
            hasMajority: nLive >= majority || isPartial};
}

/* --- list of events in the cluster --- */

let announced = -Infinity;
let unannounced = [];
let leaderSeen = null; /* {id, term} */
let hadMajority = null;

function report(icon, text) {
    const now = new Date();
    const time = Object.assign(make('time', 'muted', now.toLocaleTimeString('en-GB')), {dateTime: now.toISOString()});
    const image = svg('svg', {class: `icon ${icon}`, 'aria-hidden': true}, svg('use', {href: `#${icon}`}));

    $('events').prepend(make('li', '', time, image, text));
    $('no-events').hidden = true;
    $('events').children[EVENTS_MAX]?.remove();
    unannounced.push(text);
}

/* Events of a few seconds are read out together, but only the newest ones if there
 * are many. */
function announce(now) {
    if (unannounced.length > 0 && now - announced >= ANNOUNCE_MS) {
        $('announcement').textContent = unannounced.slice(-3).join('. ');
        unannounced = [];
        announced = now;
    }
}

function followCondition(member, condition) {
    if (condition === 'down' && member.condition !== null && member.condition !== 'down') {
        report('bad', `${nameOf(member.id)} does not answer`);
    } else if (condition === 'up' && member.condition === 'down') {
        report('good', `${nameOf(member.id)} answers again`);
    }
    member.condition = condition;
}

function followLeader(state, now) {
    const {leader, latest, hasMajority} = state;

    if (leader !== null && latest !== null) {
        const term = leader.status?.term ?? latest.term;

        if (leaderSeen !== null && (leaderSeen.id !== leader.id || leaderSeen.term !== term)) {
            report('leader', `${nameOf(leader.id)} became leader in term ${term}`);
            marks.push({at: now});
        }
        leaderSeen = {id: leader.id, term};
    }
    if (hadMajority !== null && hasMajority !== hadMajority) {
        report(hasMajority ? 'good' : 'bad',
               hasMajority ? 'A majority answers again' : 'No majority answers');
    }
    hadMajority = hasMajority;
}

/* --- throughput and latency of the cluster --- */

const samples = []; /* from takeSample; null where nothing is known */
const marks = [];   /* {at}: changes of the leader */
/* Patterns of their lines in the text format of Prometheus. Streams of etcd's API
 * are left out, because their duration depends on the client. */
const HISTOGRAMS = {
    requests: /^(?:raftexample_request_duration|grpc_server_handling)_seconds_bucket\{(?!.*_stream")/,
    syncs: /^etcd_disk_wal_fsync_duration_seconds_bucket\{/,
};
let lastCommit = null; /* {index, at} */
let recent = {requests: new Map(), syncs: new Map()}; /* since the last sample */

/* Returns the buckets of a histogram: how many values are at most each limit in
 * seconds, added up over all other labels. */
function parseHistogram(text, lines) {
    const counts = new Map();

    for (const line of text.split('\n')) {
        const match = lines.test(line) && line.match(/[{,]le="([^"]+)".*\} (\S+)/);

        if (match) {
            const limit = match[1] === '+Inf' ? Infinity : Number(match[1]);
            counts.set(limit, (counts.get(limit) ?? 0) + Number(match[2]));
        }
    }
    return counts;
}

function takeMetrics(member, text) {
    const last = member.histograms;

    member.histograms = {};
    for (const [key, lines] of Object.entries(HISTOGRAMS)) {
        const counts = parseHistogram(text, lines);

        member.histograms[key] = counts;
        for (const [limit, n] of last === null ? [] : counts) {
            const grown = n - (last[key].get(limit) ?? 0);
            recent[key].set(limit, (recent[key].get(limit) ?? 0) + grown);
        }
    }
}

/* Returns a quantile in ms, interpolated within its bucket, or null if there are no
 * values. */
function quantile(counts, q) {
    const buckets = [...counts].sort((a, b) => a[0] - b[0]);
    const wanted = q * (buckets.at(-1)?.[1] ?? 0);
    let [low, below] = [0, 0];

    if (wanted === 0) {
        return null;
    }
    for (const [limit, n] of buckets) {
        if (n >= wanted) {
            const part = (wanted - below) / (n - below);
            return 1000 * (limit === Infinity ? low : low + part * (limit - low));
        }
        [low, below] = [limit, n];
    }
    return null;
}

function commitRate() {
    const answering = [...members.values()].filter((m) => m.answers);
    const commits = answering.map((m) => ({index: m.status.commit, at: m.answeredAt}));
    const commit = highest(commits, 'index');
    const last = lastCommit;

    lastCommit = commit;
    if (commit === null || last === null || commit.at <= last.at) {
        return null;
    }
    return Math.max(0, commit.index - last.index) * 1000 / (commit.at - last.at);
}

function requestRate(ms) {
    const n = recent.requests.get(Infinity);

    return n === undefined ? null : n * 1000 / ms;
}

function takeSample(now) {
    const last = samples.at(-1);

    /* Leave a gap in the plots after a pause. */
    if (last !== undefined && now - last.at > 4 * PERIOD_MS) {
        samples.push({at: now - PERIOD_MS, rate: null, requests: null, median: null, slow: null, sync: null});
        lastCommit = null;
        recent = {requests: new Map(), syncs: new Map()};
    }
    samples.push({
        at: now,
        rate: commitRate(),
        requests: requestRate(now - (samples.at(-1)?.at ?? 0)),
        median: quantile(recent.requests, 0.5),
        slow: quantile(recent.requests, 0.99),
        sync: quantile(recent.syncs, 0.99),
    });
    recent = {requests: new Map(), syncs: new Map()};
    for (const list of [samples, marks]) {
        while (list.length > 0 && now - list[0].at > WINDOW_MS) {
            list.shift();
        }
    }
}

/* --- summary of the state of the cluster --- */

/* Returns what happens to writes if voters fail. Only the leader knows how many may
 * fail while writes continue. */
function safetyOf({leader, down, nLive, majority}) {
    const spare = leader.answers ? leader.status.spare_voters : undefined;

    if (spare === undefined) {
        return '';
    }
    if (spare > 0) {
        return `Writes continue if ${plural(spare, down.length > 0 ? 'more voter' : 'voter')} ${spare === 1 ? 'fails' : 'fail'}.`;
    }
    return nLive > majority ? 'Writes stop if a voter fails before the others have caught up.' : 'Writes stop if a voter fails now.';
}

function verdictOf(state) {
    const {all, leader, latest, down, voters, nLive, majority, hasMajority, isPartial} = state;

    if (latest === null) {
        return ['bad', 'No member answers', 'This page keeps trying.'];
    }
    if (!hasMajority) {
        return ['bad', 'No majority',
                `${nLive} of ${voters.length} voters ${nLive === 1 ? 'answers' : 'answer'}. ` +
                `Nothing can be written until ${majority} answer.`];
    }
    if (leader === null) {
        return ['warn', 'Electing a leader', 'Requests wait until there is one.'];
    }
    const leads = `${nameOf(leader.id)} leads. `;
    if (isPartial && isRelayed) {
        return ['warn', 'This node cannot reach all members', `${leads}Open its page, which shows all members.`];
    }
    if (isPartial) {
        /* This page is then at the port of --listen-metrics, which has no TLS, but
         * the URLs of the members require a certificate. */
        const isApart = location.protocol === 'http:' && leader.url?.startsWith('https:');
        return ['warn', 'This browser cannot reach all members',
                `${leads}Open its page, which shows all members, at its ${isApart ? 'port of --listen-metrics' : 'URL'}.`];
    }
    const isFull = all.some((m) => m.answers && m.status.full);
    const safety = safetyOf(state) + (isFull ? ' Writes that need memory are refused: delete some keys, or raise --max-data.' : '');
    if (down.length > 0) {
        return ['warn', down.length === 1 ? `${nameOf(down[0].id)} ${down[0].waitsFor ? 'is waiting' : 'does not answer'}`
                                          : `${down.length} of ${all.length} members do not answer`,
                leads + safety];
    }
    const awaited = all.find((m) => m.condition === 'awaited');
    if (awaited !== undefined) {
        return ['warn', `${nameOf(awaited.id)} has not started yet`, `${leads}Start it if it is not running.`];
    }
    const ill = all.find((m) => m.condition === 'up' && m.status.healthy === false);
    if (ill !== undefined) {
        return ['warn', `${nameOf(ill.id)} is not healthy`, `${leads}${nameOf(ill.id)}: ${ill.status.reason}.`];
    }
    if (latest.warning && !latest.full) {
        return ['warn', 'Only two voters', `${leads}Writes stop if either of the two fails: add a third member, or keep one as a copy without a vote.`];
    }
    const up = all.length === 1 ? 'The only member is up' : `All ${all.length} members are up`;
    return isFull ? ['bad', `${up}, with no room for more keys`, leads + safety] : ['good', up, leads + safety];
}

function showVerdict([icon, verdict, detail]) {
    $('verdict-icon').setAttribute('href', `#${icon}`);
    $('verdict-icon').parentNode.setAttribute('class', `icon ${icon}`);
    setText($('verdict'), verdict);
    setText($('detail'), detail);
    document.title = `${verdict} – ${$('name').textContent} – raftexample`;
}

/* Shows that the page is not up to date. The rest of it stays as it is. */
function showStale(reason) {
    showVerdict(['paused', reason, shownAt === null ? ''
        : `The page shows the state at ${shownAt.toLocaleTimeString('en-GB')}.`]);
}

function showSummary(state) {
    const {latest} = state;

    if (latest !== null) {
        setText($('name'), clusterName(latest, state.all));
        const build = latest.build ? ` (${latest.build})` : '';
        setText($('cluster'), `${latest.version}${build} · ${plural(latest.keys, 'key')}` +
                (latest.cluster === '' ? '' : ` · cluster ${latest.cluster.slice(0, 8)}`));
    }
    if (latest !== null && !isRelayed) {
        const {answers, status} = members.get(servedBy) ?? {};
        const url = (answers ? status : latest).client_url;
        $('keys').hidden = urlOf(url) === null;
        $('keys').href = url ?? '';
    }
    showVerdict(verdictOf(state));
    showWarnings(state.all.filter((m) => m.answers).map((m) => m.status), linesOfWaiting(listedNodes, state.all));
}

/* --- table of the members --- */

/* Returns the ends of a member's log. The last index comes from the leader if
 * possible, so that both are from the same moment, and load does not look like lag.
 * `match` is 0 until a new leader has an answer from the member. */
function logOf(member, leader) {
    const {first_index: first = 1, snapshot_index: snapshot = 0, commit, last_index: own} = member.status ?? {};
    const isFromLeader = member !== leader && leader?.answers;
    const last = (isFromLeader && member.progress?.match) || own;

    if (last === undefined) {
        return null;
    }
    return {first, snapshot, commit: Math.min(commit ?? last, last), last};
}

function roleOf(member, leader) {
    const {condition, status, role} = member;

    if (member === leader) {
        return ['leader', 'Leader'];
    }
    if (condition === 'down') {
        return ['down', member.waitsFor ? 'Waiting' : 'Down'];
    }
    if (condition === 'unknown' || (condition === 'awaited' && role === 'voter')) {
        return ['unknown', condition === 'unknown' ? 'Unknown' : 'Not started'];
    }
    if (role === 'learner') {
        return ['learner', member.isCopy ? 'Copy without a vote' : 'Learner'];
    }
    if (condition === 'hidden' || role === 'leaving') {
        return ['unknown', role === 'leaving' ? 'Leaving' : 'Up'];
    }
    return status.role === 'follower' ? ['follower', 'Follower'] : ['candidate', 'Candidate'];
}

function noteOf(member, leader) {
    switch (member.condition) {
    case 'up':
        return `term ${member.status.term}` +
               (member.status.healthy === false ? `, ${member.status.reason}` : '');
    case 'hidden':
        return member === leader ? 'reported by other members' : 'answers only the leader';
    case 'awaited':
        return 'has not started yet';
    case 'down':
        return member.status === null ? 'does not answer the leader'
                                      : `for ${duration(performance.now() - member.answeredAt)}`;
    }
    return 'not reached yet';
}

function duration(ms) {
    const s = Math.round(ms / 1000);

    return s < 120 ? `${s} s` : s < 7200 ? `${Math.floor(s / 60)} min` : `${Math.floor(s / 3600)} h`;
}

function behindOf(member, leader) {
    const log = logOf(member, leader);

    if (member === leader || !leader?.answers || log === null) {
        return '';
    }
    const lag = Math.max(0, leader.status.last_index - log.last);
    if (log.last + 1 < leader.status.first_index) {
        return 'needs a snapshot';
    }
    return lag > 0 ? `${count(lag)} behind` : isLive(member) ? 'up to date' : '';
}

function showLog({row, status}, log, {low, high}) {
    const place = (index) => 100 * Math.min(1, Math.max(0, (index - low) / (high - low || 1)));
    const {first, snapshot, commit, last} = log;
    const ends = [first - 1, snapshot, commit, last].map(place);

    row.querySelectorAll('.bar i').forEach((part, i) => {
        part.hidden = ends[i] >= ends[i + 1];
        part.style.right = `${100 - ends[i + 1]}%`;
        part.style.width = `${ends[i + 1] - ends[i]}%`;
    });
    row.querySelectorAll('.indexes b').forEach((b, i) => {
        setText(b, status === null && i < 2 ? '–' : count([snapshot, commit, last][i]));
    });
}

function showMember(member, leader, scale) {
    const {row} = member;
    const [icon, role] = roleOf(member, leader);
    const log = logOf(member, leader);
    const link = row.querySelector('a');

    setText(row.querySelector('h3'), nameOf(member.id));
    Object.assign(row.dataset, {id: member.id, condition: member.condition, role: icon});
    row.classList.toggle('gone', member.condition === 'down');
    row.querySelector('use').setAttribute('href', `#${icon}`);
    for (const part of row.querySelectorAll('.icon, .role')) {
        part.classList.toggle('leader', icon === 'leader');
        part.classList.toggle('bad', icon === 'down');
    }
    setText(row.querySelector('.role'), role);
    setText(row.querySelector('.term'), member.waitsFor || noteOf(member, leader));
    setText(row.querySelector('.behind'), behindOf(member, leader));
    setText(link, member.url?.replace(/^http:\/\//, '') ?? 'no URL');
    if (urlOf(member.url) !== null && !isRelayed) {
        link.href = member.url;
    }
    row.querySelector('.log').hidden = log === null;
    if (log !== null) {
        showLog(member, log, scale);
    }
}

/* Use one scale for all bars, which makes a lag visible. */
function showMembers({all, leader}) {
    const live = all.filter((m) => m.answers);
    const logs = (live.length > 0 ? live : all).map((m) => logOf(m, leader)).filter(Boolean);
    const scale = {
        low: Math.min(...logs.map((l) => l.first - 1)),
        high: Math.max(...logs.map((l) => l.last)),
    };

    all.forEach((member) => showMember(member, leader, scale));
    placeChildren($('members'), all.map(({row}) => row));
}

/* --- plots of activity --- */

/* A scale has the values of its grid, and a function that returns the place of a
 * value, from 0 to 1. */

/* Returns a scale from 0 to the next of 10, 20, 50, 100, ... */
function linearScale(most) {
    const power = 10 ** Math.floor(Math.log10(Math.max(most, 10)));
    const top = power * [1, 2, 5, 10].find((step) => step * power >= most);

    return {grid: [0, top / 2, top], place: (value) => value / top};
}

/* Returns a scale from 0.1 up with one step for each power of ten, because the
 * slowest requests take many times as long as most. */
function powerScale(most) {
    const n = Math.max(2, 1 + Math.ceil(Math.log10(most)));
    const grid = Array.from({length: n + 1}, (_, i) => 10 ** i / 10);

    return {grid, place: (value) => Math.max(0, 1 + Math.log10(value)) / n};
}

/* Returns the path of the samples. It begins anew after each gap. */
const pathOf = (key, x, y) => samples.map((sample, i) => (sample[key] === null ? ''
    : `${i === 0 || samples[i - 1][key] === null ? 'M' : 'L'}${x(sample.at).toFixed(1)},${y(sample[key]).toFixed(1)}`)).join('');

/* Draws a plot. `lines` are pairs of a key and a class. Returns the highest value. */
function plot(element, lines, scaleOf, now) {
    const [width, height] = [element.clientWidth, element.clientHeight - 16];
    const most = Math.max(...samples.flatMap((s) => lines.map(([key]) => s[key] ?? 0)));
    const {grid, place} = scaleOf(most);
    const x = (at) => width * (1 - (now - at) / WINDOW_MS);
    const y = (value) => height * (1 - place(value));
    const drawn = lines.filter(([key]) => samples.some((s) => s[key] !== null));

    element.replaceChildren(
        ...grid.map((value) => svg('line', {class: 'grid', x1: 0, x2: width, y1: y(value), y2: y(value)})),
        ...grid.slice(1).map((value) => svg('text', {x: 0, y: y(value) - 4}, value.toLocaleString('en'))),
        svg('text', {x: 0, y: height + 14}, '2 minutes ago'),
        svg('text', {x: width, y: height + 14, 'text-anchor': 'end'}, 'now'),
        ...marks.map(({at}) => svg('line', {class: 'mark', x1: x(at), x2: x(at), y1: 0, y2: height})),
        ...drawn.map(([key, style]) => svg('path', {class: style, d: pathOf(key, x, y)})));
    return most;
}

const milliseconds = (ms) => (ms === null ? '–' : rounded(ms));

function showRate(now) {
    const {rate, requests} = samples.at(-1);
    const most = plot($('rate-plot'), [['requests', 'second'], ['rate', 'first']], linearScale, now);
    const text = rate === null ? '–' : count(rate);

    setText($('rate'), text);
    $('marks-key').hidden = marks.length === 0;
    $('requests-key').hidden = samples.every((s) => s.requests === null);
    $('rate-plot').setAttribute('aria-label',
        `Per second: ${text} log entries` + (requests === null ? '' : `, ${count(requests)} requests`) +
        `; at most ${count(most)} in the last two minutes`);
}

function showLatency(now) {
    const {median, slow} = samples.at(-1);
    const hasAny = samples.some((s) => s.median !== null || s.sync !== null);

    $('has-latency').hidden = !hasAny;
    $('no-latency').hidden = hasAny;
    if (!hasAny) {
        return;
    }
    const most = plot($('latency-plot'), [['sync', 'third'], ['slow', 'second'], ['median', 'first']],
                      powerScale, now);
    setText($('latency'), milliseconds(median));
    $('latency-plot').setAttribute('aria-label',
        `Latency in milliseconds: median ${milliseconds(median)}, 99th percentile ${milliseconds(slow)}; ` +
        `at most ${milliseconds(most)} in the last two minutes`);
}

/* Adapt the plots to the size of the window, also while the page is paused. */
new ResizeObserver(() => {
    if (samples.length > 0) {
        showRate(samples.at(-1).at);
        showLatency(samples.at(-1).at);
    }
}).observe(document.querySelector('.plots'));

/* --- loop that updates the page --- */

function show() {
    const now = performance.now();
    const state = clusterState(now);

    followLeader(state, now);
    takeSample(now);
    showSummary(state);
    showMembers(state);
    showRate(now);
    showLatency(now);
    announce(now);
    shownAt = new Date();
}

const isActive = () => !isPaused && !document.hidden;

function followActivity() {
    if (!isActive()) {
        showStale('Paused');
    }
    wake();
}

async function update() {
    if (await (isRelayed ? pollRelay() : pollEach()) && isActive()) {
        show();
    }
}

if (isRelayed) {
    Object.assign($('keys'), {hidden: false, href: `./${location.hash}`});
    document.querySelectorAll('.whose').forEach((part) => setText(part, ' to this node'));
}
$('pause').addEventListener('click', () => {
    isPaused = !isPaused;
    $('pause').textContent = isPaused ? 'Resume' : 'Pause';
    followActivity();
});
document.addEventListener('visibilitychange', followActivity);
setText($('no-events'), `Nothing has changed since ${new Date().toLocaleTimeString('en-GB')}, when this page was opened.`);
for (;;) {
    const begun = performance.now();

    while (!isActive()) {
        await new Promise((done) => { wake = done; });
    }
    await update().catch((error) => console.error(error));
    await sleep(Math.max(100, PERIOD_MS - (performance.now() - begun)));
}
