// The cards that say what each fault has cost, up to the moment that the learner sees.
//
// A cost stands on the card of each step that `trial why` traces it back to, and of each step that it needs.

import { breakable, few, grouped, h } from "../dom.js";
import { partitionsHitBy } from "./partition.js";
import { IN_FLIGHT, periodsOf } from "./session.js";

/** @typedef {import("./session.js").Action} Action */
/** @typedef {import("./session.js").Cost} Cost */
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
/** A second wait of a kind is shown in full if it is longer than the first by this factor. */
const CLEARLY_LONGER = 1.5;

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
 * @param {(string | false)[]} remarks
 */
function waitSection(wait, micros, remarks) {
  const lasted = lastedUntil(wait, micros);
  const parts = partsUntil(wait, micros).filter((part) => part.lasted_us >= Math.max(50e3, lasted * LEAST_SHARE));
  const isOver = lasted === wait.lasted_us && !wait.is_open;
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
    ...remarks.map((remark) => remark && h("small", {}, remark)),
  );
}

/**
 * Names records as the logs draw them: by their value, or else by their offsets.
 * @param {RecordCost[]} records
 * @param {boolean} joins whether consecutive offsets become a range
 */
export function namesOf(records, joins) {
  /** @type {{ first: number, last: number }[]} */
  const ranges = [];
  for (const { name, offset, count } of records) {
    if (name !== null || offset === null) continue;
    const previous = ranges.at(-1);
    if (joins && previous?.last === offset - 1) previous.last += count;
    else ranges.push({ first: offset, last: offset + count - 1 });
  }
  return [
    ...records.flatMap(({ name }) => name ?? []),
    ...ranges.map(({ first, last }) => (first === last ? `#${first}` : `#${first}..#${last}`)),
  ];
}

/** Returns the number of different records. One can be processed again several times. @param {RecordCost[]} records */
function distinctCountOf(records) {
  if (records[0].kind !== "repeated") return countOf(records);
  return new Set(records.flatMap(({ offset, count }) => Array.from({ length: count }, (_, at) => (offset ?? 0) + at)))
    .size;
}

/**
 * Renders records to which the same thing has happened.
 * @param {RecordCost[]} records
 * @param {(string | false)[]} remarks
 */
function recordSection(records, remarks) {
  const { kind, partition, reason } = records[0];
  const count = distinctCountOf(records);
  const names = [...grouped(namesOf(records, records.length > MOST_SINGLE), (name) => name)].map(([name, same]) =>
    same.length > 1 ? `${name} ×${same.length}` : name,
  );
  return h(
    "div",
    { class: `cost ${kind}` },
    h("p", {}, h("strong", {}, count), ` ${count === 1 ? "record" : "records"} of ${partition} ${RECORD_FATES[kind]}`),
    h(
      "p",
      { class: "names" },
      ...names.slice(0, MOST_NAMES).map((name) => h("span", { class: "cell" }, name)),
      names.length > MOST_NAMES && ` and ${names.length - MOST_NAMES} more`,
    ),
    h("small", {}, reason, kind === "lost" && names.length > 0 && ". New records can get their offsets."),
    ...remarks.map((remark) => remark && h("small", {}, remark)),
  );
}

/**
 * @param {import("./session.js").FailureCost} failure
 * @param {(string | false)[]} remarks
 */
function failureSection({ id, text, is_violation: isViolation }, remarks) {
  return h(
    "div",
    { class: "cost" },
    h("p", {}, h("b", {}, isViolation ? "A check of Trial fails: " : "Damage: "), text, " ", h("small", {}, id)),
    ...remarks.map((remark) => remark && h("small", {}, remark)),
  );
}

/** The cards at one moment. */
export class Cards {
  /**
   * @param {{
   *   run: import("../run.js").Run,
   *   actions: Action[],
   *   costs: import("./session.js").Costs | null,
   *   needs: import("./needs.js").Needs,
   * }} history `costs` is null while they are computed
   * @param {{ begins: number, micros: number, partition: string }} view
   *   the start of the time axis, the moment that is shown, and the partition that the page explains
   */
  constructor({ run, actions, costs, needs }, { begins, micros, partition }) {
    this.run = run;
    this.costs = costs;
    this.needs = needs;
    this.micros = micros;
    this.partition = partition;
    /** The actions of each step that has a card. */
    this.steps = grouped(
      actions.filter(({ at_us: at }) => at >= begins && at <= micros),
      ({ step }) => step,
    );
    // A wait that ended before the axis begins is part of the start of the clients.
    this.waits = (costs?.waits ?? []).filter(
      ({ began_us: began, lasted_us: lasted }) => began + IN_FLIGHT < micros && began + lasted > begins + IN_FLIGHT,
    );
    this.records = (costs?.records ?? []).filter(({ at_us: at }) => at <= micros);
    this.failures = (costs?.failures ?? []).filter(({ at_us: at }) => at <= micros);
    /** For each cost, the steps that it needs. */
    this.needed = grouped(
      [...this.steps.keys()].flatMap((step) => needs.of(step).map((need) => ({ ...need, step }))),
      ({ id }) => id,
    );
  }

  /** Returns the steps on whose cards a cost stands at a time. @param {Cost} cost */
  stepsOf({ id, steps }, micros = this.micros) {
    const all = [...steps, ...(this.needed.get(id) ?? [])];
    return all.filter(({ step, from_us: from }) => from <= micros && this.steps.has(step)).map(({ step }) => step);
  }

