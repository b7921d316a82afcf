//! `partition-changes`: each change that a KRaft controller makes to a partition keeps its committed records safe.

use super::step::ServerStep;
use crate::checkers::findings::{Breach, Context, Part, Property, PropertyIndex, breach, exceptions, report};
use crate::checkers::properties::protocols::releases::{FIRST_RELEASE, is_from};
use crate::checkers::properties::protocols::report::Report;
use crate::history::observation::committed_log::{CommittedLog, StateChange};
use kafka::era::Release;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use kafka::messages::{ApiKey, Request};
use kafka::metadata::fields::ConfigResourceType;
use kafka::metadata::image::{MetadataImage, PartitionRegistration};
use kafka::quorum::QuorumController;

pub(crate) const INFO: Property = Property {
    name: "partition-changes",
    claim: "a KRaft controller elects only an active broker whose log directory is online, and an out-of-sync \
         replica only in an unclean election. It raises the leader epoch when it removes a replica, and ends a \
         reassignment only when the new replicas are in sync. A replica stays eligible if the ISR that it \
         leaves is then below min.insync.replicas. The eligible replicas are cleared when the ISR reaches that \
         size, the setting changes, or an election is unclean. It never replaces an existing topic",
    broken: "a controller changes a partition in a way that can lose records",
    source: "KIP-455, KIP-841, KIP-858, KIP-966",
    scope: "Controllers before 3.9 are not checked. With ZooKeeper, only the elections from outside the ISR are.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::partition_changes, Part::Controlling)
};

exceptions! {
    /// A partition without an ISR and eligible leader replicas may elect its only last known leader. Before Kafka 4.1,
    /// that broker need not be active (KAFKA-19522).
    LastKnownLeader,
    /// A late heartbeat that unfences a broker may elect that broker, even if it has begun to shut down.
    UnfencingHeartbeat,
    /// A heartbeat or an assignment of directories may elect its sender before what it says about an offline
    /// directory applies. The replica must have been online until that request.
    OwnOfflineDirectory,
    /// One step can handle a request and fence another broker, and the metadata between the two is unknown. That broker
    /// must have a replica of this very partition.
    SimultaneousFencing,
    /// The unclean cancellation of a reassignment changes the ISR without regard to the eligible replicas. The step
    /// must alter a reassignment, or the partition must have had an ISR but no leader, as after a cancellation.
    UncleanCancellation,
}

const MIN_ISR: &str = "min.insync.replicas";

/// A partition before and after a step of the controller.
struct PartitionStep<'a> {
    before: &'a PartitionRegistration,
    after: &'a PartitionRegistration,
    /// The metadata after the step.
    image: &'a MetadataImage,
    request: Option<&'a Request>,
    release: Release,
}

pub(super) fn on_change(
    step: &ServerStep<'_>,
    former: &MetadataImage,
    controller: &QuorumController,
    report: &mut Report<'_>,
) {
    let image = controller.applied();
    let is_fenced_meanwhile = |id: &BrokerId| {
        step.request().is_some()
            && step.sending_broker() != Some(*id)
            && former.is_active(*id)
            && !image.is_active(*id)
    };
    let release = step.era.release;
    for (id, partition, after) in image.partitions() {
        let topic = partition.topic;
        let before = former.topics.get(&id).and_then(|it| it.partitions.get(&partition.partition));
        let breach = match before {
            _ if image.topic_ids.get(&topic) != Some(&id) => {
                Some(breach!("creates a second topic with this name"))
            }
            None => {
                after.isr.iter().find(|member| !image.is_active(**member)).map(|&broker| {
                    breach!({ broker }, "puts the inactive broker {broker} into the first ISR")
                })
            }
            Some(_)
                if !after.elr.is_empty()
                    && configured_minimum(former, topic) != configured_minimum(image, topic) =>
            {
                Some(breach!("keeps the eligible leader replicas, although {MIN_ISR} has changed"))
            }
            Some(before) => {
                let change = PartitionStep { before, after, image, request: step.request(), release };
                change
                    .wrong_election(former, || controller.allows_unclean(topic), report)
                    .or_else(|| change.member_in_failed_directory(former))
                    .or_else(|| change.wrong_reassignment())
                    .or_else(|| {
                        let breach = change.wrong_eligible_replicas(former, topic);
                        breach.filter(|_| {
                            !report.excuses(Exception::UncleanCancellation, change.may_follow_cancellation())
                        })
                    })
            }
        };
        let mut replicas = before.into_iter().chain([after]).flat_map(|state| &state.replicas);
        if let Some(breach) = breach
            && !report.excuses(Exception::SimultaneousFencing, replicas.any(is_fenced_meanwhile))
        {
            report.add_in(partition, &INFO, breach);
        }
    }
}

