//! The situations in which a partition or a client makes no progress in a stable cluster although Kafka behaves
//! correctly. They are computed from the cluster's state, never from the steps of the scenario.
//!
//! A partition may have no eligible leader: every ISR member is down, and unclean leader election is disabled or no
//! other replica is running. Kafka is right to wait, because only the ISR members are sure to have all committed
//! records.
//!
//! A client may know no running broker: every broker in its last metadata is down, or has given up the address that it
//! advertised. It keeps retrying those and never returns to its bootstrap servers (until KIP-899, which is opt-in up to
//! 3.9). An outdated lookup of a name is no excuse, because the client can repeat it.

use crate::base::nodes::{Nodes, Process, Status};
use crate::checkers::findings::Context;
use crate::history::observation::committed_log::{CommittedLog, Deletion, Seen};
use crate::history::observation::empty_isr::EmptyIsr;
use crate::history::observation::groups_seen::led_offsets_partition;
use crate::history::observation::history::History;
use crate::history::observation::present::{known_brokers, last_stable, leader_view};
use kafka::broker::Broker;
use kafka::collections::SortedSet;
use kafka::consumer::Consumer;
use kafka::endpoint::Host;
use kafka::ids::{BrokerId, NodeId, Offset, Topic, TopicPartition};
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// A partition that is unavailable although Kafka behaves correctly, for example because its whole ISR is down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Excuse {
    /// The unavailable partition.
    pub partition: TopicPartition,
    /// Why the partition is unavailable, as text for a report.
    pub why: String,
}

/// Returns every partition that is currently unavailable for a valid reason, such as its whole ISR being down.
pub fn excuses(history: &History, nodes: &Nodes) -> Vec<Excuse> {
    let of = |partition| {
        let why = excuse(history.get(partition)?, nodes)?;
        Some(Excuse { partition, why })
    };
    history.partitions().filter_map(of).collect()
}

/// Returns whether every broker that a client knows is down, or no longer advertises the address that the client has.
pub fn knows_nobody(client: NodeId, nodes: &Nodes) -> bool {
    let network = match &*nodes.slot(client).process {
        Process::Producer(producer) => producer.network_client(),
        Process::Consumer(consumer) => consumer.network_client(),
        _ => return false,
    };
    let is_lost = |node: &NodeId| {
        let known = network.host_of((*node).into());
        let has_left =
            |broker: &Broker| matches!(known, Host::Address(_)) && known != broker.endpoints().clients;
        nodes.slot(*node).status == Status::Down || nodes.broker(*node).is_some_and(has_left)
    };
    known_brokers(client, nodes).is_some_and(|known| known.iter().all(is_lost))
}

/// Returns whether a consumer's application has ended, keeps getting exceptions that need an operator, or is blocked in
/// `send()`. The group protocol and the fetches are then not why it makes no progress.
pub(crate) fn is_stopped_by_application(node: NodeId, nodes: &Nodes) -> bool {
    let Process::Consumer(consumer) = &*nodes.slot(node).process else { return false };
    consumer.has_ended()
        || consumer.keeps_throwing(nodes.now)
        || consumer.member().is_some_and(|member| member.application.in_send_since().is_some())
}

/// Returns an acceptable reason for a partition to be unavailable, if there is one. Either its topic is being deleted,
/// or none of its replicas may be elected.
pub fn excuse(committed_log: &CommittedLog, nodes: &Nodes) -> Option<String> {
    let state = committed_log.state.as_ref()?;
    // A ZooKeeper controller elects no leader for a topic that is marked for deletion, and does not tell the leader
    // when it removes a replica from the ISR. A new controller deletes no replica of that topic while one is offline.
    if is_marked_for_deletion(committed_log.partition, nodes) || committed_log.deletion == Deletion::Begun {
        return Some("the topic is being deleted".to_owned());
    }
    let can_lead = |seen: &Seen| seen.alive && committed_log.in_controller_isr(seen);
    if committed_log.replicas.iter().any(can_lead) {
        return None;
    }
    let allows_unclean = |seen: &Seen| {
        let view = nodes.broker(seen.node).and_then(|broker| nodes.replica(broker, committed_log.partition));
        view.is_some_and(|view| view.log.config().unclean_leader_election)
    };
    if committed_log.replicas.iter().any(|seen| seen.alive && allows_unclean(seen)) {
        return None;
    }
    if state.isr.is_empty() {
        let is_running = |broker: &BrokerId| {
            committed_log.replicas.iter().any(|seen| seen.alive && seen.broker == *broker)
        };
        let reason = EmptyIsr::of(committed_log.partition, nodes, &is_running)?;
        return reason.is_intended().then(|| reason.to_string());
    }
    let isr: Vec<String> = state.isr.iter().map(BrokerId::to_string).collect();
    let isr_members = isr.join(",");
    Some(if isr.len() == 1 {
        format!("the only member of the ISR [{isr_members}] is down, and no other replica may be elected")
    } else {
        format!("every member of the ISR [{isr_members}] is down, and no other replica may be elected")
    })
}

