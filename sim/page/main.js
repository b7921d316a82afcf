// The page that shows a run. One moment is selected, and every panel shows the state at that moment.

import { FORMAT, Run } from "./run.js";
import { h, inSeconds, patch, withoutMarks } from "./dom.js";
import { Overview } from "./overview.js";
import { lanesOf, rowsOf, timeOf } from "./rows.js";
import { captionOf, Timeline } from "./timeline.js";
import { diagnosisOf, ending, ledTo, why } from "./aside.js";
import { beside, called, comparison } from "./beside.js";
import { metrics } from "./metrics.js";
import { countdowns } from "./countdowns.js";
import { alerts } from "./alerts.js";
import { Diagram } from "./cluster.js";
import { journey } from "./journey.js";
import { FailureDiagram } from "./failure.js";
import { CLUSTER_VIEW, FAILURE_VIEW, focusOf, VIEWS } from "./subjects.js";
import { Player } from "./player.js";
import { Filter } from "./filter.js";
import { introducedBy, isLesson, keyMoment, messagesOfSlide, needsDiagram } from "./lesson.js";
import { LAST_SLIDE, Slides } from "./slides.js";

/** @typedef {import("./rows.js").Row} Row */
/**
 * What the reader has chosen to see.
 * @typedef {{
 *   view: string,
 *   partition: string,
 *   group: string,
 *   record: string | null,
 *   story: boolean,
 *   slides: boolean,
 *   metrics: boolean,
 *   allMetrics: boolean,
 * }} Choices
 */

/**
 * Returns the title of a run. A failed test is named for its failure, and not for its cluster.
 * @param {import("./run.js").Trace} trace
 */
const titleOf = ({ head, failure }) => (failure ? `Failed test: ${failure.headline}` : head.title);

/** The page of a run. */
export class Page {
  /** @param {import("./run.js").Trace} given */
  constructor(given) {
    this.run = new Run(given);
    const { trace } = this.run;
    this.other = trace.beside ? new Run(trace.beside) : null;
    this.all = rowsOf(this.run, this.other && { other: this.other, name: called(this.other, this.run) });
    /** The time at which the longer run ends. */
    this.ends = Math.max(this.run.ends, this.other?.ends ?? 0);
    this.keyMoment = keyMoment(this.run, this.all);
    /** The rows that are currently visible. */
    this.rows = this.all;
    /** @type {Choices} */
    this.choices = {
      ...focusOf(trace),
      story: !trace.failure,
      metrics: false,
      allMetrics: false,
      slides: Boolean(trace.tour) || (isLesson(this.run) && !this.other),
      record: null,
    };
    /** What precedes the selected row in the URL fragment. A file with the whole tour names the lesson there. */
    this.fragment = trace.tour && !trace.tour.is_served ? `#lesson=${trace.tour.index + 1}&` : "#";
    this.questions = this.all.filter(({ storyLine }) => storyLine?.kind === "asks");
    /** The questions that were answered or skipped. @type {Set<Row>} */
    this.answered = new Set();
    /** The selected moment: a row, and an event and a time at or after that row. */
    this.now = this.all[0];
    this.event = this.now.event;
    this.micros = this.run.times[this.event];

    this.timeline = new Timeline(
      this.run,
      lanesOf(this.run, this.all),
      (row) => this.go(row),
      (row) => this.answer(row),
    );
    this.filter = new Filter(this.run, this.all, () => this.choose({}));
    /** @type {Player} */
    this.player = new Player(this);
    /** @type {Slides} */
    this.slides = new Slides(this);
    this.diagram = new Diagram();
    this.failure = trace.failure
      ? new FailureDiagram(trace.failure, ({ event, at }) => this.goToEvent(event, at))
      : null;
    const runs = this.other ? [this.run, this.other] : [this.run];
    const until = Math.max(...runs.map((run) => run.times[run.last]));
    /** One overview per run, all on the same time scale. */
    this.overviews = runs.map(
      (run) =>
        new Overview(
          run,
          until,
          this.other ? called(run, run === this.run ? this.other : this.run) : "",
          (micros) => this.moveTo(micros),
          { hasAxis: run === runs.at(-1), partition: this.choices.partition },
        ),
    );
    this.tabs = h("span", { class: "tabs" });
    this.toggles = h("span", { class: "toggles" });
    this.partitions = this.chooser("Partition", trace.partitions, (partition) => this.choose({ partition }));
    this.groups = this.chooser("Group", trace.groups, (group) => this.choose({ group }));
    this.caption = h("p", { class: "caption" });
    this.status = h("div", { class: trace.timers.length > 1 ? "status with-timers" : "status" });
    this.view = h("div", { class: "view" });
    this.secondRun = h("div");
    this.panels = h("div", { class: "panels" });
    this.comparison = h("div");
    const runHeading = this.other && h("h2", { class: "first-run" }, `First run: ${called(this.run, this.other)}`);
    const firstRun = h("div", {}, runHeading, this.status, this.diagram.element, this.failure?.element, this.view);
    this.state = h(
      "section",
      { class: "state", tabindex: 0, "aria-label": "State at the selected moment" },
      diagnosisOf(this.run),
      this.caption,
      this.comparison,
      h("div", { class: this.other ? "two-runs" : undefined }, firstRun, this.secondRun),
      this.panels,
    );
    this.clock = h("span", { class: "clock" });
    this.skip = h("button", { type: "button", onclick: () => this.skipQuestions() }, "Skip the questions");
    document.body.replaceChildren(...this.layout());

    this.refill();
    if (this.choices.slides) this.select(this.slides.rows[0]);
    else if (this.question) this.select(this.question);
    else this.goToKeyMoment();
    this.follow();
    if (trace.opens_us !== undefined) this.moveTo(trace.opens_us);
  }

