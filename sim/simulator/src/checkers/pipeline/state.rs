//! [`Checks`] owns the observed state, the accounts and the checkers of a run.

use super::checkers::Checkers;
use super::rebuilds::Rebuilds;
use super::share_groups::Shares;
use crate::base::spec::WorldSpec;
use crate::checkers::findings::{ExceptionId, Finding, Findings, Property};
use crate::checkers::from_scratch::full::Full;
use crate::checkers::from_scratch::incremental::Incremental;
use crate::checkers::judge::Judge;
use crate::checkers::properties::*;
use crate::checkers::violation::Violation;
use crate::history::accounts::consumed::Consumed;
use crate::history::accounts::external::clients::External;
use crate::history::accounts::external::traffic::Traffic;
use crate::history::accounts::last_event::LastEvent;
use crate::history::accounts::ledger::Ledger;
use crate::history::accounts::positions::Positions;
use crate::history::accounts::view::Accounts;
use crate::history::observation::clocks::Clocks;
use crate::history::observation::groups_seen::GroupsSeen;
use crate::history::observation::history::History;
use crate::history::observation::late_heartbeats::LateHeartbeats;
use crate::history::observation::quorum_seen::QuorumSeen;
use crate::history::observation::tap::Tap;
use kafka::ids::NodeId;
use std::sync::Arc;

/// All property checkers of a run, and the record of what producers sent.
#[derive(Clone, Default)]
pub struct Checks {
    pub on: bool,

    // The observation.
    /// The last observed state of every replica, and the committed log of every partition.
    pub history: History,
    pub groups: GroupsSeen,
    pub clocks: Clocks,
    pub(super) quorum: QuorumSeen,
    pub(super) late_heartbeats: LateHeartbeats,
    pub(crate) tap: Tap,

    // The accounts.
    /// The record of everything that producers sent, and of the results that their applications received.
    pub ledger: Ledger,
    /// Counts of the records, commits and exceptions that consumers have delivered to their applications.
    pub consumed: Consumed,
    pub(super) positions: Positions,
    pub external: Box<External>,
    pub(crate) last_event: LastEvent,

    // The properties.
    pub judge: Judge,
    pub(super) checkers: Checkers,
    pub(super) shares: Arc<Shares>,
    /// `None` if none of its properties is checked.
    pub(super) protocols: Option<Box<protocols::Protocols>>,
    pub(super) rebuilds: Rebuilds,
    pub(super) full: Option<Box<Full>>,
}

impl Checks {
    /// Creates the property checkers for a cluster. By default, a protocol invariant is checked only if no broker is
    /// older than the release that introduced it.
    ///
    /// `also_check` names further properties to check. Kafka need not guarantee these with this cluster's broker
    /// releases or client settings.
    pub fn new(spec: &WorldSpec, in_force: &[String]) -> Checks {
        let is_named = |property: &Property| in_force.iter().any(|name| name == property.name);
        let mut ledger = Ledger::new(spec);
        ledger.once_for_all = is_named(&exactly_once_append::INFO);
        ledger.order_for_all = is_named(&producer_order::INFO);
        let judge = Judge::new(spec, in_force);
        let protocols = protocols::Protocols::new(&judge.force);
        Checks {
            on: true,
            clocks: Clocks::new(spec.epoch_millis),
            ledger,
            judge,
            protocols,
            ..Checks::default()
        }
    }

    /// Creates a `Checks` that checks no property and only records what producers sent.
    pub fn none(spec: &WorldSpec) -> Checks {
        Checks { ledger: Ledger::new(spec), ..Checks::default() }
    }

    /// Stops checking properties. The results that applications receive for their `send()` calls are still recorded.
    pub fn stop(&mut self) {
        *self = Checks { ledger: std::mem::take(&mut self.ledger), ..Checks::default() };
    }

    /// For tests: from now on, also recomputes every property from scratch, and panics if the result differs from that
    /// of the incremental checker.
    pub fn compare_with_full(&mut self) {
        self.full = Some(Box::default());
    }

    /// Returns whether the named property is checked in this run.
    pub fn in_force(&self, property: &str) -> bool {
        self.judge.in_force(property)
    }

    /// Returns the violations so far, oldest first.
    pub fn violations(&self) -> &[Violation] {
        &self.judge.recorded.violations
    }

    /// Returns the same violations as data.
    pub fn findings(&self) -> &[Finding] {
        &self.judge.recorded.findings
    }

    /// Returns each exception that has prevented a violation, and how often it has.
    pub fn exceptions(&self) -> impl Iterator<Item = (ExceptionId, u64)> {
        self.judge.recorded.exceptions.iter().map(|(exception, count)| (*exception, *count))
    }

    /// Returns how often a KRaft controller has died, and how many quorum elections there were.
    pub fn quorum_figures(&self) -> (u64, u64) {
        self.quorum.figures()
    }

    /// Tells the checkers that a fault has made a node's wall clock jump or run at a different speed.
    pub fn clock_is_moved(&mut self, node: NodeId) {
        Arc::make_mut(&mut self.checkers.moved_clocks).insert(node);
        self.clocks.on_change(node);
    }

    /// Tells the checkers that a broker was killed before the flushes of its last step had finished. Its recovery
    /// points therefore do not say which records survive a power failure.
    pub(crate) fn flushes_are_undone(&mut self, node: NodeId) {
        self.history.forget_flushes(node);
        if let Some(full) = &mut self.full {
            full.mechanisms.forget_flushes(node);
        }
    }

    /// Adds what the checkers have reported for one event. Only the first violation of a property in a place is kept.
    pub fn record(&mut self, findings: Findings) {
        self.judge.recorded.add(findings);
    }

    /// Returns the observed state and the accounts, for the questions that need several of them.
    pub fn accounts(&self) -> Accounts<'_> {
        let Checks { history, groups, ledger, consumed, positions, external, .. } = self;
        Accounts { history, groups, ledger, consumed, positions, external }
    }

    /// Returns the accounts that the messages of external clients change.
    pub fn traffic(&mut self) -> Traffic<'_> {
        Traffic { external: &mut self.external, history: &mut self.history, ledger: &mut self.ledger }
    }

    pub(super) fn incremental(&self) -> Incremental<'_> {
        let Checks { history, quorum, ledger, last_event, judge, .. } = self;
        Incremental { history, quorum, ledger, last_event, judge }
    }
}
