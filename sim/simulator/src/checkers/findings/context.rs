//! What the checker of a property can read, and how it reports.

use super::exception::ExceptionId;
use super::finding::{Finding, Findings};
use super::property::Property;
use super::wording::Draft;
use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::history::accounts::ledger::Ledger;
use kafka::time::Time;

/// The state that every property checker can read, and the list to which it adds the violations that it finds.
pub struct Context<'a> {
    /// The current virtual time.
    pub at: Time,
    /// The event that is being checked.
    pub event: EventId,
    /// All nodes of the cluster, including clients.
    pub nodes: &'a Nodes,
    /// The record of everything that producers sent, and of the results that their applications received.
    pub ledger: &'a Ledger,
    /// Whether each property is checked, indexed by `Property::number`.
    pub(crate) force: &'a [bool],
    /// What the checkers have reported so far for the current event.
    pub(crate) findings: &'a mut Findings,
}

impl<'a> Context<'a> {
    /// Returns the context of one event. The checks add their violations to `findings`.
    pub fn new(
        at: Time,
        event: EventId,
        nodes: &'a Nodes,
        ledger: &'a Ledger,
        force: &'a [bool],
        findings: &'a mut Findings,
    ) -> Context<'a> {
        Context { at, event, nodes, ledger, force, findings }
    }

    /// Returns whether a property is checked in this run.
    pub(crate) fn in_force(&self, property: &Property) -> bool {
        self.force[property.number]
    }

    /// Adds a violation that `report!` has worded, without its empty lines.
    #[cold]
    pub(crate) fn add(&mut self, property: &Property, draft: Draft<&Nodes>, mut report: Vec<String>) {
        report.retain(|line| !line.is_empty());
        let Draft { subject, listed_under, .. } = draft;
        let Context { at, event, .. } = *self;
        self.findings.violations.push(Finding {
            property: property.name,
            subject,
            listed_under,
            at,
            event,
            report,
        });
    }

    /// Called when a claim does not hold and the situation of an exception has occurred. Returns whether the exception
    /// applies, which it does only within its bounds, and counts it then. Otherwise the caller reports the violation.
    #[must_use]
    pub(crate) fn excuses(&mut self, exception: impl Into<ExceptionId>, is_within_bounds: bool) -> bool {
        if is_within_bounds {
            self.count(exception);
        }
        is_within_bounds
    }

    /// Counts an exception whose situation and bounds the caller has established.
    #[cold]
    pub(crate) fn count(&mut self, exception: impl Into<ExceptionId>) {
        let exception = exception.into();
        if self.force[exception.property] {
            self.findings.exceptions.push(exception);
        }
    }
}
