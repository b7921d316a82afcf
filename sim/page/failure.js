// The view of a failed `trial test`: a sequence diagram of the requests and faults that explain the failure, with the
// service's output beside it.

import { h } from "./dom.js";

/** @typedef {import("./run.js").Failure} Failure */
/** @typedef {import("./run.js").FailureRow} FailureRow */
/** @typedef {Failure["output"]} PrintedLines */

/** The number of output lines that fit beside one row. A longer run is folded to its first and its last line. */
const LINES_BESIDE_ROW = 3;
/** Rows have equal heights whatever their times, so a wait of at least this many microseconds gets its own mark. */
const LONG_WAIT = 2_000_000;
/** A diagram of up to this many rows fits a laptop's window with more space between them. */
const ROOMY_ROWS = 7;
/** The symbol of each outcome of a request. */
const OUTCOME_SIGNS = { ok: "✓", error: "✕", unanswered: "⊘" };

/** Formats a time with milliseconds, because a request and a fault are often that close. @param {number} micros */
const exactSeconds = (micros) => `${(Math.floor(micros / 1000) / 1000).toFixed(3)} s`;

/**
 * Returns the horizontal position of a lane, in percent from the left. Without a lane, returns the middle.
 * @param {Failure} failure
 * @param {number | null} lane
 */
const placeOfLane = ({ lanes }, lane) => (lane === null ? 50 : ((lane + 0.5) / lanes.length) * 100);

/**
 * Splits a text so that each mention of the failure's record is highlighted.
 * @param {Failure} failure
 * @param {string} text
 * @returns {import("./dom.js").Child[]}
 */
function withRecordMarked({ record }, text, isVerbatim = false) {
  const plain = (/** @type {string} */ part) => (isVerbatim ? new Text(part) : part);
  if (!record) return [plain(text)];
  const literal = record.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  // `order-1` is not mentioned in `order-12`, and the id `1` is not mentioned in `orders-1` or `1.5`.
  const mention = new RegExp(`(?<![\\w-]|\\d\\.)(${literal})(?![\\w-]|\\.\\d)`);
  return text.split(mention).map((part, index) => (index % 2 === 1 ? h("mark", {}, part) : plain(part)));
}

/**
 * Centres content on a position, but moves it inwards if it would leave the diagram.
 * @param {number} percent
 * @param {HTMLElement} content
 */
function centredAt(percent, content) {
  // A flex item shrinks by its factor times its basis. That product is equal for both spacers, so they shrink alike.
  const spacer = (/** @type {number} */ width) => h("span", { style: `flex:0 ${100 - width} ${width}%` });
  return h("span", { class: "seq-centred" }, spacer(percent), content, spacer(100 - percent));
}

/** @param {Failure} failure */
function lifelines(failure) {
  return failure.lanes.map((_, lane) =>
    h("span", { class: "seq-lifeline", style: `left:${placeOfLane(failure, lane)}%` }),
  );
}

/**
 * Renders a request as an arrow, with its name and its answer above it, and its meaning below it.
 * @param {Failure} failure
 * @param {import("./run.js").FailureRequest} row
 */
function requestArrow(failure, row) {
  const [from, to] = [placeOfLane(failure, row.from), placeOfLane(failure, row.to)];
  const middle = (from + to) / 2;
  let answer = row.answer ?? "";
  if (!answer && row.outcome === "unanswered") answer = "no response";
  const outcome = h(
    "span",
    { class: `seq-answer is-${row.outcome}` },
    `${OUTCOME_SIGNS[row.outcome]} ${answer}`.trim(),
  );
  const label = h(
    "span",
    {},
    h("b", {}, ...withRecordMarked(failure, row.label)),
    " ",
    outcome,
    " ",
    row.tag && h("b", { class: "seq-tag" }, row.tag),
    " ",
    row.is_mistake && mistakeTag(),
  );
  const style = `margin-left:${Math.min(from, to)}%;width:${Math.abs(to - from)}%`;
  return [
    centredAt(middle, label),
    h("span", { class: `seq-arrow is-${row.outcome} ${to < from ? "leftwards" : "rightwards"}`, style }),
    centredAt(middle, h("small", {}, ...withRecordMarked(failure, row.text))),
  ];
}

