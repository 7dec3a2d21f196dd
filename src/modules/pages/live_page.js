/* Asks the node that served the page for its verdict once a second, and shows it with a table of the
 * members. This file comes last in the script of live_page.html. */

const PERIOD_MS = 1000;

/* --- requests to the node --- */

const isAtClientPort = location.search === '?cluster';
let hasMinutes = false; /* we have given the node's statistics of the last hours to the plots */

/* Like readCluster, but for the peer port and the metrics port. These do not pass on the status of
 * other members. */
async function readAtPeerPort() {
    const paths = ['/status?verdict', hasMinutes ? '/status' : '/status?minutes'];
    const [{verdict}, own] = await Promise.all(
        paths.map(async (path) =>
            parseStatus(await (await fetchPlain(path, {signal: AbortSignal.timeout(ANSWER_MS)})).text()),
        ),
    );

    return {verdict, statuses: new Map([[String(own.id), own]]), minutes: own.minutes, events: own.events};
}

async function readMetrics() {
    try {
        /* We add a query, because on the client port a plain /metrics could be a key. */
        const answer = await fetchHere('/metrics?page', {signal: AbortSignal.timeout(ANSWER_MS)});
        if (answer.ok) {
            takeMetrics(await answer.text(), performance.now());
        }
    } catch {
        /* Ignore the error. The plots will show a gap. */
    }
}

/* Returns what readCluster does, with a verdict of our own if the node gives none. */
async function askNode() {
    try {
        const cluster = await (isAtClientPort ? readCluster() : readAtPeerPort());
        rememberMembers(cluster.verdict);
        return cluster;
    } catch (error) {
        return {verdict: unknownVerdict(error), statuses: new Map(), minutes: undefined, events: undefined};
    }
}

/* --- the top of the page --- */

function showTop(own, members) {
    const build = own.build ? ` (${own.build})` : '';

    setText($('name'), clusterName(own, members));
    setText($('cluster'), `${own.version}${build}${own.cluster === '' ? '' : ` · cluster ${own.cluster.slice(0, 8)}`}`);
    if (!isAtClientPort) {
        Object.assign($('keys'), {hidden: urlOf(own.client_url) === null, href: own.client_url ?? ''});
    }
}

/* Shows the headline in the title, too, and chooses its icon. */
function markHeadline(headline, icon) {
    $('verdict-icon').setAttribute('href', `#${icon}`);
    $('verdict-icon').parentElement.setAttribute('class', `icon ${icon}`);
    document.title = `${headline} – ${$('name').textContent} – raftexample`;
}

/* --- table of the members --- */

/* The icon and the word for each role. */
const ROLES = {
    leader: ['leader', 'Leader'],
    voter: ['follower', 'Voter'],
    learner: ['learner', 'Non-voter'],
    copy: ['learner', 'Non-voter'],
    leaving: ['learner', 'Leaving'],
};

function showMember(row, member) {
    const {id, state, severity, text, peer_url: url} = member;
    const [roleIcon, role] = ROLES[member.role] ?? ['unknown', ''];
    const icon = state === 'down' || state === 'unknown' ? state : roleIcon;
    const link = row.querySelector('h3 a');
    const page = pageOf(member);

    Object.assign(row.dataset, {id, state, role: member.role ?? ''});
    row.querySelector('use').setAttribute('href', `#${icon}`);
    row.querySelector('.icon').setAttribute('class', `icon ${severity === 'good' ? icon : severity}`);
    setText(link, nameOf(member));
    page === null ? link.removeAttribute('href') : link.setAttribute('href', page);
    row.querySelector('.self').hidden = !member.is_self;
    setText(row.querySelector('.url'), url.replace(/^http:\/\//, '') || 'no URL');
    setText(row.querySelector('.role'), role);
    setText(row.querySelector('.note'), text);
    row.querySelector('.note').className = `note small ${colorOf(member)}`;
}

/* --- loop that updates the page --- */

let isPaused = false;
let wake = () => {}; /* resumes polling when a paused or hidden page becomes active */
let latest = null; /* the last verdict that we have got, and when, as {verdict, at} */

/* Shows the parts of a verdict that go out of date. */
function showState(verdict, icon = verdict.severity) {
    expireVerdict(verdict, PERIOD_MS, showState);
    showVerdict(verdict);
    showRows($('members'), $('member-template'), verdict.members, showMember);
    markHeadline(verdict.headline, icon);
}

function show({verdict, statuses, minutes, events}) {
    const now = performance.now();
    const self = verdict.members.find((member) => member.is_self);
    const own = statuses.get(self?.id);

    /* A node that waits or fetches its data knows no members, and has nothing else to show either. */
    $('known').hidden = verdict.members.length === 0;
    showStore(verdict.store);
    showProtection(verdict.protection);
    if (own?.members !== undefined) {
        showTop(own, verdict.members);
        showEvents(events, self, own, now);
        markLeaders(events ?? [], now);
        document.querySelectorAll('.whose').forEach((part) => setText(part, nameOf(self)));
    } else {
        setText($('witness'), 'As seen by this node when it last answered.');
    }
    if (minutes !== undefined && !hasMinutes) {
        hasMinutes = true;
        takeMinutes(minutes, now);
    }
    showState(verdict);
    showPlots(now);
    showRaft(verdict.members, statuses, own, now);
    latest = {verdict, at: new Date()};
}

const isActive = () => !isPaused && !document.hidden;

/* While the page is not active, the headline says that it is out of date. */
function followActivity() {
    if (!isActive()) {
        const detail = latest === null ? '' : `The page shows the state at ${latest.at.toLocaleTimeString('en-GB')}.`;
        showState(outdated(latest?.verdict ?? unknownVerdict(null), 'Paused', detail), 'paused');
    }
    wake();
}

async function update() {
    const cluster = await askNode();

    if (isActive()) {
        show(cluster);
    }
    if (cluster.statuses.size > 0) {
        await readMetrics();
    }
}

if (isAtClientPort) {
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
        await new Promise((done) => {
            wake = () => done(null);
        });
    }
    await update().catch((error) => console.error(error));
    await sleep(Math.max(100, PERIOD_MS - (performance.now() - begun)));
}
