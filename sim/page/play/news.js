// The changes of a cluster that are worth a sentence. They are read from its state, and not from its story, which
// folds repeated events.

import { after } from "../run.js";
import { few } from "../dom.js";
import { wasElectedOutsideIsr } from "../alerts.js";
import { retransmissionsAt } from "../network.js";
import { beginOf } from "./session.js";

/** @typedef {import("../run.js").Run} Run */
/**
 * A change. Of those that happen together, the one with the highest `rank` is told.
 * @typedef {{ at: number, rank: number, text: string, partition?: string }} News
 */

/** The members of a group get their first assignment within this many microseconds after the preparation. */
const FIRST_ASSIGNMENT = 100e3;

const RANKS = { action: 0, isr: 1, owner: 2, process: 3, leader: 4, records: 5 };

/**
 * Calls `describe` for each change of a value.
 * @template T
 * @param {Run} run
 * @param {import("../run.js").Changes<T>} changes
 * @param {(before: T, now: T, event: number) => [rank: number, text: string] | undefined} describe
 * @returns {News[]}
 */
function newsOfChanges(run, changes, describe) {
  return changes.slice(1).flatMap(([event, now], index) => {
    const found = describe(changes[index][1], now, event);
    return found ? { at: run.times[event], rank: found[0], text: found[1] } : [];
  });
}

/** @param {Run} run @param {import("../run.js").Process} process */
function newsOfProcess(run, { name, life }) {
  return newsOfChanges(run, life, (before, now) => {
    if (now === "down") return [RANKS.process, `${name} has stopped.`];
    if (now === "paused") return [RANKS.process, `${name} is paused: it keeps its connections, and answers nothing.`];
    return [RANKS.process, before === "paused" ? `${name} runs again.` : `${name} has started again.`];
  });
}

/** @param {Run} run */
function newsOfController(run) {
  return newsOfChanges(run, run.trace.controller, (before, now) =>
    now && now[0] !== before?.[0] ? [RANKS.leader, `${run.name(now[0])} has become the active controller.`] : undefined,
  );
}

/** @param {Run} run */
function newsOfLinks(run) {
  return newsOfChanges(run, run.trace.cuts, (before, now, event) => {
    const isCut = now.length > before.length;
    const [longer, shorter] = isCut ? [now, before] : [before, now];
    const link = longer.find((ends) => !shorter.some((other) => String(other) === String(ends)));
    if (!link) return undefined;
    const name = `The link between ${run.name(link[0])} and ${run.name(link[1])}`;
    if (isCut) return [RANKS.process, `${name} is cut.`];
    const waits = retransmissionsAt(run, event).some((ends) => ends.every((end) => link.includes(end)));
    return [RANKS.process, `${name} works again${waits ? ", but TCP waits for its next retransmission" : ""}.`];
  });
}

/** @param {Run} run @param {import("../run.js").Partition} partition */
function newsOfPartition(run, partition) {
  const { name } = partition;
  const names = (/** @type {number[]} */ nodes) => few(nodes.map((node) => run.name(node)));
  return newsOfChanges(run, partition.agreed, (before, now, event) => {
    if (!before || !now) return undefined;
    const leader = partition.replicas.find(({ node }) => node === now.leader);
    if (now.leader !== before.leader) {
      if (!leader) return [RANKS.leader, `${name} has no leader, so nobody can write or read it.`];
      const how = wasElectedOutsideIsr(partition, leader, event)
        ? ", although it was not in sync: an unclean election"
        : "";
      return [RANKS.leader, `The controller has elected ${run.name(leader.node)} as the leader of ${name}${how}.`];
    }
    const left = before.isr.filter((node) => !now.isr.includes(node));
    if (left.length > 0)
      return [
        RANKS.isr,
        `${names(left)} ${left.length === 1 ? "is" : "are"} no longer in the ISR of ${name}: the replicas that are in sync.`,
      ];
    const joined = now.isr.filter((node) => !before.isr.includes(node));
    return joined.length > 0
      ? [
          RANKS.isr,
          `${names(joined)} ${joined.length === 1 ? "has" : "have"} caught up, and joined the ISR of ${name}.`,
        ]
      : undefined;
  });
}

