// The cards that say what each fault has cost, up to the moment that the learner sees.

import { breakable, few, grouped, h } from "../dom.js";
import { causeOfRecord, causeOfWait, IN_FLIGHT, periodsOf } from "./causes.js";

/** @typedef {import("./session.js").ClientWait} ClientWait */
/** @typedef {import("./session.js").RecordCost} RecordCost */

/** The list of a wait leaves out a part that has less than this share of it. */
const LEAST_SHARE = 0.02;
/** Up to this number of entries, each record is listed. Consecutive offsets of a longer list become ranges. */
const MOST_SINGLE = 24;
/** The number of names that a list of records shows. */
const MOST_NAMES = 60;
/** The number of colours that the style sheet has for parts. */
const PART_COLOURS = 4;

/** What happened to each kind of record, the worst first. @type {Record<RecordCost["kind"], string>} */
export const RECORD_FATES = {
  lost: "lost",
  skipped: "skipped",
  repeated: "processed again",
  duplicated: "written twice",
  failed: "not acknowledged",
};

/** @param {number} micros */
export const inTenths = (micros) => `${(micros / 1e6).toFixed(1)} s`;

/** @param {RecordCost[]} records */
export const countOf = (records) => records.reduce((sum, { count }) => sum + count, 0);

/** @param {ClientWait} wait @param {number} micros */
const lastedUntil = (wait, micros) => Math.min(wait.lasted_us, micros - wait.began_us);

/**
 * Returns the parts of a wait as far as it has come, one for each cause.
 * @param {ClientWait} wait
 * @param {number} micros
 */
function partsUntil(wait, micros) {
  const begun = periodsOf(wait).filter(({ from }) => from < micros);
  return [...grouped(begun, ({ part }) => part.text).values()].map((periods) => {
    const lasted = periods.reduce((sum, { from, until }) => sum + Math.min(until, micros) - from, 0);
    return { ...periods[0].part, lasted_us: lasted };
  });
}

/**
 * Renders a wait with its parts, as far as it has come.
 * @param {ClientWait} wait
 * @param {number} micros
 * @param {string[]} others the further partitions for which a client has waited in the same way
 */
function waitSection(wait, micros, others) {
  const lasted = lastedUntil(wait, micros);
  const parts = partsUntil(wait, micros).filter((part) => part.lasted_us >= Math.max(50e3, lasted * LEAST_SHARE));
  const isOver = lasted === wait.lasted_us;
  const subject = wait.kind === "write-wait" ? `A write to ${wait.partition}` : `A record of ${wait.partition}`;
  const object = wait.kind === "write-wait" ? "" : ` for ${wait.waiter}`;
  const items = parts.map(({ text, setting, lasted_us: time }, index) =>
    h(
      "li",
      { class: `part-${index % PART_COLOURS}` },
      h("b", {}, inTenths(time)),
      h(
        "span",
        {},
        text,
        setting && h("small", { class: "setting" }, "depends on ", ...breakable(setting.name), `=${setting.value}`),
      ),
    ),
  );
  return h(
    "div",
    { class: "cost" },
    h("p", {}, `${subject} ${isOver ? "waited" : "has been waiting"} `, h("strong", {}, inTenths(lasted)), object),
    // The list says all that the bar shows.
    h(
      "div",
      { class: "parts", "aria-hidden": "true" },
      ...parts.map((part, index) =>
        h("span", { class: `part-${index % PART_COLOURS}`, style: `flex:${Math.round(part.lasted_us)}` }),
      ),
    ),
    items.length > 0 && h("ol", {}, ...items),
    others.length > 0 && h("small", {}, `Also waiting, but not for longer: ${few(others)}`),
  );
}

/** Names records as the logs draw them: by their value, or else by their offsets. @param {RecordCost[]} records */
function namesOf(records) {
  /** @type {{ first: number, last: number }[]} */
  const ranges = [];
  for (const { name, offset, count } of records) {
    if (name !== null || offset === null) continue;
    const previous = ranges.at(-1);
    if (records.length > MOST_SINGLE && previous?.last === offset - 1) previous.last += count;
    else ranges.push({ first: offset, last: offset + count - 1 });
  }
  return [
    ...records.flatMap(({ name }) => name ?? []),
    ...ranges.map(({ first, last }) => (first === last ? `#${first}` : `#${first}..#${last}`)),
  ];
}

