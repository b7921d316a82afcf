// The results panel of the editor, for a single run or a table of runs.

import { h } from "../dom.js";
import { withTrace } from "./embed.js";
import { download, fetchFile } from "./files.js";

/** @typedef {import("./clerk.js").Problem} Problem */

/** The maximum number of buttons in one row of a table of runs. */
const BUTTONS = 40;

export class Results {
  constructor() {
    this.said = h("div", { class: "said", role: "status" });
    this.rest = h("div", { class: "rest" });
    this.element = h("section", { class: "results", "aria-label": "Results" }, this.said, this.rest);
  }

  /** @param {string} text */
  say(text, isBad = false) {
    this.said.replaceChildren(text && h("span", {}, text));
    this.said.classList.toggle("bad", isBad);
    this.rest.replaceChildren();
  }

  /** Shows a note below the status text in place of the previous one, and keeps the results. @param {string} text */
  note(text) {
    this.said.querySelector(".note")?.remove();
    this.said.append(h("div", { class: "note" }, text));
  }

  /** Appends a line to the status text. @param {string} text */
  add(text) {
    this.said.append(`${this.said.textContent ? "\n" : ""}${text}`);
  }

  /**
   * @param {Problem[]} problems
   * @param {(at: number) => void} goTo
   */
  problems(problems, goTo = () => {}) {
    this.say("The scenario cannot run:", true);
    const place = (/** @type {Problem} */ { line, column, from }) =>
      line !== undefined && h("button", { type: "button", onclick: () => goTo(from ?? 0) }, `line ${line}:${column}`);
    this.rest.append(
      h(
        "ul",
        { class: "problems" },
        ...problems.map((problem) =>
          h("li", {}, place(problem), " ", problem.what, ...problem.help.map((help) => h("p", {}, help))),
        ),
      ),
    );
  }

  /**
   * Shows a run, and the second run if there is one, on the page that `trial view` writes.
   * @param {{ came: any, story: string, trace: any, beside?: any }} run
   */
  async run({ came, story, trace, beside }) {
    /** The second run's overrides, which distinguish two runs of the same release. @type {string[]} */
    const set = trace.beside?.head.set ?? [];
    this.said.classList.remove("bad");
    this.said.replaceChildren(
      ...verdict(came),
      " ",
      h(
        "button",
        { type: "button", title: "Save this run as a self-contained HTML page", onclick: () => savePage(trace) },
        "Save the page",
      ),
      ...(beside ? [`\nSecond run${set.length > 0 ? `, with ${set.join(" ")}` : ""}: `, ...verdict(beside)] : []),
    );
    const frame = h("iframe", { src: "run.html", title: "The run" });
    const loaded = new Promise((resolve) => frame.addEventListener("load", resolve, { once: true }));
    this.rest.replaceChildren(
      frame,
      h("details", {}, h("summary", {}, "The story as text"), h("pre", {}, new Text(story))),
    );
    // On a narrow screen the results are below the editor.
    this.said.scrollIntoView({ block: "nearest" });
    await loaded;
    frame.contentWindow?.postMessage(trace, location.origin);
    frame.focus();
  }

  /**
   * Shows a table of runs, with one row per distinct result.
   * @param {string} what
   * @param {string} which
   * @param {(run: string) => void} open
   */
  groups(what, which, open) {
    this.say("");
    /** @type {Map<string, { count: number, cell: HTMLElement, runs: HTMLElement }>} */
    const rows = new Map();
    const body = h("tbody");
    this.rest.append(
      h(
        "table",
        { class: "groups" },
        h("thead", {}, h("tr", {}, h("th", {}, what), h("th", {}, "runs"), h("th", {}, which))),
        body,
      ),
    );
    let count = 0;
    return {
      /** Shows notes that apply to all runs above the table. @param {string[]} lines */
      about: (lines) => this.rest.prepend(...lines.map((line) => h("p", {}, line))),
      /**
       * @param {string} came
       * @param {string | null} run
       * @param {boolean} isBroken
       */
      add: (came, run, isBroken) => {
        count++;
        let row = rows.get(came);
        if (!row) {
          row = { count: 0, cell: h("td"), runs: h("td") };
          rows.set(came, row);
          body.append(h("tr", { class: isBroken ? "bad" : "good" }, h("td", {}, came), row.cell, row.runs));
        }
        row.cell.textContent = String(++row.count);
        if (run !== null && row.count <= BUTTONS)
          row.runs.append(h("button", { type: "button", onclick: () => open(run) }, run), " ");
        else if (run !== null && row.count === BUTTONS + 1) row.runs.append("…");
        this.said.textContent = `${count} so far`;
      },
      end: () => (this.said.textContent = `${count} runs`),
    };
  }
}

/**
 * Renders the result of a run with its release, seed and hash.
 * @param {any} came
 */
function verdict(came) {
  const { in_words, is_broken, as_expected, differences } = came;
  const isWritten =
    as_expected === null
      ? ""
      : as_expected
        ? ", as the file expects"
        : `, which the file does not expect: ${differences.join("; ")}`;
  return [h("b", { class: is_broken ? "bad" : "good" }, in_words), isWritten, identity(came)];
}

/** @param {{ era: string, seed: number, hash: string }} came */
const identity = ({ era, seed, hash }) =>
  h("small", {}, ` Kafka ${era}, seed ${seed}, hash `, h("code", { class: "hash" }, hash));

/**
 * Downloads the page with its trace embedded, as `trial view` writes it.
 * @param {object} trace
 */
async function savePage(trace) {
  download("run.html", withTrace(await (await fetchFile("run.html")).text(), trace), "text/html");
}
