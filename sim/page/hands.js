// Faults by click, in the playground. The page sends each fault to the playground around it, which adds the step to
// the scenario and sends back the new run.

import { after } from "./run.js";
import { h } from "./dom.js";

/** The steps that apply to a process in each state, with their labels. @type {Record<string, [string, string][]>} */
const NODE_STEPS = {
  up: [["kill", "Kill"], ["pause", "Pause"], ["shutdown", "Shut down"], ["power_off", "Power off"]],
  paused: [["resume", "Resume"], ["kill", "Kill"]],
  down: [["restart", "Restart"]],
};

/** How the ways to stop a process differ. @type {Record<string, string>} */
const STEP_EFFECTS = {
  kill: "The process ends at once. The page cache survives.",
  pause: "The process stops responding, and keeps its memory and connections.",
  shutdown: "The process hands over its work, and then ends.",
  power_off: "The machine stops responding, and loses its page cache.",
};

export class Hands {
  /** @param {import("./main.js").Page} page */
  constructor(page) {
    this.page = page;
    /** A selector for the node or link of the latest click, which gets the focus in the new run. */
    this.clicked = "";
    this.menu = h("dialog", { class: "menu", onclick: () => this.menu.close() });
  }

  /**
   * Asks for a run with a step at the selected time. Without a step, asks for a longer run.
   * @param {object | null} step
   */
  request(step) {
    this.page.player.pause();
    // The step follows the selected event, at a whole millisecond.
    parent.postMessage({ at_us: Math.min(this.page.run.ends, Math.ceil(this.page.micros / 1000) * 1000), step }, location.origin);
  }

  /**
   * Offers the steps for a node. The run waits while the menu is open.
   * @param {number} node
   * @param {Element} box
   */
  offer(node, box) {
    const { run, event, player } = this.page;
    const { name, kind, id } = run.trace.nodes[node];
    const applies = (/** @type {string} */ verb) => (kind === "zookeeper" ? ["pause", "resume"].includes(verb) : id !== null || !["shutdown", "power_off"].includes(verb));
    this.clicked = `[data-box="${node}"] button`;
    let resumes = player.isPlaying;
    player.pause();
    const choose = (/** @type {string} */ verb) => {
      resumes = false;
      this.request({ [verb]: name });
    };
    const buttons = NODE_STEPS[run.status(node, event)].filter(([verb]) => applies(verb)).map(([verb, label]) => h("button", { type: "button", title: STEP_EFFECTS[verb], onclick: () => choose(verb) }, `${label} ${name}`));
    this.menu.replaceChildren(...buttons, h("button", { type: "button" }, "Cancel"), h("small", {}, "The step replaces all later steps."));
    this.menu.setAttribute("aria-label", name);
    this.menu.onclose = () => resumes && player.play();
    this.menu.showModal();
    const { left, top } = box.getBoundingClientRect();
    this.menu.style.left = `${Math.max(0, Math.min(left + 8, innerWidth - this.menu.offsetWidth))}px`;
    this.menu.style.top = `${Math.max(0, Math.min(top + 28, innerHeight - this.menu.offsetHeight))}px`;
  }

  /** Cuts a link, or heals it if it is cut. @param {number[]} ends */
  toggleLink(ends) {
    const { run, event } = this.page;
    const cut = after(run.trace.cuts, event)?.find((cut) => cut.every((node) => ends.includes(node)));
    this.clicked = `.links [data-value="${ends.join(":")}"]`;
    const [from, to] = (cut ?? ends).map((node) => run.name(node));
    this.request({ [cut ? "heal" : "cut"]: { from, to } });
  }
}
