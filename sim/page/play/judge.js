// Has Trial judge the attempt at a challenge, again and again, at the moment that the learner sees.

import { messageOf } from "./files.js";
import { answerTo, attemptOf, requestOf } from "./session.js";

/** @typedef {import("./session.js").Session} Session */

/** The least real time between two judgements, in milliseconds. */
const INTERVAL = 400;
/** The pause after a judgement is at least this multiple of its time, so that a long session keeps no core busy. */
const PAUSE_FACTOR = 2;

export class Judge {
  /**
   * @param {import("./clerk.js").Clerk} clerk
   * @param {import("./session.js").ScenarioFile} file
   * @param {import("./challenge.js").ChallengePanel} panel
   */
  constructor(clerk, file, panel) {
    this.clerk = clerk;
    this.file = file;
    this.panel = panel;
    /** Counts the learner's actions and jumps in time. A judgement from before one is dropped. */
    this.changes = 0;
    /** The request that was judged last. */
    this.judged = "";
    /** What Trial has found out about the future of an attempt. @type {{ attempt: string, outlook: object | null }} */
    this.known = { attempt: "", outlook: null };
    /** Ends the pause between two judgements. */
    this.wake = () => {};
  }

  /**
   * Withdraws the verdict, because the page shows something else now.
   * @param {boolean} hasSamePast whether the ticks are still true
   */
  onChange(hasSamePast) {
    this.changes++;
    this.judged = "";
    this.panel.withdraw(hasSamePast);
    this.wake();
  }

  /** Never returns. @param {() => Session} shown returns the session up to the shown moment */
  async keepJudging(shown) {
    for (;;) {
      const began = performance.now();
      const { changes } = this;
      await this.judge(shown());
      if (changes !== this.changes) continue;
      await new Promise((resolve) => {
        this.wake = () => resolve(null);
        setTimeout(resolve, Math.max(INTERVAL, PAUSE_FACTOR * (performance.now() - began)));
      });
    }
  }

  /** @param {Session} session */
  async judge(session) {
    const { changes } = this;
    const attempt = attemptOf(session);
    const request = requestOf(this.file, session);
    if (JSON.stringify(request) === this.judged) return;
    try {
      const outlook = this.known.attempt === attempt ? this.known.outlook : null;
      /** @type {import("./session.js").Judgement} */
      const judgement = await answerTo(this.clerk, { do: "judge", session: request, outlook });
      this.known = { attempt, outlook: judgement.outlook };
      if (changes !== this.changes) return;
      this.judged = JSON.stringify(request);
      this.panel.show(judgement, session.is_solution ?? false);
    } catch (error) {
      if (changes === this.changes) this.panel.withdraw(false, `Not judged: ${messageOf(error)}`);
    }
  }
}
