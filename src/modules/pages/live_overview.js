/* Shows the overview for operators: how full the store is, the state of archives and backups, and
 * recent events. This file is part of the script in live_page.html. */

const ANNOUNCE_MS = 5000; /* minimum time between announcements to screen readers */

const highest = (list, key) => list.reduce((a, b) => (a && a[key] >= b[key] ? a : b), null);

/* Formats a duration in the same way as `raftexample status`. */
function ageText(seconds) {
    return seconds < 120 ? plural(Math.max(0, Math.floor(seconds)), 'second') : seconds < 7200 ? `${Math.floor(seconds / 60)} minutes`
        : seconds < 48 * 3600 ? `${(seconds / 3600).toFixed(1)} hours` : `${(seconds / 86400).toFixed(1)} days`;
}

/* --- the store --- */

function showStore({keys, data_bytes: bytes = 0, data_limit: limit = 0, full: isFull}) {
    const percent = limit > 0 ? 100 * bytes / limit : 0;
    const share = percent > 0 && percent < 1 ? 'less than 1' : Math.round(percent);

    setText($('used'), sizeText(bytes));
    setText($('limit'), limit > 0 ? `of ${sizeText(limit)}` : '');
    setText($('share'), `${plural(keys, 'key')}${limit > 0 ? `, ${share} % of the limit` : ''}.${isFull ? ' Writes that add data are refused.' : ''}`);
    $('filled').style.width = `${Math.min(100, percent)}%`;
    $('filled').classList.toggle('full', isFull === true);
}

/* --- archives and backups ---
 *
 * We combine the reports of the members as `raftexample status` does (status_protection.c). */

/* Returns how long ago the latest time in `protection[field]` was, as text, or null if no member
 * reports one. We compare with the member's own clock, because the browser's clock may be wrong. */
function agoText(statuses, field) {
    const ages = statuses.flatMap(({protection: times}) => (times?.[field] > 0 ? [times.now - times[field]] : []));
    const [age] = ages.sort((a, b) => Math.abs(a) - Math.abs(b));

    return age === undefined ? null : age < -60 ? 'at a future time, by a wrong clock' : `${ageText(age)} ago`;
}

function archiveText(archives, statuses) {
    const [nEncrypted, nPlain] = [true, false].map((wanted) => archives.filter(({encrypted}) => encrypted === wanted).length);
    const name = nEncrypted === archives.length ? 'An encrypted archive' : nPlain === archives.length ? 'An unencrypted archive'
        : nEncrypted > 0 && nPlain > 0 ? 'A partly encrypted archive' : 'An archive';
    const until = agoText(statuses, 'archived_until');

    return archives.some(({ok}) => !ok) ? `${name} that has a problem` : until === null ? name : `${name}, complete until ${until}`;
}

function showProtection(statuses, nMembers) {
    const archives = statuses.flatMap(({archive}) => archive ?? []);
    const backup = agoText(statuses, 'last_backup');

    setText($('archive'), archives.length > 0 ? archiveText(archives, statuses) : 'No archive');
    $('archive').classList.toggle('warn', archives.some(({ok}) => !ok));
    setText($('backup'), backup !== null ? `The last backup was made ${backup}` : 'No backup');
    $('unsure').hidden = archives.length > 0 || statuses.length === nMembers;
}

/* --- events, which the nodes keep --- */

const EVENT_ICONS = {leader: 'leader', lost: 'bad', back: 'good', warning: 'warn', resolved: 'good'};

let eventItems = new Map(); /* the list's elements, keyed by each event's time and text */
let announced = -Infinity;
let unannounced = [];

function eventItem({age_seconds: age, kind, text}) {
    const date = new Date(Date.now() - 1000 * age);
    const label = age < 12 * 3600 ? date.toLocaleTimeString('en-GB')
        : date.toLocaleString('en-GB', {day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit'});
    const icon = EVENT_ICONS[kind] ?? 'change';

    if (1000 * age < ANNOUNCE_MS) {
        unannounced.push(text);
    }
    return make('li', '', Object.assign(make('time', 'muted', label), {dateTime: date.toISOString()}),
        svg('svg', {class: `icon ${icon}`, 'aria-hidden': true}, svg('use', {href: `#${icon}`})), capital(text));
}

/* Announces new events to screen readers. We collect them for a few seconds, and announce only the last
 * three. */
function announce(now) {
    if (unannounced.length > 0 && now - announced >= ANNOUNCE_MS) {
        $('announcement').textContent = unannounced.slice(-3).join('. ');
        unannounced = [];
        announced = now;
    }
}

/* Shows the events from one member's status, newest first. */
function showEvents({id, uptime_seconds: uptime, events}, now) {
    eventItems = new Map(events.map((event) => {
        const key = `${event.time} ${event.text}`;
        return [key, eventItems.get(key) ?? eventItem(event)];
    }));
    placeChildren($('events'), [...eventItems.values()].reverse());
    setText($('witness'), `As seen by ${nameOf(id)}, which has been running for ${ageText(uptime)}.`);
    announce(now);
}
