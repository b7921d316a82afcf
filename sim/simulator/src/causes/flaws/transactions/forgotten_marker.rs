//! The known flaw `forgotten-marker`: the last stable offset of a restarted broker is too high, and later decreases.

use crate::causes::flaws::prelude::*;
use crate::language::grammar::step::Step;

pub const FLAW: Known = Known {
    name: "forgotten-marker",
    source: "KIP-98",
    about: "A restarted broker does not know which markers are above its high watermark, so its last stable offset \
        passes their transactions. That offset decreases if the log then moves to another directory.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["stable-offset-monotone"],
    evidence: Evidence::marked(
        &[Part::Partition],
        "At {millis} ms {node} replaced its log by a copy that knew of a marker above the high watermark.",
    )
    .explaining(&["stable-offset-monotone"]),
    without: without_moves,
};

pub const DETAILS: Details = Details {
    consequence: "the last stable offset decreases",
    needs: "a restart while a marker is not committed, and a move between log directories",
    clusters: "all",
    description: "A producer snapshot lists the open transactions, but not those whose marker is still above the high \
        watermark. After a restart, `read_committed` consumers get their records early. A future log is built from the \
        batches, so it holds the last stable offset back again when it replaces the current log.",
    source: "`ProducerStateManager.loadFromSnapshot` does not fill `unreplicatedTxns`.",
    scenarios: &["transactions/restart-forgets-unreplicated-marker"],
    prevention: "move a log only while its ISR is complete.",
    test: "the plan without its moves between log directories. In the failing run, a future log must have had a lower \
        last stable offset than the log that it replaced, with the same open transactions.",
    real_remark: None,
};

fn without_moves(case: &Case) -> Option<Case> {
    without_steps(case, |step| matches!(step, Step::MoveReplica(_)))
}
