// The view of load: the threads and queues that a request passes in each broker, and metrics over time.

import { after } from "./run.js";
import { few, h, inSeconds } from "./dom.js";
import { internals } from "./internals.js";
import { charts, sampledCharts } from "./charts.js";

/** The states of a thread, in the order of the trace, each with its symbol. */
const THREAD_STATES = [
  ["idle", "○"],
  ["on the CPU", "●"],
  ["waiting for the disk", "▣"],
  ["blocked", "✕"],
];
/** The maximum number of symbols for the threads in one state. */
const SYMBOLS = 24;
/** The maximum number of brokers that are shown. Those with the longest request queues are chosen. */
const LOADED_BROKERS = 6;

/** The maximum number of requests that are named in one box. */
const NAMED_REQUESTS = 10;
/** The events that report an overload. */
const OVERLOADS = [
  "FollowerFetchQueued",
  "ColdRead",
  "Saturated",
  "WritersThrottled",
  "BacklogFull",
  "AcceptorWaits",
  "ConnectionClosed",
  "ClientHasGone",
  "ClientThrottled",
  "OutOfMemory",
  "RequestQueueFull",
  "LeaderThrottled",
  "FollowerThrottled",
  "InSyncFetchDelayed",
  "Waits",
];
/** The number of the latest reports of overload that are listed. */
const LISTED_OVERLOADS = 3;

/** @param {string} name @param {number[]} counts @param {HTMLElement[]} requests */
function threadPool(name, counts, requests = []) {
  const states = THREAD_STATES.map(([state, symbol], index) => ({ state, symbol, count: counts[index] }))
    .filter(({ count }) => count > 0)
    .reverse();
  const symbols = states.map(({ symbol, count }) => symbol.repeat(Math.min(count, SYMBOLS))).join("");
  return h(
    "div",
    { class: counts[0] === 0 ? "stage full" : "stage" },
    h("b", {}, name),
    h("span", { "aria-hidden": "true" }, symbols),
    ...requests,
    h("small", {}, states.map(({ state, count }) => `${count} ${state}`).join(", ")),
  );
}

/** @param {string} name @param {number} length @param {HTMLElement[]} requests */
function queueBox(name, length, requests = []) {
  return h("div", { class: "stage" }, h("b", {}, name), ...requests, h("small", {}, `${length} waiting`));
}

/**
 * Names the requests that are in the request queue, or on the handler threads.
 * @param {import("./run.js").ViewContext} context
 * @param {import("./run.js").Trace["load"][0]} broker
 * @param {boolean} areQueued
 */
function requestsOf({ run, event }, { requests = [] }, areQueued) {
  const sampled = run.times[run.trace.samples.filter((at) => at <= event).pop() ?? event];
  const own = (after(requests, event) ?? []).filter(([, , isQueued]) => isQueued === areQueued);
  const isOfServer = (/** @type {number} */ client) => run.trace.nodes[client].id !== null;
  // A request of a broker or a controller is named even if it is far back in the queue.
  return own
    .filter(([, client], index) => index < NAMED_REQUESTS || isOfServer(client))
    .map(([api, client, , since]) => {
      const waited = Math.floor((sampled - since) / 1000);
      return h(
        "span",
        { class: isOfServer(client) ? "request of-server" : "request" },
        `${api} of ${run.name(client)}`,
        waited > 0 && `, ${inSeconds(waited)}`,
      );
    });
}

/**
 * Lists the latest reports of overload, and the partitions whose ISR is not full.
 * @param {import("./run.js").ViewContext} context
 */
function symptoms({ run, event }) {
  const reports = run.trace.story.filter((line) => line.event <= event && OVERLOADS.includes(line.fact?.kind ?? ""));
  const latest = [
    ...new Map(
      reports.map((line) => [line.fact?.kind === "Waits" ? "Waits" : `${line.who} ${line.fact?.kind}`, line]),
    ).values(),
  ].sort((one, other) => one.event - other.event);
  const shrunk = run.trace.partitions.flatMap(({ name, agreed }) => {
    const state = after(agreed, event);
    const outside = state?.assigned.filter((node) => !state.isr.includes(node)) ?? [];
    return outside.length > 0 ? [`${name} (${few(outside.map((node) => run.name(node)))})`] : [];
  });
  return [
    shrunk.length > 0 && h("p", { class: "alert" }, `Not in the ISR: ${few(shrunk)}.`),
    ...latest
      .slice(-LISTED_OVERLOADS)
      .map(({ time, who, text }) => h("p", { class: "lacks" }, `${inSeconds(Math.floor(time))}: ${who} ${text}`)),
  ];
}

/** @param {import("./run.js").ViewContext} context */
export function loadView(context) {
  const { run, event } = context;
  const pictures = internals(context);
  const all = run.trace.load.map((broker) => ({ broker, state: after(broker.state, event) }));
  const busiest = new Set(
    [...all].sort((one, other) => (other.state?.[1] ?? 0) - (one.state?.[1] ?? 0)).slice(0, LOADED_BROKERS),
  );
  const isWaiting = (/** @type {typeof all[0]} */ { state }) => state !== null && state !== undefined && state[1] > 0;
  // Beside a broker with waiting requests, the idle ones are left out.
  const shown = all.filter((one) => busiest.has(one) && (isWaiting(one) || !all.some(isWaiting)));
  const brokers = shown.map(({ broker, state }) => {
    const status = run.status(broker.node, event);
    const stages = state
      ? [
          threadPool("network threads", state[0]),
          queueBox("→ request queue", state[1], requestsOf(context, broker, true)),
          threadPool("→ handler threads", state[2], requestsOf(context, broker, false)),
          queueBox("→ response queue", state[3]),
        ]
      : [status !== "down" && "not sampled yet"];
    return h(
      "div",
      { class: "pipeline", "data-broker": run.name(broker.node) },
      h("b", {}, run.name(broker.node), status !== "up" && h("span", { class: "lacks bad" }, status)),
      ...stages,
    );
  });
  const sample = run.trace.samples.filter((at) => at <= event).pop() ?? event;
  return [
    h("section", {}, ...symptoms(context)),
    ...pictures,
    all.length > 0 &&
      h(
        "section",
        {},
        h("h2", {}, "Threads and queues", sample !== event && h("small", {}, ` sampled at ${run.millis(sample)} ms`)),
        ...brokers,
        all.length > brokers.length && h("small", {}, `${brokers.length} of ${all.length} brokers are shown`),
      ),
    all.length === 0 &&
      pictures.length === 0 &&
      h("p", { class: "key" }, "Threads and queues are simulated only in a scenario with machines."),
    run.trace.charts && charts(run, event, run.trace.charts, "Broker metrics over time", "means over"),
    charts(run, event, sampledCharts(run), "Client metrics over time", "read every"),
  ];
}
