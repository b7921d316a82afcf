// Pictures of a broker's internals, from the story's events: the acceptor, the timing wheels, the way of a byte, and
// the cost of partitions. A run has these events only if its scenario asks for them.

import { few, grouped, h, inSeconds } from "./dom.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */

/** The number of ways of bytes that are drawn. The latest are chosen. */
const WAYS = 4;
/** The number of buckets in a timing wheel. */
const BUCKETS = 20;

/**
 * Returns the story's events of some kinds up to the selected one, with their values.
 * @param {ViewContext} context
 * @param {string[]} kinds
 */
function eventsOf({ run, event }, ...kinds) {
  const lines = run.trace.story.filter((line) => line.event <= event && kinds.includes(line.fact?.kind ?? ""));
  return lines.map((line) => ({
    line,
    kind: line.fact?.kind,
    values: /** @type {Record<string, any>} */ (line.fact?.values ?? {}),
  }));
}

/** Draws which network thread serves which connections. @param {ViewContext} context */
function acceptors(context) {
  return [...grouped(eventsOf(context, "ConnectionAccepted"), ({ line }) => line.who)].map(([broker, accepted]) => {
    const threads = [...grouped(accepted, ({ values }) => Number(values["thread"]))].sort(
      ([one], [other]) => one - other,
    );
    const boxes = threads.map(([thread, own]) =>
      h(
        "div",
        { class: "stage" },
        h("b", {}, `network thread ${thread}`),
        ...own.map(({ values }) => h("span", { class: "request" }, values["client"])),
      ),
    );
    return h(
      "section",
      {},
      h("h2", {}, `Connections that the acceptor of ${broker} has handed over`),
      h(
        "div",
        { class: "way" },
        h("div", { class: "stage" }, h("b", {}, "acceptor"), h("small", {}, "one thread")),
        "→",
        ...boxes,
      ),
    );
  });
}

/** Draws the buckets of the timer tasks that are waiting. @param {ViewContext} context */
function wheels(context) {
  /** The latest event of each request's task. @type {Map<string, ReturnType<typeof eventsOf>[0]>} */
  const tasks = new Map();
  for (const one of eventsOf(context, "TimerTaskAdded", "TimerTaskMoved", "TimerTaskCancelled", "TimerTaskExpired")) {
    const { fetcher, partitions } = one.values;
    tasks.set(`${fetcher ? `Fetch of ${fetcher}` : `Produce to ${few(partitions)}`} on ${one.line.who}`, one);
  }
  const rows = [...tasks].map(([request, { line, kind, values }]) => {
    const [wheel, index] = values["bucket"] ?? values["buckets"]?.[0] ?? [];
    if (!wheel)
      return h(
        "p",
        {},
        h("b", {}, request),
        kind === "TimerTaskExpired" ? " has expired." : " has completed, and its task was cancelled.",
      );
    const buckets = Array.from({ length: BUCKETS }, (_, bucket) => h("i", { class: bucket === index ? "taken" : "" }));
    const since = `since ${inSeconds(Math.floor(line.time))}`;
    return h(
      "p",
      {},
      h("b", {}, request),
      ` waits in wheel ${wheel} ${since}. A bucket spans ${inSeconds(BUCKETS ** (wheel - 1))}.`,
      h("span", { class: "wheel", role: "img", "aria-label": `bucket ${index}` }, ...buckets),
    );
  });
  return rows.length > 0 && h("section", {}, h("h2", {}, "Requests in the purgatories"), ...rows);
}

/** Draws each way that bytes have taken through a machine, with the time of each step. @param {ViewContext} context */
function ways(context) {
  /** @type {ReturnType<typeof eventsOf>[]} */
  const all = [];
  for (const hop of eventsOf(context, "BytesMoved")) {
    const last = all.at(-1)?.at(-1);
    if (
      last &&
      last.line.who === hop.line.who &&
      last.values["to"] === hop.values["from"] &&
      hop.line.time - last.line.time < 100
    )
      all.at(-1)?.push(hop);
    else all.push([hop]);
  }
  const place = (/** @type {string} */ name) => h("b", { class: "stage" }, name);
  const rows = all.slice(-WAYS).map((hops) => {
    const total = hops.reduce((sum, { values }) => sum + values["took"] / 1000, 0);
    const steps = hops.flatMap(({ values: { from, to, how, took } }) => [
      h(
        "span",
        { class: /COPIES|CRYPTS|CONVERTS/.test(how) ? "hop warn" : "hop" },
        `${how} →`,
        took > 0 && h("small", {}, `${(took / 1000).toFixed(2)} ms`),
      ),
      from !== to && place(to),
    ]);
    return h(
      "div",
      {},
      h("small", {}, `at ${inSeconds(Math.floor(hops[0].line.time))}: `, h("b", {}, `${total.toFixed(2)} ms in all`)),
      h("div", { class: "way" }, place(hops[0].values["from"]), ...steps),
    );
  });
  return rows.length > 0 && h("section", {}, h("h2", {}, "The way of the bytes"), ...rows);
}

/**
 * Lists what their partitions have cost the brokers. Equal costs at one time are listed once.
 * @param {ViewContext} context
 */
function costs(context) {
  const all = eventsOf(context, "Footprint", "PartitionsApplied", "LogsLoaded").map(({ line }) => line);
  const rows = [...grouped(all, ({ time, text }) => `${Math.floor(time)} ${text}`).values()].map(
    ([{ time, who, text }]) =>
      h("p", {}, h("span", { class: "time" }, `${inSeconds(Math.floor(time))} `), `${who} ${text}`),
  );
  return rows.length > 0 && h("section", {}, h("h2", {}, "What partitions cost"), ...rows.slice(-10));
}

/** @param {ViewContext} context */
export const internals = (context) =>
  [...acceptors(context), wheels(context), ways(context), costs(context)].filter(Boolean);
