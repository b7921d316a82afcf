// The links of the cluster diagram, and the messages on them. They are drawn between the boxes as the browser has laid
// them out.

import { after, HELD, IDLE, LOST } from "./run.js";
import { h, patch, prefersReducedMotion, svg } from "./dom.js";
import { isGrouped } from "./nodes.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {[x: number, y: number]} Point */
/** A quadratic curve. @typedef {[start: Point, control: Point, end: Point]} Curve */

/** A link is drawn for this many microseconds after a message. */
const IN_USE = 5e6;
/** The maximum number of links in a grouped cluster. */
const LINKS = 24;
/** The time that a message takes on the screen, in milliseconds. Its simulated latency would be too short to see. */
export const TRAVEL = 450;

/** @param {number} one @param {number} other */
const linkKey = (one, other) => `${Math.min(one, other)}:${Math.max(one, other)}`;

/** @param {Curve} curve @param {number} t @returns {Point} */
function pointOn([start, control, end], t) {
  const at = (/** @type {0 | 1} */ axis) => Math.round((1 - t) ** 2 * start[axis] + 2 * t * (1 - t) * control[axis] + t ** 2 * end[axis]);
  return [at(0), at(1)];
}

/**
 * Returns the curve from one box to another: straight between rows, and an arc within a row.
 * @param {DOMRect} one
 * @param {DOMRect} other
 * @returns {Curve}
 */
function curveBetween(one, other) {
  const centre = (/** @type {DOMRect} */ box) => box.left + box.width / 2;
  // Move each end towards the other box, so that the links of one box do not meet in a point.
  const x = (/** @type {DOMRect} */ box, /** @type {DOMRect} */ to) => centre(box) + Math.tanh((centre(to) - centre(box)) / 500) * box.width * 0.2;
  const straight = (/** @type {Point} */ start, /** @type {Point} */ end) => /** @type {Curve} */ ([start, [(start[0] + end[0]) / 2, (start[1] + end[1]) / 2], end]);
  if (one.bottom <= other.top) return straight([x(one, other), one.bottom], [x(other, one), other.top]);
  if (other.bottom <= one.top) return straight([x(one, other), one.top], [x(other, one), other.bottom]);
  const [start, end] = one.left < other.left ? [one.right, other.left] : [one.left, other.right];
  const middle = (Math.max(one.top, other.top) + Math.min(one.bottom, other.bottom)) / 2;
  if (Math.abs(end - start) >= 30 && Math.abs(end - start) < 80) return straight([start, middle], [end, middle]);
  const depth = Math.min(44, 24 + Math.abs(end - start) / 4);
  // An arc starts near the corners, apart from the links to the next row.
  const inset = Math.sign(end - start) * 14;
  return [[start - inset, one.bottom], [(start + end) / 2, Math.max(one.bottom, other.bottom) + depth], [end + inset, other.bottom]];
}

/**
 * Returns whether a message that a fault has held back is still held after an event.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Sent} message
 * @param {number} event
 */
function isHeld(run, { sent, ended, from, to }, event) {
  if (event < sent || event >= (ended ?? Infinity) || [from, to].some((node) => run.status(node, event) === "down")) return false;
  // A message whose connection has closed never arrives, so only `holds` tells that it was released. Older traces lack it.
  const { holds } = run.trace;
  return !holds || (after(holds, event) ?? []).some((link) => link[0] === from && link[1] === to);
}

export class Links {
  /**
   * @param {import("./run.js").Run} run
   * @param {boolean} canCut whether a click cuts or heals a link
   */
  constructor(run, canCut) {
    this.canCut = canCut;
    this.lines = svg("svg", { class: "links", role: "group", "aria-label": "Links" });
    this.labels = h("div", { class: "link-labels" });
    this.dots = h("div", { class: "link-labels", "aria-hidden": "true" });
    /** The messages in each direction, by the event that sent them. @type {Map<string, import("./run.js").Changes<import("./run.js").Sent>>} */
    this.traffic = new Map();
    for (const message of run.messages.filter(({ from, to }) => from !== to)) {
      const key = `${message.from}:${message.to}`;
      if (!this.traffic.get(key)?.push([message.sent, message])) this.traffic.set(key, [[message.sent, message]]);
    }
    this.held = run.messages.filter(({ marks }) => marks & HELD);
    /** The boxes of the nodes. @type {Map<number, DOMRect>} */
    this.boxes = new Map();
    /** The links that are drawn. @type {Set<string>} */
    this.drawn = new Set();
    /** The directions in which a message is moving on the screen. @type {Set<string>} */
    this.busy = new Set();
  }

  /** @param {number} from @param {number} to */
  curve(from, to) {
    const [one, other] = [this.boxes.get(from), this.boxes.get(to)];
    return one && other && from !== to ? curveBetween(one, other) : null;
  }

  /** Returns the ends of the links that are in use. In a grouped cluster, only those of the selected partition. @param {ViewContext} context */
  inUse({ run, event, micros, partition }) {
    // At the start of the run, no message has been sent yet.
    const until = Math.max(event, run.eventAt(run.times[0] + 1e6));
    const recent = [...this.traffic.values()].flatMap((messages) => after(messages, until) ?? []).filter(({ sent }) => run.times[sent] >= micros - IN_USE);
    // The trace has no ZooKeeper pings.
    const sessions = run.ofKind("zookeeper").flatMap((server) => run.ofKind("broker").map((broker) => [server, broker]));
    const all = [...recent.map(({ from, to }) => [from, to]), ...sessions].filter((ends) => ends.every((node) => run.status(node, event) !== "down"));
    if (!isGrouped(run)) return all;
    const agreed = partition && after(partition.agreed, event);
    return all.filter((ends) => ends.includes(agreed?.leader ?? -1) && ends.every((node) => run.trace.nodes[node].kind !== "broker" || agreed?.assigned.includes(node)));
  }

