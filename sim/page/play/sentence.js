// Chooses the one sentence that says what is happening, or what everyone is waiting for.

import { after } from "../run.js";
import { few, grouped } from "../dom.js";
import { impairmentsAt } from "../network.js";
import { countOf } from "./cards.js";
import { IN_FLIGHT, periodsOf } from "./session.js";

/** @typedef {import("./session.js").ClientWait} ClientWait */
/** @typedef {import("./session.js").RecordCost} RecordCost */
/**
 * A sentence tells a change, a wait or only the state. For a wait of a client, `period` is the part that it names.
 * @typedef {{
 *   text: string,
 *   kind: "news" | "wait" | "state",
 *   period?: { from: number, until: number, part: import("../run.js").WaitPart },
 * }} Sentence
 */

/** A change is told for this many virtual microseconds. */
const NEWS_LASTS = 1.5e6;
/** Changes within this many microseconds belong together. */
const TOGETHER = 200e3;
/** A part of a wait that is shorter than this many microseconds passes before it can be read. */
const SHORTEST_PART = 300e3;
/** A reader counts as repeating its work for this many microseconds after it has processed a record again. */
const REPEATING = 3e6;

/**
 * Of changes with the same rank, this prefers the one of the partition that the page explains.
 * @param {import("./news.js").News[]} news
 * @param {import("../run.js").ViewContext} context
 */
function latestNews(news, { micros, partition }) {
  const weight = (/** @type {import("./news.js").News} */ one) =>
    2 * one.rank + Number(one.partition === partition?.name);
  const recent = news.filter(({ at }) => at <= micros && at > micros - NEWS_LASTS);
  const together = recent.filter(({ at }) => at > recent[recent.length - 1].at - TOGETHER);
  return together.reverse().sort((one, other) => weight(other) - weight(one))[0]?.text;
}

/**
 * Describes a wait that is in progress. It prefers one that began with the latest fault, then that of a producer, then
 * that of the partition which the page explains, and then the longest.
 * @param {ClientWait[]} waits
 * @param {number} since the time of the latest fault
 * @param {import("../run.js").ViewContext} context
 * @returns {Sentence | undefined}
 */
function currentWait(waits, since, { micros, partition }) {
  const weight = (/** @type {ClientWait} */ wait) =>
    (wait.began_us + IN_FLIGHT >= since ? 4 : 0) +
    (wait.kind === "write-wait" ? 2 : 0) +
    Number(wait.partition === partition?.name);
  const running = waits.filter(({ began_us: began, lasted_us: lasted }) => began <= micros && micros < began + lasted);
  const wait = running.sort((one, other) => weight(other) - weight(one) || other.lasted_us - one.lasted_us)[0];
  if (!wait) return undefined;
  const readable = periodsOf(wait).filter(({ from, until }) => until - from >= SHORTEST_PART);
  const period =
    readable.filter(({ from }) => from <= micros).at(-1) ?? periodsOf(wait).find(({ until }) => until > micros);
  const subject =
    wait.kind === "write-wait"
      ? `Writes to ${wait.partition} wait`
      : `Records of ${wait.partition} wait for ${wait.waiter}`;
  return { text: period ? `${subject}: ${period.part.text}.` : `${subject}.`, kind: "wait", period };
}

/** @param {string[]} names */
const listed = (names) => (names.length > 3 ? few(names) : new Intl.ListFormat("en").format(names));

/**
 * Describes the running brokers that have a role in none of their partitions.
 * @param {import("../run.js").ViewContext} context
 */
function startingBrokers({ run, event }) {
  const assigned = run.trace.partitions.flatMap(({ agreed, replicas }) =>
    replicas.filter(({ node }) => after(agreed, event)?.assigned.includes(node)),
  );
  const hasRestarted = (/** @type {number} */ node) =>
    run.trace.nodes[node].life.some(([at, status]) => at <= event && status === "down");
  const starting = [...grouped(assigned, ({ node }) => node)].filter(
    ([node, own]) => hasRestarted(node) && own.every((replica) => run.part(replica, event).part === "neither"),
  );
  const names = starting.map(([node]) => run.name(node));
  return (
    names.length > 0 &&
    `${listed(names)} ${names.length === 1 ? "has started, and waits" : "have started, and wait"} to be accepted by the controller.`
  );
}

