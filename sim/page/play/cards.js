// The cards that say what each fault has cost, up to the moment that the learner sees. A card has the waits that began,
// and the records that were lost or repeated, between its fault and the next one.

import { grouped, h } from "../dom.js";
import { periodsOf } from "./sentence.js";

/** @typedef {import("./session.js").ClientWait} ClientWait */
/** @typedef {import("./session.js").RecordCost} RecordCost */

/** A request that was on its way for at most this many microseconds when a fault struck belongs to that fault. */
const IN_FLIGHT = 100e3;
/** The list of a wait leaves out a part that has less than this share of it. */
const LEAST_SHARE = 0.02;
/** The number of names that a list of records shows. */
const MOST_NAMES = 60;
/** The number of colours that the style sheet has for parts. */
const PART_COLOURS = 4;

/** What happened to each kind of record, the worst first. @type {Record<RecordCost["kind"], string>} */
export const RECORD_FATES = { lost: "lost", skipped: "skipped", repeated: "processed again", duplicated: "written twice", failed: "not acknowledged" };

/** @param {number} micros */
export const inTenths = (micros) => `${(micros / 1e6).toFixed(1)} s`;

/** @param {RecordCost[]} records */
export const countOf = (records) => records.reduce((sum, { count }) => sum + count, 0);

/** @param {ClientWait} wait @param {number} micros */
const lastedUntil = (wait, micros) => Math.min(wait.lasted_us, micros - wait.began_us);

/** Returns the parts of a wait as far as it has come, one for each cause. @param {ClientWait} wait @param {number} micros */
function partsUntil(wait, micros) {
  const begun = periodsOf(wait).filter(({ from }) => from < micros);
  return [...grouped(begun, ({ part }) => part.text).values()].map((periods) => {
    const lasted = periods.reduce((sum, { from, until }) => sum + Math.min(until, micros) - from, 0);
    return { ...periods[0].part, began_us: periods[0].from, lasted_us: lasted };
  });
}

/**
 * Returns the time by which a wait is put on a card: its start, or that of its longest part if it began before any fault.
 * @param {ClientWait} wait
 * @param {number} firstFault
 * @param {number} micros
 */
function timeOfCause(wait, firstFault, micros) {
  const longest = partsUntil(wait, micros).sort((one, other) => other.lasted_us - one.lasted_us)[0];
  return (wait.began_us + IN_FLIGHT < firstFault && longest ? longest.began_us : wait.began_us) + IN_FLIGHT;
}

/**
 * Renders a wait with its parts, as far as it has come.
 * @param {ClientWait} wait
 * @param {number} micros
 */
function waitSection(wait, micros) {
  const lasted = lastedUntil(wait, micros);
  const parts = partsUntil(wait, micros).filter((part) => part.lasted_us >= Math.max(50e3, lasted * LEAST_SHARE));
  const isOver = lasted === wait.lasted_us;
  const subject = wait.kind === "write-wait" ? `a write to ${wait.partition}` : `a record of ${wait.partition}`;
  const object = wait.kind === "write-wait" ? "" : ` for ${wait.waiter}`;
  const items = parts.map(({ text, setting, lasted_us: time }, index) =>
    h("li", { class: `part-${index % PART_COLOURS}` }, h("b", {}, inTenths(time)), h("span", {}, text, setting && h("code", { class: "setting" }, `${setting.name}=${setting.value}`))),
  );
  return h(
    "div",
    { class: "cost" },
    h("p", {}, h("strong", {}, inTenths(lasted)), ` ${subject} ${isOver ? "waited" : "has been waiting"}${object}`),
    // The list says all that the bar shows.
    h("div", { class: "parts", "aria-hidden": "true" }, ...parts.map((part, index) => h("span", { class: `part-${index % PART_COLOURS}`, style: `flex:${Math.round(part.lasted_us)}` }))),
    items.length > 0 && h("ol", {}, ...items),
  );
}

/** Renders records to which the same thing has happened. @param {RecordCost[]} records */
function recordSection(records) {
  const { kind, partition, reason } = records[0];
  const count = countOf(records);
  const names = [...grouped(records.filter(({ name }) => name !== null), ({ name }) => name)].map(([name, same]) => (same.length > 1 ? `${name} ×${same.length}` : name));
  // A record can be processed again more than once.
  const subject = kind === "repeated" && names.length < records.length ? `times, a record of ${partition} was` : `${count === 1 ? "record" : "records"} of ${partition}`;
  return h(
    "div",
    { class: `cost ${kind}` },
    h("p", {}, h("strong", {}, count), ` ${subject} ${RECORD_FATES[kind]}`),
    h("p", { class: "names" }, ...names.slice(0, MOST_NAMES).map((name) => h("span", { class: "cell" }, name)), names.length > MOST_NAMES && ` and ${names.length - MOST_NAMES} more`),
    h("small", {}, reason),
  );
}

/**
 * Renders the longest wait of each kind, and the records.
 * @param {import("./session.js").Costs} costs
 * @param {number} micros
 */
function sectionsOf({ waits, records }, micros) {
  const longest = [...grouped(waits, ({ kind }) => kind).values()].map((same) => same.reduce((one, other) => (lastedUntil(other, micros) > lastedUntil(one, micros) ? other : one)));
  const worstFirst = Object.keys(RECORD_FATES).flatMap((kind) => records.filter((record) => record.kind === kind));
  const alike = grouped(worstFirst, ({ kind, partition, reason }) => `${kind} ${partition} ${reason}`);
  return [...[...alike.values()].map(recordSection), ...longest.map((wait) => waitSection(wait, micros))];
}

/**
 * Renders the cards, newest first.
 * @param {import("./session.js").Action[]} actions
 * @param {import("./session.js").Costs | null} costs null while they are computed
 * @param {{ begins: number, micros: number }} time the start of the time axis, and the moment that is shown
 */
export function cardsAt(actions, costs, { begins, micros }) {
  const shown = actions.filter(({ at_us: at }) => at >= begins && at <= micros);
  const faults = [...grouped(shown, ({ at_us: at }) => at)].map(([at, same]) => ({ at, title: same.map(({ text }) => text).join(", ") }));
  // A wait that ended before the axis begins is part of the start of the clients.
  const waits = costs?.waits.filter(({ began_us: began, lasted_us: lasted }) => began < micros && began + lasted > begins + IN_FLIGHT) ?? [];
  const records = costs?.records.filter(({ at_us: at }) => at <= micros) ?? [];
  const cards = [{ at: -Infinity, title: "without a fault" }, ...faults].map(({ at, title }, index) => {
    const isOwn = (/** @type {number} */ time) => at <= time && time < (faults[index]?.at ?? Infinity);
    const sections = sectionsOf({ waits: waits.filter((wait) => isOwn(timeOfCause(wait, faults[0]?.at ?? Infinity, micros))), records: records.filter((record) => isOwn(record.at_us)) }, micros);
    if (index === 0 && sections.length === 0) return null;
    const nothing = index === faults.length ? "No new long wait, and no lost or repeated record so far." : "No new long wait, and no lost or repeated record until the next step.";
    return h("article", { class: sections.length > 0 ? "card" : "card calm" }, h("h3", {}, title, index > 0 && h("small", {}, `at ${inTenths(at)}`)), ...sections, sections.length === 0 && h("small", {}, costs ? nothing : "…"));
  });
  return cards.reverse();
}
