//! `member-protocol`: a group member hands its partitions over as the rebalance protocols require.

use super::report::Report;
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, Subject, breach, exceptions};
use crate::history::observation::steps::FinishedStep;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::consumer::Consumer;
use kafka::consumer::member::Member;
use kafka::consumer::membership::{Membership, RebalanceEvent};
use kafka::consumer::protocol::{read_assignment, read_subscription};
use kafka::consumer::subscription_state::FetchState;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::consumer_group_heartbeat::JOIN;
use kafka::messages::join_group::JoinedMember;
use kafka::messages::sync_group::SyncGroupRequest;
use kafka::messages::{Request, Response};
use kafka::node::{Channel, Effect};
use kafka::time::Time;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "member-protocol",
    claim: "a group member returns records only of partitions that it owns, and takes only partitions that it \
         subscribes to. It gives up its generation when it is fenced or leaves, and joins without partitions \
         then, or if it is eager. A member commits no position that awaits validation, and a classic one \
         commits only with a generation. With enable.auto.commit, a member commits what it has returned before \
         it revokes a partition. The cooperative sticky assignor moves no partition that a member still owns",
    broken: "a group member does not follow the rebalance protocol",
    source: "KIP-345, KIP-429, KIP-848",
    scope: "Consumers before 4.0 are not checked. The commit before a revocation is not required of a cooperative \
         classic member.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::member_protocol, Part::Members)
};

exceptions! {
    /// A member that its application has closed need not commit before it revokes a partition, and may take an
    /// assignment for the subscription that it had.
    ClosedMember,
    /// A member need not commit before a revocation in a step that can invalidate its position: one that handles a
    /// call of the application, or a Metadata or Fetch response.
    InvalidatedPosition,
    /// A member need not commit before a revocation if a commit has failed or its coordinator was unknown since its
    /// latest assignment, or if it has waited for a connection until max.poll.interval.ms was over.
    UnreachableCoordinator,
    /// If the members have different subscriptions, the cooperative sticky assignor lets a member keep a partition
    /// that it claims itself, although another claims it in a newer generation.
    ClaimOfOlderGeneration,
}

/// What a group member has told its application and its coordinator.
#[derive(Clone, Default)]
pub(super) struct MemberSeen {
    /// The partitions that the rebalance listener has been given.
    owned: SortedSet<TopicPartition>,
    /// The positions that the member has not tried to commit, each with the time of its `poll`.
    uncommitted: SortedMap<TopicPartition, (Offset, Time)>,
    /// The partitions that have awaited validation since before the latest request to the coordinator. A commit may
    /// wait for a connection, but not beyond such a request.
    unvalidated: Vec<TopicPartition>,
    /// Whether a commit has failed or the coordinator was unknown since the latest assignment.
    has_commit_trouble: bool,
    /// Whether the input of this step can make a position invalid.
    may_invalidate: bool,
    /// The member id and the generation that the response of this step has refused.
    refused: Option<(Arc<str>, i32)>,
    /// Whether the latest ConsumerGroupHeartbeat request has left the group.
    has_left: bool,
    /// The generation and the members in the latest JoinGroup response.
    joined: (i32, Vec<JoinedMember>),
}

/// Reports what a consumer has done as a member of its group.
fn add(deed: Breach, consumer: &Consumer, report: &mut Report<'_>) {
    let member = consumer.member().map(|member| member.membership.generation().0.clone());
    let subject = Subject { group: consumer.config().group.id.clone(), member, ..deed.subject };
    report.add(&INFO, Breach { subject, ..deed });
}

impl MemberSeen {
    pub fn on_command(&mut self) {
        self.may_invalidate = true;
    }