  /**
   * @param {ViewContext} context
   * @param {HTMLElement} diagram
   * @param {import("./rows.js").Arrow | null} arrow the selected message
   */
  draw(context, diagram, arrow) {
    const { run, event } = context;
    const origin = diagram.getBoundingClientRect();
    this.boxes = new Map([...diagram.querySelectorAll("[data-box]")].map((box) => {
      const { x, y, width, height } = box.getBoundingClientRect();
      return [Number(box.getAttribute("data-box")), new DOMRect(x - origin.x, y - origin.y, width, height)];
    }));
    const cuts = after(run.trace.cuts, event) ?? [];
    const held = this.held.filter((message) => isHeld(run, message, event));
    const ends = [...(arrow ? [[arrow.from, arrow.to]] : []), ...held.map(({ from, to }) => [from, to]), ...this.inUse(context), ...cuts];
    this.drawn = new Set([...new Set(ends.map(([one, other]) => linkKey(one, other)))].slice(0, isGrouped(run) ? LINKS : undefined));
    /** @type {HTMLElement[]} */
    const labels = [];
    const lines = [...this.drawn].sort().map((key) => {
      const [one, other] = key.split(":").map(Number);
      const curve = this.curve(one, other);
      if (!curve) return null;
      const isOn = (/** @type {{ from: number, to: number }} */ { from, to }) => linkKey(from, to) === key;
      const cut = cuts.filter(([from, to]) => isOn({ from, to }));
      const [waiting, isSelected] = [held.filter(isOn).at(-1), arrow !== null && isOn(arrow)];
      const name = `the link between ${run.name(one)} and ${run.name(other)}`;
      const [x, y] = pointOn(curve, curve[1][1] > Math.max(curve[0][1], curve[2][1]) ? 0.25 : 0.5);
      const label = cut.length > 0 ? `✕ ${cut.length === 1 ? "one way" : "cut"}` : waiting && "‖ held";
      if (label && !isGrouped(run)) labels.push(h("b", { class: cut.length > 0 ? "cut" : "held", style: `left:${x}px;top:${y}px` }, label));
      const d = `M${curve[0]}Q${curve[1]} ${curve[2]}`;
      const action = this.canCut ? { role: "button", tabindex: 0, "aria-label": `${cut.length > 0 ? "Heal" : "Cut"} ${name}`, "data-do": "link", "data-value": key } : {};
      const title = cut.length === 1 ? `cut from ${run.name(cut[0][0])} to ${run.name(cut[0][1])}` : waiting ? `held: ${waiting.words}` : name;
      return svg("g", { class: cut.length > 0 ? "cut" : waiting ? "held" : isSelected ? "selected" : "", ...action }, svg("title", {}, title), svg("path", { d }), svg("path", { class: "target", d }));
    });
    const selected = arrow && arrow.how !== "held" && this.curve(arrow.from, arrow.to);
    if (selected) {
      const [[x, y], [toX, toY]] = [pointOn(selected, 0.8), selected[2]];
      lines.push(svg("path", { class: "head", d: "M0 0L-14 -6V6Z", transform: `translate(${toX} ${toY}) rotate(${(Math.atan2(toY - y, toX - x) * 180) / Math.PI})` }));
    }
    patch(this.lines, lines);
    patch(this.labels, labels);
  }

  /**
   * Moves the latest message of each link that was sent after the event `since`.
   * @param {ViewContext} context
   * @param {number} since
   * @param {number} speed
   */
  sendRecent({ run, event }, since, speed) {
    const cuts = after(run.trace.cuts, event) ?? [];
    for (const [key, messages] of this.traffic) {
      const message = after(messages, event);
      if (!message || message.sent <= since || this.busy.has(key)) continue;
      const { from, to, marks } = message;
      const isRoutine = marks & IDLE || [from, to].some((node) => run.trace.nodes[node].kind === "controller");
      const stops = (marks & (HELD | LOST)) > 0 || cuts.some((cut) => cut[0] === from && cut[1] === to);
      this.send(from, to, h("b", { class: isRoutine ? "packet routine" : "packet" }), stops, speed);
    }
  }

  /**
   * Moves the selected message, with the name of its API.
   * @param {import("./rows.js").Arrow} arrow
   * @param {number} speed
   */
  sendSelected({ from, to, words, how }, speed) {
    this.dots.querySelector(".packet:not(:empty)")?.remove();
    this.send(from, to, h("b", { class: "packet" }, /^\w+( response)?/.exec(words)?.[0]), !["arrives", "late"].includes(how), speed);
  }

  /**
   * Moves a message along its link.
   * @param {number} from
   * @param {number} to
   * @param {HTMLElement} dot
   * @param {boolean} stops whether the message gets only halfway
   * @param {number} speed
   */
  send(from, to, dot, stops, speed) {
    const curve = this.curve(from, to);
    if (!curve || !this.drawn.has(linkKey(from, to)) || prefersReducedMotion()) return;
    const frames = [0, 1, 2, 3, 4, 5, 6].map((step) => pointOn(curve, step / (stops ? 12 : 6))).map(([x, y]) => ({ translate: `${x}px ${y}px` }));
    this.dots.append(dot);
    this.busy.add(`${from}:${to}`);
    dot.animate(frames, Math.max(150, TRAVEL / speed)).onfinish = () => {
      dot.remove();
      this.busy.delete(`${from}:${to}`);
    };
  }
}
