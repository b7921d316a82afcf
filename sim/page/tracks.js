// Tracks: rows that show a state over time, from the start of the run to the selected moment.

import { h, inSeconds } from "./dom.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/**
 * How a state is drawn. A span that is too narrow for `prefix` shows only `label`.
 * @typedef {{ kind: string, prefix: string, label: string }} Look
 */

/** A span narrower than this percentage of its track is drawn only if it shows a problem, or is the last one. */
const NARROWEST = 0.1;

/** @param {Look | null | undefined} one @param {Look | null} other */
const isSameLook = (one, other) => one?.prefix === other?.prefix && one?.label === other?.label;

/**
 * Renders one track.
 * @param {ViewContext} context
 * @param {import("./run.js").Changes<unknown>[]} sources the histories on which the state depends
 * @param {(event: number) => Look | null} lookAt
 * @param {number[]} crosses the events to mark with a cross
 */
export function timeTrack({ run, event, micros }, sources, lookAt, crosses = []) {
  const percent = (/** @type {number} */ time) => ((time - run.times[0]) / Math.max(1, run.ends - run.times[0])) * 100;
  const events = [...new Set(sources.flatMap((changes) => changes.map(([at]) => at)))]
    .filter((at) => at <= event)
    .sort((one, other) => one - other);
  /** @type {{ left: number, look: Look | null }[]} */
  const spans = [];
  for (const at of events) {
    const [look, last, left] = [lookAt(at), spans.at(-1), percent(run.times[at])];
    if (last && isSameLook(last.look, look)) continue;
    if (last && left - last.left < NARROWEST && last.look?.kind !== "bad") spans.pop();
    if (!isSameLook(spans.at(-1)?.look, look)) spans.push({ left, look });
  }
  const drawn = spans.map(({ left, look }, index) => {
    const width = (spans[index + 1]?.left ?? percent(micros)) - left;
    return (
      look &&
      h(
        "span",
        { class: `span ${look.kind}`, style: `left:${left}%;width:${width}%`, title: look.prefix + look.label },
        h("span", {}, look.label),
        h("span", {}, look.prefix),
      )
    );
  });
  const marks = crosses
    .filter((at) => at <= event)
    .map((at) => h("b", { style: `left:${percent(run.times[at])}%` }, "✕"));
  const now = spans.at(-1)?.look;
  return h(
    "div",
    { class: "time-track", role: "img", "aria-label": `now: ${now ? now.prefix + now.label : "nothing"}` },
    ...drawn,
    ...marks,
  );
}

/**
 * Renders a track with its name, and the text that describes the selected moment.
 * @param {string} name
 * @param {HTMLElement} track
 * @param {import("./dom.js").Child[]} now
 */
export function trackRow(name, track, ...now) {
  return h("div", { class: "track-row", "data-track": name }, h("b", {}, name), track, h("div", {}, ...now));
}

/** Renders the time axis of the tracks. @param {ViewContext} context */
export function trackAxis({ run, micros: now }) {
  const times = [run.times[0], run.ends].map((micros) => h("span", {}, inSeconds(Math.floor(micros / 1000))));
  return h(
    "div",
    { class: "track-row axis" },
    h("span"),
    h("div", {}, times[0], "time →", times[1]),
    h("span", {}, `state at ${inSeconds(Math.floor(now / 1000))}`),
  );
}

/** The look of a process that is not running. @param {"down" | "paused"} status @returns {Look} */
export const stoppedLook = (status) => ({ kind: "bad", prefix: `${status} `, label: status === "down" ? "✕" : "‖" });
