// Presents a run as slides. Each `say`, `ask` and `answer` step is one slide, and the events between two slides are
// played.

import { h, patch, prefersReducedMotion } from "./dom.js";
import { isRemark } from "./lesson.js";
import { TRAVEL } from "./packets.js";
import { rememberSlide } from "./progress.js";

/** The rows between two slides stay on the screen for at most this many milliseconds in total. */
const TRANSITION = 6000;

/** The key in a page's address that stands for its last slide. */
export const LAST_SLIDE = "last";

export class Slides {
  /** @param {import("./main.js").Page} page */
  constructor(page) {
    this.page = page;
    this.rows = page.all.filter(isRemark);
    this.back = h("button", { type: "button", onclick: () => this.turn(-1) }, "Back");
    this.next = h("button", { type: "button", class: "play", onclick: () => this.turn(1) }, "Next");
    this.counter = h("span", { class: "counter" });
    this.task = h("p", { class: "challenge" });
    this.tour = page.run.trace.tour;
    this.element = h(
      "nav",
      { class: "slides", "aria-label": "Slides" },
      this.back,
      this.next,
      this.counter,
      this.contents(),
      this.task,
    );
  }

  /** Returns the address of a lesson of the tour, if there is one with this index. @param {number} index */
  lessonAddress(index) {
    const lesson = this.tour?.lessons[index];
    if (!lesson) return undefined;
    return this.tour?.is_served ? `../${lesson.name}.html` : `#lesson=${index + 1}`;
  }

  /** The address that follows the last slide: the lesson's challenge, or the next lesson if nothing runs challenges. */
  get following() {
    const { tour } = this;
    if (!tour) return undefined;
    return tour.is_served
      ? `../play/#open=${tour.lessons[tour.index].challenge.name}`
      : this.lessonAddress(tour.index + 1);
  }

  /** The address of the last slide of the previous lesson. */
  get preceding() {
    const address = this.lessonAddress((this.tour?.index ?? 0) - 1);
    return address && `${address}${this.tour?.is_served ? "#" : "&"}${LAST_SLIDE}`;
  }

  /** Renders the table of contents of the tour. */
  contents() {
    const { tour } = this;
    if (!tour) return null;
    const entries = tour.lessons.map(({ title }, index) =>
      h("li", {}, h("a", { href: this.lessonAddress(index), "aria-current": index === tour.index && "page" }, title)),
    );
    const course =
      tour.is_served &&
      h("li", { style: "display:block" }, h("a", { href: "../play/course.html" }, "All lessons and challenges"));
    return h("details", { class: "contents" }, h("summary", {}, "Contents"), h("ol", {}, ...entries, course));
  }

  /** Names the lesson's challenge, on its last slide. */
  challenge() {
    const { tour } = this;
    if (!tour || this.page.now !== this.rows.at(-1)) return [];
    const { name, title } = tour.lessons[tour.index].challenge;
    return [h("b", {}, "Your turn: "), `${title}. `, !tour.is_served && `Run \`trial play ${name}\`.`];
  }

  /** The index of the last slide at or before the selected row. */
  get index() {
    const { all, now } = this.page;
    return this.rows.filter((row) => all.indexOf(row) <= all.indexOf(now)).length - 1;
  }

  /** The index of the slide that is shown, or of the next one while the events before it are played. */
  get upcoming() {
    return this.index + Number(this.page.now !== this.rows[this.index]);
  }

  /** @param {1 | -1} by */
  turn(by) {
    const { page, index } = this;
    const isBetween = page.now !== this.rows[index];
    const target = this.rows[by < 0 && isBetween ? index : index + by];
    if (!target) {
      const address = by > 0 ? this.following : this.preceding;
      if (address) location.assign(address);
      return;
    }
    page.reveal(target);
    page.keepInAddress(target);
    if (by < 0 || page.player.isPlaying || prefersReducedMotion() || target.event === page.event) page.go(target);
    else
      page.player.play(
        target,
        Math.min(TRAVEL, TRANSITION / (page.rows.indexOf(target) - page.rows.indexOf(page.now))),
      );
  }

  show() {
    const { index, page, tour } = this;
    const isLast = index === this.rows.length - 1;
    this.counter.textContent = `${tour ? `Lesson ${tour.index + 1} of ${tour.lessons.length}, screen ` : ""}${index + 1} of ${this.rows.length}`;
    if (page.player.isPlaying) this.next.textContent = "Skip";
    else if (isLast && this.following) this.next.textContent = tour?.is_served ? "Start the challenge" : "Next lesson";
    else this.next.textContent = "Next";
    patch(this.task, this.challenge());
    if (tour?.is_served && page.now === this.rows[index]) rememberSlide(tour.lessons[tour.index].name, page.now.key);
    this.next.disabled = isLast && !this.following;
    this.back.disabled = page.now === this.rows[0] && !tour?.index;
  }
}
