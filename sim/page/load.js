// The view of load: the threads and queues that a request passes in each broker, and metrics over time.

import { after } from "./run.js";
import { h } from "./dom.js";
import { charts, sampledCharts } from "./charts.js";

/** The states of a thread, in the order of the trace, each with its symbol. */
const THREAD_STATES = [["idle", "○"], ["on the CPU", "●"], ["waiting for the disk", "▣"], ["blocked", "✕"]];
/** The maximum number of symbols for the threads in one state, or for the entries of a queue. */
const SYMBOLS = 24;
/** The maximum number of brokers that are shown. Those with the longest request queues are chosen. */
const LOADED_BROKERS = 6;

/** @param {string} name @param {number[]} counts */
function threadPool(name, counts) {
  const states = THREAD_STATES.map(([state, symbol], index) => ({ state, symbol, count: counts[index] })).filter(({ count }) => count > 0).reverse();
  const symbols = states.map(({ symbol, count }) => symbol.repeat(Math.min(count, SYMBOLS))).join("");
  return h("div", { class: counts[0] === 0 ? "stage full" : "stage" }, h("b", {}, name), h("span", { "aria-hidden": "true" }, symbols), h("small", {}, states.map(({ state, count }) => `${count} ${state}`).join(", ")));
}

/** @param {string} name @param {number} length */
function queueBox(name, length) {
  return h("div", { class: "stage" }, h("b", {}, name), h("span", { "aria-hidden": "true" }, "▮".repeat(Math.min(length, SYMBOLS)), length > SYMBOLS && "…"), h("small", {}, `${length} waiting`));
}

/** @param {import("./run.js").ViewContext} context */
export function loadView({ run, event }) {
  const all = run.trace.load.map(({ node, state }) => ({ node, state: after(state, event) }));
  const busiest = new Set([...all].sort((one, other) => (other.state?.[1] ?? 0) - (one.state?.[1] ?? 0)).slice(0, LOADED_BROKERS));
  const brokers = all.filter((broker) => busiest.has(broker)).map(({ node, state }) => {
    const status = run.status(node, event);
    const stages = state ? [threadPool("network threads", state[0]), queueBox("→ request queue", state[1]), threadPool("→ handler threads", state[2]), queueBox("→ response queue", state[3])] : [status !== "down" && "no machine limits yet"];
    return h("div", { class: "pipeline", "data-broker": run.name(node) }, h("b", {}, run.name(node), status !== "up" && h("span", { class: "lacks bad" }, status)), ...stages);
  });
  const sample = run.trace.samples.filter((at) => at <= event).pop() ?? event;
  return [
    h(
      "section",
      {},
      h("h2", {}, "Threads and queues", all.length > 0 && sample !== event && h("small", {}, ` sampled at ${run.millis(sample)} ms`)),
      ...brokers,
      all.length > brokers.length && h("small", {}, `and ${all.length - brokers.length} more brokers`),
      all.length === 0 && h("p", {}, "Threads and queues are simulated only in a scenario with a machines step."),
    ),
    run.trace.charts && charts(run, event, run.trace.charts, "Broker metrics over time", "means over"),
    charts(run, event, sampledCharts(run), "Client metrics over time", "read every"),
  ];
}
