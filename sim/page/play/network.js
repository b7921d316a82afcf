// The network's faults in the playground: what a click on a link or on "Restart" does, and an outage of DNS.

import { h } from "../dom.js";
import { impairmentsAt } from "../network.js";

/** @typedef {import("../run.js").ViewContext} ViewContext */
/** @typedef {{ from: string, to: string }} Link */

/** The steps that a click on a working link can take. @type {Record<string, (link: Link) => object>} */
const OF_LINK = {
  "drops packets": (link) => ({ cut: link }),
  "answers with resets": (link) => ({ cut: { ...link, answer: "reset" } }),
  "answers “unreachable”": (link) => ({ cut: { ...link, answer: "unreachable" } }),
  "holds data at a proxy": (link) => ({ cut: { ...link, proxy: true } }),
  "loses 30% of its packets": (link) => ({ slow_link: { ...link, loss: "30%" } }),
};

/** @param {string} node @param {string} host */
const advertising = (node, host) => [{ advertise: { node, listener: "clients", as: host } }, { restart: node }];

/** The steps that the restart of a broker can take. @type {Record<string, (node: string) => object[]>} */
const OF_BROKER = {
  "keeps its address": (node) => [{ restart: node }],
  "gets a new address": (node) => [{ restart: { node, address: "new" } }],
  "is ready 15 s late": (node) => [{ restart: { node, ready_after: "15s" } }],
  "advertises localhost": (node) => advertising(node, "localhost"),
  "advertises its name": (node) => advertising(node, "name"),
};

/**
 * Returns a list whose first choice is selected.
 * @param {string} name
 * @param {object} choices
 * @returns {HTMLSelectElement}
 */
const selectOf = (name, choices) =>
  h("select", { "aria-label": name }, ...Object.keys(choices).map((choice) => h("option", {}, choice)));

export class NetworkFaults {
  /** @param {boolean} isOffered false in a challenge, which has only its own faults */
  constructor(isOffered) {
    this.isOffered = isOffered;
    this.link = selectOf("A clicked link", OF_LINK);
    this.broker = selectOf("A restarted broker", OF_BROKER);
    const label = (/** @type {HTMLSelectElement} */ select) =>
      h("label", {}, h("span", {}, select.getAttribute("aria-label")), select);
    const outage = JSON.stringify({ dns_outage: { for: "1m" } });
    this.element = h(
      "details",
      { class: "network", hidden: true },
      h("summary", {}, "Network faults"),
      label(this.link),
      label(this.broker),
      h("button", { type: "button", "data-do": "step", "data-value": outage }, "Stop DNS for a minute"),
    );
  }

  /** The page opens with few controls, so these appear with the first fault. @param {boolean} hasActed */
  show(hasActed) {
    this.element.hidden = !(this.isOffered && hasActed);
  }

  /**
   * Returns the step that repairs a link, or else the one that the learner has chosen.
   * @param {ViewContext} context
   * @param {number[]} ends
   */
  stepOfLink({ run, event }, ends) {
    const link = { from: run.name(ends[0]), to: run.name(ends[1]) };
    const kinds = impairmentsAt(run, event, ends).map(({ kind }) => kind);
    if (kinds.some((kind) => kind !== "loss")) return { heal: link };
    return kinds.length > 0 && this.isOffered ? { slow_link: { ...link, loss: "0%" } } : OF_LINK[this.link.value](link);
  }

  /**
   * Returns the steps for the step of a button.
   * @param {ViewContext} context
   * @param {{ restart?: string }} step
   */
  stepsOfButton({ run }, step) {
    const broker = run.trace.nodes.find(({ name, kind }) => name === step.restart && kind === "broker");
    return broker ? OF_BROKER[this.broker.value](broker.name) : [step];
  }
}
