// The outcomes of the same faults before and after a switch was changed, side by side.

import { breakable, few, grouped, h, patch } from "../dom.js";
import { countOf, inTenths, namesOf, RECORD_FATES } from "./cards.js";
import { messageOf } from "./files.js";
import { answerTo, attemptOf, IN_FLIGHT, requestOf } from "./session.js";

/**
 * One of the two runs.
 * @typedef {{
 *   era: string,
 *   switches: import("./session.js").Switch[],
 *   begins_us: number,
 *   ends_us: number,
 *   costs: import("./session.js").Costs,
 * }} Outcome
 */
/** @typedef {{ amount: number, text: string, names?: string[] }} Measured */

/**
 * Renders a row for each switch that differs. A release can change the default of a switch.
 * @param {Outcome} before
 * @param {Outcome} now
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
 * @returns {Measured}
 */
function longestWait({ begins_us: begins, costs }, kind) {
  const from = begins + IN_FLIGHT;
  const waits = costs.waits.filter((wait) => wait.kind === kind && wait.began_us + wait.lasted_us > from);
  const longest = waits.sort((one, other) => other.lasted_us - one.lasted_us)[0];
  if (!longest) return { amount: 0, text: "under 1 s" };
  return { amount: longest.lasted_us, text: `${longest.is_open ? "over " : ""}${inTenths(longest.lasted_us)}` };
}

/** @param {Outcome} outcome @param {string} kind @returns {Measured} */
function recordCount({ costs }, kind) {
  const records = costs.records.filter((record) => record.kind === kind);
  const amount = countOf(records);
  const names = [...grouped(records, ({ partition }) => partition)].flatMap(([partition, own]) => {
    const listed = few([...new Set(namesOf(own, true))]);
    return listed ? `${listed} of ${partition}` : [];
  });
  return { amount, text: amount > 0 ? String(amount) : "none", names };
}

/**
 * Renders both outcomes. They are those of the whole runs, including the part that the learner has not seen yet.
 * @param {Outcome} before
 * @param {Outcome} now
 * @param {boolean} hasReadWaits whether the waits of readers are measured: there may be none, or only a share group
 */
function tableOf(before, now, hasReadWaits) {
  /** @type {[label: string, measure: (outcome: Outcome) => Measured][]} */
  const measures = [["Longest wait of a write", (outcome) => longestWait(outcome, "write-wait")]];
  if (hasReadWaits)
    measures.push(["Longest wait of a record for its reader", (outcome) => longestWait(outcome, "read-wait")]);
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
    const cells = results.map(({ amount, text, names }, index) =>
      h(
        "td",
        { class: amount > 1.05 * results[1 - index].amount ? "worse" : undefined },
        h("b", {}, text),
        names?.length ? h("small", {}, few(names)) : null,
      ),
    );
    return h("tr", {}, h("th", { scope: "row" }, label), ...cells);
  });
  const head = h("tr", {}, h("td"), h("th", { scope: "col" }, "before"), h("th", { scope: "col" }, "now"));
  return h(
    "table",
    { class: "comparison" },
    h("caption", {}, `Both runs, until ${inTenths(now.ends_us)}`),
    h("thead", {}, head),
    h("tbody", {}, ...switchRows(before, now), ...rows),
  );
}

export class Comparison {
  /**
   * @param {import("./clerk.js").Clerk} clerk
   * @param {import("./session.js").ScenarioFile} file
   */
  constructor(clerk, file) {
    this.clerk = clerk;
    this.file = file;
    this.element = h("section");
    /** Identifies what is compared. */
    this.subject = "";
  }

  /**
   * Compares a session with its former switches, unless that is shown already.
   * @param {import("./session.js").Session} session
   * @param {import("../run.js").Run} run
   */
  async show(session, { trace }) {
    const { before } = session;
    const subject = before ? attemptOf(session) + JSON.stringify(before) : "";
    if (subject === this.subject) return;
    this.subject = subject;
    patch(this.element, [before && h("p", { class: "empty" }, "Comparing both runs…")]);
    if (!before) return;
    const question = {
      do: "compare",
      session: requestOf(this.file, session),
      before: requestOf(this.file, { ...session, ...before }).subject,
    };
    const content = await answerTo(this.clerk, question).then(
      (/** @type {{ sides: Outcome[], remarks: string[] }} */ { sides, remarks }) => [
        tableOf(sides[0], sides[1], trace.shares.length === 0 && trace.consumers.length > 0),
        ...remarks.map((remark) => h("p", { class: "finding" }, remark)),
      ],
      (error) => [h("p", { class: "finding" }, `The runs cannot be compared: ${messageOf(error)}`)],
    );
    if (subject === this.subject) patch(this.element, content);
  }
}
