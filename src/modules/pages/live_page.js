/* Polls the members for their status, and shows which ones are up. This file comes last in the script
 * of live_page.html. */

const PERIOD_MS = 1000;
const ANSWER_MS = 2500;   /* time limit for the answer of a member */
const TURN_MS = 400;      /* how long we wait for responses before we update the page */
const ACTIVE_MS = 2500;   /* longer than the interval at which the leader resets recent_active */
const ELECTION_MS = 5000; /* time enough for the followers to notice that the leader is down */

/* --- requests to the members --- */

/* If the page came from the client port, the browser usually cannot reach the peer ports. The node then
 * relays the other members' status for us, but not their metrics. */
const isRelayed = location.search === '?cluster';
const members = new Map(); /* by id */
let servedBy = null;       /* id of the node that served this page */
let isPaused = false;
let wake = () => {};       /* resumes polling when a paused or hidden page becomes active */
let shownAt = null;        /* when the page last showed the state of the cluster */

function newMember(id) {
    return {
        id,
        url: null,
        role: null,          /* voter, learner or leaving */
        isAwaited: false,    /* a founding member that has never been started */
        isCopy: false,       /* it is meant to remain a non-voter */
        status: null,        /* its last status */
        answers: false,      /* it answered the last request */
        answeredAt: 0,
        waitsFor: '',        /* why it runs but has no status yet; only set if isRelayed */
        wasOffline: false,   /* the last request failed because the browser had no network */
        isPolled: false,      /* a request is in progress */
        progress: null,      /* its entry in the leader's status */
        activeAt: -Infinity, /* when the leader last reported it as active */
        condition: null,     /* see conditionOf */
        row: $('member-template').content.firstElementChild.cloneNode(true),
        raftRow: $('replica-template').content.firstElementChild.cloneNode(true),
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
    /* For the node that served this page, we use the page's own URL. That works even if the browser
     * cannot resolve the host name in the member's URL. */
    const base = member.id === servedBy ? location.origin : member.url;

    if (member.isPolled || base === null) {
        return;
    }
    const wasOnline = navigator.onLine;

    member.isPolled = true;
    try {
        takeStatus(member, parseStatus(await read(base, '/status')));
        if (member.answers && member.id === servedBy) {
            await readMetrics(base);
        }
    } catch {
        member.answers = false;
    }
    member.wasOffline = !member.answers && !(wasOnline && navigator.onLine);
    member.isPolled = false;
}

/* Records the status that we got from a member's URL. We ignore it if it is missing, or if a different
 * node has answered. */
function takeStatus(member, status) {
    member.answers = status?.id === member.id;
    if (member.answers) {
        member.status = status;
        member.answeredAt = performance.now();
    }
}

async function readMetrics(base) {
    try {
        /* We add a query, because on the client port a plain /metrics could be a key. */
        takeMetrics(await read(base, '/metrics?page'), performance.now());
    } catch {
        /* Ignore the error. The plots will show a gap. */
    }
}

/* Handles the first status from the node that served the page, from which we learn the members. */
function begin(status) {
    servedBy = status.id;
    members.set(servedBy, newMember(servedBy));
    takeStatus(members.get(servedBy), status);
    followMembership(status);
    takeMinutes(status.minutes ?? [], performance.now());
}

/* Requests the status from each member. Returns whether there is a state to show. */
async function pollEach() {
    if (members.size === 0) {
        begin(parseStatus(await read(location.origin, '/status?minutes')));
    }
    await Promise.race([Promise.all([...members.values()].map(poll)), sleep(TURN_MS)]);
    /* We may be offline and still get responses, from members on this machine. */
    if (!navigator.onLine && ![...members.values()].some((m) => m.answers)) {
        showStale('This browser is offline');
        return false;
    }
    /* If we have just come back online, skip this update. The earlier failures were not the members'
     * fault. */
    return !navigator.onLine || ![...members.values()].some((m) => m.wasOffline);
}

let listedNodes; /* the `listed` field from the last readCluster */

/* Like pollEach, but sends requests only to the node that served the page. */
async function pollRelay() {
    const cluster = await readCluster().catch((error) => {
        showStale([LoggedOut, NeedsLogin, NodeWaits].some((kind) => error instanceof kind) ? error.message : 'This node does not answer');
        if (error instanceof NodeWaits) {
            showWarnings([], linesOfWaiting(error.listed));
        }
        return null;
    });

    if (cluster === null) {
        return false;
    }
    /* At the peer port, these two fields are part of the status. */
    Object.assign(cluster.own, {minutes: cluster.minutes, events: cluster.events});
    if (members.size === 0) {
        begin(cluster.own);
    }
    for (const member of members.values()) {
        takeStatus(member, cluster.statuses.get(String(member.id)));
        member.waitsFor = cluster.waits.get(String(member.id)) ?? '';
    }
    listedNodes = cluster.listed;
    await readMetrics(root);
    return true;
}

/* --- evaluating the status of the members --- */

function followMembership(status) {
    const listed = new Set(status.members.map((m) => m.id));

    learnNames(status);
    for (const {id, url, role, awaited: isAwaited = false, copy: isCopy = false} of status.members) {
        members.set(id, Object.assign(members.get(id) ?? newMember(id), {url, role, isAwaited, isCopy}));
    }
    [...members.keys()].filter((id) => !listed.has(id)).forEach((id) => members.delete(id));
}

/* Returns the member that says it is the leader. If none does, we fall back on the leader that the
 * followers name. We do so only if we have not reached it for longer than an election takes, because
 * otherwise it may have just gone down. */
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

/* Classifies a member as one of:
 *
 *    up       it responds to the browser
 *    hidden   it responds only to the leader
 *    awaited  it responds to neither, and there is no sign that it ever ran
 *    down     it responds to neither, or only says why it is waiting
 *    unknown  the browser can reach neither this member nor the leader */
function conditionOf(member, leader, now) {
    /* The leader resets recent_active whenever it checks its quorum, so a healthy member briefly looks
     * inactive. If we only know a member through the leader, we allow a grace period. */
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
        followMembership(latest);
    }
    const leader = findLeader(answers, now);
    takeProgress(leader, now);
    const all = [...members.values()].sort((a, b) => a.id - b.id);
    for (const member of all) {
        member.condition = conditionOf(member, leader, now);
    }
    const voters = all.filter((m) => m.role === 'voter');
    const nLive = voters.filter(isLive).length;
    const majority = Math.floor(voters.length / 2) + 1;
    const down = all.filter((m) => m.condition === 'down');
    const isPartial = leader !== null && all.some((m) => m.condition === 'unknown');
    return {all, answers, leader, latest, down, voters, nLive, majority, isPartial,
            hasMajority: nLive >= majority || isPartial};
}

