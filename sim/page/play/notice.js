// The line in which the playground answers an action.

import { h, patch } from "../dom.js";

export class Notice {
  constructor() {
    this.element = h("p", { class: "notice", role: "alert", hidden: true });
  }

  /**
   * Shows a message, or hides the line if the text is empty.
   * @param {string} text
   * @param {"error" | "plain" | "done" | "erased"} kind a message about erased steps offers to undo that
   */
  say(text, kind = "error") {
    const button = (/** @type {string} */ action, /** @type {string} */ label) =>
      h("button", { type: "button", "data-do": action }, label);
    patch(this.element, [h("span", {}, text), kind === "erased" && button("undo", "Undo"), button("dismiss", "Close")]);
    this.element.className = `notice ${kind}`;
    this.element.hidden = !text;
  }
}
