//! Builds the lines about clients in the story. These lines describe the events that clients report, and the results
//! that clients deliver to their applications.

use super::wording::{LineContext, Wording, listed, once, plain, story_line};
use super::{Zoom, group_lines, quorum_lines, share_lines, transaction_lines};
use crate::base::layout::few;
use crate::base::nodes::Process;
use crate::base::record_name::RecordName;
use kafka::command::Delivery;
use kafka::consumer::application::AfterException;
use kafka::endpoint::{Address, Host};
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::produce::Acks;
use kafka::note::ClientNote;

/// Returns the level of detail at which a story tells that a connection has ended. Brokers, controllers and admin tools
/// have many connections, and other lines already report the effects of losing one.
fn zoom_of_connections(context: &LineContext<'_>) -> Zoom {
    match &*context.nodes.slot(context.node).process {
        Process::Producer(_) | Process::Consumer(_) | Process::Custom(_) => Zoom::Story,
        _ => Zoom::Messages,
    }
}

/// Returns the story line for an event that a client reports, such as a metadata refresh. Returns `None` if the line is
/// too detailed for the story level.
pub(super) fn client(note: &ClientNote, context: &LineContext<'_>) -> Option<Wording> {
    let wording = match note {
        ClientNote::MetadataRefreshed { changes, broker } if changes.is_empty() => {
            context.if_recorded(Zoom::Messages)?;
            let broker = context.nodes.name(*broker);
            plain(Zoom::Messages, format!("refreshes its metadata from {broker}: no change"))
        }
        ClientNote::MetadataRefreshed { changes, broker } => {
            // A consumer also refreshes its metadata while it has not found its group coordinator yet. Hide these
            // refreshes at the default level of detail.
            let is_new = group_lines::member_of(context)
                .is_some_and(|member| member.membership.coordinator().is_none());
            let zoom = if is_new { Zoom::Messages } else { Zoom::Story };
            let changes: Vec<String> = changes
                .iter()
                .map(|(partition, leader, _)| match leader {
                    Some(leader) => {
                        format!("{partition} is led by {broker}", broker = context.broker(*leader))
                    }
                    None => format!("{partition} has no leader"),
                })
                .collect();
            let (broker, leader_changes) = (context.nodes.name(*broker), few(&changes, ", "));
            plain(zoom, format!("refreshes its metadata from {broker}: {leader_changes}"))
        }
        ClientNote::Retries { send, partition, error, broker } => {
            let named = context.name_of(*send);
            let zoom = if named.is_some() { Zoom::Story } else { Zoom::Messages };
            context.if_recorded(zoom)?;
            let what = named.map_or("a batch".to_owned(), |name| name.to_string());
            let error = error.name(context.era());
            let broker = context.broker(*broker);
            let before = format!("gets {error} from {broker}, will retry sending ");
            context.ongoing(*partition, listed(zoom, before, what, ""))
        }
        ClientNote::ProducerIdGiven { id, epoch } => {
            plain(Zoom::Story, format!("is idempotent: it has producer id {id}, epoch {epoch}"))
        }
        ClientNote::ProducerIdGivenUp { .. } => {
            plain(Zoom::Story, "DISCARDS its producer id and requests a new one")
        }
        ClientNote::NumbersFromZero { partition, epoch, .. } => {
            let before = "restarts its sequence numbers FROM 0, in producer epoch ";
            context.ongoing(*partition, listed(Zoom::Story, before, epoch.to_string(), ""))
        }
        ClientNote::AsksForEpoch { transactional_id } => {
            plain(Zoom::Story, format!("sends InitProducerId for {transactional_id}"))
        }
        ClientNote::TransactionCoordinatorFound { transactional_id, broker } => {
            let broker = context.broker(*broker);
            once(format!("finds the coordinator of {transactional_id}: {broker}"))
        }
        ClientNote::TransactionsReady { id, epoch } => {
            plain(Zoom::Story, format!("has producer id {id}, epoch {epoch}"))
        }
        ClientNote::AddsToTransaction { partitions } => {
            let partitions: Vec<String> = partitions.iter().map(ToString::to_string).collect();
            let partitions = few(&partitions, ", ");
            plain(Zoom::Story, format!("adds {partitions} to its transaction"))
        }
        ClientNote::CoordinatorBusy => {
            once("waits: its coordinator is still completing the previous transaction")
        }
        ClientNote::Fenced { .. } => plain(Zoom::Story, "is FENCED: its producer epoch is too old"),
        ClientNote::TopicDenied { topic } => {
            once(format!("gets TOPIC_AUTHORIZATION_FAILED for the metadata of {topic}"))
        }
        ClientNote::ProducerDenied { error, is_fatal, .. } => {
            let error = error.name(context.era());
            once(match is_fatal {
                true => format!("has a FATAL error, and can send NO further records: {error}"),
                false => format!("gets {error}: its waiting sends fail, and later ones try again"),
            })
        }
        ClientNote::CanOnlyAbort { error, .. } => {
            plain(Zoom::Story, format!("can only ABORT its transaction: {}", error.name(context.era())))
        }
        ClientNote::TransactionsEnd { error, .. } => {
            let error = error.name(context.era());
            plain(Zoom::Story, format!("has a FATAL error, and can run NO further transactions: {error}"))
        }
        ClientNote::BufferFull { .. } => once("its buffer is FULL: the application blocks in send()"),
        ClientNote::SendReturns { lasted, queued } => {
            let behind = match queued {
                0 => String::new(),
                1 => "; 1 more call is due".to_owned(),
                more => format!("; {more} more calls are due"),
            };
            let lasted = super::duration::in_two_units(*lasted);
            once(format!("send() has BLOCKED its thread for {lasted}{behind}"))
        }
        ClientNote::BatchSplit { partition, parts } => {
            let text = match parts {
                1 => format!(
                    "{partition}: a batch rejected as too large is resent whole, because it fits in batch.size"
                ),
                _ => format!("{partition}: a batch is rejected as too large: splits it into {parts} batches"),
            };
            once(text)
        }
        ClientNote::SenderDies => {
            plain(Zoom::Story, "its sender thread DIES of StackOverflowError: nothing more is sent")
        }
        ClientNote::BatchForgotten { partition } => plain(
            Zoom::Story,
            format!("{partition}: has LOST TRACK of an in-flight batch, and cannot retry it"),
        ),
        ClientNote::FetchedInVain { partition, is_paused } => {
            let why = if *is_paused { "the partition is paused" } else { "fetch position not validated" };
            once(format!("{partition}: discards fetched records: {why}"))
        }
        ClientNote::SendHangs { .. } => {
            once("`send()` loops forever choosing a partition: the application HANGS")
        }
        ClientNote::Rebootstraps => {
            once("cannot reach any known broker: discards its metadata, and uses bootstrap.servers again")
        }
        ClientNote::LookupFailed { host: Host::Name(node) } => {
            once(format!("cannot resolve the name of {} (UnknownHostException)", context.nodes.name(*node)))
        }
        ClientNote::LookupFailed { .. } => {
            once("cannot resolve the name of all brokers (UnknownHostException)")
        }
        ClientNote::AddressReused { node, .. } => once(format!(
            "tries the address that it has kept for {} again, without a lookup",
            context.nodes.name(*node)
        )),
        ClientNote::AdvertisedHostFailed { node, host } => {
            let host = match host {
                Host::Address(Address::Loopback) => "localhost, which that node advertises",
                Host::Address(Address::Stable(_)) => "its stable address",
                _ => "the address that it knows",
            };
            once(format!("cannot connect to {} at {host}", context.nodes.name(*node)))
        }
        ClientNote::WrongBroker { wanted, reached } => {
            let (wanted, reached) = (context.nodes.name(*wanted), context.nodes.name(*reached));
            once(format!(
                "connects to the address that it has for {wanted}, and reaches {reached} WITHOUT NOTICING"
            ))
        }
        ClientNote::WrongBrokerRefused { wanted, reached } => {
            let (wanted, reached) = (context.nodes.name(*wanted), context.nodes.name(*reached));
            once(format!(
                "wants {wanted}, but {reached} answers REBOOTSTRAP_REQUIRED: uses bootstrap.servers again"
            ))
        }
        ClientNote::TopicForgotten { topic } => {
            plain(Zoom::Story, format!("expires the metadata of idle topic {topic}"))
        }
        ClientNote::RecordThrew { partition, offset, then } => {
            let then = match then {
                AfterException::PollAgain => "polls again without processing the remaining records",
                AfterException::SkipRecord => "skips the record",
                AfterException::Retry => "seeks back to the record",
                AfterException::Restart => "its process exits",
                AfterException::Close => "closes the consumer",
            };
            plain(Zoom::Story, format!("THROWS on offset {offset} of {partition}, and {then}"))
        }
        ClientNote::IdleConnectionClosed { node } => {
            let node = context.nodes.name(*node);
            plain(
                zoom_of_connections(context),
                format!("closes its idle connection to {node} (connections.max.idle.ms)"),
            )
        }
        ClientNote::ConnectionLost { node, timed_out } => {
            let node = context.nodes.name(*node);
            let text = match timed_out {
                true => format!("times out waiting for {node} and disconnects"),
                false => format!("loses its connection to {node}"),
            };
            // A client can time out and disconnect again and again. Print only the first such disconnection, and count
            // the repetitions. A disconnection for any other reason is printed every time.
            Wording { once: *timed_out, ..plain(zoom_of_connections(context), text) }
        }
        ClientNote::PositionChecked { epoch, end_offset, position, partition } => plain(
            Zoom::Story,
            format!(
                "{partition_prefix}validates its position {position} with the leader: \
                 epoch {epoch} ended at {end_offset}",
                partition_prefix = context.of(*partition)
            ),
        ),
        ClientNote::PositionReset { partition, offset } => plain(
            Zoom::Messages,
            format!("{partition_prefix}position set to {offset}", partition_prefix = context.of(*partition)),
        ),
        ClientNote::CoordinatorFound { .. } | ClientNote::EpochRefused { .. } => {
            once(group_lines::of_member(note, context))
        }
        ClientNote::Joins { .. }
        | ClientNote::DealsOut { .. }
        | ClientNote::PollTimedOut { .. }
        | ClientNote::RevokesSlowly { .. } => plain(Zoom::Story, group_lines::of_member(note, context)),
        ClientNote::InstanceFenced { .. } => {
            once("is FENCED, and stops its heartbeats: its group.instance.id has another member id")
        }
        ClientNote::Polls | ClientNote::PollReturned { .. } if context.closest < Zoom::Effects => {
            return None;
        }
        ClientNote::KilledByRecord { partition, offset } => {
            plain(Zoom::Story, format!("dies while it processes offset {offset} of {partition}"))
        }
        ClientNote::LocksRenewed { records } => {
            plain(Zoom::Story, format!("renews the locks of {}", share_lines::records(*records as u64)))
        }
        ClientNote::AcknowledgementFailed { partition, records, error } => {
            let (records, error) = (share_lines::records(*records as u64), error.newest_name());
            plain(Zoom::Story, format!("its acknowledgement of {records} of {partition} fails: {error}"))
        }
        ClientNote::ShareConsumerFailed { error } => {
            plain(Zoom::Messages, format!("the share consumer stops after {}", error.newest_name()))
        }
        ClientNote::Polls => plain(Zoom::Effects, "its application polls"),
        ClientNote::PollReturned { records } => {
            plain(Zoom::Effects, format!("`poll` returns {records} records"))
        }
        ClientNote::FetchRefused { partition, offset, error } => {
            let before =
                format!("gets {error} when fetching from offset ", error = error.name(context.era()));
            let wording = listed(Zoom::Story, before, offset.to_string(), "");
            context.ongoing(*partition, wording)
        }
    };
    Some(wording)
}

