//! Adds what the server reports about a system to the observations of a session.

use crate::harness::backend::SystemEvent;
use crate::harness::run_history::system::{Arrival, Item, ServerExchange};
use crate::harness::run_history::{Entry, Lane, Log, Observations, Position, State};
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::time::Time;
use simulator::base::part_name::PartName;
use simulator::base::real_programs::system::{Caller, Direction, Hit, Transfer};
use simulator::language::grammar::step::expectation::Dataset;
use std::sync::Arc;

/// The most exchanges after one with an id that are taken to be about that id.
const MOST_FOLLOWING: u8 = 8;

#[derive(Default)]
pub(super) struct SystemObserver {
    /// The current exchange of each connection.
    current: SortedMap<u64, Current>,
    latest_ids: SortedMap<(Caller, PartName), LatestIds>,
}

enum Current {
    /// The exchange has had neither an id nor a fault so far.
    Plain(ServerExchange),
    /// It has this index in the observations.
    Kept(usize),
}

/// The ids in the last exchange of a caller with a server that had any.
#[derive(Default)]
struct LatestIds {
    ids: Arc<[Box<str>]>,
    exchanges_since: u8,
}

/// Adds an entry for each id of a line, request or call. One that is compared and has no id is its own id.
fn append(log: &mut Log, dataset: Dataset, Item { ids, text }: Item, state: State, at: Time) {
    let rank = log.entries.last().map_or(0, |last| last.position.rank + 1);
    let mut ids: Vec<Option<Box<str>>> = ids.into_iter().map(Some).collect();
    if ids.is_empty() {
        ids.push(text.as_deref().map(Box::from));
    }
    let position = Position { lane: Lane::Whole(dataset), rank };
    let value = text.map(Bytes::from);
    for (place_in_item, id) in (0..).zip(ids) {
        let entry = Entry::outside_kafka(id, position, state, at);
        log.entries.push(Entry { value: value.clone(), place_in_item, ..entry });
    }
}

/// Returns what a store has, whatever the order of its lines is.
fn contents(entries: &[Entry]) -> Vec<(Option<&str>, Option<&Bytes>)> {
    let mut contents =
        Vec::from_iter(entries.iter().map(|entry| (entry.id.as_deref(), entry.value.as_ref())));
    contents.sort_unstable();
    contents
}

impl SystemObserver {
    /// `hit` is the fault that a transfer has got.
    pub fn on_event(&mut self, event: SystemEvent, hit: Option<Hit>, now: Time, observed: &mut Observations) {
        let Observations { logs, system, .. } = observed;
        match event {
            SystemEvent::Reached(_) => {}
            SystemEvent::Transfer(transfer) => self.on_transfer(transfer, hit, now, &mut system.exchanges),
            SystemEvent::Calls { feed, id } => {
                let dataset = Dataset::Calls(feed);
                append(
                    logs.entry(dataset).or_default(),
                    dataset,
                    Item { ids: vec![id], text: None },
                    State::Open,
                    now,
                );
            }
            SystemEvent::Called { feed, id, failure, given_id } => {
                let mut calls = logs.entry(Dataset::Calls(feed)).or_default().entries.iter_mut();
                if let Some(call) = calls.rfind(|call| call.id.as_ref() == Some(&id)) {
                    call.state = if failure.is_some() { State::Unconfirmed } else { State::Committed };
                    call.at = now;
                    call.id = given_id.or(Some(id));
                }
                system.refusals.extend(failure.map(|failure| (feed, failure)));
                system.changes += 1;
            }
            SystemEvent::Stored { store, lines, reading, unchanged_at_ms } => {
                let arrival =
                    Arrival { earliest: now.min(Time(unchanged_at_ms.saturating_mul(1000))), latest: now };
                let arrivals = system.arrivals.entry(store).or_default();
                for id in lines.iter().flat_map(|line| &line.ids) {
                    arrivals.entry(id.clone()).or_insert(arrival);
                }
                let dataset = Dataset::Store(store);
                let log = logs.entry(dataset).or_default();
                let earlier = std::mem::take(&mut log.entries);
                for line in lines {
                    append(log, dataset, line, State::Committed, now);
                }
                let is_first = system.read.insert(store, reading).is_none();
                system.changes += u64::from(is_first || contents(&earlier) != contents(&log.entries));
            }
            SystemEvent::Stubbed { stub, request } => {
                system.changes += u64::from(!request.ids.is_empty());
                let dataset = Dataset::Store(stub);
                append(logs.entry(dataset).or_default(), dataset, request, State::Committed, now);
            }
            SystemEvent::Checked { failure, error } => {
                system.check = Some(failure.map_or(Ok(()), Err));
                system.check_error = error;
            }
            SystemEvent::Logged { server, line } => _ = system.server_errors.insert(server, line),
        }
    }

    fn on_transfer(
        &mut self,
        transfer: Transfer,
        hit: Option<Hit>,
        now: Time,
        kept: &mut Vec<ServerExchange>,
    ) {
        let Transfer { connection, caller, server, callee, direction, is_first, subject, ids, .. } = transfer;
        let latest = self.latest_ids.entry((caller, server)).or_default();
        let is_request = direction == Direction::Request;
        if is_request && is_first {
            latest.exchanges_since = latest.exchanges_since.saturating_add(1);
        }
        // A server that streams sends further ids without a request, and each piece has its own time.
        let earlier = self.current.remove(&connection).filter(|_| is_request != is_first);
        let mut current = earlier.unwrap_or_else(|| {
            let follows = if latest.exchanges_since <= MOST_FOLLOWING {
                Arc::clone(&latest.ids)
            } else {
                Arc::default()
            };
            let (sent, received) = (Vec::new(), Vec::new());
            Current::Plain(ServerExchange {
                at: now,
                caller,
                server,
                callee,
                subject: subject.clone().filter(|_| is_request),
                status: None,
                sent,
                received,
                follows,
                has_reply: false,
                hit: None,
            })
        });
        if !ids.is_empty() {
            *latest = LatestIds { ids: ids.as_slice().into(), exchanges_since: 0 };
        }
        if let (Current::Plain(exchange), true) = (&current, !ids.is_empty() || hit.is_some()) {
            kept.push(exchange.clone());
            current = Current::Kept(kept.len() - 1);
        }
        if let Current::Kept(index) = current {
            let exchange = &mut kept[index];
            exchange.hit = exchange.hit.or(hit);
            exchange.has_reply |= !is_request;
            if is_request {
                exchange.sent.extend(ids);
            } else {
                // A server may answer long after the request.
                if exchange.sent.is_empty() && !ids.is_empty() {
                    exchange.at = now;
                }
                exchange.received.extend(ids);
                exchange.status = subject;
            }
        }
        if is_request {
            self.current.insert(connection, current);
        }
    }
}
