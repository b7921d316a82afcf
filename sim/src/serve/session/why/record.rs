//! Explains a failure of the user's application by what happened to one record: the requests that carried it, the
//! commit that passed it, the transactions that were aborted meanwhile, and the faults of that period.
//!
//! The record is known only at the end of a replay, so a second replay follows it.

use super::faults::Faults;
use super::{MOST_LISTED, remark};
use crate::serve::session::failure::{Defect, RecordFailure};
use crate::serve::session::journal::Journal;
use crate::serve::session::{Input, Observed};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::Request;
use kafka::messages::produce::ProduceRequest;
use kafka::time::{Micros, Time};
use simulator::observers::checkers::external::{FailOn, Origin, Place, RecordId, Report};
use simulator::observers::checkers::ledger::Outcome;
use simulator::observers::trace::layout::counted;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::RunResult;
use simulator::scenarios::words::Span;
use simulator::search::why::slice::SliceEvent;
use simulator::simulation::World;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The most requests or reports of one kind that are listed.
const MOST_OF_A_KIND: usize = 4;

/// How long after a Produce request a new fault is taken to have affected it.
const IN_FLIGHT: Micros = Micros::from_millis(1000);

/// A request of a real client that says something about the record.
struct Asked<T> {
    at: Time,
    client_id: Arc<str>,
    transactional_id: Option<Arc<str>>,
    what: T,
}

/// What the replay has shown about the record.
struct Trace<'a> {
    failure: &'a RecordFailure,
    record_id: &'a RecordId,
    /// The Produce requests with the record's id, each with the partition.
    sends: Vec<Asked<TopicPartition>>,
    /// The requests to commit an offset of the record's partition for its group.
    commits: Vec<Asked<Offset>>,
    /// Each change of that committed offset.
    committed: Vec<(Time, Offset)>,
    /// The requests that abort a transaction if one is open, each in words.
    aborts: Vec<Asked<&'static str>>,
    /// The ids from [`neighbours`], each with the time of the first request that carried it.
    neighbours: BTreeMap<Box<str>, Option<Time>>,
    faults: Faults,
}

/// Returns the lines that explain a failure of the application. `result` is that of the session in `journal`.
///
/// # Errors
/// If the session does not start.
pub(super) fn explain(
    journal: &Journal,
    result: &RunResult,
    failure: &RecordFailure,
) -> Result<Vec<SliceEvent>, Problem> {
    let reports = journal.inputs.iter().filter_map(|(at, input)| match input {
        Input::Report { json } => Some((*at, Report::parse(json).ok()?)),
        _ => None,
    });
    let reports: Vec<(Time, Report)> = reports.collect();
    let mut trace = Trace {
        failure,
        record_id: journal.setup.record_id.as_ref().expect("only records with ids are judged"),
        sends: Vec::new(),
        commits: Vec::new(),
        committed: Vec::new(),
        aborts: Vec::new(),
        neighbours: neighbours(&reports, result, &failure.id)
            .into_iter()
            .flatten()
            .map(|id| (id, None))
            .collect(),
        faults: Faults::default(),
    };
    journal.replay_observed(&|_| (), &mut |world, observed| trace.observe(world, observed))?;
    Ok(trace.lines(result, &reports))
}

/// Returns the ids before and after `id` among those that were reported as acknowledged and are not lost: in the order
/// of the reports, and in numerical order. A client gives up on a record long after it was sent, so neither order alone
/// shows when the application sent it. Returns `None` unless all four exist.
fn neighbours(reports: &[(Time, Report)], result: &RunResult, id: &str) -> Option<[Box<str>; 4]> {
    let losses = result.audit.application.iter().flat_map(|account| &account.lost);
    let lost: BTreeSet<&str> = losses.map(|loss| &*loss.id).collect();
    let all = reports.iter().flat_map(|(_, report)| &report.acknowledged).map(|other| &**other);
    let mut all: Vec<&str> = all.filter(|other| *other == id || !lost.contains(other)).collect();
    let around = |all: &[&str]| -> Option<[Box<str>; 2]> {
        let (before, rest) = all.split_at(all.iter().position(|other| *other == id)?);
        Some([before.last()?, rest.iter().find(|other| **other != id)?].map(|other| Box::from(*other)))
    };
    let [reported_before, reported_after] = around(&all)?;
    all.sort_unstable_by_key(|other| (other.len(), *other));
    let [lower, higher] = around(&all)?;
    Some([reported_before, reported_after, lower, higher])
}