function mistakeTag() {
  return h("b", { class: "seq-tag" }, "⚠ the mistake");
}

/**
 * Renders a fault or a note. If it concerns one lane, that lane gets a symbol.
 * @param {Failure} failure
 * @param {import("./run.js").FailureMark} row
 */
function laneMark(failure, row) {
  const isFault = row.kind === "fault";
  const place = placeOfLane(failure, row.lane);
  const words = h(
    "span",
    { class: "seq-words" },
    isFault && h("b", {}, "Fault: "),
    ...(isFault ? [row.text] : withRecordMarked(failure, row.text)),
    " ",
    row.is_mistake && mistakeTag(),
  );
  const sign = h("span", { class: "seq-sign", "aria-hidden": "true" }, isFault ? "▼" : "●");
  if (row.lane === null) return [centredAt(place, h("span", {}, isFault && sign, " ", words))];
  return [centredAt(place, sign), centredAt(place, words)];
}

/**
 * Returns the output before the first row, and then the output between each row and the next.
 * @param {Failure} failure
 */
function outputBetweenRows({ rows, output }) {
  /** @type {PrintedLines[]} */
  const runs = [[], ...rows.map(() => [])];
  // Virtual time stands still while a process runs. At equal times, a line follows the response that the process has
  // received, and precedes its kill or exit.
  const precedes = (/** @type {FailureRow} */ row, /** @type {number} */ at) =>
    row.at < at || (row.at === at && row.kind === "request");
  let passed = 0;
  for (const line of output) {
    while (passed < rows.length && precedes(rows[passed], line.at)) passed++;
    runs[passed].push(line);
  }
  return runs;
}

/** The sequence diagram. It is drawn once; only the selected row and the folding of the output change. */
export class FailureDiagram {
  /**
   * @param {Failure} failure
   * @param {(row: FailureRow) => void} go selects the moment of a row
   */
  constructor(failure, go) {
    this.failure = failure;
    this.go = go;
    /** The index of the row that the reader chose last. The time alone cannot tell, because rows can share it. */
    this.chosen = -1;
    /** The index of the highlighted row, or -1 before the first row. */
    this.current = -1;
    /** The lanes that have printed something. */
    this.printers = [...new Set(failure.output.map(({ lane }) => lane))];
    this.buttons = failure.rows.map((row, index) => this.rowButton(row, index));

    const [earlier, ...later] = outputBetweenRows(failure);
    const items = [];
    if (earlier.length > 0) items.push(h("li", { class: "seq-earlier" }, this.spanning(), this.output(earlier)));
    for (const [index, row] of failure.rows.entries()) {
      const wait = index > 0 ? row.at - failure.rows[index - 1].at : 0;
      if (wait >= LONG_WAIT)
        items.push(h("li", { class: "seq-wait" }, this.spanning(h("span", {}, `${(wait / 1e6).toFixed(1)} s later`))));
      items.push(h("li", {}, this.buttons[index], this.output(later[index])));
    }
    const missing =
      failure.remark && h("span", {}, h("b", {}, "∅ Missing: "), ...withRecordMarked(failure, failure.remark));
    /** @type {HTMLElement} */
    this.element = h(
      "div",
      {
        class: ["seq", failure.output.length > 0 && "has-output", failure.rows.length <= ROOMY_ROWS && "is-roomy"]
          .filter(Boolean)
          .join(" "),
      },
      h("h2", {}, "✕ ", failure.headline),
      failure.mistake &&
        h("p", { class: "seq-mistake" }, mistakeTag(), " ", ...withRecordMarked(failure, failure.mistake)),
      this.heads(),
      h("ol", {}, ...items),
      missing && h("div", { class: "seq-missing" }, this.spanning(missing)),
    );
  }

  /** Renders the names of the lanes and the heading of the output. */
  heads() {
    const { lanes, output } = this.failure;
    const boxes = lanes.map(({ name, kind }) =>
      h("span", {}, h("b", { class: `is-${kind}` }, name, !name.startsWith(kind) && h("small", {}, ` ${kind}`))),
    );
    const title = this.printers.length === 1 ? `Output of ${lanes[this.printers[0]].name}` : "Output";
    return h(
      "div",
      { class: "seq-heads" },
      h(
        "div",
        { class: "seq-row" },
        h("span", { class: "time" }, "time ↓"),
        h("span", { class: "seq-names" }, ...boxes),
      ),
      output.length > 0 &&
        h("div", { class: "seq-output-head" }, h("b", {}, title), " ", this.foldButton("Show in full")),
    );
  }

