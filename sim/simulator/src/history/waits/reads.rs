//! Finds out why a reader has not processed an acknowledged record.

use super::cause::{Cause, CauseKind};
use super::connections::{Client, Unanswered};
use super::partitions::Leader;
use super::scene::Scene;
use crate::base::nodes::Status;
use crate::history::accounts::consumed::Reader;
use kafka::client::Route;
use kafka::consumer::Consumer;
use kafka::consumer::application::Doing;
use kafka::consumer::subscription_state::{AssignedPartition, FetchState};
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::TransactionState;

/// A running consumer that has the partition.
#[derive(Copy, Clone)]
struct Owner<'a> {
    node: NodeId,
    consumer: &'a Consumer,
    assigned: &'a AssignedPartition,
}

impl<'a> Scene<'a> {
    /// Returns the consumers of a reader that are neither down nor closed.
    pub(super) fn consumers_of(self, reader: &Reader) -> Vec<(NodeId, &'a Consumer)> {
        let mut consumers = Vec::new();
        for node in self.all_nodes().filter(|node| self.nodes.slot(*node).status != Status::Down) {
            let Some(consumer) = self.consumer(node) else { continue };
            let is_closed = consumer.member().is_some_and(|member| member.is_closed());
            if !is_closed && Reader::on(node, self.nodes) == *reader {
                consumers.push((node, consumer));
            }
        }
        consumers
    }

    /// Explains a record that a reader has not processed.
    pub(super) fn of_read(self, reader: &Reader, partition: TopicPartition, offset: Offset) -> Cause {
        let consumers = self.consumers_of(reader);
        let mut running = consumers.iter().filter(|(node, _)| self.runs(*node));
        if let Some((node, _)) =
            running.find(|(node, _)| self.consumption.is_processing(*node, partition, offset))
        {
            return CauseKind::Processing.at(*node);
        }
        let Some(owner) = self.owner(&consumers, partition) else {
            return match (reader, consumers.first()) {
                (Reader::Group(group), _) => self.without_owner(group, &consumers, partition),
                (Reader::Alone(_), Some((node, _))) if !self.runs(*node) => CauseKind::PausedClient.at(*node),
                (Reader::Alone(_), _) => CauseKind::NoConsumer.of(partition),
            };
        };
        if let Some(cause) = self.idle_application(owner) {
            // Another member can take over the partition.
            let other =
                consumers.iter().map(|(node, _)| *node).find(|node| *node != owner.node && self.runs(*node));
            return Cause { waiting: other.filter(|_| cause.kind == CauseKind::NotPolling), ..cause };
        }
        let leader = match self.leader(partition, Some(owner.node)) {
            Ok(leader) => leader,
            Err(cause) => return cause,
        };
        self.unreadable(owner, leader, offset)
            .or_else(|| self.busy_member(owner, &consumers))
            .unwrap_or_else(|| self.unfetched(owner, leader, offset))
    }

