//! The known flaw `finished-offsets`: a share group skips records.
//!
//! No node can mark it. A share-partition does not know that other records have had the offsets that it has finished.

use crate::causes::flaws::prelude::*;
use crate::history::accounts::share_fates::Fate;

pub const FLAW: Known = Known {
    name: "finished-offsets",
    source: "KIP-932",
    about: "The state of a share-partition names offsets, not records. After an unclean election or a power failure, \
        new records at finished offsets are never delivered.",
    end: End::Never,
    subject: Subject::ShareGroups,
    violates: &["share-no-skip"],
    evidence: Evidence::in_history(finished_offsets_reused).explaining(&["share-no-skip"]),
    without: |case| without_allowed_losses(with_share_groups(case)?),
};

pub const DETAILS: Details = Details {
    consequence: "a share group skips records",
    needs: "an unclean election, or a power failure",
    clusters: "from 4.1",
    description: "The state of a share-partition has offsets without their leader epochs. After a loss of committed \
        records, the new leader writes other records at offsets that the group has finished. The group never gets \
        them, and no error is reported.",
    source: "`SharePartition` never lowers its start offset.",
    scenarios: &["share-groups/reused-offsets"],
    prevention: "keep `unclean.leader.election.enable=false`, or reset the offsets of the group after such an \
        election.",
    test: "the run without unclean elections, with `--rule eligible-replicas=assigned`, and with a flush before each \
        power failure.",
    real_remark: None,
};

/// Prevents both losses of committed records that the settings can allow: by unclean elections and by power failures.
fn without_allowed_losses(case: &Case) -> Option<Case> {
    match with_clean_elections(case) {
        Some(clean) => written_back_by(&clean, false).or(Some(clean)),
        None => written_back_by(case, false),
    }
}

/// Searches the failing run for a skipped record that replaced a lost one, which its share group had finished.
fn finished_offsets_reused(world: &World, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let log = world.checks.history.get(partition).filter(|log| log.has_declared_loss())?;
    let loss = if log.unclean.is_some() { "an unclean election" } else { "a power failure" };
    world.checks.share_accounts(&world.nodes).iter().find_map(|account| {
        let group = &account.group;
        let is_reported = violation.subject.group.as_deref() == Some(&**group);
        let offset = account.entries.iter().find(|entry| entry.fate == Fate::Skipped)?.offsets.start;
        let is_reused = account.reused.iter().any(|offsets| offsets.contains(&offset));
        (account.partition == partition && is_reported && is_reused).then(|| {
            format!(
                "Offset {offset} of {partition} got a new record after {loss}, and group {group} had finished it."
            )
        })
    })
}