    pub fn on_response(&mut self, request: &Request, response: &Response) {
        match (request, response) {
            (Request::Heartbeat(request), Response::Heartbeat(response)) => {
                if matches!(
                    response.error,
                    Some(
                        ErrorCode::UNKNOWN_MEMBER_ID
                            | ErrorCode::ILLEGAL_GENERATION
                            | ErrorCode::FENCED_INSTANCE_ID
                    )
                ) {
                    self.refused = Some((request.member.clone(), request.generation));
                }
            }
            (_, Response::JoinGroup(response)) => {
                self.joined = (response.generation, response.members.clone())
            }
            (_, Response::Metadata(_) | Response::Fetch(_)) => self.may_invalidate = true,
            _ => {}
        }
    }

    pub fn after_step(&mut self, step: &FinishedStep<'_>, consumer: &Consumer, report: &mut Report<'_>) {
        let Some(member) = consumer.member().filter(|member| !member.membership.is_alone()) else { return };
        let membership = &member.membership;
        if let Some((id, generation)) = self.refused.take()
            && membership.generation() == (&id, generation)
        {
            let deed =
                breach!("keeps generation {generation}, although its coordinator has fenced or removed it");
            add(deed, consumer, report);
        }
        for effect in step.effects {
            if let Effect::Deliver(delivery) = effect {
                self.on_delivery(delivery, step.now, consumer, member, report);
            }
        }
        let unvalidated = || {
            let waiting =
                consumer.assigned().iter().filter(|it| matches!(it.state, FetchState::AwaitValidation(_)));
            waiting.map(|it| it.partition)
        };
        self.unvalidated.retain(|partition| unvalidated().any(|it| it == *partition));
        // The listener's calls are reported at the end of a step, after the requests that have followed them.
        for effect in step.effects {
            if let Effect::Send { request, .. } = effect {
                self.on_request(request, step.era, consumer, membership, report);
            }
        }
        if step.effects.iter().any(|it| matches!(it, Effect::Send { channel: Channel::Coordinator, .. })) {
            self.unvalidated = unvalidated().collect();
        }
        self.has_commit_trouble |= membership.coordinator().is_none();
        self.may_invalidate = false;
        self.uncommitted.retain(|partition, (offset, _)| {
            let assigned = consumer.assigned().iter().find(|it| it.partition == *partition);
            assigned.and_then(|it| it.valid_position()).is_some_and(|position| position.offset == *offset)
        });
    }

    fn on_delivery(
        &mut self,
        delivery: &Delivery,
        now: Time,
        consumer: &Consumer,
        member: &Member,
        report: &mut Report<'_>,
    ) {
        let config = &consumer.config().group;
        match delivery {
            Delivery::Polled { partition, position, .. } => {
                if !self.owned.contains(partition) {
                    let deed = breach!({ partition: *partition },
                        "returns records of {partition}, which it does not own");
                    add(deed, consumer, report);
                }
                if config.auto_commit && (config.has_consumer_protocol || member.membership.is_eager()) {
                    self.uncommitted.insert(*partition, (*position, now));
                }
            }
            Delivery::Committed { result: Err(_), .. } => self.has_commit_trouble = true,
            Delivery::Rebalanced(RebalanceEvent::Assigned(partitions)) => {
                self.has_commit_trouble = false;
                self.owned.extend(partitions.iter().copied());
                // With the consumer protocol, the coordinator alone decides what matches the subscription.
                if !config.has_consumer_protocol
                    && let Some(partition) =
                        partitions.iter().find(|it| !member.membership.topics().contains(&it.topic))
                    && !report.excuses(Exception::ClosedMember, member.is_closed())
                {
                    let deed = breach!({ partition: *partition },
                        "takes {partition}, to which it does not subscribe");
                    add(deed, consumer, report);
                }
            }
            Delivery::Rebalanced(RebalanceEvent::Lost(partitions)) => {
                self.owned.retain(|it| !partitions.contains(it))
            }
            Delivery::Rebalanced(RebalanceEvent::Revoked(partitions)) => {
                for partition in partitions {
                    self.owned.remove(partition);
                    let Some((offset, polled_at)) = self.uncommitted.remove(partition) else { continue };
                    let is_unreachable =
                        self.has_commit_trouble || now >= polled_at + config.max_poll_interval;
                    if !report.excuses(Exception::ClosedMember, member.is_closed())
                        && !report.excuses(Exception::InvalidatedPosition, self.may_invalidate)
                        && !report.excuses(Exception::UnreachableCoordinator, is_unreachable)
                    {
                        let deed = breach!({ partition: *partition, offset },
                            "revokes {partition} without having tried to commit its position {offset}");
                        add(deed, consumer, report);
                    }
                }
            }
            _ => {}
        }
    }

