// The boxes of the cluster diagram: controllers, brokers in their racks with their replicas, and clients.
//
// A large cluster is grouped: a broker shows counts and only its replica of the selected partition, and most clients
// become one box.

import { after } from "./run.js";
import { few, grouped, h, inSeconds } from "./dom.js";
import { copiesOf, stored } from "./records.js";
import { isrLabel, lackNote, logLine, PARTS, SHAPES } from "./logs.js";
import { addressBadges } from "./network.js";
import { wasElectedOutsideIsr } from "./alerts.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").Partition} Partition */
/** @typedef {import("./run.js").Replica} Replica */

/** Up to these numbers, brokers are drawn in full, every replica shows its log, and every client has a box. */
const IN_FULL = { brokers: 6, partitions: 3, clients: 6 };
/** The number of batches that a replica in the diagram shows. */
const REPLICA_CELLS = 8;

/** Returns whether brokers are drawn as small tiles. @param {import("./run.js").Run} run */
export const isGrouped = (run) => run.ofKind("broker").length > IN_FULL.brokers;

/** Returns whether each broker shows all its replicas. @param {import("./run.js").Run} run */
export const showsAllPartitions = (run) => run.trace.partitions.length <= IN_FULL.partitions && !isGrouped(run);

/**
 * @param {ViewContext} context
 * @param {number} node
 * @param {import("./dom.js").Child[]} content
 */
function nodeBox({ run, event, draws, meant, hands }, node, ...content) {
  const { name, kind } = run.trace.nodes[node];
  const status = run.status(node, event);
  const isActive = draws("controller") && after(run.trace.controller, event)?.[0] === node;
  const cuts = new Set((after(run.trace.cuts, event) ?? []).filter((ends) => ends.includes(node)).flat()).size - 1;
  const isCoordinator =
    draws("coordinator") && run.trace.groups.some(({ state }) => after(state, event)?.coordinator === node);
  const group =
    hands && status === "up" && after(run.trace.owners.find((owner) => owner.node === node)?.owns ?? [], event)?.group;
  const isSelected = hands?.selected[0] === node;
  return h(
    "div",
    {
      class: `node ${kind} is-${status}${meant.has(name) ? " meant" : ""}${isSelected ? " selected" : ""}`,
      "data-box": node,
      "data-do": "node",
      "data-value": node,
    },
    h(
      "div",
      { class: "node-head" },
      hands?.maySelect(node) === false ? h("b", {}, name) : h("button", { type: "button" }, name),
      status !== "up" && h("b", { class: `badge ${status}` }, `${SHAPES[status]} ${status.toUpperCase()}`),
      hands?.isShuttingDown(node) && h("b", { class: "badge paused" }, "shutting down"),
      ...addressBadges(run, event, node).map(([style, text]) => h("b", { class: `badge ${style}` }, text)),
      group && h("b", { class: "badge" }, `group ${group}`),
      isActive && h("b", { class: "badge active" }, kind === "broker" ? "★ controller" : "★ active"),
      isCoordinator && status === "up" && !isGrouped(run) && h("b", { class: "badge" }, "group coordinator"),
      cuts > 0 && isGrouped(run) && h("b", { class: "badge down" }, `${cuts} ${cuts === 1 ? "link" : "links"} cut`),
    ),
    ...content,
  );
}

/**
 * @param {ViewContext} context
 * @param {Partition} partition
 * @param {Replica} replica
 */
function replicaBox(context, partition, replica) {
  const { run, event, draws } = context;
  const { part, epoch } = run.part(replica, event);
  const isElected = after(partition.agreed, event)?.leader === replica.node;
  if (isGrouped(run)) return h("div", { class: `copy ${part}` }, `${SHAPES[part]} ${PARTS[part]}`);
  return h(
    "div",
    {
      class: draws("roles") ? `copy ${part}` : "copy",
      "data-partition": partition.name,
      "data-node": run.name(replica.node),
      "data-part": part,
    },
    h(
      "div",
      { class: "copy-head" },
      h("b", {}, partition.name),
      draws("roles") &&
        h(
          "span",
          { class: "role" },
          `${SHAPES[part]} ${PARTS[part]}`,
          part === "leader" && draws("epochs") && `, epoch ${epoch}`,
        ),
      isrLabel(context, partition, replica),
    ),
    h("div", { class: "log" }, ...logLine(context, partition, replica, context.cells ?? REPLICA_CELLS)),
    part === "leader" &&
      !isElected &&
      draws("controller") &&
      h("span", { class: "lacks" }, "not the leader in the cluster metadata"),
    isElected &&
      wasElectedOutsideIsr(partition, replica, event) &&
      h("span", { class: "lacks" }, "was elected from outside the ISR"),
    lackNote(context, partition, replica),
  );
}

