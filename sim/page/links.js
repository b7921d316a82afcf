// The links of the cluster diagram. They are drawn between the boxes as the browser has laid them out.

import { after, HELD } from "./run.js";
import { h, patch, svg } from "./dom.js";
import { impairmentsAt, retransmissionsAt, wordsOf } from "./network.js";
import { isGrouped } from "./nodes.js";
import { readersOf } from "./records.js";
import { distanceFrom, placeLabel, pointAlong, routeBetween } from "./routes.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").Sent} Sent */
/** @typedef {import("./routes.js").Route} Route */

/** A link is drawn for this many microseconds after a message. */
const IN_USE = 5e6;
/** The maximum number of links in a grouped cluster. */
const LINKS = 24;
/** Up to this number of brokers, a learner sees the links between all of them, and so can cut one that is idle. */
const FULLY_LINKED = 4;
/** A click selects a link from at most this many pixels away. */
const REACH = 14;

/** @param {number} one @param {number} other */
const linkKey = (one, other) => `${Math.min(one, other)}:${Math.max(one, other)}`;

/**
 * Returns whether a message that a fault has held back is still held after an event.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Sent} message
 * @param {number} event
 */
function isHeld(run, { sent, ended, from, to }, event) {
  if (event < sent || event >= (ended ?? Infinity) || [from, to].some((node) => run.status(node, event) === "down"))
    return false;
  // A message whose connection has closed never arrives, so only `holds` tells that it was released. Older traces lack
  // it.
  const { holds } = run.trace;
  return !holds || (after(holds, event) ?? []).some((link) => link[0] === from && link[1] === to);
}

/** @type {WeakMap<import("./run.js").Run, { directions: import("./run.js").Changes<Sent>[], held: Sent[] }>} */
const INDEXES = new WeakMap();

/**
 * Returns the messages of each direction of each link, and those that were held back.
 * @param {import("./run.js").Run} run
 */
function indexOf(run) {
  const known = INDEXES.get(run);
  if (known) return known;
  /** @type {Map<string, import("./run.js").Changes<Sent>>} */
  const directions = new Map();
  for (const message of run.messages.filter(({ from, to }) => from !== to)) {
    const key = `${message.from}:${message.to}`;
    if (!directions.has(key)) directions.set(key, []);
    directions.get(key)?.push([message.sent, message]);
  }
  const index = { directions: [...directions.values()], held: run.messages.filter(({ marks }) => marks & HELD) };
  INDEXES.set(run, index);
  return index;
}

/**
 * Returns the links between a partition's leader and its followers and clients, even if they are idle.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Partition} partition
 * @param {number} event
 */
function linksOfLeader(run, partition, event) {
  const agreed = after(partition.agreed, event);
  const leader = agreed?.leader ?? null;
  if (!agreed || leader === null) return [];
  const producers = new Set(
    partition.batches?.map(({ sender }) => sender).filter((node) => run.trace.nodes[node].kind === "producer"),
  );
  const consumers = readersOf(run, partition, event).map(({ node }) => node);
  return [...agreed.assigned, ...producers, ...consumers].map((node) => [leader, node]);
}

/**
 * Returns the ends of the links that are in use. In a grouped cluster, only those of the selected partition.
 * @param {ViewContext} context
 */
function linksInUse({ run, event, micros, partition, hands }) {
  // At the start of the run, no message has been sent yet.
  const until = Math.max(event, run.eventAt(run.times[0] + 1e6));
  const recent = indexOf(run)
    .directions.flatMap((messages) => after(messages, until) ?? [])
    .filter(({ sent }) => run.times[sent] >= micros - IN_USE);
  const brokers = run.ofKind("broker");
  // The trace has no ZooKeeper pings.
  const servers = run.ofKind("controller").length > 0 ? [] : run.ofKind("zookeeper");
  if (hands && brokers.length <= FULLY_LINKED) servers.push(...brokers);
  const idle = servers.flatMap((server) => brokers.map((broker) => [server, broker]));
  if (hands && partition)
    idle.push(
      ...(isGrouped(run) ? [partition] : run.trace.partitions).flatMap((own) => linksOfLeader(run, own, event)),
    );
  const all = [...recent.map(({ from, to }) => [from, to]), ...idle].filter((ends) =>
    ends.every((node) => run.status(node, event) !== "down"),
  );
  if (!isGrouped(run)) return all;
  const agreed = partition && after(partition.agreed, event);
  return all.filter(
    (ends) =>
      ends.includes(agreed?.leader ?? -1) &&
      ends.every((node) => run.trace.nodes[node].kind !== "broker" || agreed?.assigned.includes(node)),
  );
}

