//! Checks that the events which can start a known flaw were right.
//!
//! A flaw often begins with an error, an election, a truncation or an eviction. If Kafka would not have done that, the
//! run still shows the flaw, but the cause is a bug of Trial. So no known flaw is named after a [`WrongTrigger`].
//!
//! The failing run is repeated with the properties that judge these events ([`protocols::OF_TRIGGERS`]). A violation of
//! one of them, of another protocol or of a contract is a wrong trigger. This applies from Kafka 3.9 on.

use super::case::Case;
use super::flaws::KNOWN;
use super::scope::Scope;
use crate::checkers::PROPERTIES;
use crate::checkers::findings::Finding;
use crate::checkers::properties::produce_conditions;
use crate::checkers::properties::protocols::servers::{broker_registrations, replication_steps};
use crate::checkers::properties::protocols::{
    self, justified_responses, producer_sequences, rebalance_protocol,
};
use crate::runner::Budget;
use crate::simulation::World;
use kafka::ids::TopicPartition;
use kafka::rules::Subject;
use kafka::time::Time;
use std::cell::OnceCell;

/// The protocols that assume no consistent logs and metadata, and so still apply after a flaw has damaged those.
const WITH_ANY_STATE: [&str; 5] = [
    justified_responses::INFO.name,
    producer_sequences::INFO.name,
    rebalance_protocol::INFO.name,
    broker_registrations::INFO.name,
    replication_steps::INFO.name,
];

/// Returns the part of Kafka that has acted wrongly, if a property judges a process by that process's own state.
fn part_at_fault(finding: &Finding) -> Option<Subject> {
    let Finding { property, subject, .. } = finding;
    if *property == justified_responses::INFO.name {
        return Some(match subject {
            _ if subject.group.is_some() => Subject::Coordinators,
            _ if subject.transactional_id.is_some() => Subject::Transactions,
            _ if subject.producer.is_some() => Subject::Producing,
            _ => Subject::Answering,
        });
    }
    PROPERTIES.iter().find(|info| info.name == *property)?.judges
}

/// Returns whether a node has performed a known flaw in the very event of a violation that this flaw causes. Kafka
/// would then have acted in the same way.
fn is_known_flaw(finding: &Finding, world: &World) -> bool {
    let mut flaws = KNOWN.iter().filter(|known| known.violates.contains(&finding.property));
    flaws.any(|known| world.marks.of(known.name).any(|mark| mark.event == finding.event))
}

/// An event that can start a known flaw, and for which Kafka would have had no reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WrongTrigger {
    /// The part of Kafka that has acted wrongly.
    part: Subject,
    /// The violation that shows the event.
    pub finding: Finding,
}

impl WrongTrigger {
    /// Returns whether the event can have led to a later failure with this name, in this partition.
    pub fn can_lead_to(&self, failure: &str, partition: Option<TopicPartition>) -> bool {
        let scope = Scope::of(failure);
        // Clients and coordinators carry an effect from one partition to another. Replicas do not.
        let is_elsewhere =
            self.finding.subject.partition.zip(partition).is_some_and(|(own, failed)| own != failed);
        scope.depends_on(self.part) && !(scope == Scope::Replication && is_elsewhere)
    }
}

/// The wrong triggers of a failing run. The run is repeated when they are first needed.
pub struct WrongTriggers<'a> {
    case: &'a Case,
    /// The time of the latest failure that will be asked about.
    until: Time,
    budget: Budget,
    found: OnceCell<Vec<WrongTrigger>>,
}

impl<'a> WrongTriggers<'a> {
    pub fn new(case: &'a Case, until: Time, budget: Budget) -> WrongTriggers<'a> {
        WrongTriggers { case, until, budget, found: OnceCell::new() }
    }

    /// Returns whether a failure at this time may be asked about.
    pub(super) fn reaches(&self, at: Time) -> bool {
        at <= self.until
    }

    /// Returns the first wrong trigger that can have led to a failure. `first` has the time and the partition of its
    /// first violation, if it is the failure of a property.
    pub fn before(&self, failure: &str, first: Option<(Time, TopicPartition)>) -> Option<&WrongTrigger> {
        let failed_at = first.map_or(Time::NEVER, |(at, _)| at);
        let partition = first.map(|(_, partition)| partition);
        let mut found = self.found.get_or_init(|| self.find()).iter();
        let wrong =
            found.find(|wrong| wrong.finding.at <= failed_at && wrong.can_lead_to(failure, partition))?;
        tracing::debug!("no known flaw can be the cause of {failure}: {}", wrong.finding.report.join(" "));
        Some(wrong)
    }

    /// Returns the wrong triggers, oldest first.
    fn find(&self) -> Vec<WrongTrigger> {
        let mut case = self.case.clone();
        case.plan.also_check.extend(protocols::OF_TRIGGERS.map(|info| info.name.to_owned()));
        let mut wrong = Vec::new();
        let mut read = 0;
        let mut is_damaged = false;
        case.watched(self.budget, &mut |world: &World| {
            // The contracts are checked as long as no broker is older than 3.9.
            if world.now() > self.until || !world.checks.in_force(produce_conditions::INFO.name) {
                return false;
            }
            for finding in &world.checks.findings()[read..] {
                match part_at_fault(finding) {
                    Some(_) if is_known_flaw(finding, world) => {}
                    Some(part) if !is_damaged || WITH_ANY_STATE.contains(&finding.property) => {
                        wrong.push(WrongTrigger { part, finding: finding.clone() })
                    }
                    _ => is_damaged = true,
                }
                read += 1;
            }
            true
        });
        wrong
    }
}
