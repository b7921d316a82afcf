//! The known flaw `page-cache`: acknowledged records are lost.
//!
//! No node can mark it. Neither the broker nor the controller knows that a power failure has removed records.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::power_loss::{Readmission, trusted_after_loss};

pub const FLAW: Known = Known {
    name: "page-cache",
    source: "KIP-966",
    about: "A record is acknowledged when it is in the page caches of the ISR. A replica that loses its page cache \
        stays in the ISR, and may be elected without the record.",
    end: End::In(Release::new(4, 1, 0)),
    subject: Subject::Committing,
    violates: &[
        "acked-durable",
        "leader-completeness",
        "candidate-completeness",
        "end-offset-monotone",
        "no-silent-gap",
    ],
    evidence: Evidence::replayed_for_any_failure(|run| trusted_after_loss(run, Readmission::StayedInIsr))
        .explaining(OF_A_MISSING_RECORD),
    without: written_back,
};

pub const DETAILS: Details = Details {
    consequence: "acknowledged records are lost",
    needs: "a power failure",
    clusters: "up to 4.0",
    description: "A record is acknowledged when it is in the page caches of the ISR. The last member of the ISR stays \
        in it when its machine loses power. It is elected again without its unflushed records, and the other replicas \
        truncate their copies.",
    source: "`UnifiedLog.append` flushes only after `flush.messages` records. \
        `ZkReplicaStateMachine.doRemoveReplicasFromIsr` leaves an ISR of one member unchanged. KIP-966 describes the \
        flaw as \"last replica standing\".",
    scenarios: &["election/last-replica-standing"],
    prevention: "eligible leader replicas, on by default in new clusters from 4.1 (but see `last-leader`), or \
        `flush.messages=1`.",
    test: "brokers write back their page cache before they lose power. A replica must have lost a committed record in \
        the run, or reused the offset of a lost record in the same leader epoch. If the loss is allowed \
        (`power-loss`), another replica must still have had that record.",
    real_remark: None,
};

/// Changes the test case to prevent the known Kafka bug `page-cache`. Each broker flushes its page cache just before
/// its machine loses power. The run stays the same up to that point.
///
/// The flush also hides other bugs that depend on the loss of unflushed records. An example is a log recovery that
/// accepts a partial record. The flush does not hide a bug that truncates an intact log.
fn written_back(case: &Case) -> Option<Case> {
    if keeps_eligible(case) == Some(true) { None } else { written_back_by(case, false) }
}
