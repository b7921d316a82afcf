//! `trial follow`: traces one record through a run.
//!
//! A run is deterministic, so it is repeated instead of recording everything about every record:
//!
//! 1. The first run finds the record in the leaders' logs, and tracks it on every replica ([`tracker`], [`replica`]).
//! 2. The second run stops early. It observes the Produce requests of the record ([`producer`]), and finds out why
//!    retention or the cleaner removed it ([`causes`]).
//!
//! A record is identified by its partition, offset, leader epoch and contents. The CRC of its batch is not used,
//! because compaction changes it.

mod causes;
mod ending;
mod places;
mod producer;
pub mod record;
mod replica;
mod tracker;

use super::follow::record::{Event, Target};
use kafka::collections::SortedSet;
use kafka::command::SendId;
use kafka::era::Era;
use kafka::ids::{Offset, TopicPartition};
use serde_json::Value;
use simulator::base::layout::{few, harmless};
use simulator::base::record_name::RecordName;
use simulator::causes::brief::steps_behind;
use simulator::causes::harm::Record;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::{Problem, near};
use simulator::runner::{RunResult, run_watched, run_without_links};
use simulator::simulation::World;
use simulator::story::share_lines;
use tracker::Tracker;

/// The history of a record, and where it is at the end of the run.
pub(crate) struct Trace {
    pub events: Vec<Event>,
    pub summary: String,
    pub places: Vec<places::Place>,
    /// The steps from which the loss of the record follows, or its other setbacks.
    pub steps: Option<String>,
}

/// Runs a scenario, and traces the record that `name` refers to.
pub(crate) fn trace(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    name: &str,
) -> Result<(RunResult, Trace), Problem> {
    let lists = value_lists(ready);
    let list = lists.iter().find(|list| list.iter().any(|value| value == name));
    let place = name.rsplit_once('@').filter(|_| list.is_none()).and_then(|(partition, offset)| {
        Some(Target::Offset(TopicPartition::parse(partition)?, Offset(offset.parse().ok()?)))
    });
    let mut tracker = Tracker::new(place.unwrap_or_else(|| Target::Value(name.to_owned())));
    let result = run_watched(ready, era, seed, true, &mut |world: &World| {
        tracker.observe(world);
        true
    })?;
    tracker.observe(&result.world);
    let sends = sends_of(&tracker, list, &result.world);
    if sends.is_empty() && tracker.appends.is_empty() {
        return Err(unknown(name, &tracker, &lists, &result.world));
    }
    let mut requests = producer::Requests::new(&tracker, &sends, &result.world);
    let mut causes = causes::Causes::new(&tracker.removals);
    run_without_links(ready, era, seed, &mut |world: &World| {
        requests.observe(world) | causes.observe(world)
    })?;
    let (mut events, results) = producer::calls(&sends, &result.world);
    events.extend(requests.events);
    let explained = causes.explained;
    let (mut summary, places) = ending::at_the_end(&tracker, &result.world);
    for append in &tracker.appends {
        let (accounts, Offset(offset)) = (result.audit.shares.iter(), append.record.offset);
        let is_kept = places.iter().any(|it| it.offset == offset && it.in_log && it.role == "leader");
        let own = accounts.filter(|account| account.partition == append.partition && is_kept);
        for fate in own.filter_map(|account| share_lines::fate_of(account, offset..offset + 1)) {
            summary += &format!(" In share {fate}.");
        }
    }
    for (index, text) in explained {
        tracker.events[index].text = text;
    }
    events.append(&mut tracker.events);
    events.extend(results);
    // Sort by time. If a broker appends the record and sends the Produce response at the same time, list the append
    // first.
    events.sort_by_key(|event| (event.at, event.kind == "response"));
    let stored = tracker.appends.last().filter(|_| !tracker.acknowledged.is_empty());
    let stored =
        stored.map(|it| Record::Stored { partition: it.partition, offset: it.record.offset, reader: None });
    let is_sent = |record: &Record| record.send(&result.world).is_some_and(|send| sends.contains(&send.id));
    let record = stored.filter(is_sent).or(sends.iter().next().copied().map(Record::Sent));
    let steps = record.and_then(|record| steps_behind(&result, &record));
    Ok((result, Trace { events, summary, places, steps }))
}

