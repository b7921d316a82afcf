// What a scenario's author has said about its page: the moment that shows the story's point, and the parts of the
// picture that a lesson has introduced.

/** @typedef {import("./rows.js").Row} Row */
/** @typedef {import("./run.js").Run} Run */

/** Returns whether a row is a remark, a question or an answer. @param {Row} row */
export const isRemark = ({ storyLine }) => ["says", "asks", "answers"].includes(storyLine?.kind ?? "");

/** Returns whether a run is a lesson, which introduces the parts of its picture one by one. @param {Run} run */
export const isLesson = (run) => (run.trace.picture?.introduced.length ?? 0) > 0;

/**
 * Returns a test for the parts of the picture that a lesson has introduced.
 * @param {Run} run
 * @param {number} remark the index of the remark that is shown, or that the player is approaching
 */
export function introducedBy(run, remark) {
  const parts = new Set(run.trace.picture?.introduced.filter(([, remarks]) => remarks <= remark).map(([part]) => part));
  return (/** @type {string} */ part) => parts.has(part);
}

/** A slide draws no message that arrived more than this many microseconds ago, except a heartbeat. */
const RECENT = 600e3;

/** The kinds of message that each part of the picture draws. @type {Record<string, string[]>} */
const MESSAGE_PARTS = {
  "latest-write": ["writes"],
  "latest-fetch": ["fetches"],
  "latest-records": ["records"],
  "latest-response": ["acknowledgements", "rejections"],
  "latest-heartbeat": ["heartbeats"],
};

/** Returns the parts of the picture that a slide introduces. @param {Run} run @param {number} remark */
const partsOfSlide = (run, remark) =>
  run.trace.picture?.introduced.filter(([, remarks]) => remarks === remark).map(([part]) => part) ?? [];

/**
 * Returns whether a slide shows the diagram, whatever the view of its lesson.
 * @param {Run} run
 * @param {number} remark
 */
export const needsDiagram = (run, remark) =>
  partsOfSlide(run, remark).some((part) => part === "diagram" || part in MESSAGE_PARTS);

/**
 * Returns the messages that a slide is about: of each kind that it introduces, the latest one of each running client,
 * follower or broker.
 * @param {import("./run.js").ViewContext} context
 * @param {number} remark the index of the slide
 */
export function messagesOfSlide({ run, event, micros, draws }, remark) {
  const parts = partsOfSlide(run, remark).filter((part) => part in MESSAGE_PARTS);
  const isDrawn = (/** @type {number} */ node) => run.trace.nodes[node].kind !== "controller" || draws("controller");
  return parts.flatMap((part) => {
    /** @type {Map<number, import("./run.js").Sent>} */
    const latest = new Map();
    for (const message of run.sentBetween(-1, event)) {
      const { from, to, ended, kind = "" } = message;
      if (!MESSAGE_PARTS[part].includes(kind) || !isDrawn(to) || ended === null || ended > event) continue;
      if (kind !== "heartbeats" && run.times[ended] < micros - RECENT) continue;
      // A response belongs to the node that has asked for it.
      latest.set(["writes", "fetches", "heartbeats"].includes(kind) ? from : to, message);
    }
    return [...latest.values()].filter(({ from, to }) =>
      [from, to].every((node) => run.status(node, event) !== "down"),
    );
  });
}

/**
 * Returns the moment that shows the point of a story: the violation whose cause the page names, or else the event that
 * decided its failure, or else the moment of its `show` step, or else its first violation.
 * @param {Run} run
 * @param {Row[]} rows
 * @returns {{ row: Row, event: number, micros: number } | undefined}
 */
export function keyMoment(run, rows) {
  const { picture, diagnosis } = run.trace;
  const point = picture?.point;
  const violation = rows.find(
    ({ storyLine }) => storyLine?.kind === "violated" && storyLine.text.split("\n")[0] === diagnosis?.property,
  );
  if (violation) return { row: violation, event: violation.event, micros: run.times[violation.event] };
  // The page of a failed `trial test` is about the failure of the user's program, and not that of the cluster.
  const deciding = run.trace.failure ? undefined : rows.find(({ storyLine }) => storyLine?.fact?.decides);
  if (deciding || !point) {
    const row = deciding ?? rows.find(({ storyLine }) => storyLine?.kind === "violated");
    return row && { row, event: row.event, micros: run.times[row.event] };
  }
  const remarks = rows.filter(isRemark);
  const remark = remarks[point.remarks - 1];
  // Later steps can run at the same simulated time, and undo what the point shows.
  const event = point.event ?? Math.min(run.eventAt(point.time_us), remarks[point.remarks]?.event ?? Infinity);
  const facts = rows.filter(
    (row) => row.event <= event && row.micros === undefined && row.storyLine?.node !== undefined,
  );
  const row = [rows[0], remark, facts.at(-1)]
    .filter((one) => one !== undefined)
    .sort((one, other) => rows.indexOf(other) - rows.indexOf(one))[0];
  return { row, event: Math.max(event, row.event), micros: Math.max(point.time_us, run.times[row.event]) };
}