/// Returns whether ZooKeeper has a request to delete the topic of a partition.
pub(crate) fn is_marked_for_deletion(partition: TopicPartition, nodes: &Nodes) -> bool {
    nodes.has_zookeeper() && nodes.control_plane().is_being_deleted(partition.topic)
}

/// Returns whether the current leader's ISR is smaller than `min.insync.replicas`, so that it rejects `acks=all`.
pub(crate) fn is_below_minimum(committed_log: &CommittedLog, nodes: &Nodes) -> bool {
    leader_view(committed_log, nodes)
        .is_some_and(|(leader, view)| leader.isr.len() < view.min_insync_replicas)
}

/// Returns the offset up to which a consumer can read from the current leader of a partition.
pub(crate) fn readable_end(
    consumer: &Consumer,
    committed_log: &CommittedLog,
    nodes: &Nodes,
) -> Option<Offset> {
    let stable = last_stable(committed_log, nodes).filter(|_| consumer.reads_committed());
    stable.or_else(|| Some(committed_log.leader()?.high_watermark))
}

/// Returns whether every partition of `__transaction_state` has a leader and a large enough ISR.
pub(crate) fn coordinators_can_write(history: &History, nodes: &Nodes) -> bool {
    let mut own =
        history.committed_logs().filter(|log| log.partition.topic.name() == TRANSACTION_STATE_TOPIC);
    own.all(|log| can_write(log, nodes))
}

/// Returns whether a group has no coordinator, or its application cannot finish a transaction.
pub(crate) fn is_blocked_group(group: &str, history: &History, context: &Context<'_>) -> bool {
    led_offsets_partition(history, context.nodes, group).is_none()
        || is_blocked_transform(group, history, context)
}

/// Returns whether a partition has a leader that accepts writes with `acks=all`.
pub(crate) fn can_write(committed_log: &CommittedLog, nodes: &Nodes) -> bool {
    committed_log.current_leader().is_some() && !is_below_minimum(committed_log, nodes)
}

/// Returns whether a partition accepts no writes with `acks=all` while one of its replicas is down. A partition that
/// stays unavailable although all its replicas are running is Kafka's failure.
pub(crate) fn waits_for_replica(committed_log: &CommittedLog, nodes: &Nodes) -> bool {
    !can_write(committed_log, nodes) && committed_log.replicas.iter().any(|seen| !seen.alive)
}

/// Returns whether a group belongs to a consume-transform-produce application that cannot finish its transaction,
/// because its output topic is deleted, or a partition of that topic or a transaction coordinator cannot write.
pub(crate) fn is_blocked_transform(group: &str, history: &History, context: &Context<'_>) -> bool {
    let transactions = &context.ledger.transactions;
    let mut outputs = SortedSet::new();
    for ((topic, _), inputs) in transactions.inputs.iter() {
        if inputs.iter().any(|input| *input.group == *group) {
            outputs.insert(*topic);
        }
    }
    // The application blocks in `send()` as long as a deleted output topic has not been created again.
    let is_deleted = |topic: &Topic| history.is_being_deleted(*topic, context.nodes);
    let mut former = transactions.deleted_inputs.iter().filter(|((topic, _), _)| is_deleted(topic));
    let is_blocked =
        |log: &CommittedLog| outputs.contains(&log.partition.topic) && waits_for_replica(log, context.nodes);
    outputs.iter().any(is_deleted)
        || former.any(|(_, inputs)| inputs.iter().any(|(_, input)| *input.group == *group))
        || history.committed_logs().any(is_blocked)
        || !outputs.is_empty() && !coordinators_can_write(history, context.nodes)
}
