// Lookups about the batches of a partition at one event: which are in a log, how their transactions ended, and which
// acknowledged batches a replica lacks.

import { after } from "./run.js";
import { few } from "./dom.js";

/** @typedef {import("./run.js").Partition} Partition */
/** @typedef {import("./run.js").Replica} Replica */
/**
 * A batch in the log of one replica. `id` is its index in the partition's `batches`, if the trace has it.
 * @typedef {{
 *   from: number,
 *   until: number | null,
 *   base: number,
 *   last: number,
 *   epoch: number,
 *   name: string,
 *   id: number | null,
 *   batch?: import("./run.js").Batch,
 *   removal?: string,
 * }} Copy
 */

/** How a batch left a log, by the cause in the trace. @type {Record<string, string>} */
export const REMOVALS = {
  retention: "deleted by retention",
  deletion: "deleted",
  compaction: "compacted",
  truncation: "truncated",
  restart: "gone after a restart",
  replica: "gone with its replica",
};

/** @type {WeakMap<Replica, Copy[]>} */
const COPIES = new WeakMap();

/**
 * Returns every batch that was ever in a replica's log, in offset order.
 * @param {Partition} partition
 * @param {Replica} replica
 */
export function copiesOf(partition, replica) {
  let copies = COPIES.get(replica);
  if (!copies) {
    copies = replica.log.map(([from, until, base, last, epoch, name], index) => {
      const id = replica.batches?.[index] ?? null;
      return {
        from,
        until,
        base,
        last,
        epoch,
        name,
        id,
        batch: partition.batches?.[id ?? -1],
        removal: replica.removals?.[index],
      };
    });
    COPIES.set(
      replica,
      copies.sort((one, other) => one.base - other.base),
    );
  }
  return copies;
}

/** @type {WeakMap<import("./run.js").Run, string[]>} */
const KEYS = new WeakMap();

/** Returns the distinct keys of a run's records. @param {import("./run.js").Run} run */
export function keysOf(run) {
  const keys = KEYS.get(run) ?? [
    ...new Set(run.trace.partitions.flatMap(({ batches = [] }) => batches.flatMap(({ key }) => key ?? []))),
  ];
  KEYS.set(run, keys);
  return keys;
}

/** @param {Copy} copy @param {number} event */
export const isRemoved = ({ until }, event) => until !== null && until <= event;

/** Returns whether a batch is drawn with its offsets, as `#7`, because its records have no names. @param {Copy} copy */
export const isUnnamed = ({ name }) => name.startsWith("#");

/**
 * Names acknowledged batches. Those without names are counted, because after a loss other records have their offsets.
 * @param {Copy[]} copies
 */
export function acknowledged(copies) {
  if (!copies.some(isUnnamed)) return `acknowledged ${few(copies.map(({ name }) => name))}`;
  const count = copies.reduce((sum, { base, last }) => sum + last - base + 1, 0);
  return `${count} acknowledged ${count === 1 ? "record" : "records"}`;
}

/** Returns whether retention, DeleteRecords or compaction removes a copy. @param {Copy} copy */
export const isCleanup = ({ removal }) => removal === "retention" || removal === "deletion" || removal === "compaction";

/**
 * Returns the batches in a replica's log after an event.
 * @param {Partition} partition
 * @param {Replica} replica
 * @param {number} event
 */
export function stored(partition, replica, event) {
  return copiesOf(partition, replica).filter((copy) => copy.from <= event && !isRemoved(copy, event));
}

/**
 * Returns the state of each transactional batch, as this replica's log has it. A batch whose marker the replica
 * neither has nor awaits is left out.
 * @param {Replica} replica
 * @param {Copy[]} copies the replica's log after `event`
 * @param {number} event
 */
export function outcomes(replica, copies, event) {
  /** @type {Map<Copy, "marker" | "open" | "committed" | "aborted">} */
  const found = new Map();
  /** The next marker of each producer id. @type {Map<number, string>} */
  const markers = new Map();
  const open = after(replica.open_transactions ?? [], event) ?? [];
  for (const copy of [...copies].reverse()) {
    const { producer_id: id, marker } = copy.batch ?? {};
    if (id === undefined) continue;
    if (marker) markers.set(id, marker);
    if (marker) found.set(copy, "marker");
    else if (markers.has(id)) found.set(copy, markers.get(id) === "commit" ? "committed" : "aborted");
    else if (open.some(([other]) => other === id)) found.set(copy, "open");
  }
  return found;
}

/** @typedef {{ node: number, begun: number, aborted: number }} Abort */

/** @type {WeakMap<import("./run.js").Run, Abort[]>} */
const ABORTS = new WeakMap();