/** @param {Run} run @param {import("../run.js").Trace["owners"][0]} owner */
function newsOfOwner(run, { node, owns }) {
  return newsOfChanges(run, owns, (before, now) => {
    const isNew = now?.partitions.some((partition) => !before?.partitions.includes(partition));
    return now && isNew
      ? [RANKS.owner, `Group ${now.group} has rebalanced: ${run.name(node)} is assigned ${few(now.partitions)}.`]
      : undefined;
  });
}

/** @param {import("./session.js").RecordCost[]} records @returns {News[]} */
function newsOfRecords(records) {
  return records.flatMap(({ kind, at_us: at, partition, reason }) => {
    if (kind === "lost") return { at, rank: RANKS.records, text: `${partition} has lost records: ${reason}.` };
    return kind === "skipped"
      ? { at, rank: RANKS.records, text: `Records of ${partition} are skipped: ${reason}.` }
      : [];
  });
}

/** @param {Run} run @param {import("../run.js").Group} group */
function newsOfGroup(run, { name, state }) {
  return newsOfChanges(run, state, (before, now) => {
    const gone = before?.members.find(
      ([node]) => node !== null && now?.members.every(([other]) => other !== node),
    )?.[0];
    return typeof gone === "number"
      ? [RANKS.process, `${run.name(gone)} is no longer a member of group ${name}.`]
      : undefined;
  });
}

/** @param {Run} run @param {import("../run.js").Transaction} transaction */
function newsOfTransaction(run, { id, state }) {
  return newsOfChanges(run, state, (before, now) => {
    const isAborted = now?.state === "CompleteAbort" && before?.state === "PrepareAbort";
    return isAborted
      ? [RANKS.leader, `The transaction of ${id} is aborted: consumers with read_committed skip its records.`]
      : undefined;
  });
}

/** @param {Run} run @param {import("../run.js").SharePartition} share */
function newsOfShare(run, { partition, leaders }) {
  const holdings = (/** @type {import("../run.js").ShareWindow | null} */ window) =>
    window?.records.filter(([, , state]) => state === "acquired") ?? [];
  return leaders.flatMap(({ window }) =>
    newsOfChanges(run, window, (before, now) => {
      const acquired = holdings(now).find(
        (range) => !holdings(before).some((known) => String(known) === String(range)),
      );
      if (!acquired) return undefined;
      const [first, , , count, holder] = acquired;
      return [
        count > 1 ? RANKS.leader : RANKS.action,
        `${holder} has acquired #${first} of ${partition}${count > 1 ? `, in delivery ${count}` : ""}.`,
      ];
    }),
  );
}

/**
 * Returns the changes of a run, oldest first.
 * @param {Run} run
 * @param {import("./session.js").Picture} picture
 * @param {import("./session.js").Costs | null} costs
 */
export function newsOf(run, picture, costs) {
  const { nodes, partitions, owners } = run.trace;
  // The start of a client is part of the scenario's preparation.
  const hasRun = (/** @type {import("../run.js").Process} */ { life }) => after(life, 0) !== "down";
  const all = [
    ...picture.actions.map(({ at_us: at, text }) => ({ at, rank: RANKS.action, text: `Step: ${text}.` })),
    ...nodes
      .filter((process) => process.kind !== "operator" && hasRun(process))
      .flatMap((process) => newsOfProcess(run, process)),
    ...newsOfLinks(run),
    ...newsOfController(run),
    ...partitions.flatMap((partition) =>
      newsOfPartition(run, partition).map((news) => ({ ...news, partition: partition.name })),
    ),
    ...owners.flatMap((owner) => newsOfOwner(run, owner)).filter(({ at }) => at > beginOf(picture) + FIRST_ASSIGNMENT),
    ...run.trace.groups.flatMap((group) => newsOfGroup(run, group)),
    ...run.trace.transactions.flatMap((transaction) => newsOfTransaction(run, transaction)),
    ...run.trace.shares.flatMap((share) => newsOfShare(run, share)),
    ...newsOfRecords(costs?.records ?? []),
  ];
  return all.sort((one, other) => one.at - other.at);
}
