//! What conditions are decided by. How each is decided stands with it, in `condition/`.

use super::sends::{Sends, Told};
use crate::metrics::Value;
use crate::scenario::condition::{Condition, MetricIs};
use crate::scenario::look::Look;
use crate::scenario::words::Role;
use crate::world::World;
use kafka::era::Era;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::Time;

/// All that conditions are decided by.
#[derive(Copy, Clone)]
pub struct Watch<'a> {
    /// The world.
    pub world: &'a World,
    /// What applications sent and were told.
    pub sends: &'a Sends,
    /// The era of the run.
    pub era: &'a Era,
    /// Since when nothing has changed; for who began to wait for quiet later, since then.
    pub quiet_since: Time,
}

impl Watch<'_> {
    /// A view on the world.
    pub(in crate::scenario) fn look(&self) -> Look<'_> {
        Look(self.world)
    }

    /// The id of the broker, or controller, that plays a role now.
    pub(in crate::scenario) fn broker(&self, role: &Role) -> Option<BrokerId> {
        self.look().broker_id(self.look().find(role).ok()?)
    }

    /// Whether a condition holds now.
    #[inline]
    pub fn holds(&self, condition: &Condition) -> bool {
        condition.holds(self)
    }

    /// What is so, of all that a condition speaks of.
    pub fn what_is(&self, condition: &Condition) -> Vec<String> {
        condition.what_is(self)
    }

    /// What is known of a record; none if nobody has sent it.
    pub fn told(&self, value: &str) -> Option<Told> {
        self.sends.told(value, &self.world.checks.ledger)
    }

    /// The longest wait for an acknowledgement from a partition, in words.
    pub fn longest_wait_in_words(&self, partition: TopicPartition) -> String {
        let longest = self.world.checks.ledger.longest_wait(partition, self.world.now());
        format!("{partition}: the longest wait for an acknowledgement is {} ms", longest.millis())
    }

    /// A metric, if whoever has it runs.
    pub(in crate::scenario) fn metric(&self, is: &MetricIs) -> Option<Value> {
        let node = self.look().find(&is.at).ok()?;
        self.world.metrics.of(&self.world.nodes, node, &is.name)
    }

    /// A metric, in words.
    pub fn metric_in_words(&self, is: &MetricIs) -> String {
        match self.metric(is) {
            Some(value) => format!("{}: {} is {}", is.at, is.name, value.in_words(&is.name)),
            None => format!("{} is down, and has no metrics", is.at),
        }
    }
}

/// Whether a condition asks for quiet somewhere.
pub fn asks_for_quiet(condition: &Condition) -> bool {
    asks(condition, |one| matches!(one, Condition::Quiet(_)))
}

/// Whether a condition asks what was read, or what came of a call.
pub fn asks_for_reads(condition: &Condition) -> bool {
    asks(condition, |one| matches!(one, Condition::Read(_) | Condition::Results(_) | Condition::Told(_)))
}

/// Whether a condition asks for a call that came in the wrong state.
pub fn asks_for_illegal_state(condition: &Condition) -> bool {
    asks(
        condition,
        |one| matches!(one, Condition::Told(told) if told.error.as_deref() == Some("IllegalStateException")),
    )
}

/// Whether a condition asks for a metric.
pub fn asks_for_metrics(condition: &Condition) -> bool {
    asks(condition, |one| matches!(one, Condition::Metric(_)))
}

/// Whether a condition, or one that it is made of, is such a one.
fn asks(condition: &Condition, is: fn(&Condition) -> bool) -> bool {
    match condition {
        Condition::All(all) | Condition::Any(all) => all.iter().any(|one| asks(one, is)),
        Condition::Not(one) => asks(one, is),
        Condition::InEra(table) => table.0.iter().any(|(_, all)| all.0.iter().any(|one| asks(one, is))),
        one => is(one),
    }
}
