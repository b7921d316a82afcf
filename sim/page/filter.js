// The controls that choose the rows of the story: a search text, a node, and whether all messages are shown.

import { h } from "./dom.js";

export class Filter {
  /**
   * @param {import("./run.js").Run} run
   * @param {import("./rows.js").Row[]} rows
   * @param {() => void} onChange
   */
  constructor(run, rows, onChange) {
    const active = new Set(rows.flatMap(({ storyLine, arrow }) => [storyLine?.node, arrow?.from, arrow?.to]));
    this.text = h("input", {
      type: "search",
      placeholder: "Search",
      "aria-label": "Search the story",
      oninput: onChange,
    });
    this.node = h(
      "select",
      { "aria-label": "Filter by node", onchange: onChange },
      h("option", { value: "" }, "all nodes"),
      ...run.trace.nodes.map(({ name }, node) => active.has(node) && h("option", { value: node }, name)),
    );
    this.messages = h("input", { type: "checkbox", onchange: onChange });
    this.count = h("small", { role: "status" });
    this.element = h(
      "div",
      { class: "filter", role: "search" },
      this.text,
      this.node,
      h("label", { title: "Also show messages that caused no story line (m)" }, this.messages, " all messages"),
      this.count,
    );
  }

  clear() {
    this.text.value = this.node.value = "";
  }

  /**
   * Returns the rows that match, and the last row: the open question, or the end of the run. If no row matches, the
   * selected row stays.
   * @param {import("./rows.js").Row[]} rows
   * @param {import("./rows.js").Row} selected
   */
  apply(rows, selected) {
    const [text, node] = [this.text.value.trim().toLowerCase(), this.node.value];
    const matching = rows.filter(({ storyLine, arrow, matters }) => {
      if (!matters && !this.messages.checked) return false;
      if (node !== "" && ![storyLine?.node, arrow?.from, arrow?.to].includes(Number(node))) return false;
      return [
        storyLine?.kind === "violated" ? storyLine.kind : storyLine?.who,
        storyLine?.text,
        storyLine?.rule?.name,
        arrow?.words,
      ]
        .join(" ")
        .toLowerCase()
        .includes(text);
    });
    this.count.textContent =
      text || node
        ? `${matching.length} found${rows.at(-1)?.storyLine?.kind === "asks" ? " before the open question" : ""}`
        : "";
    return [...new Set([...(matching.length > 0 ? matching : [selected]), ...rows.slice(-1)])];
  }
}
