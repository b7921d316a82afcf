// The playground: a running cluster that a learner breaks by hand.
//
// Trial has always run the session a little beyond the moment that is shown. The page plays that run. A click or a
// switch makes another session, and the page continues in the run of that one.

import { Run } from "../run.js";
import { h, patch, prefersReducedMotion, withoutMarks } from "../dom.js";
import { Diagram } from "../cluster.js";
import { isGrouped } from "../nodes.js";
import { MESSAGE_NAMES, signOf, TRAVEL } from "../packets.js";
import { keepSession } from "./address.js";
import { Axis } from "./axis.js";
import { cardsAt, inTenths } from "./cards.js";
import { ChallengePanel } from "./challenge.js";
import { Clerk } from "./clerk.js";
import { comparisonOf } from "./comparison.js";
import { Details } from "./details.js";
import { download, messageOf } from "./files.js";
import { handsAt, instructionFor } from "./hands.js";
import { NetworkFaults } from "./network.js";
import { Judge } from "./judge.js";
import { newsOf } from "./news.js";
import { advanceSlowly, countdownFor, episodesOf, REAL_TIME, speedUp } from "./pace.js";
import { sentenceAt } from "./sentence.js";
import { answerTo, beginOf, cutAt, freshSession, LOOKAHEAD, originOf, requestOf, withMove } from "./session.js";
import { RELEASE, Switches } from "./switches.js";

/** @typedef {import("./session.js").Session} Session */
/** @typedef {import("./session.js").Picture} Picture */
/**
 * A session with its run.
 * @typedef {object} Shown
 * @property {Session} session
 * @property {Picture} picture
 * @property {Run} run
 * @property {import("./pace.js").Episode[]} episodes
 * @property {import("./news.js").News[]} news
 * @property {import("./session.js").Costs | null} costs null until Trial has computed them
 */

/** A run is asked for from this many microseconds before the shown moment, so that its links are known. */
const BEHIND = 6e6;
/** The next run is asked for this many microseconds before the shown one ends. */
const AHEAD = 8e6;
/** The longest session, in virtual microseconds. Each click runs all of it again. */
const LONGEST_SESSION = 30 * 60e6;
/** A switch plays the run again from this many microseconds before the first fault. */
const LEAD_IN = 1.5e6;
/** The real time between two drawings of the same event, in milliseconds. */
const DRAWING_INTERVAL = 100;
/** A learner is aiming for this many real milliseconds after their pointer has moved over a node. */
const AIMING = 1500;
/** The kinds of message in the legend. */
const LEGEND = ["records", "acknowledgements", "rejections", "fetches", "heartbeats", "requests"];

/** Returns the time from which a run is played: shortly before its first fault. @param {Picture} picture */
function replayTime(picture) {
  const begins = beginOf(picture);
  const first = picture.actions.find(({ at_us: at }) => at >= begins);
  return Math.max(begins, (first?.at_us ?? begins) - LEAD_IN);
}

/**
 * Returns the costs that have begun by a time.
 * @param {import("./session.js").Costs} costs
 * @param {number} micros
 */
const costsUntil = ({ waits, records }, micros) => ({
  waits: waits.filter(({ began_us: at }) => at <= micros),
  records: records.filter(({ at_us: at }) => at <= micros),
});

