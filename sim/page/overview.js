// The overview of the whole run: a bar per partition with its leader and ISR size over time, and a marker per fault.

import { after } from "./run.js";
import { h, inSeconds } from "./dom.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").Partition} Partition */

/** The maximum number of partition bars. The partitions with the most changes are chosen. */
const BARS = 3;
/** The number of positions of the slider. */
const SLIDER_STEPS = 500;

/**
 * Splits the run into intervals in which a partition's leader and ISR size are constant.
 * @param {Run} run
 * @param {Partition} partition
 */
export function stretches(run, partition) {
  const events = new Set(partition.agreed.map(([event]) => event));
  for (const replica of partition.replicas) {
    replica.part.forEach(([event]) => events.add(event));
    run.trace.nodes[replica.node].life.forEach(([event]) => events.add(event));
  }
  /** @type {{ from: number, leader: number | null, inSync: number, assigned: number, exists: boolean }[]} */
  const all = [];
  for (const from of [...events].sort((one, other) => one - other)) {
    const agreed = after(partition.agreed, from);
    const leader = run.leader(partition, from);
    const inSync = agreed?.isr.length ?? 0;
    const last = all[all.length - 1];
    if (last && last.leader === leader && last.inSync === inSync && last.exists === Boolean(agreed)) continue;
    all.push({ from, leader, inSync, assigned: agreed?.assigned.length ?? 0, exists: Boolean(agreed) });
  }
  return all;
}

/** The overview. It is drawn once; only the cursor and the area hidden by an unanswered question change. */
export class Overview {
  /**
   * @param {Run} run
   * @param {number} until the end of the time axis, in microseconds
   * @param {string} name the label of the run, if two runs are compared
   * @param {(micros: number) => void} go
   * @param {{ hasAxis: boolean, partition: string }} options
   *   whether the slider and the times are drawn, and the partition that must have a bar
   */
  constructor(run, until, name, go, { hasAxis, partition: wanted }) {
    this.run = run;
    const { trace } = run;
    const begins = run.times[0];
    const whole = Math.max(1, until - begins);
    /** Returns the horizontal position of a time, in percent from the left. @param {number} micros */
    this.placeOfTime = (micros) => ((micros - begins) / whole) * 100;
    /**
     * Returns the horizontal position of an event, in percent from the left.
     * @param {number} event
     */
    this.place = (event) => this.placeOfTime(run.times[event]);
    const all = trace.partitions.map((partition, index) => ({ partition, index, own: stretches(run, partition) }));
    const shown = [...all]
      .sort(
        (one, other) =>
          Number(other.partition.name === wanted) - Number(one.partition.name === wanted) ||
          other.own.length - one.own.length ||
          one.index - other.index,
      )
      .slice(0, BARS);
    shown.sort((one, other) => one.index - other.index);
    this.cursor = h("div", { class: "cursor" });
    this.veil = h("div", { class: "veil" });
    const mark = (
      /** @type {number} */ event,
      /** @type {string} */ kind,
      /** @type {string} */ sign,
      /** @type {string} */ words,
    ) =>
      h(
        "span",
        {
          class: `what ${kind}`,
          "data-event": event,
          style: `left:${this.place(event)}%`,
          title: `${inSeconds(run.millis(event))}: ${words}`,
        },
        sign,
      );
    const violated = trace.story.filter(({ kind }) => kind === "violated");
    this.marks = [
      ...trace.faults.map((fault) =>
        mark(fault.event, fault.mends ? "healed" : "fault", fault.mends ? "△" : "▼", run.says(fault)),
      ),
      ...violated.map(({ event, text }) => mark(event, "violated", "✕", `violated: ${text.split("\n")[0]}`)),
    ];
    const point = trace.picture?.point;
    if (trace.failure && point)
      this.marks.push(mark(run.eventAt(point.time_us), "violated", "✕", trace.failure.headline));
    const bars = shown.map(({ partition, own }) =>
      h(
        "div",
        { class: "bar" },
        ...own.map((stretch, index) => this.stretch(partition, stretch, own[index + 1]?.from ?? run.last)),
      ),
    );
    const track = h(
      "div",
      { class: "track" },
      h("div", { class: "marks" }, ...this.marks),
      ...bars,
      this.veil,
      this.cursor,
    );
    track.addEventListener("click", (event) => {
      const { left, width } = track.getBoundingClientRect();
      go(begins + ((event.clientX - left) / width) * whole);
    });
    this.names = shown.map(({ partition }) =>
      h(
        "button",
        {
          type: "button",
          "data-do": "partition",
          "data-value": partition.name,
          title: `show the logs of ${partition.name}`,
        },
        partition.name,
      ),
    );
    const hidden = all.length - shown.length;
    /** @type {HTMLInputElement} */
    this.slider = h("input", {
      type: "range",
      min: 0,
      max: SLIDER_STEPS,
      hidden: !hasAxis,
      "aria-label": "Selected moment",
      oninput: () => go(begins + (Number(this.slider.value) / SLIDER_STEPS) * whole),
    });
    const time = (/** @type {number} */ micros) => h("span", {}, hasAxis && inSeconds(Math.floor(micros / 1000)));
    this.element = h(
      "div",
      { class: "overview" },
      h("div", { class: "bar-names" }, ...this.names),
      track,
      this.slider,
      h(
        "div",
        { class: "scale" },
        time(begins),
        h("span", {}, name || "▼ fault · △ repair · ✕ violation"),
        hidden > 0 && h("span", { class: "bars-hidden" }, `and ${hidden} more partitions`),
        time(until),
      ),
    );
  }

  /**
   * @param {Partition} partition
   * @param {{ from: number, leader: number | null, inSync: number, assigned: number, exists: boolean }} stretch
   * @param {number} until
   */
  stretch(partition, { from, leader, inSync, assigned, exists }, until) {
    const left = this.place(from);
    const width = this.place(until) - left;
    if (!exists || width <= 0) return null;
    const who = leader === null ? null : this.run.trace.nodes[leader];
    const took = inSeconds(this.run.millis(until) - this.run.millis(from));
    const title = `${partition.name}, ${took}: ${who ? `leader ${who.name}` : "no leader"}, ${inSync} of ${assigned} in sync`;
    const kind = who ? `led by-${(who.id ?? 0) % 6}` : "unled";
    return h(
      "span",
      { class: `span ${kind}${inSync < assigned ? " short" : ""}`, style: `left:${left}%;width:${width}%`, title },
      h("span", {}, who ? who.id : "no leader"),
      who && h("span", {}, "leader: broker-"),
    );
  }

  /**
   * @param {number} micros the selected time
   * @param {number} limit everything after this event is hidden
   * @param {string} partition
   */
  show(micros, limit, partition) {
    this.cursor.style.left = `${Math.min(100, this.placeOfTime(micros))}%`;
    this.slider.value = String((this.placeOfTime(micros) / 100) * SLIDER_STEPS);
    this.slider.setAttribute("aria-valuetext", inSeconds(Math.floor(micros / 1000)));
    const hidden = limit >= this.run.last ? 0 : 100 - this.place(limit);
    this.veil.style.width = `${hidden}%`;
    this.marks.forEach((mark) => (mark.hidden = Number(mark.dataset["event"]) > limit));
    this.names.forEach((name) => name.setAttribute("aria-pressed", String(name.dataset["value"] === partition)));
  }
}
