// The page that shows a run. One event is selected, and every panel shows the state after that event.

import { FORMAT, Run } from "./run.js";
import { h, inSeconds } from "./dom.js";
import { replicas, SHAPES } from "./logs.js";
import { Overview } from "./overview.js";
import { lanesOf, rowsOf } from "./rows.js";
import { Timeline } from "./timeline.js";
import { ending, groups, ledTo, metrics, why } from "./aside.js";
import { charts } from "./charts.js";
import { beside, called, comparison } from "./beside.js";

/** @typedef {import("./rows.js").Row} Row */

/** Up to this many partitions, all logs are shown. With more, only the selected partition is shown. */
const PARTITIONS = 2;

/** The page of a run. */
class Page {
  /** @param {import("./run.js").Trace} trace */
  constructor(trace) {
    this.run = new Run(trace);
    this.other = trace.beside ? new Run(trace.beside) : null;
    this.all = rowsOf(this.run);
    /** The rows that are currently visible. */
    this.rows = this.all;
    this.isOpen = false;
    this.allMetrics = false;
    this.partition = 0;
    const questions = this.all.filter(({ told }) => told?.kind === "asks");
    this.questions = questions;
    /** The questions that were answered or skipped. @type {Set<Row>} */
    this.answered = new Set();
    this.now = this.all[0];
    this.timeline = new Timeline(this.run, lanesOf(this.run, this.all), (row) => this.go(row), (row) => this.answer(row));
    const runs = this.other ? [this.run, this.other] : [this.run];
    const until = Math.max(...runs.map((run) => run.times[run.last]));
    /** One overview per run, all on the same time scale. */
    this.overviews = runs.map((run) => {
      const name = this.other ? called(run, run === this.run ? this.other : this.run) : "";
      return new Overview(run, until, name, (micros) => this.goTo(this.run.eventAt(micros)), (partition) => this.choose(partition));
    });
    this.state = h("div", { class: "state", tabindex: 0, "aria-label": "Cluster state at the selected event" });
    this.clock = h("output", { class: "clock" });
    this.said = h("p", { class: "said", "aria-live": "polite" });
    this.slider = h("input", { type: "range", min: 0, value: 0, "aria-label": "Selected event", oninput: () => this.go(this.rows[Number(this.slider.value)]) });
    const every = h("input", { type: "checkbox", id: "every", onchange: () => this.open(every.checked) });
    this.every = every;
    const button = (/** @type {string} */ sign, /** @type {string} */ title, /** @type {() => void} */ onclick) => h("button", { type: "button", title, "aria-label": title, onclick }, sign);
    const { head } = trace;
    const facts = [head.era, `seed ${head.seed}`, ...head.set, ...head.rules.map(({ name, value }) => `${name}: ${value}`)];
    this.skip = h("button", { type: "button", class: "skip", onclick: () => this.skipQuestions() }, "Skip the questions");
    document.body.append(
      h("header", {}, h("h1", {}, head.title), h("p", { class: "facts", title: "release, seed, and the rules that affected this run" }, `Kafka ${facts.join(" · ")}`), questions.length === 0 && h("p", { class: "about" }, head.about.join(" "))),
      ...this.overviews.map(({ element }) => element),
      h(
        "nav",
        { "aria-label": "Event navigation" },
        button("|◀", "First event (Home)", () => this.step(-Infinity)),
        button("◀", "Previous event (←)", () => this.step(-1)),
        button("▶", "Next event (→)", () => this.step(1)),
        button("▶|", "Last event (End)", () => this.step(Infinity)),
        button("▶▼", "Next fault or violation (f)", () => this.seek()),
        this.slider,
        this.clock,
        h("label", { for: "every", title: "Also show messages that caused no story line (m)" }, every, " all messages"),
        questions.length > 0 && this.skip,
      ),
      h("main", {}, this.state, this.timeline.element),
      legend(),
      this.said,
    );
    addEventListener("keydown", (event) => this.key(event));
    addEventListener("hashchange", () => this.follow());
    // Render all rows for printing, because paper cannot load more.
    addEventListener("beforeprint", () => this.timeline.render(0, this.rows.length));
    this.follow();
  }

