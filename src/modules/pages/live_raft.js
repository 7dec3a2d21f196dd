/* Shows each member's Raft state: its role, its term and the extent of its log. This file is part of
 * the script in live_page.html. */

let lastCommit = null; /* {index, at} */

/* Returns the first, snapshot, commit and last index of a member's log. If possible, we take the last
 * index from the leader's status. It is then from the same instant as the leader's own, so a busy
 * cluster does not appear to lag. A new leader reports `match` as 0 until it hears from the member. */
function logOf(member, leader) {
    const {first_index: first = 1, snapshot_index: snapshot = 0, commit, last_index: own} = member.status ?? {};
    const isFromLeader = member !== leader && leader?.answers;
    const last = (isFromLeader && member.progress?.match) || own;

    if (last === undefined) {
        return null;
    }
    return {first, snapshot, commit: Math.min(commit ?? last, last), last};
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

function showLog({raftRow: row, status}, log, {low, high}) {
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

/* Returns the number of entries committed per second since the last call, or null if unknown. */
function commitRate(answering) {
    const commits = answering.map((m) => ({index: m.status.commit, at: m.answeredAt}));
    const commit = highest(commits, 'index');
    const last = lastCommit;

    lastCommit = commit;
    if (commit === null || last === null || commit.at <= last.at) {
        return null;
    }
    return Math.max(0, commit.index - last.index) * 1000 / (commit.at - last.at);
}

function showReplica(member, leader, scale) {
    const {raftRow: row, answers, status} = member;
    const log = logOf(member, leader);

    row.classList.toggle('gone', member.condition === 'down');
    setText(row.querySelector('h3'), nameOf(member.id));
    setText(row.querySelector('.term'), answers ? `${status.role}, term ${status.term}` : 'no answer');
    setText(row.querySelector('.behind'), behindOf(member, leader));
    row.querySelector('.log').hidden = log === null;
    if (log !== null) {
        showLog(member, log, scale);
    }
}

/* We use one scale for all bars, which makes a lag visible. */
function showRaft({all, leader}) {
    const live = all.filter((m) => m.answers);
    const logs = (live.length > 0 ? live : all).map((m) => logOf(m, leader)).filter(Boolean);
    const scale = {
        low: Math.min(...logs.map((l) => l.first - 1)),
        high: Math.max(...logs.map((l) => l.last)),
    };
    const rate = commitRate(live);

    all.forEach((member) => showReplica(member, leader, scale));
    placeChildren($('replicas'), all.map(({raftRow}) => raftRow));
    setText($('commits'), rate === null ? '–' : count(rate));
}
