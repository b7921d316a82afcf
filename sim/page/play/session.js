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
 * @property {boolean} [is_solution] whether it is the solution of a challenge, which the learner has asked for
 * @property {{ era: string, set: Record<string, string>, changed: string }} [before]
 *   the switches with which it is compared, and the name of the one that was changed last
 */
/** @typedef {{ name: string, text: string }} ScenarioFile */
/**
 * A place between the file's steps. If the next step `waits`, a fault can interrupt it.
 * @typedef {{ keeps: number, at_us: number, waits: boolean }} Break
 */
/** @typedef {{ name: string, values: string[], value: string | null, in_file: string | null }} Switch */
/** @typedef {{ step: number, at_us: number, text: string, verb: string, nodes: number[] }} Action */
/**
 * What Trial reports first about a session.
 * @typedef {{
 *   era: string,
 *   switches: Switch[],
 *   actions: Action[],
 *   breaks: Break[],
 *   window_us: [number, number],
 *   missed: string[],
 *   trace: import("../run.js").Trace,
 * }} Picture
 */
/**
 * A cost has the `steps` that `trial why` traces it back to, each with the time from which that holds.
 * @typedef {{ id: string, steps: { step: number, from_us: number }[] }} Cost
 */
/**
 * @typedef {Cost & import("../run.js").Wait & {
 *   waiter: string,
 *   periods: [began: number, part: number][],
 * }} ClientWait
 */
/**
 * @typedef {Cost & {
 *   kind: "lost" | "failed" | "duplicated" | "repeated" | "skipped",
 *   at_us: number,
 *   partition: string,
 *   name: string | null,
 *   offset: number | null,
 *   count: number,
 *   reason: string,
 * }} RecordCost
 */
/** @typedef {Cost & { text: string, is_violation: boolean, at_us: number }} FailureCost */
/**
 * @typedef {{ waits: ClientWait[], records: RecordCost[], failures: FailureCost[], last_send_us: number | null }} Costs
 */
/**
 * @typedef {{
 *   goals: ("met" | "open" | "failed")[],
 *   verdict: "untouched" | "solved" | "failed" | "endangered" | "waiting" | "refused",
 *   text: string,
 *   outlook: object | null,
 * }} Judgement
 */
/** @typedef {{ name: string, title: string }} LessonLink */
/**
 * @typedef {{
 *   goals: string[],
 *   hint: string,
 *   lesson: string | null,
 *   most_changes: number | null,
 *   new_addresses: boolean,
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
 *   longest_us: number,
 *   challenge: Challenge | null,
 * }} Opening
 */

/** The name under which the release is a switch. */
export const RELEASE = "Kafka release";

/** How far the run reaches beyond a fault, in microseconds. It is extended by as much when the learner gets there. */
export const LOOKAHEAD = 30e6;

/** A request that was on its way for at most this many microseconds when a fault struck belongs to that fault. */
export const IN_FLIGHT = 100e3;

/** Returns the periods of a wait, each with its part. @param {ClientWait} wait */
export function periodsOf({ periods, parts, began_us: began, lasted_us: lasted }) {
  return periods.map(([from, part], index) => ({
    from,
    until: periods[index + 1]?.[0] ?? began + lasted,
    part: parts[part],
  }));
}

/** Returns what two sessions have in common if they differ only in their length. @param {Session} session */
export const attemptOf = ({ era, set, keeps, moves }) => JSON.stringify([era, set, keeps, moves]);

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
  is_solution: undefined,
});

/**
 * Returns the session with another value of a switch.
 * @param {Session} session
 * @param {{ name: string, value: string, isAsInFile: boolean }} change
 * @returns {Session}
 */
export function withSwitch(session, { name, value, isAsInFile }) {
  const set = { ...session.set, [name]: value };
  if (name === RELEASE || isAsInFile) delete set[name];
  const next = { ...session, era: name === RELEASE ? value : session.era, set, is_solution: undefined };
  // The arrow keys pass through the values of a list. The comparison is with the value at which that began.
  const { before } = session;
  const continues = before?.changed === name && attemptOf({ ...next, ...before }) !== attemptOf(next);
  return { ...next, before: continues ? before : { era: session.era, set: session.set, changed: name } };
}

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
