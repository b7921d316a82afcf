// The faults of the network other than plain cuts, in words: for the links and the boxes of the diagram.

import { after } from "./run.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").Impairment} Impairment */

/** The label of each kind of cut, and what it does. @type {Record<string, [string, string]>} */
const CUTS = {
  silent: ["cut", "drops packets"],
  reset: ["resets", "answers with resets"],
  unreachable: ["unreachable", "answers that the host is unreachable"],
  proxy: ["at a proxy", "has a proxy that holds the data"],
};

/** Returns whether two nodes are the ends of a link. @param {number[]} ends @param {number} one @param {number} other */
const joins = (ends, one, other) => ends.includes(one) && ends.includes(other);

/**
 * Returns the cuts and the losses of all links, or of the one between two nodes.
 * @param {Run} run
 * @param {number} event
 * @param {number[]} [ends]
 */
export function impairmentsAt(run, event, ends) {
  const all = after(run.trace.impairments ?? [], event) ?? [];
  return ends ? all.filter(({ from, to }) => joins(ends, from, to)) : all;
}

/**
 * Returns the sender and the receiver of each connection that waits for its retransmission, although its link works.
 * @param {Run} run
 * @param {number} event
 */
export function retransmissionsAt(run, event) {
  return (after(run.trace.timers, event) ?? [])
    .filter(({ kind }) => kind === "retransmission")
    .map(({ node, about }) => [node, run.trace.nodes.findIndex(({ name }) => name === about)]);
}

/**
 * Returns the label of a link with a cut or a loss, and what the link does.
 * @param {Run} run
 * @param {Impairment} impairment
 */
export function wordsOf(run, { to, kind, listener, share }) {
  if (kind === "loss") return { label: `${share} lost`, does: `loses ${share} of its packets` };
  const [label, does] = CUTS[kind];
  if (!listener) return { label, does };
  return { label: `listener for ${listener}`, does: `${does} at ${run.name(to)}'s listener for ${listener}` };
}

/**
 * Returns the badges of a node that others may not find: the class and the text of each.
 * @param {Run} run
 * @param {number} event
 * @param {number} node
 * @returns {[string, string][]}
 */
export function addressBadges(run, event, node) {
  const host = after(run.trace.hosts ?? [], event)?.find((own) => own.node === node);
  const timers = (after(run.trace.timers, event) ?? []).filter((timer) => timer.node === node);
  /** @type {[string, string][]} */
  const badges = (host?.localhost ?? []).map((listener) => ["down", `localhost for ${listener}`]);
  if (host?.has_moved) badges.push(["", "new address"]);
  if (timers.some(({ kind }) => kind === "readiness")) badges.push(["paused", "not ready"]);
  return badges;
}
