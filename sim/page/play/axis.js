// The time axis of the playground: a slider with a mark for each fault, and a band for each wait.

import { h, patch } from "../dom.js";
import { inTenths } from "./cards.js";

/** One step of the slider, in microseconds. */
const STEP = 500e3;

export class Axis {
  /** @param {(micros: number) => void} go */
  constructor(go) {
    this.begins = 0;
    this.marks = h("div", { class: "marks", "aria-hidden": "true" });
    /** @type {HTMLInputElement} */
    this.slider = h("input", {
      type: "range",
      min: 0,
      "aria-label": "Time",
      title: "Drag to go back in time",
      oninput: () => go(this.begins + Number(this.slider.value) * STEP),
    });
    this.element = h("div", { class: "time-axis" }, this.marks, this.slider);
  }

  /**
   * @param {{ begins: number, ends: number, micros: number, seen: number }} time
   *   `seen` is the latest time that was shown
   * @param {import("./session.js").Action[]} actions
   * @param {import("./session.js").Costs | null} costs
   */
  show({ begins, ends, micros, seen }, actions, costs) {
    this.begins = begins;
    const percent = (/** @type {number} */ time) =>
      Math.max(0, ((Math.min(time, seen) - begins) / (ends - begins)) * 100).toFixed(2);
    const band = (/** @type {string} */ kind, /** @type {number} */ from, /** @type {number} */ until) =>
      h("i", { class: kind, style: `left:${percent(from)}%;right:${100 - Number(percent(until))}%` });
    const mark = (/** @type {string} */ kind, /** @type {number} */ at) =>
      at >= begins && at <= seen && h("b", { class: kind, style: `left:${percent(at)}%` });
    const losses = new Set(costs?.records.filter(({ kind }) => kind === "lost").map(({ at_us: at }) => at));
    patch(this.marks, [
      band("seen", begins, seen),
      ...(costs?.waits ?? []).map(({ began_us: began, lasted_us: lasted }) => band("waiting", began, began + lasted)),
      ...actions.map(({ at_us: at }) => mark("action", at)),
      ...[...losses].map((at) => mark("loss", at)),
    ]);
    this.slider.max = String(Math.floor((ends - begins) / STEP));
    this.slider.value = String((micros - begins) / STEP);
    this.slider.setAttribute("aria-valuetext", inTenths(micros));
  }
}
