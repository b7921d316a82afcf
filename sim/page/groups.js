// The view of a consumer group: its generations, the owner of each partition and the activity of each member over
// time, with committed offsets and lag.

import { after } from "./run.js";
import { few, h } from "./dom.js";
import { latestLeader } from "./records.js";
import { stoppedLook, timeTrack, trackAxis, trackRow } from "./tracks.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").Group} Group */
/** @typedef {import("./run.js").Trace["owners"]} Members */

/** The maximum number of partitions, and of members, that get a track. */
const GROUP_TRACKS = 12;

/** The class and the symbol of each activity of a member. @type {Record<string, [string, string]>} */
const ACTIVITIES = {
  polling: ["calm", ""],
  processing: ["busy", "■"],
  committing: ["busy", "✓"],
  spinning: ["waiting", "∞"],
  closed: ["calm", ""],
  "not polling": ["bad", "!"],
};

/** The entries of the legend, each with the part of the picture that it belongs to. */
const GROUP_KEY = [
  ["", "∅ no running owner"],
  ["generations", "↻ rebalancing"],
  [
    "activities",
    "■ processing · … joining or revoking · ∞ a busy loop in poll · removed: no longer in the group, but still has partitions",
  ],
  ["real-clients", "a real client is shown with the partitions that the coordinator has assigned to it"],
  ["lag", "lag: the records after the committed offset"],
];

/**
 * Returns whether the coordinator lists a consumer as a member. Without a coordinator, the consumer's own view counts.
 * @param {Group} group
 * @param {number} node
 * @param {number} event
 */
const isListed = (group, node, event) => after(group.state, event)?.members.some(([member]) => member === node) ?? true;

/**
 * Returns whether a member is a real client. The trace has only the coordinator's assignment for it, and no activity.
 * @param {import("./run.js").Run} run
 * @param {number} node
 */
const isRealClient = (run, node) => run.trace.nodes[node].kind === "process";

/**
 * Returns the offset that the members have processed most often, and how often.
 * @param {ViewContext} context
 * @param {Members} members
 * @param {string} partition
 */
function mostRepeated({ run, event }, members, partition) {
  const ranges = run.trace.consumers
    .filter(({ node }) => members.some((member) => member.node === node))
    .flatMap(({ processed }) => processed[partition] ?? []);
  const edges = ranges
    .filter(([at]) => at <= event)
    .flatMap(([, from, to]) => [
      [from, 1],
      [to, -1],
    ]);
  let [most, times] = [{ offset: 0, times: 0 }, 0];
  for (const [offset, change] of edges.sort((one, other) => one[0] - other[0] || one[1] - other[1])) {
    times += change;
    if (times > most.times) most = { offset, times };
  }
  return most;
}

/** @param {ViewContext} context @param {Group} group */
function generationRow(context, group) {
  const { run, event } = context;
  const counter = (/** @type {{ type?: string } | null | undefined} */ state) =>
    state?.type === "consumer" ? "epoch" : "generation";
  const track = timeTrack(context, [group.state], (at) => {
    const state = after(group.state, at);
    if (!state) return { kind: "bad", prefix: "no coordinator has it ", label: "✕" };
    if (state.state === "Stable")
      return { kind: "by-2", prefix: `${counter(state)} `, label: String(state.generation) };
    return state.state === "Empty"
      ? { kind: "calm", prefix: "empty ", label: "" }
      : { kind: "waiting", prefix: "rebalancing ", label: "↻" };
  });
  const now = after(group.state, event);
  const awaited =
    now?.state === "PreparingRebalance" || now?.state === "Reconciling"
      ? now.members
          .filter(([, hasJoined]) => !hasJoined)
          .map(([node]) => (node === null ? "an unknown member" : run.name(node)))
      : [];
  return trackRow(
    counter(now),
    track,
    now ? `${now.state}, ${counter(now)} ${now.generation}` : "no coordinator has the group",
    awaited.length > 0 && h("span", { class: "lacks" }, `waits for ${few(awaited, 1)}`),
  );
}