  /** @param {number} step */
  nameOf(step) {
    const own = this.steps.get(step) ?? [];
    return own.length > 1 ? `${own[0].text} (and ${own.length - 1} more)` : own[0].text;
  }

  /**
   * Says with which other steps a step shares some costs, and what becomes of them without it.
   * @param {Cost[]} costs
   * @param {number | null} step
   */
  remarksOn(costs, step) {
    if (step === null) return [];
    const others = [...new Set(costs.flatMap((cost) => this.stepsOf(cost)))].filter((other) => other !== step);
    const need = costs.flatMap(({ id }) => this.needed.get(id) ?? []).find((one) => one.step === step);
    const difference = this.needs.differences.get(step);
    const isChecked = difference !== undefined && !difference.problem && difference.until_us >= this.micros;
    const without = need && need.from_us <= this.micros && need.without_us;
    const names = others.sort((one, other) => one - other).map((other) => `“${this.nameOf(other)}”`);
    return [
      others.length > 0 && `Shared with ${few(names)}.`,
      typeof without === "number" && `Without this step: ${inTenths(without)}.`,
      isChecked &&
        !need &&
        (others.length > 0 ? "The others cause it also without this step." : "It also arises without this step."),
    ];
  }

  /**
   * Renders the waits of one kind: that of the partition which the page explains or the step has hit, and one that is
   * clearly longer.
   * @param {ClientWait[]} waits
   * @param {number | null} step
   */
  waitSections(waits, step) {
    if (waits.length === 0) return [];
    const lasted = (/** @type {ClientWait} */ wait) => lastedUntil(wait, this.micros);
    // The order is that of the whole waits, so that a card does not change its subject while they go on.
    const longestFirst = [...waits].sort((one, other) => other.lasted_us - one.lasted_us);
    const ofPartitions = [...grouped(longestFirst, ({ partition }) => partition).values()].map(([wait]) => wait);
    const hit = (this.steps.get(step ?? -1) ?? []).flatMap((action) => partitionsHitBy(this.run, action));
    const first =
      ofPartitions.find(({ partition }) => partition === this.partition) ??
      ofPartitions.find(({ partition }) => hit.includes(partition)) ??
      ofPartitions[0];
    const inFull = lasted(ofPartitions[0]) > CLEARLY_LONGER * lasted(first) ? [first, ofPartitions[0]] : [first];
    const others = ofPartitions
      .filter((wait) => !inFull.includes(wait))
      .map((wait) => `${wait.partition} (${inTenths(lasted(wait))})`);
    return inFull.map((wait) =>
      waitSection(wait, this.micros, [
        ...this.remarksOn([wait], step),
        wait === inFull.at(-1) && others.length > 0 && `Other partitions: ${few(others)}.`,
      ]),
    );
  }

  /** Renders the costs of a step, or with null those of no step. @param {number | null} step */
  sectionsOf(step) {
    const isOwn = (/** @type {Cost} */ cost) =>
      step === null ? this.stepsOf(cost).length === 0 : this.stepsOf(cost).includes(step);
    const records = this.records.filter(isOwn);
    const worstFirst = Object.keys(RECORD_FATES).flatMap((kind) => records.filter((record) => record.kind === kind));
    const alike = grouped(worstFirst, ({ kind, partition, reason }) => `${kind} ${partition} ${reason}`);
    // A wait that has just begun gets its step with its first long part.
    const waits = this.waits.filter((wait) => isOwn(wait) && (step !== null || !this.stepsOf(wait, Infinity).length));
    return [
      ...[...alike.values()].map((same) => recordSection(same, this.remarksOn(same, step))),
      ...["write-wait", "read-wait"].flatMap((kind) =>
        this.waitSections(
          waits.filter((it) => it.kind === kind),
          step,
        ),
      ),
      ...this.failures.filter(isOwn).map((failure) => failureSection(failure, this.remarksOn([failure], step))),
    ];
  }

  /** Says what is known about a step whose card has no cost. @param {number} step @param {number} at its time */
  withoutCost(step, at) {
    const difference = this.needs.differences.get(step);
    const problem = difference?.problem ?? (difference ? "" : this.needs.problem);
    if (problem) return `Not judged, because there is no run without this step: ${problem}.`;
    if (!difference || !this.costs) return "Running the session without this step…";
    if (difference.needs.length > 0) return "Its cost is still to come.";
    if (difference.with?.length) return `With this step, and not without it: ${difference.with.join("; ")}.`;
    if (difference.without) return `Without this step, ${difference.without}.`;
    const time = difference.until_us >= this.micros ? "so far" : `until ${inTenths(difference.until_us)}`;
    const { last_send_us: lastSend } = this.costs;
    const isIdle = lastSend !== null && lastSend < at;
    const idle = isIdle ? ` No producer has sent a record since ${inTenths(lastSend)}.` : "";
    return `No cost ${time}: the run without this step has the same harm.${idle}`;
  }

  /** Renders the cards, newest first. */
  render() {
    const cards = [...this.steps].map(([step, [{ at_us: at }]]) => {
      const sections = this.sectionsOf(step);
      return h(
        "article",
        { class: sections.length > 0 ? "card" : "card calm" },
        h("h3", {}, this.nameOf(step), h("small", {}, `at ${inTenths(at)}`)),
        ...sections,
        sections.length === 0 && h("small", {}, this.withoutCost(step, at)),
      );
    });
    const untraced = this.sectionsOf(null);
    const title = this.steps.size > 0 ? "not traced to a step" : "from the start";
    if (untraced.length > 0) cards.unshift(h("article", { class: "card" }, h("h3", {}, title), ...untraced));
    return cards.reverse();
  }
}
