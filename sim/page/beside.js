// Shows a second run, with another release or setting, next to the first at the same simulated time.

import { countdowns } from "./countdowns.js";
import { alerts } from "./alerts.js";
import { h, inSeconds } from "./dom.js";
import { replicas } from "./logs.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").StoryLine} StoryLine */

/**
 * Returns the label that distinguishes `run` from `other`: its release or its overridden settings.
 * @param {Run} run
 * @param {Run} other
 */
export function called(run, other) {
  const { era, set } = run.trace.head;
  return era !== other.trace.head.era || set.length === 0 ? `Kafka ${era}` : set.join(" ");
}

/**
 * Returns the first line at which two stories differ, from each story, or null if they do not differ.
 * @param {Run} run
 * @param {Run} other
 * @returns {{ one: StoryLine | undefined, two: StoryLine | undefined } | null}
 */
function parting(run, other) {
  const facts = (/** @type {Run} */ of) =>
    of.trace.story.filter(({ node, kind }) => node !== undefined || kind === "violated");
  const [all, others] = [facts(run), facts(other)];
  // Some releases store no leader epoch with a record. Do not count that as a difference.
  const plain = (/** @type {StoryLine | undefined} */ storyLine) =>
    storyLine && `${storyLine.who} ${storyLine.text.replace(/@\d+/g, "")}`;
  const differs = (/** @type {StoryLine} */ storyLine, /** @type {number} */ index) =>
    plain(storyLine) !== plain(others[index]);
  const index = all.findIndex(differs);
  if (index < 0 && all.length === others.length) return null;
  const place = index < 0 ? all.length : index;
  return { one: all[place], two: others[place] };
}

/**
 * Renders the other run at the selected time.
 * @param {import("./run.js").ViewContext} context
 * @param {Run} other
 * @param {number} micros the selected time, which may be after the end of either run
 */
export function beside(context, other, micros) {
  const { run } = context;
  const event = other.eventAt(micros);
  const since = micros > run.ends ? event : other.eventAt(run.times[context.since]);
  const there = { ...context, run: other, event, micros: Math.min(micros, other.ends), since, record: undefined };
  const storyLine = other.trace.story
    .filter((line) => (line.node !== undefined || line.kind === "violated") && line.event <= event)
    .pop();
  const partition = other.trace.partitions.find(({ name }) => name === context.partition?.name);
  const when =
    micros > run.ends
      ? ` after the end of the run of ${called(run, other)}`
      : micros > other.ends
        ? " has ended"
        : " at the same time";
  return h(
    "section",
    { class: "beside" },
    h("h2", {}, `Second run: ${called(other, run)}`, h("small", {}, when)),
    h("div", { class: "status" }, ...alerts({ ...there, partition }), ...countdowns(there)),
    storyLine &&
      h(
        "p",
        {},
        h("span", { class: "time" }, `${Math.floor(storyLine.time)} `),
        h("b", {}, `${storyLine.who ?? "VIOLATED"} `),
        storyLine.text,
      ),
    partition && replicas(there, partition),
  );
}

/**
 * Renders the outcomes of both runs. Their first difference is listed only if their verdicts differ, because most
 * differences between two runs have no effect.
 * @param {Run} run
 * @param {Run} other
 */
export function comparison(run, other) {
  const parts = run.trace.end?.verdict === other.trace.end?.verdict ? null : parting(run, other);
  const says = (/** @type {StoryLine | undefined} */ storyLine) =>
    storyLine
      ? `${inSeconds(Math.floor(storyLine.time))}: ${storyLine.who ?? "VIOLATED"} ${storyLine.text.split("\n")[0]}`
      : "no further events";
  const row = (/** @type {string} */ name, /** @type {(of: Run) => HTMLElement} */ cell) =>
    h("tr", {}, h("th", { scope: "row" }, name), cell(run), cell(other));
  const head = h(
    "tr",
    {},
    h("td"),
    h("th", { scope: "col" }, called(run, other)),
    h("th", { scope: "col" }, called(other, run)),
  );
  const rows = [
    row("verdict", ({ trace: { end } }) =>
      h("td", { class: end?.is_broken ? "verdict broken" : "verdict" }, end?.verdict),
    ),
    row("clients", ({ trace: { end } }) =>
      h("td", {}, ...(end?.clients.split(/\n|; /) ?? []).map((figure) => h("p", {}, figure))),
    ),
    parts && row("first difference", (of) => h("td", {}, says(of === run ? parts.one : parts.two))),
  ];
  return h(
    "section",
    {},
    h("h2", {}, "Side by side"),
    h("table", { class: "parting" }, h("thead", {}, head), h("tbody", {}, ...rows)),
  );
}