/**
 * Returns the transactions whose `abortTransaction()` has succeeded, each with its first and its last event.
 * @param {import("./run.js").Run} run
 */
function abortsOf(run) {
  const known = ABORTS.get(run);
  if (known) return known;
  /** @type {Abort[]} */
  const aborts = [];
  /** The event in which each producer began its open transaction. @type {Map<number, number>} */
  const open = new Map();
  for (const { node, event, fact } of run.trace.story) {
    if (node === undefined || fact?.kind !== "Transaction" || fact.values?.error) continue;
    const call = fact.values?.call;
    const begun = open.get(node);
    if (call === "beginTransaction") open.set(node, event);
    if (call === "abortTransaction" && begun !== undefined) aborts.push({ node, begun, aborted: event });
    if (call === "abortTransaction" || call === "commitTransaction") open.delete(node);
  }
  ABORTS.set(run, aborts);
  return aborts;
}

/**
 * Returns whether the application has aborted the transaction in which it sent a batch. The log can disagree: if it
 * lacks the abort marker, the producer's next commit marker commits the batch.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Batch | undefined} batch
 * @param {number} event
 */
export function isAbortedByApplication(run, batch, event) {
  if (batch?.sent_us === undefined || batch.producer_id === undefined) return false;
  const { sender, sent_us: sent } = batch;
  return abortsOf(run).some(({ node, begun, aborted }) => {
    return node === sender && aborted <= event && run.times[begun] <= sent && sent < run.times[aborted];
  });
}

/**
 * The last result of `lacking` for each replica. Several views need it in each frame.
 * @type {WeakMap<Replica, { event: number, copies: Copy[] }>}
 */
const LACKING = new WeakMap();

/**
 * Returns the acknowledged batches that a replica lacks. Batches that any replica has deleted or compacted do not
 * count, nor do those of a deleted topic, or those that the replica has as a duplicate.
 * @param {Partition} partition
 * @param {Replica} replica
 * @param {number} event
 */
export function lacking(partition, replica, event) {
  const known = LACKING.get(replica);
  if (known?.event === event) return known.copies;
  const created = partition.agreed.filter(([at, state]) => at <= event && state === null).pop()?.[0] ?? -1;
  /** @type {Map<number | null, Copy>} */
  const acked = new Map();
  const original = (/** @type {Copy} */ { id, batch }) => batch?.duplicates ?? id;
  const excused = new Set(stored(partition, replica, event).map(original));
  for (const other of partition.replicas) {
    // A crash can lower the log start offset again, and so restore deleted batches.
    const peaks = other.start.filter(
      ([at, start], index) =>
        at <= event && !(other.start[index + 1]?.[0] <= event && other.start[index + 1][1] > start),
    );
    const wasDeleted = (/** @type {Copy} */ copy) =>
      peaks.some(([at, start]) => copy.last < start && copy.from <= at && !isRemoved(copy, at));
    for (const copy of copiesOf(partition, other)) {
      if (copy.from > event) continue;
      if (copy.from <= created || (isRemoved(copy, event) && isCleanup(copy)) || wasDeleted(copy))
        excused.add(original(copy));
      else if ((copy.batch?.acked ?? Infinity) <= event) acked.set(copy.id, copy);
    }
  }
  const copies = [...acked.values()].filter((copy) => !excused.has(original(copy)));
  LACKING.set(replica, { event, copies });
  return copies;
}

/**
 * Returns the replica that the cluster metadata names as leader, if it acts as the leader of the current epoch.
 * @param {import("./run.js").Run} run
 * @param {Partition} partition
 * @param {number} event
 */
export function currentLeader(run, partition, event) {
  const agreed = after(partition.agreed, event);
  const replica = partition.replicas.find(({ node }) => node === agreed?.leader);
  const state = replica && run.part(replica, event);
  return state?.part === "leader" && state.epoch === agreed?.epoch ? replica : undefined;
}

/**
 * Returns the replica of the partition's leader, or of its last leader if it has none.
 * @param {Partition} partition
 * @param {number} event
 * @returns {Replica | undefined}
 */
export function latestLeader(partition, event) {
  const leader = partition.agreed
    .filter(([at, state]) => at <= event && state && state.leader !== null)
    .pop()?.[1]?.leader;
  return partition.replicas.find(({ node }) => node === leader);
}

/**
 * Returns the consumers that have a position in a partition.
 * @param {import("./run.js").Run} run
 * @param {Partition} partition
 * @param {number} event
 */
export function readersOf(run, partition, event) {
  return run.trace.consumers.flatMap(({ node, positions, reads_committed: readsCommitted }) => {
    const position = after(positions[partition.name] ?? [], event) ?? null;
    return position === null ? [] : [{ node, position, readsCommitted }];
  });
}
