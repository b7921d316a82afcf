//! The failing run that is searched for evidence of a known flaw, and its repetition under observation.

use super::case::Case;
use super::scope::Scope;
use crate::checkers::findings::Finding;
use crate::runner::Budget;
use crate::simulation::World;
use kafka::coordinator::is_internal;
use kafka::ids::TopicPartition;
use kafka::time::Time;
use std::borrow::Cow;

/// The properties whose violation means that a record is missing. Such a violation has the offset of that record.
pub(super) const OF_A_MISSING_RECORD: &[&str] =
    &["acked-durable", "leader-completeness", "candidate-completeness"];

/// A failing run that is searched for evidence of a known flaw. The search ends at the time of the violation.
pub struct Run<'a> {
    /// The test case that fails.
    pub case: &'a Case,
    /// The state of the run at its violation or later.
    pub world: &'a World,
    /// The violation that needs a cause, or `None` if the run fails in another way.
    pub violation: Option<&'a Finding>,
    /// The resources of each repetition.
    pub budget: Budget,
}

impl Run<'_> {
    fn until(&self) -> Time {
        self.violation.map_or(Time::NEVER, |violation| violation.at)
    }

    /// Repeats the failing run up to its property violation, to search for evidence of a known Kafka bug. Calls `check`
    /// after every event, and returns the first evidence that it finds.
    ///
    /// The search includes one event after the violation. If a scenario step such as a restart caused the violation,
    /// the step's effect is not visible until that event, or until the end of the run.
    pub(super) fn first(&self, mut check: impl FnMut(&World) -> Option<String>) -> Option<String> {
        let (mut found, mut was_seen) = (None, false);
        let gone = self.case.watched(self.budget, &mut |world: &World| {
            let counts = world.now() <= self.until() || !was_seen;
            was_seen = world.checks.violations().iter().any(|violation| violation.at >= self.until());
            found = counts.then(|| check(world)).flatten();
            found.is_none() && counts
        })?;
        found.or_else(|| (!was_seen).then(|| check(&gone.result.world)).flatten())
    }

    /// Repeats the failing run, and calls `observe` after every event. Returns the state just after the violation.
    pub(super) fn watch(&self, mut observe: impl FnMut(&World)) -> Option<World> {
        let mut onlooker = |world: &World| {
            observe(world);
            world.now() <= self.until()
        };
        Some(self.case.watched(self.budget, &mut onlooker)?.result.world)
    }

    /// Returns the state of the run at its violation. The run is repeated only if `world` is a later state.
    pub(super) fn at_violation(&self) -> Option<Cow<'_, World>> {
        if self.world.now() <= self.until() {
            Some(Cow::Borrowed(self.world))
        } else {
            self.watch(|_| {}).map(Cow::Owned)
        }
    }
}

/// Returns whether damage to `partition` can explain a violation. Apart from the violation's own partition, only the
/// log of a coordinator can, and only if the property depends on coordinators.
pub(super) fn can_explain(partition: TopicPartition, violation: &Finding) -> bool {
    let needs_coordinators =
        !matches!(Scope::of(violation.property), Scope::Quorum | Scope::Replication | Scope::Producers);
    partition == violation.partition() || needs_coordinators && is_internal(partition.topic.name())
}
