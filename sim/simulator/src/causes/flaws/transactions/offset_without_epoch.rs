//! The known flaw `offset-without-epoch`: an exactly-once application commits results twice.

use crate::causes::flaws::prelude::*;
use crate::language::grammar::step::{Application, Step};
use kafka::ids::Offset;

pub const FLAW: Known = Known {
    name: "offset-without-epoch",
    source: "KIP-320",
    about: "If an application commits an offset without its leader epoch, the next member can fetch from a former \
        leader whose log ends before that offset. Its position is reset, and it commits results a second time.",
    end: End::Never,
    subject: Subject::Members,
    violates: &["exactly-one-result"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Group, Part::Property],
        "{node} got OFFSET_OUT_OF_RANGE for its position {offset} in {partition}, which had no leader epoch.",
    )
    .only_if(was_position_valid)
    .explaining(&["exactly-one-result"]),
    without: with_committed_epochs,
};

pub const DETAILS: Details = Details {
    consequence: "an exactly-once application commits results twice",
    needs: "a leader that misses its replacement, a rebalance",
    clusters: "from 0.11",
    description: "An application commits `new OffsetAndMetadata(offset)`, which has no leader epoch. The next owner of \
        the partition has outdated metadata, and fetches from a former leader whose log ends before that offset. It \
        gets OFFSET_OUT_OF_RANGE, and `auto.offset.reset` moves it back. KAFKA-15344 reports this, and KAFKA-20507 has \
        added it to the Javadoc.",
    source: "`ConsumerUtils.refreshCommittedOffsets` calls `updateLastSeenEpochIfNewer` only if the offset has a \
        leader epoch (4.3.0).",
    scenarios: &["transactions/offset-without-leader-epoch"],
    prevention: "commit the offsets of `ConsumerRecords.nextOffsets`, which have their leader epochs. Before 4.0, pass \
        `record.leaderEpoch()` to `OffsetAndMetadata`. Consumers before 2.2 ignore the epoch.",
    test: "the plan with `commits_leader_epoch`. In the failing run, a broker must have rejected a valid \
        position without an epoch, past the repeated record.",
    real_remark: None,
};

/// Lets each transactional `transform` commit its offsets with their leader epochs.
fn with_committed_epochs(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    plan.steps = replace_steps(&case.plan.steps, &mut |step| {
        let mut steps = vec![step.clone()];
        let Step::Transform(transform) = step else { return steps };
        for (consumer, producer) in &transform.by.0 {
            let producer = case.plan.cluster.clients.get(producer);
            if producer.is_some_and(|it| it.settings.get("transactional.id").is_some()) {
                let application =
                    Application { commits_leader_epoch: Some(true), ..Application::of(consumer) };
                steps.push(Step::Application(application));
            }
        }
        steps
    });
    case.with_other_plan(plan)
}

/// Returns whether the rejected position is past the repeated input record, and its records were committed by then.
/// Unless they were deleted, only a former leader can lack them.
fn was_position_valid(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some((partition, position)) = mark.subject.partition.zip(mark.subject.offset()) else { return false };
    let history = &world.checks.history;
    let Some(log) = history.get(partition) else { return false };
    let retained_from = history.cleanups.get(partition).map_or(Offset::ZERO, |cleanup| cleanup.retained_from);
    if position < log.deleted.max(retained_from) {
        return false;
    }
    let last_read = log.committed_with(Offset(position.0 - 1));
    violation.subject.offset().is_some_and(|repeated| repeated < position)
        && last_read.is_some_and(|committed| committed.at <= mark.at)
}
