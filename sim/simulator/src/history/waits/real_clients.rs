//! Finds out why a request of a real client has no response. Only the cluster's side of such a wait is known.

use super::cause::CauseKind;
use super::connections::Unanswered;
use super::partitions::Leader;
use super::scene::Scene;
use crate::base::real_programs::instance::InstanceId;
use crate::engine::net::connection::Connection;
use kafka::group::OFFSETS_TOPIC;
use kafka::group::metadata::{DelayedJoin, GroupState};
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::Request;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use std::sync::Arc;

/// What a broker may wait for before it answers a request.
#[derive(Clone, Debug)]
pub enum Awaited {
    /// The replication of records in these partitions.
    Replication(Vec<TopicPartition>),
    /// The other members of this group.
    Rebalance(Arc<str>),
    /// The replication of a coordinator's record. The coordinator has this internal topic, and the record this key.
    Coordinator(&'static str, Arc<str>),
    Nothing,
}

impl Awaited {
    pub fn of(request: &Request) -> Awaited {
        let of_group = |group: &Arc<str>| Awaited::Coordinator(OFFSETS_TOPIC, Arc::clone(group));
        let of_transaction = |id: &Arc<str>| Awaited::Coordinator(TRANSACTION_STATE_TOPIC, Arc::clone(id));
        match request {
            Request::Produce(_) => Awaited::Replication(request.listed_partitions()),
            Request::JoinGroup(join) => Awaited::Rebalance(Arc::clone(&join.group)),
            Request::SyncGroup(sync) => Awaited::Rebalance(Arc::clone(&sync.group)),
            Request::OffsetCommit(commit) => of_group(&commit.group),
            Request::TxnOffsetCommit(commit) => of_group(&commit.group.group),
            Request::ConsumerGroupHeartbeat(heartbeat) => of_group(&heartbeat.group),
            Request::EndTxn(end) => of_transaction(&end.transactional_id),
            Request::InitProducerId(init) => {
                init.transactional_id.as_ref().map_or(Awaited::Nothing, of_transaction)
            }
            _ => Awaited::Nothing,
        }
    }
}

/// The process that has a member id.
pub(crate) enum MemberProcess {
    Running(InstanceId),
    Ended,
    /// No instance has sent a request with the id.
    Unknown,
}

/// Returns the process of a member of a group.
type ProcessOf<'a> = &'a dyn Fn(&Arc<str>, &Arc<str>) -> MemberProcess;

impl Scene<'_> {
    /// Returns a clause that says why the oldest request on a connection has no response, if the state shows that.
    pub(crate) fn why_unanswered(
        self,
        connection: &Connection,
        awaited: &Awaited,
        process_of: ProcessOf<'_>,
    ) -> Option<String> {
        let broker = connection.acceptor;
        if let Unanswered::Blocked(cause) = self.unanswered_on(connection) {
            return Some(match cause.kind {
                CauseKind::Network => "the request or its response is delayed on its way".to_owned(),
                CauseKind::HeldMessage => "a fault holds back the request or its response".to_owned(),
                CauseKind::Quota => format!("{} throttles the client", self.nodes.name(broker)),
                CauseKind::RequestTimeout => self.why_silent(connection.opener, broker),
                _ => self.sentence(cause),
            });
        }
        match awaited {
            Awaited::Replication(partitions) => {
                let mut leaders =
                    partitions.iter().filter_map(|partition| self.acting_leader(broker, *partition));
                leaders.find_map(|leader| self.why_uncommitted(leader))
            }
            Awaited::Rebalance(group) => self
                .why_rebalancing(broker, group, process_of)
                .or_else(|| self.why_unwritten(broker, OFFSETS_TOPIC, group)),
            Awaited::Coordinator(topic, key) => self.why_unwritten(broker, topic, key),
            Awaited::Nothing => None,
        }
    }

    /// Explains a request that no running broker has.
    fn why_silent(self, client: NodeId, broker: NodeId) -> String {
        let name = self.nodes.name(broker);
        if !self.runs(broker) {
            format!("{name} is {}", self.absence(broker))
        } else if self.is_cut(client, broker) {
            format!("the network to {name} is cut")
        } else {
            "the request or its response was lost".to_owned()
        }
    }

    fn why_uncommitted(self, leader: Leader<'_>) -> Option<String> {
        Some(self.sentence(self.uncommitted(leader, leader.view.log.end_offset())?))
    }

    fn why_unwritten(self, broker: NodeId, topic: &str, key: &str) -> Option<String> {
        self.why_uncommitted(self.acting_leader(broker, self.nodes.coordinator_partition(topic, key)?)?)
    }

    fn why_rebalancing(self, broker: NodeId, name: &Arc<str>, process_of: ProcessOf<'_>) -> Option<String> {
        let group = self.nodes.broker(broker)?.groups().group(name)?;
        if let Some(DelayedJoin::Initial { .. }) = group.join {
            return Some(self.sentence(CauseKind::InitialDelay.by(broker)));
        }
        let mut members = group.members.iter();
        let (awaited, action) = match group.state {
            GroupState::PreparingRebalance => (members.find(|member| member.joins.is_none()), "joins again"),
            GroupState::CompletingRebalance => {
                let leader = members.find(|member| group.is_leader(&member.id) && member.syncs.is_none())?;
                (Some(leader), "sends the assignment")
            }
            GroupState::Stable | GroupState::Empty => return None,
        };
        let Some(member) = awaited else {
            let text =
                "the rebalance waits for a new member that has not joined with the id that it was given";
            return (!group.pending.is_empty()).then(|| text.to_owned());
        };
        let session = format!("session.timeout.ms={}", member.session_timeout.millis());
        let has_other_member = |instance| {
            let mut joining =
                group.members.iter().filter(|other| other.id != member.id && other.joins.is_some());
            joining.any(
                |other| matches!(process_of(name, &other.id), MemberProcess::Running(own) if own == instance),
            )
        };
        Some(match process_of(name, &member.id) {
            // A client that has lost its member id joins with a new one, and then waits for its own earlier member.
            MemberProcess::Running(instance) if has_other_member(instance) => format!(
                "the rebalance waits for another member of {instance}, which may be one that the instance has given \
                 up ({session})"
            ),
            MemberProcess::Running(instance) => format!(
                "the rebalance waits until {instance} {action}, for at most its rebalance timeout of {} ms",
                member.rebalance_timeout.millis()
            ),
            MemberProcess::Ended => {
                format!("the rebalance waits for the session of a member whose process has ended ({session})")
            }
            MemberProcess::Unknown => {
                format!("the rebalance waits for the session of a silent member ({session})")
            }
        })
    }
}
