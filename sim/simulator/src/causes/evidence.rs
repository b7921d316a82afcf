//! The evidence that a failing run must contain before a known flaw is reported as its cause.
//!
//! The change that prevents a flaw can prevent unrelated failures too, so the flaw must also have occurred in the
//! failing run. Evidence must show every precondition of its flaw, for the partition and the record that failed.
//! Otherwise a bug in Trial could pass as a known flaw of Kafka.
//!
//! The best evidence is a mark of the node that performs the flaw ([`kafka::flaw`]), because the failing run already
//! has it. A flaw that no node can see is read from the checkers' history if possible. Otherwise the run is repeated
//! under observation ([`super::replay`]).

use super::replay::Run;
use crate::base::nodes::Nodes;
use crate::checkers::findings::Finding;
use crate::history::marks::Mark;
use crate::simulation::World;
use kafka::rules::Subject;

/// What shows that a known flaw has occurred in a failing run.
#[derive(Copy, Clone)]
pub struct Evidence {
    source: Source,
    /// Whether the flaw may be named only for a run that has this evidence.
    pub(super) is_required: bool,
    /// The properties whose violation the evidence explains regardless of timing, because it concerns the same record,
    /// offset or log. Such a cause needs no reruns that reproduce the violation.
    pub(super) explains: &'static [&'static str],
    /// The unrelated changes that can hide the flaw with every seed. A flaw that the run shows is tried first.
    pub(super) hidden_by: Option<Changes>,
}

