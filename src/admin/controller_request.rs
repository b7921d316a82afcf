//! Tools that ask brokers for what only the controller can do (`AdminClient`).
//!
//! Without ZooKeeper any broker takes the request and hands it on. With ZooKeeper a tool asks any broker who the controller is, and
//! then the controller itself; if that has changed, it looks again. Settings of one broker are that broker's own affair.
//!
//! A request whose connection is lost is sent again, to another broker: what was carried out the first time is refused then, or
//! changes nothing.

use super::at_leader::{Progress, least_loaded, timeouts};
use crate::client::{NetworkClient, Readiness};
use crate::command::{Command, OperatorError, refuse};
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{CallId, NodeId};
use crate::messages::add_raft_voter::AddRaftVoterRequest;
use crate::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use crate::messages::create_partitions::CreatePartitionsRequest;
use crate::messages::create_topics::CreateTopicsRequest;
use crate::messages::delete_topics::DeleteTopicsRequest;
use crate::messages::elect_leaders::ElectLeadersRequest;
use crate::messages::incremental_alter_configs::{ConfigResource, IncrementalAlterConfigsRequest};
use crate::messages::list_partition_reassignments::{ListPartitionReassignmentsRequest, OngoingReassignment};
use crate::messages::metadata::MetadataRequest;
use crate::messages::remove_raft_voter::RemoveRaftVoterRequest;
use crate::messages::update_features::UpdateFeaturesRequest;
use crate::messages::{Request, Response};
use crate::node::Env;
use crate::time::{Micros, Time};

/// `retry.backoff.ms` of an admin client.
const RETRY_BACKOFF: Micros = Micros::from_millis(100);

/// Who is asked.
#[derive(Copy, Clone, Debug)]
enum Whom {
    /// Any broker.
    Any,
    /// This one.
    Node(NodeId),
    /// The controller, wherever that is.
    Controller,
}

/// A request to be made.
#[derive(Clone, Debug)]
pub(super) struct ControllerRequest {
    request: Request,
    whom: Whom,
    /// Where the controller is, as far as the tool was told.
    controller: Option<NodeId>,
    call: Option<CallId>,
    /// It was told to look elsewhere: that takes a while.
    waits: bool,
    not_before: Time,
    /// When the tool gives up; known once it has begun.
    gives_up_at: Option<Time>,
    /// What it was told, if it has asked which partitions move.
    pub moving: Option<Vec<OngoingReassignment>>,
}

impl ControllerRequest {
    /// What an operator wants of the controller.
    ///
    /// # Errors
    /// If that is nothing that such a cluster has, or that the tools of the release can ask for.
    pub fn new(command: Command, has_zookeeper: bool, era: &Era) -> Result<ControllerRequest, OperatorError> {
        let mut whom = if has_zookeeper { Whom::Controller } else { Whom::Any };
        let request: Request = match command {
            Command::CreateTopic { topic, placement, settings } => {
                CreateTopicsRequest { topic, placement, settings }.into()
            }
            Command::AddPartitions { topic, partitions: count, assignment } => {
                CreatePartitionsRequest { topic, count, assignment }.into()
            }
            Command::DeleteTopic(topic) => DeleteTopicsRequest { topic }.into(),
            Command::AlterTopicConfig { topic, settings } => {
                IncrementalAlterConfigsRequest { resource: ConfigResource::Topic(topic), settings }.into()
            }
            Command::AlterBrokerConfig { broker, settings } => {
                if let Some((_, node)) = broker {
                    whom = Whom::Node(node);
                }
                let resource = ConfigResource::Broker(broker.map(|(id, _)| id));
                IncrementalAlterConfigsRequest { resource, settings }.into()
            }
            Command::ElectPreferredLeaders(partitions) => {
                ElectLeadersRequest { partitions, unclean: false }.into()
            }
            Command::ElectUncleanLeaders(partitions) => {
                ElectLeadersRequest { partitions, unclean: true }.into()
            }
            Command::ReassignPartitions(targets) => {
                let partitions = targets.into_iter().map(|(partition, target)| (partition, Some(target)));
                AlterPartitionReassignmentsRequest { partitions: partitions.collect() }.into()
            }
            Command::CancelReassignments(partitions) => {
                let partitions = partitions.into_iter().map(|partition| (partition, None)).collect();
                AlterPartitionReassignmentsRequest { partitions }.into()
            }
            Command::ListReassignments => ListPartitionReassignmentsRequest {}.into(),
            Command::UpdateFeature { feature, level, upgrade_type } => {
                UpdateFeaturesRequest { feature, level, upgrade_type }.into()
            }
            Command::AddVoter(voter) => AddRaftVoterRequest { voter, ack_when_committed: None }.into(),
            Command::RemoveVoter(voter, directory) => RemoveRaftVoterRequest { voter, directory }.into(),
            Command::DeleteZnode(_) => {
                let message = "this cluster has no ZooKeeper";
                return refuse(KafkaError::InvalidRequest, message);
            }
            other => unreachable!("not for an operator: {other:?}"),
        };
        if !request.api().newest_version(era.release).is_some_and(|version| can_carry(version, &request)) {
            let message = format!("Kafka {era} has no {} for this", request.api().name());
            return refuse(KafkaError::UnsupportedVersion, message);
        }
        Ok(ControllerRequest {
            request,
            whom,
            controller: None,
            call: None,
            waits: false,
            not_before: Time::ZERO,
            gives_up_at: None,
            moving: None,
        })
    }

