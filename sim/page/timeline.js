// The timeline: a lane for each process, and a row with text for each story line or message.

import { SHAPES } from "./logs.js";
import { h, inSeconds } from "./dom.js";
import { timeOf } from "./rows.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").Partition} Partition */
/** @typedef {import("./rows.js").Row} Row */

/** The width of a lane, in pixels. */
const LANE = 16;
/** The number of rows that are rendered at once, around the selected row. */
const ROWS = 200;
/** A gap of at least this many milliseconds between two rows is marked with an ellipsis. */
const LATER = 2000;

/** The text appended to a message, by its delivery outcome. */
const FATES = {
  arrives: "",
  late: ", which was held back",
  held: " is held back",
  lost: " is lost in transit",
  open: " is in flight",
};

/** The timeline panel: the visible rows, with the selected row highlighted. */
export class Timeline {
  /**
   * @param {Run} run
   * @param {number[]} lanes
   * @param {(row: Row) => void} go
   * @param {(row: Row, guess: string) => void} answer
   */
  constructor(run, lanes, go, answer) {
    this.run = run;
    this.lanes = lanes;
    this.go = go;
    this.answer = answer;
    /** @type {Row[]} */
    this.rows = [];
    /** The reader's guesses, by the row key of the question. @type {Map<string, string>} */
    this.guesses = new Map();
    /** @type {Map<Row, HTMLElement>} */
    this.elements = new Map();
    this.list = h("ol", { class: "rows" });
    this.end = h("div", { class: "end" });
    this.legend = h("small", { class: "text" });
    const heads = lanes.map((node) =>
      h("span", { title: run.trace.nodes[node].name }, h("span", {}, short(run.trace.nodes[node]))),
    );
    this.element = h(
      "div",
      { class: "timeline", tabindex: 0, role: "group", "aria-label": "Events" },
      h(
        "div",
        { class: "lane-heads" },
        h("span", { class: "time" }),
        h("span", { class: "lanes", style: `width:${lanes.length * LANE}px` }, ...heads),
        this.legend,
      ),
      this.list,
      this.end,
    );
  }

  /**
   * @param {Row[]} rows
   * @param {Partition | undefined} partition the partition whose leader the lanes show
   * @param {Row} now
   */
  fill(rows, partition, now) {
    this.rows = rows;
    this.partition = partition;
    this.legend.textContent = partition ? `thick line: leader of ${partition.name}` : "";
    this.render(rows.indexOf(now), ROWS);
  }

  /**
   * @param {number} around
   * @param {number} most
   */
  render(around, most) {
    const from = Math.max(0, Math.min(Math.floor(around - most / 2), this.rows.length - most));
    const until = Math.min(this.rows.length, from + most);
    this.elements.clear();
    const elements = [];
    for (let index = from; index < until; index++) {
      const row = this.rows[index];
      const element = this.row(row, this.rows[index - 1]);
      this.elements.set(row, element);
      elements.push(element);
    }
    const more = (/** @type {string} */ words, /** @type {number} */ to) =>
      h("li", { class: "more" }, h("button", { type: "button", onclick: () => this.go(this.rows[to]) }, words));
    if (from > 0) elements.unshift(more(`${from} earlier rows`, from - 1));
    if (until < this.rows.length) elements.push(more(`${this.rows.length - until} later rows`, until));
    this.list.replaceChildren(...elements);
  }

  /**
   * @param {Row} now
   * @param {Set<number>} chain the indexes of the story lines that caused the selected row
   */
  show(now, chain) {
    if (!this.elements.has(now)) this.render(this.rows.indexOf(now), ROWS);
    for (const [row, element] of this.elements) {
      const isNow = row === now;
      if (isNow) element.setAttribute("aria-current", "step");
      else element.removeAttribute("aria-current");
      element.classList.toggle("led", !isNow && row.place >= 0 && chain.has(row.place));
    }
    const element = this.elements.get(now);
    if (!element) return;
    const { top, bottom } = element.getBoundingClientRect();
    const frame = this.element.getBoundingClientRect();
    // Scroll the selected row to a third of the height, so that earlier and later rows are both visible.
    if (top < frame.top + 80 || bottom > frame.bottom - 40)
      this.element.scrollTop += top - frame.top - frame.height / 3;
  }

  /**
   * @param {Row} row
   * @param {Row | undefined} before
   */
  row(row, before) {
    const { storyLine, arrow, event } = row;
    const millis = storyLine?.who ? Math.floor(storyLine.time) : this.run.millis(event);
    const later = before && millis - timeOf(this.run, before) / 1000 >= LATER;
    const time = storyLine && !storyLine.who && storyLine.kind !== "violated" ? "" : `${later ? "…" : ""}${millis}`;
    const kind = storyLine ? storyLine.kind : `message ${arrow?.how ?? ""}`;
    return h(
      "li",
      {
        class: kind,
        "data-key": row.key,
        onclick: (/** @type {MouseEvent} */ click) =>
          click.target instanceof HTMLElement && !click.target.closest("form") && this.go(row),
      },
      h("span", { class: "time", title: inSeconds(millis) }, time),
      this.drawLanes(row),
      storyLine
        ? this.words(row)
        : h("span", { class: "text", title: arrow?.words }, arrow?.words, h("em", {}, FATES[arrow?.how ?? "arrives"])),
    );
  }

