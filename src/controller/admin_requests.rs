//! Admin requests that the ZooKeeper-mode controller handles itself: preferred elections from 2.2 on (KIP-183), and
//! from 2.4 on unclean elections (KIP-460) and starting, cancelling and listing partition reassignments (KIP-455).
//!
//! - An unclean election runs for partitions without a live leader. It works like any other election, except that it
//!   ignores `unclean.leader.election.enable`.
//! - A cancelled reassignment becomes a reassignment back to the original replicas. That one completes immediately,
//!   regardless of the ISR.
//!
//! Left out: Kafka's broker delays an ElectLeaders response until it knows the new leader itself.

use super::calls::Work;
use super::election::Strategy;
use super::partition_state_machine::PartitionState;
use super::reassignment::ReassignmentStep;
use super::{KafkaController, PartitionStep, PendingResponse, Step};
use crate::admin::tool::listed;
use crate::collections::Collect;
use crate::command::{OperatorError, refuse};
use crate::error::ErrorCode;
use crate::flaw;
use crate::ids::{BrokerId, TopicPartition};
use crate::messages::alter_partition_reassignments::AlterPartitionReassignmentsResponse;
use crate::messages::elect_leaders::{ElectLeadersResponse, PartitionResults};
use crate::messages::list_partition_reassignments::{
    ListPartitionReassignmentsResponse, OngoingReassignment,
};
use crate::messages::{Request, Response};
use crate::rules::controller::reassignment::Reassignment;
use crate::subject::Subject;
use std::collections::BTreeMap;

/// The next step in handling an admin request.
#[derive(Clone, Debug)]
pub(super) enum AdminStep {
    /// Start to handle the admin request.
    Begin(Request),
    /// Check which of the elections that an admin client requested have succeeded.
    Elected(Elections),
    /// Send the response to the admin request.
    Answer(Response),
}

/// The leader elections of one ElectLeaders request.
#[derive(Clone, Debug)]
pub(super) struct Elections {
    unclean: bool,
    /// The partitions for which the controller runs an election.
    electable: Vec<TopicPartition>,
    /// The errors of the partitions that the controller rejected before the elections.
    refused: PartitionResults,
}

impl KafkaController {
    /// Runs the next step of an admin request.
    pub(super) fn admin(&mut self, step: AdminStep, w: &mut Work<'_, '_>) {
        match step {
            AdminStep::Begin(Request::ElectLeaders(request)) => {
                self.elect_leaders(request.partitions, request.unclean)
            }
            AdminStep::Begin(Request::AlterPartitionReassignments(request)) => {
                self.alter_reassignments(request.partitions)
            }
            AdminStep::Begin(Request::ListPartitionReassignments(_)) => {
                let outcome = Ok(self.moves());
                let answer = ListPartitionReassignmentsResponse { outcome };
                self.next(vec![Step::Admin(AdminStep::Answer(answer.into()))]);
            }
            AdminStep::Begin(other) => unreachable!("{:?} is not a controller API", other.api()),
            AdminStep::Elected(Elections { unclean, electable, refused }) => {
                let elected = electable
                    .into_iter()
                    .map(|partition| (partition, self.election_result(partition, unclean)));
                let partitions: PartitionResults = refused.into_iter().chain(elected).collect();
                let answer = ElectLeadersResponse { error: None, partitions }.into();
                self.next(vec![Step::Admin(AdminStep::Answer(answer))]);
            }
            AdminStep::Answer(response) => {
                let Some(PendingResponse::Admin(reply_to, _)) = self.pending_response.take() else {
                    unreachable!("an admin request gets exactly one response")
                };
                w.env.reply(reply_to, response);
            }
        }
    }

    /// Returns whether a partition has the leader that an election is meant to give it: any live leader for an unclean
    /// election, and its first replica for a preferred election.
    fn has_wanted_leader(&self, partition: TopicPartition, unclean: bool) -> bool {
        self.context.leader(partition).is_some_and(|leader| match unclean {
            true => self.context.is_live(leader),
            false => self.context.replicas(partition).first() == Some(&leader),
        })
    }