  /** The first unanswered question. */
  get question() {
    return this.questions.find((row) => !this.answered.has(row));
  }

  /** Recomputes the visible rows: up to the first unanswered question, with all messages only if selected. */
  refill() {
    const { question } = this;
    const until = question ? this.all.indexOf(question) + 1 : this.all.length;
    this.rows = this.all.slice(0, until).filter((row) => row.matters || this.isOpen);
    if (!this.rows.includes(this.now)) this.now = this.nearest(this.now.event);
    this.slider.max = String(this.rows.length - 1);
    this.skip.hidden = !question;
    this.timeline.fill(this.rows, this.run.trace.partitions[this.partition], this.now);
    const go = (/** @type {number} */ place) => this.go(this.rows.find((row) => row.place === place));
    const end = [...ending(this.run, this.questions.length > 0), ...(this.other ? comparison(this.run, this.other, go) : [])];
    this.timeline.end.replaceChildren(...(question ? [] : end.filter((part) => part instanceof Node)));
  }

  /**
   * Returns the last visible row at or before an event.
   * @param {number} event
   * @returns {Row}
   */
  nearest(event) {
    const rows = this.rows;
    let found = rows[0];
    for (const row of rows) {
      if (row.event > event) break;
      found = row;
    }
    return found;
  }

  /** Selects the row that the URL fragment names. Questions before that row count as answered. */
  follow() {
    const key = decodeURIComponent(location.hash.slice(1));
    const row = this.all.find((one) => one.key === key) ?? (/^\d+$/.test(key) ? this.nearest(Number(key)) : null);
    if (row) {
      const place = this.all.indexOf(row);
      this.questions.filter((question) => this.all.indexOf(question) < place).forEach((question) => this.answered.add(question));
      if (!row.matters) this.every.checked = this.isOpen = true;
      this.now = row;
    }
    this.refill();
    this.show();
  }

  /** @param {Row | undefined} row */
  go(row) {
    if (!row) return;
    this.now = row;
    history.replaceState(null, "", `#${row.key}`);
    this.show();
  }

  /** @param {number} event */
  goTo(event) {
    this.go(this.nearest(event));
  }

  /** @param {number} by */
  step(by) {
    const rows = this.rows;
    const place = Math.max(0, Math.min(rows.length - 1, rows.indexOf(this.now) + by));
    this.go(rows[place]);
    if (by > 0 && this.now === this.question) this.timeline.element.querySelector("input")?.focus();
  }

  /** Selects the next fault, violation or unanswered question. */
  seek() {
    const { rows, question } = this;
    // Use the fault's own story line if it has one, otherwise the step that injected the fault.
    const row = (/** @type {number} */ event) => rows.find(({ event: own, told }) => own === event && told?.kind === "fault") ?? this.nearest(event - 1);
    const faults = new Set(this.run.trace.faults.filter(({ mends }) => !mends).map(({ event }) => row(event)));
    const place = rows.indexOf(this.now);
    const next = rows.find((row, index) => index > place && (faults.has(row) || row.told?.kind === "violated" || row === question));
    this.go(next ?? rows[rows.length - 1]);
  }

  /** @param {Row} row */
  answer(row) {
    this.answered.add(row);
    this.refill();
    this.step(1);
  }

  skipQuestions() {
    this.questions.forEach((row) => this.answered.add(row));
    this.questions.forEach(({ key }) => this.timeline.guesses.has(key) || this.timeline.guesses.set(key, ""));
    this.refill();
    this.show();
  }

  /** @param {boolean} isOpen */
  open(isOpen) {
    this.isOpen = this.every.checked = isOpen;
    this.refill();
    this.show();
  }

