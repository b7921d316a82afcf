// Renders logs as rows of cells, one per batch, and the replicas of a partition as a table.

import { after } from "./run.js";
import { few, grouped, h } from "./dom.js";
import { acknowledged, copiesOf, keysOf, lacking, outcomes, REMOVALS, stored } from "./records.js";
import { isAbortedByApplication, isCleanup, isRemoved, isUnnamed } from "./records.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").Partition} Partition */
/** @typedef {import("./run.js").Replica} Replica */
/** @typedef {import("./records.js").Copy} Copy */
/**
 * A line between two batches, before the record at `offset`.
 * @typedef {{ offset: number, element: HTMLElement }} Flag
 */

/** The number of batches that the table of replicas shows from the end of a log. */
const CELLS = 12;

/** A symbol for each replica role, so that roles can be distinguished without colour. */
export const SHAPES = { leader: "◆", follower: "○", neither: "·", paused: "‖", down: "✕", unknown: "?" };

/** The label of each replica role. */
export const PARTS = {
  leader: "leader",
  follower: "follower",
  neither: "no role",
  paused: "paused",
  down: "down",
  unknown: "down, disk state unknown",
};

/**
 * Renders a batch as a button that follows it. Its colour shows its leader epoch or, in a lesson without epochs, its
 * key.
 * @param {ViewContext} context
 * @param {Partition} partition
 * @param {Copy} copy
 * @param {(string | false | undefined)[]} given further classes
 * @param {string} [caption] makes a large cell, with the offsets above the name and this text below it
 */
export function batchCell(
  { run, event, since, meant, record, draws },
  partition,
  { from, base, last, epoch, name, id, batch },
  given,
  caption,
) {
  // A batch that its application has aborted must not look like a success in any view.
  const isSuccess = given.includes("committed") || given.includes("read");
  const isAborted = isSuccess && isAbortedByApplication(run, batch, event);
  const states = given.map((state) => (isAborted && (state === "committed" || state === "read") ? "aborted" : state));
  const note = isAborted ? `aborted, but ${caption || "committed"}` : caption;
  const key = id === null || record === undefined ? undefined : `${partition.name}:${id}`;
  const offsets = base === last ? `offset ${base}` : `offsets ${base} to ${last}`;
  const classes = [
    "cell",
    draws("epochs")
      ? `epoch-${Math.max(0, epoch) % 6}`
      : `by-${Math.max(0, keysOf(run).indexOf(batch?.key ?? "")) % 6}`,
    from > since && "fresh",
    meant.has(name) && "meant",
    key && key === record && "followed",
    caption !== undefined && "large",
    ...states,
  ];
  const title = [
    `${name}: ${offsets}`,
    batch?.key && `key ${batch.key}`,
    epoch >= 0 && `leader epoch ${epoch}`,
    ...states,
  ]
    .filter(Boolean)
    .join(", ");
  const content =
    caption === undefined
      ? [new Text(name), epoch >= 0 && draws("epochs") && h("sub", {}, epoch)]
      : [
          h("small", {}, offsets),
          h("b", {}, batch?.key && !name.startsWith("tombstone(") ? `${batch.key}=${name}` : name),
          h("small", {}, note),
        ];
  return h(
    key ? "button" : "span",
    {
      class: classes.filter(Boolean).join(" "),
      title,
      "data-offset": caption === undefined && draws("offsets") && (base === last ? base : `${base}–${last}`),
      "data-do": key && "follow",
      "data-value": key,
    },
    ...content,
  );
}

/**
 * Returns cells and flags in offset order. Each run of batches that is not shown becomes one note.
 * @param {Copy[]} copies
 * @param {Flag[]} flags
 * @param {(copy: Copy, index: number) => HTMLElement | false} cellOf
 */
export function withFlags(copies, flags, cellOf) {
  const waiting = [...flags].sort((one, other) => one.offset - other.offset);
  /** @type {HTMLElement[]} */
  const line = [];
  let skipped = 0;
  const add = (/** @type {HTMLElement[]} */ ...elements) => {
    if (skipped > 0) line.push(h("span", { class: "from", title: `${skipped} records are not shown` }, `…${skipped}…`));
    skipped = 0;
    line.push(...elements);
  };
  // Flags at one offset are stacked, so that none seems to be to the left of another.
  const addFlags = (/** @type {number} */ upTo) => {
    const due = waiting.splice(0, waiting.filter(({ offset }) => offset <= upTo).length);
    grouped(due, ({ offset }) => offset).forEach((same) =>
      add(h("span", { class: "flags" }, ...same.map(({ element }) => element))),
    );
  };
  copies.forEach((copy, index) => {
    addFlags(copy.last);
    const cell = cellOf(copy, index);
    if (cell) add(cell);
    else skipped += copy.last - copy.base + 1;
  });
  // The flags at the end stay beside the last cell when the line wraps.
  const end = Math.max(0, line.length - 1);
  addFlags(Infinity);
  add();
  return [...line.slice(0, end), h("span", { class: "tail" }, ...line.slice(end))];
}

/**
 * Returns a flag with a visible label.
 * @param {string} kind
 * @param {number} offset
 * @param {string} label
 * @returns {Flag}
 */
export const labelledFlag = (kind, offset, label) => ({
  offset,
  element: h("span", { class: `flag ${kind}` }, `${label} ${offset}`),
});