/** Renders records to which the same thing has happened. @param {RecordCost[]} records */
function recordSection(records) {
  const { kind, partition, reason } = records[0];
  const count = countOf(records);
  const names = [...grouped(namesOf(records), (name) => name)].map(([name, same]) =>
    same.length > 1 ? `${name} ×${same.length}` : name,
  );
  // A record can be processed again more than once.
  const subject =
    kind === "repeated"
      ? `${count === 1 ? "time" : "times"}, a record of ${partition} was`
      : `${count === 1 ? "record" : "records"} of ${partition}`;
  return h(
    "div",
    { class: `cost ${kind}` },
    h("p", {}, h("strong", {}, count), ` ${subject} ${RECORD_FATES[kind]}`),
    h(
      "p",
      { class: "names" },
      ...names.slice(0, MOST_NAMES).map((name) => h("span", { class: "cell" }, name)),
      names.length > MOST_NAMES && ` and ${names.length - MOST_NAMES} more`,
    ),
    h("small", {}, reason, kind === "lost" && names.length > 0 && ". New records can get their offsets."),
  );
}

/**
 * Renders the longest wait of each kind, and the records.
 * @param {import("./session.js").Costs} costs
 * @param {number} micros
 */
function sectionsOf({ waits, records }, micros) {
  const ofWaits = [...grouped(waits, ({ kind }) => kind).values()].map((same) => {
    const longest = same.reduce((one, other) => (lastedUntil(other, micros) > lastedUntil(one, micros) ? other : one));
    const others = new Set(
      same.map(({ partition }) => partition).filter((partition) => partition !== longest.partition),
    );
    return waitSection(longest, micros, [...others]);
  });
  const worstFirst = Object.keys(RECORD_FATES).flatMap((kind) => records.filter((record) => record.kind === kind));
  const alike = grouped(worstFirst, ({ kind, partition, reason }) => `${kind} ${partition} ${reason}`);
  return [...[...alike.values()].map(recordSection), ...ofWaits];
}

/** The step of each record that was put on a card. It does not change. @type {WeakMap<RecordCost, number>} */
const CAUSES = new WeakMap();

/**
 * Renders the cards, newest first.
 * @param {{
 *   run: import("../run.js").Run,
 *   actions: import("./session.js").Action[],
 *   costs: import("./session.js").Costs | null,
 * }} history `costs` is null while they are computed
 * @param {{ begins: number, micros: number }} time the start of the time axis, and the moment that is shown
 */
export function cardsAt({ run, actions, costs }, { begins, micros }) {
  const steps = grouped(
    actions.filter(({ at_us: at }) => at >= begins && at <= micros),
    ({ at_us: at }) => at,
  );
  const cardOf = (/** @type {number} */ cause) => (steps.has(cause) ? cause : -Infinity);
  // A wait that ended before the axis begins is part of the start of the clients.
  const begun =
    costs?.waits.filter(
      ({ began_us: began, lasted_us: lasted }) => began + IN_FLIGHT < micros && began + lasted > begins + IN_FLIGHT,
    ) ?? [];
  const waits = grouped(begun, (wait) => cardOf(causeOfWait(wait, actions, micros)));
  const records = grouped(costs?.records.filter(({ at_us: at }) => at <= micros) ?? [], (record) => {
    const cause = CAUSES.get(record) ?? causeOfRecord(record, { run, actions, waits: costs?.waits ?? [] });
    CAUSES.set(record, cause);
    return cardOf(cause);
  });
  const cards = [-Infinity, ...steps.keys()].flatMap((at) => {
    const sections = sectionsOf({ waits: waits.get(at) ?? [], records: records.get(at) ?? [] }, micros);
    const own = steps.get(at);
    if (!own && sections.length === 0) return [];
    const title = own
      ? h(
          "h3",
          {},
          own.length > 1 ? `${own[0].text} (and ${own.length - 1} more)` : own[0].text,
          h("small", {}, `at ${inTenths(at)}`),
        )
      : h("h3", {}, "from the start");
    const nothing = sections.length === 0 && h("small", {}, costs ? "No further cost so far." : "…");
    return h("article", { class: nothing ? "card calm" : "card" }, title, ...sections, nothing);
  });
  return cards.reverse();
}
