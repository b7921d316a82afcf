//! Selects what explains a failure that the application's reports show: the requests that carried the record, the
//! commit that passed it, and the transactions that were aborted meanwhile.
//!
//! What the application did with the record is outside Kafka, so no request is named as the mistake.

use super::account::{Account, IN_FLIGHT};
use super::wording::{Actor, Event};
use crate::harness::checks::named;
use crate::harness::run_history::ClusterHistory;
use crate::harness::run_history::audit::{Defect, RecordFailure};
use crate::harness::run_history::traffic::{About, Followed, StoredOffset, Traffic};
use kafka::collections::{Collect, SharedSort};
use kafka::ids::Offset;
use kafka::time::{Micros, Time};
use simulator::base::layout::counted;
use simulator::history::accounts::external::{ApplicationReport, FailOn};
use simulator::language::grammar::words::Span;
use std::ops::RangeInclusive;

/// The most requests or reports of one kind that are listed.
const MOST_OF_A_KIND: usize = 4;

pub(super) fn followed(
    failure: &RecordFailure,
    reports: &[(Time, ApplicationReport)],
    cluster: &ClusterHistory,
) -> Followed {
    let others = neighbours(&failure.id, reports, cluster).map_or(Vec::new(), Vec::from);
    Followed { id: failure.id.clone(), place: failure.origin.place, others, standstill: None }
}

/// Returns the ids before and after `id` among those that were reported as acknowledged and are not lost: in the order
/// of the reports, and in numerical order. A client gives up on a record long after it was sent, so neither order alone
/// shows when the application sent it. Returns `None` unless all four exist.
fn neighbours(
    id: &str,
    reports: &[(Time, ApplicationReport)],
    cluster: &ClusterHistory,
) -> Option<[Box<str>; 4]> {
    let lost = cluster.audit.application.as_ref()?.lost.iter().map(|other| &**other).collect_set();
    let all = reports.iter().flat_map(|(_, report)| &report.acknowledged).map(|other| &**other);
    let mut all: Vec<&str> = all.filter(|other| *other == id || !lost.contains(other)).collect();
    let around = |all: &[&str]| -> Option<[Box<str>; 2]> {
        let (before, rest) = all.split_at(all.iter().position(|other| *other == id)?);
        Some([before.last()?, rest.iter().find(|other| **other != id)?].map(|other| Box::from(*other)))
    };
    let [reported_before, reported_after] = around(&all)?;
    all.shared_sort_by_key(|other| (other.len(), *other));
    let [lower, higher] = around(&all)?;
    Some([reported_before, reported_after, lower, higher])
}

pub(super) fn account(
    failure: &RecordFailure,
    reports: &[(Time, ApplicationReport)],
    traffic: &Traffic,
    cluster: &ClusterHistory,
) -> Account {
    Selection { failure, reports, traffic, cluster, account: Account::default() }.select()
}

struct Selection<'a> {
    failure: &'a RecordFailure,
    reports: &'a [(Time, ApplicationReport)],
    traffic: &'a Traffic,
    cluster: &'a ClusterHistory,
    account: Account,
}