  /** @param {Row} row */
  drawLanes({ storyLine, arrow, event }) {
    const lanes = h("span", { class: "lanes", style: `width:${this.lanes.length * LANE}px`, "aria-hidden": "true" });
    this.lanes.forEach((node, index) => {
      const status = this.run.status(node, event);
      const replica = this.partition?.replicas.find((one) => one.node === node);
      const part = replica ? this.run.part(replica, event).part : status;
      const isHere = storyLine?.node === node;
      const shape = storyLine?.kind === "fault" && isHere ? SHAPES.down : "●";
      lanes.append(
        h("i", { class: `lane ${part}`, style: `left:${index * LANE + LANE / 2}px` }),
        (isHere && h("b", { style: `left:${index * LANE + LANE / 2}px` }, shape)) || "",
      );
    });
    if (arrow) {
      const [from, to] = [this.lanes.indexOf(arrow.from), this.lanes.indexOf(arrow.to)];
      // A process without a lane is drawn to the right of the last lane.
      const [x, y] = [from, to].map((lane) => (lane < 0 ? this.lanes.length : lane) * LANE + LANE / 2);
      const way = x === y ? "itself" : x < y ? "right" : "left";
      lanes.append(h("s", { class: way, style: `left:${Math.min(x, y)}px;width:${Math.abs(x - y)}px` }));
    }
    return lanes;
  }

  /** @param {Row} row */
  words(row) {
    const { storyLine } = row;
    if (!storyLine) return null;
    const rule =
      storyLine.rule &&
      h(
        "small",
        { class: "rule", title: "the rule that determines this behaviour in this release" },
        `${storyLine.rule.name}: ${storyLine.rule.value}`,
      );
    const [first, ...rest] = storyLine.text.split("\n");
    const text = h(
      "span",
      { class: "text" },
      storyLine.who && h("b", {}, storyLine.who, " "),
      storyLine.kind === "violated" && h("b", {}, "VIOLATED "),
      first,
      ...rest.map((line) => h("span", { class: "report" }, line)),
      rule,
    );
    if (storyLine.kind !== "asks") return text;
    const guess = this.guesses.get(row.key);
    if (guess !== undefined) {
      text.append((guess && h("span", { class: "report" }, `Your guess: ${guess}`)) || "");
      return text;
    }
    const field = h("input", {
      type: "text",
      name: "guess",
      "aria-label": "Your guess",
      placeholder: "What do you think?",
      autocomplete: "off",
    });
    const submit = (/** @type {SubmitEvent} */ event) => {
      event.preventDefault();
      this.guesses.set(row.key, field.value.trim());
      this.answer(row, field.value.trim());
    };
    text.append(h("form", { onsubmit: submit }, field, h("button", { type: "submit" }, "Continue")));
    return text;
  }
}

/**
 * Returns a short process name for the header of a lane.
 * @param {import("./run.js").Process} process
 */
function short({ name, kind, id }) {
  if (id === null) return name;
  return kind === "broker" ? `${id}` : `contr. ${id}`;
}

/**
 * Returns the text of the selected row, for the line above the view. If the selected event is a later one, the text
 * starts with the time of the row.
 * @param {Run} run
 * @param {Row} row
 * @param {number} event
 */
export function captionOf(run, { storyLine, arrow, event: own, place }, event) {
  const time =
    own !== event &&
    h("span", { class: "time" }, `at ${inSeconds(storyLine ? Math.floor(storyLine.time) : run.millis(own))}: `);
  if (arrow)
    return [
      h(
        "span",
        { class: "event" },
        time,
        h("b", {}, `${run.name(arrow.from)} → ${run.name(arrow.to)} `),
        shortened(arrow.words),
        FATES[arrow.how],
      ),
    ];
  if (!storyLine) return [];
  const question =
    storyLine.kind === "answers" &&
    run.trace.story
      .slice(0, place)
      .filter(({ kind }) => kind === "asks")
      .pop();
  if (question) return [h("span", { class: "asked" }, `${question.text} `), storyLine.text];
  if (["says", "asks", "answers"].includes(storyLine.kind))
    return [storyLine.kind === "asks" && h("b", {}, "Question: "), storyLine.text];
  const subject = storyLine.who ?? (storyLine.kind === "violated" ? "VIOLATED" : "Step:");
  return [
    h(
      "span",
      { class: "event" },
      time,
      h("b", {}, `${subject} `),
      shortened(storyLine.text.split("\n").slice(0, 2).join(": ")),
    ),
  ];
}

/** Limits a caption to about two lines, so that the view below it does not move. @param {string} text */
const shortened = (text) => (text.length > 170 ? `${text.slice(0, 170).replace(/ \S*$/, "")} …` : text);
