// The parts of the run's longest wait, as a bar and a list.

import { h } from "./dom.js";

/** @typedef {import("./run.js").Wait} Wait */

/** The number of colours that the style sheet has for parts. */
const COLOURS = 6;

/** The list leaves out a part that has less than this share of the wait. */
const LEAST_SHARE = 0.005;

/** @param {number} micros */
const withTenths = (micros) => `${(micros / 1e6).toFixed(1)} s`;

/**
 * Renders where the time of a wait went.
 * @param {Wait} wait
 */
export function waitParts(wait) {
  const parts = wait.parts.filter((part) => part.lasted_us >= wait.lasted_us * LEAST_SHARE);
  const colour = (/** @type {number} */ index) => `background:var(--c${index % COLOURS})`;
  const segments = parts.map((part, index) =>
    h("span", {
      style: `flex:${part.lasted_us};${colour(index)}`,
      title: `${withTenths(part.lasted_us)}: ${part.text}`,
    }),
  );
  const items = parts.map((part, index) => {
    const setting = part.setting && h("code", {}, `${part.setting.name}=${part.setting.value}`);
    return h(
      "li",
      {},
      h("b", { style: colour(index) }, withTenths(part.lasted_us)),
      h("span", {}, part.text, " ", setting),
    );
  });
  return h(
    "section",
    { class: "wait" },
    h("h2", {}, "Where the time went"),
    h("p", {}, `From ${withTenths(wait.began_us)}, ${wait.text}.`),
    // The list says all that the bar shows.
    h("div", { class: "wait-bar", "aria-hidden": "true" }, ...segments),
    h("ol", {}, ...items),
  );
}
