// Decides on the card of which step a cost appears.

/** @typedef {import("./session.js").Action} Action */
/** @typedef {import("./session.js").ClientWait} ClientWait */

/** A request that was on its way for at most this many microseconds when a fault struck belongs to that fault. */
export const IN_FLIGHT = 100e3;
/** A record that is repeated or fails at most this many microseconds after a wait has the cause of that wait. */
const AFTERMATH = 500e3;

/**
 * Returns the periods of a wait, each with its part.
 * @param {ClientWait} wait
 */
export function periodsOf({ periods, parts, began_us: began, lasted_us: lasted }) {
  return periods.map(([from, part], index) => ({
    from,
    until: periods[index + 1]?.[0] ?? began + lasted,
    part: parts[part],
  }));
}

/**
 * Returns the time of the step that has caused a wait, or -Infinity if none has so far. That is the step which
 * `trial why` names for the first part that is not routine and follows a step.
 * @param {ClientWait} wait
 * @param {Action[]} actions
 * @param {number} micros the moment that is shown
 */
export function causeOfWait(wait, actions, micros) {
  if (wait.parts.length === 0) return lastFault(actions, wait.began_us + IN_FLIGHT, () => true);
  const periods = periodsOf(wait).filter(({ from, until }) => from < micros && until - from > IN_FLIGHT);
  return periods.map(({ part }) => part.fault_us).find((at) => at !== null) ?? -Infinity;
}

/**
 * Returns the time of the last step until a time that is no repair and passes a test, or -Infinity.
 * @param {Action[]} actions
 * @param {number} until
 * @param {(action: Action) => boolean} fits
 */
function lastFault(actions, until, fits) {
  return (
    actions.filter((action) => action.at_us <= until && !action.is_repair && fits(action)).at(-1)?.at_us ?? -Infinity
  );
}

/**
 * Returns the time of the step to which the fate of a record is put down, or -Infinity.
 *
 * For a lost record, that is the last fault of the leader that appended it, or else of any server. For another, it is
 * the cause of the wait that its partition had at the time, or else the last fault.
 * @param {import("./session.js").RecordCost} record
 * @param {{ run: import("../run.js").Run, actions: Action[], waits: ClientWait[] }} history
 */
export function causeOfRecord({ kind, at_us: at, partition, leader }, { run, actions, waits }) {
  if (kind === "lost") {
    const isClient = (/** @type {number} */ node) => ["producer", "consumer"].includes(run.trace.nodes[node].kind);
    const ofLeader = lastFault(actions, at, ({ nodes }) => nodes.includes(leader ?? -1));
    return ofLeader > -Infinity
      ? ofLeader
      : lastFault(actions, at, ({ nodes }) => nodes.length === 0 || !nodes.every(isClient));
  }
  const waitKind = ["failed", "duplicated"].includes(kind) ? "write-wait" : "read-wait";
  const wait = waits.find(
    (one) =>
      one.kind === waitKind &&
      one.partition === partition &&
      one.began_us <= at &&
      at <= one.began_us + one.lasted_us + AFTERMATH,
  );
  return wait ? causeOfWait(wait, actions, at) : lastFault(actions, at, () => true);
}
