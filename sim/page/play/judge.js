// Has Trial's checks judge the run up to the moment that the learner sees, again and again, and shows what they find.

import { h, patch } from "../dom.js";
import { answerTo } from "./session.js";

/** @typedef {import("./session.js").Judgement} Judgement */

/** The least real time between two judgements, in milliseconds. */
const INTERVAL = 500;
/** The pause after a judgement is at least this multiple of its time, so that a long session keeps no core busy. */
const PAUSE_FACTOR = 4;

export class Judge {
  /**
   * @param {import("./clerk.js").Clerk} clerk
   * @param {import("./challenge.js").ChallengePanel | null} challenge
   */
  constructor(clerk, challenge) {
    this.clerk = clerk;
    this.challenge = challenge;
    this.element = h("div");
    /** Counts the learner's attempts. The judgement of an earlier one is dropped. */
    this.attempt = 0;
    /** The request that was judged last. */
    this.judged = "";
  }

  beginAttempt() {
    this.attempt++;
    this.judged = "";
    this.challenge?.reset();
    patch(this.element, []);
  }

  /**
   * Never returns.
   * @param {() => { request: object, isSolution: boolean }} shown returns the session up to the shown moment
   */
  async keepJudging(shown) {
    for (;;) {
      const began = performance.now();
      const { attempt } = this;
      const { request, isSolution } = shown();
      if (JSON.stringify(request) !== this.judged) {
        /** @type {Judgement | null} */
        const judgement = await answerTo(this.clerk, { do: "judge", session: request }).catch(() => null);
        if (attempt !== this.attempt) continue;
        this.judged = judgement ? JSON.stringify(request) : "";
        this.challenge?.show(judgement, isSolution);
        patch(
          this.element,
          judgement
            ? findingsOf(judgement)
            : [h("p", { class: "finding" }, "This moment is not judged, because Trial has not answered.")],
        );
      }
      await new Promise((resolve) =>
        setTimeout(resolve, Math.max(INTERVAL, PAUSE_FACTOR * (performance.now() - began))),
      );
    }
  }
}

/** Renders what the cards do not say. @param {Judgement} judgement */
function findingsOf({ violates, damage, missed }) {
  const violations = violates.map(({ name, text }) => h("li", {}, text, " ", h("small", {}, name)));
  return [
    violations.length > 0 &&
      h("div", { class: "finding" }, h("b", { class: "bad" }, "Trial's checks have found"), h("ul", {}, ...violations)),
    damage.length > 0 && h("p", { class: "finding" }, `Also seen in this run: ${damage.join("; ")}.`),
    ...missed.map((step) =>
      h(
        "p",
        { class: "finding" },
        `This step is impossible in this run, or its condition stays false: \`${JSON.stringify(step)}\``,
      ),
    ),
  ];
}
