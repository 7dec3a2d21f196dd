/* Parses the times that users type. We accept the same forms as the command line does
 * (src/os/time_text.h):
 *
 *    9:30  14:02:30  14:02+01:00        today, or yesterday if it is not that late yet
 *    2026-12-21  2026-12-21 14:02       also 2026-12-21T14:02:30Z
 *    10m  1h30m  2d  10m ago            a time before now
 *    13:40 to 13:50                     a time range
 *
 * Times without a zone are in the browser's time zone. All results are in seconds since 1970. This file
 * is part of the script in keys_page.html. */

const DAY = 86400;
const UNITS = {h: 3600, m: 60, s: 1, ms: 1e-3, us: 1e-6, µs: 1e-6, ns: 1e-9};

/* Converts a time from UTC to the local clock. */
const clockAt = (second) => second - 60 * new Date(1000 * second).getTimezoneOffset();
const beginOfDay = (second) => Math.floor(second / DAY) * DAY;

/* Converts a local time to UTC. When daylight saving time ends, one hour occurs twice. We then pick the
 * later time, unless it is after `now`. */
function whenShown(clock, now) {
    const [first, last] = [clock - DAY, clock + DAY].map((near) => clock - (clockAt(near) - near));

    return clockAt(last) === clock && (last <= now || clockAt(first) !== clock) ? last : first;
}

function parseAge(text, now) {
    const [, days = 0, rest] = /^(?:(\d{1,6})d)?((?:[\d.]+(?:h|ms|m|s|us|µs|ns))*|0)(?: ago)?$/.exec(text) ?? [];
    const parts = [...(rest ?? '').matchAll(/([\d.]+)(\D+)/g)];

    return rest === undefined || /^( ago)?$/.test(text)
        ? NaN
        : now - Number(days) * DAY - Math.floor(parts.reduce((sum, [, n, unit]) => sum + Number(n) * UNITS[unit], 0));
}

/* People who type into a field spell out the units of an age, as the page itself does. This turns "1 hour
 * 5 min ago" into "1h5m ago", and leaves other text as it is. */
const withShortUnits = (text) =>
    text
        .replace(
            /(\d) *(d|days?|h|hours?|m|mins?|minutes?|s|secs?|seconds?)\b/gi,
            (_, digit, unit) => digit + unit[0].toLowerCase(),
        )
        .replace(/(\d[dhm]) +(?=\d)/g, '$1');

/* Returns NaN if the text is not a time. */
function parseTime(text, now) {
    const [, date, time = '00:00'] = /^(\d{4}-\d\d-\d\d)(?:[Tt ](.+))?$/.exec(text) ?? [text, undefined, text];
    const [found, hh, mm, ss, zone, sign, zoneHh, zoneMm] =
        /^(\d\d?):(\d\d)(?::(\d\d)(?:[.,]\d+)?)?(?: ?([Zz]|([+-])(\d\d):?(\d\d)?))?$/.exec(time) ?? [];
    const [hours, minutes, seconds, zoneHours, zoneMinutes] = [hh, mm, ss, zoneHh, zoneMm].map((n) => Number(n ?? 0));
    const ofDay = 3600 * hours + 60 * minutes + seconds;
    const east = (sign === '-' ? -60 : 60) * (60 * zoneHours + zoneMinutes);

    if (found === undefined) {
        return date === undefined ? parseAge(text, now) : NaN;
    }
    if (hours > 23 || minutes > 59 || seconds > 60 || zoneHours > 23 || zoneMinutes > 59) {
        return NaN;
    }
    if (date !== undefined) {
        const day = new Date(`${date}T00:00:00Z`);
        const clock = day.getTime() / 1000 + ofDay;
        return Number.isNaN(clock) || !day.toISOString().startsWith(date)
            ? NaN
            : zone === undefined
              ? whenShown(clock, now)
              : clock - east;
    }
    if (zone !== undefined) {
        const second = beginOfDay(now + east) + ofDay - east;
        return second <= now ? second : second - DAY;
    }
    const today = beginOfDay(clockAt(now)) + ofDay;
    const second = whenShown(today, now);
    return second <= now ? second : whenShown(today - DAY, now);
}

/* Parses a range such as "13:40 to 13:50" into [begin, end]. The end is the first 13:50 after the
 * start. It is null if the text is a single time, or ends in "to now". */
function parseStretch(text, now) {
    const [from, to = 'now'] = text.trim().split(/ +(?:to|-|–) +/);
    const begin = parseTime(from, now);
    const end = to === 'now' ? null : parseTime(to, /^\d\d?:/.test(to) ? begin + DAY - 1 : now);
    const padded = (time) => time.replace(/^(?=\d:)/, '0');

    /* Refuse "13:50 to 13:40" if its end, on the next day, is still in the future. */
    return end === null || (end > begin && !(end > now && padded(to) < padded(from))) ? [begin, end] : [NaN, null];
}
