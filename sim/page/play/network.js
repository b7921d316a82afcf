// The network's faults in the playground: what "Cut" and "Restart" do, and an outage of DNS.

import { h } from "../dom.js";

/** @typedef {{ from: string, to: string }} Link */

/** The steps that the cut of a link can take. @type {Record<string, (link: Link) => object>} */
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
  "starts as usual": (node) => [{ restart: node }],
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
  /**
   * @param {boolean} isOffered false in a challenge, which has only its own faults
   * @param {() => void} onChange
   */
  constructor(isOffered, onChange) {
    this.isOffered = isOffered;
    this.link = selectOf("A cut link", OF_LINK);
    this.broker = selectOf("A restarted broker", OF_BROKER);
    const label = (/** @type {HTMLSelectElement} */ select) =>
      h("label", {}, h("span", {}, select.getAttribute("aria-label")), select);
    const outage = JSON.stringify([{ dns_outage: { for: "1m" } }]);
    this.element = h(
      "details",
      { class: "network", hidden: true, onchange: onChange },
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

  /** @param {Link} link */
  cutOf(link) {
    return OF_LINK[this.link.value](link);
  }

  /** @param {string} broker */
  restartOf(broker) {
    return OF_BROKER[this.broker.value](broker);
  }
}