    /// Returns the consumer that is to read a partition. One that its group has removed still has its partitions until
    /// its next `poll`, so it counts only if the group has no other consumer.
    fn owner(self, consumers: &[(NodeId, &'a Consumer)], partition: TopicPartition) -> Option<Owner<'a>> {
        let mut owners = Vec::new();
        for &(node, consumer) in consumers.iter().filter(|(node, _)| self.runs(*node)) {
            let Some(assigned) = consumer.assigned().iter().find(|it| it.partition == partition) else {
                continue;
            };
            if consumers.len() == 1 || self.is_in_group(node) {
                owners.push(Owner { node, consumer, assigned });
            }
        }
        owners.into_iter().max_by_key(|owner| owner.consumer.member().map(|it| it.membership.generation().1))
    }

    /// Returns the cause if the application does not ask for records of the partition.
    fn idle_application(self, owner: Owner<'_>) -> Option<Cause> {
        let doing = owner.consumer.member().map(|member| member.application.doing);
        let kind = match doing {
            _ if self.is_in_listener(owner.node) => CauseKind::LateMember,
            Some(Doing::Works { .. }) => CauseKind::Processing,
            Some(Doing::Nothing) => CauseKind::NotPolling,
            None if owner.consumer.has_stopped_polling() => CauseKind::NotPolling,
            // An application with worker threads pauses the partitions of which it still has records.
            _ if owner.assigned.is_paused && self.consumption.is_busy(owner.node) => CauseKind::Processing,
            _ if owner.assigned.is_paused => CauseKind::PausedPartition,
            _ if owner.assigned.state == FetchState::Stopped => CauseKind::NoPosition,
            _ => return None,
        };
        Some(kind.at(owner.node))
    }

    /// Returns why the leader does not return the record, if that is so.
    fn unreadable(self, owner: Owner<'_>, leader: Leader<'_>, offset: Offset) -> Option<Cause> {
        if let Some(cause) = self.uncommitted(leader, offset + 1) {
            return Some(cause);
        }
        let log = leader.view.log;
        if !owner.consumer.reads_committed() || offset < log.last_stable_offset(leader.view.high_watermark) {
            return None;
        }
        let oldest =
            log.open_transactions().min_by_key(|(.., first)| *first).filter(|(.., first)| *first <= offset);
        match oldest {
            Some((producer_id, ..)) => Some(self.open_transaction(producer_id, leader.partition)),
            // The transaction has its marker, which is not committed yet.
            None => self.uncommitted(leader, log.end_offset()),
        }
    }

    /// Explains a transaction that has records or offsets in a partition, and no marker.
    fn open_transaction(self, producer_id: i64, partition: TopicPartition) -> Cause {
        let coordinators = self.nodes.brokers().filter_map(|(_, broker)| broker.transactions());
        let known = coordinators.flat_map(|coordinator| coordinator.transactions());
        let latest =
            known.filter(|(_, it)| it.now.producer.0 == producer_id).max_by_key(|(_, it)| it.now.last_update);
        let Some((id, transaction)) = latest else {
            return self
                .absent_transaction_coordinator()
                .unwrap_or(CauseKind::HangingTransaction.of(partition));
        };
        let coordinator = match self.coordinator(TRANSACTION_STATE_TOPIC, id, None) {
            Ok(coordinator) => coordinator,
            Err(cause) => return cause,
        };
        let has_id = |node: &NodeId| {
            self.producer(*node).is_some_and(|it| it.config().transactional_id.as_ref() == Some(id))
        };
        let is_sender = |node: &NodeId| {
            self.runs(*node) && self.producer(*node).and_then(|it| it.producer_id()) == Some(producer_id)
        };
        let cause = match transaction.now.state {
            TransactionState::Ongoing
                if transaction.is_timed_out(self.machine(coordinator.node).clock.read(self.nodes.now)) =>
            {
                CauseKind::TimedOutTransaction.by(coordinator.node)
            }
            TransactionState::Ongoing => match self.all_nodes().find(is_sender) {
                Some(producer) if !self.is_cut(producer, coordinator.node) => {
                    CauseKind::OpenTransaction.at(producer)
                }
                _ => {
                    Cause { awaited: self.all_nodes().find(has_id), ..CauseKind::AbandonedTransaction.into() }
                }
            },
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
                self.markers(id).unwrap_or(CauseKind::Markers.by(coordinator.node))
            }
            _ => return CauseKind::HangingTransaction.of(partition),
        };
        self.commit_problem(coordinator)
            .unwrap_or(Cause { partition: cause.partition.or(Some(partition)), ..cause })
    }

    /// Returns why some transaction coordinator is not available, if that is so.
    fn absent_transaction_coordinator(self) -> Option<Cause> {
        let mut ids =
            self.all_nodes().filter_map(|node| self.producer(node)?.config().transactional_id.as_ref());
        ids.find_map(|id| self.coordinator(TRANSACTION_STATE_TOPIC, id, None).err())
    }

    /// Returns the cause if a member needs its coordinator before it reads the partition.
    fn busy_member(self, owner: Owner<'_>, consumers: &[(NodeId, &Consumer)]) -> Option<Cause> {
        let member = owner.consumer.member()?;
        let membership = &member.membership;
        let partition = owner.assigned.partition;
        let is_committing = matches!(member.application.doing, Doing::Commits { .. } | Doing::Closes);
        let needs_offset = owner.assigned.state == FetchState::AwaitCommitted;
        if !is_committing
            && !membership.is_settled()
            && membership.member_state().is_none()
            && !membership.is_alone()
        {
            return Some(self.without_owner(membership.group(), consumers, partition));
        }
        if !is_committing && !needs_offset && (membership.is_settled() || membership.member_state().is_some())
        {
            return None;
        }
        let pending = || {
            let coordinator = self.coordinator(OFFSETS_TOPIC, membership.group(), None).ok()?;
            let mut all = coordinator.broker.groups().group(membership.group())?.pending_txn_offsets.iter();
            let (producer_id, _) =
                all.find(|(_, offsets)| needs_offset && offsets.contains_key(&partition))?;
            Some(self.open_transaction(*producer_id, coordinator.partition))
        };
        let problem = pending().or_else(|| self.member_problem(owner.node));
        Some(problem.unwrap_or_else(|| self.retry(owner.node, None, CauseKind::CoordinatorRequest)))
    }

    /// Explains a readable record that a polling consumer has not received.
    fn unfetched(self, owner: Owner<'_>, leader: Leader<'_>, offset: Offset) -> Cause {
        let Owner { node, consumer, assigned } = owner;
        let client = Client { node, network: consumer.network_client() };
        if matches!(assigned.state, FetchState::Fetching(position) if position.offset > offset && !assigned.is_held)
        {
            return CauseKind::NoPosition.at(node);
        }
        let mut calls = assigned.fetches.iter().map(|(call, _)| *call).chain(assigned.asked);
        if let Some(route) = calls.find_map(|call| client.network.route_of(call)) {
            return self.fetch_response(node, route, leader);
        }
        let preferred = assigned.preferred_replica.and_then(|(replica, _)| self.nodes.broker_node(replica));
        let source = preferred.unwrap_or(leader.node);
        let problem =
            self.unknown_leader(client, leader).or_else(|| self.link_problem(client, source.into()));
        if let Some(problem) = problem {
            return problem;
        }
        if client.network.is_busy(source) {
            return self.fetch_response(node, source.into(), leader);
        }
        if assigned.not_before > self.nodes.now {
            return self.retry(node, Some(leader.partition), CauseKind::RetryBackoff);
        }
        if client.network.metadata.is_awaited() {
            return self.metadata_update(client);
        }
        // An older consumer fetches nothing until all its partitions have a position.
        let others =
            consumer.assigned().iter().filter(|other| !matches!(other.state, FetchState::Fetching(_)));
        let mut problems = others.filter_map(|other| self.leader(other.partition, Some(node)).err());
        let problem = problems.next().or_else(|| self.other_request(client));
        problem.unwrap_or(CauseKind::Unknown.into())
    }

    fn fetch_response(self, consumer: NodeId, route: Route, leader: Leader<'_>) -> Cause {
        let is_former_leader =
            route.node != leader.node && self.acting_leader(route.node, leader.partition).is_some();
        match self.unanswered(consumer, route) {
            Unanswered::Delayed(_) | Unanswered::Blocked(Cause { kind: CauseKind::Network, .. })
                if is_former_leader =>
            {
                CauseKind::OutdatedBroker.at(route.node).by(consumer)
            }
            Unanswered::Delayed(call) => self.delayed_request(consumer, route.node, call),
            Unanswered::Blocked(cause) => cause,
        }
    }
}
