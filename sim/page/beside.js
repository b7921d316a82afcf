// Shows a second run, with another release or setting, next to the first at the same simulated time.

import { ending } from "./aside.js";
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
 * @returns {{ one: StoryLine | undefined, two: StoryLine | undefined, place: number } | null}
 */
export function parting(run, other) {
  const facts = (/** @type {Run} */ of) => of.trace.story.filter(({ node, kind }) => node !== undefined || kind === "violated");
  const [all, others] = [facts(run), facts(other)];
  // Some releases store no leader epoch with a record. Do not count that as a difference.
  const plain = (/** @type {StoryLine | undefined} */ storyLine) => storyLine && `${storyLine.who} ${storyLine.text.replace(/@\d+/g, "")}`;
  const differs = (/** @type {StoryLine} */ storyLine, /** @type {number} */ index) => plain(storyLine) !== plain(others[index]);
  const index = all.findIndex(differs);
  if (index < 0 && all.length === others.length) return null;
  const place = index < 0 ? all.length : index;
  return { one: all[place], two: others[place], place: run.trace.story.indexOf(all[Math.min(place, all.length - 1)]) };
}

/**
 * Renders the other run at the time of this run's selected event.
 * @param {import("./run.js").ViewContext} context
 * @param {Run} other
 */
export function beside(context, other) {
  const { run, event, since } = context;
  const there = other.eventAt(run.times[event]);
  const before = other.eventAt(run.times[since]);
  const storyLine = other.trace.story.filter((line) => line.node !== undefined && line.event <= there).pop();
  const name = context.partition?.name;
  const partition = other.trace.partitions.find((one) => one.name === name);
  return h(
    "section",
    { class: "beside" },
    h("h2", {}, `Second run: ${called(other, run)}`, h("small", {}, " at the same time")),
    storyLine && h("p", {}, h("span", { class: "time" }, `${Math.floor(storyLine.time)} `), h("b", {}, `${storyLine.who} `), storyLine.text),
    partition && replicas({ ...context, run: other, event: there, since: before, record: undefined }, partition),
  );
}

/**
 * Renders the first difference between the two runs, and the result of the other run.
 * @param {Run} run
 * @param {Run} other
 */
export function comparison(run, other) {
  const parts = parting(run, other);
  const says = (/** @type {StoryLine | undefined} */ storyLine) => (storyLine ? `${inSeconds(Math.floor(storyLine.time))}: ${storyLine.who ?? "VIOLATED"} ${storyLine.text.split("\n")[0]}` : "no further events");
  const row = (/** @type {Run} */ one, /** @type {Run} */ two, /** @type {StoryLine | undefined} */ storyLine) =>
    h("tr", {}, h("th", { scope: "row" }, called(one, two)), h("td", {}, says(storyLine)), h("td", { class: one.trace.end?.is_broken ? "verdict broken" : "" }, one.trace.end?.in_full));
  const head = h("tr", {}, ...["", "first difference", "result"].map((name) => h("th", { scope: "col" }, name)));
  return [
    h("h2", {}, "Side by side"),
    parts ? h("table", { class: "parting" }, h("thead", {}, head), h("tbody", {}, row(run, other, parts.one), row(other, run, parts.two))) : h("p", {}, "Both runs have the same story."),
    parts && h("button", { type: "button", "data-do": "line", "data-value": parts.place }, "Go to the first difference"),
    h("h2", {}, called(other, run)),
    ...ending(other, false).slice(1),
  ];
}
