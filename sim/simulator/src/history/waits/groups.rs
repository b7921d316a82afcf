//! Finds out why a group has given a partition to no working member.

use super::cause::{Cause, CauseKind};
use super::connections::Client;
use super::partitions::Leader;
use super::scene::Scene;
use kafka::consumer::Consumer;
use kafka::consumer::application::Doing;
use kafka::consumer::membership::MemberState;
use kafka::group::OFFSETS_TOPIC;
use kafka::group::consumer_group::ConsumerGroup;
use kafka::group::metadata::{DelayedJoin, Group, GroupState};
use kafka::ids::{NodeId, TopicPartition};

/// A member as its coordinator lists it.
#[derive(Copy, Clone)]
struct Listed<'a> {
    id: &'a str,
    client_id: &'a str,
}

impl Scene<'_> {
    /// Returns false if the coordinator of a consumer's group works, and does not list that consumer.
    pub(super) fn is_in_group(self, node: NodeId) -> bool {
        let Some(member) = self.nodes.member(node).filter(|member| !member.membership.is_alone()) else {
            return true;
        };
        let name = member.membership.group();
        let (id, _) = member.membership.generation();
        let Ok(coordinator) = self.coordinator(OFFSETS_TOPIC, name, None) else { return true };
        let groups = coordinator.broker.groups();
        match groups.consumer_group(name) {
            Some(group) => group.members.contains_key(id),
            None => {
                groups.group(name).is_some_and(|group| group.members.iter().any(|listed| listed.id == *id))
            }
        }
    }

    /// Explains a partition that none of a group's `consumers` can read, because of the group protocol.
    pub(super) fn without_owner(
        self,
        group: &str,
        consumers: &[(NodeId, &Consumer)],
        partition: TopicPartition,
    ) -> Cause {
        // A consumer with a pattern lists a topic only once it has seen it.
        let wants_it = |consumer: &Consumer| {
            let topics = consumer.member().map_or(&[][..], |member| member.membership.topics());
            topics.contains(&partition.topic) || consumer.metadata().has_pattern()
        };
        let mut subscribers =
            Vec::from_iter(consumers.iter().filter(|(_, it)| wants_it(it)).map(|(node, _)| *node));
        let Some(&first) = subscribers.first() else { return CauseKind::NoConsumer.of(partition) };
        subscribers.retain(|node| self.runs(*node));
        if subscribers.is_empty() {
            return CauseKind::PausedClient.at(first);
        }
        let coordinator = match self.coordinator(OFFSETS_TOPIC, group, None) {
            Ok(coordinator) => coordinator,
            Err(cause) => return cause,
        };
        let groups = coordinator.broker.groups();
        let by_coordinator = match groups.consumer_group(group) {
            Some(group) => self.in_consumer_group(group, coordinator, partition),
            None => groups.group(group).and_then(|group| self.in_classic_group(group, coordinator)),
        };
        by_coordinator.unwrap_or_else(|| self.by_members(&subscribers, partition))
    }

    /// Explains a group whose coordinator waits for nobody in particular.
    fn by_members(self, subscribers: &[NodeId], partition: TopicPartition) -> Cause {
        let is_settled =
            |node: &NodeId| self.nodes.member(*node).is_some_and(|it| it.membership.is_settled());
        let unsettled = Vec::from_iter(subscribers.iter().copied().filter(|node| !is_settled(node)));
        if unsettled.is_empty() {
            // A member that a new coordinator does not know finds that out with its next heartbeat.
            return match subscribers.iter().find(|node| !self.is_in_group(**node)) {
                Some(node) => self.member_problem(*node).unwrap_or(CauseKind::HeartbeatInterval.at(*node)),
                None => CauseKind::Unassigned.by(subscribers[0]).of(partition),
            };
        }
        let problem = unsettled.iter().find_map(|node| match self.outside_poll(*node) {
            Some(_) => Some(CauseKind::NoMember.of(partition)),
            None => self.member_problem(*node),
        });
        problem.unwrap_or_else(|| self.rebalance(unsettled[0]))
    }

    fn rebalance(self, member: NodeId) -> Cause {
        let cause = self.retry(member, None, CauseKind::Rebalance);
        if cause.kind == CauseKind::Rebalance { CauseKind::Rebalance.into() } else { cause }
    }

    /// Returns the member for which the coordinator of a classic group waits, if there is one.
    fn in_classic_group(self, group: &Group, coordinator: Leader<'_>) -> Option<Cause> {
        if let Some(DelayedJoin::Initial { .. }) = group.join {
            return Some(CauseKind::InitialDelay.by(coordinator.node));
        }
        let awaited = group.members.iter().filter(|member| match group.state {
            GroupState::PreparingRebalance => member.joins.is_none(),
            GroupState::CompletingRebalance => group.is_leader(&member.id) && member.syncs.is_none(),
            GroupState::Stable | GroupState::Empty => true,
        });
        let mut running = Vec::new();
        for member in awaited {
            match self.process_of(Listed { id: &member.id, client_id: &member.client }, coordinator) {
                Ok(node) => running.push(node),
                Err(session) => return Some(session),
            }
        }
        if group.state == GroupState::Stable {
            return None;
        }
        if group.members.iter().all(|member| member.joins.is_some()) && !group.pending.is_empty() {
            return Some(CauseKind::MemberSession.by(coordinator.node));
        }
        let late = running.iter().find_map(|node| self.late_member(*node));
        late.or_else(|| running.first().map(|node| self.next_request(*node)))
    }

    /// Returns the member for which a partition of a group with `group.protocol=consumer` waits, if there is one.
    fn in_consumer_group(
        self,
        group: &ConsumerGroup,
        coordinator: Leader<'_>,
        partition: TopicPartition,
    ) -> Option<Cause> {
        let key = (self.nodes.control_plane().topic_id(partition.topic)?, partition.partition);
        let holder =
            group.members.iter().find(|(_, member)| member.assignment.taken().any(|taken| *taken == key));
        let next = || {
            group.members.iter().find(|(id, _)| group.targets.get(*id).is_some_and(|it| it.contains(&key)))
        };
        // Without a target, the next heartbeat of any member makes the coordinator compute one.
        let any = || group.members.iter().next().filter(|_| group.assignment_epoch < group.epoch);
        let (id, member) = holder.or_else(next).or_else(any)?;
        match self.process_of(Listed { id, client_id: &member.subscription.client }, coordinator) {
            Ok(node) => Some(self.late_member(node).unwrap_or_else(|| self.next_request(node))),
            Err(session) => Some(session),
        }
    }

    /// Returns the consumer that has a member id, if it can send heartbeats.
    ///
    /// # Errors
    /// The coordinator's wait for the end of the member's session.
    fn process_of(self, listed: Listed<'_>, coordinator: Leader<'_>) -> Result<NodeId, Cause> {
        let is_it = |node: &NodeId| {
            let Some(member) = self.nodes.member(*node).filter(|member| !member.is_closed()) else {
                return false;
            };
            let (id, _) = member.membership.generation();
            // A member learns its id only from the response to its first JoinGroup request.
            let is_joining = id.is_empty() && member.membership.join_requests().is_some();
            **id == *listed.id
                || is_joining
                    && **member.membership.client() == *listed.client_id
                    && self.nodes.slot(*node).life == 1
        };
        let working = self
            .all_nodes()
            .find(is_it)
            .filter(|node| self.runs(*node) && !self.is_cut(*node, coordinator.node));
        working.ok_or_else(|| {
            let has_client_id = |node: &NodeId| {
                let own = self.consumer(*node).map(|consumer| consumer.config().group.client.as_deref());
                own.is_some_and(|own| own.unwrap_or(self.nodes.name(*node)) == listed.client_id)
            };
            Cause {
                awaited: self.all_nodes().find(has_client_id),
                ..CauseKind::MemberSession.by(coordinator.node)
            }
        })
    }

    /// Returns the cause if a member's application is not inside `poll`.
    fn outside_poll(self, node: NodeId) -> Option<Cause> {
        match self.nodes.member(node)?.application.doing {
            Doing::Works { .. } => Some(CauseKind::Processing.at(node)),
            Doing::Nothing => Some(CauseKind::NotPolling.at(node)),
            Doing::Polls { .. } | Doing::Commits { .. } | Doing::Closes => None,
        }
    }

    /// Returns the cause if a member knows of a rebalance, but does not call `poll` or has not finished its listener.
    fn late_member(self, node: NodeId) -> Option<Cause> {
        let is_unsettled = !self.nodes.member(node)?.membership.is_settled();
        let is_late = self.is_in_listener(node) || is_unsettled && self.outside_poll(node).is_some();
        is_late.then(|| CauseKind::LateMember.at(node))
    }

    pub(super) fn is_in_listener(self, node: NodeId) -> bool {
        self.nodes.member(node).is_some_and(|member| member.listener_returns_at().is_some())
    }

    /// Explains why the coordinator has not received the next request of a running member.
    fn next_request(self, node: NodeId) -> Cause {
        let is_settled = self.nodes.member(node).is_some_and(|member| member.membership.is_settled());
        match self.member_problem(node) {
            Some(problem) if !is_settled || problem.kind != CauseKind::Network => problem,
            _ if is_settled => CauseKind::HeartbeatInterval.at(node),
            _ => self.rebalance(node),
        }
    }

    /// Returns why a member cannot complete a request to its coordinator, if that is so.
    pub(super) fn member_problem(self, node: NodeId) -> Option<Cause> {
        let consumer = self.consumer(node)?;
        let membership = &consumer.member()?.membership;
        if matches!(membership.member_state(), Some(MemberState::Fatal(_))) {
            return Some(CauseKind::FailedMember.at(node));
        }
        let client = Client { node, network: consumer.network_client() };
        if let Some(problem) = self.coordinator_problem(client, OFFSETS_TOPIC, membership.group()) {
            return Some(problem);
        }
        let actual = self.coordinator(OFFSETS_TOPIC, membership.group(), None).ok()?.node;
        match membership.coordinator() {
            Some((_, known)) if known == actual => None,
            // A member gives up a coordinator that does not answer when its own session timer expires.
            Some((_, known)) if !self.runs(known) || self.is_cut(node, known) => {
                Some(CauseKind::FormerCoordinator.at(known).by(node))
            }
            Some((_, known)) if self.is_isolated(known) => Some(CauseKind::OutdatedBroker.at(known).by(node)),
            Some(_) => None,
            None if membership.not_before() > self.nodes.now => {
                Some(self.retry(node, None, CauseKind::RetryBackoff))
            }
            None => self.any_connection(client),
        }
    }
}
