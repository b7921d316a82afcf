// The playground: a running cluster that a learner breaks by hand.
//
// Trial has always run the session a little beyond the moment that is shown. The page plays that run. A step or a
// switch makes another session, and the page continues in the run of that one.

import { Run } from "../run.js";
import { h, prefersReducedMotion, withoutMarks } from "../dom.js";
import { TRAVEL } from "../packets.js";
import { Board } from "./board.js";
import { inTenths } from "./cards.js";
import { ChallengePanel } from "./challenge.js";
import { Clerk } from "./clerk.js";
import { Comparison } from "./comparison.js";
import { Details } from "./details.js";
import { download, messageOf } from "./files.js";
import { SessionHistory } from "./history.js";
import { Judge } from "./judge.js";
import { Needs } from "./needs.js";
import { newsOf } from "./news.js";
import { advanceSlowly, countdownFor, episodesOf, REAL_TIME, speedUp } from "./pace.js";
import { sentenceAt } from "./sentence.js";
import { answerTo, attemptOf, beginOf, cutAt, freshSession, LOOKAHEAD, originOf } from "./session.js";
import { requestOf, withMove, withSwitch } from "./session.js";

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
/**
 * How the page goes on to another run.
 * @typedef {object} Transition
 * @property {number} [near] about the time that will be shown
 * @property {(picture: Picture) => number} [timeOf] the moment to show. Default: the clock goes on.
 * @property {boolean} [hasSamePast] whether the run equals the shown one until now, so that its costs still hold
 * @property {boolean} [erases] whether it lacks something that the learner has done, so that Back must undo it
 */

/** A run is asked for from this many microseconds before the shown moment, so that its links are known. */
const BEHIND = 6e6;
/** The next run is asked for this many microseconds before the shown one ends. */
const AHEAD = 8e6;
/** A switch plays the run again from this many microseconds before the first fault. */
const LEAD_IN = 1.5e6;
/** The real time between two drawings of the same event, in milliseconds. */
const DRAWING_INTERVAL = 100;
/** A learner is aiming for this many real milliseconds after they have pointed at a node or at the controls. */
const AIMING = 1500;
/** The clock is not faster than a real one for this many microseconds after a step, so that the next can be timed. */
const AFTER_STEP = 4e6;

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
const costsUntil = (costs, micros) => ({
  ...costs,
  waits: costs.waits.filter(({ began_us: at }) => at <= micros),
  records: costs.records.filter(({ at_us: at }) => at <= micros),
  failures: costs.failures.filter(({ at_us: at }) => at <= micros),
});

export class Playground {
  /**
   * @param {Clerk} clerk
   * @param {import("./session.js").ScenarioFile} file
   * @param {import("./session.js").Opening} opening
   */
  constructor(clerk, file, opening) {
    this.clerk = clerk;
    this.file = file;
    this.opening = opening;
    /** @type {Shown | null} */
    this.shown = null;
    /** The virtual time that is shown, and the latest one that was. */
    this.micros = 0;
    this.seen = 0;
    this.isPlaying = true;
    /** Whether the learner has pressed Freeze. A step starts a clock that stands for another reason. */
    this.isFrozen = false;
    /** The learner's actions that have not been carried out yet. They run one after the other. @type {Promise<void>} */
    this.queue = Promise.resolve();
    this.pendingActions = 0;
    /** What the page says while the clock stands for the run of an action. It is empty at other times. */
    this.awaited = "";
    /** Whether a longer run could not be had. It is not asked for again until the learner acts. */
    this.isStuck = false;
    /** The real time until which the learner is aiming. */
    this.aimsUntil = 0;
    /** What the last drawing has shown. */
    this.drawn = { event: -1, at: 0, speedUp: 0 };
    /** Whether the next frame must draw. One action changes the page several times, and a drawing takes long. */
    this.isOutdated = false;

    // A step never waits for a judgement or a comparison.
    const secondClerk = new Clerk();
    const challenge = opening.challenge && new ChallengePanel(file.name, opening.about, opening.challenge);
    this.judge = challenge && new Judge(secondClerk, file, challenge);
    this.comparison = new Comparison(secondClerk, file);
    this.needs = new Needs(() => this.drawSoon());
    this.board = new Board(
      opening,
      { challenge, comparison: this.comparison.element },
      {
        onSeek: (micros) => this.seek(micros),
        onSwitch: (name, value) => this.enqueue(`Running with ${name} ${value}…`, () => this.changeSwitch(name, value)),
        onChoice: () => this.draw(),
      },
    );
    this.notice = this.board.notice;
    this.history = new SessionHistory(file.text);
    this.details = new Details();
    this.detailsButton = h("button", { type: "button", "data-do": "details", "aria-pressed": "false" }, "Details");
  }

