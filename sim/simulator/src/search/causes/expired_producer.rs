//! Recognizes failures caused by the known flaw `expired-producer`: a leader forgets a producer that is still retrying
//! a batch, because that batch is older than `producer.id.expiration.ms`.

use super::case::Case;
use crate::observers::checkers::Violation;
use crate::observers::checkers::properties::were_sent_alike;
use crate::scenarios::words::Setting;
use crate::simulation::World;

const EXPIRATION: &str = "producer.id.expiration.ms";

/// Returns a copy of the case in which no producer expires, or `None` if the case does not set the expiration.
pub(super) fn without_expiry(case: &Case) -> Option<Case> {
    case.plan.cluster.settings.get(EXPIRATION)?;
    let mut plan = case.plan.clone();
    plan.cluster.settings.replace(EXPIRATION, i32::MAX);
    Some(Case { plan, ..case.clone() })
}

/// Returns a sentence if the duplicate of a violation is older than the expiration by the clock of its leader. `world`
/// is the state at the time of the violation.
pub(super) fn evidence(case: &Case, world: &World, violation: &Violation) -> Option<String> {
    let Setting(expiration) = case.plan.cluster.settings.get(EXPIRATION)?;
    let expiration: i64 = expiration.parse().ok()?;
    let partition = violation.partition;
    let log = world.checks.history.get(partition).filter(|_| violation.property == "exactly-once-append")?;
    let again = log.committed_at(violation.offset)?;
    let mut earlier = log.committed.iter().map(|old| old.batch).take_while(|old| *old != again.batch);
    let first = earlier.find(|old| were_sent_alike(partition, old, &again.batch, &world.checks.ledger))?;
    let age = world.wall_clock(again.by).0 - first.max_timestamp.0;
    (age >= expiration).then(|| {
        format!(
            "The batch at offset {offset} of {partition} was {age} ms old by the clock of {broker} when its retry was \
             committed, and {EXPIRATION} is {expiration}.",
            offset = first.base_offset,
            broker = world.nodes.name(again.by),
        )
    })
}
