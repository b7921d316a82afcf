// The outcomes of the same faults before and after a switch was changed, side by side.

import { h } from "../dom.js";
import { countOf, inTenths, RECORD_FATES } from "./cards.js";
import { originOf } from "./session.js";

/** @typedef {{ picture: import("./session.js").Picture, costs: import("./session.js").Costs }} Outcome */

/** Names what distinguishes one run from another. A release can change the default of a switch. @param {Outcome} own @param {Outcome} other */
function differences({ picture }, other) {
  const changed = picture.switches.filter(({ value }, index) => value !== other.picture.switches[index].value);
  const release = picture.era === other.picture.era ? [] : [`Kafka ${picture.era}`];
  return [...release, ...changed.map(({ name, value }) => (value === null ? `${name} as in the file` : `${name}=${value}`))];
}

/**
 * Returns the longest wait of a kind, without those of the clients' start.
 * @param {Outcome} outcome
 * @param {string} kind
 * @returns {{ amount: number, text: string }}
 */
function longestWait({ picture, costs }, kind) {
  const from = picture.actions.length > 0 ? picture.actions[0].at_us : originOf(picture);
  const waits = costs.waits.filter((wait) => wait.kind === kind && wait.began_us + wait.lasted_us > from);
  const longest = waits.sort((one, other) => other.lasted_us - one.lasted_us)[0];
  if (!longest) return { amount: 0, text: "under 1 s" };
  return { amount: longest.lasted_us, text: `${longest.is_open ? "over " : ""}${inTenths(longest.lasted_us)}` };
}

/** @param {Outcome} outcome @param {string} kind */
function recordCount({ costs }, kind) {
  const amount = countOf(costs.records.filter((record) => record.kind === kind));
  return { amount, text: String(amount) };
}

/**
 * Renders both outcomes. They are those of the whole runs, including the part that the learner has not seen yet.
 * @param {Outcome} before
 * @param {Outcome} now
 * @param {boolean} hasReadWaits whether the waits of readers are measured, which is not so in a share group
 */
export function comparisonOf(before, now, hasReadWaits) {
  /** @type {[label: string, measure: (outcome: Outcome) => { amount: number, text: string }][]} */
  const measures = [["Longest wait of a write", (outcome) => longestWait(outcome, "write-wait")]];
  if (hasReadWaits) measures.push(["Longest wait for a reader", (outcome) => longestWait(outcome, "read-wait")]);
  for (const [kind, fate] of Object.entries(RECORD_FATES)) {
    const occurs = [before, now].some((outcome) => recordCount(outcome, kind).amount > 0);
    if (occurs || kind === "lost") measures.push([`Records ${fate}`, (outcome) => recordCount(outcome, kind)]);
  }
  const rows = measures.map(([label, measure]) => {
    const results = [measure(before), measure(now)];
    // A difference of a twentieth is within what the timing of the same faults changes.
    const cells = results.map(({ amount, text }, index) => h("td", { class: amount > 1.05 * results[1 - index].amount ? "worse" : undefined }, text));
    return h("tr", {}, h("th", { scope: "row" }, label), ...cells);
  });
  const heading = (/** @type {string} */ when, /** @type {string[]} */ names) => h("th", { scope: "col" }, h("small", {}, when), ...names.map((name) => h("span", {}, name)));
  const head = h("tr", {}, h("td"), heading("before", differences(before, now)), heading("now", differences(now, before)));
  return h("table", { class: "comparison" }, h("caption", {}, "The same faults, side by side"), h("thead", {}, head), h("tbody", {}, ...rows));
}