/// Returns the line for a position that `auto.offset.reset` has chosen because the consumer had none.
fn first_position(partition: TopicPartition, offset: Offset, context: &LineContext<'_>) -> Wording {
    let prefix = context.of(partition);
    let Some(member) = group_lines::member_of(context) else {
        return plain(Zoom::Messages, format!("{prefix}position set to {offset}"));
    };
    let group = member.membership.group();
    // A new group that starts at offset 0 neither skips nor repeats a record.
    let matters = offset > Offset::ZERO || context.news.has_read(group, partition);
    let text = format!("{prefix}group {group} has no committed offset: auto.offset.reset starts at {offset}");
    plain(if matters { Zoom::Story } else { Zoom::Messages }, text)
}

/// Returns the story line for a result that a client delivers to its application, such as an acknowledgement. Returns
/// `None` if the line is too detailed for the story level.
pub fn delivery(delivery: &Delivery, context: &LineContext<'_>) -> Option<Wording> {
    let wording = match delivery {
        Delivery::Acked { send, partition, base_offset, .. } => {
            // With `acks=0` there is no response: the producer only knows that the batch was sent.
            let waits = || context.ledger.get(*send).is_some_and(|send| send.acks != Acks::None);
            let done = if base_offset.is_some() || waits() { " acked" } else { " sent, acks=0" };
            let tombstone = || {
                context.ledger.get(*send).filter(|send| send.record == RecordName::Tombstone)?;
                context.names.tombstone_at(*partition, (*base_offset)?)
            };
            match context.name_of(*send).or_else(tombstone) {
                Some(name) => listed(Zoom::Story, "", name.to_string(), done),
                None => {
                    context.if_recorded(Zoom::Messages)?;
                    listed(Zoom::Messages, "", "a batch", done)
                }
            }
        }
        Delivery::Failed { send, error, may_have_been_appended, partition } => {
            let error = error.name(context.era());
            let [one, several] = match may_have_been_appended {
                true => ["the record may have been written", "the records may have been written"],
                false => ["the record was not written", "the records were not written"],
            };
            let words = |whether_written: &str| format!(" FAILED: {error}; {whether_written}");
            let named = context.name_of(*send);
            let item = named.as_ref().map_or("a batch".to_owned(), |name| name.to_string());
            let wording =
                Wording { several: Some(words(several)), ..listed(Zoom::Story, "", item, words(one)) };
            match named {
                Some(_) => Wording { of: context.many.then_some(*partition), ..wording },
                None => {
                    let records = context.ledger.get(*send).map_or(1, |send| send.count as u64);
                    context.ongoing(*partition, Wording { records, ..wording })
                }
            }
        }
        Delivery::Transaction { call, result } => {
            plain(Zoom::Story, transaction_lines::returned(*call, *result, context.era()))
        }
        Delivery::Rebalanced(event) => group_lines::rebalanced(event, context),
        Delivery::Worked(portion) => story_line(group_lines::worked(portion, context)),
        Delivery::Committed { result: Ok(()), .. } if context.closest < Zoom::Messages => return None,
        Delivery::Committed { offsets, result, .. } => {
            group_lines::committed(offsets, *result, context.era())
        }
        Delivery::Polled { partition, from, position, batches, broker, .. } => {
            let new: Vec<_> = batches.iter().filter(|batch| batch.header.last_offset() >= *from).collect();
            let named = |batch: &&kafka::log::batch::RecordBatch| {
                context.names.is_named(*partition, batch.header.base_offset, batch.header.crc)
            };
            let zoom = if new.iter().any(named) { Zoom::Story } else { Zoom::Messages };
            context.if_recorded(zoom)?;
            let records = context.names.cells_from(*partition, new.iter().copied(), *from);
            // Because of `max.poll.records`, a poll may return only part of its last batch.
            let last = new.last().map_or(*position, |batch| batch.header.last_offset());
            let up_to_offset = if *position <= last {
                format!(", up to offset {last_returned}", last_returned = position.0 - 1)
            } else {
                String::new()
            };
            let (partition_prefix, broker) = (context.of(*partition), context.broker(*broker));
            plain(zoom, format!("{partition_prefix}reads {records}{up_to_offset} from {broker}"))
        }
        Delivery::PositionReset { partition, from, to: new_offset } => match from {
            Some(old_offset) => plain(
                Zoom::Story,
                format!(
                    "{partition_prefix}its position is RESET from {old_offset} to {new_offset}",
                    partition_prefix = context.of(*partition)
                ),
            ),
            None => first_position(*partition, *new_offset, context),
        },
        Delivery::LogTruncated { partition, position, diverges_at } => {
            let end = diverges_at.map_or("a lower offset".to_owned(), |offset| format!("offset {offset}"));
            let exception =
                format!("LogTruncationException at offset {position} (the log was truncated at {end})");
            group_lines::thrown(context.of(*partition), &exception, context)
        }
        Delivery::OffsetOutOfRange { partition, position: Offset::NONE } => {
            let exception =
                "NoOffsetForPartitionException (no offset is committed, and auto.offset.reset is none)";
            group_lines::thrown(context.of(*partition), exception, context)
        }
        Delivery::OffsetOutOfRange { partition, position } => {
            let exception = format!("OffsetOutOfRangeException at offset {position}");
            group_lines::thrown(context.of(*partition), &exception, context)
        }
        Delivery::EndOffset { partition, offset, broker } => plain(
            Zoom::Story,
            format!(
                "{partition_prefix}learns from {broker} that the log ends at offset {offset}",
                partition_prefix = context.of(*partition),
                broker = context.broker(*broker)
            ),
        ),
        Delivery::Taken { count, .. } => plain(Zoom::Effects, format!("receives {count} records")),
        Delivery::TransactionsListed(all) => plain(Zoom::Story, transaction_lines::listed(all)),
        Delivery::TransactionDescribed(description) => {
            plain(Zoom::Story, transaction_lines::description(description))
        }
        Delivery::ProducersDescribed(of, all) => plain(Zoom::Story, transaction_lines::producers(*of, all)),
        Delivery::Moving(moving) => plain(Zoom::Story, quorum_lines::moving(moving)),
        Delivery::Done(Ok(())) => plain(Zoom::Messages, "done"),
        Delivery::Done(Err(refused)) => {
            let error = refused.name(context.era());
            let separator = if refused.message.is_empty() { "" } else { ": " };
            plain(Zoom::Story, format!("REJECTED: {error}{separator}{}", refused.message))
        }
    };
    Some(wording)
}