/* --- summary of the state of the cluster --- */

/* Describes what happens to writes if voters fail. Only the leader knows how many failures the cluster
 * can tolerate. */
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
        /* If the page has no TLS but the members' URLs do, it was served from the --listen-metrics
         * port. The members' URLs would need a certificate, so we point to that port instead. */
        const isApart = location.protocol === 'http:' && leader.url?.startsWith('https:');
        return ['warn', 'This browser cannot reach all members',
                `${leads}Open its page, which shows all members, at its ${isApart ? 'port of --listen-metrics' : 'URL'}.`];
    }
    const isFull = all.some((m) => m.answers && m.status.full);
    const safety = safetyOf(state) + (isFull ? ' Writes that need memory are refused.' : '');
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
        return ['warn', 'Only two voters', `${leads}Writes stop if either of the two fails.`];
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

/* Shows in the headline that the page is out of date, and leaves the rest as it is. */
function showStale(reason) {
    showVerdict(['paused', reason, shownAt === null ? ''
        : `The page shows the state at ${shownAt.toLocaleTimeString('en-GB')}.`]);
}

function showSummary(state) {
    const {latest} = state;

    if (latest !== null) {
        setText($('name'), clusterName(latest, state.all));
        const build = latest.build ? ` (${latest.build})` : '';
        setText($('cluster'), `${latest.version}${build}` +
                (latest.cluster === '' ? '' : ` · cluster ${latest.cluster.slice(0, 8)}`));
    }
    if (latest !== null && !isRelayed) {
        const {answers, status} = members.get(servedBy) ?? {};
        const url = (answers ? status : latest).client_url;
        $('keys').hidden = urlOf(url) === null;
        $('keys').href = url ?? '';
    }
    showVerdict(verdictOf(state));
    showWarnings(state.answers, linesOfWaiting(listedNodes, state.all));
}