/** @param {import("./routes.js").Point} point */
const coordinates = ([x, y]) => `${x.toFixed(1)} ${y.toFixed(1)}`;

export class Links {
  constructor() {
    this.lines = svg("svg", { class: "links", role: "group", "aria-label": "Links" });
    this.labels = h("div", { class: "link-labels" });
    /** The boxes of the nodes. @type {Map<number, DOMRect>} */
    this.boxes = new Map();
    this.width = 0;
    /** The positions of those boxes, by which a change is noticed. */
    this.layout = "";
    /** The routes that were found for this layout, from the node with the lower index. @type {Map<string, Route>} */
    this.routes = new Map();
    /** The links that are drawn. @type {Set<string>} */
    this.drawn = new Set();
  }

  /**
   * Returns the route from one node to another, unless one of them has no box.
   * @param {number} from
   * @param {number} to
   */
  route(from, to) {
    const first = this.boxes.get(Math.min(from, to));
    const second = this.boxes.get(Math.max(from, to));
    // A page in a hidden frame has boxes without a size.
    if (!first?.width || !second?.width || from === to) return null;
    const key = linkKey(from, to);
    const route = this.routes.get(key) ?? routeBetween(first, second, [...this.boxes.values()], this.width);
    this.routes.set(key, route);
    return from < to ? route : [...route].reverse();
  }

  /** @param {number} from @param {number} to */
  isDrawn(from, to) {
    return this.drawn.has(linkKey(from, to));
  }

  /**
   * Returns the ends of the link that is nearest to a point of the window, if one is near.
   * @param {{ x: number, y: number }} point
   */
  nearest({ x, y }) {
    const origin = this.lines.getBoundingClientRect();
    /** @type {import("./routes.js").Point} */
    const point = [x - origin.x, y - origin.y];
    const all = [...this.drawn].map((key) => {
      const ends = key.split(":").map(Number);
      const route = this.route(ends[0], ends[1]);
      if (!route) return { ends, away: Infinity, rank: Infinity };
      const away = distanceFrom(route, point);
      // Where two links cross, the learner has aimed at the one whose middle is nearer.
      const middle = pointAlong(route, 0.5);
      return { ends, away, rank: away + Math.min(2, Math.hypot(middle[0] - point[0], middle[1] - point[1]) / 5) };
    });
    return all.filter(({ away }) => away <= REACH).sort((one, other) => one.rank - other.rank)[0]?.ends;
  }

  /** @param {HTMLElement} diagram */
  measure(diagram) {
    const origin = diagram.getBoundingClientRect();
    this.width = origin.width;
    this.boxes = new Map(
      [...diagram.querySelectorAll(".node")].map((box, index) => {
        const { x, y, width, height } = box.getBoundingClientRect();
        // The box that stands for further clients belongs to no node, but is in the way.
        return [
          Number(box.getAttribute("data-box") ?? -1 - index),
          new DOMRect(x - origin.x, y - origin.y, width, height),
        ];
      }),
    );
    const layout = [...this.boxes]
      .map(([node, { x, y, width, height }]) => [node, x, y, width, height].map(Math.round))
      .join();
    if (layout !== this.layout) this.routes.clear();
    this.layout = layout;
  }

