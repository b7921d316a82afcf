//! Finds the event that decided a failure, from the story of the run alone. `trial why` prints it first, and the page
//! of the run opens at it.
//!
//! | failure | deciding event |
//! |---|---|
//! | a loss that the settings allow | the election of a leader without the record, or the power failure that destroyed it |
//! | the violation of a safety property | the event after which a property was first violated for that record |
//! | a group that makes no progress | the last eviction of a member |
//! | damage, or an unmet step with damage | the first failed call or halt, or else the start of the wait |
//!
//! Other failures of liveness have no such event, because they consist of something that does not happen. Nor has a
//! violation that shows only in the checks at the end of the run.
//!
//! Once the cause is known to be in Kafka, the flaw's mark or the rule's decision takes the place of that event.

use super::failing_run::{is_removal, is_routine, lines};
use super::failure::Failure;
use super::harm::Harm;
use super::related::is_elsewhere;
use crate::checkers::Violation;
use crate::history::marks::Mark;
use crate::history::observation::committed_log::Drop;
use crate::language::grammar::file::DeclaredLoss;
use crate::runner::RunResult;
use crate::story::Zoom;
use crate::story::entry::Line;
use crate::story::kept::Kept;
use kafka::collections::Collect;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::note::Decided;
use kafka::note::value::Value;
use kafka::time::Micros;
use std::collections::BTreeSet;

/// The liveness properties that the eviction of a group's member can violate.
pub(super) const OF_GROUP_PROGRESS: [&str; 3] = ["group-converges", "consumer-progress", "members-join"];

/// The kinds of events that remove records, or that change a partition's leader, ISR or high watermark. If one event
/// has several lines, the first of these kinds decides.
const DECISIONS: [&str; 11] = [
    "DeletedByTime",
    "DeletedBySize",
    "Compacted",
    "Stopped",
    "BecameLeader",
    "LeaderAndIsrWritten",
    "PartitionChanged",
    "FoundDivergence",
    "IsrExpanded",
    "IsrProposed",
    "HighWatermarkAdvanced",
];

/// A controller reports a decision at most this long before or after it is stored.
const NEARBY: Micros = Micros::from_millis(100);

/// An eviction explains a group's state at the end of the run only if it is at most this old. `consumer-progress`
/// tolerates a stall of this length.
const RECENT_EVICTION: Micros = Micros::from_millis(30_000);

/// Returns the index of the recorded line that shows the event which decided `failure`.
pub fn deciding_event(result: &RunResult, failure: &Failure) -> Option<usize> {
    match failure {
        Failure::Loses(loss) => {
            let (partition, batch) = failure.about(result)?;
            let by_fault = || destruction(result, partition, &batch);
            let by_election = || election_without(result, partition, &batch);
            match loss {
                DeclaredLoss::PowerLoss => by_fault().or_else(by_election),
                _ => by_election().or_else(by_fault),
            }
        }
        Failure::Violates(name) if OF_GROUP_PROGRESS.contains(name) => {
            last_eviction(result, failure.first_violation(result)?)
        }
        Failure::Violates(_) if failure.is_of_liveness() => None,
        Failure::Violates(_) => of_violation(result, failure),
        Failure::Expects(_) | Failure::NotReached(_) | Failure::Damage(_) => {
            of_harm(result, &Harm::of(result, failure)?)
        }
    }
}

/// Finds the line that shows one occurrence of a damage.
fn of_harm(result: &RunResult, harm: &Harm) -> Option<usize> {
    let is_it = |line: &Line| match (harm.event, &harm.wait) {
        (Some(event), _) => (line.event..=line.until).contains(&event),
        (None, Some(wait)) if wait.is_open => {
            line.at >= wait.began && is_about(line, wait.partition) && !is_routine(line)
        }
        (None, _) => line.at == harm.at && line.is_of(&["Failed", "Exited"]),
    };
    story(result).find(|(_, line)| is_it(line)).map(|(index, _)| index)
}

/// Returns the index of the recorded line that shows the event in which a node has made a mark.
pub(super) fn marked_event(result: &RunResult, mark: &Mark) -> Option<usize> {
    let own = lines(result).filter(|(_, line)| line.event == mark.event);
    let is_about_other =
        |line: &Line| mark.subject.partition.is_some_and(|partition| !is_about(line, partition));
    own.min_by_key(|(_, line)| (is_about_other(line), line.zoom != Zoom::Story)).map(|(index, _)| index)
}

