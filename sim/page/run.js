// The trace of a run, with lookups of the cluster state after any event. docs/internals/trace.md describes the format.

/**
 * A value over time: each entry holds from its event until the next entry.
 * @template T
 * @typedef {[event: number, is: T][]} Changes
 */
/** @typedef {{ leader: number | null, epoch: number, isr: number[], assigned: number[] }} Agreed */
/** @typedef {[from: number, until: number | null, base: number, last: number, epoch: number, name: string]} Cell */
/** @typedef {"leader" | "follower" | "neither" | "down" | "unknown"} Part */
/**
 * @typedef {{
 *   node: number,
 *   part: Changes<[Part, number]>,
 *   high_watermark: Changes<number>,
 *   last_stable_offset?: Changes<number | null>,
 *   open_transactions?: Changes<[id: number, epoch: number, first: number][]>,
 *   start: Changes<number>,
 *   log: Cell[],
 *   batches?: (number | null)[],
 *   removals?: Record<number, string>,
 *   segments?: [from: number, until: number | null, base: number][],
 *   unflushed_from?: Changes<number | null>,
 * }} Replica
 */
/**
 * @typedef {{
 *   sender: number,
 *   sent_us?: number,
 *   acks?: string,
 *   acked?: number,
 *   duplicates?: number,
 *   producer_id?: number,
 *   marker?: string,
 *   key?: string,
 *   reads: [event: number, node: number, from: number, to: number][],
 * }} Batch
 */
/** @typedef {{ name: string, agreed: Changes<Agreed | null>, replicas: Replica[], batches?: Batch[] }} Partition */
/**
 * @typedef {{
 *   name: string,
 *   kind: string,
 *   id: number | null,
 *   rack?: string | null,
 *   release: string,
 *   life: Changes<"up" | "down" | "paused">,
 * }} Process
 */
/**
 * @typedef {{
 *   event: number,
 *   time: number,
 *   kind: string,
 *   text: string,
 *   node?: number,
 *   who?: string,
 *   rule?: { name: string, value: string },
 *   fact?: {
 *     kind: string,
 *     decides?: boolean,
 *     partition?: string | null,
 *     values?: { call?: string, error?: string | null },
 *   },
 * }} StoryLine
 */
/** @typedef {[since: number, from: number, to: number, words: number, took: number | null, marks?: number]} Message */
/** @typedef {{ event: number, what: string, node: number | null, mends: boolean }} Fault */
/**
 * @typedef {{
 *   begins_us: number,
 *   interval_us: number,
 *   metrics: { name: string, points: Record<string, (number | null)[]> }[],
 * }} Charts
 */
/** @typedef {{ group: string, partitions: string[] }} Owns */
/**
 * @typedef {{
 *   name: string,
 *   state: Changes<{
 *     coordinator: number,
 *     state: string,
 *     generation: number,
 *     type?: string,
 *     members: [node: number | null, hasJoined: boolean][],
 *     revoking?: string[],
 *   } | null>,
 *   committed: Record<string, Changes<number | null>>,
 * }} Group
 */
/**
 * @typedef {{
 *   node: number,
 *   reads_committed: boolean,
 *   positions: Record<string, Changes<number | null>>,
 *   activity: Changes<string | null>,
 *   processed: Record<string, [event: number, from: number, to: number][]>,
 *   failed_commits: number[],
 * }} Consumer
 */
/** @typedef {[first: number, last: number, state: string, count: number, holder: string | null]} InFlightRange */
/** @typedef {{ start: number, end: number, limit?: number, records: InFlightRange[] }} ShareWindow */
/**
 * @typedef {{
 *   group: string,
 *   partition: string,
 *   leaders: { node: number, window: Changes<ShareWindow | null> }[],
 * }} SharePartition
 */