/**
 * Describes a group that repeats its work, or that has no stable assignment.
 * @param {import("../run.js").ViewContext} context
 * @param {RecordCost[]} records
 */
function troubledGroup({ run, event, micros }, records) {
  const repeated = records.find(
    ({ kind, at_us: at }) => kind === "repeated" && at <= micros && at > micros - REPEATING,
  );
  if (repeated) return `Records of ${repeated.partition} are processed again: ${repeated.reason}.`;
  const rebalancing = run.trace.groups.find(({ state }) => after(state, event)?.state === "PreparingRebalance");
  return rebalancing && `Group ${rebalancing.name} is rebalancing: its coordinator waits for the members to join.`;
}

/**
 * Describes the state of the cluster.
 * @param {import("../run.js").ViewContext} context
 * @param {RecordCost[]} records
 */
function stateOfCluster({ run, event, micros }, records) {
  const { nodes, partitions, cuts } = run.trace;
  const sentences = [];
  for (const status of ["down", "paused"]) {
    const names = nodes
      .filter(({ kind, life }) => kind !== "operator" && after(life, 0) !== "down" && after(life, event) === status)
      .map(({ name }) => name);
    if (names.length > 0) sentences.push(`${listed(names)} ${names.length === 1 ? "is" : "are"} ${status}`);
  }
  if (after(cuts, event)?.length) sentences.push("the network is cut");
  const impairments = impairmentsAt(run, event);
  if (impairments.some(({ listener }) => listener)) sentences.push("a listener is blocked");
  if (impairments.some(({ kind }) => kind === "loss")) sentences.push("a link loses packets");
  const existing = partitions.filter(({ agreed }) => after(agreed, event));
  const leaderless = existing.filter((partition) => run.leader(partition, event) === null).map(({ name }) => name);
  const isFull = existing.every(
    ({ agreed }) => after(agreed, event)?.isr.length === after(agreed, event)?.assigned.length,
  );
  const lost = countOf(records.filter(({ kind, at_us: at }) => kind === "lost" && at <= micros));
  if (lost > 0) sentences.push(`${lost} ${lost === 1 ? "record is" : "records are"} lost`);
  if (leaderless.length > 0) sentences.push(`no leader is running for ${listed(leaderless)}`);
  else if (sentences.length > 0) sentences.push("every partition has a running leader");
  else
    return isFull
      ? "Every partition has a leader, and all its replicas are in sync."
      : "Every partition has a leader, but some replicas are not in sync.";
  const last = sentences.pop();
  const text = sentences.length > 0 ? `${sentences.join(", ")}, and ${last}.` : `${last}.`;
  return text.replace(/^(the|no) /, (word) => word[0].toUpperCase() + word.slice(1));
}

/**
 * Returns the sentence for a moment.
 * @param {import("../run.js").ViewContext} context
 * @param {{
 *   news: import("./news.js").News[],
 *   costs: import("./session.js").Costs | null,
 *   actions: import("./session.js").Action[],
 * }} history
 * @returns {Sentence}
 */
export function sentenceAt(context, { news, costs, actions }) {
  const { micros } = context;
  const change = latestNews(news, context);
  if (change) return { text: change, kind: "news" };
  const wait = currentWait(
    costs?.waits ?? [],
    actions.filter(({ at_us: at }) => at <= micros).at(-1)?.at_us ?? 0,
    context,
  );
  if (wait) return wait;
  const text = startingBrokers(context) || troubledGroup(context, costs?.records ?? []);
  return text ? { text, kind: "wait" } : { text: stateOfCluster(context, costs?.records ?? []), kind: "state" };
}
