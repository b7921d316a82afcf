// The panels next to the logs: consumer groups, Kafka metrics, the causes of the selected line, and the result of the
// run.

import { after } from "./run.js";
import { h, inSeconds } from "./dom.js";

/** @typedef {import("./run.js").Run} Run */

/**
 * Renders the partitions that each consumer owns, by group.
 * @param {Run} run
 * @param {number} event
 */
export function groups(run, event) {
  /** @type {Map<string, [string, string[]][]>} */
  const all = new Map();
  for (const { node, owns } of run.trace.owners) {
    const own = after(owns, event);
    if (!own) continue;
    const members = all.get(own.group) ?? [];
    members.push([run.trace.nodes[node].name, own.partitions]);
    all.set(own.group, members);
  }
  if (all.size === 0) return null;
  const rows = [...all].flatMap(([group, members]) => [
    h("tr", {}, h("th", { colspan: 2, scope: "rowgroup" }, `group ${group}`)),
    ...members.map(([name, partitions]) => h("tr", { "data-member": name }, h("th", { scope: "row" }, name), h("td", {}, partitions.join(" ") || "no partitions"))),
  ]);
  return h("section", { class: "groups" }, h("h3", {}, "Partition assignments"), h("table", {}, h("tbody", {}, ...rows)));
}

/**
 * Renders the metrics that have changed since just before the last fault, or all metrics.
 * @param {Run} run
 * @param {number} event
 * @param {import("./run.js").Fault | null} fault the fault to compare with
 * @param {boolean} all
 * @param {(all: boolean) => void} choose
 */
export function metrics(run, event, fault, all, choose) {
  const { metrics: measured } = run.trace;
  const names = Object.keys(measured);
  /** Process names, grouped by the set of metrics that they report. @type {Map<string, string[]>} */
  const alike = new Map();
  for (const name of names) {
    const key = Object.keys(measured[name]).join();
    alike.set(key, [...(alike.get(key) ?? []), name]);
  }
  const then = fault ? Math.max(0, fault.event - 1) : 0;
  const tables = [...alike.values()].map((processes) => {
    const rows = Object.keys(measured[processes[0]]).flatMap((metric) => {
      const values = processes.map((process) => ({ is: after(measured[process][metric], event), was: after(measured[process][metric], then) }));
      // A process that is down reports no metrics. Do not show that as a change.
      const isNews = (/** @type {typeof values[0]} */ { is, was }) => is !== was && is !== null && is !== undefined;
      const hasChanged = values.some(isNews);
      if (!all && !hasChanged) return [];
      const cell = (/** @type {typeof values[0]} */ value) => h("td", { class: isNews(value) ? "changed" : "" }, value.is ?? "-", isNews(value) && h("small", {}, ` was ${value.was ?? "-"}`));
      return [h("tr", { "data-metric": metric }, h("th", { scope: "row" }, metric), ...values.map(cell))];
    });
    if (rows.length === 0) return null;
    return h("table", {}, h("thead", {}, h("tr", {}, h("td", {}), ...processes.map((name) => h("th", { scope: "col" }, name)))), h("tbody", {}, ...rows));
  });
  const since = fault ? `since ${inSeconds(run.millis(fault.event))}: ${run.says(fault)}` : "since the start";
  const box = h("input", { type: "checkbox", checked: all, onchange: () => choose(box.checked) });
  const shown = tables.filter((table) => table !== null);
  return h("section", { class: "metrics" }, h("h3", {}, "Metrics ", h("small", {}, all ? "now" : `changed ${since}`)), h("label", {}, box, " all metrics"), ...(shown.length > 0 ? shown : [h("p", {}, "No metric has changed.")]));
}

/**
 * Returns the indexes of the story lines that caused the line at index `place`.
 * @param {Run} run
 * @param {number} place
 * @returns {number[]}
 */
export function ledTo(run, place) {
  const { story, why } = run.trace;
  const told = story[place];
  if (!told) return [];
  const property = told.kind === "violated" ? told.text.split("\n")[0] : null;
  const known = why.find(({ of }) => of === property);
  if (known) return known.story.filter((other) => other !== place);
  if (told.node === undefined) return [];
  const chain = run.chain(told.event);
  return story.flatMap((other, index) => (index < place && other.node !== undefined && chain.has(other.event) ? [index] : []));
}

/** The maximum number of causes to list. The most recent ones are shown. */
const CAUSES = 12;

/**
 * Renders the causes of the selected story line.
 * @param {Run} run
 * @param {number} place
 * @param {number[]} causes
 * @param {(place: number) => void} go
 */
export function why(run, place, causes, go) {
  if (causes.length === 0) return null;
  const { story } = run.trace;
  const item = (/** @type {number} */ index) => {
    const { who, text, event, rule, kind } = story[index];
    const words = `${kind === "violated" ? "VIOLATED" : (who ?? "")} ${text.split("\n")[0]}`;
    return h("li", {}, h("button", { type: "button", onclick: () => go(index) }, h("span", { class: "time" }, run.millis(event)), " ", words, rule && h("small", { class: "rule" }, `${rule.name}: ${rule.value}`)));
  };
  const left = causes.length - CAUSES;
  const what = story[place].kind === "violated" ? "this violation" : "this event";
  return h("section", { class: "why" }, h("h3", {}, `What led to ${what}`), h("ol", {}, left > 0 && h("li", {}, `${left} earlier`), ...causes.slice(-CAUSES).map(item)));
}

/**
 * Renders the result of the run. If the story has questions, its description is shown here and not in the header,
 * because it would reveal the answers.
 * @param {Run} run
 * @param {boolean} hadQuestions
 */
export function ending(run, hadQuestions) {
  const { end, head } = run.trace;
  if (!end) return [];
  const rows = end.audit.slice(0, 200).map((cells) => h("tr", { class: /^lost/i.test(cells[3]) ? "lost" : "" }, ...cells.map((cell, index) => h(index === 0 ? "th" : "td", {}, cell))));
  const audit = h("table", { class: "audit" }, h("thead", {}, h("tr", {}, ...["record", "producer's result", "copies", "outcome"].map((name) => h("th", { scope: "col" }, name)))), h("tbody", {}, ...rows));
  return [
    h("h3", {}, "Result"),
    h("p", { class: end.is_broken ? "verdict broken" : "verdict" }, end.verdict),
    ...end.clients.split("\n").map((line) => h("p", {}, line)),
    rows.length > 0 && audit,
    hadQuestions && h("p", {}, head.about.join(" ")),
    head.lesson && h("p", { class: "lesson" }, head.lesson),
  ];
}