/**
 * @param {ViewContext} context
 * @param {number} node
 * @param {{ partition: Partition, replica: Replica }[]} hosted
 */
function brokerBox(context, node, hosted) {
  const { run, event } = context;
  if (!context.draws("replicas")) return nodeBox(context, node);
  const showsAll = showsAllPartitions(run);
  const shown = hosted.filter(({ partition }) => showsAll || partition === context.partition);
  const count = (/** @type {string} */ part) =>
    hosted.filter(({ replica }) => run.part(replica, event).part === part).length;
  const outside = hosted.filter(({ partition }) => !after(partition.agreed, event)?.isr.includes(node)).length;
  const roles = isGrouped(run)
    ? `${SHAPES.leader}${count("leader")} ${SHAPES.follower}${count("follower")}`
    : `leads ${count("leader")}, follows ${count("follower")}`;
  const counts = h(
    "small",
    {},
    run.status(node, event) === "up" ? roles : `${hosted.length} replicas`,
    outside > 0 && h("span", { class: "lacks" }, `${outside} not in the ISR`),
  );
  return nodeBox(
    context,
    node,
    ...shown.map(({ partition, replica }) => replicaBox(context, partition, replica)),
    showsAll ? hosted.length === 0 && h("small", {}, "no replica") : counts,
  );
}

/** @type {WeakMap<object, [event: number, name: string, records: number][]>} */
const CLIENT_BATCHES = new WeakMap();

/**
 * Returns the event, name and size of each batch that a producer is acknowledged, or a consumer reads, oldest first.
 * @param {import("./run.js").Trace} trace
 * @param {number} node
 */
function clientBatches({ nodes, partitions }, node) {
  const known = CLIENT_BATCHES.get(nodes[node]);
  if (known) return known;
  /** @type {Map<unknown, [number, string, number]>} */
  const batches = new Map();
  for (const partition of partitions) {
    for (const { batch, name, base, last } of partition.replicas.flatMap((replica) => copiesOf(partition, replica))) {
      const at =
        nodes[node].kind === "producer"
          ? batch?.sender === node && batch.acked
          : batch?.reads.find(([, reader, , to]) => reader === node && to > last)?.[0];
      if (typeof at === "number" && !batch?.marker && !batches.has(batch))
        batches.set(batch, [at, name, last - base + 1]);
    }
  }
  const sorted = [...batches.values()].sort(([one], [other]) => one - other);
  CLIENT_BATCHES.set(nodes[node], sorted);
  return sorted;
}

/**
 * Describes what a client has been acknowledged, or has read.
 * @param {ViewContext} context
 * @param {number} node
 */
export function clientSummary({ run, event }, node) {
  const isProducer = run.trace.nodes[node].kind === "producer";
  const batches = clientBatches(run.trace, node).filter(([at]) => at <= event);
  const names = batches.map(([, name]) => name);
  const count = batches.reduce((sum, [, , records]) => sum + records, 0);
  const list =
    names.length > 4 || names.some((name) => name.startsWith("#"))
      ? `${count} ${count === 1 ? "record" : "records"}`
      : names.join(", ");
  return `${isProducer ? "acknowledged" : "has read"}: ${list || "nothing"}`;
}

/**
 * Describes what a consumer does in its group, in up to two lines.
 * @param {ViewContext} context
 * @param {number} node
 * @returns {string[]}
 */