  /** Shows the page with the session of its address, and starts its clock. */
  async begin() {
    const { title, challenge, notes } = this.opening;
    this.notice.say(notes.join(" "), "plain");
    await this.loadAddress();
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
    document.body.replaceChildren(header, h("main", {}, this.board.element, this.details.element));
    this.setPlaying(true);
    addEventListener("click", (event) => this.click(event));
    addEventListener("keydown", (event) => this.key(event));
    const aim = (/** @type {Event} */ { target }) => {
      if (target instanceof Element && target.closest(".node, .actions")) this.aimsUntil = performance.now() + AIMING;
    };
    ["pointermove", "pointerdown", "keyup"].forEach((kind) => addEventListener(kind, aim));
    addEventListener("resize", () => this.draw());
    let before = performance.now();
    const frame = (/** @type {number} */ now) => {
      // A browser draws no frames of a hidden page. That time is not played.
      this.advance(Math.max(0, Math.min(now - before, 100)));
      if (this.isOutdated) this.draw();
      before = now;
      requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
    if (this.history.entry.hasDetails) this.onAddress();
    this.judge?.keepJudging(() => cutAt(this.current.session, this.current.picture, this.micros));
  }

  /** The run that is shown. */
  get current() {
    if (!this.shown) throw new Error("no run has arrived yet");
    return this.shown;
  }

  /** Shows the session of the address, unless the page has it. If that cannot be played, it shows a fresh one. */
  async loadAddress() {
    const fresh = freshSession(this.opening);
    const { micros } = this.history.entry;
    try {
      this.history.isUnplayed = false;
      const { session: kept, isOfOtherText } = this.history.read();
      const session = { ...fresh, ...kept };
      if (this.shown && attemptOf(session) === attemptOf(this.shown.session)) return;
      await this.load(session, { near: micros ?? 0, timeOf: (it) => micros ?? replayTime(it) });
      if (isOfOtherText)
        this.notice.say("These steps were made with another text of the file. They play on the present one.", "plain");
    } catch (error) {
      this.history.isUnplayed = true;
      await this.load(fresh, { near: 0, timeOf: replayTime });
      this.notice.say(`The steps in the address cannot be played: ${messageOf(error)}.`);
    }
  }

  /** Follows the browser's Back and Forward. */
  onAddress() {
    this.history.isAhead = true;
    this.enqueue("Returning…", async () => {
      this.notice.say("");
      await this.loadAddress();
      await this.showDetails(this.history.entry.hasDetails ?? false);
    });
  }

  /**
   * Runs a session, and shows it. The promise ends when its picture is shown; its costs follow.
   * @param {Session} session
   * @param {Transition} transition
   * @returns {Promise<void>}
   */
  load(session, transition) {
    const { near = this.micros, timeOf, hasSamePast } = transition;
    return new Promise((resolve, reject) => {
      /** @type {Shown | undefined} */
      let shown;
      const onPicture = (/** @type {Picture} */ picture) => {
        const run = new Run(picture.trace);
        const known = hasSamePast ? this.current.costs : null;
        // A fault changes the future, and a longer run does not.
        const costs = known && timeOf ? costsUntil(known, this.micros) : known;
        shown = { session, picture, run, episodes: episodesOf(run), news: newsOf(run, picture, costs), costs };
        this.show(shown, transition);
        resolve();
      };
      const request = requestOf(this.file, session);
      const question = { do: "play", session: request, from_us: Math.max(0, Math.floor(near - BEHIND)) };
      answerTo(this.clerk, question, onPicture).then(
        (costs) => shown && this.onCosts(shown, costs),
        (error) => (shown ? this.notice.say(messageOf(error)) : reject(error)),
      );
    });
  }

  /** @param {Shown} shown @param {Transition} transition */
  show(shown, { timeOf, hasSamePast = false, erases = false }) {
    const { session, picture, run } = shown;
    if (erases) this.history.beginEntry(this.micros);
    if (timeOf) {
      const past = hasSamePast ? this.current.picture.actions.filter(({ at_us: at }) => at <= this.micros) : [];
      this.needs.beginAttempt(
        past.map(({ step }) => step),
        this.micros,
      );
      this.micros = Math.min(timeOf(picture), run.ends);
      this.seen = this.micros;
      // The pace was that of the former run, and the next drawing sets it again.
      this.drawn.speedUp = Math.min(1, this.drawn.speedUp);
      this.board.diagram.packets.clear();
      this.judge?.onChange(hasSamePast);
    }
    this.shown = shown;
    const hasActed = attemptOf(session) !== attemptOf(freshSession(this.opening));
    // A session that has all steps of the file also has those that an edit adds.
    const keeps = session.keeps === this.opening.keeps ? undefined : session.keeps;
    this.history.keep(hasActed ? { ...session, keeps } : null);
    this.board.showSession(shown, hasActed);
    this.comparison.show(session, run);
    this.drawSoon();
  }

  /**
   * @param {Shown} shown
   * @param {import("./session.js").Costs} costs
   */
  onCosts(shown, costs) {
    shown.costs = costs;
    shown.news = newsOf(shown.run, shown.picture, costs);
    this.drawSoon();
    if (shown === this.shown && shown.picture.actions.length > 0) this.needs.check(requestOf(this.file, shown.session));
  }

  /**
   * Carries out an action after the earlier ones. If it fails, the page says why and stays as it was.
   * @param {string} awaited what the page says meanwhile. Without that, the clock goes on.
   * @param {() => Promise<void>} action
   */
  enqueue(awaited, action) {
    this.pendingActions++;
    this.awaited = awaited || this.awaited;
    this.isStuck = false;
    const fail = (/** @type {unknown} */ error) => {
      this.notice.say(messageOf(error));
      this.board.switches.show(this.current.picture);
      this.isStuck = !awaited;
      if (this.isStuck) this.setPlaying(false);
    };
    const finish = () => {
      this.pendingActions--;
      if (this.pendingActions === 0) this.awaited = "";
      this.drawSoon();
    };
    this.queue = this.queue.then(action).catch(fail).finally(finish);
    // The clock stands until the answer is there, so a whole drawing would only delay the request.
    if (awaited) this.board.showAwaited(this.context, awaited);
    return this.queue;
  }

  /** Injects a fault at the shown moment. It replaces all later ones. @param {object[]} steps */
  async inject(steps) {
    const { session, picture } = this.current;
    const past = cutAt(session, picture, this.micros);
    const ofFile = picture.actions.filter(({ step }) => step >= past.keeps && step < session.keeps);
    const erased = session.moves.length - past.moves.length + new Set(ofFile.map(({ step }) => step)).size;
    const timeOf = (/** @type {Picture} */ next) => originOf(next) + past.lasts_us;
    await this.load(withMove(past, steps), { timeOf, hasSamePast: true, erases: erased > 0 });
    const words = `This step replaces the ${erased === 1 ? "step" : `${erased} steps`} after ${inTenths(this.micros)}.`;
    this.notice.say(erased > 0 ? words : "", "erased");
    if (!this.isFrozen) this.setPlaying(true);
  }

  /** @param {string} name @param {string} value */
  async changeSwitch(name, value) {
    const { session, picture, costs } = this.current;
    const isLimited = this.opening.challenge?.most_changes === 1;
    const base = isLimited ? { ...session, era: this.opening.era, set: {}, before: undefined } : session;
    const isAsInFile = value === (picture.switches.find((one) => one.name === name)?.in_file ?? "");
    const next = withSwitch(base, { name, value, isAsInFile });
    const hasPast = picture.actions.length > 0 || Boolean(costs?.records.length);
    const isCompared = hasPast && attemptOf(next) !== attemptOf(base);
    const offset = Math.max(0, this.micros - originOf(picture));
    const time = hasPast
      ? { near: replayTime(picture), timeOf: replayTime }
      : { timeOf: (/** @type {Picture} */ other) => originOf(other) + offset };
    await this.load(isCompared ? next : { ...next, before: undefined }, time).catch((error) => {
      throw new Error(`This run cannot be played with ${name} ${value}: ${messageOf(error)}`);
    });
    const missed = this.current.picture.missed.filter((sentence) => !picture.missed.includes(sentence));
    this.notice.say(
      hasPast ? [`The steps play again, with ${name} ${value}.`, ...missed.slice(0, 1)].join(" ") : "",
      "plain",
    );
    this.setPlaying(true);
  }

  /** Replaces the session, and plays the new one from its start. @param {Session} session */
  async restart(session) {
    const own = this.current.session;
    const erases = !own.is_solution && attemptOf(own) !== attemptOf(freshSession(this.opening));
    await this.load(session, { near: beginOf(this.current.picture), timeOf: replayTime, erases });
    this.notice.say(erases ? "Your steps and switches are put aside." : "", "erased");
    this.setPlaying(true);
  }

  async showSolution() {
    const solution = this.opening.challenge?.solution;
    if (!solution) return;
    const era = solution.era ?? this.opening.era;
    await this.restart({ ...freshSession(this.opening), ...solution, era, is_solution: true });
  }

  /** Returns the session as a scenario file. @returns {Promise<{ text: string, hash: string }>} */
  saved() {
    return answerTo(this.clerk, { do: "save", session: requestOf(this.file, this.current.session) });
  }

  async save() {
    const { text, hash } = await this.saved();
    download("session.json", text, "application/json");
    const kinds = ["write-wait", "read-wait"].filter((kind) =>
      this.current.costs?.waits.some((it) => it.kind === kind),
    );
    const why =
      kinds.length > 0 ? ` \`trial why session.json --failure ${kinds[0]}\` explains the longest such wait.` : "";
    this.notice.say(`Saved. \`trial run session.json\` replays this run, with the hash \`${hash}\`.${why}`, "done");
  }

  /** The details have their own entry in the history, so that Back closes them. */
  async toggleDetails() {
    if (!this.details.element.hidden) {
      history.back();
      return;
    }
    await this.showDetails(true);
    this.history.beginEntry(this.micros, { micros: this.micros, hasDetails: true });
  }

  /** @param {boolean} opens */
  async showDetails(opens) {
    if (!opens && this.details.element.hidden) return;
    if (opens)
      await this.details.show(this.clerk, { name: "session.json", text: (await this.saved()).text }, this.micros);
    this.details.element.hidden = !opens;
    this.board.element.hidden = opens;
    this.detailsButton.setAttribute("aria-pressed", String(opens));
    this.setPlaying(!opens);
  }

  /** @param {MouseEvent} event */
  click(event) {
    const element = event.target instanceof Element ? event.target.closest("[data-do]") : null;
    // The second click of a double click would hit whatever the first has put under the pointer.
    if (!element || event.detail > 1) return;
    const value = element.getAttribute("data-value") ?? "";
    const { actions, diagram, costs } = this.board;
    const takeStep = () => {
      const name = element.getAttribute("aria-label") ?? element.textContent;
      return this.enqueue(`${name}…`, () => this.inject(JSON.parse(value)));
    };
    /** @type {Record<string, () => void>} */
    const handlers = {
      play: () => this.togglePlaying(),
      node: () => {
        actions.selectInDiagram(this.context, [Number(value)]);
        // A click without a count is a key.
        if (event.detail === 0) actions.nodes.focus();
      },
      link: () => {
        const ends = diagram.links.nearest(event);
        if (ends) actions.selectInDiagram(this.context, ends);
      },
      step: () => actions.once(takeStep),
      cards: () => costs.scrollIntoView(),
      undo: () => history.back(),
      dismiss: () => this.notice.say(""),
      save: () => this.enqueue("Saving…", () => this.save()),
      reset: () => this.enqueue("Starting again…", () => this.restart(freshSession(this.opening))),
      solution: () => this.enqueue("Starting a solution…", () => this.showSolution()),
      details: () => this.enqueue("Running the session with all details…", () => this.toggleDetails()),
    };
    handlers[element.getAttribute("data-do") ?? ""]?.();
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const { target, key } = event;
    if (!(target instanceof Element) || event.ctrlKey || event.metaKey || event.altKey) return;
    if (key !== " " || !target.matches("body, [type=range]") || this.board.element.hidden) return;
    this.togglePlaying();
    event.preventDefault();
  }

  togglePlaying() {
    this.setPlaying(!this.isPlaying);
    this.isFrozen = !this.isPlaying;
  }

  /** @param {boolean} isPlaying */
  setPlaying(isPlaying) {
    this.isPlaying = isPlaying;
    this.isFrozen &&= !isPlaying;
    this.isStuck &&= !isPlaying;
    this.board.playButton.textContent = isPlaying ? "Freeze" : "Play";
    this.board.diagram.packets.setMoving(isPlaying);
    this.drawSoon();
  }

  /** Stops the clock at a time. @param {number} micros */
  seek(micros) {
    this.micros = Math.min(micros, this.current.run.ends);
    this.seen = Math.max(this.seen, this.micros);
    this.board.diagram.packets.clear();
    this.judge?.onChange(false);
    this.setPlaying(false);
  }

  /** Asks for the run around the shown moment, if the one at hand does not cover it. */
  keepCovered() {
    const { session, picture, run } = this.current;
    const [from, until] = picture.window_us;
    const isEnding = this.micros > run.ends - AHEAD && session.lasts_us < this.opening.longest_us;
    const isOutside = this.micros < from || (this.micros > until - AHEAD && until < run.ends);
    if (this.pendingActions > 0 || this.isStuck || !(isOutside || isEnding)) return;
    const next = isEnding ? { ...session, lasts_us: session.lasts_us + LOOKAHEAD } : session;
    this.enqueue("", () => this.load(next, { hasSamePast: true }));
  }

  /** @param {number} elapsed the real milliseconds since the last frame */
  advance(elapsed) {
    this.keepCovered();
    if (!this.isPlaying || this.awaited) return;
    const { run, episodes, picture, session } = this.current;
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
    this.board.diagram.packets.sendRecent({ run, event }, since, () => travel);
    const longest = this.opening.longest_us;
    if (this.micros >= run.ends && session.lasts_us >= longest) {
      this.notice.say(`A session ends after ${longest / 60e6} minutes. Go back in time, or start again.`);
      this.setPlaying(false);
    }
  }

  get context() {
    return this.board.contextAt(this.current, this.micros);
  }

  /**
   * Returns by which factor the clock is faster than a real one, or 0 if it slows down for each record.
   * @param {import("./sentence.js").Sentence} sentence
   * @param {{ ends_us: number, length_us: number } | undefined} timer
   */
  paceOf(sentence, timer) {
    const { session, picture } = this.current;
    const latest = picture.actions.findLast(({ at_us: at }) => at <= this.micros && at >= beginOf(picture));
    if (latest && this.micros < latest.at_us + AFTER_STEP) return 1;
    const isWaiting = sentence.kind === "wait" || (sentence.kind === "state" && timer !== undefined);
    // The clock does not hurry before the learner has had the chance to act, or while they aim.
    const isFirstMoveDue = this.opening.challenge && this.opening.faults.length > 0 && session.moves.length === 0;
    if (!isWaiting || isFirstMoveDue) return 0;
    return performance.now() < this.aimsUntil ? 1 : speedUp(timer, this.micros);
  }

  drawSoon() {
    this.isOutdated = true;
  }

  draw() {
    this.isOutdated = false;
    if (!this.shown || !this.board.element.isConnected || this.board.element.hidden) return;
    const { context } = this;
    const { picture, news, costs } = this.shown;
    const sentence = sentenceAt(context, { news, costs, actions: picture.actions });
    const timer = countdownFor(context, sentence);
    const factor = this.paceOf(sentence, timer);
    this.drawn = { event: context.event, at: performance.now(), speedUp: factor };
    const headline = {
      text: this.awaited || sentence.text,
      timer: timer?.element,
      speedUp: this.isPlaying ? factor : 0,
    };
    this.board.draw(context, this.shown, { needs: this.needs, seen: this.seen }, headline);
  }
}
