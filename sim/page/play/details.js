// "Details": the session on the page that `trial view` writes, with all its views and controls.

import { h } from "../dom.js";
import { written } from "./address.js";
import { answerTo } from "./session.js";

export class Details {
  constructor() {
    this.element = h("section", { class: "details", "aria-label": "Details", hidden: true });
  }

  /**
   * Runs a scenario again with its story and its metrics, and shows it at a time.
   * @param {import("./clerk.js").Clerk} clerk
   * @param {import("./session.js").ScenarioFile} file
   * @param {number} micros
   */
  async show(clerk, file, micros) {
    const { trace } = await answerTo(clerk, { do: "run", subject: file });
    const fragment = await written({ ...file, era: "", seed: "", rules: [], set: [], beside: "", profile: "" }, false);
    const frame = h("iframe", {
      src: "run.html",
      title: "The run",
      onload: () => frame.contentWindow?.postMessage({ ...trace, opens_us: micros }, location.origin),
    });
    const edit = h("a", { href: `edit.html${fragment}` }, "Open it in the editor");
    this.element.replaceChildren(h("p", {}, "The whole run, including what you have not watched yet. ", edit), frame);
  }
}