/**
 * Renders the end of a log, with bars at the last stable offset and the high watermark, and the batches that have just
 * been removed.
 * @param {ViewContext} context
 * @param {Partition} partition
 * @param {Replica} replica
 * @param {number} most the number of batches to show
 */
export function logLine(context, partition, replica, most) {
  const { run, event, since, draws } = context;
  const { part } = run.part(replica, event);
  if (part === "unknown") return [h("small", {}, "unknown until the broker restarts")];
  const [mark, stable] =
    part === "down" || !draws("high-watermark")
      ? []
      : [after(replica.high_watermark, event), after(replica.last_stable_offset ?? [], event)];
  const start = after(replica.start, event) ?? 0;
  /** @type {Flag[]} */
  const flags = [];
  if (start > 0)
    flags.push({ offset: start, element: h("span", { class: "from", title: "log start offset" }, `from ${start}`) });
  if (typeof stable === "number")
    flags.push({
      offset: stable,
      element: h("span", {
        class: "stable",
        title: `last stable offset ${stable}: read_committed consumers can read the records to the left`,
      }),
    });
  if (mark !== undefined)
    flags.push({
      offset: mark,
      element: h("span", { class: "mark", title: `high watermark ${mark}: records to the left are committed` }),
    });
  const copies = stored(partition, replica, event);
  const states = outcomes(replica, copies, event);
  const line = withFlags(
    copies,
    flags,
    (copy, index) =>
      index >= copies.length - most &&
      batchCell(context, partition, copy, [states.get(copy), copy.base >= (mark ?? Infinity) && "uncommitted"]),
  );
  const gone = copiesOf(partition, replica).filter((copy) => isRemoved(copy, event) && !isRemoved(copy, since));
  return [...line, ...gone.slice(0, most).map((copy) => batchCell(context, partition, copy, ["gone"]))];
}

/**
 * Renders whether a replica is in the ISR of the cluster metadata.
 * @param {ViewContext} context
 * @param {Partition} partition
 * @param {Replica} replica
 */
export function isrLabel({ run, event, draws }, partition, replica) {
  if (!draws("isr")) return null;
  if (!after(partition.agreed, event)?.isr.includes(replica.node)) return h("span", { class: "out" }, "not in the ISR");
  return run.status(replica.node, event) === "up"
    ? h("span", { class: "in" }, "in the ISR")
    : h("span", { class: "in stale" }, "still in the ISR");
}

/**
 * Renders the acknowledged batches that a replica lacks, and says whether it had them before.
 * @param {ViewContext} context
 * @param {Partition} partition
 * @param {Replica} replica
 */
export function lackNote({ run, event, draws }, partition, replica) {
  const missing = lacking(partition, replica, event);
  if (missing.length === 0 || !draws("acknowledgements") || run.part(replica, event).part === "unknown") return null;
  const ids = new Set(missing.map(({ id }) => id));
  const had = copiesOf(partition, replica).filter(
    (copy) => ids.has(copy.id) && isRemoved(copy, event) && !isCleanup(copy),
  );
  const [own, which] = [had.at(0), new Set(had.map(({ name }) => name))];
  const rule =
    own &&
    run.trace.story.find((storyLine) => storyLine.event === own.until && storyLine.fact?.kind === "Truncated")?.rule;
  const some = had.every(isUnnamed) ? "some " : `${few([...which])} `;
  const how =
    own?.removal &&
    ` (${which.size < missing.length ? some : ""}${REMOVALS[own.removal]}${rule?.value === "to-high-watermark" ? " to its high watermark" : ""})`;
  return h("span", { class: own ? "lacks bad" : "lacks" }, `lacks ${acknowledged(missing)}`, how);
}

/**
 * Renders all replicas of a partition.
 * @param {ViewContext} context
 * @param {Partition} partition
 */
export function replicas(context, partition) {
  const { run, event } = context;
  const agreed = after(partition.agreed, event);
  if (!agreed)
    return h("section", { class: "partition" }, h("h2", {}, partition.name), h("p", {}, "does not exist at this time"));
  const leader = agreed.leader === null ? "none" : run.name(agreed.leader);
  const isr = agreed.isr.map((node) => run.trace.nodes[node].id).join(", ");
  const order = (/** @type {Replica} */ replica) => (agreed.assigned.indexOf(replica.node) + 99) % 99;
  const rows = [...partition.replicas]
    .sort((one, other) => order(one) - order(other))
    .map((replica) => {
      const { part, epoch } = run.part(replica, event);
      return h(
        "tr",
        { class: `replica ${part}`, "data-node": run.name(replica.node), "data-part": part },
        h(
          "th",
          { scope: "row" },
          h("span", { class: "shape", "aria-hidden": "true" }, SHAPES[part]),
          run.name(replica.node),
        ),
        h("td", { class: "part" }, PARTS[part], epoch >= 0 && h("small", {}, ` epoch ${epoch}`)),
        h("td", {}, isrLabel(context, partition, replica)),
        h("td", { class: "log" }, ...logLine(context, partition, replica, CELLS)),
      );
    });
  return h(
    "section",
    { class: "partition", "data-partition": partition.name },
    h(
      "h2",
      {},
      partition.name,
      h("small", {}, ` leader in the cluster metadata: ${leader}, epoch ${agreed.epoch}; ISR {${isr}}`),
    ),
    h("table", { class: "replicas" }, h("tbody", {}, ...rows)),
  );
}