#[derive(Copy, Clone)]
enum Source {
    Switch,
    Mark { parts: &'static [Part], sentence: &'static str, condition: Condition },
    History(fn(&World, &Finding) -> Option<String>),
    Replay(fn(&Run<'_>, &Finding) -> Option<String>),
    ReplayForAnyFailure(fn(&Run<'_>) -> Option<String>),
}

/// Returns whether a mark has led to a violation. It gets the state of the run at that violation.
type Condition = fn(&Mark, &Finding, &World) -> bool;

/// How a failing run shows a known flaw.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shown {
    /// What has happened, for the user.
    pub sentence: String,
    /// The latest mark that matches the violation, if the evidence is a mark.
    pub mark: Option<Mark>,
}

/// A set of changes to Kafka's behaviour.
#[derive(Copy, Clone)]
pub enum Changes {
    /// All changes of later releases, and the prevention of any other flaw.
    Any,
    /// The changes of later releases to these components, and the prevention of any other flaw.
    Of(&'static [Subject]),
}

/// Something in which a mark and a violation must agree. A part of the subject counts only if both have it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Part {
    /// The partition.
    Partition,
    /// The partition under which the violation is listed. For a committed offset, that is the log which stores it.
    Log,
    /// The topic, which must not have been deleted since the mark. A new topic of the same name has other logs.
    Topic,
    /// The offsets, which must overlap.
    Offsets,
    /// The group. The violation must have one.
    Group,
    /// The `transactional.id`.
    TransactionalId,
    /// The node that made the mark.
    Node,
    /// The event, for a flaw whose violation is detected in the step that performs it.
    Event,
    /// The violated property, which must be one that the flaw usually violates.
    Property,
}

impl Evidence {
    /// The evidence of a flaw that a rule switches off. If the runs with and without the flaw differ, the flaw has
    /// occurred. [`super::confirm`] finds the point at which they first differ.
    pub(super) const SWITCH: Evidence = Evidence::of(Source::Switch).optional();

    const fn of(source: Source) -> Evidence {
        Evidence { source, is_required: true, explains: &[], hidden_by: None }
    }

    /// Requires a mark with the flaw's name that precedes the violation, and agrees with it in `parts`.
    ///
    /// `sentence` describes the mark. It may have `{millis}`, `{node}`, and these parts of the mark's subject:
    /// `{partition}`, `{offset}`, `{last_offset}`, `{broker}`, `{group}`, `{member}`, `{producer}` and
    /// `{transactional_id}`.
    pub(super) const fn marked(parts: &'static [Part], sentence: &'static str) -> Evidence {
        Evidence::of(Source::Mark { parts, sentence, condition: |_, _, _| true })
    }

    /// Adds the preconditions of a marked flaw that the marking node cannot know.
    pub(super) const fn only_if(self, condition: Condition) -> Evidence {
        let Source::Mark { parts, sentence, .. } = self.source else { panic!("only a mark has a condition") };
        Evidence { source: Source::Mark { parts, sentence, condition }, ..self }
    }

    /// Requires that `find` returns a sentence for the violation, and for the state of the run at that time.
    pub(super) const fn in_history(find: fn(&World, &Finding) -> Option<String>) -> Evidence {
        Evidence::of(Source::History(find))
    }

    /// Requires that `find`, which repeats the run, returns a sentence for the run's violation.
    pub(super) const fn replayed(find: fn(&Run<'_>, &Finding) -> Option<String>) -> Evidence {
        Evidence::of(Source::Replay(find))
    }

    /// Requires that `find` returns a sentence. The failure need not be a violation, and may be an allowed loss.
    pub(super) const fn replayed_for_any_failure(find: fn(&Run<'_>) -> Option<String>) -> Evidence {
        Evidence::of(Source::ReplayForAnyFailure(find))
    }

    /// Sets [`Evidence::explains`].
    pub(super) const fn explaining(self, properties: &'static [&'static str]) -> Evidence {
        Evidence { explains: properties, ..self }
    }

    /// Sets [`Evidence::hidden_by`].
    pub(super) const fn hidden_by(self, changes: Changes) -> Evidence {
        Evidence { hidden_by: Some(changes), ..self }
    }

    /// Lets a run without this evidence be tested as with [`Evidence::SWITCH`], if a rule prevents the flaw in it.
    pub(super) const fn optional(self) -> Evidence {
        Evidence { is_required: false, ..self }
    }

    pub(super) fn is_mark(&self) -> bool {
        matches!(self.source, Source::Mark { .. })
    }

    /// Returns whether finding this evidence takes a rerun.
    pub(super) fn is_replayed(&self) -> bool {
        matches!(self.source, Source::Replay(_) | Source::ReplayForAnyFailure(_))
    }

    /// Searches a failing run for this evidence of `flaw`, which usually `violates` these properties.
    pub(super) fn find(&self, flaw: &str, violates: &[&str], run: &Run<'_>) -> Option<Shown> {
        let sentence = match self.source {
            Source::Switch => None,
            Source::Mark { parts, sentence, condition } => {
                let violation = run.violation?;
                let world = run.at_violation()?;
                let is_match = |mark: &&Mark| {
                    mark.event <= violation.event
                        && parts.iter().all(|part| part.agrees(mark, violation, violates, &world))
                        && condition(mark, violation, &world)
                };
                let mark = world.marks.of(flaw).filter(is_match).max_by_key(|mark| mark.event)?;
                return Some(Shown {
                    sentence: describe(mark, sentence, &world.nodes),
                    mark: Some(mark.clone()),
                });
            }
            Source::History(find) => find(&*run.at_violation()?, run.violation?),
            Source::Replay(find) => find(run, run.violation?),
            Source::ReplayForAnyFailure(find) => find(run),
        };
        Some(Shown { sentence: sentence?, mark: None })
    }
}

impl Part {
    fn agrees(self, mark: &Mark, violation: &Finding, violates: &[&str], world: &World) -> bool {
        fn agree<T: PartialEq>(one: &Option<T>, other: &Option<T>) -> bool {
            one.is_none() || other.is_none() || one == other
        }
        let marked = &mark.subject;
        let violated = &violation.subject;
        match self {
            Part::Partition => agree(&marked.partition, &violated.partition),
            Part::Log => marked.partition == Some(violation.partition()),
            Part::Topic => {
                let new_topic =
                    marked.partition.and_then(|partition| world.checks.history.deleted.get(partition));
                new_topic.is_none_or(|topic| topic.since <= mark.at)
            }
            Part::Offsets => match (&marked.offsets, &violated.offsets) {
                (Some(one), Some(other)) => one.start() <= other.end() && other.start() <= one.end(),
                _ => true,
            },
            Part::Group => marked.group == violated.group,
            Part::TransactionalId => agree(&marked.transactional_id, &violated.transactional_id),
            Part::Node => agree(&Some(mark.node), &violated.node),
            Part::Event => mark.event == violation.event,
            Part::Property => violates.contains(&violation.property),
        }
    }
}

/// Returns `sentence` with the values of a mark in place of the names in braces.
fn describe(mark: &Mark, sentence: &str, nodes: &Nodes) -> String {
    let subject = &mark.subject;
    let value_of = |name: &str| match name {
        "millis" => Some(mark.at.millis().to_string()),
        "node" => Some(nodes.name(mark.node).to_owned()),
        "partition" => subject.partition.map(|partition| partition.to_string()),
        "offset" => subject.offset().map(|offset| offset.to_string()),
        "last_offset" => subject.offsets.as_ref().map(|offsets| offsets.end().to_string()),
        "broker" => subject.broker.map(|broker| broker.to_string()),
        "group" => subject.group.as_deref().map(str::to_owned),
        "member" => subject.member.as_deref().map(str::to_owned),
        "producer" => subject.producer.map(|producer| producer.to_string()),
        "transactional_id" => subject.transactional_id.as_deref().map(str::to_owned),
        _ => None,
    };
    let mut text = String::new();
    let mut rest = sentence;
    while let Some((before, after)) = rest.split_once('{') {
        let (name, after) = after.split_once('}').expect("each brace of the sentence is closed");
        text += before;
        text += &value_of(name).expect("a mark has each part that its sentence names");
        rest = after;
    }
    text + rest
}
