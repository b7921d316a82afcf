// Shows a second run, with another release or setting, next to the first at the same simulated time.

import { ending } from "./aside.js";
import { h, inSeconds } from "./dom.js";
import { replicas } from "./logs.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").Told} Told */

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
 * @returns {{ one: Told | undefined, two: Told | undefined, place: number } | null}
 */
export function parting(run, other) {
  const facts = (/** @type {Run} */ of) => of.trace.story.filter(({ node, kind }) => node !== undefined || kind === "violated");
  const [all, others] = [facts(run), facts(other)];
  // Some releases store no leader epoch with a record. Do not count that as a difference.
  const plain = (/** @type {Told | undefined} */ told) => told && `${told.who} ${told.text.replace(/@\d+/g, "")}`;
  const differs = (/** @type {Told} */ told, /** @type {number} */ index) => plain(told) !== plain(others[index]);
  const index = all.findIndex(differs);
  if (index < 0 && all.length === others.length) return null;
  const place = index < 0 ? all.length : index;
  return { one: all[place], two: others[place], place: run.trace.story.indexOf(all[Math.min(place, all.length - 1)]) };
}

/**
 * Renders the other run at the time of this run's selected event.
 * @param {import("./run.js").Moment} moment
 * @param {Run} other
 */
export function beside(moment, other) {
  const { run, event, since } = moment;
  const there = other.eventAt(run.times[event]);
  const before = other.eventAt(run.times[since]);
  const told = other.trace.story.filter((line) => line.node !== undefined && line.event <= there).pop();
  const name = moment.partition?.name;
  const partition = other.trace.partitions.find((one) => one.name === name);
  return h(
    "section",
    { class: "beside" },
    h("h2", {}, `Second run: ${called(other, run)}`, h("small", {}, " at the same time")),
    told && h("p", {}, h("span", { class: "time" }, `${Math.floor(told.time)} `), h("b", {}, `${told.who} `), told.text),
    partition && replicas({ ...moment, run: other, event: there, since: before, record: undefined }, partition),
  );
}

/**
 * Renders the first difference between the two runs, and the result of the other run.
 * @param {Run} run
 * @param {Run} other
 */
export function comparison(run, other) {
  const parts = parting(run, other);
  const says = (/** @type {Told | undefined} */ told) => (told ? `${inSeconds(Math.floor(told.time))}: ${told.who ?? "VIOLATED"} ${told.text.split("\n")[0]}` : "no further events");
  const row = (/** @type {Run} */ one, /** @type {Run} */ two, /** @type {Told | undefined} */ told) =>
    h("tr", {}, h("th", { scope: "row" }, called(one, two)), h("td", {}, says(told)), h("td", { class: one.trace.end?.is_broken ? "verdict broken" : "" }, one.trace.end?.in_full));
  const head = h("tr", {}, ...["", "first difference", "result"].map((name) => h("th", { scope: "col" }, name)));
  return [
    h("h2", {}, "Side by side"),
    parts ? h("table", { class: "parting" }, h("thead", {}, head), h("tbody", {}, row(run, other, parts.one), row(other, run, parts.two))) : h("p", {}, "Both runs have the same story."),
    parts && h("button", { type: "button", "data-do": "line", "data-value": parts.place }, "Go to the first difference"),
    h("h2", {}, called(other, run)),
    ...ending(other, false).slice(1),
  ];
}