/// Checks an election that a controller has written to ZooKeeper.
pub(crate) fn on_state(change: &StateChange, log: &CommittedLog, context: &mut Context<'_>) {
    let nodes = context.nodes;
    if let Some(state) = log.state.as_ref().filter(|_| nodes.has_zookeeper())
        && change.entered.contains(&state.leader)
        && log.unclean != Some(state.leader_epoch)
        && nodes.brokers().all(|(node, _)| is_from(FIRST_RELEASE, nodes.slot(node).era.release))
    {
        report!(context, &INFO, { partition: change.partition, node: state.leader },
            "{partition}: {node} is elected from outside the ISR, although nothing allows that.");
    }
}

impl PartitionStep<'_> {
    fn elected(&self) -> Option<BrokerId> {
        (self.after.has_leader() && self.after.leader != self.before.leader).then_some(self.after.leader)
    }

    /// Returns whether the controller may assume that a replica has all committed records.
    fn is_complete(&self, replica: BrokerId) -> bool {
        // An ISR change can end a reassignment, and make the replica that it adds the leader.
        let has_joined =
            matches!(self.request, Some(Request::AlterPartition(_))) && self.after.isr.contains(&replica);
        has_joined || self.before.isr.contains(&replica) || self.before.elr.contains(&replica)
    }

    /// Returns whether the step has registered this broker, which may have lost records since its last registration.
    fn registers(&self, broker: BrokerId) -> bool {
        matches!(self.request, Some(Request::BrokerRegistration(request)) if request.broker == broker)
    }

    fn alters_reassignment(&self) -> bool {
        self.request.is_some_and(|request| request.api() == ApiKey::AlterPartitionReassignments)
    }

    fn is_unclean_election(&self) -> bool {
        self.elected().is_some_and(|leader| !self.is_complete(leader))
    }

    /// A cancellation can leave only a fenced broker in the ISR. Any other leader is then an unclean one.
    fn may_follow_cancellation(&self) -> bool {
        let was_left_leaderless = !self.before.has_leader() && !self.before.isr.is_empty();
        self.alters_reassignment() || was_left_leaderless && !self.is_unclean_election()
    }

    fn wrong_election(
        &self,
        former: &MetadataImage,
        allows_unclean: impl Fn() -> bool,
        report: &mut Report<'_>,
    ) -> Option<Breach> {
        let leader = self.elected()?;
        let mut candidates = self.before.isr.iter().chain(&self.before.elr);
        let is_last_resort =
            self.before.last_known_elr == [leader] && candidates.all(|it| self.registers(*it));
        let is_unchecked = is_last_resort && !self.release.is_in(&[(Release::new(4, 1, 0), Release::NEXT)]);
        let is_requested = || self.request.is_some_and(|request| request.api() == ApiKey::ElectLeaders);
        let is_unfenced = matches!(self.request, Some(Request::BrokerHeartbeat(it)) if it.broker == leader)
            && self.image.brokers.get(&leader).is_some_and(|broker| !broker.fenced);
        let is_moved = matches!(self.request, Some(Request::AssignReplicasToDirs(it)) if it.broker == leader);
        let was_online = (is_unfenced || is_moved) && is_online(former, self.before, leader);
        let flaw = if !self.image.is_active(leader)
            && !report.excuses(Exception::LastKnownLeader, is_unchecked)
            && !report.excuses(Exception::UnfencingHeartbeat, is_unfenced)
        {
            "it is fenced or is shutting down"
        } else if !is_online(self.image, self.after, leader)
            && !report.excuses(Exception::LastKnownLeader, is_unchecked)
            && !report.excuses(Exception::OwnOfflineDirectory, was_online)
        {
            "its log directory is offline"
        } else if !self.is_complete(leader)
            && !allows_unclean()
            && !is_requested()
            && !report.excuses(Exception::LastKnownLeader, is_last_resort)
        {
            "it is neither in the ISR nor eligible"
        } else {
            return None;
        };
        Some(breach!({ broker: leader }, "elects broker {broker}, although {flaw}"))
    }

    fn member_in_failed_directory(&self, former: &MetadataImage) -> Option<Breach> {
        // Without eligible leader replicas, the last member stays in the ISR of a partition that has no leader.
        // `wrong_election` judges the directory of a new leader.
        let mut members =
            self.after.isr.iter().filter(|it| self.after.has_leader() && Some(**it) != self.elected());
        let broker = *members
            .find(|it| is_online(former, self.before, **it) && !is_online(self.image, self.after, **it))?;
        Some(breach!({ broker }, "keeps broker {broker} in the ISR, although its log directory is offline"))
    }

    fn wrong_reassignment(&self) -> Option<Breach> {
        let PartitionStep { before, after, .. } = self;
        if after.leader_epoch == before.leader_epoch
            && let Some(removed) = before.replicas.iter().find(|replica| !after.replicas.contains(replica))
        {
            return Some(breach!({ broker: *removed },
                "removes the replica on broker {broker} without raising the leader epoch"));
        }
        // A reassignment that replaces another takes the replicas that the first has added for old ones.
        let is_replaced = self.alters_reassignment();
        let is_new = |replica: &&BrokerId| {
            !before.replicas.contains(replica) || !is_replaced && before.adding.contains(replica)
        };
        let mut added = after.replicas.iter().filter(|_| !after.is_moving()).filter(is_new);
        let lagging = added.find(|replica| !after.isr.contains(replica) && !before.isr.contains(replica))?;
        Some(breach!({ broker: *lagging },
            "ends a reassignment, although its new replica on broker {broker} is not in the ISR"))
    }

    fn wrong_eligible_replicas(&self, former: &MetadataImage, topic: Topic) -> Option<Breach> {
        let PartitionStep { before, after, .. } = self;
        if before.isr == after.isr || !former.is_elr_enabled() {
            return None;
        }
        if self.is_unclean_election() {
            return (!after.elr.is_empty())
                .then(|| breach!("keeps eligible leader replicas after an unclean election"));
        }
        // Kafka limits the minimum to the replication factor, which it takes from the topic's first partition.
        let replication_factor = former.partition(TopicPartition { topic, partition: 0 })?.replicas.len();
        let minimum = configured_minimum(former, topic)?.min(replication_factor);
        // An eligible replica that is elected forms a new ISR by itself.
        let remaining =
            if self.elected().is_some_and(|it| before.elr.contains(&it)) { 0 } else { after.isr.len() };
        if remaining >= minimum {
            return (!after.elr.is_empty())
                .then(|| breach!("keeps eligible leader replicas, although the ISR has reached {MIN_ISR}"));
        }
        let is_forgotten = |replica: &&BrokerId| {
            after.replicas.contains(replica) && !after.isr.contains(replica) && !after.elr.contains(replica)
        };
        let forgotten =
            before.isr.iter().chain(&before.elr).filter(is_forgotten).find(|it| !self.registers(**it))?;
        Some(breach!({ broker: *forgotten }, "does not keep broker {broker} as an eligible leader replica"))
    }
}

fn is_online(image: &MetadataImage, state: &PartitionRegistration, replica: BrokerId) -> bool {
    image.brokers.get(&replica).is_some_and(|broker| broker.has_online(state.directory(replica)))
}

/// Returns the `min.insync.replicas` of a topic or of the cluster. With eligible leader replicas, the cluster has one.
fn configured_minimum(image: &MetadataImage, topic: Topic) -> Option<usize> {
    let of_cluster = || image.configs.get(&(ConfigResourceType::Broker, "".into()))?.get(MIN_ISR);
    let of_topic = image.topic_settings(topic).and_then(|settings| settings.get(MIN_ISR));
    of_topic.or_else(of_cluster)?.trim().parse().ok()
}
