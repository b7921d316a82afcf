// The switches: the release, and the settings that the learner can change.

import { h, offer } from "../dom.js";
import { RELEASE } from "./session.js";

export class Switches {
  /**
   * @param {string[]} releases
   * @param {(name: string, value: string) => void} onChange
   */
  constructor(releases, onChange) {
    this.releases = releases;
    this.onChange = onChange;
    /** @type {Map<string, HTMLSelectElement>} */
    this.selects = new Map();
    this.element = h("section", { class: "switches", hidden: true }, h("h2", {}, "What if"));
  }

  /**
   * Shows the values of a run. An empty value means that the file has several.
   * @param {import("./session.js").Picture} picture
   */
  show({ era, switches }) {
    const release =
      this.releases.length > 1 ? [{ name: RELEASE, values: this.releases, value: era, in_file: era }] : [];
    for (const { name, values, value, in_file: inFile } of [...switches, ...release]) {
      const select = this.selects.get(name) ?? this.add(name);
      const offered = values.includes(inFile ?? "") ? values : [inFile ?? "", ...values];
      offer(select, offered, value ?? "", "as in the file");
    }
  }

  /** @param {string} name */
  add(name) {
    /** @type {HTMLSelectElement} */
    const select = h("select", { "aria-label": name, onchange: () => this.onChange(name, select.value) });
    this.selects.set(name, select);
    this.element.append(h("label", {}, h("span", {}, name), select));
    this.element.hidden = false;
    return select;
  }
}