export class Playground {
  /**
   * @param {Clerk} clerk
   * @param {import("./session.js").ScenarioFile} file
   * @param {import("./session.js").Opening} opening
   */
  constructor(clerk, file, opening) {
    this.clerk = clerk;
    /** Judges and compares, so that a click never waits for that. */
    this.secondClerk = new Clerk();
    this.file = file;
    this.opening = opening;
    /** @type {Shown | null} */
    this.shown = null;
    /** The virtual time that is shown, and the latest one that was. */
    this.micros = 0;
    this.seen = 0;
    this.isPlaying = true;
    /** The learner's actions that have not been carried out yet. They run one after the other. @type {Promise<void>} */
    this.actions = Promise.resolve();
    this.pendingActions = 0;
    /** Whether the clock stands until the run of an action has arrived. */
    this.isHeld = false;
    /** Whether a longer run could not be had. It is not asked for again until the learner acts. */
    this.isStuck = false;
    /** The real time until which the learner is aiming at a node. */
    this.aimsUntil = 0;
    /** The values of the switches before their latest change. @type {Pick<Session, "era" | "set"> | null} */
    this.before = null;
    this.partition = "";
    /** What the last drawing has shown. */
    this.drawn = { event: -1, at: 0, speedUp: 0 };

    this.sentence = h("p", { class: "sentence", role: "status" });
    this.notice = h("p", { class: "notice", role: "alert", hidden: true });
    this.timers = h("div", { class: "timers" });
    this.instruction = h("p", { class: "instruction" });
    this.caption = h("span");
    this.diagram = new Diagram();
    this.playButton = h("button", { type: "button", class: "primary", "data-do": "play" });
    this.clock = h("span", { class: "clock" });
    this.axis = new Axis((micros) => this.seek(micros));
    this.switches = new Switches(opening.releases, (name, value) => this.enqueue(() => this.changeSwitch(name, value)));
    this.network = new NetworkFaults(!opening.challenge);
    this.challenge = opening.challenge && new ChallengePanel(file.name, opening.about, opening.challenge);
    this.comparison = h("section");
    this.judge = new Judge(this.secondClerk, this.challenge);
    this.cards = h("div", { class: "cards" });
    this.keeping = h(
      "span",
      { class: "row" },
      h("button", { type: "button", "data-do": "save" }, "Save"),
      h("button", { type: "button", "data-do": "reset" }, "Start again"),
    );
    this.details = new Details();
    this.detailsButton = h("button", { type: "button", "data-do": "details", "aria-pressed": "false" }, "Details");
    this.board = h("div", { class: "board" }, this.stage(), this.sidebar());
  }

  stage() {
    const legend = LEGEND.map((kind) => h("span", {}, signOf(kind), MESSAGE_NAMES[kind]));
    return h(
      "section",
      { class: "stage", "aria-label": "The cluster" },
      this.sentence,
      this.timers,
      h("div", { class: "canvas" }, this.diagram.element, this.instruction),
      h(
        "p",
        { class: "legend" },
        ...legend,
        h("span", {}, h("i", { class: "mark" }), "high watermark"),
        h("span", {}, "ISR: in-sync replicas"),
        this.caption,
      ),
      h("div", { class: "transport" }, this.playButton, this.clock, this.axis.element),
    );
  }

  sidebar() {
    const costs = h(
      "section",
      {},
      h("div", { class: "row" }, h("h2", {}, "What it cost"), this.keeping),
      this.judge.element,
      this.cards,
    );
    return h(
      "div",
      { class: "sidebar" },
      this.challenge?.element,
      this.switches.element,
      this.network.element,
      this.notice,
      this.comparison,
      costs,
    );
  }

