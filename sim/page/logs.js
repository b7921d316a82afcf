// Renders the replicas of a partition at one event: the leader, the ISR, and each log as a row of cells, one per batch.

import { after } from "./run.js";
import { h } from "./dom.js";

/** @typedef {import("./run.js").Run} Run */
/** @typedef {import("./run.js").Partition} Partition */
/** @typedef {import("./run.js").Replica} Replica */

/** The number of batches shown from the end of a log. */
const CELLS = 12;
/** How many of a log's last batches are searched for recently removed ones. */
const LATELY = 400;

/** A symbol for each replica role, so that roles can be distinguished without colour. */
export const SHAPES = {
  leader: "◆",
  follower: "○",
  neither: "·",
  paused: "‖",
  down: "✕",
  unknown: "?",
};

/** The label of each replica role. */
const PARTS = {
  leader: "leader",
  follower: "follower",
  neither: "no role",
  paused: "paused",
  down: "down",
  unknown: "down, disk state unknown",
};

/**
 * Returns the last batches of a log after `event`, and the batches that were removed after the event `since`.
 * @param {Replica} replica
 * @param {number} event
 * @param {number} since
 */
export function cells(replica, event, since) {
  const { log } = replica;
  const there = [];
  const gone = [];
  let more = false;
  for (let index = log.length - 1; index >= 0; index--) {
    const [from, until] = log[index];
    if (from > event) continue;
    if (until === null || until > event) {
      if (there.length === CELLS) {
        more = true;
        break;
      }
      there.push(log[index]);
    } else if (until > since && log.length - index < LATELY) {
      gone.push(log[index]);
    }
  }
  const inOrder = (/** @type {import("./run.js").Cell} */ one, /** @type {import("./run.js").Cell} */ other) => one[2] - other[2];
  return { there: there.sort(inOrder), gone: gone.sort(inOrder).slice(0, CELLS), more };
}

/**
 * Renders a log as cells, with markers for the last stable offset and the high watermark, then its open transactions.
 * @param {Run} run
 * @param {Replica} replica
 * @param {number} event
 * @param {number} since
 * @param {Set<string>} meant
 */
function log(run, replica, event, since, meant) {
  const { part } = run.part(replica, event);
  if (part === "unknown") return h("td", { class: "log" }, "unknown until the broker restarts");
  const mark = part === "down" ? undefined : after(replica.high_watermark, event);
  const start = after(replica.start, event) ?? 0;
  const { there, gone, more } = cells(replica, event, since);
  const line = h("td", { class: "log" });
  if (start > 0) line.append(h("span", { class: "from" }, `from ${start}`));
  if (more) line.append(h("span", { class: "from", title: "earlier batches" }, "…"));
  let stable = part === "down" ? null : (after(replica.last_stable_offset ?? [], event) ?? null);
  let isDrawn = mark === undefined;
  const bar = () => h("span", { class: "mark", title: `high watermark ${mark}: records to the left are committed` });
  for (const [from, , base, last, epoch, name] of there) {
    if (stable !== null && stable <= last) {
      line.append(h("span", { class: "stable", title: `last stable offset ${stable}: read_committed consumers can read the records to the left` }));
      stable = null;
    }
    if (!isDrawn && mark !== undefined && mark <= base) {
      line.append(bar());
      isDrawn = true;
    }
    const offsets = base === last ? `offset ${base}` : `offsets ${base} to ${last}`;
    const fresh = (from > since ? " fresh" : "") + (meant.has(name) ? " meant" : "");
    const open = mark !== undefined && base >= mark ? " open" : "";
    const cell = h("span", { class: `cell epoch-${Math.max(0, epoch) % 6}${fresh}${open}`, title: `${name}: ${offsets}${epoch < 0 ? "" : `, leader epoch ${epoch}`}` }, name);
    if (epoch >= 0) cell.append(h("sub", {}, epoch));
    line.append(cell);
  }
  if (!isDrawn) line.append(bar());
  for (const [, , base, , epoch, name] of gone) {
    const cell = h("span", { class: "cell gone", title: `${name} at offset ${base} has just been removed` }, name);
    if (epoch >= 0) cell.append(h("sub", {}, epoch));
    line.append(cell);
  }
  const transactions = part === "down" ? [] : (after(replica.open_transactions ?? [], event) ?? []);
  for (const [id, epoch, first] of transactions) {
    line.append(h("span", { class: "from transaction", title: `producer id ${id}, epoch ${epoch}` }, `transaction open from ${first}`));
  }
  return line;
}

/**
 * Renders all replicas of a partition.
 * @param {Run} run
 * @param {Partition} partition
 * @param {number} event
 * @param {number} since changes after this event are highlighted
 * @param {Set<string>} meant the names that the selected line mentions
 */
export function replicas(run, partition, event, since, meant) {
  const agreed = after(partition.agreed, event);
  const names = run.trace.nodes;
  if (!agreed) return h("section", { class: "partition" }, h("h3", {}, partition.name), h("p", {}, "does not exist at this time"));
  const leader = agreed.leader === null ? "none" : names[agreed.leader].name;
  const isr = agreed.isr.map((node) => names[node].id ?? names[node].name).join(", ");
  const order = (/** @type {Replica} */ replica) => (agreed.assigned.indexOf(replica.node) + 99) % 99;
  const rows = [...partition.replicas].sort((one, other) => order(one) - order(other)).map((replica) => {
    const { part, epoch } = run.part(replica, event);
    const inSync = agreed.isr.includes(replica.node);
    return h(
      "tr",
      { class: `replica ${part}`, "data-node": names[replica.node].name, "data-part": part },
      h("th", { scope: "row" }, h("span", { class: "shape", "aria-hidden": "true" }, SHAPES[part]), names[replica.node].name),
      h("td", { class: "part" }, PARTS[part], epoch >= 0 && h("small", {}, ` epoch ${epoch}`)),
      h("td", { class: inSync ? "in" : "out" }, inSync ? "in sync" : "not in sync"),
      log(run, replica, event, since, meant),
    );
  });
  return h(
    "section",
    { class: "partition", "data-partition": partition.name },
    h("h3", {}, partition.name, h("small", {}, ` leader in the cluster metadata: ${leader}, epoch ${agreed.epoch}; ISR {${isr}}`)),
    h("table", { class: "replicas" }, h("tbody", {}, ...rows)),
  );
}