    /// Does what can be done now.
    pub fn proceed(
        &mut self,
        client: &mut NetworkClient,
        brokers: &[NodeId],
        era: &Era,
        env: &mut Env<'_>,
    ) -> Progress {
        let gives_up_at = *self.gives_up_at.get_or_insert(env.now + timeouts(era).0);
        if gives_up_at <= env.now {
            let message = "Timed out waiting for a node assignment.";
            return Progress::Done(refuse(KafkaError::RequestTimedOut, message));
        }
        if std::mem::take(&mut self.waits) {
            self.not_before = env.now + RETRY_BACKOFF;
        }
        if self.call.is_some() {
            return Progress::Waits(gives_up_at);
        }
        if self.not_before > env.now {
            return Progress::Waits(self.not_before.min(gives_up_at));
        }
        let one = match (self.whom, self.controller) {
            (Whom::Node(node), _) | (Whom::Controller, Some(node)) => Some(node),
            (Whom::Any, _) | (Whom::Controller, None) => None,
        };
        let ready = match one {
            None => least_loaded(client, brokers, env),
            Some(node) => match client.ready(node, env) {
                Readiness::Ready => Ok(node),
                Readiness::Waiting => Err(Time::NEVER),
                Readiness::NotBefore(at) => {
                    // It may be another one by then.
                    self.controller = None;
                    Err(at)
                }
            },
        };
        match ready {
            Ok(node) => {
                let request = match (self.whom, one) {
                    (Whom::Controller, None) => MetadataRequest { topics: Some(Vec::new()) }.into(),
                    _ => self.request.clone(),
                };
                let version = client.version(node, request.api());
                let Some(version) = version.filter(|version| can_carry(*version, &request)) else {
                    let message = format!("The node does not support {}", request.api().name());
                    return Progress::Done(refuse(KafkaError::UnsupportedVersion, message));
                };
                self.call = Some(client.send(node, version, request, true, env));
                Progress::Waits(gives_up_at)
            }
            Err(retry_at) => Progress::Waits(retry_at.min(gives_up_at)),
        }
    }

    /// An answer; perhaps to what was given up before.
    pub fn on_response(&mut self, call: CallId, response: Response) -> Option<Result<(), OperatorError>> {
        self.call.take_if(|asked| *asked == call)?;
        let outcome = response.refusal().cloned().map_or(Ok(()), Err);
        match response {
            Response::Metadata(answer) => {
                let is_controller = |(id, _): &&(_, _)| Some(*id) == answer.controller;
                self.controller = answer.brokers.iter().find(is_controller).map(|(_, node)| *node);
                self.waits = self.controller.is_none();
                return None;
            }
            Response::ListPartitionReassignments(answer) => self.moving = answer.outcome.ok(),
            _ => {}
        }
        let moved = |refusal: &OperatorError| refusal.error == KafkaError::NotController;
        if matches!(self.whom, Whom::Controller) && outcome.as_ref().is_err_and(moved) {
            (self.controller, self.waits) = (None, true);
            return None;
        }
        Some(outcome)
    }

    /// A request was lost with its connection.
    pub fn on_lost(&mut self, call: CallId) {
        if self.call.take_if(|asked| *asked == call).is_some() {
            self.controller = None;
        }
    }
}

/// Whether this version of its API can carry a request. Version 0 of ElectLeaders has only preferred elections (KIP-460).
fn can_carry(version: i16, request: &Request) -> bool {
    version > 0 || !matches!(request, Request::ElectLeaders(elect) if elect.unclean)
}

/// Whether a tool speaks to brokers, in a cluster with ZooKeeper, too.
pub(super) fn is_for_brokers(command: &Command) -> bool {
    matches!(
        command,
        Command::ElectUncleanLeaders(_)
            | Command::CancelReassignments(_)
            | Command::ListReassignments
            | Command::AlterBrokerConfig { .. }
    )
}
