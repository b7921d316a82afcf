//! The known flaw `missed-upgrade`: a coordinator serves none of its groups.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "missed-upgrade",
    source: "KIP-848",
    about: "A replica of __consumer_offsets misses a group's upgrade and downgrade, and catches up after compaction \
        has removed the upgrade's tombstone. It has records of a consumer group after that of a classic group, and \
        cannot load them as the coordinator.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["coordinator-loads"],
    evidence: Evidence::marked(
        &[],
        "{node} found the record of a consumer group for a classic group in {partition}.",
    )
    .only_if(was_compacted_elsewhere)
    .explaining(&["coordinator-loads"]),
    without: without_offsets_compaction,
};

pub const DETAILS: Details = Details {
    consequence: "a coordinator serves none of its groups",
    needs: "an upgrade and a downgrade of a group while a follower is away, compaction",
    clusters: "`group.protocol=consumer`",
    description: "The upgrade of a classic group writes a tombstone, and the downgrade a new record with the same key, \
        so compaction removes the tombstone at once. A follower that was away keeps the first classic record, and then \
        copies the consumer group's records. If it becomes the coordinator before its own cleaner has run, the load \
        fails.",
    source: "`GroupMetadataManager.getOrMaybeCreatePersistedConsumerGroup` throws IllegalStateException for a classic \
        group, also when it replays a tombstone (4.3.0).",
    scenarios: &["consumer-protocol/follower-misses-upgrade"],
    prevention: "do not return a group to the classic protocol while a replica of its partition is offline. \
        `group.consumer.migration.policy=upgrade` prevents that only for a group that has members.",
    test: "the plan with `log.cleaner.enable=false`. In the failing run, a load must fail for this reason after \
        another broker has compacted the partition.",
    real_remark: None,
};

/// Disables the log cleaner, if a consumer has a `group.protocol` of its own.
fn without_offsets_compaction(case: &Case) -> Option<Case> {
    let mut clients = case.plan.cluster.clients.0.iter();
    let has_protocol = clients.any(|(_, spec)| spec.settings.get("group.protocol").is_some());
    if has_protocol { without_cleaner(case) } else { None }
}

/// Returns whether the cleaner of another broker was the first to remove a record of the coordinator's partition.
fn was_compacted_elsewhere(mark: &Mark, _: &Finding, world: &World) -> bool {
    let cleanup = mark.subject.partition.and_then(|partition| world.checks.history.cleanups.get(partition));
    cleanup.is_some_and(|cleanup| cleanup.compacted.values().any(|removal| removal.node != mark.node))
}