  /**
   * @param {string} label
   * @param {{ name: string }[]} options
   * @param {(name: string) => void} choose
   */
  chooser(label, options, choose) {
    /** @type {HTMLSelectElement} */
    const select = h(
      "select",
      { "aria-label": label, hidden: options.length < 2, onchange: () => choose(select.value) },
      ...options.map(({ name }) => h("option", { value: name }, name)),
    );
    return select;
  }

  /** @returns {HTMLElement[]} */
  layout() {
    const { head } = this.run.trace;
    const button = (/** @type {string} */ sign, /** @type {string} */ title, /** @type {() => void} */ onclick) =>
      h("button", { type: "button", title, "aria-label": title, onclick }, sign);
    const rules = head.rules.map(({ name, value }) => `${name}: ${value}`);
    const facts = [
      `Kafka ${head.era}`,
      `seed ${head.seed}`,
      ...head.set,
      ...rules.filter((rule) => rule.endsWith("(override)")),
    ];
    const about = [
      this.questions.length === 0 && head.about.join(" "),
      rules.length > 0 && `Rules that affected this run: ${rules.join(" · ")}`,
      "Keys: p play, ← → step, Home, End, f next fault, m all messages, s story, / search. Click a record to follow it.",
    ];
    return [
      h(
        "header",
        {},
        h("h1", {}, titleOf(this.run.trace)),
        h(
          "details",
          {},
          h("summary", { class: "facts" }, facts.join(" · ")),
          ...about.map((text) => text && h("p", { class: "about" }, text)),
        ),
      ),
      h(
        "section",
        { class: "overviews", "aria-label": "Overview of the run" },
        ...this.overviews.map(({ element }) => element),
      ),
      h(
        "nav",
        { class: "controls", "aria-label": "Event navigation" },
        this.player.button,
        this.player.speeds,
        button("|◀", "First event (Home)", () => this.step(-Infinity)),
        button("◀", "Previous event (←)", () => this.step(-1)),
        button("▶", "Next event (→)", () => this.step(1)),
        button("▶|", "Last event (End)", () => this.step(Infinity)),
        button("▶▼", "Next fault or violation (f)", () => this.seek()),
        this.keyMoment && button("Key moment", "Key moment: the point of the story", () => this.goToKeyMoment()),
        this.skip,
      ),
      this.slides.element,
      h("nav", { "aria-label": "Views" }, this.tabs, this.partitions, this.groups, this.clock, this.toggles),
      h(
        "main",
        {},
        this.state,
        h("section", { class: "story", "aria-label": "Story" }, this.filter.element, this.timeline.element),
      ),
    ];
  }

