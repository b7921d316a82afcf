// The view of the metadata quorum: roles, epochs and votes over time, and how far each node has read the metadata log.

import { after } from "./run.js";
import { few, h, inSeconds } from "./dom.js";
import { currentLeader, stored } from "./records.js";
import { batchCell, labelledFlag, withFlags } from "./logs.js";
import { stoppedLook, timeTrack, trackAxis, trackRow } from "./tracks.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").Trace["quorum"][0]} QuorumMember */

/** The maximum number of observers that are shown. Those that are furthest behind are chosen. */
const OBSERVERS = 8;
/** A write counts as blocked after this time, which is far longer than replication normally takes. */
const BLOCKED_AFTER_MS = 1000;
/** The maximum numbers of blocked partitions, and of batches on each side of the high watermark, that are shown. */
const BLOCKED_LIMITS = { partitions: 2, batches: 3 };

/** @param {ViewContext} context @param {QuorumMember} member */
function voterRow(context, { node, state }) {
  const { run, event } = context;
  const track = timeTrack(context, [state, run.trace.nodes[node].life], (at) => {
    const [status, own] = [run.status(node, at), after(state, at)];
    if (status !== "up") return stoppedLook(status);
    if (!own) return null;
    return own.role === "Leader"
      ? { kind: "leads", prefix: "Leader, epoch ", label: `${own.epoch} ★` }
      : { kind: own.role === "Follower" ? "calm" : "waiting", prefix: `${own.role}, epoch `, label: String(own.epoch) };
  });
  const [status, now] = [run.status(node, event), after(state, event)];
  if (status === "down" || !now) return trackRow(run.name(node), track, "down");
  const facts = [
    !now.is_voter && "not a voter",
    now.role === "Follower" && `follows ${now.leader}`,
    now.voted !== null && `voted for ${now.voted}`,
    now.granted.length > 0 && `${now.role === "Prospective" ? "pre-votes" : "votes"} from ${now.granted.join(", ")}`,
  ];
  return trackRow(
    run.name(node),
    track,
    status === "paused" && "paused ",
    h("b", {}, now.role),
    `, epoch ${now.epoch}`,
    h("small", {}, facts.filter(Boolean).join("; ")),
  );
}

/**
 * Renders the leader's log if a write is blocked by a member of the ISR, which only a controller can remove.
 * @param {ViewContext} context
 * @param {import("./run.js").Partition} partition
 */
function blockedWrite(context, partition) {
  const { run, event, micros } = context;
  const leader = currentLeader(run, partition, event);
  if (!leader) return null;
  const mark = after(leader.high_watermark, event) ?? 0;
  const copies = stored(partition, leader, event);
  const first = copies.findIndex(({ last }) => last >= mark);
  if (first < 0) return null;
  const oldest = copies[first];
  const waited = Math.floor((micros - run.times[oldest.from]) / 1000);
  const isr = after(partition.agreed, event)?.isr ?? [];
  const awaited = partition.replicas.filter((replica) => {
    return isr.includes(replica.node) && !stored(partition, replica, event).some(({ last }) => last >= oldest.last);
  });
  if (waited < BLOCKED_AFTER_MS || awaited.length === 0) return null;

  const line = withFlags(copies, [labelledFlag("high-watermark", mark, "high watermark")], (copy, index) => {
    if (index < first - BLOCKED_LIMITS.batches || index >= first + BLOCKED_LIMITS.batches) return false;
    const isBlocked = index >= first;
    return batchCell(context, partition, copy, [isBlocked && "blocked"], isBlocked ? "blocked" : "replicated");
  });
  const names = few(awaited.map(({ node }) => `${run.name(node)} (${run.status(node, event)})`));
  // A voter that resumes after a pause may still act as the leader of an epoch that has ended.
  const epoch = Math.max(...run.trace.quorum.map(({ state }) => after(state, event)?.epoch ?? 0));
  const hasQuorumLeader = run.trace.quorum.some(({ node, state }) => {
    const own = after(state, event);
    return run.status(node, event) === "up" && own?.role === "Leader" && own.epoch === epoch;
  });
  const problem = `${oldest.name} has waited ${inSeconds(waited)} for ${names}, still in the ISR.`;
  return h(
    "section",
    {},
    h("h2", {}, `Writes to ${partition.name}`, h("small", {}, ` on ${run.name(leader.node)}, the leader`)),
    h("div", { class: "strip" }, ...line),
    h(
      "p",
      { class: "alert" },
      problem,
      !hasQuorumLeader && " The quorum's latest epoch has no running leader, so the ISR cannot shrink.",
    ),
  );
}

/** @param {ViewContext} context */
export function quorumView(context) {
  const { run, event } = context;
  const offsetsOf = (/** @type {QuorumMember} */ { offsets }) => after(offsets, event) ?? [0, null, 0];
  const voters = run.trace.quorum.filter(({ state }) => state.some(([, own]) => own.is_voter));
  const observers = run.trace.quorum.filter((member) => !voters.includes(member));
  const slowest = new Set(
    [...observers].sort((one, other) => offsetsOf(one)[2] - offsetsOf(other)[2]).slice(0, OBSERVERS),
  );
  const longest = Math.max(1, ...run.trace.quorum.map((member) => offsetsOf(member)[0]));
  const committed = Math.max(0, ...voters.map((member) => offsetsOf(member)[1] ?? 0));
  const progress = [...voters, ...observers.filter((member) => slowest.has(member))].map((member) => {
    const [end, , applied] = offsetsOf(member);
    if (run.status(member.node, event) === "down")
      return trackRow(run.name(member.node), h("div", { class: "time-track" }), h("span", { class: "bad" }, "✕ down"));
    const bar = h(
      "div",
      { class: "time-track" },
      h("span", { class: "span waiting", style: `width:${(end / longest) * 100}%` }),
      h("span", { class: "span by-0", style: `width:${(applied / longest) * 100}%` }),
    );
    return trackRow(
      run.name(member.node),
      bar,
      `${applied} of ${end} applied`,
      applied < committed && h("b", { class: "warn" }, `, ${committed - applied} behind`),
    );
  });
  const blocked = run.trace.partitions.flatMap((partition) => blockedWrite(context, partition) ?? []);
  return [
    h("section", {}, h("h2", {}, "Voters"), trackAxis(context), ...voters.map((voter) => voterRow(context, voter))),
    ...blocked.slice(0, BLOCKED_LIMITS.partitions),
    h(
      "section",
      {},
      h("h2", {}, "Metadata log", h("small", {}, ` highest high watermark of any voter: ${committed}`)),
      ...progress,
      observers.length > slowest.size &&
        h("small", {}, `and ${observers.length - slowest.size} more observers, none further behind`),
    ),
    h("p", { class: "key" }, "Solid: the committed records that the node has applied. Striped: the rest of its log."),
  ];
}
