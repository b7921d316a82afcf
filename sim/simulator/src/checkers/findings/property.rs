//! The description of a property.

use super::exception::Exceptions;
use super::index::PropertyIndex;
use kafka::era::Release;
use kafka::rules::Subject as Part;

/// The kind of a property: a guarantee to users, a protocol invariant, or a liveness condition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PropertyKind {
    /// A guarantee to users, checked in every release.
    Promise,
    /// A protocol invariant, checked from the release that introduced it.
    Mechanism,
    /// A liveness condition, checked at the end of the run if the scenario enables it.
    Liveness,
}

/// What a violation of a property can do to the records of an application. The harness does not blame a service for
/// what such a violation explains.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PropertyClass {
    /// A consumer may not have received the record at the violation's offset, or has received it wrongly.
    Reads,
    /// The log has a batch that it should not have, or has it out of order.
    Writes,
    /// A coordinator may have wrong committed offsets, or wrong outcomes of transactions.
    CoordinatorState,
    /// The violation alone changes no record. A loss that follows from it is found by the audit of the records.
    Cluster,
}

/// The description of a property that the simulator checks: its name, what it guarantees, the exceptions to it, and the
/// Kafka releases to which it applies.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Property {
    /// The property's index in `PROPERTIES`.
    pub number: usize,
    /// The property's name in scenario files and in the story.
    pub name: &'static str,
    /// One sentence that states the property.
    pub claim: &'static str,
    /// A headline that describes a violation of the property.
    pub broken: &'static str,
    /// The property's name in the TLA+ specifications or the Jepsen reports.
    pub also_called: &'static str,
    /// Whether the property is a guarantee to users, a protocol invariant or a liveness condition.
    pub kind: PropertyKind,
    /// What a violation can do to the records of an application.
    pub class: PropertyClass,
    /// The first release in which the property is checked by default.
    pub since: Release,
    /// The KIP or KAFKA issue that introduced the guarantee that this property checks.
    pub source: &'static str,
    /// The releases, settings and kinds of process to which the claim is limited, as sentences. Empty if there is no
    /// limit. A limit never depends on what happens in a run.
    pub scope: &'static str,
    /// The situations of a run in which the claim does not hold although Kafka behaves correctly.
    pub exceptions: Exceptions,
    /// The part of Kafka whose processes the property judges by their own state, if it does. A violation then shows a
    /// mistake of that part, whatever has happened elsewhere.
    pub judges: Option<Part>,
}

/// The constructors fill in what follows from the kind of a property, and leave its texts empty. The class is
/// `Cluster` unless the property states another.
impl Property {
    pub(crate) const fn promise(index: PropertyIndex) -> Property {
        Property { kind: PropertyKind::Promise, ..Property::mechanism(index, Release::FIRST) }
    }

    pub(crate) const fn liveness(index: PropertyIndex) -> Property {
        Property { kind: PropertyKind::Liveness, ..Property::mechanism(index, Release::NEXT) }
    }

    /// Returns a mechanism that says what a server must answer.
    pub(crate) const fn contract(index: PropertyIndex, judges: Part) -> Property {
        Property { judges: Some(judges), ..Property::mechanism(index, Release::new(3, 9, 0)) }
    }

    /// Returns a mechanism that follows the steps of a process. It is checked only on request.
    pub(crate) const fn protocol(index: PropertyIndex, judges: Part) -> Property {
        Property { judges: Some(judges), ..Property::mechanism(index, Release::NEXT) }
    }

    pub(crate) const fn mechanism(index: PropertyIndex, since: Release) -> Property {
        Property {
            number: index as usize,
            name: "",
            claim: "",
            broken: "",
            also_called: "",
            kind: PropertyKind::Mechanism,
            class: PropertyClass::Cluster,
            since,
            source: "",
            scope: "",
            exceptions: Exceptions::NONE,
            judges: None,
        }
    }
}
