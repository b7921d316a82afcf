// Follows one batch from its send to its reads.

import { after } from "./run.js";
import { h } from "./dom.js";
import { copiesOf, REMOVALS } from "./records.js";

/**
 * Returns what happens to a batch on one replica.
 * @param {import("./run.js").Run} run
 * @param {import("./run.js").Partition} partition
 * @param {import("./run.js").Replica} replica
 * @param {number} id
 */
function eventsOnReplica(run, partition, replica, id) {
  const [broker, all] = [run.name(replica.node), copiesOf(partition, replica)];
  const own = all.filter((copy) => copy.id === id);
  const leads = (/** @type {number} */ event) => after(replica.part, event)?.[0] === "leader";
  /** @type {[number | null | undefined, string][]} */
  const events = [];
  for (const { from, until, base, last, removal, batch } of own) {
    const isStored = (/** @type {number} */ event) => from <= event && event < (until ?? Infinity);
    events.push([
      until,
      `${broker}: ${own.some((copy) => copy.from === until) ? "rewritten by the cleaner" : REMOVALS[removal ?? ""]}`,
    ]);
    if (own.some((copy) => copy.until === from)) continue;
    const hasStarted = run.status(replica.node, from - 1) === "down";
    events.push([
      from,
      hasStarted
        ? `${broker} finds it on its disk`
        : leads(from)
          ? `${broker}, the leader, appends it at offset ${base}`
          : `${broker} copies it`,
    ]);
    const committed = replica.high_watermark.find(([event, offset]) => isStored(event) && offset > last)?.[0];
    if (committed !== undefined && leads(committed))
      events.push([committed, `the high watermark of ${broker} passes it`]);
    const changes = [from, ...(replica.unflushed_from ?? []).map(([event]) => event).filter(isStored)];
    events.push([
      changes.find(
        (event) =>
          (after(replica.unflushed_from ?? [], event) ?? Infinity) > last &&
          run.part(replica, event).part !== "unknown",
      ),
      `${broker} has it on disk`,
    ]);
    const marker = batch?.marker
      ? undefined
      : all.find(
          (copy) =>
            copy.base > last &&
            isStored(copy.from) &&
            copy.batch?.marker &&
            copy.batch.producer_id === batch?.producer_id,
        );
    if (marker && leads(marker.from))
      events.push([marker.from, `${broker} appends the ${marker.batch?.marker} marker of its transaction`]);
    events.push([
      replica.start.find(([event, offset]) => isStored(event) && offset > last)?.[0],
      `the log start offset of ${broker} passes it`,
    ]);
  }
  return events;
}

/**
 * Renders the events of the followed batch. Each is a button that goes to its moment.
 * @param {import("./run.js").ViewContext} context
 * @param {number} limit later events are left out, because they would answer an open question
 */
export function journey({ run, event: now, record }, limit) {
  const [name, id] = record?.split(":") ?? [];
  const partition = run.trace.partitions.find((partition) => partition.name === name);
  const batch = partition?.batches?.[Number(id)];
  const copy = partition?.replicas
    .flatMap((replica) => copiesOf(partition, replica))
    .find((copy) => copy.batch === batch);
  if (!partition || !batch || !copy) return null;
  const sender = run.name(batch.sender);
  /** @type {[number | null | undefined, string][]} */
  const events = partition.replicas.flatMap((replica) => eventsOnReplica(run, partition, replica, Number(id)));
  if (batch.sent_us !== undefined)
    events.unshift([run.eventAt(batch.sent_us), `${sender} calls send(), with acks=${batch.acks}`]);
  events.push([batch.acked, `${sender} receives the acknowledgement`]);
  for (const [event, node, from, to] of batch.reads) {
    const isWhole = from <= copy.base && to > copy.last;
    events.push([
      event,
      `${run.name(node)} reads ${isWhole ? "it" : `offsets ${Math.max(from, copy.base)} to ${Math.min(to - 1, copy.last)}`}`,
    ]);
  }
  const known = events
    .flatMap(([event, text]) => (typeof event === "number" && event <= limit ? [{ event, text }] : []))
    .sort((one, other) => one.event - other.event);
  const items = known.map(({ event, text }) =>
    h(
      "li",
      { class: event > now && "later" },
      h(
        "button",
        { type: "button", "data-do": "event", "data-value": event },
        h("span", { class: "time" }, `${run.millis(event)} ms `),
        text,
      ),
    ),
  );
  return h(
    "section",
    { class: "journey" },
    h(
      "h2",
      {},
      `${copy.name} in ${name}${batch.marker ? "" : `, from ${sender}`} `,
      h("button", { type: "button", "data-do": "follow", "data-value": record ?? "" }, "Close"),
    ),
    h("ol", {}, ...items),
  );
}
