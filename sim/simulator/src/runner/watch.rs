//! The state of a simulation run against which the conditions of a scenario are evaluated. Scenario steps wait for
//! these conditions or assert them. The logic of each condition is in `conditions/`.

use super::observe::ClusterView;
use super::sends::{SendResult, Sends};
use crate::language::grammar::condition::Condition;
use crate::language::grammar::condition::measured::MetricIs;
use crate::language::grammar::words::Role;
use crate::metrics::Value;
use crate::metrics::load::of_machines;
use crate::simulation::World;
use kafka::command::SendId;
use kafka::era::Era;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::Time;

/// A read-only view of a running simulation. The conditions in a scenario file are evaluated against this view.
#[derive(Copy, Clone)]
pub struct Watch<'a> {
    /// The simulated cluster.
    pub world: &'a World,
    /// The records that applications sent and read, and whether each sent record was acknowledged or failed.
    pub sends: &'a Sends,
    /// The Kafka release in which the scenario is run.
    pub era: &'a Era,
    /// The time since which the cluster counts as idle. The scenario condition `quiet` measures the idle period from
    /// this time. It is the later of two times: the last change to the cluster's state, and the start of the current
    /// step's wait.
    pub quiet_since: Time,
}

impl Watch<'_> {
    /// Returns a read-only view of the simulated cluster.
    pub(crate) fn observed(&self) -> ClusterView<'_> {
        ClusterView(self.world)
    }

    /// Returns the id of the broker or controller that currently has `role`, such as `leader of orders-0`.
    pub(crate) fn broker(&self, role: &Role) -> Option<BrokerId> {
        self.observed().broker_id(self.observed().find(role).ok()?)
    }

    /// Returns whether the record with this value was acknowledged, has failed, or is still pending. Returns `None` if
    /// no producer has sent the record.
    pub fn result_of(&self, value: &str) -> Option<SendResult> {
        self.sends.result_of(value, &self.world.checks.ledger)
    }

    /// Returns the last `send()` call of the record with this value.
    pub(super) fn send_of(&self, value: &str) -> Option<SendId> {
        self.sends.send_of(value)
    }

    /// Returns a sentence that gives the longest time that a producer has waited for an acknowledgement from
    /// `partition`.
    pub fn longest_wait_in_words(&self, partition: TopicPartition) -> String {
        match self.world.checks.ledger.longest_wait_for(partition, &self.world.nodes) {
            Some(longest) => {
                format!("{partition}: the longest wait for an acknowledgement is {} ms", longest.millis())
            }
            None => format!("no simulated producer has sent a record to {partition}"),
        }
    }

    /// Returns the current value of the metric that a scenario's `metric` condition tests. Returns `None` if the node
    /// that reports the metric is not running.
    pub(crate) fn metric(&self, is: &MetricIs) -> Option<Value> {
        let node = self.observed().find(&is.at).ok()?;
        self.world.metric(node, &is.name)
    }

    /// Returns a sentence that gives the current value of the metric that a scenario's `metric` condition tests.
    pub fn metric_in_words(&self, is: &MetricIs) -> String {
        match self.metric(is) {
            Some(value) => format!(
                "the metric {metric} of {node} is {value}",
                metric = is.name,
                node = is.at,
                value = value.in_words(&is.name)
            ),
            None if self
                .observed()
                .find(&is.at)
                .is_ok_and(|node| self.world.nodes.broker(node).is_some())
                && of_machines().any(|name| name == is.name) =>
            {
                format!(
                    "no `machines` step has described {node}, so it has no metric {}",
                    is.name,
                    node = is.at
                )
            }
            None => format!("{node} is down, and has no metrics", node = is.at),
        }
    }
}

/// Returns whether a scenario condition is or contains `quiet`. That condition requires the cluster state to be
/// unchanged for some time.
pub fn asks_for_quiet(condition: &Condition) -> bool {
    asks(condition, |one| matches!(one, Condition::Quiet(_)))
}

/// Returns whether a scenario condition, or a condition nested in it, tests one of the following:
///
/// - which records consumers have read or processed;
/// - the result of a transactional producer's last call.
pub fn asks_for_reads(condition: &Condition) -> bool {
    asks(condition, |one| {
        matches!(one, Condition::Read(_) | Condition::Results(_) | Condition::CallResult(_))
    })
}

/// Returns whether a scenario condition expects a transactional producer's call to throw `IllegalStateException`.
pub fn asks_for_illegal_state(condition: &Condition) -> bool {
    asks(
        condition,
        |one| matches!(one, Condition::CallResult(result_of) if result_of.error.as_deref() == Some("IllegalStateException")),
    )
}

/// Returns whether a scenario condition, or any condition nested in it, tests the value of a metric.
pub fn asks_for_metrics(condition: &Condition) -> bool {
    asks(condition, |one| matches!(one, Condition::Metric(_) | Condition::MetricPercent(_)))
}

/// Returns whether the predicate `is` is true for a scenario condition, or for any condition nested in it.
pub(super) fn asks(condition: &Condition, is: impl Fn(&Condition) -> bool + Copy) -> bool {
    match condition {
        Condition::All(all) | Condition::Any(all) => all.iter().any(|one| asks(one, is)),
        Condition::Not(one) => asks(one, is),
        Condition::InEra(table) => table.0.iter().any(|(_, all)| all.0.iter().any(|one| asks(one, is))),
        one => is(one),
    }
}
