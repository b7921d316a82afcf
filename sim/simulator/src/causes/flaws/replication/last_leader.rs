//! The known flaw `last-leader`: acknowledged records are lost.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::power_loss::{Readmission, trusted_after_loss};
use crate::language::grammar::step::{DiskStep, Fault, LogDirFault, LogDirStep, Step};

pub const FLAW: Known = Known {
    name: "last-leader",
    source: "KIP-966",
    about: "If none of the in-sync replicas has shut down cleanly, there is no eligible leader replica, and the last \
        known leader is elected again. That broker may have lost the records in its page cache or in a failed \
        directory, even though another replica has every record.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &["acked-durable", "leader-completeness", "candidate-completeness", "end-offset-monotone"],
    evidence: Evidence::replayed_for_any_failure(elected_after_loss).explaining(OF_A_MISSING_RECORD),
    without: last_leader_written_back,
};

pub const DETAILS: Details = Details {
    consequence: "acknowledged records are lost",
    needs: "a power failure, or a failed log directory",
    clusters: "with eligible leader replicas, by default from 4.1",
    description: "With eligible leader replicas, a broker that did not shut down cleanly is no longer eligible. If \
        that applies to every replica, the controller elects the last leader. That broker may have lost its page cache \
        or a log directory, while another replica that was only killed has every record. Kafka counts this election as \
        unclean even with `unclean.leader.election.enable=false`, and stories mark it so.",
    source: "`ReplicationControlManager.handleBrokerShutdown` removes a broker from the ISR and the ELR after an \
        unclean shutdown. `PartitionChangeBuilder.canElectLastKnownLeader` then accepts the last leader without \
        comparing logs.",
    scenarios: &["quorum/both-replicas-stop-uncleanly"],
    prevention: "`flush.messages=1`, which does not help against a failed directory. More replicas make it less likely \
        that none is eligible.",
    test: "as for `page-cache`, and without the steps that damage a file or break a directory.",
    real_remark: None,
};

/// Changes the test case so that each broker flushes its page cache before a power loss, and no
/// file or log directory is damaged. Returns `None` if the cluster never uses eligible leader replicas.
fn last_leader_written_back(case: &Case) -> Option<Case> {
    if keeps_eligible(case) == Some(false) {
        return None;
    }
    let is_damage = |step: &Step| {
        matches!(
            step,
            Step::Disk(DiskStep { fault: Fault::Rot(_) | Fault::Lose(_), .. })
                | Step::LogDir(LogDirStep { fault: LogDirFault::Broken, .. })
        )
    };
    match without_steps(case, is_damage) {
        Some(intact) => written_back_by(&intact, false).or(Some(intact)),
        None => written_back_by(case, false),
    }
}

/// Searches the failing run for a last known leader that had lost records. Only the election has a mark.
fn elected_after_loss(run: &Run<'_>) -> Option<String> {
    run.world.marks.of(FLAW.name).next()?;
    trusted_after_loss(run, Readmission::LastKnownLeader)
}