  /** The first unanswered question. */
  get question() {
    return this.questions.find((row) => !this.answered.has(row));
  }

  /** The last event that the reader may see. */
  get limit() {
    return this.question?.event ?? this.run.last;
  }

  /** @returns {import("./run.js").ViewContext} */
  get context() {
    const { run, now, event, micros, choices } = this;
    // Highlight changes since the last row of an earlier event, because several rows can share one event.
    const since = event === now.event ? Math.min(event, this.nearest(event - 1).event) : event;
    const meant = new Set((now.storyLine?.text ?? now.arrow?.words ?? "").split(/[\s,:;()?]+|\.(?:\s|$)/));
    const [partition, group] = [
      run.trace.partitions.find(({ name }) => name === choices.partition),
      run.trace.groups.find(({ name }) => name === choices.group),
    ];
    const draws = choices.slides && isLesson(run) ? introducedBy(run, this.slides.upcoming) : () => true;
    return {
      run,
      event,
      micros: Math.min(micros, run.ends),
      since,
      meant,
      draws,
      partition,
      group,
      record: choices.record,
    };
  }

  /** Recomputes the visible rows: those that the filter selects, up to the first unanswered question. */
  refill() {
    const { question, run } = this;
    // Slides show what happens, without the steps that make it happen or check it.
    const isHidden = (/** @type {Row} */ { storyLine }) =>
      storyLine?.kind === "step" && (this.choices.slides || (isLesson(run) && storyLine.text.startsWith("expect ")));
    const all = this.all.filter((row) => !isHidden(row));
    const open = question ? all.indexOf(question) + 1 : all.length;
    this.rows = this.filter.apply(all.slice(0, open), this.now);
    this.skip.hidden = !question;
    if (!this.rows.includes(this.now)) this.select(this.nearest(this.event));
    this.timeline.fill(this.rows, this.context.partition, this.now);
    patch(this.timeline.end, question ? [] : ending(run, this.questions.length > 0));
  }

  /**
   * Returns the last visible row at or before an event, or the first row.
   * @param {number} event
   * @param {number} micros the time, if it is after the end of the first run
   * @returns {Row}
   */
  nearest(event, micros = 0) {
    const later = this.rows.findIndex((row) => row.event > event || (row.micros ?? 0) > micros);
    return this.rows[later < 0 ? this.rows.length - 1 : Math.max(0, later - 1)];
  }

  /** Makes a row visible. The questions before it count as answered. @param {Row} row */
  reveal(row) {
    if (this.rows.includes(row)) return;
    this.questions
      .filter((question) => this.all.indexOf(question) < this.all.indexOf(row))
      .forEach((question) => this.close(question));
    this.filter.clear();
    this.filter.messages.checked ||= !row.matters;
    this.refill();
  }

  /** Selects the row that the URL fragment names. */
  follow() {
    const key = location.hash.startsWith(this.fragment) ? location.hash.slice(this.fragment.length) : "";
    const named = key === LAST_SLIDE ? this.slides.rows.at(-1) : this.all.find((one) => one.key === key);
    const row = named ?? (/^\d+$/.test(key) && this.nearest(Number(key)));
    if (!row) return;
    this.reveal(row);
    this.select(row);
  }

  /** Selects the view and the moment that show the point of the story, if it has one. */
  goToKeyMoment() {
    const { row, event, micros } = this.keyMoment ?? { row: this.now, event: this.event, micros: this.micros };
    this.player.pause();
    this.reveal(row);
    if (this.keyMoment) Object.assign(this.choices, focusOf(this.run.trace));
    if (this.failure) this.choices.story = false;
    this.select(row, event, micros);
  }

