//! `high-watermark-arrives`: once the cluster is stable, every record that the whole ISR has is committed.
//!
//! From Kafka 2.7 to 3.0, a leader did not advance its high watermark after its ISR shrank (KAFKA-13091). Producers
//! then timed out on records that every remaining ISR member had.

use super::excuse::{is_below_minimum, is_marked_for_deletion};
use super::min_isr_high_watermark;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{CommittedLog, Seen};
use crate::history::observation::history::History;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::Offset;
use kafka::time::Micros;

pub(crate) const INFO: Property = Property {
    name: "high-watermark-arrives",
    claim: "at the end of the run, if a partition has committed nothing for 2 seconds (7 for __consumer_offsets), the \
         high watermark covers every record that all ISR members have. This holds on the leader and on every follower \
         in the ISR",
    broken: "the high watermark stays behind, although every ISR member has the records",
    also_called: "HwEventuallyAdvances",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::high_watermark_arrives)
};

exceptions! {
    /// From 3.7 on, a leader does not advance its high watermark while its ISR is smaller than `min.insync.replicas`.
    /// The run must check that with `min-isr-high-watermark`.
    SmallIsr,
    /// With ZooKeeper, the topic is marked for deletion. Brokers then reject its requests, although a reassignment or
    /// an offline replica can postpone the deletion.
    MarkedForDeletion,
}

/// The time allowed for followers to learn the high watermark. A follower learns it from its next fetch response, which
/// the leader sends after at most `replica.fetch.wait.max.ms`.
const PROPAGATION_TIME: Micros = Micros(2_000_000);

/// The interval at which groups append commits to `__consumer_offsets` (`auto.commit.interval.ms`).
const BETWEEN_COMMITS: Micros = Micros(5_000_000);

pub fn finish(history: &History, context: &mut Context<'_>) {
    for committed_log in history.committed_logs() {
        let partition = committed_log.partition;
        // Skip a partition that is still being written to, for example by offset commits. Its followers may not have
        // learned the latest high watermark yet.
        let next = if partition.topic.name() == OFFSETS_TOPIC { BETWEEN_COMMITS } else { Micros::ZERO };
        if committed_log.committed.last().is_some_and(|last| context.at < last.at + next + PROPAGATION_TIME) {
            continue;
        }
        let lags = |seen: &Seen, leader: &Seen| {
            seen.end >= leader.high_watermark && seen.high_watermark < leader.high_watermark
        };
        if let Some((leader, follower)) = committed_log.follower_behind(lags)
            && !context
                .excuses(Exception::MarkedForDeletion, is_marked_for_deletion(partition, context.nodes))
        {
            report!(context, &INFO,
                { partition, offset: follower.high_watermark, node: follower.node, peer: leader.node },
                "{partition}: {node} is in the ISR, but its high watermark stays at {offset}, while its leader's \
                 is {of_leader}.",
                of_leader = leader.high_watermark);
        }
        let Some((leader, end)) = stalled_leader(committed_log) else { continue };
        let is_too_small = is_below_minimum(committed_log, context.nodes);
        if is_too_small
            && context.excuses(Exception::SmallIsr, context.in_force(&min_isr_high_watermark::INFO))
        {
            continue;
        }
        report!(context, &INFO, { partition, offset: leader.high_watermark, node: leader.node },
            "{partition}: every member of the ISR has reached offset {end}, but {node}'s high watermark stays at \
             {offset}.");
    }
}

/// Returns the current leader and the lowest log end offset in the ISR, if the leader's high watermark is below that
/// offset.
fn stalled_leader(committed_log: &CommittedLog) -> Option<(&Seen, Offset)> {
    let leader = committed_log.leader()?;
    let members = committed_log.replicas.iter().filter(|seen| committed_log.in_controller_isr(seen));
    let end = members.map(|seen| if seen.alive { seen.end } else { Offset::NONE }).min()?;
    (leader.high_watermark < end).then_some((leader, end))
}
