//! `replication-steps`: a leader commits, and a follower appends and truncates, only on current knowledge.

use super::step::{Received, ReplicaStep, ServerStep};
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::protocols::releases::{FIRST_RELEASE, is_from};
use crate::checkers::properties::protocols::report::Report;
use crate::history::observation::committed_log::find;
use crate::history::observation::history::History;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::era::Release;
use kafka::ids::{BrokerId, Offset, TopicPartition, ZkVersion};
use kafka::log::leader_epochs::EpochEntry;
use kafka::log::partition_log::BatchInfo;
use kafka::messages::Response;
use kafka::messages::fetch::FetchedPartition;
use kafka::node::ReplyTo;
use kafka::time::Time;

pub(crate) const INFO: Property = Property {
    name: "replication-steps",
    claim: "only a leader acknowledges records with acks=all, and only below its high watermark. A leader raises \
         its high watermark only as far as all members of its ISR have fetched, also those that are joining or \
         leaving. It proposes no member that its metadata shows as inactive, and its partition epoch never \
         falls. A new leader keeps its high watermark. A follower appends only records that it has requested in \
         its current leader epoch, and truncates exactly what has diverged. Compaction changes no batch at or above \
         the last stable offset",
    broken: "a replica acts on outdated or incomplete knowledge",
    source: "KIP-497, KIP-841, KAFKA-13194, KAFKA-18991",
    scope: "Brokers before 3.9 are not checked, and the epoch of a follower's request only from Kafka 4.0.1 on.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::replication_steps, Part::Committing)
};

exceptions! {
    /// A response for several partitions waits for the slowest, so the broker may have left the leader epoch in which
    /// it has committed the records of another.
    SlowestPartition,
}

/// The number of unstable batches of a replica that are compared after each step.
const COMPARED_BATCHES: usize = 16;

/// A follower may ignore a response because its state has changed, but not this many with the same diverging epoch.
const MOST_IGNORED: u32 = 4;

/// The state of a replica after the previous step.
#[derive(Clone, Default)]
pub(super) struct Replication {
    maximal_isr: Vec<BrokerId>,
    partition_epoch: Option<ZkVersion>,
    /// The time at which the replica learned of its leader epoch.
    epoch_since: Time,
    /// The highest last stable offset so far, and the first batches from that offset on.
    stable: Offset,
    unstable: Vec<BatchInfo>,
    /// The number of responses with a diverging epoch that have not changed the replica's log or leader epoch.
    ignored_divergences: u32,
}

impl Replication {
    pub fn on_change(&mut self, change: &ReplicaStep<'_>, history: &History, report: &mut Report<'_>) {
        let view = &change.view;
        self.stable = self.stable.max(view.log.last_stable_offset(view.high_watermark));
        let breach = match view.role {
            Role::Leader if change.stays_leader() => {
                self.wrong_commit(change).or_else(|| self.wrong_isr(change))
            }
            Role::Leader => lowered_high_watermark(change),
            Role::Follower(leader) => self
                .stale_append(change)
                .or_else(|| needless_truncation(change, leader, history, report.context.nodes)),
            _ => None,
        };
        if let Some(deed) = breach.or_else(|| self.rewritten_batch(change)) {
            report.add_in(view.log.partition(), &INFO, deed);
        }
        if view.leader_epoch != change.before.leader_epoch {
            self.epoch_since = change.step.now;
        }
        if view.leader_epoch != change.before.leader_epoch || view.log.end_offset() != change.before.end {
            self.ignored_divergences = 0;
        }
        view.maximal_isr.clone_into(&mut self.maximal_isr);
        self.partition_epoch = Some(view.zk_version);
        self.unstable.clear();
        if view.log.config().cleanup.compact {
            self.unstable.extend(view.log.batches_from(self.stable).iter().take(COMPARED_BATCHES));
        }
    }

    /// Called after a follower has handled its entry of a Fetch response.
    pub fn on_fetched(
        &mut self,
        fetched: &FetchedPartition,
        view: &ReplicaView<'_>,
        report: &mut Report<'_>,
    ) {
        let Some(end) = fetched.diverging_epoch.map(|diverging| diverging.end_offset) else { return };
        self.ignored_divergences += u32::from(view.log.end_offset() > end);
        if self.ignored_divergences > MOST_IGNORED {
            let deed = breach!({ offset: end }, "does not truncate to offset {offset}");
            report.add_in(fetched.partition, &INFO, deed);
        }
    }

    fn wrong_commit(&self, change: &ReplicaStep<'_>) -> Option<Breach> {
        let view = &change.view;
        let committed = Some(view.high_watermark).filter(|new| *new > change.before.high_watermark)?;
        let is_member = |broker| self.maximal_isr.contains(broker) && view.maximal_isr.contains(broker);
        let behind = view.followers.iter().find(|it| it.log_end < committed && is_member(&it.broker))?;
        Some(breach!({ offset: committed, broker: behind.broker },
            "raises its high watermark to {offset}, which broker {broker} has not reached"))
    }

