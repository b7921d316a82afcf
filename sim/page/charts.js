// Small charts of Kafka metrics over time.

import { after } from "./run.js";
import { h, inSeconds, scrollable, svg } from "./dom.js";

/** The width and height of a chart's coordinate system. CSS sets the size on the page. */
const CHART_WIDTH = 240;
const CHART_HEIGHT = 20;

/** The number of points in a chart of sampled metrics. */
const CHART_POINTS = 120;
/** The maximum number of processes in one chart. Those with the highest values are chosen. */
const CHART_ROWS = 6;
const CLIENT_CHARTS = [
  "record-send-rate",
  "request-latency-avg",
  "record-error-rate",
  "produce-throttle-time-avg",
  "records-consumed-rate",
  "records-lag-max",
  "fetch-throttle-time-avg",
];

/**
 * Returns charts of the clients' metrics that are not always zero.
 * @param {import("./run.js").Run} run
 * @returns {import("./run.js").Charts}
 */
export function sampledCharts(run) {
  const interval = Math.ceil((run.ends - run.times[0] + 1) / CHART_POINTS / 1000) * 1000;
  const events = Array.from({ length: CHART_POINTS }, (_, index) => run.eventAt(run.times[0] + index * interval));
  const metrics = CLIENT_CHARTS.map((name) => {
    const series = Object.entries(run.trace.metrics).map(([process, own]) => ({
      process,
      points: events.map((event) => after(own[name] ?? [], event) ?? null),
    }));
    return {
      name,
      points: Object.fromEntries(
        series.filter(({ points }) => points.some(Boolean)).map(({ process, points }) => [process, points]),
      ),
    };
  });
  return { begins_us: run.times[0], interval_us: interval, metrics };
}

/**
 * Draws one step for each point, on a scale from 0 to `top`, and a vertical line for the selected time.
 * @param {(number | null)[]} points
 * @param {number} top
 * @param {number} selected the selected time, as a fraction of the chart's width
 */
function sparkline(points, top, selected) {
  const x = (/** @type {number} */ fraction) => (fraction * CHART_WIDTH).toFixed(1);
  const steps = points.map((point, index) => {
    if (point === null) return "";
    const y = (CHART_HEIGHT - 1 - (top > 0 ? point / top : 0) * (CHART_HEIGHT - 2)).toFixed(1);
    const start = index > 0 && points[index - 1] !== null ? `V${y}` : `M${x(index / points.length)} ${y}`;
    return `${start}H${x((index + 1) / points.length)}`;
  });
  const chart = svg("svg", {
    viewBox: `0 0 ${CHART_WIDTH} ${CHART_HEIGHT}`,
    preserveAspectRatio: "none",
    "aria-hidden": "true",
  });
  chart.append(
    svg("path", { class: "selected", d: `M${x(selected)} 0V${CHART_HEIGHT}` }),
    svg("path", { d: steps.join("") }),
  );
  return chart;
}

/**
 * Returns whether a chart from 0 to `top` would show more than a flat line.
 * @param {number[]} points
 * @param {number} top
 */
const varies = (points, top) => points.length > 0 && Math.max(...points) - Math.min(...points) > top / 20;

/**
 * Renders the metrics that change over time, or nothing if there are none.
 * @param {import("./run.js").Run} run
 * @param {number} event
 * @param {import("./run.js").Charts} recorded
 * @param {string} heading
 * @param {string} method the words before the interval, which say what a point is
 */
export function charts(run, event, recorded, heading, method) {
  const { begins_us: begins, interval_us: interval } = recorded;
  const length = Math.max(
    0,
    ...recorded.metrics.flatMap(({ points }) => Object.values(points).map((series) => series.length)),
  );
  if (length === 0) return null;
  const position = Math.min(Math.max((run.times[event] - begins) / interval, 0), length);
  const measured = (/** @type {(number | null)[]} */ series) => series.filter((point) => point !== null);
  const bodies = recorded.metrics.flatMap(({ name, points }) => {
    const all = Object.values(points).flatMap(measured);
    if (all.length === 0) return [];
    const top = name.includes("AvgIdlePercent") ? 1 : Math.max(...all);
    const processes = Object.entries(points).filter(([, series]) => varies(measured(series), top));
    if (processes.length === 0) return [];
    const highest = new Set(
      [...processes]
        .sort(([, one], [, other]) => Math.max(...measured(other)) - Math.max(...measured(one)))
        .slice(0, CHART_ROWS),
    );
    const rows = processes
      .filter((one) => highest.has(one))
      .map(([process, series]) => {
        const figures = [
          series[Math.min(Math.floor(position), length - 1)] ?? "-",
          Math.min(...measured(series)),
          Math.max(...measured(series)),
        ];
        return h(
          "tr",
          { "data-process": process },
          h("th", { scope: "row" }, process),
          h("td", {}, sparkline(series, top, position / length)),
          ...figures.map((figure) => h("td", {}, figure)),
        );
      });
    return [
      h(
        "tbody",
        { "data-chart": name },
        h(
          "tr",
          {},
          h(
            "th",
            { colspan: 5, scope: "rowgroup" },
            name,
            processes.length > rows.length && h("small", {}, ` the highest ${rows.length} of ${processes.length}`),
          ),
        ),
        ...rows,
      ),
    ];
  });
  if (bodies.length === 0) return null;
  const axis = h(
    "div",
    { class: "axis" },
    ...[begins, begins + length * interval].map((micros) => h("span", {}, inSeconds(Math.floor(micros / 1000)))),
  );
  const head = h(
    "thead",
    {},
    h(
      "tr",
      {},
      h("td", {}),
      h("td", {}, axis),
      ...["now", "min", "max"].map((word) => h("th", { scope: "col" }, word)),
    ),
  );
  return h(
    "section",
    { class: "charts" },
    h("h2", {}, heading, h("small", {}, ` ${method} ${inSeconds(interval / 1000)}`)),
    scrollable(heading, h("table", {}, head, ...bodies)),
  );
}
