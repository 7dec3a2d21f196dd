/* Shows the overview for operators: how full the store is, the state of archives and backups, and
 * recent events. This file is part of the script in live_page.html. */

const ANNOUNCE_MS = 5000; /* minimum time between announcements to screen readers */

/* Gives `list` a copy of `template` for each member, and calls `fill` with the row and the member. We
 * reuse the rows, so that the focus and a selection survive an update. */
function showRows(list, template, members, fill) {
    const rows = members.map((_, i) => list.children[i] ?? template.content.firstElementChild.cloneNode(true));

    members.forEach((member, i) => fill(rows[i], member));
    placeChildren(list, rows);
}

/* Formats a duration in the same way as `raftexample status`. */
function ageText(seconds) {
    return seconds < 120
        ? plural(Math.max(0, Math.floor(seconds)), 'second')
        : seconds < 7200
          ? `${Math.floor(seconds / 60)} minutes`
          : seconds < 48 * 3600
            ? `${(seconds / 3600).toFixed(1)} hours`
            : `${(seconds / 86400).toFixed(1)} days`;
}

/* Formats a time in the browser's zone. We leave out the day if the time is recent. */
function localTime(date) {
    return Math.abs(Date.now() - date.getTime()) < 12 * 3600 * 1000
        ? date.toLocaleTimeString('en-GB')
        : date.toLocaleString('en-GB', {day: 'numeric', month: 'short', hour: '2-digit', minute: '2-digit'});
}

/* The node does not know the browser's zone, so its sentences have times in UTC. We convert them to
 * match the other times on the page. */
const withLocalTimes = (text) =>
    text.replace(/(?<=\b(?:since|until) )\d{4}-\d\d-\d\dT[\d:]{8}Z/g, (time) => localTime(new Date(time)));

/* --- the store, and its protection --- */

function showStore(store) {
    const {severity, bytes, limit, text} = store ?? {severity: 'unknown', limit: 0, text: 'Unknown'};

    setText($('used'), store === null ? '–' : sizeText(bytes));
    setText($('limit'), limit > 0 ? `of ${sizeText(limit)}` : '');
    setText($('share'), text);
    $('store').dataset.severity = severity;
    $('meter').hidden = limit === 0;
    $('filled').style.width = `${limit > 0 ? Math.min(100, (100 * bytes) / limit) : 0}%`;
}

function showProtection(protection) {
    setText($('protected'), withLocalTimes(capital(protection?.text ?? 'unknown')));
    setText($('how-to-protect'), protection?.advice ?? '');
    $('protection').dataset.severity = protection?.severity ?? 'unknown';
}

/* --- events, which the node keeps --- */

const EVENT_ICONS = {leader: 'leader', lost: 'bad', outage: 'bad', back: 'good', warning: 'warn', resolved: 'good'};

let eventItems = new Map(); /* the list's elements, keyed by the id of each event */
let announced = -Infinity;
let unannounced = [];

function eventItem({age_seconds: age, kind, text}) {
    const date = new Date(Date.now() - 1000 * age);
    const sentence = withLocalTimes(capital(text));
    const icon = EVENT_ICONS[kind] ?? 'change';

    if (1000 * age < ANNOUNCE_MS) {
        unannounced.push(sentence);
    }
    return make(
        'li',
        '',
        Object.assign(make('time', 'muted', localTime(date)), {dateTime: date.toISOString()}),
        svg('svg', {class: `icon ${icon}`, 'aria-hidden': true}, svg('use', {href: `#${icon}`})),
        sentence,
    );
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

/* Shows the node's events, newest first. `self` is its member in the verdict. `events` is undefined at
 * the metrics port. */
function showEvents(events, self, {uptime_seconds: uptime}, now) {
    if (events === undefined) {
        setText($('witness'), 'This port does not show the events. Open the page at the client port.');
        return;
    }
    eventItems = new Map(events.map((event) => [event.id, eventItems.get(event.id) ?? eventItem(event)]));
    placeChildren($('events'), [...eventItems.values()].reverse());
    setText($('witness'), `As seen by ${nameOf(self)}, which has been running for ${ageText(uptime)}.`);
    announce(now);
}