/// Returns the index of the last recorded line that one of these rules has decided before a failure first showed.
/// Prefers the partition of the failure.
pub(super) fn decision_of(result: &RunResult, failure: &Failure, rules: &[&str]) -> Option<usize> {
    let violation = failure.first_violation(result);
    // A record violates several properties in turn. A decision after the first violation is not the reason.
    let is_of_same_record =
        |own: &Violation, other: &Violation| (own.partition, own.offset) == (other.partition, other.offset);
    let first =
        violation.and_then(|own| result.violations.iter().find(|other| is_of_same_record(own, other)));
    let harm = Harm::of(result, failure);
    let until = first.map(|first| first.at).or(harm.map(|harm| harm.at)).unwrap_or(result.ended);
    let partition =
        violation.map(|it| it.partition).or(failure.about(result).map(|(partition, _)| partition));
    let is_changed = |decided: Decided| rules.contains(&decided.rule);
    let decisions =
        lines(result).filter(|(_, line)| line.at <= until && line.decided.is_some_and(is_changed));
    let deciding = deciding_event(result, failure);
    let rank = |(index, line): &(usize, &Line)| {
        (Some(*index) == deciding, partition.is_none_or(|partition| is_about(line, partition)))
    };
    decisions.max_by_key(rank).map(|(index, _)| index)
}

/// Returns whether a line can concern a partition, because not all of its facts name another one.
fn is_about(line: &Line, partition: TopicPartition) -> bool {
    !line.facts.iter().all(|fact| is_elsewhere(fact, partition))
}

fn story(result: &RunResult) -> impl DoubleEndedIterator<Item = (usize, &Line)> {
    lines(result).filter(|(_, line)| line.zoom == Zoom::Story)
}

fn last_destroyed_copy<'a>(
    result: &'a RunResult,
    partition: TopicPartition,
    batch: &BatchInfo,
) -> Option<&'a Drop> {
    let drops = &result.world.checks.history.get(partition)?.drops;
    drops.iter().rfind(|drop| drop.by_loss && drop.batch == *batch)
}

/// Finds the last power failure or damage of a disk that removed a copy of the batch.
fn destruction(result: &RunResult, partition: TopicPartition, batch: &BatchInfo) -> Option<usize> {
    let last = last_destroyed_copy(result, partition, batch);
    // The checkers notice the loss of a copy only when its broker restarts, which may never happen.
    let has_caused_it = |line: &Line| last.is_none_or(|drop| line.node == drop.node && line.at <= drop.at);
    let mut faults = story(result).filter(|(_, line)| line.is_of(&["LostPower", "DiskDamaged"]));
    faults.rfind(|(_, line)| has_caused_it(line)).map(|(index, _)| index)
}

/// Finds the controller's decision to elect the first leader that lacks the batch.
fn election_without(result: &RunResult, partition: TopicPartition, batch: &BatchInfo) -> Option<usize> {
    let facts = || {
        let all = story(result).flat_map(|(index, line)| line.facts.iter().map(move |fact| (index, fact)));
        all.filter(|(_, fact)| !is_elsewhere(fact, partition))
    };
    let later_leaders = || {
        let batch_epoch = i64::from(batch.epoch.0);
        facts()
            .filter(move |(_, fact)| fact.kind == "BecameLeader" && fact.number("epoch") > Some(batch_epoch))
    };
    let ends_before_it = |fact: &Kept| fact.number("log_end_offset") <= Some(batch.last_offset.0);
    // A leader whose log is long enough has other records at the offsets of the batch.
    let (leads, leader) = later_leaders().find(|(_, fact)| ends_before_it(fact)).or(later_leaders().next())?;
    let epoch = leader.number("epoch");
    let elects = |fact: &Kept| match fact.kind {
        "LeaderAndIsrWritten" => fact.number("epoch") == epoch,
        "PartitionChanged" => fact.number("leader_epoch") == epoch,
        _ => false,
    };
    Some(facts().find(|(_, fact)| elects(fact)).map_or(leads, |(index, _)| index))
}

