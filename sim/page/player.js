// Plays a run. It stays on each row long enough to read it, and shortens the quiet time between two rows.

import { after } from "./run.js";
import { h } from "./dom.js";
import { timeOf } from "./rows.js";
import { TRAVEL } from "./packets.js";

/** @typedef {import("./rows.js").Row} Row */

/** The longest time between two rows on the screen, in milliseconds: normally, and while a countdown runs. */
const LONGEST_GAP = { quiet: 1000, countdown: 4000 };
/** The time between two updates of the page, in milliseconds. */
const FRAME = 50;
const SPEEDS = [0.25, 0.5, 1, 2, 4, 16];

/** Returns how long a row stays selected, in milliseconds. @param {Row} row */
function readingTime({ storyLine }) {
  if (!storyLine) return TRAVEL;
  return ["says", "answers", "violated"].includes(storyLine.kind)
    ? 1000 + 45 * storyLine.text.length
    : 400 + 12 * storyLine.text.length;
}

export class Player {
  /** @param {import("./main.js").Page} page */
  constructor(page) {
    this.page = page;
    /** The pending update, while the run plays. @type {ReturnType<typeof setTimeout> | undefined} */
    this.timer = undefined;
    /** How much longer the selected row stays, in milliseconds. */
    this.stay = 0;
    /** The row at which playing stops. @type {Row | undefined} */
    this.goal = undefined;
    /** The upper limit for `stay`. */
    this.longestStay = Infinity;
    this.button = h(
      "button",
      { type: "button", class: "play", title: "Play or pause (p)", onclick: () => this.toggle() },
      "Play",
    );
    this.speeds = h(
      "select",
      { "aria-label": "Speed" },
      ...SPEEDS.map((speed) => h("option", { value: speed, selected: speed === 1 }, `${speed}×`)),
    );
  }

  get isPlaying() {
    return this.timer !== undefined;
  }

  get speed() {
    return Number(this.speeds.value);
  }

  toggle() {
    const { page } = this;
    if (this.isPlaying) {
      this.pause();
      return;
    }
    if (page.now === page.question) page.answer(page.now);
    else if (page.now === page.rows.at(-1)) page.step(-Infinity);
    this.play();
  }

  /**
   * @param {Row} [goal]
   * @param {number} [longestStay]
   */
  play(goal, longestStay = Infinity) {
    clearTimeout(this.timer);
    [this.goal, this.longestStay, this.stay] = [goal, longestStay, 0];
    this.button.textContent = "Pause";
    let before = performance.now();
    const update = () => {
      const now = performance.now();
      this.timer = setTimeout(update, FRAME);
      // A browser delays the timers of a hidden page. Do not skip that time.
      this.advance(Math.min(now - before, 500) * this.speed);
      before = now;
    };
    this.timer = setTimeout(update, FRAME);
  }

  pause() {
    if (!this.isPlaying) return;
    clearTimeout(this.timer);
    this.timer = this.goal = undefined;
    this.button.textContent = "Play";
    this.page.show();
  }

  /** @param {number} elapsed the milliseconds to play */
  advance(elapsed) {
    const { page } = this;
    const { run, rows, now, event, micros } = page;
    this.stay -= elapsed;
    if (this.stay > 0) return;
    const next = rows[rows.indexOf(now) + 1];
    if (!next) {
      this.pause();
      return;
    }
    const gap = (timeOf(run, next) - timeOf(run, now)) / 1000;
    const longest = after(run.trace.timers, event)?.length ? LONGEST_GAP.countdown : LONGEST_GAP.quiet;
    const time = micros + elapsed * 1000 * Math.max(1, gap / longest);
    if (time < timeOf(run, next)) {
      page.select(now, Math.max(event, run.eventAt(time)), time);
      if (!page.diagram.element.hidden)
        page.diagram.packets.sendRecent(page.context, event, () => Math.max(150, TRAVEL / this.speed));
      return;
    }
    page.select(next);
    this.stay = Math.min(readingTime(next), this.longestStay);
    if (next === this.goal || next === page.question) page.go(next);
  }
}
