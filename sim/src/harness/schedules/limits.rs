//! The random faults that a run must do without, because a correct service could not pass with them.
//!
//! An option that judges time leaves out only the faults after which a client with default timeouts could exceed it.

use super::candidate::{Candidate, Setback, Use};
use super::chaos::{Chaos, Optional};
use super::steps::duration;
use crate::harness::plan::{RemarkKind, ServicePlan};
use crate::harness::run_history::coverage::{Length, Limit, Target};
use crate::host::Clock;
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::language::grammar::step::Step;

/// The shortest feed after which a run may go on for minutes.
const SHORTEST_PATIENT_FEED: Micros = Micros(30_000_000);

/// A fault after which a correct service may need longer than usual to go on.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Burden {
    Quota,
    /// Two faults at once.
    Pair,
    /// A fault that outlasts the clients' timeouts, while the feed goes on.
    Outage,
    /// A fault that outlasts the feed.
    Last,
    NewPartition,
}

impl Burden {
    /// Returns how long a correct service may wait after the fault has ended.
    fn aftermath(self) -> Micros {
        match self {
            // The quota is chosen so that no throttle time is longer.
            Burden::Quota => Micros(30_000_000),
            // A group may wait for `session.timeout.ms`, and must then rebalance.
            Burden::Pair | Burden::Outage | Burden::Last => Micros(60_000_000),
            // A consumer notices a partition after `metadata.max.age.ms`.
            Burden::NewPartition => Micros(360_000_000),
        }
    }
}

#[derive(Clone)]
pub(super) struct Limits {
    clock: Clock,
    has_short_feed: bool,
    catch_up: Option<Micros>,
    longest_delay: Option<Micros>,
    wants_new_partitions: bool,
}

impl Limits {
    pub fn new(service: &ServicePlan, chaos: &Chaos, clock: Clock) -> Limits {
        let strictness = &service.strictness;
        let judges_delay = strictness.remarks.contains(&RemarkKind::Delay);
        Limits {
            clock,
            has_short_feed: service.span < SHORTEST_PATIENT_FEED,
            catch_up: service.has_deadline.then_some(service.catch_up),
            longest_delay: judges_delay.then_some(strictness.longest_delay),
            wants_new_partitions: chaos.with.contains(&Optional::AddPartitions),
        }
    }

    /// Returns the limit that excludes a fault which itself lasts for `span`, if one does.
    pub fn excluding(&self, burden: Burden, span: Micros) -> Option<Limit> {
        if burden == Burden::NewPartition && self.wants_new_partitions {
            return None;
        }
        // Minutes after the feed cost almost nothing only in virtual time.
        if self.clock == Clock::Real && matches!(burden, Burden::Last | Burden::NewPartition) {
            return Some(Limit::RealTime);
        }
        if self.has_short_feed {
            return Some(Limit::ShortFeed(SHORTEST_PATIENT_FEED));
        }
        if let Some(catch_up) = self.catch_up.filter(|time| *time < burden.aftermath()) {
            return Some(Limit::CatchUp(catch_up));
        }
        self.longest_delay.filter(|time| *time < span + burden.aftermath()).map(Limit::Delay)
    }

    pub fn allow(&self, burden: Burden) -> bool {
        self.excluding(burden, Micros::ZERO).is_none()
    }

    /// Returns the limit that excludes a candidate, if one does.
    pub fn excluding_candidate(&self, candidate: &Candidate) -> Option<Limit> {
        let adds_partition = candidate.steps.iter().any(|step| matches!(step, Step::AddPartitions(_)));
        let holds_rebalance =
            matches!(candidate.cell.target(), Some(Target::Api(ApiKey::JoinGroup | ApiKey::SyncGroup)));
        let burden = match candidate.usage {
            usage if usage.is_last() => Burden::Last,
            Use::Setback(Setback::Throttling) => Burden::Quota,
            Use::Setback(_) | Use::Accompanies(_) => Burden::Pair,
            // A member whose request is lost joins again, and its group may then wait for the first attempt's session.
            Use::Interrupts if holds_rebalance => Burden::Pair,
            _ if candidate.cell.length == Length::BeyondTimeouts => Burden::Outage,
            _ if adds_partition => Burden::NewPartition,
            _ => return None,
        };
        self.excluding(burden, duration(&candidate.steps))
    }
}
