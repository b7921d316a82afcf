// Small charts of Kafka metrics over time.

import { h, inSeconds } from "./dom.js";

/** The width and height of a chart's coordinate system. CSS sets the size on the page. */
const CHART_WIDTH = 240;
const CHART_HEIGHT = 20;

/**
 * @param {string} tag
 * @param {Record<string, string>} attributes
 */
function svgElement(tag, attributes) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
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
  const chart = svgElement("svg", { viewBox: `0 0 ${CHART_WIDTH} ${CHART_HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" });
  chart.append(svgElement("path", { class: "selected", d: `M${x(selected)} 0V${CHART_HEIGHT}` }), svgElement("path", { d: steps.join("") }));
  return chart;
}

/**
 * Renders the metrics that the run recorded over time, or nothing if it recorded none.
 * @param {import("./run.js").Run} run
 * @param {number} event
 */
export function charts(run, event) {
  const recorded = run.trace.charts;
  if (!recorded) return null;
  const { begins_us: begins, interval_us: interval } = recorded;
  const length = Math.max(0, ...recorded.metrics.flatMap(({ points }) => Object.values(points).map((series) => series.length)));
  if (length === 0) return null;
  const position = Math.min(Math.max((run.times[event] - begins) / interval, 0), length);
  const measured = (/** @type {(number | null)[]} */ series) => series.filter((point) => point !== null);
  const bodies = recorded.metrics.flatMap(({ name, points }) => {
    const all = Object.values(points).flatMap(measured);
    if (all.length === 0) return [];
    const top = name.includes("AvgIdlePercent") ? 1 : Math.max(...all);
    const rows = Object.entries(points).map(([process, series]) => {
      const figures = [series[Math.min(Math.floor(position), length - 1)] ?? "-", Math.min(...measured(series)), Math.max(...measured(series))];
      return h("tr", { "data-process": process }, h("th", { scope: "row" }, process), h("td", {}, sparkline(series, top, position / length)), ...figures.map((figure) => h("td", {}, figure)));
    });
    return [h("tbody", { "data-chart": name }, h("tr", {}, h("th", { colspan: 5, scope: "rowgroup" }, name)), ...rows)];
  });
  const axis = h("div", { class: "axis" }, ...[begins, begins + length * interval].map((micros) => h("span", {}, inSeconds(Math.floor(micros / 1000)))));
  const head = h("thead", {}, h("tr", {}, h("td", {}), h("td", {}, axis), ...["now", "min", "max"].map((word) => h("th", { scope: "col" }, word))));
  return h("section", { class: "charts" }, h("h3", {}, "Metrics over time ", h("small", {}, `means over ${inSeconds(interval / 1000)}`)), h("table", {}, head, ...bodies));
}
