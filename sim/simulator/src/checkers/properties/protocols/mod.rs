//! Checks that each client, coordinator, replica and controller keeps its side of Kafka's protocols.
//!
//! Kafka's safeguards overlap, so a process that breaks its protocol rarely harms a record. The properties in this
//! folder report the mistake itself. They judge a process by what it has received and sent since its start, and a
//! coordinator also by its own log. A loss of data elsewhere in the cluster therefore needs no exception.
//!
//! `clients` and `brokers` match responses with requests, and `led_logs` reads the internal topics. Each public module
//! has one property, and `servers` has those of replicas and controllers. All are checked only on request.

mod broker_step;
mod brokers;
pub(crate) mod client_leader_epochs;
mod clients;
pub(crate) mod consumer_positions;
pub(crate) mod coordinator_responses;
mod in_flight;
pub(crate) mod justified_responses;
mod led_logs;
pub(crate) mod member_protocol;
pub(crate) mod offset_retention;
pub(crate) mod producer_sequences;
pub(crate) mod producer_transactions;
pub(crate) mod rebalance_protocol;
mod releases;
mod report;
pub(crate) mod servers;
mod share_log;
pub(crate) mod share_sessions;
pub(crate) mod transaction_log;
mod transaction_markers;

use crate::base::nodes::{NodeSlot, Nodes, Process};
use crate::checkers::findings::{Context, Property};
use crate::history::observation::history::History;
use crate::history::observation::steps::FinishedStep;
use brokers::BrokerSeen;
use clients::{ConsumerSeen, ProducerSeen};
use kafka::collections::SortedSet;
use kafka::ids::NodeId;
use kafka::node::Input;
use kafka::share::SharePartitionKey;
use kafka::time::Time;
use releases::{FIRST_RELEASE, FIRST_RELEASE_OF_ALL, is_from};
use report::Report;
use servers::ServerSeen;
use std::sync::Arc;

/// The properties of this folder that generated plans check.
pub const ALL: [&Property; 18] = [
    &producer_sequences::INFO,
    &producer_transactions::INFO,
    &client_leader_epochs::INFO,
    &consumer_positions::INFO,
    &member_protocol::INFO,
    &coordinator_responses::INFO,
    &transaction_log::INFO,
    &offset_retention::INFO,
    &rebalance_protocol::INFO,
    &share_sessions::INFO,
    &servers::quorum_voters::INFO,
    &servers::quorum_leadership::INFO,
    &servers::committed_responses::INFO,
    &servers::broker_registrations::INFO,
    &servers::partition_changes::INFO,
    &servers::replication_steps::INFO,
    &servers::producer_state::INFO,
    &servers::durable_checkpoints::INFO,
];

/// The properties that judge the events with which known flaws begin: errors, retries, elections, truncations and the
/// ends of sessions. They are checked for processes of Kafka 3.9 and later, and the others only from 4.0 on.
pub const OF_TRIGGERS: [&Property; 6] = [
    &justified_responses::INFO,
    &producer_sequences::INFO,
    &rebalance_protocol::INFO,
    &servers::broker_registrations::INFO,
    &servers::partition_changes::INFO,
    &servers::replication_steps::INFO,
];

/// Returns the properties of this folder that a run checks.
pub(crate) fn checked(force: &[bool]) -> impl Iterator<Item = &'static Property> {
    ALL.into_iter().chain([&justified_responses::INFO]).filter(|property| force[property.number])
}

/// Returns why a property of this folder is not checked for all processes of a cluster, if it is not.
pub(crate) fn why_not_checked(property: &Property, nodes: &Nodes) -> Option<&'static str> {
    let has_older = |first| nodes.slots.iter().any(|slot| !is_from(first, slot.era.release));
    if OF_TRIGGERS.contains(&property) {
        has_older(FIRST_RELEASE).then_some("not checked for processes older than Kafka 3.9")
    } else {
        has_older(FIRST_RELEASE_OF_ALL).then_some("not checked for processes older than Kafka 4.0")
    }
}

/// What one process has received and sent since its start.
#[derive(Clone)]
enum ProcessSeen {
    Unchecked,
    Producer(Box<ProducerSeen>),
    Consumer(Box<ConsumerSeen>),
    /// The logs of coordinators are read only with the group coordinator of Kafka 4.0.
    Broker(Option<Box<BrokerSeen>>, Box<ServerSeen>),
    Controller(Box<ServerSeen>),
}