/**
 * @typedef {{
 *   id: string,
 *   state: Changes<{
 *     coordinator: number,
 *     state: string,
 *     producer_id: number,
 *     epoch: number,
 *     partitions: string[],
 *   } | null>,
 * }} Transaction
 */
/**
 * @typedef {{
 *   role: string,
 *   epoch: number,
 *   leader: number | null,
 *   voted: number | null,
 *   granted: number[],
 *   is_voter: boolean,
 * }} QuorumState
 */
/**
 * A message, with the events in which it was sent and in which it arrived or was lost.
 * @typedef {{
 *   sent: number,
 *   ended: number | null,
 *   from: number,
 *   to: number,
 *   words: string,
 *   marks: number,
 *   kind?: string,
 * }} Sent
 */
/**
 * @typedef {{
 *   at: number,
 *   event: number,
 *   kind: "request",
 *   from: number,
 *   to: number,
 *   label: string,
 *   outcome: "ok" | "error" | "unanswered",
 *   answer: string | null,
 *   tag?: string | null,
 *   is_mistake?: boolean,
 *   text: string,
 * }} FailureRequest
 */
/**
 * @typedef {{
 *   at: number,
 *   event: number,
 *   kind: "fault" | "note",
 *   lane: number | null,
 *   is_mistake?: boolean,
 *   text: string,
 * }} FailureMark
 */
/** @typedef {FailureRequest | FailureMark} FailureRow */
/**
 * Why a run of `trial test` failed. Times are in microseconds.
 * @typedef {{
 *   headline: string,
 *   record: string | null,
 *   lanes: { name: string, kind: string }[],
 *   rows: FailureRow[],
 *   remark: string | null,
 *   mistake: string | null,
 *   output: { at: number, lane: number, text: string }[],
 * }} Failure
 */
/**
 * What a view shows.
 * @typedef {object} ViewContext
 * @property {Run} run
 * @property {number} event the state after this event is shown
 * @property {number} micros the selected time, at or after the event
 * @property {number} since changes after this event are highlighted
 * @property {Set<string>} meant the names that the selected line mentions
 * @property {(part: string) => boolean} draws whether a part of the picture is drawn; a lesson must first introduce it
 * @property {Partition | undefined} partition
 * @property {Group | undefined} group
 * @property {string | null | undefined} record
 *   the followed batch, as PARTITION:INDEX; undefined if none can be followed
 * @property {number} [cells] the number of batches that a replica in the diagram shows
 * @property {Hands} [hands] only where a learner injects faults
 */
/**
 * What a learner can select in the diagram, and has selected.
 * @typedef {object} Hands
 * @property {(node: number) => boolean} maySelect
 * @property {number[]} selected nothing, a node, or the two ends of a link
 * @property {(node: number) => boolean} isShuttingDown
 */
/** @typedef {{ name: string, title: string, challenge: { name: string, title: string } }} Lesson */
/**
 * @typedef {{ cause: string, text: string, lasted_us: number, setting: { name: string, value: string } | null }} WaitPart
 */
/**
 * @typedef {{
 *   kind: string,
 *   text: string,
 *   partition: string,
 *   began_us: number,
 *   lasted_us: number,
 *   is_open: boolean,
 *   parts: WaitPart[],
 * }} Wait
 */
/**
 * A cut or a loss of one direction of a link.
 * @typedef {{ from: number, to: number, kind: string, listener: string | null, share: string | null }} Impairment
 */