  /**
   * Selects a moment without stopping the player.
   * @param {Row} row
   * @param {number} event
   * @param {number} micros
   */
  select(row, event = row.event, micros = timeOf(this.run, row)) {
    const arrow = row !== this.now && event === row.event && row.arrow;
    [this.now, this.event, this.micros] = [row, event, micros];
    this.show();
    if (arrow) this.diagram.packets.sendSelected(arrow, this.player.speed);
  }

  /** Selects a time, which may lie between two rows. @param {number} micros */
  moveTo(micros) {
    const time = Math.max(this.run.times[0], Math.min(micros, this.question ? this.run.times[this.limit] : this.ends));
    const event = Math.min(this.run.eventAt(time), this.limit);
    this.select(this.nearest(event, time), event, time);
  }

  /** Stops the player, and selects a row. @param {Row | undefined} row */
  go(row) {
    if (!row) return;
    this.player.pause();
    this.reveal(row);
    this.keepInAddress(row);
    this.select(row);
  }

  /** Makes a reload or a bookmark lead to a row. @param {Row} row */
  keepInAddress(row) {
    history.replaceState(null, "", this.fragment + row.key);
  }

  /**
   * Stops the player, and selects an event, which need not have a row.
   * @param {number} event
   * @param {number} micros
   */
  goToEvent(event, micros = this.run.times[event]) {
    this.player.pause();
    this.select(this.nearest(event), event, micros);
  }

  /** @param {number} by */
  step(by) {
    // Without the story, the rows of the sequence diagram are the only ones that the reader sees.
    if (this.choices.view === FAILURE_VIEW.name && !this.choices.story && Number.isFinite(by)) {
      this.failure?.step(by);
      return;
    }
    // While the story is hidden, there is no field for a guess.
    if (by === 1 && this.now === this.question && !this.choices.story) {
      this.answer(this.now);
      return;
    }
    this.go(this.rows[Math.max(0, Math.min(this.rows.length - 1, this.rows.indexOf(this.now) + by))]);
    if (by > 0 && this.now === this.question) this.timeline.element.querySelector("input")?.focus();
  }

  /** Selects the next fault, violation or unanswered question. */
  seek() {
    const { rows, question } = this;
    // Use the fault's own story line if it has one, otherwise the step that injected the fault.
    const row = (/** @type {number} */ event) =>
      rows.find(({ event: own, storyLine }) => own === event && storyLine?.kind === "fault") ?? this.nearest(event - 1);
    const faults = new Set(this.run.trace.faults.filter(({ mends }) => !mends).map(({ event }) => row(event)));
    const place = rows.indexOf(this.now);
    const next = rows.find(
      (row, index) => index > place && (faults.has(row) || row.storyLine?.kind === "violated" || row === question),
    );
    this.go(next ?? rows[rows.length - 1]);
  }

  /** Counts a question as answered. @param {Row} question */
  close(question) {
    this.answered.add(question);
    this.timeline.guesses.set(question.key, this.timeline.guesses.get(question.key) ?? "");
  }

  /** @param {Row} question */
  answer(question) {
    this.close(question);
    this.refill();
    this.step(1);
  }

  skipQuestions() {
    this.questions.forEach((question) => this.close(question));
    this.refill();
    this.goToKeyMoment();
  }

  /** @param {Partial<Choices>} choices */
  choose(choices) {
    Object.assign(this.choices, choices);
    this.refill();
    this.show();
  }

  /** Selects a view. The sequence diagram needs the story's room for the service's output. @param {string} view */
  chooseView(view) {
    if (view === FAILURE_VIEW.name) this.choose({ view, story: false });
    else if (this.choices.view === FAILURE_VIEW.name) this.choose({ view, story: true });
    else this.choose({ view });
  }

