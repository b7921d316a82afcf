// The view of a partition's logs on disk: segments, records that are only in the page cache, and removed records.

import { after } from "./run.js";
import { grouped, h } from "./dom.js";
import { copiesOf, isRemoved, outcomes, REMOVALS, stored } from "./records.js";
import { progressOfReaders } from "./readers.js";
import { batchCell, isrLabel, labelledFlag, lackNote, PARTS, SHAPES, withFlags } from "./logs.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./records.js").Copy} Copy */

/** Of a longer list of segments or batches, only this many at each end are shown. */
const AT_EACH_END = 3;
/** The maximum number of readers that are shown. */
const READER_ROWS = 4;

/** @param {number} index @param {number} length */
const isAtAnEnd = (index, length) =>
  length <= 2 * AT_EACH_END + 1 || index < AT_EACH_END || index >= length - AT_EACH_END;

/** Returns whether it matters in a run which batches are only in the page cache. @param {import("./run.js").Run} run */
const isAboutCache = ({ trace }) => trace.load.length > 0 || trace.story.some(({ fact }) => fact?.kind === "LostPower");

/**
 * @param {ViewContext} context
 * @param {import("./run.js").Partition} partition
 * @param {import("./run.js").Replica} replica
 */
function segmentsOf(context, partition, replica) {
  const { run, event } = context;
  const { part } = run.part(replica, event);
  if (part === "unknown") return [h("p", {}, "What the disk has kept is unknown until the broker restarts.")];
  const copies = stored(partition, replica, event);
  const states = outcomes(replica, copies, event);
  const [start, unflushed] = [
    after(replica.start, event) ?? 0,
    (isAboutCache(run) ? after(replica.unflushed_from ?? [], event) : null) ?? Infinity,
  ];
  const bases = (replica.segments ?? [])
    .filter(([from, until]) => from <= event && event < (until ?? Infinity))
    .map(([, , base]) => base)
    .sort((one, other) => one - other);
  const flags = [
    ...(start > 0 ? [labelledFlag("stable-offset", start, "log start offset")] : []),
    ...(part === "down" || !context.draws("high-watermark")
      ? []
      : [labelledFlag("high-watermark", after(replica.high_watermark, event) ?? 0, "high watermark")]),
  ];
  const removed = copiesOf(partition, replica).filter((copy) => isRemoved(copy, event));
  const rewritten = new Set(removed.filter(({ removal }) => removal === "compaction").map(({ id }) => id));
  const cell = (/** @type {Copy} */ copy) => {
    const place =
      copy.last < start
        ? "deleted, still stored"
        : copy.last >= unflushed
          ? "page cache only"
          : isAboutCache(run) && "on disk";
    return batchCell(
      context,
      partition,
      copy,
      [states.get(copy), copy.last >= unflushed && "unflushed"],
      [rewritten.has(copy.id) && "rewritten", place].filter(Boolean).join(", "),
    );
  };
  const segments = bases.map((base, index) => {
    if (!isAtAnEnd(index, bases.length))
      return index === AT_EACH_END && h("span", { class: "from" }, `${bases.length - 2 * AT_EACH_END} more segments`);
    const contains = (/** @type {number} */ offset) => base <= offset && offset < (bases[index + 1] ?? Infinity);
    const own = copies.filter(({ last }) => contains(last));
    const line = withFlags(
      own,
      flags.filter(({ offset }) => contains(offset)),
      (copy, place) => isAtAnEnd(place, own.length) && cell(copy),
    );
    return h(
      "div",
      { class: "segment" },
      h(
        "small",
        {},
        `segment ${base}${index === bases.length - 1 ? " (active)" : ""}${own.length === 0 ? ", empty" : ""}`,
      ),
      h("div", { class: "strip" }, ...line),
    );
  });
  // A batch that was rewritten or fetched again is listed only once, and only if it is gone now.
  const present = new Set(copies.map(({ id }) => id));
  const gone = new Map(removed.filter(({ id }) => !present.has(id)).map((copy) => [copy.id, copy]));
  const causes = [...grouped([...gone.values()], ({ removal }) => REMOVALS[removal ?? ""] ?? "removed")].map(
    ([cause, own]) =>
      h(
        "p",
        { class: "removed" },
        `${cause}: `,
        ...withFlags(
          own,
          [],
          (copy, index) => isAtAnEnd(index, own.length) && batchCell(context, partition, copy, ["gone"]),
        ),
      ),
  );
  return [h("div", { class: "segments" }, ...segments), ...causes, lackNote(context, partition, replica)];
}

/**
 * Renders the batches that a reader has read, skipped and not reached yet.
 * @param {ViewContext} context
 * @param {import("./run.js").Partition} partition
 * @param {import("./readers.js").Reader} reader
 */
function readerRow(context, partition, { name, position, batches }) {
  const isNearChange = (/** @type {number} */ index) =>
    batches.slice(Math.max(0, index - 2), index + 3).some(({ state }) => state !== batches[index].state);
  const cell = (/** @type {Copy} */ copy, /** @type {number} */ index) => {
    const { state } = batches[index];
    const caption = state === "skipped" && isRemoved(copy, context.event) ? "skipped: deleted" : state;
    return (
      (isAtAnEnd(index, batches.length) || isNearChange(index)) && batchCell(context, partition, copy, [state], caption)
    );
  };
  const line = withFlags(
    batches.map(({ copy }) => copy),
    [labelledFlag("reader", position, "▲ position")],
    cell,
  );
  return h(
    "section",
    { "data-reader": name },
    h("h2", {}, `What ${name} has read`),
    h("div", { class: "strip" }, ...line),
  );
}

/** @param {ViewContext} context */
export function storageView(context) {
  const { run, event, partition } = context;
  const agreed = partition && after(partition.agreed, event);
  if (!agreed) return [h("p", {}, "The partition does not exist at this time.")];
  const logs = partition.replicas
    .filter(({ node }) => agreed.assigned.includes(node))
    .map((replica) => {
      const { part } = run.part(replica, event);
      const heading = h(
        "h2",
        {},
        `${partition.name} on ${run.name(replica.node)} `,
        context.draws("roles") && h("small", {}, `${SHAPES[part]} ${PARTS[part]}, `),
        isrLabel(context, partition, replica),
      );
      return h("section", { "data-log": run.name(replica.node) }, heading, ...segmentsOf(context, partition, replica));
    });
  const readers = progressOfReaders(run, partition, event)
    .slice(0, context.draws("clients") ? READER_ROWS : 0)
    .map((reader) => readerRow(context, partition, reader));
  return [
    ...logs,
    ...readers,
    isAboutCache(run) &&
      h(
        "p",
        { class: "key" },
        "A batch that is only in the page cache survives a kill of the broker, but may be lost in a power failure.",
      ),
  ];
}
