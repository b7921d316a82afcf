// How fast the clock of the playground runs. It slows down while a record travels, so that each message can be seen in
// its true order, and it speeds up during a long wait.

import { after } from "../run.js";
import { countdown, countdownOf, dependsOn, runningTimers } from "../countdowns.js";
import { TRAVEL } from "../packets.js";

/**
 * A time during which the clock is slow. `rate` is in virtual microseconds per real millisecond.
 * @typedef {{ from: number, until: number, rate: number }} Episode
 */

/** The rate at which virtual time equals real time. */
export const REAL_TIME = 1000;
/** The rate while nothing is waited for. */
const QUIET_RATE = 1.5 * REAL_TIME;
/** The real time of each message of an episode, in milliseconds. */
const HOP = 330;
/** An episode lasts for this many messages at most: a write, its replication and its acknowledgement, and a read. */
const HOPS = 6;
/** The least virtual time between two episodes, so that a busy producer does not stop the clock. */
const EPISODE_GAP = 900e3;
/** A write that travels for longer than this many microseconds is slow enough already. */
const SLOWEST_WRITE = 50e3;
/** A countdown takes about this many real milliseconds, within the limits of `SPEED_UPS`. */
const COUNTDOWN_TIME = 8000;
const SPEED_UPS = { least: 2, most: 6 };
/** The end of a countdown is shown in real time, for this many microseconds. */
const LAST_MOMENT = 700e3;

/** The kinds of timer whose end changes nothing unless a controller is active. */
const OF_CONTROLLER = ["broker-session", "former-session", "replica-lag"];

/** Finds the episodes of a run. @param {import("../run.js").Run} run */
export function episodesOf(run) {
  /** @type {Episode[]} */
  const episodes = [];
  for (const { kind, sent, ended } of run.messages) {
    if (ended === null) continue;
    const from = run.times[sent];
    const latency = run.times[ended] - from;
    const last = episodes.at(-1);
    if (last && from < last.from + EPISODE_GAP) {
      const belongs =
        ["records", "acknowledgements", "rejections"].includes(kind ?? "") &&
        run.times[ended] <= last.from + HOPS * HOP * last.rate;
      if (belongs) last.until = Math.max(last.until, run.times[ended]);
    } else if (kind === "writes" && latency > 0 && latency <= SLOWEST_WRITE) {
      episodes.push({ from, until: from + latency, rate: latency / HOP });
    }
  }
  return episodes;
}

/** Returns whether the cluster can change a leader or an ISR. @param {import("../run.js").ViewContext} context */
function canChangeMetadata({ run, event }) {
  const controllers = run.ofKind("controller");
  const voters = controllers.length > 0 ? controllers : run.ofKind("zookeeper");
  const running = voters.filter((node) => run.status(node, event) === "up");
  return (
    2 * running.length > voters.length && (controllers.length === 0 || Boolean(after(run.trace.controller, event)))
  );
}

/**
 * Returns the countdown that belongs to a sentence. If the sentence names a part of a wait that a setting decides, that
 * is the timer of this setting, or else the part itself.
 * @param {import("../run.js").ViewContext} context
 * @param {import("./sentence.js").Sentence} sentence
 * @returns {{ ends_us: number, length_us: number, element: HTMLElement } | undefined}
 */
export function countdownFor(context, { period }) {
  const setting = period?.part.setting;
  const timers = runningTimers(context).filter(
    ({ kind }) => !OF_CONTROLLER.includes(kind) || canChangeMetadata(context),
  );
  const backOff = period?.part.cause === "retransmission" && timers.find(({ kind }) => kind === "retransmission");
  const timer = backOff || timers.find((one) => !setting || dependsOn(one, setting.name));
  if (timer) return { ...timer, element: countdownOf(context, timer) };
  // A part that lasts until the run ends has no known end.
  if (!period || !setting || period.until >= context.run.ends || period.until <= context.micros) return undefined;
  const time = { left: period.until - context.micros, length: period.until - period.from };
  return {
    ends_us: period.until,
    length_us: time.length,
    element: countdown("part", time, "until this part of the wait ends", `depends on ${setting.name}=${setting.value}`),
  };
}

/**
 * Returns by which factor a wait passes faster than real time.
 * @param {{ ends_us: number, length_us: number } | undefined} timer its countdown
 * @param {number} micros
 */
export function speedUp(timer, micros) {
  if (!timer) return SPEED_UPS.least;
  if (Math.abs(timer.ends_us - micros) < LAST_MOMENT) return 1;
  return Math.round(Math.min(SPEED_UPS.most, Math.max(SPEED_UPS.least, timer.length_us / REAL_TIME / COUNTDOWN_TIME)));
}

/**
 * Returns the virtual time after some real time, and how long a message that is sent meanwhile takes on the screen.
 * @param {Episode[]} episodes
 * @param {number} micros
 * @param {number} elapsed in real milliseconds
 * @returns {{ micros: number, travel: number }}
 */
export function advanceSlowly(episodes, micros, elapsed) {
  const episode = episodes.find(({ until }) => until > micros);
  if (episode && episode.from <= micros)
    return { micros: Math.min(episode.until, micros + elapsed * episode.rate), travel: HOP };
  const later = micros + elapsed * QUIET_RATE;
  return episode && episode.from <= later ? { micros: episode.from, travel: HOP } : { micros: later, travel: TRAVEL };
}