  /**
   * @param {ViewContext} context
   * @param {HTMLElement} diagram
   * @param {{ from: number, to: number }[]} selected the messages to highlight
   */
  draw(context, diagram, selected) {
    const { run, event } = context;
    this.measure(diagram);
    const cuts = after(run.trace.cuts, event) ?? [];
    const held = indexOf(run).held.filter((message) => isHeld(run, message, event));
    const [impairments, waiting] = [impairmentsAt(run, event), retransmissionsAt(run, event)];
    const chosen = context.hands?.selected.length === 2 ? [context.hands.selected] : [];
    const ends = [
      ...chosen,
      ...[...selected, ...held].map(({ from, to }) => [from, to]),
      ...linksInUse(context),
      ...cuts,
      ...impairments.map(({ from, to }) => [from, to]),
      ...waiting,
    ];
    const keys = new Set(ends.filter(([one, other]) => one !== other).map(([one, other]) => linkKey(one, other)));
    this.drawn = new Set([...keys].slice(0, isGrouped(run) ? LINKS : undefined));
    /** @type {SVGElement[]} */
    const lines = [];
    /** @type {{ text: string, kind: string, route: Route }[]} */
    const labelled = [];
    for (const key of this.drawn) {
      const isOn = (/** @type {{ from: number, to: number }} */ { from, to }) => linkKey(from, to) === key;
      const state = {
        cuts: cuts.filter(([from, to]) => isOn({ from, to })),
        impairments: impairments.filter(isOn),
        isWaiting: waiting.some(([from, to]) => isOn({ from, to })),
        held: held.filter(isOn).at(-1),
        isSelected: selected.some(isOn) || chosen.some(([from, to]) => isOn({ from, to })),
      };
      const link = this.link(context, key, state);
      if (!link) continue;
      lines.push(link.line);
      if (link.text && (state.isSelected || !isGrouped(run))) labelled.push(link);
    }
    const arrows = selected.filter((one) => !held.some(({ from, to }) => from === one.from && to === one.to));
    patch(this.lines, [...lines, ...arrows.map(({ from, to }) => this.head(from, to))]);
    this.label(labelled);
  }

  /** Draws labels on links, so that none covers another. @param {{ text: string, kind: string, route: Route }[]} all */
  label(all) {
    patch(
      this.labels,
      all.map(({ text, kind }) => h("b", { class: kind }, text)),
    );
    const elements = [...this.labels.querySelectorAll("b")];
    const sizes = elements.map((element) => element.getBoundingClientRect());
    /** @type {DOMRect[]} */
    const taken = [];
    all.forEach(({ route }, index) => {
      // The middle of a long link is often where it crosses another one.
      const [x, y] = placeLabel(route, route.length > 2 ? 0.3 : 0.5, sizes[index], taken).map(Math.round);
      elements[index].style.cssText = `left:${x}px;top:${y}px`;
    });
  }

  /**
   * Renders one link, and returns the text of its label if it has a fault or waits for a retransmission.
   * @param {ViewContext} context
   * @param {string} key
   * @param {{
   *   cuts: [number, number][],
   *   impairments: import("./run.js").Impairment[],
   *   isWaiting: boolean,
   *   held: Sent | undefined,
   *   isSelected: boolean,
   * }} state
   */
  link({ run }, key, { cuts, impairments, isWaiting, held, isSelected }) {
    const [one, other] = key.split(":").map(Number);
    const route = this.route(one, other);
    if (!route) return null;
    const name = `the link between ${run.name(one)} and ${run.name(other)}`;
    const worst = impairments.find(({ kind }) => kind !== "loss") ?? impairments.at(0);
    const words = worst && wordsOf(run, worst);
    let kind = "";
    let title = words ? `${name} ${words.does}` : name;
    let text = "";
    if (cuts.length > 0 || worst?.listener) {
      kind = "cut";
      text = cuts.length === 1 ? "✕ one way" : `✕ ${words?.label ?? "cut"}`;
      if (cuts.length === 1) title = `cut from ${run.name(cuts[0][0])} to ${run.name(cuts[0][1])}`;
    } else if (held) {
      kind = "held";
      text = "‖ held";
      title = `held: ${held.words}`;
    } else if (words) {
      kind = "held";
      text = words.label;
    } else if (isWaiting) {
      kind = "held";
      text = "↻ waits for TCP";
      title = `${name} works, and a connection waits for its next retransmission`;
    }
    const d = `M${route.map(coordinates).join("L")}`;
    const line = svg(
      "g",
      { class: isSelected ? `${kind} selected`.trim() : kind, "data-link": key },
      svg("title", {}, title),
      svg("path", { d }),
      svg("path", { class: "target", d }),
    );
    return { line, text, kind, route };
  }

  /** Renders the head of an arrow. @param {number} from @param {number} to */
  head(from, to) {
    const route = this.route(from, to);
    if (!route) return null;
    const [x, y] = pointAlong(route, 0.94);
    const end = route[route.length - 1];
    const angle = (Math.atan2(end[1] - y, end[0] - x) * 180) / Math.PI;
    return svg("path", {
      class: "head",
      d: "M0 0L-14 -6V6Z",
      transform: `translate(${coordinates(end)}) rotate(${angle.toFixed(0)})`,
    });
  }
}
