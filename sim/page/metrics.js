// The table of Kafka's metrics at the selected moment, grouped by what they describe.

import { after } from "./run.js";
import { h, inSeconds, scrollable } from "./dom.js";

/** What the metrics of a broker or controller describe, by name. @type {[RegExp, string][]} */
const METRIC_OWNERS = [
  [
    /^(current-|high-watermark|log-end-|last-applied-|Last(Applied|Committed)|(commit|election)-latency)/,
    "metadata log",
  ],
  [/^(Active|Fenced|Global|OfflinePartitions|PreferredReplica)/, "controller"],
  [/^Num(Groups|Offsets)/, "group coordinator"],
  [/^(uncleanable|DeadThread|max-dirty)/, "log cleaner"],
  [/^(Under|Isr|LastStable|OpenTransactions)/, "all partitions that the broker leads, including internal topics"],
];

/** How a metric differs from Kafka's. @type {Record<string, string>} */
const METRIC_NOTES = { OpenTransactions: " (only in Trial)", LastStableOffsetLag: " (maximum)" };

/**
 * Renders the metrics that have changed since just before the last fault, or all metrics.
 * @param {import("./run.js").ViewContext} context
 * @param {boolean} all
 */
export function metrics({ run, event }, all) {
  const { metrics: measured, nodes, samples, sampled_metrics: sampled, faults } = run.trace;
  // Ignore faults that affect no process, such as a scenario holding back messages.
  const fault = faults.filter((fault) => !fault.mends && fault.node !== null && fault.event <= event).pop();
  const then = fault ? Math.max(0, fault.event - 1) : 0;
  const sample = samples.filter((at) => at <= event).pop();
  const isOld = (/** @type {string} */ metric) =>
    sample !== event && (sample === undefined || sampled.includes(metric));
  /**
   * The processes and metrics of each table, by its heading.
   * @type {Map<string, { processes: Set<number>, names: Set<string> }>}
   */
  const tables = new Map();
  const valueOf = (/** @type {number} */ node, /** @type {string} */ metric, /** @type {number} */ at) =>
    run.status(node, at) === "down" ? null : (after(measured[run.name(node)][metric] ?? [], at) ?? null);
  const hasChanged = (/** @type {number} */ node, /** @type {string} */ metric) =>
    ![null, valueOf(node, metric, then)].includes(valueOf(node, metric, event));
  nodes.forEach(({ name, kind, id }, node) => {
    for (const metric of Object.keys(measured[name] ?? {}).filter((metric) => all || hasChanged(node, metric))) {
      const owner = (id !== null && METRIC_OWNERS.find(([pattern]) => pattern.test(metric))?.[1]) || kind;
      const { processes, names } = tables.get(owner) ?? { processes: new Set(), names: new Set() };
      tables.set(owner, { processes: processes.add(node), names: names.add(metric) });
    }
  });
  const drawn = [...tables].map(([owner, { processes, names }]) => {
    const cell = (/** @type {number} */ node, /** @type {string} */ metric) =>
      h(
        "td",
        { class: hasChanged(node, metric) && "changed" },
        valueOf(node, metric, event) ?? "-",
        hasChanged(node, metric) && h("small", {}, ` was ${valueOf(node, metric, then) ?? "-"}`),
      );
    const rows = [...names].map((metric) =>
      h(
        "tr",
        { "data-metric": metric },
        h("th", { scope: "row" }, metric, METRIC_NOTES[metric], isOld(metric) && " *"),
        ...[...processes].map((node) => cell(node, metric)),
      ),
    );
    const head = h(
      "tr",
      {},
      ...["metric", ...[...processes].map((node) => run.name(node))].map((name) => h("th", { scope: "col" }, name)),
    );
    return scrollable(
      `Metrics: ${owner}`,
      h("table", {}, h("caption", {}, owner), h("thead", {}, head), h("tbody", {}, ...rows)),
    );
  });
  const since = fault ? `since ${inSeconds(run.millis(fault.event))}: ${run.says(fault)}` : "since the start";
  const hasOld = [...tables.values()].some(({ names }) => [...names].some(isOld));
  return [
    h(
      "p",
      {},
      h("button", { type: "button", "data-do": "all-metrics", "aria-pressed": String(all) }, "All metrics"),
      !all && h("small", {}, ` These have changed ${since}.`),
    ),
    ...drawn,
    drawn.length === 0 && h("p", {}, "No metric has changed."),
    hasOld &&
      h(
        "p",
        { class: "key" },
        `* from the latest sample${sample === undefined ? "" : `, at ${run.millis(sample)} ms`}`,
      ),
  ];
}
