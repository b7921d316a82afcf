// The panel of a challenge: its goals as Trial's checks judge them, its hint, and the way on when it is solved.

import { h, patch } from "../dom.js";

/** The key under which the browser stores the names of the solved challenges. */
const SOLVED = "trial-solved-challenges";

/** What each state of a goal is called. */
const STATES = { met: "met", open: "not met yet", failed: "failed" };

/** Returns the names of the challenges that were solved in this browser. @returns {string[]} */
export function solvedChallenges() {
  try {
    return JSON.parse(localStorage.getItem(SOLVED) ?? "[]");
  } catch {
    // The browser's settings can forbid storage.
    return [];
  }
}

/** @param {string} name */
function rememberSolved(name) {
  try {
    localStorage.setItem(SOLVED, JSON.stringify([...new Set([...solvedChallenges(), name])]));
  } catch {
    // Only the mark in the table of contents is missing then.
  }
}

export class ChallengePanel {
  /**
   * @param {string} name
   * @param {string} about
   * @param {import("./session.js").Challenge} challenge
   */
  constructor(name, about, challenge) {
    this.name = name;
    this.challenge = challenge;
    /**
     * Who has solved the challenge. That lasts while the learner tries its switches.
     * @type {"learner" | "solution" | null}
     */
    this.solvedBy = null;
    this.goals = h("ul", { class: "goals" });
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
    this.element = h(
      "section",
      { class: "challenge" },
      h("h2", {}, "Your goal"),
      h("p", {}, about, limit),
      this.goals,
      this.result,
      h("details", {}, h("summary", {}, "Hint"), h("p", {}, hint), help),
    );
    this.show(null);
  }

  /** Begins a new attempt. */
  reset() {
    this.solvedBy = null;
    this.show(null);
  }

  /**
   * @param {import("./session.js").Judgement | null} judgement
   * @param {boolean} isSolution whether the judged session is the solution that the learner has asked for
   */
  show(judgement, isSolution = false) {
    if (judgement?.is_solved && !this.solvedBy) {
      this.solvedBy = isSolution ? "solution" : "learner";
      if (!isSolution) rememberSolved(this.name);
    }
    const states = this.challenge.goals.map((_, index) =>
      this.solvedBy ? "met" : (judgement?.goals[index] ?? "open"),
    );
    patch(
      this.goals,
      this.challenge.goals.map((goal, index) =>
        h("li", { class: states[index] }, h("i", { role: "img", "aria-label": STATES[states[index]] }), goal),
      ),
    );
    patch(this.result, [this.resultOf(states)]);
  }

  /** @param {string[]} states */
  resultOf(states) {
    const { lesson, next_lesson: next, number } = this.challenge;
    if (this.solvedBy) {
      const onwards = next
        ? h("a", { class: "primary", href: `../${next.name}.html` }, "Next lesson")
        : number !== null && h("a", { class: "primary", href: "course.html" }, "Back to the course");
      return h(
        "div",
        { class: "solved" },
        h("strong", {}, this.solvedBy === "solution" ? "That is one solution." : "Solved."),
        lesson && h("p", {}, lesson),
        onwards,
      );
    }
    if (states.includes("failed"))
      return h(
        "p",
        { class: "bad" },
        "A goal has failed. Start again, or drag the time axis back and do something else there: that replaces your later steps.",
      );
    return (
      states.every((state) => state === "met") &&
      h("p", {}, "All goals are met now, but one of them will not stay so for 30 s.")
    );
  }
}
