// The view of transactions: the coordinator's state, and each leader's log with its markers, its last stable offset
// and the positions of its readers.

import { after } from "./run.js";
import { few, h, inSeconds } from "./dom.js";
import { currentLeader, latestLeader, outcomes, readersOf, stored } from "./records.js";
import { batchCell, labelledFlag, withFlags } from "./logs.js";
import { clientSummary } from "./nodes.js";
import { timeTrack, trackAxis, trackRow } from "./tracks.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").Partition} Partition */

/** The maximum numbers of partitions, of transactional ids and of readers that are shown. */
const TRANSACTION_LIMITS = { partitions: 3, ids: 8, readers: 6 };

/** The class and the symbol of each state of a transaction. @type {Record<string, [string, string]>} */
const TRANSACTION_LOOKS = {
  Empty: ["calm", ""],
  Ongoing: ["by-1", "…"],
  CompleteCommit: ["by-2", "✓"],
  CompleteAbort: ["by-4", "✕"],
};

/** @param {ViewContext} context @param {import("./run.js").Transaction} transaction */
function coordinatorRow(context, { id, state }) {
  const track = timeTrack(context, [state], (at) => {
    const name = after(state, at)?.state;
    const [kind, label] = name ? (TRANSACTION_LOOKS[name] ?? ["waiting", "↻"]) : ["bad", "?"];
    return { kind, prefix: `${name ?? "no coordinator has it"} `, label };
  });
  const now = after(state, context.event);
  if (!now) return trackRow(id, track, "no coordinator has this id");
  return trackRow(
    id,
    track,
    h("b", {}, now.state),
    ` on ${context.run.name(now.coordinator)}`,
    h(
      "small",
      {},
      `producer id ${now.producer_id}, epoch ${now.epoch}`,
      now.partitions.length > 0 && `; ${few(now.partitions)}`,
    ),
  );
}

/**
 * Describes each transaction that is open in a log, and compares it with the coordinator's state.
 * @param {ViewContext} context
 * @param {Partition} partition
 * @param {import("./run.js").Replica} replica
 */
function openTransactions({ run, event, micros }, partition, replica) {
  const history = replica.open_transactions ?? [];
  return (after(history, event) ?? []).slice(0, TRANSACTION_LIMITS.ids).map(([producer, , first]) => {
    const opened =
      history.find(([, open]) => open.some(([id, , offset]) => id === producer && offset === first))?.[0] ?? event;
    const owner = run.trace.transactions.find(({ state }) => after(state, event)?.producer_id === producer);
    const state = owner && after(owner.state, event);
    const isUnknown =
      state && !state.partitions.includes(partition.name) && currentLeader(run, partition, event) === replica;
    const text = `A transaction of ${owner?.id ?? `producer id ${producer}`} has been open from offset ${first} for ${inSeconds(Math.floor((micros - run.times[opened]) / 1000))}.`;
    return h(
      "p",
      { class: isUnknown ? "alert" : "" },
      text,
      isUnknown && ` Its coordinator has no open transaction in ${partition.name}, so no timeout will end it.`,
    );
  });
}

/** @param {ViewContext} context @param {Partition} partition */
function transactionalLog(context, partition) {
  const { run, event } = context;
  const replica = latestLeader(partition, event);
  if (!replica || !after(partition.agreed, event)) return null;
  const copies = stored(partition, replica, event);
  const states = outcomes(replica, copies, event);
  const mark = after(replica.high_watermark, event) ?? 0;
  const stable = after(replica.last_stable_offset ?? [], event) ?? mark;
  const readers = readersOf(run, partition, event).slice(0, context.draws("clients") ? TRANSACTION_LIMITS.readers : 0);
  const flags = [
    ...readers.map(({ node, position }) => labelledFlag("reader", position, `▲ ${run.name(node)} at`)),
    ...(context.draws("last-stable-offset") ? [labelledFlag("stable-offset", stable, "last stable offset")] : []),
    labelledFlag("high-watermark", mark, "high watermark"),
  ];
  const flagged = flags
    .map(({ offset }) => copies.findIndex(({ last }) => last >= offset))
    .filter((index) => index >= 0);
  const isShown = (/** @type {number} */ index) =>
    index >= copies.length - 10 || flagged.some((near) => Math.abs(near - index) <= 1);
  const line = withFlags(
    copies,
    flags,
    (copy, index) =>
      isShown(index) &&
      batchCell(
        context,
        partition,
        copy,
        [states.get(copy)],
        states.get(copy) ?? (copy.batch?.producer_id === undefined ? "no transaction" : "no marker"),
      ),
  );
  const reader = (/** @type {typeof readers[0]} */ { node, position, readsCommitted }) =>
    h(
      "p",
      {},
      h("b", {}, run.name(node)),
      ` (${readsCommitted ? "read_committed" : "read_uncommitted"}) is at offset ${position}`,
      readsCommitted && context.draws("last-stable-offset") && position >= stable && position < mark
        ? h(
            "b",
            { class: "warn" },
            `, and cannot read past the last stable offset, although the high watermark is ${mark}.`,
          )
        : ".",
      ` It ${clientSummary(context, node)}.`,
    );
  const where = ` on ${run.name(replica.node)}, ${run.part(replica, event).part === "leader" ? "the leader" : "which does not act as leader now"}`;
  return h(
    "section",
    { "data-partition": partition.name },
    h("h2", {}, partition.name, h("small", {}, where)),
    h("div", { class: "strip" }, ...line),
    ...openTransactions(context, partition, replica),
    ...readers.map(reader),
  );
}

/** @param {ViewContext} context */
export function transactionView(context) {
  const { partitions, transactions } = context.run.trace;
  const written = partitions.filter(({ batches }) => batches?.some((batch) => batch.producer_id !== undefined));
  const all = [...new Set([context.partition ?? [], written].flat())];
  const more = (/** @type {number} */ count, /** @type {string} */ what) =>
    count > 0 && h("small", {}, `and ${count} more ${what}`);
  return [
    context.draws("coordinator") &&
      h(
        "section",
        {},
        h("h2", {}, "Transaction coordinator", h("small", {}, " one row for each producer's transactional.id")),
        trackAxis(context),
        ...transactions.slice(0, TRANSACTION_LIMITS.ids).map((one) => coordinatorRow(context, one)),
        more(transactions.length - TRANSACTION_LIMITS.ids, "transactional ids"),
      ),
    ...all.slice(0, TRANSACTION_LIMITS.partitions).map((partition) => transactionalLog(context, partition)),
    more(all.length - TRANSACTION_LIMITS.partitions, "partitions"),
  ];
}