/// Returns the record values that appear in the scenario's steps: one list for each `value` or `values` field.
fn value_lists(ready: &ValidScenario) -> Vec<Vec<String>> {
    fn collect(json: &Value, lists: &mut Vec<Vec<String>>) {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        match json {
            Value::Array(all) => all.iter().for_each(|one| collect(one, lists)),
            Value::Object(fields) => {
                lists.extend(fields.get("value").and_then(text).map(|value| vec![value]));
                let values = fields.get("values").and_then(Value::as_array);
                lists.extend(values.map(|values| values.iter().filter_map(text).collect()));
                fields.values().for_each(|one| collect(one, lists));
            }
            _ => {}
        }
    }
    let mut lists = Vec::new();
    collect(&serde_json::to_value(&ready.scenario().steps).unwrap_or_default(), &mut lists);
    lists
}

/// Returns the `send()` calls that sent the traced record.
///
/// `list` is the scenario's list of values that includes the record. The simulator remembers only the first value of
/// each call. A call that sent the whole list is therefore recognized by its first value and its record count.
fn sends_of(tracker: &Tracker, list: Option<&Vec<String>>, world: &World) -> SortedSet<SendId> {
    let mut sends = tracker.acknowledged.clone();
    let name = match &tracker.target {
        Target::Value(value) => value,
        Target::Offset(..) => {
            // If the traced record was never acknowledged, identify its `send()` call by the record's value. This works
            // only if exactly one call sent that value.
            for append in &tracker.appends {
                let name = RecordName::of(append.record.value.as_deref());
                let mut alike = world.checks.ledger.sends().filter(|send| send.record == name);
                if let (Some(only), None, RecordName::Own(_)) = (alike.next(), alike.next(), &name) {
                    sends.insert(only.id);
                }
            }
            return sends;
        }
    };
    for send in world.checks.ledger.sends() {
        let RecordName::Own(first) = &send.record else { continue };
        let is_whole_list = list.is_some_and(|list| list.len() == send.count && *list[0] == **first);
        if **first == **name || is_whole_list {
            sends.insert(send.id);
        }
    }
    sends
}

/// Returns the error that `trial follow` reports if the requested record is neither sent nor appended in the run.
fn unknown(name: &str, tracker: &Tracker, lists: &[Vec<String>], world: &World) -> Problem {
    if let Target::Offset(partition, offset) = tracker.target {
        let problem = Problem::new(format!("no leader of {partition} appends a record at offset {offset}"));
        let known = world.nodes.control_plane().partitions();
        return match tracker.highest_end {
            Some(Offset(0)) => problem.help(format!("{partition} stays empty in this run")),
            Some(end) => {
                problem.help(format!("expected an offset from 0 to {last_offset}", last_offset = end.0 - 1))
            }
            None => {
                let own = known.iter().filter(|known| simulator::story::timeline::is_own(**known));
                let known: Vec<String> = own.map(ToString::to_string).collect();
                problem.near_or_list(&partition.to_string(), known.iter().map(String::as_str))
            }
        };
    }
    let sent = world.checks.ledger.sends().filter_map(|send| world.checks.ledger.own_name(send.id));
    let known: SortedSet<String> = sent.map(|name| name.to_string()).chain(lists.concat()).collect();
    let problem = Problem::new(format!("no record with the value `{}` is sent in this run", harmless(name)));
    let problem = match near(name, known.iter().map(String::as_str)) {
        Some(near) if near == name => {
            return problem
                .help("the scenario contains this record value, but never gives it to a producer to send");
        }
        Some(near) => problem.help(format!("did you mean `{}`?", harmless(near))),
        None if known.is_empty() => problem,
        None => {
            let known: Vec<String> = known.iter().map(|name| format!("`{}`", harmless(name))).collect();
            let values = few(&known, ", ");
            problem.help(format!("the record values in the scenario are {values}"))
        }
    };
    problem
        .help("to trace a tombstone, give `tombstone(KEY)` instead of a record value")
        .help("to trace a record whose value Trial generated, give PARTITION@OFFSET, as in `orders-0@17`")
}