function membership({ run, event, partition, hands }, node) {
  const { owners, consumers, shares, groups } = run.trace;
  if (run.trace.nodes[node].kind !== "consumer" || run.status(node, event) === "down") return [];
  const ranges = shares.flatMap(({ leaders }) => leaders.flatMap(({ window }) => after(window, event)?.records ?? []));
  const held = ranges.filter(([, , state, , holder]) => state === "acquired" && holder === run.name(node));
  if (held.length > 0)
    return [
      `holds ${few(
        held.map(([first, last, , count]) => `#${first === last ? first : `${first}..#${last}`}, delivery ${count}`),
        1,
      )}`,
    ];
  const owns = after(owners.find((owner) => owner.node === node)?.owns ?? [], event);
  if (!owns) return shares.length > 0 ? ["holds no record"] : [];
  const assigned = `assigned: ${owns.partitions.length > 2 ? `${owns.partitions.length} partitions` : few(owns.partitions) || "nothing"}`;
  // The page of a run has a view of its own for groups.
  if (!hands) return [assigned];
  const activity = after(consumers.find((consumer) => consumer.node === node)?.activity ?? [], event);
  const own = owns.partitions.includes(partition?.name ?? "") ? partition?.name : owns.partitions[0];
  const committed = after(groups.find(({ name }) => name === owns.group)?.committed[own ?? ""] ?? [], event);
  return [
    assigned,
    [
      activity !== "polling" && activity,
      own &&
        (typeof committed === "number"
          ? `group's offset: ${committed}${owns.partitions.length > 1 ? ` in ${own}` : ""}`
          : "no commit yet"),
    ]
      .filter(Boolean)
      .join(" · "),
  ];
}

/** @param {ViewContext} context */
function clientBoxes(context) {
  const { run, event } = context;
  const clients = ["producer", "consumer"]
    .flatMap((kind) => run.ofKind(kind))
    .filter((node) => run.trace.nodes[node].life.some(([at, status]) => at <= event && status !== "down"));
  // In a large cluster, show the clients that have stopped, and then the first of each kind.
  const rank = (/** @type {number} */ node) =>
    run.status(node, event) === "up" ? run.ofKind(run.trace.nodes[node].kind).indexOf(node) : -1;
  const rest = [...clients].sort((one, other) => rank(one) - rank(other)).slice(IN_FULL.clients);
  const boxes = clients
    .filter((node) => !rest.includes(node))
    .map((node) => {
      const result = run.trace.story
        .filter(
          (storyLine) =>
            storyLine.node === node &&
            storyLine.event <= event &&
            ["Acked", "Retries", "Failed"].includes(storyLine.fact?.kind ?? ""),
        )
        .pop();
      const error = result?.fact?.values?.error;
      const hasSummary =
        run.trace.partitions[0]?.batches &&
        (context.draws("acknowledgements") || run.trace.nodes[node].kind === "consumer");
      // The reads of a share consumer are not in the trace.
      const lines = [
        ...membership(context, node),
        hasSummary &&
          (run.trace.shares.length === 0 || run.trace.nodes[node].kind === "producer") &&
          clientSummary(context, node),
      ];
      return nodeBox(
        context,
        node,
        error && h("span", { class: "lacks bad" }, `${error} at ${inSeconds(Math.floor(result.time))}`),
        ...lines.map((line) => line && h("small", {}, line)),
      );
    });
  return [...boxes, rest.length > 0 && h("div", { class: "node" }, `${rest.length} more clients`)];
}

/** Renders the rows of the diagram. @param {ViewContext} context */
export function nodeRows(context) {
  const { run, event } = context;
  const { nodes, partitions, quorum } = run.trace;
  const exists = (/** @type {Partition} */ partition, /** @type {Replica} */ replica) =>
    after(partition.agreed, event)?.assigned.includes(replica.node) || stored(partition, replica, event).length > 0;
  const hosted = grouped(
    partitions.flatMap((partition) =>
      partition.replicas.filter((replica) => exists(partition, replica)).map((replica) => ({ partition, replica })),
    ),
    ({ replica }) => replica.node,
  );
  const racks = [...grouped(run.ofKind("broker"), (node) => nodes[node].rack)].map(([rack, brokers]) =>
    h(
      "div",
      { class: rack ? "rack named" : "rack", style: `--brokers:${brokers.length}` },
      rack && h("small", {}, `rack ${rack}`),
      ...brokers.map((node) => brokerBox(context, node, hosted.get(node) ?? [])),
    ),
  );
  const controllers = run.ofKind(quorum.length > 0 || run.ofKind("controller").length > 0 ? "controller" : "zookeeper");
  return [
    h(
      "div",
      { class: "tier controllers" },
      ...controllers.filter(() => context.draws("controller")).map((node) => nodeBox(context, node)),
    ),
    h(
      "div",
      {
        class: isGrouped(run) ? "tier brokers grouped" : "tier brokers",
        style: `--all-brokers:${run.ofKind("broker").length}`,
      },
      ...racks,
    ),
    h("div", { class: "tier clients" }, ...(context.draws("clients") ? clientBoxes(context) : [])),
  ];
}
