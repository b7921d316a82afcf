//! `bounded-poll-rate`: a waiting consumer does not busy-loop.
//!
//! Inside `poll` the client runs a loop. Each iteration should block until a response arrives or a timer is due. If the
//! client computes a wait time of zero, it busy-loops. The application still sees an ordinary `poll` call that returns
//! after its timeout.
//!
//! So the checker counts the iterations in which the client received nothing, not the application's calls. The
//! simulator combines consecutive iterations of that kind into one event, and reports their number to the checker.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::groups_seen::offsets_partition;
use crate::history::observation::history::History;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, Offset};
use kafka::time::{Micros, Time};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "bounded-poll-rate",
    claim: "the loop inside a consumer's `poll` runs at most 10000 times a second while no data arrives",
    broken: "a waiting consumer busy-loops and uses a whole CPU",
    also_called: "KAFKA-10134",
    scope: "It is checked only for consumers with a group.",
    ..Property::promise(PropertyIndex::bounded_poll_rate)
};

/// The maximum number of iterations per second of the loop inside `poll`. At this rate the loop uses a tenth of a CPU
/// or more. A consumer that blocks correctly needs about ten iterations per second. The limit is high enough to
/// tolerate a few milliseconds of busy looping between the end of a wait and the arrival of the response.
const MAX_ITERATIONS_PER_SECOND: u64 = 10_000;
const SECOND: Micros = Micros(1_000_000);

/// For each consumer, the number of iterations of the loop inside `poll` in which it received nothing.
#[derive(Clone, Default, Debug)]
pub(crate) struct BoundedPollRate(Arc<SortedMap<NodeId, Iterations>>);

/// Counts the iterations of one consumer's `poll` loop in the current one-second window. The window began at `since`.
#[derive(Copy, Clone, Default, Debug)]
pub struct Iterations {
    since: Time,
    count: u64,
}

impl Iterations {
    /// Counts `turns` more iterations of the loop inside a consumer's `poll`, at time `now`. Returns whether the
    /// consumer has exceeded the allowed number of iterations per second, which indicates a busy loop.
    pub fn add(&mut self, turns: u64, now: Time) -> bool {
        if now >= self.since + SECOND {
            *self = Iterations { since: now, count: 0 };
        }
        self.count += turns;
        self.count > MAX_ITERATIONS_PER_SECOND
    }
}

impl BoundedPollRate {
    /// Counts `turns` more iterations in which the loop inside a consumer's `poll` received nothing. Reports a
    /// violation if the consumer is busy-looping.
    pub(crate) fn on_turns(
        &mut self,
        node: NodeId,
        turns: u64,
        history: &History,
        context: &mut Context<'_>,
    ) {
        let Some(member) = context.nodes.member(node) else { return };
        let counted = Arc::make_mut(&mut self.0).entry(node).or_default();
        if !counted.add(turns, context.at) {
            return;
        }
        let Some(committed_log) = offsets_partition(history, context.nodes, member.membership.group()) else {
            return;
        };
        let count = counted.count;
        let elapsed = context.at.since(counted.since).millis();
        let polls = member.application.polls;
        report!(context, &INFO, { node, place: (committed_log.partition, Offset(i64::from(node.0))) },
            "{node}: the loop inside `poll` has run {count} times in {elapsed} ms without receiving anything.";
            "The consumer's thread is RUNNABLE in KafkaConsumer.poll. The application has called `poll` {polls} \
             times in total.");
    }
}
