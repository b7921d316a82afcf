// The layout of the playground, and the drawing of one moment in it.

import { h, patch } from "../dom.js";
import { Diagram } from "../cluster.js";
import { isGrouped, showsAllPartitions } from "../nodes.js";
import { MESSAGE_NAMES, signOf } from "../packets.js";
import { ActionBar } from "./actions.js";
import { Axis } from "./axis.js";
import { Cards, inTenths } from "./cards.js";
import { NetworkFaults } from "./network.js";
import { Notice } from "./notice.js";
import { PartitionChoice } from "./partition.js";
import { beginOf } from "./session.js";
import { Switches } from "./switches.js";

/** @typedef {import("./learn.js").Shown} Shown */
/** @typedef {import("../run.js").ViewContext} ViewContext */

/** The kinds of message in the legend. */
const LEGEND = ["records", "acknowledgements", "rejections", "fetches", "heartbeats", "requests"];
/** A batch that was added or removed stands out for this many microseconds. */
const FRESH = 300e3;
const WITHOUT_CARDS =
  "After each fault, a card here shows who waited and why, and which records were lost or repeated.";

export class Board {
  /**
   * @param {import("./session.js").Opening} opening
   * @param {{ challenge: import("./challenge.js").ChallengePanel | null, comparison: HTMLElement }} panels
   * @param {{
   *   onSeek: (micros: number) => void,
   *   onSwitch: (name: string, value: string) => void,
   *   onChoice: () => void,
   * }} listeners `onChoice` is for a choice that changes only the picture
   */
  constructor(opening, { challenge, comparison }, { onSeek, onSwitch, onChoice }) {
    this.sentence = h("p", { class: "sentence", role: "status" });
    this.timers = h("div", { class: "timers" });
    this.diagram = new Diagram();
    this.partition = new PartitionChoice(onChoice);
    this.caption = h("span");
    this.notice = new Notice();
    this.network = new NetworkFaults(!opening.challenge, onChoice);
    this.actions = new ActionBar(opening, this.network, onChoice);
    this.playButton = h("button", { type: "button", class: "primary", "data-do": "play" });
    this.clock = h("span", { class: "clock" });
    this.axis = new Axis(onSeek);
    this.switches = new Switches(opening.releases, onSwitch);
    this.missed = h("div");
    this.cards = h("div", { class: "cards" });
    /** On a phone, the cards are below the cluster. This leads to them. */
    this.cue = h("button", { type: "button", class: "cue", "data-do": "cards", hidden: true });
    this.keeping = h(
      "span",
      { class: "row" },
      h("button", { type: "button", "data-do": "save" }, "Save"),
      h("button", { type: "button", "data-do": "reset" }, "Start again"),
    );
    this.costs = h(
      "section",
      {},
      h("div", { class: "row" }, h("h2", {}, "What it cost"), this.keeping),
      this.missed,
      this.cards,
    );
    this.dock = h(
      "section",
      { class: "dock", "aria-label": "Controls" },
      this.notice.element,
      this.actions.element,
      h("div", { class: "transport" }, this.playButton, this.clock, this.axis.element),
    );
    const sidebar = h("div", { class: "sidebar" }, this.switches.element, this.network.element, comparison, this.costs);
    this.element = h(
      "div",
      { class: "board" },
      h("section", { class: "standing", "aria-label": "Result" }, ...(challenge?.standing ?? [this.cue])),
      h("div", { class: "scrolling" }, challenge?.task, this.stage(), sidebar),
      this.dock,
    );
  }

  stage() {
    const legend = LEGEND.map((kind) => h("span", {}, signOf(kind), MESSAGE_NAMES[kind]));
    return h(
      "section",
      { class: "stage", "aria-label": "The cluster" },
      this.sentence,
      h("div", { class: "above" }, this.timers, this.partition.element),
      h("div", { class: "canvas", "data-do": "link" }, this.diagram.element),
      h(
        "p",
        { class: "legend" },
        ...legend,
        h("span", {}, h("i", { class: "mark" }), "high watermark"),
        h("span", {}, "ISR: in-sync replicas"),
        this.caption,
      ),
    );
  }

  /** Shows what depends only on the session. @param {Shown} shown @param {boolean} hasActed */
  showSession({ picture }, hasActed) {
    this.switches.show(picture);
    this.keeping.hidden = !hasActed && picture.actions.every(({ at_us: at }) => at < beginOf(picture));
    this.network.show(!this.keeping.hidden);
    patch(
      this.missed,
      picture.missed.map((sentence) => h("p", { class: "finding" }, sentence)),
    );
  }

  /**
   * @param {Shown} shown
   * @param {number} micros
   * @returns {ViewContext}
   */
  contextAt({ run, picture: { actions }, costs }, micros) {
    const name = this.partition.at({ run, actions, costs }, micros);
    const context = {
      run,
      event: run.eventAt(micros),
      micros,
      since: run.eventAt(micros - FRESH),
      meant: new Set(),
      draws: (/** @type {string} */ part) => part !== "offsets",
      partition: run.trace.partitions.find((partition) => partition.name === name),
      group: undefined,
      record: undefined,
      cells: 6,
    };
    return { ...context, hands: this.actions.handsIn(context, actions) };
  }

  /**
   * @param {ViewContext} context
   * @param {Shown} shown
   * @param {{ needs: import("./needs.js").Needs, seen: number }} known `seen` is the latest time that was shown
   * @param {{ text: string, timer: HTMLElement | undefined, speedUp: number }} headline
   */
  draw(context, { picture, costs }, { needs, seen }, { text, timer, speedUp }) {
    const { run, micros } = context;
    const { actions } = picture;
    const begins = Math.min(beginOf(picture), micros);
    patch(this.sentence, [text]);
    patch(this.timers, [timer, speedUp > 1 && h("span", { class: "faster" }, `▸▸ ${speedUp}× as fast`)]);
    patch(this.clock, [inTenths(micros)]);
    this.axis.show({ begins, ends: run.ends, micros, seen }, actions, costs);
    const cards = new Cards(
      { run, actions, costs, needs },
      { begins, micros, partition: context.partition?.name ?? "" },
    ).render();
    this.cue.hidden = cards.length === 0;
    patch(this.cue, [`${cards[0]?.querySelector(".cost p")?.textContent ?? "What it cost"} ↓`]);
    patch(this.cards, cards.length > 0 ? cards : [h("p", { class: "empty" }, WITHOUT_CARDS)]);
    this.partition.show(context, !showsAllPartitions(run));
    this.actions.show(context);
    this.diagram.show(context);
    this.hideClipped();
    patch(this.caption, [
      isGrouped(run)
        ? `Roles and lines are those of ${context.partition?.name}; the counts are of partitions that a broker leads and follows`
        : "#7: an offset, coloured by leader epoch",
    ]);
  }

  /** Says which action the page is carrying out. @param {ViewContext} context @param {string} text */
  showAwaited(context, text) {
    patch(this.sentence, [text]);
    this.actions.show(context);
  }

  /** A log that is too long for its box shows its end. This hides what the left edge would cut in two. */
  hideClipped() {
    const clipped = [...this.diagram.tiers.querySelectorAll(".log")].flatMap((log) => {
      const edge = log.getBoundingClientRect().left;
      return [...log.querySelectorAll(".cell, .from")].filter((part) => part.getBoundingClientRect().left < edge - 0.5);
    });
    for (const part of this.diagram.tiers.querySelectorAll(".cell, .from"))
      part.classList.toggle("clipped", clipped.includes(part));
  }
}