/** @param {ViewContext} context @param {Group} group @param {Members} members */
function ownerRows(context, group, members) {
  const { run, event } = context;
  const topicOf = (/** @type {string} */ name) => name.replace(/-\d+$/, "");
  const topics = new Set(
    [
      ...Object.keys(group.committed),
      ...members.flatMap(({ owns }) => owns.flatMap(([, own]) => own?.partitions ?? [])),
    ].map(topicOf),
  );
  const all = run.trace.partitions
    .filter(({ name, agreed }) => topics.has(topicOf(name)) && after(agreed, event))
    .map((partition) => {
      const leader = latestLeader(partition, event);
      const [start, end] = [leader?.start, leader?.high_watermark].map((changes) => after(changes ?? [], event) ?? 0);
      const committed = after(group.committed[partition.name] ?? [], event) ?? null;
      return { partition, committed, lag: end - (committed ?? start) };
    });
  const worst = new Set([...all].sort((one, other) => other.lag - one.lag).slice(0, GROUP_TRACKS));
  const rows = all
    .filter((one) => worst.has(one) || one.partition === context.partition)
    .map(({ partition: { name }, committed, lag }) => {
      const ownersAt = (/** @type {number} */ at) =>
        members.filter(
          ({ node, owns }) =>
            after(owns, at)?.partitions.includes(name) && (isRealClient(run, node) || isListed(group, node, at)),
        );
      const waitsAt = (/** @type {number} */ at) =>
        ownersAt(at).length === 1 && Boolean(after(group.state, at)?.revoking?.includes(name));
      const track = timeTrack(context, [group.state, ...members.map(({ owns }) => owns)], (at) => {
        const owners = ownersAt(at);
        // A client that assigns partitions to itself commits offsets without ever joining the group.
        if (members.length === 0) return { kind: "calm", prefix: "no known member ", label: "" };
        if (owners.length === 0) return { kind: "bad", prefix: "no running owner ", label: "∅" };
        if (owners.length > 1)
          return {
            kind: "bad",
            prefix: `${few(owners.map(({ node }) => run.name(node)))}: `,
            label: `${owners.length} owners`,
          };
        const [, prefix = "", label = ""] = /^(.*?)(\d*)$/.exec(run.name(owners[0].node)) ?? [];
        if (waitsAt(at)) return { kind: "waiting", prefix: `waits for ${prefix}`, label };
        return { kind: `by-${members.indexOf(owners[0]) % 6}`, prefix, label };
      });
      const { offset, times } = mostRepeated(context, members, name);
      const progress = [
        context.draws("committed-offsets") && (committed === null ? "no commit" : `committed ${committed}`),
        context.draws("lag") && `lag ${lag}`,
      ]
        .filter(Boolean)
        .join(", ");
      return trackRow(
        name,
        track,
        h("b", {}, few(ownersAt(event).map(({ node }) => run.name(node))) || "∅"),
        progress && ` · ${progress}`,
        waitsAt(event) && h("span", { class: "lacks" }, "must give it up"),
        times > 1 && h("span", { class: "lacks bad" }, `offset ${offset} processed ${times} times`),
      );
    });
  return [
    ...rows,
    all.length > rows.length && h("small", {}, `and ${all.length - rows.length} more partitions, none with more lag`),
  ];
}

/** @param {ViewContext} context @param {Members[0]} member */
function realMemberRow(context, { node, owns }) {
  const { run, event } = context;
  const lookAt = (/** @type {number} */ at) => {
    const status = run.status(node, at);
    if (status !== "up") return stoppedLook(status);
    const count = after(owns, at)?.partitions.length ?? 0;
    if (count === 0) return { kind: "calm", prefix: "no partitions ", label: "" };
    return { kind: "busy", prefix: "assigned partitions: ", label: String(count) };
  };
  const now = lookAt(event);
  return trackRow(
    run.name(node),
    timeTrack(context, [owns, run.trace.nodes[node].life], lookAt),
    now.prefix + now.label,
  );
}

/** @param {ViewContext} context @param {Group} group @param {Members[0]} member */
function memberRow(context, group, { node, owns }) {
  const { run, event } = context;
  if (isRealClient(run, node)) return realMemberRow(context, { node, owns });
  const { activity = [], failed_commits: failures = [] } =
    run.trace.consumers.find((consumer) => consumer.node === node) ?? {};
  const lookAt = (/** @type {number} */ at) => {
    const [status, doing] = [run.status(node, at), after(activity, at)];
    if (status !== "up") return stoppedLook(status);
    if (!doing) return null;
    if (!isListed(group, node, at) && after(owns, at)?.partitions.length)
      return { kind: "bad", prefix: `${doing}, `, label: "removed" };
    const [kind, label] = ACTIVITIES[doing] ?? ["waiting", "…"];
    return { kind, prefix: `${doing} `, label };
  };
  const [now, failed] = [lookAt(event), failures.filter((at) => at <= event).length];
  const track = timeTrack(context, [activity, group.state, owns, run.trace.nodes[node].life], lookAt, failures);
  return trackRow(
    run.name(node),
    track,
    now?.prefix ?? "not subscribed",
    now?.label === "removed" && "but not in the group",
    failed > 0 && h("span", { class: "lacks bad" }, `✕ failed commits: ${failed}`),
  );
}

/** @param {ViewContext} context */
export function groupView(context) {
  const { run, event, group, draws } = context;
  if (!group) return [];
  const members = run.trace.owners.filter(({ owns }) => owns.some(([, own]) => own?.group === group.name));
  const coordinator = after(group.state, event)?.coordinator;
  const isPolling = (/** @type {Members[0]} */ { node }) =>
    Number(after(run.trace.consumers.find((consumer) => consumer.node === node)?.activity ?? [], event) === "polling");
  const shown = new Set([...members].sort((one, other) => isPolling(one) - isPolling(other)).slice(0, GROUP_TRACKS));
  const real = members.filter(({ node }) => isRealClient(run, node));
  const hasActivities = real.length < members.length;
  const isInKey = (/** @type {string} */ part) => {
    if (part === "activities") return hasActivities && draws("members");
    if (part === "real-clients") return real.length > 0;
    return !part || draws(part);
  };
  return [
    h(
      "section",
      {},
      h(
        "h2",
        {},
        `Group ${group.name}`,
        coordinator !== undefined && draws("coordinator") && h("small", {}, ` coordinator: ${run.name(coordinator)}`),
      ),
      trackAxis(context),
      draws("generations") && generationRow(context, group),
    ),
    h("section", {}, h("h2", {}, "Owner of each partition"), ...ownerRows(context, group, members)),
    draws("members") &&
      members.length > 0 &&
      h(
        "section",
        {},
        h("h2", {}, hasActivities ? "What each member is doing" : "Members"),
        ...members.filter((member) => shown.has(member)).map((member) => memberRow(context, group, member)),
        members.length > shown.size && h("small", {}, `and ${members.length - shown.size} more members`),
      ),
    h(
      "p",
      { class: "key" },
      GROUP_KEY.filter(([part]) => isInKey(part))
        .map(([, text]) => text)
        .join(" · "),
    ),
  ];
}
