//! The state of a driven run between its events, and the lookup of the names that a Rust test uses.

use super::callers::Applications;
use super::received::Received;
use crate::language::check::members;
use crate::language::check::mentions::{self, transactional};
use crate::language::check::names::{ClientKind, Names};
use crate::language::grammar::exceptions;
use crate::language::grammar::words::{Partition, Role};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use crate::runner::Runner;
use crate::runner::observe::ClusterView;
use crate::runner::sends::{SendResult, Sends};
use crate::simulation::World;
use kafka::ids::{NodeId, TopicPartition};

/// A read-only view of a [`super::DrivenRun`]. A misspelled name is an error, so that it cannot look like an absent
/// leader or an unanswered record.
#[derive(Copy, Clone)]
pub struct DrivenView<'a> {
    pub world: &'a World,
    pub names: &'a Names,
    /// The test's applications, if it has any.
    pub applications: Option<&'a Applications>,
    pub(super) has_traffic: bool,
    sends: &'a Sends,
    received: &'a Received,
}

/// The result of a client's call: `None` until it returns, and then success or the class of its exception.
type CallResult = Option<Result<(), String>>;

pub(super) fn without_path((_, problem): Found) -> Problem {
    problem
}

impl<'a> DrivenView<'a> {
    pub(super) fn of(runner: &'a Runner<'_>) -> DrivenView<'a> {
        let received = runner.received.as_ref().expect("a driven run keeps what consumers receive");
        DrivenView {
            world: &runner.world,
            names: runner.names(),
            applications: runner.callers.as_ref().map(|calling| &calling.applications),
            has_traffic: runner.traffic.next().is_some(),
            sends: &runner.sends,
            received,
        }
    }

    pub(super) fn with_world(self, world: &'a World) -> DrivenView<'a> {
        DrivenView { world, ..self }
    }

    pub fn cluster(self) -> ClusterView<'a> {
        ClusterView(self.world)
    }

    /// Returns the partition with a name such as `orders-0`.
    pub fn partition(self, name: &str) -> Result<TopicPartition, Problem> {
        let Partition(partition) = Partition::parse(name).map_err(Problem::new)?;
        // A client or a broker may have created a topic that no step names.
        if self.cluster().assigned(partition).is_empty() {
            mentions::partition_at(self.names, partition, &Path::default()).map_err(without_path)?;
        }
        Ok(partition)
    }

    /// Returns whether the test's own code has sent a value that cannot be the name of its record.
    pub fn has_own_values(self) -> bool {
        self.names.has_own_values
    }

    /// Returns the node with this name, or the node that has a role such as `leader of orders-0` now.
    pub fn node(self, name: &str) -> Result<NodeId, Problem> {
        if let Some(node) = self.world.nodes.find(name) {
            return Ok(node);
        }
        let role = Role::parse(name).map_err(Problem::new)?;
        mentions::role(self.names, &role, mentions::NodeKinds::Nodes, &Path::default())
            .map_err(without_path)?;
        self.cluster().find(&role)
    }

    /// Returns the broker with this name or role.
    pub fn broker(self, name: &str) -> Result<NodeId, Problem> {
        let node = self.node(name)?;
        let role = Role::Node(self.world.nodes.name(node).to_owned());
        mentions::role(self.names, &role, mentions::NodeKinds::Brokers, &Path::default())
            .map_err(without_path)?;
        Ok(node)
    }

    /// Returns the partitions that a member of a group believes that it owns.
    pub fn assignment(self, consumer: &str) -> Result<&'a [TopicPartition], Problem> {
        members::member(self.names, consumer, &Path::default()).map_err(without_path)?;
        Ok(self.cluster().owned(self.node(consumer)?))
    }

    /// Returns a group's committed offset, if its coordinator has one.
    pub fn committed_offset(self, group: &str, partition: &str) -> Result<Option<i64>, Problem> {
        if self.applications.is_none() {
            members::group(self.names, group, &Path::default()).map_err(without_path)?;
        }
        Ok(self.cluster().committed(group, self.partition(partition)?).map(|offset| offset.0))
    }

    /// Returns the records that `poll` has returned to a consumer.
    pub fn received(self, consumer: &str) -> Result<&'a [String], Problem> {
        self.names.declared(consumer, ClientKind::Consumer, &Path::default()).map_err(without_path)?;
        Ok(self.received.by(self.node(consumer)?))
    }

    /// Returns the result of the `send()` call for the record with this value.
    pub fn send_result(self, value: &str) -> Result<CallResult, Problem> {
        let ledger = &self.world.checks.ledger;
        Ok(match self.sends.result_of(value, ledger) {
            Some(SendResult::Open) => None,
            Some(SendResult::Acked(_)) => Some(Ok(())),
            Some(SendResult::Failed(_, error)) => {
                let producer = self.sends.producer_of(value).expect("the record was sent");
                Some(Err(exceptions::class(error, &self.world.nodes.slot(producer).era)))
            }
            None => {
                mentions::value(self.names, value, &Path::default()).map_err(without_path)?;
                None
            }
        })
    }

    /// Returns the result of the last transactional call of a producer.
    pub fn call_result(self, producer: &str) -> Result<CallResult, Problem> {
        transactional(self.names, producer, &Path::default()).map_err(without_path)?;
        let node = self.node(producer)?;
        let Some((_, outcome)) = self.sends.calls.last(node, None) else {
            return Err(Problem::new(format!("{producer} has not made a transactional call")));
        };
        let era = &self.world.nodes.slot(node).era;
        Ok(outcome.map(|result| result.map_err(|error| exceptions::class(error, era))))
    }

    /// Returns a reference to each node except one, for a network fault. The operator's machine is left out, because
    /// no step can name it.
    pub fn other_nodes(self, node: NodeId) -> Vec<Role> {
        let nodes = &self.world.nodes;
        let mut others = Vec::new();
        for slot in &nodes.slots {
            let is_unused = &*slot.name == "zookeeper" && !nodes.has_zookeeper();
            if !is_unused && &*slot.name != "operator" && &*slot.name != nodes.name(node) {
                others.push(Role::Node(slot.name.to_string()));
            }
        }
        others
    }
}