impl Selection<'_> {
    fn select(mut self) -> Account {
        let RecordFailure { defect, id, origin } = self.failure;
        let ended = self.cluster.ended;
        let mut sends = self.traffic.writes(id);
        // In other topics, the id belongs to an output of the record. Only its consumer's failure depends on that.
        sends.retain(|send| !self.is_of_writer() || !self.is_output(*send));
        self.account.shown.extend(sends.iter().take(MOST_OF_A_KIND - 1).chain(sends.last()));
        let first_sent = sends.first().map(|send| self.at(*send));
        let last_sent = sends.last().map(|send| self.at(*send));
        let last_processed = self.add_processing();
        let mut aborts = self.aborts(&sends);
        let period = match (defect, first_sent.zip(last_sent)) {
            (_, None) if origin.place.is_none() => self.add_neighbours(),
            (Defect::Lost(_), _) if !self.is_of_writer() => {
                self.add_commits(first_sent).unwrap_or(Time::ZERO..=ended)
            }
            (Defect::Lost(_) | Defect::Aborted, Some((first, last))) => {
                let end = if origin.place.is_some() { ended } else { last + IN_FLIGHT };
                first..=aborts.iter().find(|abort| abort.at >= last).map_or(end, |abort| abort.at)
            }
            (Defect::Chosen(FailOn::Duplicated), Some((first, last))) => first..=last,
            _ => {
                self.add_commits(first_sent);
                first_sent.unwrap_or(Time::ZERO)..=last_processed.unwrap_or(ended)
            }
        };
        aborts.retain(|abort| period.contains(&abort.at));
        let mut remark = format!(
            "{} active between {} and {} ms, of {} in the session",
            counted(self.traffic.faults_during(&period).count() as u64, "fault was", "faults were"),
            period.start().millis(),
            ended.min(*period.end()).millis(),
            self.traffic.faults.len()
        );
        // An application that commits before it processes loses the record in a later fault.
        if matches!(defect, Defect::Lost(_))
            && !self.is_of_writer()
            && aborts.is_empty()
            && let Some(next) = self.traffic.faults.iter().find(|fault| fault.at > *period.end())
        {
            self.account.events.push(Event::of_fault(next));
            remark += "; the next one is listed too, because the commit may have preceded the processing";
        }
        if sends.len() > MOST_OF_A_KIND {
            remark += &format!("; {} was sent {} times", named(id), sends.len());
        }
        self.account.events.extend(aborts.into_iter().take(MOST_OF_A_KIND));
        Account { period: Some(period), remark: Some(remark), ..self.account }
    }

    fn at(&self, exchange: usize) -> Time {
        self.traffic.exchanges[exchange].at
    }

    /// Returns whether the failure follows from how the record was written, and not from how it was consumed.
    fn is_of_writer(&self) -> bool {
        self.failure.origin.group.is_none() || self.failure.defect == Defect::Aborted
    }

    /// Returns whether a write is to another topic than the record's own.
    fn is_output(&self, send: usize) -> bool {
        self.failure
            .origin
            .place
            .is_some_and(|(own, _)| own.topic != self.traffic.produced(send).partition.topic)
    }

    /// Returns the requests of the record's group to commit an offset of its partition, each with that offset.
    fn commits(&self) -> Vec<(usize, Offset)> {
        let own =
            self.traffic.exchanges.iter().enumerate().filter_map(|(index, exchange)| match &exchange.about {
                About::Committed { group, offset, .. }
                    if Some(group) == self.failure.origin.group.as_ref() =>
                {
                    Some((index, *offset))
                }
                _ => None,
            });
        own.collect()
    }

    /// Adds the first reports that the record was processed, and returns the time of the last of them.
    fn add_processing(&mut self) -> Option<Time> {
        let RecordFailure { id, origin, .. } = self.failure;
        let processed = self.reports.iter().filter(|(_, report)| {
            report.group.as_deref().is_none_or(|group| origin.group.as_deref() == Some(group))
                && report.processed.as_ref().is_some_and(|ids| ids.contains(id))
        });
        let mut last = None;
        for (at, _) in processed.take(MOST_OF_A_KIND) {
            self.account.events.push(Event::by(
                Actor::Test,
                *at,
                format!("reports {} as processed", named(id)),
            ));
            last = Some(*at);
        }
        last
    }

    /// Returns the aborts and timeouts of the transactions of the client that has failed, in order.
    fn aborts(&self, sends: &[usize]) -> Vec<Event> {
        let exchanges = &self.traffic.exchanges;
        let mut own = sends.to_vec();
        if !self.is_of_writer() {
            own.retain(|send| self.is_output(*send));
            own.extend(self.commits().into_iter().map(|(commit, _)| commit));
        }
        let ids =
            own.into_iter().filter_map(|index| exchanges[index].transactional_id.as_deref()).collect_set();
        let requests = self.traffic.select(|exchange| {
            matches!(exchange.about, About::Ended { is_commit: false, .. } | About::Initialized)
                && exchange.transactional_id.as_deref().is_some_and(|id| ids.contains(id))
        });
        let mut events: Vec<Event> =
            requests.into_iter().map(|index| Event::of_exchange(index, self.traffic, self.cluster)).collect();
        for timed_out in &self.cluster.audit.transactions.timed_out {
            let id = timed_out.transactional_id.as_str();
            if ids.contains(id) {
                let timeout = Span(Micros(timed_out.timeout_ms * 1000));
                let text =
                    format!("ABORTS the transaction of {id}, which has exceeded its timeout of {timeout}");
                events.push(Event::by(Actor::Coordinator, Time(timed_out.at_ms * 1000), text));
            }
        }
        events.shared_sort_by_key(|event| event.at);
        events
    }

    /// For a record that no request carried, adds when the first and the last of its neighbours were sent, and returns
    /// that period. Without neighbours, returns the time until the record was reported.
    fn add_neighbours(&mut self) -> RangeInclusive<Time> {
        let id = named(&self.failure.id);
        let report = self.reports.iter().find(|(_, report)| report.acknowledged.contains(&self.failure.id));
        if let Some((at, _)) = report {
            let text = format!("reports {id} as acknowledged, but NO Produce request ever carried this id");
            self.account.events.push(Event::by(Actor::Test, *at, text));
        }
        let traffic = self.traffic;
        let sends = traffic.followed.others.iter().filter_map(|other| traffic.writes(other).first().copied());
        let Some((first, last)) = sends.clone().min().zip(sends.max()) else {
            return Time::ZERO..=report.map_or(Time::NEVER, |(at, _)| *at);
        };
        for send in [first, last] {
            let mut event = Event::of_exchange(send, traffic, self.cluster);
            event.text += &format!("; that record is next to {id} in the reports or by number");
            self.account.events.push(event);
        }
        self.at(first)..=self.at(last) + IN_FLIGHT
    }

    /// Adds the commits around the record. If the group's committed offset has passed the record, returns the period
    /// from the previous commit, or from the record's first request if that is later, until the one that passed it.
    fn add_commits(&mut self, first_sent: Option<Time>) -> Option<RangeInclusive<Time>> {
        let group = self.failure.origin.group.as_ref()?;
        let (partition, offset) = self.failure.origin.place?;
        let stored: Vec<&StoredOffset> =
            self.traffic.stored.iter().filter(|one| one.group == *group).collect();
        let event = |one: &StoredOffset, note: &str| {
            let text = format!("stores offset {} of {partition} for group {group}{note}", one.offset);
            Event::by(Actor::Coordinator, one.at, text)
        };
        let mut start = first_sent.unwrap_or(Time::ZERO);
        let before = stored.iter().rposition(|one| one.offset <= offset);
        if let Some(before) = before {
            self.account.events.push(event(stored[before], ""));
            start = start.max(stored[before].at);
        }
        let passing = stored.get(before.map_or(0, |before| before + 1))?;
        let mut attempts = self.commits();
        attempts.retain(|(commit, asked)| {
            *asked > offset && self.at(*commit) <= passing.at && Some(*commit) != passing.request
        });
        attempts.dedup_by_key(|(_, asked)| *asked);
        if let Some((first, _)) = attempts.first() {
            start = start.min(self.at(*first));
        }
        let attempts = attempts.into_iter().map(|(commit, _)| commit).take(MOST_OF_A_KIND);
        self.account.shown.extend(attempts.chain(passing.request));
        self.account.events.push(event(passing, &format!(", PAST {}", named(&self.failure.id))));
        Some(start.min(passing.at)..=passing.at)
    }
}