impl ProcessSeen {
    fn new(slot: &NodeSlot) -> ProcessSeen {
        match &*slot.process {
            _ if !is_from(FIRST_RELEASE, slot.era.release) => ProcessSeen::Unchecked,
            Process::Producer(_) => ProcessSeen::Producer(Box::default()),
            Process::Consumer(_) => ProcessSeen::Consumer(Box::default()),
            Process::Broker(_) => {
                let has_new_coordinator = is_from(FIRST_RELEASE_OF_ALL, slot.era.release)
                    && slot.era.rules.group_coordinator.is_new();
                ProcessSeen::Broker(has_new_coordinator.then(Box::default), Box::default())
            }
            Process::Controller(_) => ProcessSeen::Controller(Box::default()),
            _ => ProcessSeen::Unchecked,
        }
    }
}

/// The memory of the properties in this folder.
#[derive(Clone)]
pub(crate) struct Protocols {
    /// The processes by their node id, from their first step on.
    processes: Vec<Option<ProcessSeen>>,
    /// The share-partitions for which any share coordinator has ever had a state.
    initialized: SortedSet<SharePartitionKey>,
    /// `None` unless `justified-responses` is checked.
    responses: Option<justified_responses::Responses>,
    /// Whether each property is checked for a process before Kafka 4.0, indexed by `Property::number`.
    force_before_4_0: Arc<[bool]>,
}

impl Protocols {
    /// Returns `None` if a run checks none of the properties.
    pub fn new(force: &[bool]) -> Option<Box<Protocols>> {
        checked(force).next()?;
        let mut force_before_4_0 = vec![false; force.len()];
        for property in OF_TRIGGERS {
            force_before_4_0[property.number] = force[property.number];
        }
        Some(Box::new(Protocols {
            processes: Vec::new(),
            initialized: SortedSet::new(),
            responses: force[justified_responses::INFO.number].then(Default::default),
            force_before_4_0: force_before_4_0.into(),
        }))
    }

    /// Called just before a process handles an input.
    pub fn before_step(&mut self, node: NodeId, slot: &NodeSlot, input: &Input, now: Time) {
        let index = usize::from(node.0);
        if self.processes.len() <= index {
            self.processes.resize(index + 1, None);
        }
        if matches!(input, Input::Start) {
            self.processes[index] = None;
        }
        match (self.processes[index].get_or_insert_with(|| ProcessSeen::new(slot)), &*slot.process) {
            (ProcessSeen::Producer(seen), Process::Producer(producer)) => seen.before_step(input, producer),
            (ProcessSeen::Consumer(seen), Process::Consumer(consumer)) => seen.before_step(input, consumer),
            (ProcessSeen::Broker(seen, server), Process::Broker(broker)) => {
                if let Some(seen) = seen {
                    seen.before_step(input, broker, now);
                }
                if let Some(responses) = &mut self.responses {
                    responses.before_step(node, slot, input);
                }
                server.before_step(input, &slot.process);
            }
            (ProcessSeen::Controller(server), _) => server.before_step(input, &slot.process),
            _ => {}
        }
    }

    /// Called when the process has handled that input. `history` does not have the changes of this step yet.
    pub fn after_step(&mut self, step: &FinishedStep<'_>, history: &History, context: Context<'_>) {
        let Some(Some(seen)) = self.processes.get_mut(usize::from(step.node.0)) else { return };
        let force = if is_from(FIRST_RELEASE_OF_ALL, step.era.release) {
            context.force
        } else {
            &self.force_before_4_0
        };
        let report = &mut Report { node: step.node, context: Context { force, ..context } };
        match (seen, step.process) {
            (ProcessSeen::Producer(seen), Process::Producer(producer)) => {
                seen.after_step(step, producer, report)
            }
            (ProcessSeen::Consumer(seen), Process::Consumer(consumer)) => {
                seen.after_step(step, consumer, report)
            }
            (ProcessSeen::Broker(seen, server), Process::Broker(broker)) => {
                if let Some(seen) = seen {
                    seen.after_step(step, broker, history, &mut self.initialized, report);
                }
                if let Some(responses) = &mut self.responses {
                    responses.after_step(step, broker, report);
                }
                server.after_step(step, history, report);
            }
            (ProcessSeen::Controller(server), _) => server.after_step(step, history, report),
            _ => {}
        }
    }
}
