// Has Trial run the session without each of its faults, and knows which costs need which fault.

import { Clerk, Stopped } from "./clerk.js";
import { messageOf } from "./files.js";
import { answerTo } from "./session.js";

/**
 * A cost that needs a step from a time on. For a wait, `without_us` is its length without the step, if it is notable.
 * @typedef {{ id: string, from_us: number, without_us?: number | null }} Need
 */
/**
 * How the run without a step differs, as far as `until_us`. sim/src/commands/playground/needs.rs describes the fields.
 * @typedef {{
 *   step: number,
 *   until_us: number,
 *   needs: Need[],
 *   with?: string[],
 *   without?: string | null,
 *   problem?: string,
 * }} Difference
 */

export class Needs {
  /** @param {() => void} onChange */
  constructor(onChange) {
    this.onChange = onChange;
    this.clerk = new Clerk();
    /** The differences of the shown attempt, by step. @type {Map<number, Difference>} */
    this.differences = new Map();
    /** What an earlier attempt with the same past has found, until that is checked again. @type {Map<number, Need[]>} */
    this.earlier = new Map();
    /** Why the runs have failed, if they have. */
    this.problem = "";
    /** The session to ask about next. @type {object | null} */
    this.wanted = null;
    /** The session that was last to be checked, as text. */
    this.latest = "";
    this.isAsking = false;
    /** Counts the attempts. An answer about an earlier one is dropped. */
    this.attempt = 0;
  }

  /** Returns the costs that are known to need a step. @param {number} step */
  of(step) {
    return this.differences.get(step)?.needs ?? this.earlier.get(step) ?? [];
  }

  /**
   * Begins another attempt.
   * @param {number[]} steps the steps that it has in common with the previous one
   * @param {number} until the time until which both have the same run
   */
  beginAttempt(steps, until) {
    this.earlier = new Map(steps.map((step) => [step, this.of(step).filter(({ from_us: from }) => from <= until)]));
    this.differences.clear();
    this.problem = "";
    this.wanted = null;
    this.latest = "";
    this.attempt++;
    if (this.isAsking) this.clerk.stop("the learner has acted");
  }

  /** Checks a session as soon as the previous check has ended. @param {object} session as a request has it */
  async check(session) {
    if (JSON.stringify(session) === this.latest) return;
    this.latest = JSON.stringify(session);
    this.wanted = session;
    if (this.isAsking) return;
    this.isAsking = true;
    while (this.wanted) {
      const { wanted, attempt } = this;
      this.wanted = null;
      const onDifference = (/** @type {Difference} */ difference) => {
        if (attempt !== this.attempt) return;
        this.differences.set(difference.step, difference);
        this.onChange();
      };
      await answerTo(this.clerk, { do: "needs", session: wanted }, onDifference).catch((error) => {
        if (attempt === this.attempt && !(error instanceof Stopped)) this.problem = messageOf(error);
      });
    }
    this.isAsking = false;
    this.onChange();
  }
}
