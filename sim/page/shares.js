// The view of share groups: the start offset of each share-partition over time, and the states of its in-flight records.

import { after } from "./run.js";
import { h } from "./dom.js";
import { latestLeader } from "./records.js";
import { timeTrack, trackAxis, trackRow } from "./tracks.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").SharePartition} SharePartition */

/** The maximum number of share-partitions that are shown. */
const SHARE_PARTITIONS = 8;

/** The class of the cell for each state of a record. @type {Record<string, string>} */
const RECORD_LOOKS = { available: "uncommitted", acquired: "open", acknowledged: "committed", archived: "aborted" };

/** @param {import("./run.js").InFlightRange} range */
function inFlightCell([first, last, state, count, holder]) {
  const offsets = first === last ? `offset ${first}` : `offsets ${first} to ${last}`;
  return h("span", { class: `cell large ${RECORD_LOOKS[state] ?? ""}` }, h("small", {}, offsets), h("b", {}, state), h("small", {}, `delivery count ${count}`, holder !== null && `, ${holder}`));
}

/** @param {ViewContext} context @param {SharePartition} shared */
function sharePartitionSection(context, { group, partition: name, leaders }) {
  const { run, event } = context;
  const partition = run.trace.partitions.find((one) => one.name === name);
  const end = after((partition && latestLeader(partition, event))?.high_watermark ?? [], event) ?? 0;
  const rows = leaders.filter(({ window }) => window[0][0] <= event).flatMap(({ node, window }) => {
    const track = timeTrack(context, [window], (at) => {
      const then = after(window, at);
      return then ? { kind: then.end > then.start ? "by-1" : "calm", prefix: "start offset ", label: String(then.start) } : null;
    });
    const now = after(window, event);
    if (!now) return [trackRow(run.name(node), track, "no longer loaded")];
    const [shown, unread] = [(now.records.at(-1)?.[1] ?? now.start - 1) + 1, Math.max(0, end - now.end)];
    return [
      trackRow(run.name(node), track, h("b", {}, `start offset ${now.start}`), ` · ${now.end - now.start} in flight · ${unread} not fetched`),
      now.records.length > 0 && h("div", { class: "strip" }, ...now.records.map(inFlightCell), shown < now.end && h("small", {}, `and ${now.end - shown} more offsets`)),
    ];
  });
  return h("section", {}, h("h2", {}, name, h("small", {}, ` in share group ${group}`)), trackAxis(context), ...rows, rows.length === 0 && h("p", {}, "No leader has loaded this share-partition yet."));
}

/** @param {ViewContext} context */
export function shareView(context) {
  const isChosen = (/** @type {SharePartition} */ { partition }) => Number(partition === context.partition?.name);
  const all = [...context.run.trace.shares].sort((one, other) => isChosen(other) - isChosen(one));
  return [
    ...all.slice(0, SHARE_PARTITIONS).map((shared) => sharePartitionSection(context, shared)),
    all.length > SHARE_PARTITIONS && h("small", {}, `and ${all.length - SHARE_PARTITIONS} more share-partitions`),
    h("p", { class: "key" }, "Records below the start offset are finished. Acquired: locked for one member · Available: can be delivered again · Acknowledged: accepted · Archived: rejected, aborted, removed, or at the delivery limit"),
  ];
}
