// The messages that travel along the links of the cluster diagram.

import { after, HELD, LOST } from "./run.js";
import { h, prefersReducedMotion } from "./dom.js";
import { placeLabel, pointAlong } from "./routes.js";

/** @typedef {import("./run.js").Sent} Sent */

/** The time that a message takes on the screen, in milliseconds. Its simulated latency would be too short to see. */
export const TRAVEL = 450;
/** The time that a message takes on a slide, where it travels again and again. */
const TRAVEL_ON_SLIDE = 2200;
/** The number of points at which the movement of a message is computed. */
const KEYFRAMES = 16;

/** What each kind of message is called. @type {Record<string, string>} */
export const MESSAGE_NAMES = {
  writes: "record",
  records: "record",
  fetches: "fetch",
  acknowledgements: "acknowledgement",
  rejections: "error",
  heartbeats: "heartbeat",
  requests: "other request",
};

/** Renders the symbol of a kind of message. @param {string} kind */
export const signOf = (kind) => h("i", { class: `sign ${kind}` });

/** @param {import("./routes.js").Point} point */
const translation = ([x, y]) => `${x}px ${y}px`;

export class Packets {
  /** @param {import("./links.js").Links} links */
  constructor(links) {
    this.links = links;
    this.element = h("div", { class: "link-labels", "aria-hidden": "true" });
    /**
     * The directions and kinds of the messages that are moving. A further one of the same is left out.
     * @type {Set<string>}
     */
    this.moving = new Set();
    /** Identifies the messages of the slide, and the layout for which they were placed. */
    this.repeated = "";
  }

  /**
   * Moves the messages that were sent after the event `since`.
   * @param {{ run: import("./run.js").Run, event: number }} now
   * @param {number} since
   * @param {(message: Sent) => number} durationOf in milliseconds
   */
  sendRecent({ run, event }, since, durationOf) {
    const cuts = after(run.trace.cuts, event) ?? [];
    for (const message of run.sentBetween(since, event)) {
      const { from, to, marks, kind } = message;
      const key = `${from}:${to}:${kind}`;
      if (!kind || this.moving.has(key)) continue;
      const stops = (marks & (HELD | LOST)) > 0 || cuts.some((cut) => cut[0] === from && cut[1] === to);
      const animation = this.move(message, h("span", { class: "packet" }, signOf(kind)), stops, durationOf(message));
      if (!animation) continue;
      this.moving.add(key);
      animation.addEventListener("finish", () => this.moving.delete(key));
    }
  }

  /**
   * Moves the selected message, with the name of its API.
   * @param {import("./rows.js").Arrow} arrow
   * @param {number} speed
   */
  sendSelected(arrow, speed) {
    this.element.querySelector(".labelled")?.remove();
    const packet = h("span", { class: "packet labelled" }, /^\w+( response)?/.exec(arrow.words)?.[0]);
    this.move(arrow, packet, !["arrives", "late"].includes(arrow.how), Math.max(150, TRAVEL / speed));
  }

  /**
   * Moves a message along its link once.
   * @param {{ from: number, to: number }} message
   * @param {HTMLElement} packet
   * @param {boolean} stops whether the message gets only halfway
   * @param {number} duration
   */
  move({ from, to }, packet, stops, duration) {
    const route = this.links.isDrawn(from, to) && this.links.route(from, to);
    if (!route || prefersReducedMotion()) return null;
    const points = Array.from({ length: KEYFRAMES + 1 }, (_, step) =>
      pointAlong(route, (step / KEYFRAMES) * (stops ? 0.5 : 1)),
    );
    this.element.append(packet);
    const animation = packet.animate(
      points.map((point) => ({ translate: translation(point) })),
      duration,
    );
    animation.addEventListener("finish", () => packet.remove());
    return animation;
  }

  /**
   * Shows the messages that a slide is about, with their names. They stand still if the reader prefers that.
   * @param {Sent[]} messages
   */
  repeat(messages) {
    const repeated = messages.length > 0 ? `${messages.map(({ sent }) => sent)} ${this.links.layout}` : "";
    if (repeated === this.repeated) return;
    this.clear();
    this.repeated = repeated;
    // The kinds take turns, because their labels would cover each other on the way.
    const kinds = [...new Set(messages.map(({ kind }) => kind))];
    /** @type {DOMRect[]} */
    const taken = [];
    for (const { from, to, kind } of messages) {
      const route = this.links.route(from, to);
      if (!route || !kind) continue;
      const packet = h("span", { class: "packet labelled" }, signOf(kind), MESSAGE_NAMES[kind]);
      this.element.append(packet);
      packet.style.translate = translation(placeLabel(route, 0.4, packet.getBoundingClientRect(), taken));
      if (prefersReducedMotion()) continue;
      const frames = Array.from({ length: KEYFRAMES + 1 }, (_, step) => ({
        offset: (kinds.indexOf(kind) + step / KEYFRAMES) / kinds.length,
        translate: translation(pointAlong(route, step / KEYFRAMES)),
        opacity: step % KEYFRAMES === 0 ? 0 : 1,
      }));
      const hidden = (/** @type {number} */ offset) => ({ offset, opacity: 0 });
      packet.animate([hidden(0), ...frames, hidden(1)], {
        duration: TRAVEL_ON_SLIDE * kinds.length,
        iterations: Infinity,
      });
    }
  }

  /** Stops the messages where they are, or lets them continue. @param {boolean} isMoving */
  setMoving(isMoving) {
    for (const animation of this.element.getAnimations({ subtree: true })) {
      if (isMoving) animation.play();
      else animation.pause();
    }
  }

  clear() {
    this.element.replaceChildren();
    this.moving.clear();
    this.repeated = "";
  }
}