  /** Shows the page, and starts its clock. @param {Partial<Session>} linked the session that the address has */
  async begin(linked) {
    const { title, challenge, notes } = this.opening;
    await this.load({ ...freshSession(this.opening), ...linked }, { near: 0, timeOf: replayTime });
    document.title = withoutMarks(title);
    const label =
      challenge && h("span", { class: "label" }, challenge.number ? `Challenge ${challenge.number}` : "Challenge");
    const header = h(
      "header",
      {},
      h("b", { class: "brand" }, "Trial"),
      h("h1", {}, label, title),
      h("a", { href: "course.html" }, "Course"),
      this.detailsButton,
    );
    document.body.replaceChildren(header, h("main", {}, this.board, this.details.element));
    this.say(notes.join(" "), "plain");
    this.setPlaying(true);
    addEventListener("click", ({ target }) => this.click(target));
    addEventListener("keydown", (event) => this.key(event));
    this.diagram.tiers.addEventListener("pointermove", ({ target }) => {
      if (target instanceof Element && target.closest(".is-up:has(.buttons)"))
        this.aimsUntil = performance.now() + AIMING;
    });
    this.diagram.tiers.addEventListener("pointerover", () => this.draw());
    addEventListener("resize", () => this.draw());
    let before = performance.now();
    const frame = (/** @type {number} */ now) => {
      // A browser draws no frames of a hidden page. That time is not played.
      this.advance(Math.max(0, Math.min(now - before, 100)));
      before = now;
      requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
    this.judge.keepJudging(() => {
      const { session, picture } = this.current;
      return {
        request: requestOf(this.file, cutAt(session, picture, this.micros)),
        isSolution: session.is_solution ?? false,
      };
    });
  }

  /** The run that is shown. */
  get current() {
    if (!this.shown) throw new Error("no run has arrived yet");
    return this.shown;
  }

  /**
   * Runs a session, and shows it. The promise ends when its picture is shown; its costs follow.
   * @param {Session} session
   * @param {object} options
   * @param {number} [options.near] about the time that will be shown
   * @param {(picture: Picture) => number} [options.timeOf] the moment to show. Default: the clock goes on.
   * @param {boolean} [options.hasSamePast] whether the run equals the shown one until now, so that its costs still hold
   * @returns {Promise<void>}
   */
  load(session, { near = this.micros, timeOf, hasSamePast = false }) {
    return new Promise((resolve, reject) => {
      /** @type {Shown | undefined} */
      let shown;
      const onPicture = (/** @type {Picture} */ picture) => {
        const run = new Run(picture.trace);
        const known = hasSamePast ? this.current.costs : null;
        // A fault changes the future, and a longer run does not.
        const costs = known && timeOf ? costsUntil(known, this.micros) : known;
        shown = { session, picture, run, episodes: episodesOf(run), news: newsOf(run, picture, costs), costs };
        this.show(shown, timeOf?.(picture));
        resolve();
      };
      const question = {
        do: "play",
        session: requestOf(this.file, session),
        from_us: Math.max(0, Math.floor(near - BEHIND)),
      };
      answerTo(this.clerk, question, onPicture).then(
        (costs) => shown && this.onCosts(shown, costs),
        (error) => (shown ? this.say(messageOf(error)) : reject(error)),
      );
    });
  }

  /**
   * @param {Shown} shown
   * @param {number | undefined} micros
   */
  show(shown, micros) {
    this.shown = shown;
    if (micros !== undefined) {
      this.micros = micros;
      this.seen = micros;
      this.diagram.packets.clear();
    }
    this.partition ||= shown.run.trace.partitions[0]?.name ?? "";
    this.switches.show(shown.picture);
    const { era, set, keeps, moves } = shown.session;
    const isFresh =
      era === this.opening.era && keeps === this.opening.keeps && moves.length === 0 && Object.keys(set).length === 0;
    keepSession(isFresh ? null : shown.session, this.file.text);
    this.keeping.hidden = isFresh && shown.picture.actions.every(({ at_us: at }) => at < beginOf(shown.picture));
    this.network.show(!this.keeping.hidden);
    this.draw();
  }

  /**
   * @param {Shown} shown
   * @param {import("./session.js").Costs} costs
   */
  onCosts(shown, costs) {
    shown.costs = costs;
    shown.news = newsOf(shown.run, shown.picture, costs);
    // Only one partition's log is drawn in a large cluster. It is the one that suffers most.
    const longest = [...costs.waits].sort((one, other) => other.lasted_us - one.lasted_us);
    const names = [...costs.records.filter(({ kind }) => kind === "lost"), ...longest].map(
      ({ partition }) => partition,
    );
    this.partition =
      names.find((name) => shown.run.trace.partitions.some((partition) => partition.name === name)) ?? this.partition;
    this.draw();
    this.compare(shown, costs).catch((error) => this.say(`The faults cannot be compared: ${messageOf(error)}`));
  }

  /**
   * Plays the faults of a run with the former values of the switches, and shows both outcomes.
   * @param {Shown} shown
   * @param {import("./session.js").Costs} costs
   */
  async compare({ session, picture, run }, costs) {
    const { before } = this;
    if (!before) return;
    /** @type {Picture[]} */
    const pictures = [];
    const question = { do: "play", session: requestOf(this.file, { ...session, ...before }) };
    const otherCosts = await answerTo(this.secondClerk, question, (other) => pictures.push(other));
    if (this.before !== before) return;
    patch(this.comparison, [
      comparisonOf(
        { picture: pictures[0], costs: otherCosts },
        { picture, costs },
        run.trace.shares.length === 0 && run.trace.consumers.length > 0,
      ),
    ]);
  }

  /**
   * Carries out an action after the earlier ones. If it fails, the page says why and stays as it was.
   * @param {() => Promise<void>} action
   */
  enqueue(action, holdsClock = true) {
    this.pendingActions++;
    this.isHeld ||= holdsClock;
    this.isStuck = false;
    const fail = (/** @type {unknown} */ error) => {
      this.say(messageOf(error));
      this.switches.show(this.current.picture);
      this.isStuck = !holdsClock;
      if (this.isStuck) this.setPlaying(false);
    };
    this.actions = this.actions
      .then(action)
      .catch(fail)
      .finally(() => {
        this.pendingActions--;
        this.isHeld &&= this.pendingActions > 0;
      });
  }

  /** Injects a fault at the shown moment. It replaces all later ones. @param {object[]} steps */
  async inject(...steps) {
    const { session, picture } = this.current;
    const past = cutAt(session, picture, this.micros);
    this.say("");
    await this.load(withMove(past, steps), { timeOf: (next) => originOf(next) + past.lasts_us, hasSamePast: true });
  }

  /** @param {string} name @param {string} value */
  async changeSwitch(name, value) {
    const { session, picture } = this.current;
    const isLimited = this.opening.challenge?.most_changes === 1;
    const base = isLimited ? { ...session, era: this.opening.era, set: {} } : session;
    const set = { ...base.set, [name]: value };
    if (name === RELEASE || value === (picture.switches.find((one) => one.name === name)?.in_file ?? ""))
      delete set[name];
    const next = { ...base, era: name === RELEASE ? value : base.era, set };
    const hasPast = picture.actions.length > 0 || Boolean(this.current.costs?.records.length);
    const offset = Math.max(0, this.micros - originOf(picture));
    const time = hasPast
      ? { near: replayTime(picture), timeOf: replayTime }
      : { timeOf: (/** @type {Picture} */ other) => originOf(other) + offset };
    await this.load(next, time).catch((error) => {
      throw new Error(`This run cannot be played with ${name} ${value}: ${messageOf(error)}`);
    });
    const isChanged = next.era !== base.era || JSON.stringify(next.set) !== JSON.stringify(base.set);
    this.before = hasPast && isChanged ? { era: base.era, set: base.set } : null;
    patch(this.comparison, []);
    this.say(hasPast ? `The same run plays again, with ${name} ${value}.` : "", "plain");
    this.setPlaying(true);
  }

  /** Plays a session from its start, without a comparison. @param {Session} session */
  async restart(session) {
    this.before = null;
    patch(this.comparison, []);
    this.say("");
    await this.load(session, { near: beginOf(this.current.picture), timeOf: replayTime });
    this.judge.beginAttempt();
    this.setPlaying(true);
  }

  async showSolution() {
    const solution = this.challenge?.challenge.solution;
    if (solution)
      await this.restart({
        ...freshSession(this.opening),
        ...solution,
        era: solution.era ?? this.opening.era,
        is_solution: true,
      });
  }

  /** Returns the session as a scenario file. @returns {Promise<{ text: string, hash: string }>} */
  saved() {
    return answerTo(this.clerk, { do: "save", session: requestOf(this.file, this.current.session) });
  }

  async save() {
    const { text, hash } = await this.saved();
    download("session.json", text, "application/json");
    this.say(`Saved. \`trial run session.json\` replays this run, with the hash \`${hash}\`.`, "done");
  }

  async toggleDetails() {
    const opens = this.details.element.hidden;
    if (opens)
      await this.details.show(this.clerk, { name: "session.json", text: (await this.saved()).text }, this.micros);
    this.details.element.hidden = !opens;
    this.board.hidden = opens;
    this.detailsButton.setAttribute("aria-pressed", String(opens));
    this.setPlaying(!opens);
  }

  /** @param {EventTarget | null} target */
  click(target) {
    if (!(target instanceof Element)) return;
    const element = target.closest("[data-do]");
    const value = element?.getAttribute("data-value") ?? "";
    /** @type {Record<string, () => void>} */
    const actions = {
      play: () => this.setPlaying(!this.isPlaying),
      step: () => this.enqueue(() => this.inject(...this.network.stepsOfButton(this.context, JSON.parse(value)))),
      link: () => this.enqueue(() => this.inject(this.network.stepOfLink(this.context, value.split(":").map(Number)))),
      // A touch screen cannot point, and some browsers do not focus a button that is clicked.
      node: () => element?.querySelector("button")?.focus(),
      save: () => this.enqueue(() => this.save()),
      reset: () => this.enqueue(() => this.restart(freshSession(this.opening))),
      solution: () => this.enqueue(() => this.showSolution()),
      details: () => this.enqueue(() => this.toggleDetails()),
    };
    actions[element?.getAttribute("data-do") ?? ""]?.();
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { target, key } = event;
    if (!(target instanceof Element) || event.ctrlKey || event.metaKey || event.altKey) return;
    // A link of the diagram is not a native button.
    if (target.matches("g") && (key === "Enter" || key === " ")) this.click(target);
    else if (key === " " && target.matches("body, [type=range]") && !this.board.hidden)
      this.setPlaying(!this.isPlaying);
    else return;
    event.preventDefault();
  }

  /** Shows a message, or hides it if the text is empty. @param {string} text */
  say(text, kind = "") {
    patch(this.notice, [text]);
    this.notice.className = `notice ${kind}`;
    this.notice.hidden = !text;
  }

  /** @param {boolean} isPlaying */
  setPlaying(isPlaying) {
    this.isPlaying = isPlaying;
    this.isStuck &&= !isPlaying;
    this.playButton.textContent = isPlaying ? "Freeze" : "Play";
    this.diagram.packets.setMoving(isPlaying);
    this.draw();
  }

  /** Stops the clock at a time. @param {number} micros */
  seek(micros) {
    this.micros = Math.min(micros, this.current.run.ends);
    this.seen = Math.max(this.seen, this.micros);
    this.diagram.packets.clear();
    this.setPlaying(false);
  }

  /** Asks for the run around the shown moment, if the one at hand does not cover it. */
  keepCovered() {
    const { session, picture, run } = this.current;
    const [from, until] = picture.window_us;
    const isEnding = this.micros > run.ends - AHEAD && session.lasts_us < LONGEST_SESSION;
    const isOutside = this.micros < from || (this.micros > until - AHEAD && until < run.ends);
    if (this.pendingActions > 0 || this.isStuck || !(isOutside || (isEnding && this.isPlaying))) return;
    this.enqueue(
      () =>
        this.load(isEnding ? { ...session, lasts_us: session.lasts_us + LOOKAHEAD } : session, { hasSamePast: true }),
      false,
    );
  }

  /** @param {number} elapsed the real milliseconds since the last frame */
  advance(elapsed) {
    this.keepCovered();
    if (!this.isPlaying || this.isHeld) return;
    const { run, episodes, picture } = this.current;
    const since = run.eventAt(this.micros);
    const factor = this.drawn.speedUp;
    const isEven = factor > 0 || prefersReducedMotion();
    const { micros, travel } = isEven
      ? { micros: this.micros + elapsed * REAL_TIME * Math.max(1, factor), travel: TRAVEL }
      : advanceSlowly(episodes, this.micros, elapsed);
    this.micros = Math.max(this.micros, Math.min(micros, run.ends, picture.window_us[1]));
    this.seen = Math.max(this.seen, this.micros);
    const event = run.eventAt(this.micros);
    if (event !== this.drawn.event || performance.now() - this.drawn.at >= DRAWING_INTERVAL) this.draw();
    this.diagram.packets.sendRecent(this.context, since, () => travel);
    if (this.micros >= run.ends && this.current.session.lasts_us >= LONGEST_SESSION) {
      this.say(`A session ends after ${LONGEST_SESSION / 60e6} minutes. Go back in time, or start again.`);
      this.setPlaying(false);
    }
  }

  /** @returns {import("../run.js").ViewContext} */
  get context() {
    const { run, picture } = this.current;
    const event = run.eventAt(this.micros);
    const partition = run.trace.partitions.find(({ name }) => name === this.partition);
    const cells = Math.max(
      2,
      Math.min(6, Math.floor(this.diagram.element.clientWidth / run.ofKind("broker").length / 64)),
    );
    const hands = handsAt(this.opening, run, event, picture.actions);
    // A batch that was added or removed stands out for a moment.
    const since = run.eventAt(this.micros - 300e3);
    return {
      run,
      event,
      micros: this.micros,
      since,
      meant: new Set(),
      draws: (part) => part !== "offsets",
      partition,
      group: undefined,
      record: undefined,
      cells,
      hands,
    };
  }

  draw() {
    if (!this.shown || !this.board.isConnected || this.board.hidden) return;
    const { context, micros } = this;
    const { session, picture, run, news, costs } = this.current;
    const begins = Math.min(beginOf(picture), micros);
    const { actions } = picture;
    const sentence = sentenceAt(context, { news, costs, actions });
    const timer = countdownFor(context, sentence);
    const isWaiting = sentence.kind === "wait" || (sentence.kind === "state" && timer !== undefined);
    // The clock does not hurry before the learner has had the chance to act, or while they aim.
    const isFirstMoveDue = this.challenge !== null && this.opening.faults.length > 0 && session.moves.length === 0;
    let factor = isWaiting && !isFirstMoveDue ? speedUp(timer, micros) : 0;
    if (performance.now() < this.aimsUntil) factor = Math.min(factor, 1);
    this.drawn = { event: context.event, at: performance.now(), speedUp: factor };

    patch(this.sentence, [sentence.text]);
    patch(this.timers, [
      timer?.element,
      factor > 1 && this.isPlaying && h("span", { class: "faster" }, `▸▸ ${factor}× as fast`),
    ]);
    patch(this.clock, [inTenths(micros)]);
    this.axis.show({ begins, ends: run.ends, micros, seen: this.seen }, actions, costs);
    const cards = cardsAt({ run, actions, costs }, { begins, micros });
    patch(
      this.cards,
      cards.length > 0
        ? cards
        : [
            h(
              "p",
              { class: "empty" },
              "After each fault, a card here shows who waited and why, and which records were lost or repeated.",
            ),
          ],
    );
    this.diagram.show(context);
    const aimed = this.diagram.element.querySelector(".buttons [title]:is(:hover, :focus-visible)");
    patch(this.instruction, [
      aimed ? `${aimed.textContent}: ${aimed.getAttribute("title")}` : instructionFor(this.opening),
    ]);
    patch(this.caption, [this.captionOf(run)]);
  }

  /** Explains what the brokers' boxes show. @param {Run} run */
  captionOf(run) {
    if (isGrouped(run))
      return `Roles and lines are those of ${this.partition}; the counts are of partitions that a broker leads and follows`;
    return `#7: an offset, coloured by leader epoch${run.trace.partitions.length > 3 ? `; only ${this.partition} is drawn` : ""}`;
  }
}
