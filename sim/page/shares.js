// The view of share groups: the start offset of each share-partition over time, and the states of its in-flight
// records.

import { after } from "./run.js";
import { few, h } from "./dom.js";
import { latestLeader, outcomes, stored } from "./records.js";
import { batchCell, withFlags } from "./logs.js";
import { timeTrack, trackAxis, trackRow } from "./tracks.js";

/** @typedef {import("./run.js").ViewContext} ViewContext */
/** @typedef {import("./run.js").SharePartition} SharePartition */

/** The maximum number of share-partitions that are shown. */
const SHARE_PARTITIONS = 8;
/** The number of batches that are shown at each end of those that a group has not fetched. */
const UNFETCHED_CELLS = 2;

/** The class of the cell for each state of a record. @type {Record<string, string>} */
const RECORD_LOOKS = { available: "uncommitted", acquired: "open", acknowledged: "committed", archived: "aborted" };

/**
 * @param {import("./run.js").InFlightRange} range
 * @param {import("./records.js").Copy[]} copies the leader's log
 */
function inFlightCell([first, last, state, count, holder], copies) {
  const offsets = first === last ? `offset ${first}` : `offsets ${first} to ${last}`;
  const name = first === last && copies.find((copy) => copy.base === first && copy.last === last)?.name;
  return h(
    "span",
    { class: `cell large ${RECORD_LOOKS[state] ?? ""}` },
    h("small", {}, name && `${name} at `, offsets),
    h("b", {}, state),
    h("small", {}, `delivery count ${count}`, holder !== null && `, ${holder}`),
  );
}

/**
 * Renders the records in flight and the batches after them, with a warning if the limit holds those batches back.
 * @param {ViewContext} context
 * @param {import("./run.js").Partition} partition
 * @param {number} node the broker that has loaded the share-partition
 * @param {import("./run.js").ShareWindow} window
 */
function windowStrip(context, partition, node, { start, end, limit, records }) {
  const { event } = context;
  const replica = partition.replicas.find((one) => one.node === node);
  if (!replica) return [];
  const copies = stored(partition, replica, event);
  const states = outcomes(replica, copies, event);
  const mark = after(replica.high_watermark, event) ?? 0;
  const unfetched = copies.filter(({ last }) => end <= last && last < mark);
  const waiting = new Set(unfetched.filter((copy) => !["marker", "aborted"].includes(states.get(copy) ?? "")));
  const isFull = limit !== undefined && end - start >= limit;
  const later = withFlags(unfetched, [], (copy, index) => {
    if (index >= UNFETCHED_CELLS && index < unfetched.length - UNFETCHED_CELLS) return false;
    if (!waiting.has(copy)) return batchCell(context, partition, copy, [states.get(copy)], states.get(copy));
    const caption = (isFull ? "waits" : "not fetched") + (copy.base < end ? ` from offset ${end}` : "");
    return batchCell(context, partition, copy, [isFull ? "blocked" : "unread"], caption);
  });
  const shown = (records.at(-1)?.[1] ?? start - 1) + 1;
  const strip = h(
    "div",
    { class: "strip" },
    ...records.map((range) => inFlightCell(range, copies)),
    shown < end && h("small", {}, `and ${end - shown} more offsets`),
    isFull && h("span", { class: "flags" }, h("span", { class: "flag limit" }, `limit of ${limit} locks reached`)),
    ...later,
  );
  if (!isFull || waiting.size === 0) return [strip];
  const names = few([...waiting].map(({ name }) => name));
  const warning = `${end - start} records are in flight, and the limit is ${limit}. ${names} must wait until the start offset moves.`;
  return [strip, h("p", { class: "alert" }, warning)];
}

/** @param {ViewContext} context @param {SharePartition} shared */
function sharePartitionSection(context, { group, partition: name, leaders }) {
  const { run, event } = context;
  const partition = run.trace.partitions.find((one) => one.name === name);
  const end = after((partition && latestLeader(partition, event))?.high_watermark ?? [], event) ?? 0;
  const rows = leaders
    .filter(({ window }) => window[0][0] <= event)
    .flatMap(({ node, window }) => {
      const track = timeTrack(context, [window], (at) => {
        const then = after(window, at);
        return then
          ? { kind: then.end > then.start ? "by-1" : "calm", prefix: "start offset ", label: String(then.start) }
          : null;
      });
      const now = after(window, event);
      if (!now) return [trackRow(run.name(node), track, "no longer loaded")];
      const unread = Math.max(0, end - now.end);
      return [
        context.draws("offsets") &&
          trackRow(
            run.name(node),
            track,
            h("b", {}, `start offset ${now.start}`),
            ` · ${now.end - now.start} in flight · ${unread} not fetched`,
          ),
        ...(partition ? windowStrip(context, partition, node, now) : []),
      ];
    });
  return h(
    "section",
    {},
    h("h2", {}, name, h("small", {}, ` in share group ${group}`)),
    context.draws("offsets") && trackAxis(context),
    ...rows,
    rows.length === 0 && h("p", {}, "No leader has loaded this share-partition yet."),
  );
}

/** @param {ViewContext} context */
export function shareView(context) {
  const isChosen = (/** @type {SharePartition} */ { partition }) => Number(partition === context.partition?.name);
  const all = [...context.run.trace.shares].sort((one, other) => isChosen(other) - isChosen(one));
  return [
    ...all.slice(0, SHARE_PARTITIONS).map((shared) => sharePartitionSection(context, shared)),
    all.length > SHARE_PARTITIONS && h("small", {}, `and ${all.length - SHARE_PARTITIONS} more share-partitions`),
    context.draws("acknowledgements") &&
      h(
        "p",
        { class: "key" },
        "Records below the start offset are finished. Acquired: locked for one member · Available: can be delivered again · Acknowledged: accepted · Archived: rejected, aborted, removed, or at the delivery limit",
      ),
  ];
}