/// Finds the last time that a member was removed from the group of a violation, if that was shortly before the end of
/// the run. Prefers a member that has read the stuck partition.
fn last_eviction(result: &RunResult, violation: &Violation) -> Option<usize> {
    let world = &result.world;
    let is_affected = |line: &Line| {
        let group = match line.facts.iter().find_map(|fact| fact.field("group")) {
            Some(Value::Text(group)) => Some(group),
            _ => world.nodes.member(line.node).map(|member| member.membership.group()),
        };
        // A recent eviction always keeps its group from converging, but the group may still commit.
        violation.property != "consumer-progress"
            || group.is_some_and(|group| {
                world.checks.accounts().committed_offset(group, violation.partition).unwrap_or(Offset(0))
                    == violation.offset
            })
    };
    let reads_partition =
        |line: &Line| line.is_of(&["Polled"]) && line.facts[0].partition == Some(violation.partition);
    let readers: BTreeSet<NodeId> = lines(result)
        .filter(|(_, line)| reads_partition(line))
        .map(|(_, line)| line.node)
        .collect_btree_set();
    let last = |is_wanted: &dyn Fn(&Line) -> bool| {
        let (index, line) = story(result).rfind(|(_, line)| is_wanted(line) && is_affected(line))?;
        (result.ended.since(line.at) <= RECENT_EVICTION).then_some(index)
    };
    last(&|line| line.is_of(&["PollTimedOut"]) && readers.contains(&line.node))
        .or_else(|| last(&|line| line.is_of(&["PollTimedOut"])))
        .or_else(|| last(&|line| line.is_of(&["MemberRemoved", "RevocationTimedOut"])))
}

/// Finds the line of the event that decided a violation of a safety property.
fn of_violation(result: &RunResult, failure: &Failure) -> Option<usize> {
    let violation = failure.first_violation(result)?;
    let last_before = |is_wanted: &dyn Fn(&Line) -> bool| {
        story(result).rfind(|(_, line)| line.at <= violation.at && is_wanted(line)).map(|(index, _)| index)
    };
    // These properties are violated when a record or an offset is committed, which is only the last consequence.
    let earlier = match violation.property {
        "exactly-once-append" | "producer-order" => {
            let checks = &result.world.checks;
            let committed =
                checks.history.get(violation.partition).and_then(|log| log.committed_at(violation.offset));
            let send = committed.and_then(|it| checks.ledger.send_of(violation.partition, &it.batch));
            send.and_then(|send| {
                last_before(&|line| line.is_of(&["AppendedAsLeader"]) && line.is_about(&send.name()))
            })
        }
        "at-least-once" => last_before(&|line| line.facts.iter().any(|fact| leads_to_skip(fact, violation))),
        _ => None,
    };
    if earlier.is_some() {
        return earlier;
    }
    let is_of_same_record =
        |other: &&Violation| (other.partition, other.offset) == (violation.partition, violation.offset);
    let detected = line_of(result, result.violations.iter().find(is_of_same_record)?);
    // The loss of a record by a power failure shows only when the broker is back, which decides nothing.
    if detected.is_none_or(|(_, line)| importance(line) >= DECISIONS.len())
        && let Some((partition, batch)) = failure.about(result)
        && last_destroyed_copy(result, partition, &batch).is_some()
    {
        return destruction(result, partition, &batch);
    }
    detected.map(|(index, _)| index)
}

/// Returns whether a fact is the exception for the first record that a group has skipped, or the removal of the group's
/// offset for that partition.
fn leads_to_skip(fact: &Kept, violation: &Violation) -> bool {
    match (fact.kind, fact.field("partitions")) {
        ("RecordThrew", _) => {
            !is_elsewhere(fact, violation.partition) && fact.number("offset") == Some(violation.offset.0)
        }
        ("OffsetsForgotten", Some(Value::List(partitions))) => {
            partitions.contains(&Value::Text(violation.partition.to_string().into()))
        }
        _ => false,
    }
}

/// Finds the line that shows the event after which a violation was detected.
///
/// The event that stores a controller's decision has no line, so a change of the partition just before or after it
/// stands for it.
fn line_of<'a>(result: &'a RunResult, violation: &Violation) -> Option<(usize, &'a Line)> {
    let is_checked_at_end = violation.event.0 >= result.world.events();
    if is_checked_at_end {
        return None;
    }
    let is_here = |line: &Line| is_about(line, violation.partition);
    let own = story(result).filter(|(_, line)| line.event == violation.event && !is_routine(line));
    let own = own.min_by_key(|(_, line)| (!is_here(line), importance(line)));
    let distance = |line: &Line| line.at.0.abs_diff(violation.at.0);
    let nearby = || {
        let changes = story(result).filter(|(_, line)| is_here(line) && importance(line) < DECISIONS.len());
        changes.filter(|(_, line)| distance(line) <= NEARBY.0).min_by_key(|(_, line)| distance(line))
    };
    own.or_else(nearby)
}

/// Returns a lower number for a line that is more likely to show a decision.
fn importance(line: &Line) -> usize {
    if is_removal(line) {
        return 0;
    }
    let place = DECISIONS.iter().position(|kind| line.is_of(&[kind]));
    place.unwrap_or(DECISIONS.len() + usize::from(line.decided.is_none()))
}
