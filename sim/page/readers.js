// What each reader of a partition has read and skipped. A reader is a consumer group, or a consumer without a group.

import { after } from "./run.js";
import { grouped } from "./dom.js";
import { copiesOf, isRemoved, latestLeader, outcomes } from "./records.js";

/** @typedef {import("./records.js").Copy} Copy */
/**
 * @typedef {{ name: string, position: number, batches: { copy: Copy, state: "read" | "skipped" | "unread" }[] }} Reader
 */

/**
 * Returns the readers of a partition, each with the batches from its first position on. The batches are those of the
 * leader, including those that retention or an operator has deleted.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Partition} partition
 * @param {number} event
 * @returns {Reader[]}
 */
export function progressOfReaders(run, partition, event) {
  const leader = latestLeader(partition, event);
  if (!leader || !partition.batches) return [];
  const created = partition.agreed.filter(([at, state]) => at <= event && state === null).pop()?.[0] ?? -1;
  const isDeleted = (/** @type {Copy} */ { removal }) => removal === "retention" || removal === "deletion";
  const copies = copiesOf(partition, leader).filter(
    (copy) => created < copy.from && copy.from <= event && (!isRemoved(copy, event) || isDeleted(copy)),
  );
  const ends = outcomes(leader, copies, event);
  const records = copies.filter((copy) => copy.batch && !["marker", "aborted"].includes(ends.get(copy) ?? ""));
  const ids = new Set(copiesOf(partition, leader).map(({ id }) => id));
  const groupOf = (/** @type {number} */ node) =>
    run.trace.owners.find((owner) => owner.node === node)?.owns.find(([, owns]) => owns)?.[1]?.group;
  const readers = grouped(run.trace.consumers, ({ node }) =>
    groupOf(node) ? `group ${groupOf(node)}` : run.name(node),
  );
  return [...readers].flatMap(([name, members]) => {
    const known = members
      .flatMap(({ positions }) => positions[partition.name] ?? [])
      .filter(([at, offset]) => at <= event && offset !== null);
    const changes = known.sort(([one], [other]) => one - other);
    const [first, position] = [changes[0]?.[1], after(changes, event)];
    if (typeof first !== "number" || typeof position !== "number") return [];
    const nodes = new Set(members.map(({ node }) => node));
    const isRead = (/** @type {Copy} */ { batch }) => batch?.reads.some(([at, node]) => at <= event && nodes.has(node));
    // A reader may have read batches from an earlier leader that this leader never had.
    const elsewhere = partition.replicas
      .flatMap((replica) => copiesOf(partition, replica))
      .filter((copy) => created < copy.from && !ids.has(copy.id) && isRead(copy));
    const all = [...new Map(elsewhere.map((copy) => [copy.id, copy])).values(), ...records].sort(
      (one, other) => one.base - other.base,
    );
    const batches = all
      .filter(({ last }) => last >= first)
      .map((copy) => {
        return {
          copy,
          state: /** @type {Reader["batches"][0]["state"]} */ (
            isRead(copy) ? "read" : copy.last < position ? "skipped" : "unread"
          ),
        };
      });
    return [{ name, position, batches }];
  });
}