/// Returns when and by which client the acknowledgement of the record at `place` was received.
pub(super) fn acknowledgement(result: &RunResult, (partition, offset): Place) -> Option<(Time, NodeId)> {
    result.audit.records.all().find_map(|batch| match *batch.result.outcome() {
        Outcome::Acked(at, Some(first))
            if batch.partition == partition && (0..batch.count as i64).contains(&(offset - first)) =>
        {
            Some((at, batch.producer))
        }
        _ => None,
    })
}

impl<T> Asked<T> {
    fn new(world: &World, client_id: &Arc<str>, transactional_id: Option<&Arc<str>>, what: T) -> Asked<T> {
        Asked {
            at: world.now(),
            client_id: Arc::clone(client_id),
            transactional_id: transactional_id.cloned(),
            what,
        }
    }

    fn line(&self, text: &str) -> SliceEvent {
        let id =
            self.transactional_id.as_ref().map_or_else(String::new, |id| format!(" (transactional.id {id})"));
        remark(self.at, &format!("client:{}", self.client_id), format!("{text}{id}"))
    }
}

impl Trace<'_> {
    /// Returns the group that has to process the record, and the record's place.
    fn consumer(&self) -> Option<(&Arc<str>, Place)> {
        let Origin { place, group } = &self.failure.origin;
        group.as_ref().zip(*place)
    }

    fn observe(&mut self, world: &World, observed: Observed<'_>) {
        match observed {
            Observed::Event => {
                self.faults.on_event(world);
                let now =
                    self.consumer().and_then(|(group, (of, _))| world.checks.committed_offset(group, of));
                if let Some(offset) =
                    now.filter(|now| self.committed.last().is_none_or(|(_, last)| last != now))
                {
                    self.committed.push((world.now(), offset));
                }
            }
            Observed::Response { .. } | Observed::Opened(_) => {}
            Observed::Request { client_id, request, .. } => self.on_request(world, client_id, request),
            Observed::Step(step) | Observed::Triggered(step) => self.faults.on_step(world, step),
            Observed::Skip { until } => self.faults.on_skip(world.now(), until),
        }
    }

    fn on_request(&mut self, world: &World, client_id: &Arc<str>, request: &Request) {
        let (group, partitions, transactional_id) = match request {
            Request::OffsetCommit(commit) => (&commit.group, &commit.partitions, None),
            Request::TxnOffsetCommit(commit) => {
                (&commit.group.group, &commit.partitions, Some(&commit.transactional_id))
            }
            Request::Produce(produce) => return self.on_produce(world, client_id, produce),
            Request::EndTxn(end) if !end.committed => {
                let what = "asks to ABORT its transaction";
                return self.aborts.push(Asked::new(world, client_id, Some(&end.transactional_id), what));
            }
            Request::InitProducerId(init) if init.transactional_id.is_some() => {
                let what = "sends InitProducerId, which aborts an open transaction";
                return self.aborts.push(Asked::new(world, client_id, init.transactional_id.as_ref(), what));
            }
            _ => return,
        };
        let Some((_, (partition, _))) = self.consumer().filter(|(own, _)| *own == group) else { return };
        let own = partitions.iter().filter(|one| one.partition == partition);
        self.commits.extend(own.map(|one| Asked::new(world, client_id, transactional_id, one.offset)));
    }

    fn on_produce(&mut self, world: &World, client_id: &Arc<str>, produce: &ProduceRequest) {
        for (partition, set) in &produce.partitions {
            let records = set.entries().iter().flat_map(|batch| batch.records().map_while(Result::ok));
            for id in records.filter_map(|record| self.record_id.read(&record)) {
                if id == self.failure.id {
                    self.sends.push(Asked::new(
                        world,
                        client_id,
                        produce.transactional_id.as_ref(),
                        *partition,
                    ));
                } else if let Some(sent) = self.neighbours.get_mut(&id) {
                    sent.get_or_insert(world.now());
                }
            }
        }
    }

    fn lines(mut self, result: &RunResult, reports: &[(Time, Report)]) -> Vec<SliceEvent> {
        let RecordFailure { defect, id, origin } = self.failure;
        // In other topics, the id belongs to an output of the record. Only its consumer's failure depends on that.
        let is_of_writer = origin.group.is_none() || *defect == Defect::Aborted;
        let is_own =
            |send: &Asked<TopicPartition>| origin.place.is_none_or(|(of, _)| of.topic == send.what.topic);
        self.sends.retain(|send| !is_of_writer || is_own(send));
        let mut lines = self.send_lines();
        let acknowledged = origin.place.and_then(|place| Some((place, acknowledgement(result, place)?)));
        lines.extend(acknowledged.map(|((partition, offset), (at, producer))| {
            let text = format!("receives the acknowledgement of `{id}`: {partition} offset {offset}");
            remark(at, result.world.nodes.name(producer), text)
        }));
        let processed = reports.iter().filter(|(_, report)| {
            report.group.as_deref().is_none_or(|group| origin.group.as_deref() == Some(group))
                && report.processed.as_ref().is_some_and(|ids| ids.contains(id))
        });
        let processed: Vec<Time> = processed.map(|(at, _)| *at).take(MOST_OF_A_KIND).collect();
        lines.extend(processed.iter().map(|at| remark(*at, "test", format!("reports `{id}` as processed"))));

        let writers = self.sends.iter().filter(|send| is_of_writer || !is_own(send));
        let committers = self.commits.iter().filter(|_| !is_of_writer).map(|commit| &commit.transactional_id);
        let transactional_ids =
            writers.map(|send| &send.transactional_id).chain(committers).flatten().collect();
        let mut aborts = self.abort_lines(result, &transactional_ids);
        let sent = self.sends.first().zip(self.sends.last()).map(|(first, last)| (first.at, last.at));
        let period = match (defect, sent) {
            (_, None) if origin.place.is_none() => self.between_neighbours(reports, &mut lines),
            (Defect::Lost(_), _) if !is_of_writer => {
                self.until_passed(&mut lines).unwrap_or(Time::ZERO..=result.ended)
            }
            (Defect::Lost(_) | Defect::Aborted, Some((first, last))) => {
                let end = if origin.place.is_some() { result.ended } else { last + IN_FLIGHT };
                first..=aborts.iter().find(|abort| abort.at >= last).map_or(end, |abort| abort.at)
            }
            (Defect::Chosen(FailOn::Duplicated), Some((first, last))) => first..=last,
            _ => {
                self.until_passed(&mut lines);
                let end = processed.last().copied().unwrap_or(result.ended);
                sent.map_or(Time::ZERO, |(first, _)| first)..=end
            }
        };
        aborts.retain(|abort| period.contains(&abort.at));
        let faults = self.fault_lines(&period, aborts.is_empty(), result.ended);
        lines.extend(aborts.into_iter().take(MOST_OF_A_KIND).chain(faults));
        lines.push(remark(result.ended, "audit", format!("`{id}` {defect}")));
        lines
    }

    /// Lists the first Produce requests that carried the id, and the last one.
    fn send_lines(&self) -> Vec<SliceEvent> {
        let (id, count) = (&self.failure.id, self.sends.len());
        let listed = self
            .sends
            .iter()
            .enumerate()
            .filter(|(index, _)| index + 1 < MOST_OF_A_KIND || index + 1 == count);
        let line = |(index, send): (usize, &Asked<TopicPartition>)| match count {
            ..=MOST_OF_A_KIND => send.line(&format!("sends `{id}` to {}", send.what)),
            _ => send.line(&format!("sends `{id}` to {}, send {} of {count}", send.what, index + 1)),
        };
        listed.map(line).collect()
    }

    /// Returns the aborts and timeouts of these producers' transactions, in order.
    fn abort_lines(&self, result: &RunResult, transactional_ids: &BTreeSet<&Arc<str>>) -> Vec<SliceEvent> {
        let asked = self
            .aborts
            .iter()
            .filter(|abort| abort.transactional_id.iter().any(|id| transactional_ids.contains(id)));
        let timed_out = result.world.checks.failed_transactions().timed_out.iter();
        let timed_out =
            timed_out.filter(|one| transactional_ids.contains(&one.transactional_id)).map(|one| {
                let (id, timeout) = (&one.transactional_id, Span(one.timeout));
                remark(
                    one.at,
                    "coordinator",
                    format!("ABORTS the transaction of {id}, which has exceeded its timeout of {timeout}"),
                )
            });
        let mut lines: Vec<SliceEvent> = asked.map(|abort| abort.line(abort.what)).chain(timed_out).collect();
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// For a record that no request carried, adds when the first and the last of its neighbours were sent, and returns
    /// that period. Without neighbours, returns the time until the record was reported.
    fn between_neighbours(
        &self,
        reports: &[(Time, Report)],
        lines: &mut Vec<SliceEvent>,
    ) -> RangeInclusive<Time> {
        let id = &self.failure.id;
        let report = reports.iter().find(|(_, report)| report.acknowledged.contains(id));
        let reported = report.map_or(Time::NEVER, |(at, _)| *at);
        let text = format!("reports `{id}` as acknowledged, but NO Produce request ever carried this id");
        lines.extend(report.map(|(at, _)| remark(*at, "test", text)));
        let sent = self.neighbours.iter().filter_map(|(other, at)| Some(((*at)?, other)));
        let Some((first, last)) = sent.clone().min().zip(sent.max()) else { return Time::ZERO..=reported };
        lines.extend([first, last].map(|(at, other)| {
            remark(
                at,
                "clients",
                format!("send `{other}`, which is next to `{id}` in the reports or by number"),
            )
        }));
        first.0..=last.0 + IN_FLIGHT
    }

    /// Adds the commits around the record. If the group's committed offset has passed the record, returns the period
    /// from the previous commit, or from the record's first request if that is later, until the one that passed it.
    fn until_passed(&self, lines: &mut Vec<SliceEvent>) -> Option<RangeInclusive<Time>> {
        let (group, (partition, offset)) = self.consumer()?;
        let before = self.committed.iter().rposition(|(_, committed)| *committed <= offset);
        let effect = |(at, committed): (Time, Offset), note: &str| {
            remark(
                at,
                "coordinator",
                format!("the committed offset of group {group} for {partition} is now {committed}{note}"),
            )
        };
        lines.extend(before.map(|index| effect(self.committed[index], "")));
        let (passed_at, passing) = *self.committed.get(before.map_or(0, |index| index + 1))?;
        let since = before.map_or(Time::ZERO, |index| self.committed[index].0);
        let mut asked: Vec<&Asked<Offset>> =
            self.commits.iter().filter(|commit| commit.what > offset && commit.at <= passed_at).collect();
        let effective =
            asked.iter().rposition(|commit| commit.what == passing).map(|index| asked.remove(index));
        asked.dedup_by_key(|commit| commit.what);
        let start = self.sends.first().map_or(since, |first| since.max(first.at));
        let start = asked.first().map_or(start, |first| start.min(first.at));
        lines.extend(asked.into_iter().take(MOST_OF_A_KIND).chain(effective).map(|commit| {
            commit.line(&format!("asks to commit {partition} offset {} for group {group}", commit.what))
        }));
        lines.push(effect((passed_at, passing), &format!(", PAST `{}`", self.failure.id)));
        Some(start.min(passed_at)..=passed_at)
    }

    /// Lists the faults of a period, and counts the others. An application that commits before it processes loses the
    /// record in a later fault. So the next fault is listed too, unless a transaction was aborted.
    fn fault_lines(&self, period: &RangeInclusive<Time>, has_no_abort: bool, ended: Time) -> Vec<SliceEvent> {
        let mut lines: Vec<SliceEvent> =
            self.faults.during(period).take(MOST_LISTED).map(|fault| fault.line()).collect();
        let (from, to) = (period.start().millis(), ended.min(*period.end()).millis());
        let count = counted(self.faults.during(period).count() as u64, "fault was", "faults were");
        let mut summary =
            format!("{count} active between {from} and {to} ms, of {} in the session", self.faults.count());
        let is_skipped = matches!(self.failure.defect, Defect::Lost(_)) && self.consumer().is_some();
        if let Some(next) = self.faults.first_after(*period.end()).filter(|_| is_skipped && has_no_abort) {
            lines.push(next.line());
            summary += "; the next one is listed too, because the commit may have preceded the processing";
        }
        lines.push(remark(ended, "audit", summary));
        lines
    }
}