  /** @param {number} partition */
  choose(partition) {
    this.partition = partition;
    this.refill();
    this.show();
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const isTyping = event.target instanceof HTMLInputElement && event.target.type === "text";
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    const isSlider = event.target === this.slider;
    /** @type {Record<string, () => void>} */
    const keys = {
      ArrowRight: () => this.step(1),
      ArrowLeft: () => this.step(-1),
      Home: () => this.step(-Infinity),
      End: () => this.step(Infinity),
      j: () => this.step(1),
      k: () => this.step(-1),
      f: () => this.seek(),
      m: () => this.open(!this.isOpen),
    };
    const action = keys[event.key];
    if (!action || (isSlider && event.key.length > 1)) return;
    event.preventDefault();
    action();
  }

  /** Updates all panels to show the selected event. */
  show() {
    const { run, now } = this;
    const { trace } = run;
    const rows = this.rows;
    const place = rows.indexOf(now);
    // Highlight changes since the last row of an earlier event, because several rows can share one event.
    let since = place - 1;
    while (since >= 0 && rows[since].event === now.event) since--;
    const before = since >= 0 ? rows[since].event : now.event;
    const causes = ledTo(run, now.place);
    // Ignore faults that affect no process, such as a scenario holding back messages.
    const fault = trace.faults.filter(({ event, node, mends }) => !mends && node !== null && event <= now.event).pop();
    const partitions = trace.partitions.length <= PARTITIONS ? trace.partitions : trace.partitions.slice(this.partition, this.partition + 1);
    const controller = activeController(run, now.event);
    const meant = new Set((now.told?.text ?? now.arrow?.words ?? "").split(/[\s,:;()]+/));
    const parts = [
      h("p", { class: "moment" }, h("b", {}, `${run.millis(now.event)} ms`), ` controller: ${controller}`),
      ...partitions.map((partition) => replicas(run, partition, now.event, before, meant)),
      this.other && beside(run, this.other, now.event, before, this.partition, meant),
      why(run, now.place, causes, (index) => this.go(rows.find((row) => row.place === index))),
      groups(run, now.event),
      charts(run, now.event),
      metrics(run, now.event, fault ?? null, this.allMetrics, (all) => {
        this.allMetrics = all;
        this.show();
      }),
    ];
    this.state.replaceChildren(...parts.filter((part) => part !== null));
    this.state.dataset["event"] = String(now.event);
    this.clock.value = inSeconds(run.millis(now.event));
    this.slider.value = String(place);
    this.slider.setAttribute("aria-valuetext", `${run.millis(now.event)} ms`);
    for (const overview of this.overviews) {
      const at = (/** @type {number} */ moment) => (overview.run === run ? moment : overview.run.eventAt(run.times[moment]));
      overview.show(at(now.event), this.question ? at(this.question.event) : overview.run.last, this.partition);
    }
    this.timeline.show(now, new Set(causes));
    this.said.textContent = now.told ? `${now.told.who ?? ""} ${now.told.text}` : (now.arrow?.words ?? "");
  }
}

/**
 * @param {Run} run
 * @param {number} event
 */
function activeController(run, event) {
  const found = run.trace.controller.filter(([from]) => from <= event).pop()?.[1];
  return found ? `${run.trace.nodes[found[0]].name}, epoch ${found[1]}` : "none";
}

function legend() {
  const shapes = `${SHAPES.leader} leader  ${SHAPES.follower} follower  ${SHAPES.paused} paused  ${SHAPES.down} down`;
  return h("footer", {}, `${shapes} · a cell is a batch, with its leader epoch; the bar is the high watermark (records to its left are committed); a dotted bar is the last stable offset · keys: ← → Home End, f fault, m messages`);
}

/**
 * Shows a trace, or an error if its format is not supported.
 * @param {import("./run.js").Trace} trace
 */
function open(trace) {
  if (trace.format !== "trial-trace" || trace.version > FORMAT) {
    document.body.append(h("p", {}, `This page reads version ${FORMAT} of the trace format, and was given ${trace.format} ${trace.version}.`));
  } else {
    document.title ||= trace.head.title;
    new Page(trace);
  }
}

/** @type {import("./run.js").Trace | null} */
const given = JSON.parse(document.getElementById("trace")?.textContent ?? "null");
if (given) open(given);
// In an iframe, the parent page sends the trace.
else addEventListener("message", (event) => event.source === parent && open(event.data), { once: true });