    /// Elects leaders for the `named` partitions, or with `None`, for all partitions that need an election.
    fn elect_leaders(&mut self, named: Option<Vec<TopicPartition>>, unclean: bool) {
        let is_for_all = named.is_none();
        let (mut electable, mut refused) = (Vec::new(), Vec::new());
        for partition in named.unwrap_or_else(|| self.context.assignments.keys().copied().collect()) {
            let why_not = if !self.context.assignments.contains_key(&partition) {
                OperatorError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "The partition does not exist.")
            } else if self.context.is_queued_for_deletion(partition.topic) {
                OperatorError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, "The topic is being deleted")
            } else if !self.has_wanted_leader(partition, unclean) {
                electable.push(partition);
                continue;
            } else if is_for_all {
                continue;
            } else {
                let message = "Leader election not needed for topic partition.";
                OperatorError::new(ErrorCode::ELECTION_NOT_NEEDED, message)
            };
            refused.push((partition, Err(why_not)));
        }
        let strategy = Some(if unclean { Strategy::Unclean } else { Strategy::Preferred });
        self.next(vec![
            Step::Partitions(PartitionStep::Change(
                electable.clone(),
                PartitionState::OnlinePartition,
                strategy,
            )),
            Step::Admin(AdminStep::Elected(Elections { unclean, electable, refused })),
        ]);
    }

    fn election_result(&self, partition: TopicPartition, unclean: bool) -> Result<(), OperatorError> {
        if self.has_wanted_leader(partition, unclean) {
            return Ok(());
        }
        let (error, strategy) = match unclean {
            true => {
                (ErrorCode::ELIGIBLE_LEADERS_NOT_AVAILABLE, "OfflinePartitionLeaderElectionStrategy(true)")
            }
            false => {
                (ErrorCode::PREFERRED_LEADER_NOT_AVAILABLE, "PreferredReplicaPartitionLeaderElectionStrategy")
            }
        };
        refuse(error, format!("Failed to elect leader for partition {partition} under strategy {strategy}"))
    }

    /// Starts and cancels reassignments (`processApiPartitionReassignment`).
    fn alter_reassignments(&mut self, targets: BTreeMap<TopicPartition, Option<Vec<BrokerId>>>) {
        let (mut steps, mut results) = (Vec::new(), Vec::new());
        for (partition, target) in targets {
            let target = match target {
                Some(target) => self.validate_target(partition, &target).map(|()| target),
                None => self.original_replicas(partition),
            };
            let target = target.and_then(|target| self.abandon_replicas(partition, &target).map(|()| target));
            let result = target.map(|target| {
                // First remove the partition from `/admin/reassign_partitions`, so that no later controller resumes a
                // reassignment that this request cancels or replaces.
                steps.push(Step::Reassignment(ReassignmentStep::Remove(partition)));
                steps.push(Step::Reassignment(ReassignmentStep::Begin(partition, target)));
            });
            results.push((partition, result));
        }
        let response = AlterPartitionReassignmentsResponse { error: None, partitions: results };
        steps.push(Step::Admin(AdminStep::Answer(response.into())));
        self.next(steps);
    }

    /// Decides on the in-sync replicas that the reassignment in progress adds, and that its new `target` lacks. Kafka
    /// deletes them without a look at the ISR (`updateCurrentReassignment`).
    fn abandon_replicas(&self, partition: TopicPartition, target: &[BrokerId]) -> Result<(), OperatorError> {
        let Some(current) = self.context.assignments.get(&partition) else { return Ok(()) };
        // A leader that writes its ISR to ZooKeeper can have added a replica without the controller's knowledge.
        let may_be_outdated = Reassignment::watches_states(self.era.rules.isr_writer);
        let known = self.context.leadership.get(&partition);
        let is_in_sync = |replica: &BrokerId| {
            may_be_outdated || known.is_some_and(|known| known.state.isr.contains(replica))
        };
        // If all original replicas are in sync, they have as many copies as there were before the reassignment.
        let mut original = current.replicas.iter().filter(|replica| !current.adding.contains(replica));
        if !may_be_outdated && original.all(is_in_sync) {
            return Ok(());
        }
        for replica in
            current.adding.iter().filter(|replica| !target.contains(replica) && is_in_sync(replica))
        {
            if self.era.rules.abandoned_reassignment.is_refused() {
                return refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, "An in-sync replica would be deleted.");
            }
            flaw::mark(
                "abandoned-reassignment",
                Subject { broker: Some(*replica), ..Subject::of(partition) },
            );
        }
        Ok(())
    }

    /// Returns the replicas that a partition had before its reassignment in progress.
    fn original_replicas(&self, partition: TopicPartition) -> Result<Vec<BrokerId>, OperatorError> {
        let assignment = self.context.assignments.get(&partition);
        let Some(moving) = assignment.filter(|_| self.context.being_reassigned.contains_key(&partition))
        else {
            let message = "No partition reassignment is in progress.";
            return Err(OperatorError::new(ErrorCode::NO_REASSIGNMENT_IN_PROGRESS, message));
        };
        Ok(moving.replicas.iter().copied().filter(|replica| !moving.adding.contains(replica)).collect())
    }

    /// Validates the target replicas of a new reassignment (`validateReplicas`).
    fn validate_target(&self, partition: TopicPartition, target: &[BrokerId]) -> Result<(), OperatorError> {
        let invalid = |message: String| refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message);
        let buffer = |replicas: &[BrokerId]| format!("ArrayBuffer({})", listed(replicas, ", "));
        if target.is_empty() {
            return invalid("Empty replica list specified in partition reassignment.".to_owned());
        } else if target.iter().collect_set().len() < target.len() {
            return invalid(format!(
                "Duplicate replica ids in partition reassignment replica list: {}",
                buffer(target)
            ));
        } else if target.iter().any(|replica| replica.0 < 0) {
            return invalid(format!("Invalid broker id in replica list: {}", buffer(target)));
        }
        let current = self.context.assignments.get(&partition);
        let moving = self.era.rules.reassignment.moving(&current.cloned().unwrap_or_default(), target);
        if !moving.adding.iter().all(|replica| self.context.is_live(*replica)) {
            return invalid(format!(
                "Replica assignment has brokers that are not alive. Replica list: {}, live broker list: Set({})",
                buffer(&moving.adding),
                listed(self.context.live(), ", ")
            ));
        }
        if current.is_none() || self.context.is_queued_for_deletion(partition.topic) {
            return refuse(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "The partition does not exist.");
        }
        Ok(())
    }

    fn moves(&self) -> Vec<OngoingReassignment> {
        let moving = self.context.being_reassigned.keys().filter_map(|partition| {
            let assignment = self.context.assignments.get(partition)?;
            Some(OngoingReassignment {
                partition: *partition,
                replicas: assignment.replicas.clone(),
                adding: assignment.adding.clone(),
                removing: assignment.removing.clone(),
            })
        });
        moving.collect()
    }
}