/* --- table of the members --- */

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
        return ['learner', 'Copy'];
    }
    if (condition === 'hidden' || role === 'leaving') {
        return ['unknown', role === 'leaving' ? 'Leaving' : 'Up'];
    }
    return [status.role === 'follower' ? 'follower' : 'candidate', 'Voter'];
}

/* Describes a healthy member: whether it is still catching up, and whether it is safe to restart. Only
 * the leader knows this. */
function readinessOf({id, role, isCopy}, leader) {
    const {safe, waits_for: lacks} = (leader?.answers && leader.status.restart?.[id]) || {};

    if (role === 'learner') {
        return CATCHING_UP[lacks] ?? (isCopy ? 'up, without a vote' : 'catching up');
    }
    return CATCHING_UP[lacks] ?? (safe === true ? 'up, safe to restart' : safe === false ? 'up, do not restart' : 'up');
}

function noteOf(member, leader) {
    switch (member.condition) {
    case 'up':
        return member.status.healthy === false ? member.status.reason : readinessOf(member, leader);
    case 'hidden':
        return member === leader ? 'reported by other members' : 'answers only the leader';
    case 'awaited':
        return 'has not started yet';
    case 'down':
        return member.status === null ? 'does not answer the leader'
                                      : `for ${ageText((performance.now() - member.answeredAt) / 1000)}`;
    }
    return 'not reached yet';
}

function showMember(member, leader) {
    const {row} = member;
    const [icon, role] = roleOf(member, leader);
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
    setText(row.querySelector('.note'), member.waitsFor || noteOf(member, leader));
    setText(link, member.url?.replace(/^http:\/\//, '') ?? 'no URL');
    if (urlOf(member.url) !== null && !isRelayed) {
        link.href = member.url;
    }
}

function showMembers({all, leader}) {
    all.forEach((member) => showMember(member, leader));
    placeChildren($('members'), all.map(({row}) => row));
}

/* --- loop that updates the page --- */

function show() {
    const now = performance.now();
    const state = clusterState(now);
    /* A node forgets its events when it restarts, so we ask the one that has run longest. */
    const witness = highest(state.answers.filter(({events}) => events !== undefined), 'uptime_seconds');

    showSummary(state);
    showMembers(state);
    if (state.latest !== null) {
        showStore(state.latest);
        showProtection(state.answers, state.all.length);
    }
    if (witness !== null) {
        showEvents(witness, now);
        markLeaders(witness.events, now);
    }
    document.querySelectorAll('.whose').forEach((part) => setText(part, nameOf(servedBy)));
    showPlots(now);
    showRaft(state);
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
    keepLogin();
    Object.assign($('keys'), {hidden: false, href: `./${location.hash}`});
}
$('pause').addEventListener('click', () => {
    isPaused = !isPaused;
    $('pause').textContent = isPaused ? 'Resume' : 'Pause';
    followActivity();
});
document.addEventListener('visibilitychange', followActivity);
for (;;) {
    const begun = performance.now();

    while (!isActive()) {
        await new Promise((done) => { wake = done; });
    }
    await update().catch((error) => console.error(error));
    await sleep(Math.max(100, PERIOD_MS - (performance.now() - begun)));
}
