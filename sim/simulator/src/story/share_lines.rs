//! The words for the events, the messages and the accounts of share groups.

use super::Zoom;
use super::wording::{LineContext, partitions};
use crate::base::layout::{counted, few, offset_range};
use crate::base::nodes::{NodeSlot, Nodes, Process};
use crate::history::accounts::share_account::{Entry, ShareAccount};
use crate::history::accounts::share_fates::Fate;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::messages::share_acknowledge::{CLOSE, OPEN, ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use kafka::messages::share_state::{self, StateCall};
use kafka::messages::{Request, Response};
use kafka::note::GroupNote;
use kafka::share::{AcknowledgeType, RecordState, StateCause};
use std::ops::Range;

pub(super) fn records(count: u64) -> String {
    counted(count, "record", "records")
}

/// Returns the line for a note of a share group, or `None` for any other note.
pub(super) fn note(note: &GroupNote, context: &LineContext<'_>) -> Option<(Zoom, String)> {
    let name = |error: &kafka::error::ErrorCode| error.newest_name();
    let text = match note {
        GroupNote::ShareAssigned { member, assigned, .. } => {
            format!("{} is assigned {}", context.member(member), partitions(assigned))
        }
        GroupNote::SharePartitionsInitialized { partitions: all, error: None } => {
            format!("the share coordinator has initialized {}", partitions(all))
        }
        GroupNote::SharePartitionsInitialized { partitions: all, error: Some(error) } => {
            format!("initializing {} FAILS: {}", partitions(all), name(error))
        }
        GroupNote::SharePartitionLoaded { partition, start, reset: Some(reset), .. } => {
            format!(
                "{partition} has no stored start offset, and starts at {start} (share.auto.offset.reset={reset})"
            )
        }
        GroupNote::SharePartitionLoaded { partition, start, batches, .. } => {
            let batch = |((first, last), state, count): &((i64, i64), RecordState, i16)| {
                format!("{} {} with count {count}", offset_range(*first, *last), state.name())
            };
            let stored = std::iter::once(format!("start offset {start}")).chain(batches.iter().map(batch));
            format!("loads {partition}: {}", few(&Vec::from_iter(stored), ", "))
        }
        GroupNote::ShareLoadFailed { partition, error } => {
            format!("loading {partition} FAILS: {}", name(error))
        }
        GroupNote::SharePartitionDropped { partition, reason } => {
            format!("forgets {partition} and its locks: {reason}")
        }
        GroupNote::ShareRecordsChanged { partition, first, last, state, count, cause, member } => {
            let (member, subject) = (
                context.member(member.as_deref().unwrap_or_default()),
                format!("{partition} {}", offset_range(*first, *last)),
            );
            let outcome = match state {
                RecordState::Archived => format!("ARCHIVED after {count} deliveries"),
                _ => format!("available with count {count}"),
            };
            match cause {
                StateCause::Fetched => format!("{member} acquires {subject}, delivery {count}"),
                StateCause::Acknowledged(AcknowledgeType::Gap) => {
                    return Some((Zoom::Messages, format!("{member} has found no record at {subject}")));
                }
                StateCause::Acknowledged(AcknowledgeType::Release) => {
                    format!("{member} has released {subject}: {outcome}")
                }
                StateCause::Acknowledged(_) => format!("{member} has {} {subject}", cause.name()),
                StateCause::SessionEnded => {
                    format!("the session of {member} has ended; {subject}: {outcome}")
                }
                StateCause::LockExpired => format!("the lock of {member} EXPIRES; {subject}: {outcome}"),
                StateCause::Aborted => format!("archives the aborted {subject}"),
                StateCause::Removed => format!("archives {subject}, which the log no longer has"),
            }
        }
        GroupNote::ShareStartMoved { partition, start } => format!("{partition} starts at offset {start}"),
        GroupNote::AcknowledgementRefused { partition, member, error } => {
            format!(
                "REFUSES the acknowledgement of {} for {partition}: {}",
                context.member(member),
                name(error)
            )
        }
        GroupNote::ShareWriteFailed { partition, error } => {
            format!("storing the state of {partition} FAILS: {}", name(error))
        }
        GroupNote::ShareLookupFailed { partition, error } => {
            format!("looking up the log start offset of {partition} FAILS: {}", name(error))
        }
        _ => return None,
    };
    Some((Zoom::Story, text))
}

fn session(request: &ShareAcknowledgeRequest) -> String {
    let batches =
        request.acknowledgements.values().flatten().map(|batch| offset_range(batch.first, batch.last));
    let acknowledged = Vec::from_iter(batches);
    let epoch = match request.session_epoch {
        OPEN => "opens its session".to_owned(),
        CLOSE => "closes its session".to_owned(),
        epoch => format!("session epoch {epoch}"),
    };
    if acknowledged.is_empty() {
        epoch
    } else {
        format!("{epoch}, acknowledges {}", few(&acknowledged, ", "))
    }
}

/// Returns the content of a request of a share group, or `None` for any other request.
pub(super) fn request(request: &Request) -> Option<String> {
    let call = |(key, call): &(kafka::share::SharePartitionKey, StateCall)| {
        let batches = if let StateCall::Write(write) = call { &write.batches[..] } else { &[] };
        let batches = batches
            .iter()
            .map(|it| format!(" {} {}", offset_range(it.offsets.start, it.offsets.end - 1), it.state.name()));
        format!("group {}, partition {}{}", key.group, key.partition.1, few(&Vec::from_iter(batches), ","))
    };
    Some(match request {
        Request::ShareGroupHeartbeat(heartbeat) => {
            format!("group {}, epoch {}", heartbeat.group, heartbeat.epoch)
        }
        Request::ShareFetch(fetch) => session(&fetch.session),
        Request::ShareAcknowledge(acknowledge) => session(acknowledge),
        other => few(&Vec::from_iter(share_state::calls(other)?.iter().map(call)), "; "),
    })
}

/// Returns the content of a response of a share group, or `None` for any other response.
pub(super) fn response(response: &Response, era: &Era) -> Option<String> {
    let errors = |it: &ShareAcknowledgeResponse| {
        Vec::from_iter(it.error.into_iter().chain(it.results.values().filter_map(|it| it.err())))
    };
    let (errors, mut parts) = match response {
        Response::ShareGroupHeartbeat(it) => {
            return Some(super::consumer_group_lines::heartbeat_response(&it.0, era));
        }
        Response::ShareAcknowledge(it) => (errors(it), Vec::new()),
        Response::ShareFetch(it) => {
            let acquired = it.fetched.values().flatten().flat_map(|records| &records.acquired);
            let failed = it.fetched.values().filter_map(|result| result.as_ref().err().copied());
            let parts = acquired.map(|it| offset_range(it.offsets.start, it.offsets.end - 1));
            (errors(&it.session).into_iter().chain(failed).collect(), parts.collect())
        }
        other => (
            share_state::results(other)?.iter().filter_map(|it| it.as_ref().err().copied()).collect(),
            Vec::new(),
        ),
    };
    parts.extend(errors.into_iter().map(|error| error.name(era).to_owned()));
    Some(if parts.is_empty() { "ok".to_owned() } else { few(&parts, ", ") })
}

/// Returns what has become of the records at these offsets, for the audit.
pub fn fate_of(account: &ShareAccount, range: Range<i64>) -> Option<String> {
    let entry = |Entry { fate, deliveries, .. }: &Entry| match deliveries {
        0 => fate.names().1.to_owned(),
        1 if *fate == Fate::Accepted => fate.names().1.to_owned(),
        1 => format!("{}, delivered once", fate.names().1),
        _ => format!("{}, delivered {deliveries} times", fate.names().1),
    };
    let placed = |it: &Entry| {
        format!(
            "{} {}",
            offset_range(it.offsets.start.max(range.start), it.offsets.end.min(range.end) - 1),
            entry(it)
        )
    };
    let fates = match account.of(range.clone()) {
        [only] => vec![entry(only)],
        several => several.iter().map(placed).collect(),
    };
    (!fates.is_empty()).then(|| format!("group {}: {}", account.group, few(&fates, "; ")))
}

/// Returns a phrase for each kind of damage in each account.
pub fn damage(accounts: &[ShareAccount]) -> Vec<String> {
    let mut phrases = Vec::new();
    for account @ ShareAccount { group, partition, .. } in accounts {
        for (fate, verb) in
            [(Fate::Skipped, "SKIPS"), (Fate::Exhausted, "ARCHIVES"), (Fate::Deleted, "MISSES")]
        {
            let own = account.entries.iter().filter(|entry| entry.fate == fate);
            let (count, first) =
                (account.count(|entry| entry.fate == fate), own.map(|entry| entry.offsets.start).next());
            let reason = match fate {
                Fate::Exhausted => " at the delivery limit",
                Fate::Deleted => " that the log no longer has",
                _ => "",
            };
            phrases.extend(first.map(|first| {
                format!(
                    "share group {group} {verb} {} of {partition}{reason}, from offset {first}",
                    records(count)
                )
            }));
        }
        let waiting = records(account.count(|entry| entry.fate == Fate::Unfinished));
        let stall = |span: kafka::time::Micros| {
            format!(
                "share group {group} has made NO PROGRESS in {partition} for {} s, with {waiting} unfinished",
                span.millis() / 1000
            )
        };
        phrases.extend(account.stalled_for.map(stall));
    }
    phrases
}

/// Returns a phrase for each share consumer that an exception from `poll` has stopped.
pub(crate) fn failures(nodes: &Nodes) -> Vec<String> {
    let failure = |slot: &NodeSlot| {
        let Process::Consumer(consumer) = &*slot.process else { return None };
        let error = consumer.share()?.failure()?;
        let hint = if error == ErrorCode::UNSUPPORTED_VERSION { " (it needs share.version 1)" } else { "" };
        Some(format!("{} has STOPPED, because `poll` threw {}{hint}", slot.name, error.newest_name()))
    };
    nodes.slots.iter().filter_map(failure).collect()
}

/// Returns a line with the totals of each share group.
pub fn totals(accounts: &[ShareAccount]) -> Vec<String> {
    let line = |own: &[ShareAccount]| {
        let count = |is_counted: &dyn Fn(&Entry) -> bool| {
            own.iter().map(|account| account.count(is_counted)).sum::<u64>()
        };
        let fates = Fate::ALL.map(|fate| (fate, count(&|entry| entry.fate == fate)));
        let fates = fates.iter().filter(|(fate, count)| *count > 0 || *fate == Fate::Accepted);
        let fates = Vec::from_iter(fates.map(|(fate, count)| format!("{count} {}", fate.names().1)));
        format!(
            "share group {}: {}; {} delivered again",
            own[0].group,
            fates.join(", "),
            count(&|entry| entry.deliveries > 1)
        )
    };
    accounts.chunk_by(|one, next| one.group == next.group).map(line).collect()
}

/// Returns the accounts as JSON.
pub fn json(accounts: &[ShareAccount]) -> serde_json::Value {
    let entry = |Entry { offsets, fate, deliveries }: &Entry| serde_json::json!({ "first": offsets.start, "last": offsets.end - 1, "fate": fate.names().0, "deliveries": deliveries });
    let account = |it: &ShareAccount| {
        serde_json::json!({
            "group": &*it.group,
            "partition": it.partition.to_string(),
            "start": it.start,
            "stalled_ms": it.stalled_for.map(|span| span.millis()),
            "records": Vec::from_iter(it.entries.iter().map(entry)),
        })
    };
    accounts.iter().map(account).collect()
}
