// Builds the rows of the timeline, in order: the story lines and the messages between them.

import { HELD, IDLE, LOST } from "./run.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").StoryLine} StoryLine */

/** The maximum number of processes that get a lane. */
const LANES = 12;

/**
 * A message in the timeline, drawn at the event where it arrives, is held back or is lost.
 * @typedef {{
 *   from: number,
 *   to: number,
 *   words: string,
 *   how: "arrives" | "late" | "held" | "lost" | "open",
 *   sent: number,
 * }} Arrow
 */
/**
 * A timeline row. `key` is its URL fragment: the event number, and the row's index among the rows of that event. A row
 * of a second run, after the end of the first, has its own time in `micros`.
 * @typedef {{
 *   event: number,
 *   micros?: number,
 *   key: string,
 *   storyLine: StoryLine | null,
 *   place: number,
 *   arrow: Arrow | null,
 *   matters: boolean,
 * }} Row
 */

/** Returns the time of a row, in microseconds. @param {Run} run @param {Row} row */
export const timeOf = (run, row) => row.micros ?? run.times[row.event];

/**
 * Returns all rows of a run. A message has `matters` set if it caused a story line, or was held back or lost.
 * @param {Run} run
 * @param {{ other: Run, name: string } | null} second a second run, whose events follow if it lasts longer
 * @returns {Row[]}
 */
export function rowsOf(run, second) {
  const { story } = run.trace;
  /** The nodes that have a story line, by event. @type {Map<number, Set<number>>} */
  const facts = new Map();
  for (const { event, node } of story) {
    if (node === undefined) continue;
    const known = facts.get(event) ?? new Set();
    facts.set(event, known.add(node));
  }
  /** @type {Row[]} */
  const arrows = [];
  for (const { sent, ended, from, to, words, marks } of run.messages) {
    const add = (/** @type {number} */ event, /** @type {Arrow["how"]} */ how, /** @type {boolean} */ matters) =>
      arrows.push({ event, key: "", storyLine: null, place: -1, arrow: { from, to, words, how, sent }, matters });
    const isIdle = (marks & IDLE) > 0;
    if (marks & HELD) add(sent, "held", !isIdle);
    if (ended === null) {
      if (!(marks & HELD)) add(sent, "open", false);
    } else if (marks & LOST) {
      add(ended, "lost", !isIdle);
    } else {
      add(ended, marks & HELD ? "late" : "arrives", from !== to && Boolean(facts.get(ended)?.has(to)));
    }
  }
  arrows.sort((one, other) => one.event - other.event);
  /** @type {Row[]} */
  const rows = [];
  let next = 0;
  story.forEach((storyLine, place) => {
    // A step's heading comes before the messages of the same event.
    const isHeading = storyLine.node === undefined;
    while (
      next < arrows.length &&
      (arrows[next].event < storyLine.event || (arrows[next].event === storyLine.event && !isHeading))
    )
      rows.push(arrows[next++]);
    rows.push({ event: storyLine.event, key: "", storyLine, place, arrow: null, matters: true });
  });
  while (next < arrows.length) rows.push(arrows[next++]);
  rows.push({
    event: run.last,
    key: "",
    storyLine: { event: run.last, time: run.ends / 1000, kind: "step", text: "end of the run" },
    place: -1,
    arrow: null,
    matters: true,
  });
  if (second && second.other.ends > run.ends) {
    const { other, name } = second;
    const later = other.trace.story.filter(
      ({ node, kind, event }) => (node !== undefined || kind === "violated") && other.times[event] > run.ends,
    );
    const lines = later.map(({ event, time, kind, text, who }) => ({
      micros: other.times[event],
      storyLine: { event: run.last, time, kind, text, who: `${name}: ${who ?? ""}` },
    }));
    lines.push({
      micros: other.ends,
      storyLine: {
        event: run.last,
        time: other.ends / 1000,
        kind: "step",
        text: "end of the second run",
        who: `${name}:`,
      },
    });
    rows.push(...lines.map((line) => ({ ...line, event: run.last, key: "", place: -1, arrow: null, matters: true })));
  }
  let before = -1;
  let number = 0;
  for (const row of rows) {
    // A heading can have a slightly earlier event than the messages before it. Keep event numbers from decreasing.
    row.event = Math.max(row.event, before);
    number = row.event === before ? number + 1 : 0;
    before = row.event;
    row.key = number === 0 ? `${row.event}` : `${row.event}.${number}`;
  }
  return rows;
}

/**
 * Returns the processes that get a lane: all brokers of a small cluster, then the processes that appear in most rows.
 * @param {Run} run
 * @param {Row[]} rows
 * @returns {number[]}
 */
export function lanesOf(run, rows) {
  const busy = new Map();
  const count = (/** @type {number | undefined} */ node) =>
    node !== undefined && busy.set(node, (busy.get(node) ?? 0) + 1);
  for (const { storyLine, arrow, matters } of rows) {
    if (!matters) continue;
    count(storyLine?.node);
    count(arrow?.from);
    count(arrow?.to);
  }
  const { nodes } = run.trace;
  const brokers = run.ofKind("broker");
  if (brokers.length <= LANES) brokers.forEach((node) => busy.set(node, (busy.get(node) ?? 0) + 1e9));
  const order = ["producer", "operator", "broker", "controller", "zookeeper", "consumer", "process"];
  const most = [...busy.keys()].sort((one, other) => busy.get(other) - busy.get(one)).slice(0, LANES);
  return most.sort((one, other) => order.indexOf(nodes[one].kind) - order.indexOf(nodes[other].kind) || one - other);
}
