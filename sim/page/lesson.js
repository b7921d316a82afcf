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

/**
 * Returns the moment that shows the point of a story: the event that decided its failure, or else the moment of its
 * `show` step, or else its first violation.
 * @param {Run} run
 * @param {Row[]} rows
 * @returns {{ row: Row, event: number, micros: number } | undefined}
 */
export function keyMoment(run, rows) {
  const point = run.trace.picture?.point;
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
  const facts = rows.filter((row) => row.event <= event && row.micros === undefined && row.storyLine?.node !== undefined);
  const row = [rows[0], remark, facts.at(-1)].filter((one) => one !== undefined).sort((one, other) => rows.indexOf(other) - rows.indexOf(one))[0];
  return { row, event: Math.max(event, row.event), micros: Math.max(point.time_us, run.times[row.event]) };
}