/**
 * @typedef {object} Trace
 * @property {string} format
 * @property {number} version
 * @property {{
 *   trial: string,
 *   file: string,
 *   title: string,
 *   about: string[],
 *   lesson: string | null,
 *   era: string,
 *   seed: number,
 *   set: string[],
 *   rules: { name: string, value: string }[],
 *   hash: string,
 *   events: number,
 * }} head
 * @property {number} first_event
 * @property {number} begins_us
 * @property {number[]} times
 * @property {number[]} causes
 * @property {Process[]} nodes
 * @property {Changes<[number, number] | null>} controller
 * @property {Partition[]} partitions
 * @property {{ node: number, owns: Changes<Owns | null> }[]} owners
 * @property {Record<string, Record<string, Changes<number | null>>>} metrics
 * @property {Charts | null} [charts]
 * @property {Fault[]} faults
 * @property {string[]} words
 * @property {Message[]} messages
 * @property {StoryLine[]} story
 * @property {{ of: string, story: number[] }[]} why
 * @property {Wait | null} [wait]
 * @property {number} [ends_us]
 * @property {{ event: number, property: string, scope?: string, partition: string | null }[]} violations
 * @property {number[]} samples
 * @property {string[]} sampled_metrics
 * @property {Changes<[from: number, to: number][]>} cuts
 * @property {Changes<Impairment[]>} [impairments]
 * @property {Changes<{ node: number, has_moved: boolean, localhost: string[] }[]>} [hosts]
 * @property {Changes<[from: number, to: number][]>} [holds]
 * @property {Changes<{ kind: string, node: number, about: string, ends_us: number, length_us: number }[]>} timers
 * @property {Group[]} groups
 * @property {Consumer[]} consumers
 * @property {SharePartition[]} shares
 * @property {Transaction[]} transactions
 * @property {{
 *   node: number,
 *   state: Changes<QuorumState>,
 *   offsets: Changes<[end: number, highWatermark: number | null, applied: number]>,
 * }[]} quorum
 * @property {{
 *   node: number,
 *   state: Changes<[network: number[], requests: number, handlers: number[], responses: number] | null>,
 *   requests?: Changes<[api: string, client: number, isQueued: boolean, since: number][] | null>,
 * }[]} load
 * @property {{
 *   point: { view: string, partition: string | null, time_us: number, event?: number, remarks: number } | null,
 *   introduced: [part: string, remarks: number][],
 * }} [picture]
 * @property {Record<string, number[]>} [traffic]
 * @property {string | null} [worst_partition]
 * @property {number} [opens_us] added by the playground: the time that the learner was watching
 * @property {{ index: number, lessons: Lesson[], is_served: boolean }} [tour]
 *   only in a lesson of the whole tour; `is_served` says whether the playground is beside the page
 * @property {Failure} [failure] only in the session of a failed `trial test`
 * @property {{
 *   property: string,
 *   cause: string[],
 *   event: { at_us: number, who: string, text: string } | null,
 *   allowed_losses: string[],
 * }} [diagnosis] only in the page of a violation that no story explains
 * @property {Trace} [beside] a second run
 * @property {{
 *   verdict: string,
 *   in_full: string,
 *   is_broken: boolean,
 *   clients: string,
 *   audit: [string, string, string, string][],
 * } | null} end
 */

/** The newest version of the trace format that this page can read. */
export const FORMAT = 1;
/** The lists that the traces of Trial 0.1.0 lack. */
const NEWER_LISTS = [
  "violations",
  "samples",
  "sampled_metrics",
  "cuts",
  "timers",
  "groups",
  "consumers",
  "shares",
  "transactions",
  "quorum",
  "load",
];
/** Bit flags in the `marks` field of a message. */
export const IDLE = 1;
export const HELD = 2;
export const LOST = 4;

/**
 * Returns how many of the first indexes pass a test, by binary search. No index may pass after one has failed.
 * @param {number} length
 * @param {(index: number) => boolean} passes
 */
