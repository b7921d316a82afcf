//! The known flaw `transaction-clock`: a transaction stays open longer.
//!
//! No node can mark it. The coordinator has no other clock with which to compare its own.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::transactions::{coordinator_of, hanging};
use crate::language::grammar::step::Step;
use kafka::time::Micros;

pub const FLAW: Known = Known {
    name: "transaction-clock",
    source: "KIP-98",
    about: "Transaction timeouts are measured with wall clocks. If the coordinator's clock is behind the clock that \
        recorded the start of the transaction, the abort comes that much later, and read_committed consumers wait.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["stable-offset-arrives"],
    evidence: Evidence::in_history(clock_behind).explaining(&["stable-offset-arrives"]),
    without: |case| without_steps(with_transactions(case)?, |step| matches!(step, Step::StepClock(_))),
};

pub const DETAILS: Details = Details {
    consequence: "a transaction stays open longer",
    needs: "a clock that is set back",
    clusters: "from 0.11",
    description: "The timeout of a transaction is measured by wall clocks. If the coordinator's clock is behind the \
        clock that recorded the transaction's start, an abandoned transaction is aborted that much later. Consumers \
        with `read_committed` wait until then.",
    source: "`TransactionStateManager.timedOutTransactions` compares `txnStartTimestamp + txnTimeoutMs` with \
        `time.milliseconds()`.",
    scenarios: &["transactions/coordinator-clock-set-back"],
    prevention: "keep the clocks of brokers synchronized.",
    test: "the plan without its `step_clock` steps. A transaction must still be open at the end of the run.",
    real_remark: None,
};

/// The longest default of `transaction.abort.timed.out.transaction.cleanup.interval.ms` in any release.
const CLEANUP_INTERVAL: Micros = Micros::from_millis(60_000);

/// Searches the failing run for a hanging transaction that has timed out, but that its coordinator takes to be younger.
fn clock_behind(world: &World, violation: &Finding) -> Option<String> {
    hanging(world, violation).find_map(|transaction| {
        let (coordinator, state) = coordinator_of(world, transaction)?;
        let first_batch = world.checks.history.get(transaction.partition)?.committed_with(transaction.first)?;
        let age = world.now().since(first_batch.at).millis() as i64;
        let measured = world.wall_clock(coordinator).0 - state.start.0;
        let is_overdue = age > state.timeout.millis() as i64;
        let is_noticed = measured > (state.timeout + CLEANUP_INTERVAL).millis() as i64;
        (is_overdue && measured < age && !is_noticed).then(|| {
            format!(
                "The transaction at offset {first} of {partition} is {age} ms old. By the clock of its coordinator, \
                 {broker}, its age is {measured} ms.",
                first = transaction.first,
                partition = transaction.partition,
                broker = world.nodes.name(coordinator)
            )
        })
    })
}
