// The faults that a learner can inject by clicking a node or a link.

import { h } from "../dom.js";

/** Each fault of a process, with its label and what distinguishes it. @type {Record<string, [string, string]>} */
const FAULTS = {
  kill: ["Kill", "The process ends at once, as in a crash. The page cache survives."],
  pause: ["Pause", "The process stops responding, and keeps its memory and connections."],
  shutdown: ["Shut down", "The process hands over its work, and then ends."],
  power_off: ["Power off", "The machine stops responding, and loses its page cache."],
};

/** Returns whether Trial can inject a fault into a kind of process. @param {string} fault @param {string} kind */
function appliesTo(fault, kind) {
  if (kind === "zookeeper") return fault === "pause";
  return ["kill", "pause"].includes(fault) || ["broker", "controller"].includes(kind);
}

/**
 * Returns what the learner may do after an event.
 * @param {import("./session.js").Opening} opening
 * @param {import("../run.js").Run} run
 * @param {number} event
 * @param {import("./session.js").Action[]} actions
 * @returns {import("../run.js").Hands}
 */
export function handsAt({ faults, nodes }, run, event, actions) {
  const isShuttingDown = (/** @type {number} */ node) => {
    const latest = actions
      .filter(
        (action) =>
          action.at_us <= run.times[event] &&
          ["shutdown", "restart"].includes(action.verb) &&
          action.nodes.includes(node),
      )
      .at(-1);
    return latest?.verb === "shutdown" && run.status(node, event) === "up";
  };
  const isAllowed = (/** @type {number} */ node) => nodes?.includes(run.name(node)) ?? true;
  return {
    isShuttingDown,
    mayCut: (one, other) => faults.includes("cut") && (isAllowed(one) || isAllowed(other)),
    buttonsOf: (node) => {
      const { name, kind } = run.trace.nodes[node];
      const offered = faults.filter((fault) => fault in FAULTS && appliesTo(fault, kind));
      if (offered.length === 0 || !isAllowed(node)) return null;
      const button = (/** @type {string} */ verb, /** @type {string} */ label, title = "") =>
        h(
          "button",
          {
            type: "button",
            class: verb,
            title: title || undefined,
            "aria-label": `${label} ${name}`,
            "data-do": "step",
            "data-value": JSON.stringify({ [verb]: name }),
          },
          label,
        );
      const status = run.status(node, event);
      if (status === "down") return h("div", { class: "buttons" }, button("restart", "Restart"));
      if (status === "paused") return h("div", { class: "buttons" }, button("resume", "Resume"));
      return h(
        "div",
        { class: "buttons" },
        ...offered
          .filter((fault) => fault !== "shutdown" || !isShuttingDown(node))
          .map((fault) => button(fault, ...FAULTS[fault])),
      );
    },
  };
}

/** Says how a fault is injected. @param {import("./session.js").Opening} opening */
export function instructionFor({ faults, nodes }) {
  const verbs = faults.filter((fault) => fault in FAULTS).map((fault) => FAULTS[fault][0].toLowerCase());
  const either = (/** @type {string[]} */ words) => new Intl.ListFormat("en", { type: "disjunction" }).format(words);
  const sentences = [];
  if (verbs.length > 0)
    sentences.push(
      nodes ? `Point at ${either(nodes)}, and choose ${either(verbs)}.` : "Point at a box to kill or pause it.",
    );
  if (faults.includes("cut")) sentences.push("Click a line to cut it, and again to heal it.");
  return sentences.join(" ") || "Change a switch to play the run again.";
}
