// Chooses the one sentence that says what is happening, or what everyone is waiting for.

import { after } from "../run.js";
import { few, grouped } from "../dom.js";

/** @typedef {import("./session.js").ClientWait} ClientWait */

/** A change is told for this many virtual microseconds. */
const NEWS_LASTS = 1.5e6;
/** Changes within this many microseconds belong together. */
const TOGETHER = 200e3;
/** A part of a wait that is shorter than this many microseconds passes before it can be read. */
const SHORTEST_PART = 300e3;

/** @param {import("./news.js").News[]} news @param {number} micros */
function latestNews(news, micros) {
  const recent = news.filter(({ at }) => at <= micros && at > micros - NEWS_LASTS);
  const together = recent.filter(({ at }) => at > recent[recent.length - 1].at - TOGETHER);
  return together.reverse().sort((one, other) => other.rank - one.rank)[0]?.text;
}

/**
 * Returns the periods of a wait, each with its part.
 * @param {ClientWait} wait
 */
export function periodsOf({ periods, parts, began_us: began, lasted_us: lasted }) {
  return periods.map(([from, part], index) => ({ from, until: periods[index + 1]?.[0] ?? began + lasted, part: parts[part] }));
}

/**
 * Describes a wait that is in progress. It prefers one that began after the latest fault, and then that of a producer.
 * @param {ClientWait[]} waits
 * @param {number} since the time of the latest fault
 * @param {number} micros
 */
function currentWait(waits, since, micros) {
  const weight = (/** @type {ClientWait} */ wait) => (wait.began_us >= since ? 2 : 0) + (wait.kind === "write-wait" ? 1 : 0);
  const running = waits.filter(({ began_us: began, lasted_us: lasted }) => began <= micros && micros < began + lasted);
  const wait = running.sort((one, other) => weight(other) - weight(one))[0];
  if (!wait) return undefined;
  const readable = periodsOf(wait).filter(({ from, until }) => until - from >= SHORTEST_PART);
  const period = readable.filter(({ from }) => from <= micros).at(-1) ?? periodsOf(wait).find(({ until }) => until > micros);
  const subject = wait.waiter.replace(/^group /, "Group ");
  return period ? `${subject} is waiting: ${period.part.text}.` : `${subject} is waiting for ${wait.partition}.`;
}

/** @param {string[]} names */
const listed = (names) => (names.length > 3 ? few(names) : new Intl.ListFormat("en").format(names));

/** Describes the running brokers that have a role in none of their partitions. @param {import("../run.js").ViewContext} context */
function startingBrokers({ run, event }) {
  const assigned = run.trace.partitions.flatMap(({ agreed, replicas }) => replicas.filter(({ node }) => after(agreed, event)?.assigned.includes(node)));
  const hasRestarted = (/** @type {number} */ node) => run.trace.nodes[node].life.some(([at, status]) => at <= event && status === "down");
  const starting = [...grouped(assigned, ({ node }) => node)].filter(([node, own]) => hasRestarted(node) && own.every((replica) => run.part(replica, event).part === "neither"));
  const names = starting.map(([node]) => run.name(node));
  return names.length > 0 && `${listed(names)} ${names.length === 1 ? "has started, and waits" : "have started, and wait"} for a role from the controller.`;
}

/** Describes the state of the cluster. @param {import("../run.js").ViewContext} context */
function stateOfCluster({ run, event }) {
  const { nodes, partitions, cuts } = run.trace;
  const sentences = [];
  for (const status of ["down", "paused"]) {
    const names = nodes.filter(({ kind, life }) => kind !== "operator" && after(life, 0) !== "down" && after(life, event) === status).map(({ name }) => name);
    if (names.length > 0) sentences.push(`${listed(names)} ${names.length === 1 ? "is" : "are"} ${status}`);
  }
  if (after(cuts, event)?.length) sentences.push("the network is cut");
  const existing = partitions.filter(({ agreed }) => after(agreed, event));
  const leaderless = existing.filter((partition) => run.leader(partition, event) === null).map(({ name }) => name);
  const isFull = existing.every(({ agreed }) => after(agreed, event)?.isr.length === after(agreed, event)?.assigned.length);
  if (leaderless.length > 0) sentences.push(`no leader is running for ${listed(leaderless)}`);
  else if (sentences.length > 0) sentences.push("every partition has a running leader");
  else return isFull ? "Every partition has a leader, and all its replicas are in sync." : "Every partition has a leader, but some replicas are not in sync.";
  const last = sentences.pop();
  const text = sentences.length > 0 ? `${sentences.join(", ")}, and ${last}.` : `${last}.`;
  return text.replace(/^(the|no) /, (word) => word[0].toUpperCase() + word.slice(1));
}

/**
 * Returns the sentence for a moment, and whether it tells a change, a wait or only the state.
 * @param {import("../run.js").ViewContext} context
 * @param {{ news: import("./news.js").News[], waits: ClientWait[], actions: import("./session.js").Action[] }} history
 * @returns {{ text: string, kind: "news" | "wait" | "state" }}
 */
export function sentenceAt(context, { news, waits, actions }) {
  const { micros } = context;
  const change = latestNews(news, micros);
  if (change) return { text: change, kind: "news" };
  const wait = currentWait(waits, actions.filter(({ at_us: at }) => at <= micros).at(-1)?.at_us ?? 0, micros);
  const text = wait ?? startingBrokers(context);
  return text ? { text, kind: "wait" } : { text: stateOfCluster(context), kind: "state" };
}