function countWhile(length, passes) {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (passes(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Returns the value after an event, or undefined if the event precedes the first change.
 * @template T
 * @param {Changes<T>} changes
 * @param {number} event
 * @returns {T | undefined}
 */
export function after(changes, event) {
  const count = countWhile(changes.length, (index) => changes[index][0] <= event);
  return count > 0 ? changes[count - 1][1] : undefined;
}

/** A run whose state can be queried after any event. */
export class Run {
  /** @param {Trace} trace */
  constructor(trace) {
    /** @type {Trace} */
    this.trace = { ...Object.fromEntries(NEWER_LISTS.map((name) => [name, []])), ...trace };
    /** The time of each event, in microseconds. */
    this.times = new Float64Array(trace.times.length);
    let now = trace.begins_us;
    trace.times.forEach((since, event) => {
      now += since;
      this.times[event] = now;
    });
    this.last = trace.times.length - 1;
    /** The events of injected faults. They have no cause inside the run. */
    this.faults = new Set(trace.faults.map(({ event }) => event));
    /** The time at which the run ends, in microseconds. */
    this.ends = trace.ends_us ?? now;
    let sent = 0;
    /** @type {Sent[]} */
    this.messages = trace.messages.map(([since, from, to, words, took, marks = 0]) => {
      sent += since;
      return { sent, ended: took === null ? null : sent + took, from, to, words: trace.words[words], marks };
    });
    for (const [kind, indexes] of Object.entries(trace.traffic ?? {})) {
      for (const index of indexes) this.messages[index].kind = kind;
    }
  }

  /**
   * Returns the messages that were sent after the event `since`, and up to the event `until`.
   * @param {number} since
   * @param {number} until
   */
  sentBetween(since, until) {
    const countUntil = (/** @type {number} */ event) =>
      countWhile(this.messages.length, (index) => this.messages[index].sent <= event);
    return this.messages.slice(countUntil(since), countUntil(until));
  }

  /** @param {number} node */
  name(node) {
    return this.trace.nodes[node].name;
  }

  /** Returns the nodes of one kind, such as `broker`. @param {string} kind */
  ofKind(kind) {
    return this.trace.nodes.flatMap((process, node) => (process.kind === kind ? [node] : []));
  }

  /**
   * Describes a fault in words.
   * @param {Fault} fault
   */
  says({ what, node }) {
    return `${node === null ? "" : `${this.trace.nodes[node].name} `}${what}`;
  }

  /** @param {number} event */
  millis(event) {
    return Math.floor(this.times[Math.min(event, this.last)] / 1000);
  }

  /**
   * Returns the last event at or before a time.
   * @param {number} micros
   */
  eventAt(micros) {
    return Math.max(0, countWhile(this.times.length, (index) => this.times[index] <= micros) - 1);
  }

  /**
   * Returns whether a process is up, down or paused after an event.
   * @param {number} node
   * @param {number} event
   */
  status(node, event) {
    return after(this.trace.nodes[node].life, event) ?? "down";
  }

  /**
   * Returns the role and leader epoch of a replica. If its broker is paused or down, that replaces the role.
   * @param {Replica} replica
   * @param {number} event
   * @returns {{ part: Part | "paused", epoch: number }}
   */
  part(replica, event) {
    const [part, epoch] = after(replica.part, event) ?? ["neither", -1];
    const status = this.status(replica.node, event);
    if (status === "up") return { part, epoch };
    if (status === "paused") return { part: "paused", epoch };
    return { part: part === "unknown" ? "unknown" : "down", epoch };
  }

  /**
   * Returns the running broker that acts as a partition's leader. Of several, returns the one with the highest epoch.
   * @param {Partition} partition
   * @param {number} event
   * @returns {number | null}
   */
  leader(partition, event) {
    let found = null;
    let newest = -1;
    for (const replica of partition.replicas) {
      const { part, epoch } = this.part(replica, event);
      if (part === "leader" && epoch > newest) [found, newest] = [replica.node, epoch];
    }
    return found;
  }

  /**
   * Returns an event and its chain of causes, back to the nearest injected fault.
   * @param {number} event
   */
  chain(event) {
    const chain = new Set([event]);
    while (this.trace.causes[event] > 0 && !this.faults.has(event)) {
      event -= this.trace.causes[event];
      chain.add(event);
    }
    return chain;
  }
}
