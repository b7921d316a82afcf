//! The known flaw `expired-producer`: a record is written twice.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::duplicates::earlier_copies;
use crate::causes::replaced_settings::in_force_in;

pub const FLAW: Known = Known {
    name: "expired-producer",
    source: "KIP-854",
    about: "A leader forgets a producer whose last batch is older than producer.id.expiration.ms (up to 3.3: \
        transactional.id.expiration.ms), even if that producer is still retrying the batch. The leader then appends \
        the retry a second time.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["exactly-once-append"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Topic],
        "At {millis} ms {node} forgot producer id {producer} and its batches in {partition}.",
    )
    .only_if(is_forgotten_batch_repeated)
    .explaining(&["exactly-once-append"]),
    without: without_expiry,
};

pub const DETAILS: Details = Details {
    consequence: "a record is written twice",
    needs: "a retry of a batch that is older than `producer.id.expiration.ms`",
    clusters: "from 0.11",
    description: "A leader forgets a producer when the timestamp of its last batch is older than \
        `producer.id.expiration.ms` (1 day). It accepts any sequence number from a producer that it does not know, so \
        it appends a retry of that batch a second time. A short expiration, old timestamps or a jump of the clock can \
        cause this.",
    source: "`ProducerStateManager.removeExpiredProducers` compares the clock with the producer's last timestamp. \
        `ProducerAppendInfo.checkSequence` accepts the first batch of an unknown producer.",
    scenarios: &["producer/retry-after-expiry"],
    prevention: "keep `producer.id.expiration.ms` above `delivery.timeout.ms`, as the documentation of that setting \
        advises. Up to 3.3, the setting is `transactional.id.expiration.ms` (7 days).",
    test: "the plan with the longest expiration. In the failing run, the leader must have forgotten the \
        producer after the first copy of the batch.",
    real_remark: None,
};

/// Returns a copy of the case in which no producer expires, or `None` if the case does not set the expiration.
fn without_expiry(case: &Case) -> Option<Case> {
    let setting = in_force_in(case.release, "producer.id.expiration.ms");
    case.plan.cluster.settings.get(setting)?;
    let mut plan = case.plan.clone();
    plan.cluster.settings.replace(setting, i32::MAX);
    Some(Case { plan, ..case.clone() })
}

/// Returns whether the first copy of the violation's duplicate is among the batches that the leader, which appended
/// the second copy, has forgotten.
fn is_forgotten_batch_repeated(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(log) = world.checks.history.get(violation.partition()) else { return false };
    log.committed_at(violation.offset()).is_some_and(|again| log.has_led(mark.node, again.batch.epoch))
        && earlier_copies(world, violation).iter().any(|first| mark.covers(first.last_offset))
}
