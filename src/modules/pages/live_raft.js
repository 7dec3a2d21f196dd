/* Shows each member's Raft state: its role, its term and the extent of its log. This file is part of
 * the script in live_page.html. */

let lastCommit = null; /* {index, at} */

/* Returns the first, snapshot, commit and last index of a member's log, or null if we know none. `status`
 * is the member's own. If possible, we take the last index from `progress`, the member's entry in the
 * leader's status. It is then from the same instant as the leader's own, so a busy cluster does not
 * appear to lag. A new leader reports `match` as 0 until it hears from the member. */
function logOf(status, progress) {
    const {first_index: first = 1, snapshot_index: snapshot = 0, commit, last_index: own} = status ?? {};
    const last = (status?.role !== 'leader' && progress?.match) || own;

    return last === undefined ? null : {first, snapshot, commit: Math.min(commit ?? last, last), last};
}

function showLog(row, {status, log}, {low, high}) {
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

/* Returns the number of entries that the node has committed per second since the last call, or null if
 * unknown. */
function commitRate(own, now) {
    const last = lastCommit;

    lastCommit = own?.commit === undefined ? null : {index: own.commit, at: now};
    return last === null || lastCommit === null
        ? null
        : (Math.max(0, own.commit - last.index) * 1000) / (now - last.at);
}

function showReplica(row, replica, scale) {
    const {state, role, lag, status, log} = replica;

    row.classList.toggle('gone', state === 'down');
    setText(row.querySelector('h3'), nameOf(replica));
    setText(row.querySelector('.term'), status === null ? 'term unknown' : `${status.role}, term ${status.term}`);
    setText(
        row.querySelector('.behind'),
        lag === null || role === 'leader' ? '' : lag > 0 ? `${count(lag)} behind` : 'up to date',
    );
    row.querySelector('.log').hidden = log === null;
    if (log !== null) {
        showLog(row, replica, scale);
    }
}

/* We use one scale for all bars, which makes a lag visible. A member that is down would stretch it more
 * and more, so only the logs of those that answer count. */
function showRaft(members, statuses, own, now) {
    const leader = statuses.get(members.find(({role}) => role === 'leader')?.id);
    const replicas = members.map((member) => {
        const status = statuses.get(member.id)?.term === undefined ? null : statuses.get(member.id);
        return {...member, status, log: logOf(status, leader?.progress?.[member.id])};
    });
    const logs = replicas.filter(({status}) => status !== null).map(({log}) => log);
    const scale = {low: Math.min(...logs.map((l) => l.first - 1)), high: Math.max(...logs.map((l) => l.last))};
    const rate = commitRate(own, now);

    showRows($('replicas'), $('replica-template'), replicas, (row, replica) => showReplica(row, replica, scale));
    setText($('commits'), rate === null ? '–' : count(rate));
}