  /**
   * Performs the action that an element names in `data-do`, with the argument in `data-value`.
   * @param {Element} element
   */
  act(element) {
    const { choices, filter, slides } = this;
    const value = element.getAttribute("data-value") ?? "";
    /** @type {Record<string, () => void>} */
    const actions = {
      view: () => this.chooseView(value),
      partition: () => this.choose({ partition: value }),
      story: () => this.choose({ story: choices.slides || !choices.story, slides: false }),
      slides: () => {
        filter.clear();
        this.choose({ slides: !choices.slides });
        if (choices.slides) this.go(slides.rows[Math.max(0, slides.index)]);
      },
      metrics: () => this.choose({ metrics: !choices.metrics }),
      "all-metrics": () => this.choose({ allMetrics: !choices.allMetrics }),
      follow: () => {
        this.choose({ record: value === choices.record ? null : value });
        this.panels.querySelector(".journey")?.scrollIntoView({ block: "nearest" });
      },
      line: () => this.go(this.all.find(({ place }) => place === Number(value))),
      event: () => this.goToEvent(Number(value)),
      node: () => {
        filter.node.value = filter.node.value === value ? "" : value;
        this.choose({ story: true, slides: false });
      },
    };
    actions[element.getAttribute("data-do") ?? ""]?.();
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { target, key } = event;
    if (
      !(target instanceof Element) ||
      target.closest("input[type=text], input[type=search], dialog") ||
      event.ctrlKey ||
      event.metaKey ||
      event.altKey
    )
      return;
    const move = (/** @type {1 | -1} */ by) => () => (this.choices.slides ? this.slides.turn(by) : this.step(by));
    /** @type {Record<string, () => void>} */
    const keys = {
      ArrowRight: move(1),
      ArrowLeft: move(-1),
      Home: () => this.step(-Infinity),
      End: () => this.step(Infinity),
      j: move(1),
      k: move(-1),
      f: () => this.seek(),
      m: () => this.filter.messages.click(),
      p: () => this.player.toggle(),
      s: () => this.choose({ story: !this.choices.story }),
      "/": () => this.filter.text.focus(),
      // A presenter's remote control sends these keys.
      ...(this.choices.slides && { PageDown: move(1), PageUp: move(-1) }),
    };
    if (!keys[key] || (target.matches("select, [type=range]") && (key.length > 1 || !target.closest(".controls"))))
      return;
    event.preventDefault();
    keys[key]();
  }