    fn on_request(
        &mut self,
        request: &Request,
        era: &Era,
        consumer: &Consumer,
        membership: &Membership,
        report: &mut Report<'_>,
    ) {
        let mut joins_anew = false;
        match request {
            Request::OffsetCommit(commit) => {
                for partition in commit.partitions.iter().map(|it| it.partition) {
                    if self.unvalidated.contains(&partition) {
                        let deed = breach!(
                            { partition },
                            "commits a position in {partition} that awaits validation"
                        );
                        add(deed, consumer, report);
                    }
                }
                if commit.generation < 0 && membership.member_state().is_none() {
                    add(breach!("commits offsets of its group without a generation"), consumer, report);
                }
                self.uncommitted.retain(|partition, (offset, _)| {
                    !commit.partitions.iter().any(|it| it.partition == *partition && it.offset == *offset)
                });
            }
            Request::JoinGroup(join) => {
                let subscription =
                    join.protocols.first().and_then(|(_, bytes)| read_subscription(bytes, era).ok());
                joins_anew = membership.is_eager() || subscription.is_some_and(|it| it.generation.is_none());
            }
            Request::SyncGroup(sync) if sync.protocol.as_deref() == Some("cooperative-sticky") => {
                self.check_transfers(sync, era, report);
            }
            Request::ConsumerGroupHeartbeat(heartbeat) => {
                if self.has_left && heartbeat.epoch > JOIN {
                    let epoch = heartbeat.epoch;
                    let deed =
                        breach!("sends a heartbeat with epoch {epoch}, although it has left its group");
                    add(deed, consumer, report);
                }
                self.has_left = heartbeat.epoch < JOIN;
                joins_anew = heartbeat.epoch == JOIN;
            }
            _ => {}
        }
        if joins_anew && let Some(&partition) = self.owned.first() {
            let deed = breach!({ partition }, "joins its group again without having given up {partition}");
            add(deed, consumer, report);
        }
    }

    /// Checks that a group leader assigns no partition that another member owns in the newest generation.
    fn check_transfers(&self, sync: &SyncGroupRequest, era: &Era, report: &mut Report<'_>) {
        let (generation, members) = &self.joined;
        if *generation != sync.generation {
            return;
        }
        let read =
            |it: &JoinedMember| Some((it.member.clone(), read_subscription(&it.subscription, era).ok()?));
        let claims: Vec<_> = members.iter().filter_map(read).collect();
        let Some(newest) = claims.iter().filter_map(|(_, claim)| claim.generation).max() else { return };
        let mut topics = claims.iter().flat_map(|(_, claim)| &claim.topics);
        let subscriptions_differ =
            topics.any(|topic| claims.iter().any(|(_, it)| !it.topics.contains(topic)));
        for (member, assignment) in &sync.assignments {
            for partition in read_assignment(assignment).unwrap_or_default() {
                let is_claimed =
                    || claims.iter().any(|(id, claim)| id == member && claim.owned.contains(&partition));
                let mut owners = claims
                    .iter()
                    .filter(|(_, it)| it.generation == Some(newest) && it.owned.contains(&partition));
                if let Some((owner, _)) = owners.find(|(owner, _)| owner != member)
                    && !report
                        .excuses(Exception::ClaimOfOlderGeneration, subscriptions_differ && is_claimed())
                {
                    let deed = breach!({ partition, group: &sync.group, member },
                        "assigns {partition} to {member}, although {owner} has not revoked it");
                    report.add(&INFO, deed);
                }
            }
        }
    }
}