  /** Renders a row that has no moment of its own, across all lanes. @param {HTMLElement} [content] */
  spanning(content) {
    return h(
      "div",
      { class: "seq-row" },
      h("span"),
      h("span", { class: "seq-lanes" }, ...lifelines(this.failure), content && centredAt(50, content)),
    );
  }

  /** @param {FailureRow} row @param {number} index */
  rowButton(row, index) {
    const { failure } = this;
    const drawing = row.kind === "request" ? requestArrow(failure, row) : laneMark(failure, row);
    return h(
      "button",
      {
        type: "button",
        class: `seq-row is-${row.kind}${row.is_mistake ? " is-mistake" : ""}`,
        onclick: () => this.choose(index),
      },
      h("span", { class: "time" }, exactSeconds(row.at)),
      h("span", { class: "seq-lanes" }, ...lifelines(failure), ...drawing),
    );
  }

  /** Renders the lines that were printed between two rows. @param {PrintedLines} lines */
  output(lines) {
    if (lines.length === 0) return null;
    const { failure } = this;
    const elements = lines.map(({ at, lane, text }) => {
      const printer = this.printers.length > 1 && h("b", {}, `${failure.lanes[lane].name} `);
      return h(
        "p",
        { title: `${exactSeconds(at)}: ${text}` },
        h("span", { class: "time" }, `${exactSeconds(at)} `),
        printer,
        ...withRecordMarked(failure, text, true),
      );
    });
    if (lines.length <= LINES_BESIDE_ROW) return h("div", { class: "seq-output" }, ...elements);
    // A line that names the record says more about the failure than the first line does.
    const kept = elements.slice(0, -1).find((element) => element.querySelector("mark")) ?? elements[0];
    for (const element of elements.slice(0, -1)) element.classList.toggle("seq-folded", element !== kept);
    return h(
      "div",
      { class: "seq-output" },
      ...elements.slice(0, -1),
      this.foldButton(`⋯ ${lines.length - 2} more lines`),
      elements.at(-1),
    );
  }

  /** Creates a button that unfolds all output, or folds it again. @param {string} label */
  foldButton(label) {
    /** @type {HTMLButtonElement} */
    const button = h(
      "button",
      { type: "button", "aria-expanded": "false", onclick: () => this.toggleOutput(button) },
      h("span", { class: "seq-unfold" }, label),
      h("span", { class: "seq-folded" }, "Fold the output"),
    );
    return button;
  }

  /** @param {HTMLElement} clicked */
  toggleOutput(clicked) {
    const isUnfolded = this.element.classList.toggle("is-unfolded");
    for (const button of this.element.querySelectorAll("[aria-expanded]"))
      button.setAttribute("aria-expanded", String(isUnfolded));
    clicked.scrollIntoView({ block: "nearest" });
  }

  /** Selects a row and its moment. @param {number} index */
  choose(index) {
    this.chosen = index;
    this.go(this.failure.rows[index]);
  }

  /** Selects the next or the previous row. @param {number} by */
  step(by) {
    if (this.buttons.length === 0) return;
    const index = Math.max(0, Math.min(this.buttons.length - 1, this.current + by));
    this.choose(index);
    this.buttons[index].scrollIntoView({ block: "nearest" });
    // Otherwise Enter would go back to the row that had the focus.
    if (this.buttons.some((button) => button === document.activeElement)) this.buttons[index].focus();
  }

  /** Highlights the last row at or before the selected time. @param {number} micros */
  show(micros) {
    const { rows } = this.failure;
    if (rows[this.chosen]?.at === micros) this.current = this.chosen;
    else this.current = rows.filter(({ at }) => at <= micros).length - 1;
    for (const [index, button] of this.buttons.entries()) {
      if (index === this.current) button.setAttribute("aria-current", "time");
      else button.removeAttribute("aria-current");
    }
  }
}