  /** Updates the controls and all panels to show the selected moment. */
  show() {
    const { run, now, event, choices, context } = this;
    const toggle = (/** @type {string} */ label, /** @type {string} */ action, /** @type {boolean} */ isOn) =>
      h("button", { type: "button", "data-do": action, "data-value": label, "aria-pressed": String(isOn) }, label);
    const views = VIEWS.filter(({ exists }) => exists(run.trace));
    const isOnSlide = choices.slides && now === this.slides.rows[this.slides.index];
    const messages = isOnSlide ? messagesOfSlide(context, this.slides.index) : [];
    const view =
      isOnSlide && needsDiagram(run, this.slides.index)
        ? CLUSTER_VIEW
        : (views.find(({ name }) => name === choices.view) ?? views[0]);
    const showsStory = choices.story && !choices.slides;
    const showsLesson = choices.slides && isLesson(run);
    const { limit } = this;
    document.body.className = [
      showsStory && "with-story",
      choices.slides && "with-slides",
      showsLesson && "lesson-slides",
      `view-${view.name.toLowerCase()}`,
    ]
      .filter(Boolean)
      .join(" ");
    patch(
      this.tabs,
      views.map(({ name }) => toggle(name, "view", name === view.name)),
    );
    patch(this.toggles, [
      this.slides.rows.length > 0 && toggle("Slides", "slides", choices.slides),
      toggle("Story", "story", showsStory),
    ]);
    if (this.partitions.value !== choices.partition) this.partitions.value = choices.partition;
    if (this.groups.value !== choices.group) this.groups.value = choices.group;
    this.clock.textContent = inSeconds(Math.floor(this.micros / 1000));
    if (choices.slides) this.slides.show();

    this.caption.classList.toggle("past", showsLesson && !isOnSlide);
    this.caption.setAttribute("aria-live", this.player.isPlaying ? "off" : "polite");
    // Between two slides of a lesson, the text of an event would use words that the lesson has not introduced.
    const said = showsLesson ? this.slides.rows[Math.max(0, this.slides.index)] : now;
    // The caption stands above the first run. A row of the second run is described above that run's replicas.
    const isOfSecondRun = said.micros !== undefined;
    patch(
      this.caption,
      isOfSecondRun ? ["The first run has ended."] : captionOf(run, said, showsLesson ? said.event : event),
    );
    patch(this.status, [...alerts(context), ...(context.draws("timers") ? countdowns(context) : [])]);
    patch(this.comparison, [this.other && now === this.all.at(-1) && comparison(run, this.other)]);
    const causes = ledTo(run, now.place);
    patch(this.view, view.render(context));
    patch(this.secondRun, [this.other && beside(context, this.other, this.micros)]);
    patch(this.panels, [
      h("div", {}, journey(context, limit), showsStory && now.storyLine?.kind === "violated" && why(run, causes)),
      h(
        "section",
        { class: "metrics" },
        toggle("Metrics", "metrics", choices.metrics),
        ...(choices.metrics ? metrics(context, choices.allMetrics) : []),
      ),
    ]);
    this.diagram.element.hidden = view !== CLUSTER_VIEW;
    if (view === CLUSTER_VIEW) this.diagram.show(context, event === now.event && now.arrow ? [now.arrow] : messages);
    this.diagram.packets.repeat(messages);
    if (this.failure) {
      this.failure.element.hidden = view !== FAILURE_VIEW;
      this.failure.show(this.micros);
    }
    this.state.dataset["event"] = String(event);
    for (const overview of this.overviews) {
      const at = (/** @type {number} */ own) => (overview.run === run ? own : overview.run.eventAt(run.times[own]));
      overview.show(this.micros, limit < run.last ? at(limit) : overview.run.last, choices.partition);
    }
    this.timeline.show(now, new Set(causes));
  }
}

/** @type {Page | null} */
let shownPage = null;

/**
 * Shows a trace, or an error if its format is not supported.
 * @param {import("./run.js").Trace} trace
 */
function open(trace) {
  if (trace.format !== "trial-trace" || trace.version > FORMAT) {
    document.body.append(
      h(
        "p",
        {},
        `This page reads version ${FORMAT} of the trace format, and was given ${trace.format} ${trace.version}.`,
      ),
    );
  } else {
    document.title = withoutMarks(titleOf(trace));
    shownPage?.player.pause();
    shownPage = new Page(trace);
  }
}

addEventListener("keydown", (event) => shownPage?.key(event));
addEventListener("click", ({ target }) => {
  const element = target instanceof Element && target.closest("[data-do]");
  if (element) shownPage?.act(element);
});
addEventListener("resize", () => shownPage?.show());
// Render all rows for printing, because paper cannot load more.
addEventListener("beforeprint", () => shownPage?.timeline.render(0, shownPage.rows.length));

/**
 * The trace of one run, or those of all lessons of the tour.
 * @type {import("./run.js").Trace | { lessons: import("./run.js").Trace[] } | null}
 */
const given = JSON.parse(document.getElementById("trace")?.textContent ?? "null");

/** Shows what the URL fragment names. */
function followFragment() {
  if (!given || !("lessons" in given)) {
    shownPage?.follow();
    return;
  }
  const number = Number(/^#lesson=(\d+)/.exec(location.hash)?.[1]);
  open(given.lessons[number - 1] ?? given.lessons[0]);
}

addEventListener("hashchange", followFragment);
// In an iframe, the parent page sends the trace.
if (!given) addEventListener("message", (event) => event.source === parent && open(event.data));
else if ("lessons" in given) followFragment();
else open(given);
