//! `committed-offset-owner`: only the member that owns a partition can commit offsets for it.
//!
//! A consumer that was removed from the group, or has missed a generation, may still believe that it owns a partition.
//! Its commits must be rejected, because the new owner is at a different position.
//!
//! A commit is compared with the assignment of the coordinator that handles it, at the moment when it does.

use crate::base::groups::GroupView;
use crate::base::nodes::{Nodes, Process};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::exchange::Exchange;
use crate::history::observation::groups_seen::offsets_partition;
use crate::history::observation::history::History;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::offset_commit::{OffsetCommitRequest, OffsetCommitResponse};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "committed-offset-owner",
    claim: "a member's offset commit is accepted only if the member owns the partition in the current generation of \
         the group",
    broken: "a consumer commits an offset for a partition that it does not own",
    also_called: "CommittedOffsetOwner",
    scope: "It does not apply to a consumer that assigns its own partitions or chooses the offsets of its \
         commits, nor to a commit that a quota delays.",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::committed_offset_owner)
};

exceptions! {
    /// No member is assigned anything, because the group is empty or a rebalance has failed. The commit must come from
    /// a member, or have no generation if the group has no members.
    NoOwners,
    /// A late leave and a late join have put a member into its former epoch without its partitions. The coordinator
    /// must have exactly that epoch and no previous one, and the member must still hold the partition.
    LateRejoin,
    /// A consumer group owns partitions by topic id, but a commit names the topic. A topic with that name must have
    /// been deleted, and in a classic group no member may be assigned the partition.
    DeletedTopic,
    /// The coordinator has lost the member's assignment. The group's partition of `__consumer_offsets` must have lost
    /// committed records, and the member must still hold the partition.
    LostAssignment,
    /// The commit changes nothing. The coordinator must already have exactly that offset.
    SameOffset,
}

/// The commits of consumers that do not own their partition, until the coordinator responds.
#[derive(Clone, Default)]
pub(crate) struct CommittedOffsetOwner {
    foreign: Vec<ForeignCommit>,
}

#[derive(Clone)]
struct ForeignCommit {
    exchange: Exchange,
    partition: TopicPartition,
    offset: Offset,
    group: Arc<str>,
    member: Arc<str>,
    /// The group's generation or epoch, as reports name it.
    generation: String,
    exception: Option<Exception>,
}

impl CommittedOffsetOwner {
    /// Called just before a broker handles an offset commit.
    pub fn on_request(
        &mut self,
        exchange: Exchange,
        request: &OffsetCommitRequest,
        history: &History,
        nodes: &Nodes,
    ) {
        // A request whose connection was closed gets no response.
        self.foreign.retain(|commit| commit.exchange.client != exchange.client);
        let membership = nodes.member(exchange.client).map(|member| &member.membership);
        let Some(membership) = membership.filter(|membership| !membership.is_alone()) else { return };
        // Kafka accepts any partition from a current member, so an application that chooses offsets is responsible.
        if matches!(&*nodes.slot(exchange.client).process, Process::Consumer(it) if it.has_chosen_offsets()) {
            return;
        }
        let broker = nodes
            .broker(exchange.server)
            .filter(|broker| broker.is_serving() && !exchange.is_held_back(nodes));
        let Some(group) = broker.and_then(|broker| GroupView::of(broker.groups(), &request.group)) else {
            return;
        };
        let own = group.partitions_of(&request.member);
        let has_lost_records =
            offsets_partition(history, nodes, &request.group).is_some_and(|log| !log.lost.is_empty());
        for commit in request.partitions.iter().filter(|commit| !own.contains(&commit.partition)) {
            let partition = commit.partition;
            let has_owner = group.members().any(|member| group.partitions_of(member.id).contains(&partition));
            // A cooperative assignor gives a partition that must move to no member, until its owner has revoked it.
            if !has_owner && group.kept_by(&request.member).contains(&partition) {
                continue;
            }
            let stored = group.stored.offsets.get(&partition);
            let exception = if is_commit_without_owners(group, request) {
                Some(Exception::NoOwners)
            } else if has_rejoined_late(group, request) && membership.assigned().contains(&partition) {
                Some(Exception::LateRejoin)
            } else if history.deleted.get(partition).is_some() && (group.consumer.is_some() || !has_owner) {
                Some(Exception::DeletedTopic)
            } else if stored.is_some_and(|record| record.committed.offset == commit.offset) {
                Some(Exception::SameOffset)
            } else if has_lost_records && membership.assigned().contains(&partition) {
                Some(Exception::LostAssignment)
            } else {
                None
            };
            self.foreign.push(ForeignCommit {
                exchange,
                partition,
                offset: commit.offset,
                group: request.group.clone(),
                member: request.member.clone(),
                generation: group.generation_in_words(),
                exception,
            });
        }
    }

    /// Reports the commits of a consumer that a response accepts, although the consumer did not own their partition.
    pub fn on_response(
        &mut self,
        exchange: Exchange,
        response: &OffsetCommitResponse,
        context: &mut Context<'_>,
    ) {
        for commit in self.foreign.extract_if(.., |commit| commit.exchange == exchange) {
            let ForeignCommit { partition, offset, group, member, generation, exception, .. } = commit;
            if !response.partitions.contains(&(partition, None)) {
                continue;
            }
            if let Some(exception) = exception {
                context.count(exception);
                continue;
            }
            report!(context, &INFO,
                { partition, offset, group: &group, member: &member, node: exchange.client },
                "{node} committed offset {offset} of {partition}, but does not own the partition in {generation} \
                 of group {group}.");
        }
    }
}

fn is_commit_without_owners(group: GroupView<'_>, request: &OffsetCommitRequest) -> bool {
    if group.members().next().is_none() {
        return request.generation < 0;
    }
    group.has(&request.member) && group.members().all(|member| group.partitions_of(member.id).is_empty())
}

fn has_rejoined_late(group: GroupView<'_>, request: &OffsetCommitRequest) -> bool {
    let member = group.consumer.and_then(|group| group.members.get(&request.member));
    member.is_some_and(|member| {
        member.assignment.epoch == request.generation && member.assignment.previous_epoch == 0
    })
}
