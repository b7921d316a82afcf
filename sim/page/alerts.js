// What is wrong with the partitions at the selected moment. Alerts come from the cluster's state, not from the story.

import { after } from "./run.js";
import { few, h } from "./dom.js";
import { progressOfReaders } from "./readers.js";
import { acknowledged, copiesOf, currentLeader, isAbortedByApplication, isUnnamed, lacking } from "./records.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */

/** The number of partitions whose missing records are named. */
const ALERTS = 2;

/**
 * Returns whether the leader of a partition was outside the ISR until it was elected. An election from an empty ISR
 * counts only if the leader lacks records, because the election of an eligible leader replica is clean.
 * @param {import("./run.js").Partition} partition
 * @param {import("./run.js").Replica} leader
 * @param {number} event
 */
export function wasElectedOutsideIsr(partition, leader, event) {
  const states = partition.agreed.filter(([at]) => at <= event).map(([, state]) => state);
  const last = states.map((state) => state?.leader === leader.node).lastIndexOf(false);
  const [before, elected] = [states[last], states[last + 1]];
  // A reassignment can add a replica to the ISR and elect it in one change.
  if (!before || before.isr.includes(leader.node) || elected?.assigned.length !== before.assigned.length) return false;
  return before.isr.length > 0 || lacking(partition, leader, event).length > 0;
}

/**
 * Describes the aborted batches of a partition that consumers with read_committed have read.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Partition} partition
 * @param {number} event
 */
function abortedReads(run, partition, event) {
  const copies = partition.replicas.flatMap((replica) => copiesOf(partition, replica));
  const aborted = copies.filter(({ batch }) => isAbortedByApplication(run, batch, event));
  return run.trace.consumers
    .filter((consumer) => consumer.reads_committed)
    .flatMap(({ node }) => {
      const read = aborted.filter(({ batch }) => batch?.reads.some(([at, reader]) => at <= event && reader === node));
      if (read.length === 0) return [];
      const names = few([...new Set(read.map(({ name }) => name))]);
      return [
        `${partition.name}: ${run.name(node)} (read_committed) has read ${names}, which the application aborted.`,
      ];
    });
}

/** @param {ViewContext} context */
export function alerts({ run, event, draws, partition: selected }) {
  /** @type {string[][]} */
  const [losses, leaderless, deposed] = [[], [], []];
  for (const partition of run.trace.partitions) {
    if (!after(partition.agreed, event)) continue;
    if (run.leader(partition, event) === null) leaderless.push(partition.name);
    else if (after(partition.agreed, event)?.leader === null) deposed.push(partition.name);
    const leader = currentLeader(run, partition, event);
    const missing = leader ? lacking(partition, leader, event) : [];
    if (leader && missing.length > 0 && draws("acknowledgements"))
      losses.push(
        `${partition.name}: the leader, ${run.name(leader.node)}, does not have ${missing.some(isUnnamed) ? "" : "the "}${acknowledged(missing)}.`,
      );
  }
  const skips = (selected ? progressOfReaders(run, selected, event) : []).flatMap(({ name, batches }) => {
    const skipped = batches.filter(({ state }) => state === "skipped").map(({ copy }) => copy.name);
    return skipped.length > 0 ? [`${selected?.name}: ${name} has skipped ${few(skipped, 5)}.`] : [];
  });
  const reads = selected ? abortedReads(run, selected, event) : [];
  const lines = [
    ...reads.slice(0, ALERTS),
    ...losses.slice(0, ALERTS),
    ...skips.slice(0, ALERTS),
    losses.length > ALERTS && `The leaders of ${losses.length - ALERTS} more partitions lack acknowledged records.`,
    leaderless.length > 0 && `No running leader: ${few(leaderless)}.`,
    deposed.length > 0 && `No leader in the cluster metadata: ${few(deposed)}.`,
  ];
  return lines.map((line) => line && h("p", { class: "alert" }, line));
}
