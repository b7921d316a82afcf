// The views of a run, and the choice of the view, the partition and the group on which the page opens.

import { grouped } from "./dom.js";
import { copiesOf, isCleanup } from "./records.js";
import { clusterView } from "./cluster.js";
import { groupView } from "./groups.js";
import { shareView } from "./shares.js";
import { transactionView } from "./transactions.js";
import { quorumView } from "./quorum.js";
import { storageView } from "./storage.js";
import { loadView } from "./load.js";

/** @typedef {import("./run.js").Trace} Trace */
/**
 * @typedef {object} View
 * @property {string} name
 * @property {(context: import("./run.js").ViewContext) => import("./dom.js").Child[]} render
 * @property {(trace: Trace) => boolean} exists whether the run has anything to show in the view
 * @property {(violation: Trace["violations"][0]) => boolean} [explains] whether the view explains a violation
 */

// The page keeps the diagrams of these two views between moments, so `render` does not return them.
/** @type {View} */
export const FAILURE_VIEW = { name: "Failure", render: () => [], exists: ({ failure }) => Boolean(failure) };
/** @type {View} */
export const CLUSTER_VIEW = { name: "Cluster", render: clusterView, exists: () => true };

/** @type {View[]} */
export const VIEWS = [
  FAILURE_VIEW,
  CLUSTER_VIEW,
  {
    name: "Groups",
    render: groupView,
    exists: ({ groups }) => groups.length > 0,
    explains: ({ scope }) => scope === "groups",
  },
  {
    name: "Shares",
    render: shareView,
    exists: ({ shares }) => shares.length > 0,
    explains: ({ property }) => property.startsWith("share-"),
  },
  {
    name: "Transactions",
    render: transactionView,
    exists: ({ transactions }) => transactions.length > 0,
    explains: ({ scope }) => scope === "transactions",
  },
  {
    name: "Quorum",
    render: quorumView,
    exists: ({ quorum }) => quorum.length > 0,
    explains: ({ scope }) => scope === "quorum",
  },
  {
    name: "Log",
    render: storageView,
    exists: ({ partitions }) => partitions.some(({ batches }) => batches),
    explains: ({ property }) =>
      ["retention-allows", "compaction-keeps-latest", "compacted-replicas-agree", "restart-keeps"].includes(property),
  },
  { name: "Load", render: loadView, exists: () => true },
];

/** Returns the name of the view for the most specific thing that happens in a run. @param {Trace} trace */
function subjectOf({
  wait,
  load,
  metrics,
  partitions,
  transactions,
  groups,
  shares,
  quorum,
  violations,
  faults,
  nodes,
}) {
  const replicas = partitions.flatMap((partition) =>
    partition.replicas.map((replica) => ({ replica, copies: copiesOf(partition, replica) })),
  );
  const isThrottled = Object.values(metrics).some((own) =>
    ["produce", "fetch"].some((api) => own[`${api}-throttle-time-max`]?.some(([, time]) => time)),
  );
  if (shares.length > 0) return "Shares";
  const hasBrokerFault = faults.some(({ node }) => node !== null && nodes[node].id !== null);
  // An outage is the subject, even if a restart has also changed a log.
  if (hasBrokerFault && wait && wait.kind !== "read-wait" && load.length === 0 && transactions.length === 0)
    return "Cluster";
  if (replicas.some(({ copies }) => copies.some((copy) => isCleanup(copy) || copy.removal === "restart"))) return "Log";
  if (
    violations.some(({ property }) =>
      ["acked-durable", "candidate-completeness", "leader-completeness", "log-matching"].includes(property),
    )
  )
    return "Cluster";
  if (load.length > 0 || isThrottled) return "Load";
  if (transactions.length > 0) return "Transactions";
  // A group that only reads while brokers fail is not the subject.
  if (groups.some(({ state }) => !hasBrokerFault || state.some(([, group]) => !group || group.generation > 1)))
    return "Groups";
  if (
    quorum.some(
      ({ state }) =>
        state.some(([, own]) => own.is_voter) &&
        new Set(state.map(([, { role, is_voter: votes }]) => `${role} ${votes}`)).size > 1,
    )
  )
    return "Quorum";
  return replicas.some(({ replica }) => (replica.segments?.length ?? 0) > 2) ? "Log" : "Cluster";
}

/**
 * Returns what a run is about: the failure of its test, what its `show` step names, the subject of its first violation,
 * or what happens most.
 * @param {Trace} trace
 */
export function focusOf(trace) {
  const { violations, story, partitions, groups } = trace;
  const point = trace.picture?.point;
  const named = VIEWS.find((view) => view.name.toLowerCase() === point?.view && view.exists(trace));
  const explaining = VIEWS.find(
    (view) => view.exists(trace) && violations.length > 0 && view.explains?.(violations[0]),
  );
  const violated = violations.find(({ partition }) => partitions.some(({ name }) => name === partition))?.partition;
  const lines = grouped(story, ({ fact }) => fact?.partition);
  const weight = (/** @type {Trace["partitions"][0]} */ { name, agreed, batches }) =>
    (lines.get(name)?.length ?? 0) + 5 * agreed.length + (batches?.length ? 10 : 0);
  return {
    view: trace.failure ? FAILURE_VIEW.name : ((named ?? explaining)?.name ?? subjectOf(trace)),
    partition:
      point?.partition ??
      violated ??
      partitions.find(({ name }) => name === trace.worst_partition)?.name ??
      [...partitions].sort((one, other) => weight(other) - weight(one))[0]?.name ??
      "",
    group: [...groups].sort((one, other) => other.state.length - one.state.length)[0]?.name ?? "",
  };
}
