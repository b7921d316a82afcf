// The cluster view: the diagram, and below it the state of the topics. If the brokers are too small for their logs, a
// table has those of the selected partition.

import { after } from "./run.js";
import { grouped, h, patch } from "./dom.js";
import { replicas, SHAPES } from "./logs.js";
import { isGrouped, nodeRows } from "./nodes.js";
import { keysOf } from "./records.js";
import { Links } from "./links.js";
import { Packets } from "./packets.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */

/** The number of topics in the summary. Those with problems come first. */
const TOPICS = 8;

/** The diagram. Its elements persist, so that messages keep moving while the state changes. */
export class Diagram {
  constructor() {
    this.links = new Links();
    this.packets = new Packets(this.links);
    this.tiers = h("div", { class: "tiers" });
    this.element = h(
      "div",
      { class: "diagram" },
      this.tiers,
      this.links.lines,
      this.links.labels,
      this.packets.element,
    );
  }

  /**
   * @param {ViewContext} context
   * @param {{ from: number, to: number }[]} selected the messages to draw as arrows
   */
  show(context, selected = []) {
    patch(this.tiers, nodeRows(context));
    this.links.draw(context, this.element, selected);
  }
}

/**
 * Counts each topic's partitions by their state. Each count selects one such partition.
 * @param {ViewContext} context
 */
function topicSummary({ run, event }) {
  const stateOf = (/** @type {import("./run.js").Partition} */ partition) => {
    const agreed = after(partition.agreed, event);
    if (run.leader(partition, event) === null) return "without a running leader";
    return agreed && agreed.isr.length < agreed.assigned.length ? "under-replicated" : "with a full ISR";
  };
  const existing = run.trace.partitions.filter(({ agreed }) => after(agreed, event));
  const topics = [...grouped(existing, ({ name }) => name.replace(/-\d+$/, ""))].map(([name, partitions]) => {
    const states = grouped(partitions, stateOf);
    return { name, states, problems: partitions.length - (states.get("with a full ISR")?.length ?? 0) };
  });
  const lines = topics
    .sort((one, other) => other.problems - one.problems)
    .slice(0, TOPICS)
    .map(({ name, states }) =>
      h(
        "p",
        { class: "topic" },
        h("b", {}, name),
        ...[...states].map(([state, partitions]) =>
          h(
            "button",
            { type: "button", "data-do": "partition", "data-value": partitions[0].name },
            `${partitions.length} ${state}`,
          ),
        ),
      ),
    );
  return h(
    "section",
    {},
    h("h2", {}, "Partitions by topic"),
    ...lines,
    topics.length > TOPICS && h("small", {}, `and ${topics.length - TOPICS} more topics`),
  );
}

/** Renders what follows the diagram. @param {ViewContext} context */
export function clusterView(context) {
  const { run, partition, draws } = context;
  const tiles = `${SHAPES.leader} partitions led · ${SHAPES.follower} partitions followed · boxed roles and links are those of ${partition?.name} · `;
  return [
    h(
      "p",
      { class: "key" },
      isGrouped(run) && partition && tiles,
      draws("offsets") &&
        `Above each record is its offset${draws("epochs") ? ", and beside it its leader epoch (e0, e1)" : ""}. `,
      !draws("epochs") && keysOf(run).length > 1 && "Records with the same key have the same colour. ",
      ...(draws("high-watermark")
        ? ["Records left of the high watermark ", h("span", { class: "mark" }), " are committed. "]
        : []),
      draws("isr") && "ISR: the in-sync replicas.",
    ),
    run.trace.partitions.length > 3 && topicSummary(context),
    isGrouped(run) && partition && replicas(context, partition),
  ];
}