    fn wrong_isr(&self, change: &ReplicaStep<'_>) -> Option<Breach> {
        let view = &change.view;
        if view.zk_version < self.partition_epoch? {
            return Some(breach!("returns to the partition epoch {epoch}", epoch = view.zk_version.0));
        }
        let image = change.broker.metadata_image()?;
        let mut proposed =
            view.maximal_isr.iter().filter(|it| !view.isr.contains(it) && !self.maximal_isr.contains(it));
        let inactive = proposed.find(|member| !image.is_active(**member))?;
        Some(breach!({ broker: *inactive },
            "proposes broker {broker} for the ISR, although it is fenced or is shutting down"))
    }

    fn stale_append(&self, change: &ReplicaStep<'_>) -> Option<Breach> {
        change.step.answered.filter(|fetch| fetch.sent_at < self.epoch_since)?;
        let first = change.view.log.batches_from(change.before.end).first()?;
        let release = change.step.era.release;
        release.is_in(&[(Release::new(4, 0, 1), Release::NEXT)]).then(|| {
            breach!({ offset: first.base_offset },
                "appends offset {offset}, which it has requested in an earlier leader epoch")
        })
    }

    fn rewritten_batch(&self, change: &ReplicaStep<'_>) -> Option<Breach> {
        let log = change.view.log;
        let kept = self.stable.max(log.start_offset())..log.end_offset();
        // A truncation to an offset inside a batch removes the whole batch.
        let mut unstable = self
            .unstable
            .iter()
            .filter(|it| kept.contains(&it.base_offset) && kept.contains(&it.last_offset));
        let changed = unstable.find(|batch| log.batches_from(batch.base_offset).first() != Some(batch))?;
        Some(breach!({ offset: changed.base_offset },
            "has compacted offset {offset}, although its last stable offset is {stable}",
            stable = self.stable))
    }
}

/// Checks the step that begins a leader epoch. `high-watermark-monotone` checks the later ones.
fn lowered_high_watermark(change: &ReplicaStep<'_>) -> Option<Breach> {
    let before = change.before.high_watermark;
    let after = change.view.high_watermark;
    (after < before && before <= change.view.log.end_offset())
        .then(|| breach!({ offset: after }, "lowers its high watermark from {before} to {offset}"))
}

/// Checks that the first batch which a follower has truncated is not in the log of its leader.
fn needless_truncation(
    change: &ReplicaStep<'_>,
    leader: BrokerId,
    history: &History,
    nodes: &Nodes,
) -> Option<Breach> {
    let view = &change.view;
    let log = history.get(view.log.partition()).filter(|_| change.is_truncation())?;
    let before = log.replica(change.step.node)?;
    let first = before
        .batches
        .get(before.batches.partition_point(|batch| batch.base_offset < view.log.end_offset()))?;
    let leader = log.replica_of(leader)?;
    let is_current = leader.alive && leader.role == Role::Leader && leader.leader_epoch == view.leader_epoch;
    let offset = first.base_offset;
    // Without an entry in both epoch caches, the replicas cannot tell that they have the same batch.
    let is_cached = |epochs: &[EpochEntry]| {
        epochs.iter().rfind(|entry| entry.start <= offset).is_some_and(|entry| entry.epoch == first.epoch)
    };
    let is_common = leader.start <= offset
        && find(&leader.batches, offset) == Some(first)
        && is_cached(&leader.epochs)
        && is_cached(&before.epochs);
    (is_current && is_common && is_from(FIRST_RELEASE, nodes.slot(leader.node).era.release))
        .then(|| breach!({ offset }, "truncates offset {offset}, which its leader has too"))
}

/// Checks the Produce responses of a step. `has_led` says whether the broker led a partition before that step.
/// `held_back` has the requests with `acks=1` that the broker did not handle when they arrived.
pub(super) fn check_acknowledgements(
    step: &ServerStep<'_>,
    broker: &Broker,
    has_led: &dyn Fn(TopicPartition) -> bool,
    held_back: &[ReplyTo],
    report: &mut Report<'_>,
) {
    for (to, response) in step.responses() {
        let Response::Produce(response) = response else { continue };
        let is_unreplicated =
            matches!(step.received, Received::UnreplicatedProduce(request) if *request == to);
        if is_unreplicated || held_back.contains(&to) || !broker.is_serving() {
            continue;
        }
        for outcome in &response.partitions {
            let (Ok(offset), Some(view)) = (outcome.result, broker.replica(outcome.partition)) else {
                continue;
            };
            let deed = if view.role != Role::Leader && !has_led(outcome.partition) {
                breach!({ offset }, "acknowledges offset {offset} as a follower")
            } else if view.high_watermark <= offset {
                breach!({ offset }, "acknowledges the uncommitted offset {offset}")
            } else {
                continue;
            };
            if !report.excuses(Exception::SlowestPartition, response.partitions.len() > 1) {
                report.add_in(outcome.partition, &INFO, deed);
            }
        }
    }
}
