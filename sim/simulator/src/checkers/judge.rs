//! Knows which properties a run checks, and keeps the violations that their checkers report.

use super::findings::{Context, ExceptionId, Finding, Findings, Property};
use super::properties::exactly_once_append;
use super::properties::list::PROPERTIES;
use super::violation::Violation;
use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::base::spec::{NodeKind, NodeSpec, WorldSpec};
use crate::history::accounts::ledger::Ledger;
use kafka::collections::{SortedMap, SortedSet};
use kafka::era::{Era, Release};
use kafka::ids::{Offset, TopicPartition};
use kafka::time::Time;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The time, the event and the state of the nodes at which properties are checked.
#[derive(Copy, Clone)]
pub(crate) struct Moment<'a> {
    pub at: Time,
    pub event: EventId,
    pub nodes: &'a Nodes,
}

impl<'a> Moment<'a> {
    /// Returns the present moment, in `event`.
    pub fn of(event: EventId, nodes: &'a Nodes) -> Moment<'a> {
        Moment { at: nodes.now, event, nodes }
    }
}

/// The properties that a run checks, and their violations.
#[derive(Clone)]
pub struct Judge {
    /// Whether each property is checked, indexed by [`Property::number`].
    pub force: Arc<[bool]>,
    /// The properties that are not checked because only some of the releases in the run guarantee them.
    pub(crate) release_dependent: Arc<BTreeSet<&'static str>>,
    /// What the checkers have reported since the last call of [`Judge::record`].
    pub(crate) reported: Findings,
    pub(crate) recorded: Recorded,
}

/// The first violation of each property in each place, and the use of exceptions.
#[derive(Clone, Default)]
pub(crate) struct Recorded {
    pub places: Arc<SortedSet<(&'static str, TopicPartition, Offset)>>,
    pub findings: Arc<Vec<Finding>>,
    /// The entries of `findings`, as reports show them.
    pub violations: Arc<Vec<Violation>>,
    /// How often each exception has prevented a violation.
    pub exceptions: SortedMap<ExceptionId, u64>,
}

impl Default for Judge {
    fn default() -> Judge {
        Judge::of(vec![true; PROPERTIES.len()].into())
    }
}

impl Judge {
    /// Checks the properties that all brokers of a cluster guarantee, and those that `also_check` names.
    pub(crate) fn new(spec: &WorldSpec, in_force: &[String]) -> Judge {
        Judge::of(Judge::checked_in(spec, in_force))
    }

    fn of(force: Arc<[bool]>) -> Judge {
        Judge {
            force,
            release_dependent: Arc::default(),
            reported: Findings::default(),
            recorded: Recorded::default(),
        }
    }

    /// Returns whether each property is checked in a cluster, indexed by [`Property::number`].
    fn checked_in(spec: &WorldSpec, in_force: &[String]) -> Arc<[bool]> {
        let eras: Vec<&Era> =
            spec.nodes.iter().filter(|node| node.kind.is_broker()).map(|node| &node.era).collect();
        let is_idempotent =
            |node: &NodeSpec| matches!(&node.kind, NodeKind::Producer(config) if config.idempotence);
        let once = spec.nodes.iter().any(is_idempotent);
        let force = PROPERTIES.iter().map(|info| {
            in_force.iter().any(|name| name == info.name)
                || (once && info.name == exactly_once_append::INFO.name)
                || eras.iter().all(|era| era.release.is_in(&[(info.since, Release::NEXT)]))
        });
        force.collect()
    }

    /// Stops checking the protocol invariants that are newer than a broker in `spec`, after a downgrade. An upgrade
    /// adds none, because the logs still have what the earlier release wrote.
    pub(crate) fn keep_only_those_of(&mut self, spec: &WorldSpec, in_force: &[String]) {
        let before = std::mem::take(&mut self.force);
        let allowed = Judge::checked_in(spec, in_force);
        self.force = before.iter().zip(allowed.iter()).map(|(before, allowed)| *before && *allowed).collect();
        let newest =
            spec.nodes.iter().filter(|node| node.kind.is_broker()).map(|node| node.era.release).max();
        let is_guaranteed =
            |info: &Property| newest.is_some_and(|release| release.is_in(&[(info.since, Release::NEXT)]));
        let unchecked = PROPERTIES
            .iter()
            .filter(|info| !self.force[info.number] && (before[info.number] || is_guaranteed(info)));
        Arc::make_mut(&mut self.release_dependent).extend(unchecked.map(|info| info.name));
    }

    /// Checks a property from now on.
    pub(crate) fn enforce(&mut self, property: &Property) {
        if !self.force[property.number] {
            Arc::make_mut(&mut self.force)[property.number] = true;
        }
    }

    /// Returns whether the named property is checked in this run.
    pub(crate) fn in_force(&self, property: &str) -> bool {
        PROPERTIES.iter().any(|info| info.name == property && self.force[info.number])
    }

    /// Returns the context through which checkers report. Their reports count after the next [`Judge::record`].
    #[inline]
    pub(crate) fn context<'a>(&'a mut self, moment: Moment<'a>, ledger: &'a Ledger) -> Context<'a> {
        Context::new(moment.at, moment.event, moment.nodes, ledger, &self.force, &mut self.reported)
    }

    /// Records what the checkers have reported.
    #[inline]
    pub(crate) fn record(&mut self) {
        if !self.reported.is_empty() {
            self.recorded.add(std::mem::take(&mut self.reported));
        }
    }
}

impl Recorded {
    /// Adds what the checkers have reported for one event. Only the first violation of a property in a place is kept.
    pub fn add(&mut self, findings: Findings) {
        for exception in findings.exceptions {
            *self.exceptions.entry(exception).or_default() += 1;
        }
        for finding in findings.violations {
            let (partition, offset) = finding.place();
            if Arc::make_mut(&mut self.places).insert((finding.property, partition, offset)) {
                Arc::make_mut(&mut self.violations).push(finding.to_violation());
                Arc::make_mut(&mut self.findings).push(finding);
            }
        }
    }
}
