// The outcomes of the same faults before and after a switch was changed, side by side.

import { breakable, h } from "../dom.js";
import { countOf, inTenths, RECORD_FATES } from "./cards.js";
import { IN_FLIGHT } from "./causes.js";
import { beginOf } from "./session.js";

/** @typedef {{ picture: import("./session.js").Picture, costs: import("./session.js").Costs }} Outcome */

/**
 * Renders a row for each switch that differs. A release can change the default of a switch.
 * @param {import("./session.js").Picture} before
 * @param {import("./session.js").Picture} now
 */
function switchRows(before, now) {
  const all = [
    ["Kafka release", before.era, now.era],
    ...now.switches.map(({ name, value }, index) => [name, before.switches[index].value, value]),
  ];
  return all
    .filter(([, one, other]) => one !== other)
    .map(([name, ...values]) => {
      return h(
        "tr",
        { class: "switch" },
        h("th", { scope: "row" }, ...breakable(name ?? "")),
        ...values.map((value) => h("td", {}, ...breakable(value ?? "as in the file"))),
      );
    });
}

/**
 * Returns the longest wait of a kind, without those of the clients' start.
 * @param {Outcome} outcome
 * @param {string} kind
 * @returns {{ amount: number, text: string }}
 */
function longestWait({ picture, costs }, kind) {
  const from = beginOf(picture) + IN_FLIGHT;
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
 * @param {boolean} hasReadWaits whether the waits of readers are measured: there may be none, or only a share group
 */
export function comparisonOf(before, now, hasReadWaits) {
  /** @type {[label: string, measure: (outcome: Outcome) => { amount: number, text: string }][]} */
  const measures = [["Longest wait of a write", (outcome) => longestWait(outcome, "write-wait")]];
  if (hasReadWaits)
    measures.push(["Longest time from acknowledgement to reading", (outcome) => longestWait(outcome, "read-wait")]);
  for (const [kind, fate] of Object.entries(RECORD_FATES)) {
    const occurs = [before, now].some((outcome) => recordCount(outcome, kind).amount > 0);
    if (occurs || kind === "lost")
      measures.push([
        kind === "repeated" ? "Times a record was processed again" : `Records ${fate}`,
        (outcome) => recordCount(outcome, kind),
      ]);
  }
  const rows = measures.map(([label, measure]) => {
    const results = [measure(before), measure(now)];
    // A difference of a twentieth is within what the timing of the same faults changes.
    const cells = results.map(({ amount, text }, index) =>
      h("td", { class: amount > 1.05 * results[1 - index].amount ? "worse" : undefined }, text),
    );
    return h("tr", {}, h("th", { scope: "row" }, label), ...cells);
  });
  const head = h("tr", {}, h("td"), h("th", { scope: "col" }, "before"), h("th", { scope: "col" }, "now"));
  return h(
    "table",
    { class: "comparison" },
    h("caption", {}, "Both runs, side by side"),
    h("thead", {}, head),
    h("tbody", {}, ...switchRows(before.picture, now.picture), ...rows),
  );
}
