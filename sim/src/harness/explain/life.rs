//! Follows any id through a session, whether or not it has failed, for `trial follow`.

use super::account::Account;
use super::explanation::Explanation;
use super::route::{Route, Subject};
use super::shape::Shape;
use super::wording::Event;
use crate::harness::checks::named;
use crate::harness::run_history::traffic::{About, Followed, Produced};
use crate::harness::run_history::{ClusterHistory, Entry, Position, Recording, ServiceHistory, State};
use kafka::collections::SharedSort;
use simulator::history::accounts::audit::Audit;
use simulator::language::grammar::step::expectation::Dataset;

const LOST: &str = ", but LOST since";

/// What has happened to one id.
pub(crate) struct Life {
    pub explanation: Explanation,
    /// Where the id is at the end, each place as a clause.
    pub places: Vec<String>,
}

impl Life {
    /// Returns `None` if no record and no request has the id, or the session does not say where records have theirs.
    pub fn of(id: &str, cluster: &ClusterHistory, audit: &Audit) -> Option<Life> {
        let recording = cluster.recording.as_deref()?;
        let logs = cluster.service.iter().flat_map(|service| service.observed.logs.values());
        let mut entries: Vec<&Entry> =
            logs.flat_map(|log| &log.entries).filter(|it| it.id.as_deref() == Some(id)).collect();
        entries.shared_sort_by_key(|entry| entry.at);
        let Some(service) = cluster.service.as_ref().filter(|_| !entries.is_empty()) else {
            return Life::of_requests(id, recording, cluster, audit);
        };
        let explanation = Life::of_entries(id, &entries, service, cluster)?;
        Some(Life { explanation, places: entries.into_iter().map(place).collect() })
    }

    /// Follows an id in the datasets of a service. `entries` are in the order of time.
    fn of_entries(
        id: &str,
        entries: &[&Entry],
        service: &ServiceHistory,
        cluster: &ClusterHistory,
    ) -> Option<Explanation> {
        let input = entries[0].position;
        let followed = Followed { id: id.into(), place: input.place(), ..Followed::default() };
        let traffic = cluster.recording.as_ref()?.traffic(&followed)?;
        let expectations =
            service.plan.expectations.iter().filter(|one| one.input.whole() == input.dataset());
        let outputs: Vec<Dataset> = expectations.flat_map(|one| one.outputs.iter().copied()).collect();
        let is_missing = !entries[1..].iter().any(|entry| entry.is_committed());
        let route =
            Route::of(Subject { id, input: Some(input), outputs: &outputs, is_missing }, service, cluster);
        let mut events = route.events(&traffic);
        if input.place().is_some_and(|(partition, _)| service.plan.fed.contains(&partition.topic)) {
            let text = format!("the feed has written {} to {}", named(id), position(input));
            events.push(Event::sentence(entries[0].at, text, Shape::Note(None)));
        }
        Some(Explanation::of_events(events, None))
    }

    /// Follows an id that is known only from the Produce requests of real clients.
    fn of_requests(
        id: &str,
        recording: &dyn Recording,
        cluster: &ClusterHistory,
        audit: &Audit,
    ) -> Option<Life> {
        let mut traffic = recording.traffic(&Followed { id: id.into(), ..Followed::default() })?;
        let writes = traffic.writes(id);
        writes.first()?;
        let acknowledged = writes.iter().map(|write| traffic.produced(*write));
        let places: Vec<_> = acknowledged
            .filter_map(|it| Some(((it.partition, it.base_offset? + it.index), is_lost(it, audit))))
            .collect();
        if let Some((first, _)) = places.first() {
            traffic = recording.traffic(&Followed { place: Some(*first), ..traffic.followed })?;
        }
        let mut shown = traffic.select(|one| {
            matches!(one.about, About::Produced(_) | About::Fetched { .. } | About::Acquired(_))
        });
        shown.extend(traffic.passing_commit());
        shown.extend(shown.clone().into_iter().filter_map(|request| traffic.end_after(request)));
        Some(Life {
            explanation: Explanation::of_record(Account { shown, ..Account::default() }, &traffic, cluster),
            places: places
                .into_iter()
                .map(|(at, is_lost)| {
                    let state = if is_lost { LOST } else { "" };
                    format!("acknowledged for {}{state}", position(Position::of_record(at)))
                })
                .collect(),
        })
    }
}

/// Returns whether the batch of an acknowledged write is lost. Another batch may have taken its offsets since.
fn is_lost(write: &Produced, audit: &Audit) -> bool {
    audit.losses().any(|(lost, _)| {
        lost.partition == write.partition
            && lost
                .batch
                .is_some_and(|batch| (Some(batch.base_offset), batch.crc) == (write.base_offset, write.crc))
    })
}

fn position(position: Position) -> String {
    position
        .place()
        .map_or(position.lane.to_string(), |(partition, offset)| format!("{partition} at offset {offset}"))
}

fn place(entry: &Entry) -> String {
    let state = match entry.state {
        State::Committed => "",
        State::Open => ", in an open transaction",
        State::Aborted => ", ABORTED",
        State::Lost => LOST,
        State::Unconfirmed => ", unconfirmed",
    };
    format!("in {}{state}", position(entry.position))
}
