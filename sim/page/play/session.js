// What a learner has done to a scenario: the switches that they have changed, and the faults that they have injected.
// A session never changes; each action makes a new one. sim/src/commands/playground/session.rs runs it.

/** A fault, with its time after the file's steps. @typedef {{ after_us: number, step: object }} Move */
/**
 * @typedef {object} Session
 * @property {string} era
 * @property {Record<string, string>} set the switches that differ from the file
 * @property {number} keeps how many of the file's steps run
 * @property {Move[]} moves
 * @property {number} lasts_us how long the run goes on after the file's steps
 * @property {boolean} [is_solution] whether it began as the solution of a challenge, which the learner has asked for
 */
/** @typedef {{ name: string, text: string }} ScenarioFile */
/**
 * A place between the file's steps. If the next step `waits`, a fault can interrupt it.
 * @typedef {{ keeps: number, at_us: number, waits: boolean }} Break
 */
/** @typedef {{ name: string, values: string[], value: string | null, in_file: string | null }} Switch */
/** @typedef {{ at_us: number, text: string, verb: string, nodes: number[], is_repair: boolean }} Action */
/**
 * What Trial reports first about a session.
 * @typedef {{
 *   era: string,
 *   switches: Switch[],
 *   actions: Action[],
 *   breaks: Break[],
 *   window_us: [number, number],
 *   trace: import("../run.js").Trace,
 * }} Picture
 */
/**
 * `fault_us` is the time of the step that `trial why` names for the part.
 * @typedef {import("../run.js").WaitPart & { fault_us: number | null }} Part
 */
/**
 * @typedef {Omit<import("../run.js").Wait, "parts"> & {
 *   waiter: string,
 *   parts: Part[],
 *   periods: [began: number, part: number][],
 * }} ClientWait
 */
/**
 * @typedef {{
 *   kind: "lost" | "failed" | "duplicated" | "repeated" | "skipped",
 *   at_us: number,
 *   partition: string,
 *   name: string | null,
 *   offset: number | null,
 *   count: number,
 *   reason: string,
 *   leader: number | null,
 * }} RecordCost
 */
/** @typedef {{ waits: ClientWait[], records: RecordCost[] }} Costs */
/**
 * @typedef {{
 *   violates: { name: string, text: string }[],
 *   damage: string[],
 *   missed: object[],
 *   goals: ("met" | "open" | "failed")[],
 *   is_solved: boolean,
 * }} Judgement
 */
/** @typedef {{ name: string, title: string }} LessonLink */
/**
 * @typedef {{
 *   goals: string[],
 *   hint: string,
 *   lesson: string | null,
 *   most_changes: number | null,
 *   solution: { era: string | null, set: Record<string, string>, moves: Move[], lasts_us: number } | null,
 *   number: number | null,
 *   own_lesson: LessonLink | null,
 *   next_lesson: LessonLink | null,
 * }} Challenge
 */
/**
 * What a learner may do with a file.
 * @typedef {{
 *   title: string,
 *   about: string,
 *   notes: string[],
 *   era: string,
 *   releases: string[],
 *   faults: string[],
 *   nodes: string[] | null,
 *   keeps: number,
 *   lasts_us: number,
 *   challenge: Challenge | null,
 * }} Opening
 */

/** How far the run reaches beyond a fault, in microseconds. It is extended by as much when the learner gets there. */
export const LOOKAHEAD = 30e6;

/** Returns the session in which nothing was done. @param {Opening} opening @returns {Session} */
export const freshSession = ({ era, keeps, lasts_us: lasts }) => ({ era, set: {}, keeps, moves: [], lasts_us: lasts });

/** Returns the time at which the cluster is prepared, where the time axis begins. @param {Picture} picture */
export const beginOf = ({ breaks }) => breaks[0].at_us;

/** Returns the time at which the file's steps end, from which moves are timed. @param {Picture} picture */
export const originOf = ({ breaks }) => breaks[breaks.length - 1].at_us;

/**
 * Returns the session that ends at a time. If a step of the file cannot be interrupted then, it ends after that step.
 * @param {Session} session
 * @param {Picture} picture
 * @param {number} micros
 * @returns {Session}
 */
export function cutAt(session, { breaks }, micros) {
  const index = Math.max(0, breaks.filter(({ at_us: at }) => at <= micros).length - 1);
  const place = breaks[index].waits ? breaks[index] : breaks[index + 1];
  // A step follows the events that the learner has seen, after a whole number of milliseconds.
  const lasts = Math.max(0, Math.ceil((micros - place.at_us) / 1000) * 1000);
  const moves = place.keeps === session.keeps ? session.moves.filter(({ after_us: at }) => at <= lasts) : [];
  return { ...session, keeps: place.keeps, moves, lasts_us: lasts };
}

/**
 * Returns the session with the steps of a fault at its end, which then runs on.
 * @param {Session} session
 * @param {object[]} steps
 * @returns {Session}
 */
export const withMove = (session, steps) => ({
  ...session,
  moves: [...session.moves, ...steps.map((step) => ({ after_us: session.lasts_us, step }))],
  lasts_us: session.lasts_us + LOOKAHEAD,
});

/**
 * Returns a session as a request has it.
 * @param {ScenarioFile} file
 * @param {Session} session
 */
export function requestOf(file, { era, set, keeps, moves, lasts_us: lasts }) {
  const steps = [];
  let now = 0;
  for (const { after_us: at, step } of [...moves, { after_us: lasts, step: null }]) {
    if (at > now) steps.push({ run_for: `${at - now}us` });
    if (step) steps.push(step);
    now = at;
  }
  const subject = { ...file, era, set: Object.entries(set).map(([name, value]) => `${name}=${value}`) };
  return { subject, keeps, steps };
}

/**
 * Sends a request, and returns its answer.
 * @param {import("./clerk.js").Clerk} clerk
 * @param {object} question
 * @param {(progress: any) => void} [onProgress]
 * @returns {Promise<any>}
 * @throws if Trial reports a problem
 */
export async function answerTo(clerk, question, onProgress) {
  const { answer, problems } = await clerk.ask(question, onProgress);
  if (!problems) return answer;
  const { what, help, line } = problems[0];
  throw new Error([line === undefined ? what : `line ${line}: ${what}`, ...help].join("; "));
}
