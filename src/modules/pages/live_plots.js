/* Plots the request rate and latency of the node that served the page. We start with the per-minute
 * statistics that the node has kept (recent_stats.h), and then add a sample from its metrics every
 * second. This file is part of the script in live_page.html. */

const MINUTE_MS = 60000;
const WINDOW_MIN_MS = 2 * MINUTE_MS; /* shortest period that the plots show */
const WINDOW_MAX_MS = 120 * MINUTE_MS; /* longest period that the plots show */
const GAP_MS = 4000; /* we draw a gap if samples are further apart than this */

/* --- samples --- */

const NO_FIGURES = {requests: null, median: null, slow: null, sync: null};

const samples = []; /* each has `at` and the fields of NO_FIGURES; oldest first */
let marks = []; /* times at which the leader changed */

/* Patterns that match the lines of two histograms in /metrics. We leave out streaming calls of etcd's
 * API, because their duration depends on the client. */
const HISTOGRAMS = {
    requests: /^(?:raftexample_request_duration|grpc_server_handling)_seconds_bucket\{(?!.*_stream")/,
    syncs: /^etcd_disk_wal_fsync_duration_seconds_bucket\{/,
};
let lastMetrics = null; /* the previous reading: its time `at`, and each histogram's buckets */

/* Turns the node's per-minute statistics into samples. The node does not tell us when its last minute
 * ended, so we place that sample one minute ago, which is right on average. */
function takeMinutes(minutes, now) {
    samples.push(
        ...minutes.map(([n, medianUs, slowUs], i) => ({
            ...NO_FIGURES,
            at: now - (minutes.length - i) * MINUTE_MS,
            requests: n / 60,
            ...(n > 0 ? {median: medianUs / 1000, slow: slowUs / 1000} : {}),
        })),
    );
}

/* Parses a histogram into a map from each bucket's upper bound, in seconds, to its cumulative count. We
 * sum over all other labels. */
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

/* Computes the rate and latencies between two readings of the metrics. Returns null if the readings are
 * too far apart, or if the node has restarted and reset its counters. */
function figuresBetween(before, after) {
    const [requests, syncs] = ['requests', 'syncs'].map(
        (key) => new Map([...after[key]].map(([limit, n]) => [limit, n - (before[key].get(limit) ?? 0)])),
    );

    if (after.at - before.at > GAP_MS || [...requests.values(), ...syncs.values()].some((n) => n < 0)) {
        return null;
    }
    return {
        requests: ((requests.get(Infinity) ?? 0) * 1000) / (after.at - before.at),
        median: quantile(requests, 0.5),
        slow: quantile(requests, 0.99),
        sync: quantile(syncs, 0.99),
    };
}

function takeMetrics(text, now) {
    const metrics = {
        at: now,
        requests: parseHistogram(text, HISTOGRAMS.requests),
        syncs: parseHistogram(text, HISTOGRAMS.syncs),
    };

    if (lastMetrics !== null) {
        samples.push({at: now, ...(figuresBetween(lastMetrics, metrics) ?? NO_FIGURES)});
    }
    lastMetrics = metrics;
    while (samples.length > 0 && now - samples[0].at > WINDOW_MAX_MS) {
        samples.shift();
    }
}

/* --- drawing the plots --- */

/* A scale is {grid, place}. `grid` lists the values that get grid lines, and `place` maps a value to a
 * position from 0 to 1. */

/* Returns a linear scale from 0 to `most`, rounded up to 10, 20, 50, 100 and so on. */
function linearScale(most) {
    const power = 10 ** Math.floor(Math.log10(Math.max(most, 10)));
    const top = power * [1, 2, 5, 10].find((step) => step * power >= most);

    return {grid: [0, top / 2, top], place: (value) => value / top};
}

/* Returns a logarithmic scale that starts at 0.1. We need it because the slowest requests take many
 * times longer than typical ones. */
function powerScale(most) {
    const n = Math.max(2, 1 + Math.ceil(Math.log10(most)));
    const grid = Array.from({length: n + 1}, (_, i) => 10 ** i / 10);

    return {grid, place: (value) => Math.max(0, 1 + Math.log10(value)) / n};
}

/* Returns the SVG path for one series. After each gap we start with a dot, because a lone sample
 * between two gaps would otherwise be invisible. */
function pathOf(key, x, y) {
    return samples
        .map((sample, i) => {
            if (sample[key] === null) {
                return '';
            }
            const point = `${x(sample.at).toFixed(1)},${y(sample[key]).toFixed(1)}`;
            return i === 0 || samples[i - 1][key] === null ? `M${point}h0` : `L${point}`;
        })
        .join('');
}

/* Returns the period that the plots show, in whole minutes. */
function windowMs(now) {
    const known = Math.ceil((now - (samples[0]?.at ?? now)) / MINUTE_MS) * MINUTE_MS;

    return Math.min(WINDOW_MAX_MS, Math.max(WINDOW_MIN_MS, known));
}

/* Draws a plot. Each entry in `lines` is [sample field, CSS class]. Returns the highest value. */
function plot(element, lines, scaleOf, now) {
    const [width, height] = [element.clientWidth, element.clientHeight - 16];
    const most = Math.max(0, ...samples.flatMap((s) => lines.map(([key]) => s[key] ?? 0)));
    const {grid, place} = scaleOf(most);
    const period = windowMs(now);
    const x = (at) => Math.max(0, width * (1 - (now - at) / period));
    const y = (value) => height * (1 - place(value));
    const drawn = lines.filter(([key]) => samples.some((s) => s[key] !== null));

    element.replaceChildren(
        ...grid.map((value) => svg('line', {class: 'grid', x1: 0, x2: width, y1: y(value), y2: y(value)})),
        ...grid.slice(1).map((value) => svg('text', {x: 0, y: y(value) - 4}, value.toLocaleString('en'))),
        svg('text', {x: 0, y: height + 14}, `${ageText(period / 1000)} ago`),
        svg('text', {x: width, y: height + 14, 'text-anchor': 'end'}, 'now'),
        ...marks
            .filter((at) => now - at < period)
            .map((at) => svg('line', {class: 'mark', x1: x(at), x2: x(at), y1: 0, y2: height})),
        ...drawn.map(([key, style]) => svg('path', {class: style, d: pathOf(key, x, y)})),
    );
    return most;
}

const figureText = (n) => (n === null ? '–' : n === 0 ? '0' : rounded(n));

function showRate(now) {
    const last = samples.at(-1);
    const text = figureText(last !== undefined && now - last.at < GAP_MS ? last.requests : null);
    const most = plot($('rate-plot'), [['requests', 'first']], linearScale, now);

    setText($('rate'), text);
    $('marks-key').hidden = $('rate-plot').querySelector('.mark') === null;
    $('rate-plot').setAttribute(
        'aria-label',
        `${text} requests per second; at most ${count(most)} in the last ${ageText(windowMs(now) / 1000)}`,
    );
}

function showLatency(now) {
    const {median, slow} = samples.findLast((s) => s.median !== null) ?? NO_FIGURES;
    const hasAny = samples.some((s) => s.median !== null || s.sync !== null);

    $('has-latency').hidden = !hasAny;
    $('no-latency').hidden = hasAny;
    if (!hasAny) {
        return;
    }
    const most = plot(
        $('latency-plot'),
        [
            ['sync', 'third'],
            ['slow', 'second'],
            ['median', 'first'],
        ],
        powerScale,
        now,
    );
    setText($('latency'), figureText(median));
    $('latency-plot').setAttribute(
        'aria-label',
        `Latency in milliseconds: median ${figureText(median)}, 99th percentile ${figureText(slow)}; ` +
            `at most ${figureText(most)} in the last ${ageText(windowMs(now) / 1000)}`,
    );
}

let plottedAt = null;

function showPlots(now) {
    plottedAt = now;
    showRate(now);
    showLatency(now);
}

/* Finds the leader changes in a node's events, so that the plots can mark them. */
function markLeaders(events, now) {
    marks = events.filter(({kind}) => kind === 'leader').map(({age_seconds: age}) => now - 1000 * age);
}

/* Adapt the plots to the size of the window, also while the page is paused. */
new ResizeObserver(() => {
    if (plottedAt !== null) {
        showPlots(plottedAt);
    }
}).observe(document.querySelector('.plots'));
