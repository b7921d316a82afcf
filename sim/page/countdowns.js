// Countdowns of the timers that the cluster is waiting for.

import { after } from "./run.js";
import { h } from "./dom.js";

/** @typedef {import("./run.js").Trace["timers"][0][1][0]} Timer */

/** The number of countdowns that are shown. */
const COUNTDOWNS = 3;

/**
 * For each kind of timer: its setting or what else decides its length, and what happens when it expires.
 * @type {Record<string, [string, (node: string, about: string) => string]>}
 */
const TIMERS = {
  "broker-session": ["broker.session.timeout.ms", (node, about) => `${node} can fence ${about}, ending its session`],
  "former-session": [
    "broker.session.timeout.ms",
    (_, about) => `the former session of ${about} ends, so that it can register`,
  ],
  "zookeeper-session": ["zookeeper.session.timeout.ms", (_, about) => `the session of ${about} expires`],
  "quorum-fetch": ["controller.quorum.fetch.timeout.ms", (node, about) => `${node} stops following ${about}`],
  "replica-lag": ["replica.lag.time.max.ms", (node, about) => `${node} can remove ${about} from the ISR`],
  poll: ["max.poll.interval.ms", (node) => `the poll timeout of ${node} expires`],
  "member-session": ["session.timeout.ms", (_, about) => `${about} is removed from its group`],
  rebalance: [
    "the group's longest max.poll.interval.ms",
    (_, about) => `group ${about} stops waiting for members to rejoin`,
  ],
  "initial-rebalance": ["group.initial.rebalance.delay.ms", (_, about) => `group ${about} checks for further members`],
  transaction: ["transaction.timeout.ms", (node, about) => `${node} can abort the transaction of ${about}`],
  retransmission: ["TCP's backoff", (node, about) => `${node} retransmits to ${about}`],
  readiness: ["ready_after", (node) => `clients can reach ${node}`],
  "dns-delay": ["network.dns.delay", (node) => `DNS has the new address of ${node}`],
  "dns-outage": ["dns_outage", () => "DNS answers again"],
};

/** Why a timer takes longer than its setting. @type {Record<string, string>} */
const TIMER_NOTES = {
  "broker-session": "; checked periodically, and needs a majority of the voters",
  "zookeeper-session": "; rounded up to ZooKeeper's next tick",
  "replica-lag": "; checked twice in that time",
  transaction: "; checked periodically",
};

/**
 * Returns the timers that run at the selected moment, the one that ends first at the front.
 * @param {import("./run.js").ViewContext} context
 */
export function runningTimers({ run, event }) {
  const timers = after(run.trace.timers, event) ?? [];
  // Several nodes can wait for the same thing. The timer that ends first stands for the others.
  return timers.filter(
    (timer, index) =>
      timer.kind in TIMERS &&
      timers.findIndex(({ kind, about }) => kind === timer.kind && about === timer.about) === index,
  );
}

/** Returns whether a setting decides the length of a timer. @param {Timer} timer @param {string} setting */
export const dependsOn = ({ kind }, setting) => TIMERS[kind][0].split(" ").includes(setting);

/**
 * Renders a countdown.
 * @param {string} kind
 * @param {{ left: number, length: number }} time in microseconds; `left` is negative if the countdown is overdue
 * @param {string} text
 * @param {import("./dom.js").Child[]} notes
 */
export function countdown(kind, { left, length }, text, ...notes) {
  const seconds = left > 0 ? (Math.ceil(left / 1e5) / 10).toFixed(1) : `+${(-left / 1e6).toFixed(1)}`;
  const share = Math.max(0, Math.min(100, (left / length) * 100));
  return h(
    "div",
    { class: "countdown", role: "timer", "data-timer": kind, style: `--left:${share.toFixed(1)}%` },
    h("b", {}, `${seconds} s`),
    h("span", {}, text, h("small", {}, ...notes)),
  );
}

/** @param {import("./run.js").ViewContext} context @param {Timer} timer */
export function countdownOf({ run, micros }, { kind, node, about, ends_us: ends, length_us: length }) {
  const [setting, outcome] = TIMERS[kind];
  const left = ends - micros;
  const text = `${left > 0 ? "until" : "overdue:"} ${outcome(run.name(node), about)}`;
  return countdown(
    kind,
    { left, length },
    text,
    `${setting} = ${length / 1e6} s`,
    (left <= 0 || left > length) && TIMER_NOTES[kind],
  );
}

/** @param {import("./run.js").ViewContext} context */
export function countdowns(context) {
  const timers = runningTimers(context);
  const drawn = timers.slice(0, COUNTDOWNS).map((timer) => countdownOf(context, timer));
  return [...drawn, timers.length > COUNTDOWNS && h("small", {}, `and ${timers.length - COUNTDOWNS} more timers`)];
}
