// The panel of a challenge: its goals as Trial's checks judge them, its hint, and the way on when it is solved.

import { h, patch } from "../dom.js";
import { rememberSolved } from "../progress.js";

/** What each state of a goal is called. */
const STATES = { met: "met", open: "not met yet", failed: "failed" };

/** The first words of each verdict but that of a solved challenge. */
const HEADINGS = {
  failed: "Not solved.",
  refused: "Not solved yet.",
  endangered: "Careful.",
  waiting: "Keep watching.",
};

/** What the learner can do after a verdict. @type {Record<string, string>} */
const ADVICE = {
  failed: "Drag the time axis back and act differently, or start again.",
  refused: "It takes a further step, or other ones.",
};

export class ChallengePanel {
  /**
   * @param {string} name
   * @param {string} about
   * @param {import("./session.js").Challenge} challenge
   */
  constructor(name, about, challenge) {
    this.name = name;
    this.challenge = challenge;
    this.goals = h("ol", { class: "goals", tabindex: 0, "aria-label": "Goals" });
    this.result = h("div", { role: "status" });
    const { hint, solution, own_lesson: lesson, most_changes: most } = challenge;
    const help = h(
      "p",
      { class: "row" },
      solution && h("button", { type: "button", "data-do": "solution" }, "Watch a solution"),
      lesson && h("a", { href: `../${lesson.name}.html` }, "Read the lesson"),
    );
    const limit =
      most !== null &&
      (most === 1 ? " Changing one switch resets the others." : ` You may change ${most} switches at a time.`);
    this.task = h(
      "section",
      { class: "challenge" },
      h("h2", {}, "Your task"),
      h("p", {}, about, limit),
      h("details", {}, h("summary", {}, "Hint"), h("p", {}, hint), help),
    );
    /** The goals and the verdict, which stay in view. */
    this.standing = [this.goals, this.result];
    this.withdraw(false, "");
  }

  /**
   * Shows a text in place of the verdict.
   * @param {boolean} keepsTicks
   * @param {string} text
   */
  withdraw(keepsTicks, text = "Judging…") {
    if (!keepsTicks) this.showGoals([]);
    patch(this.result, [text && h("p", { class: "verdict" }, text)]);
  }

  /** @param {import("./session.js").Judgement["goals"]} states */
  showGoals(states) {
    const { goals } = this.challenge;
    const item = (/** @type {string} */ goal, /** @type {number} */ index) => {
      const state = states[index] ?? "open";
      const mark = h("i", { role: "img", "aria-label": STATES[state] });
      return h("li", { class: state }, mark, goals.length > 1 && `${index + 1}. `, goal);
    };
    patch(this.goals, goals.map(item));
  }

  /**
   * @param {import("./session.js").Judgement} judgement
   * @param {boolean} isSolution whether the judged session is the solution that the learner has asked for
   */
  show({ goals, verdict, text }, isSolution) {
    this.showGoals(goals);
    if (verdict === "solved") {
      if (!isSolution && this.challenge.number !== null) rememberSolved(this.name);
      patch(this.result, [this.success(isSolution)]);
    } else if (verdict === "untouched" || isSolution) {
      patch(this.result, [isSolution && h("p", { class: "verdict" }, "A solution is playing.")]);
    } else {
      const advice = verdict in ADVICE && h("small", {}, ADVICE[verdict]);
      patch(this.result, [h("p", { class: `verdict ${verdict}` }, h("b", {}, HEADINGS[verdict]), ` ${text}`, advice)]);
    }
  }

  /** @param {boolean} isSolution */
  success(isSolution) {
    const { lesson, next_lesson: next, number } = this.challenge;
    const onwards = next
      ? h("a", { class: "primary", href: `../${next.name}.html` }, "Next lesson")
      : number !== null && h("a", { class: "primary", href: "course.html" }, "Back to the course");
    return h(
      "div",
      { class: "verdict solved" },
      h("div", { class: "row" }, h("strong", {}, isSolution ? "That is one solution." : "Solved."), onwards),
      lesson && h("p", {}, lesson),
    );
  }
}
