// The causes of the selected line, and the result of the run.

import { h, scrollable } from "./dom.js";
import { waitParts } from "./wait.js";

/** @typedef {import("./run.js").Run} Run */

/**
 * Returns the indexes of the story lines that caused the line at index `place`.
 * @param {Run} run
 * @param {number} place
 * @returns {number[]}
 */
export function ledTo(run, place) {
  const { story, why } = run.trace;
  const storyLine = story[place];
  if (!storyLine) return [];
  const property = storyLine.kind === "violated" ? storyLine.text.split("\n")[0] : null;
  const known = why.find(({ of }) => of === property);
  if (known) return known.story.filter((other) => other !== place);
  if (storyLine.node === undefined) return [];
  const chain = run.chain(storyLine.event);
  return story.flatMap((other, index) =>
    index < place && other.node !== undefined && chain.has(other.event) ? [index] : [],
  );
}

/** Renders the violation of a saved failure, with its cause and its fix. @param {Run} run */
export function diagnosisOf(run) {
  const { diagnosis, story } = run.trace;
  const place = story.findIndex(({ kind, text }) => kind === "violated" && text.split("\n")[0] === diagnosis?.property);
  if (!diagnosis || place < 0) return null;
  const { property, cause, event, allowed_losses: losses } = diagnosis;
  const moment = (/** @type {string} */ action, /** @type {number} */ value, /** @type {number} */ at) =>
    h("button", { type: "button", "data-do": action, "data-value": value }, `at ${run.millis(at)} ms`);
  const [fix, ...details] = cause;
  const decided = event && run.eventAt(event.at_us);
  return h(
    "section",
    { class: "diagnosis" },
    h("h2", {}, `Violation of ${property} `, moment("line", place, story[place].event)),
    h("p", {}, h("b", {}, "Cause: "), fix),
    event &&
      decided !== null &&
      h("p", {}, h("b", {}, "It takes effect "), moment("event", decided, decided), ` ${event.who} ${event.text}`),
    losses.length > 0 &&
      h("p", {}, `The run also loses records that ${losses.join(" or ")} allows. That is no violation.`),
    ...details.map((paragraph) => h("p", { class: "detail" }, paragraph)),
  );
}

/** The maximum number of causes to list. The most recent ones are shown. */
const CAUSES = 12;

/**
 * Renders the causes of the selected violation.
 * @param {Run} run
 * @param {number[]} causes
 */
export function why(run, causes) {
  if (causes.length === 0) return null;
  const { story } = run.trace;
  const item = (/** @type {number} */ index) => {
    const { who, text, event, rule, kind } = story[index];
    const words = `${kind === "violated" ? "VIOLATED" : (who ?? "")} ${text.split("\n")[0]}`;
    return h(
      "li",
      {},
      h(
        "button",
        { type: "button", "data-do": "line", "data-value": index },
        h("span", { class: "time" }, run.millis(event)),
        " ",
        words,
        rule && h("small", { class: "rule" }, `${rule.name}: ${rule.value}`),
      ),
    );
  };
  const left = causes.length - CAUSES;
  return h(
    "section",
    { class: "why" },
    h("h2", {}, "What led to this violation"),
    h("ol", {}, left > 0 && h("li", {}, `${left} earlier`), ...causes.slice(-CAUSES).map(item)),
  );
}

/**
 * Renders the result of the run. If the story has questions, its description is shown here and not in the header,
 * because it would reveal the answers.
 * @param {Run} run
 * @param {boolean} hadQuestions
 */
export function ending(run, hadQuestions) {
  const { end, head, wait } = run.trace;
  if (!end) return [];
  const rows = end.audit
    .slice(0, 200)
    .map((cells) =>
      h(
        "tr",
        { class: /^lost/i.test(cells[3]) ? "lost" : "" },
        ...cells.map((cell, index) => h(index === 0 ? "th" : "td", {}, cell)),
      ),
    );
  const audit = h(
    "table",
    { class: "audit" },
    h(
      "thead",
      {},
      h(
        "tr",
        {},
        ...["record", "producer's result", "copies", "outcome"].map((name) => h("th", { scope: "col" }, name)),
      ),
    ),
    h("tbody", {}, ...rows),
  );
  return [
    h("h2", {}, "Result"),
    h("p", { class: end.is_broken ? "verdict broken" : "verdict" }, end.verdict),
    ...end.clients.split("\n").map((line) => h("p", {}, line)),
    wait && waitParts(wait),
    rows.length > 0 && scrollable("Records", audit),
    hadQuestions && h("p", {}, head.about.join(" ")),
    head.lesson && h("p", { class: "lesson" }, head.lesson),
  ];
}
