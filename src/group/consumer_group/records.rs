//! The records of a consumer group in `__consumer_offsets`, in Kafka's binary format.
//!
//! A key has its type, the group id and for some types a further string. A value has the version 0 and the flexible
//! encoding, and null is a tombstone.
//!
//! | type | rest of the key    | value                                                                       |
//! |------|--------------------|-----------------------------------------------------------------------------|
//! | 3    |                    | the group epoch; from 4.1 on a hash of the subscribed topics                |
//! | 4    |                    | in 4.0, the subscribed topics                                               |
//! | 5    | member id          | the member's subscription                                                   |
//! | 6    |                    | the assignment epoch; from 4.3 on the time of the assignment                |
//! | 7    | member id          | the member's target assignment                                              |
//! | 8    | member id          | the member's epoch and partitions; from 4.3 on the epoch of each partition  |
//! | 16   | regular expression | the topics that match                                                       |

use super::state::{
    Assignment, ClassicProtocols, Matches, MemberState, Owned, Partitions, Subscription, TopicSizes, by_topic,
};
use crate::collections::Collect;
use crate::coordinator::encoding::{end, nested, read_end, write_list};
use crate::group::Name;
use crate::ids::TopicId;
use crate::messages::schema::{Malformed, Reader, Writer};
use crate::rules::Rules;
use crate::time::Timestamp;
use bytes::Bytes;
use std::sync::Arc;

/// A record of a consumer group. A value of `None` is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Record {
    /// The group epoch, and the hash of the subscribed topics or 0.
    Epoch(Option<(i32, i64)>),
    /// The id and the partition count of each subscribed topic.
    Topics(Option<TopicSizes>),
    /// The subscription of a member.
    Subscription(Name, Option<Arc<Subscription>>),
    /// The assignment epoch, and when that assignment was computed.
    TargetEpoch(Option<(i32, Option<Timestamp>)>),
    /// The target assignment of a member.
    Target(Name, Option<Arc<Partitions>>),
    /// The current assignment of a member.
    Assignment(Name, Option<Arc<Assignment>>),
    /// The topics that match a regular expression.
    Matches(Name, Option<Matches>),
}

impl Record {
    /// Returns whether the record is a tombstone.
    pub fn is_tombstone(&self) -> bool {
        use Record::*;
        matches!(
            self,
            Epoch(None)
                | Topics(None)
                | Subscription(_, None)
                | TargetEpoch(None)
                | Target(_, None)
                | Assignment(_, None)
                | Matches(_, None)
        )
    }

    /// Serializes the key and the value, as a broker with these rules does.
    pub fn write(&self, group: &str, rules: &Rules) -> (Bytes, Option<Bytes>) {
        let (kind, name) = match self {
            Record::Epoch(_) => (3, None),
            Record::Topics(_) => (4, None),
            Record::Subscription(member, _) => (5, Some(member)),
            Record::TargetEpoch(_) => (6, None),
            Record::Target(member, _) => (7, Some(member)),
            Record::Assignment(member, _) => (8, Some(member)),
            Record::Matches(pattern, _) => (16, Some(pattern)),
        };
        let mut key = Writer::versioned(kind);
        key.string(group);
        name.into_iter().for_each(|name| key.string(name));
        let mut value = Writer::flexible();
        value.int16(0);
        let tagged = match self {
            Record::Epoch(Some((epoch, hash))) => {
                value.int32(*epoch);
                (*hash != 0).then(|| nested(|field| field.int64(*hash)))
            }
            Record::Topics(Some(sizes)) => {
                write_list(
                    &mut value,
                    Vec::from_iter(sizes.iter()).into_iter(),
                    |value, (name, (id, partitions))| {
                        value.uuid(id.0);
                        value.string(name);
                        value.int32(*partitions);
                        // The racks of the partitions, which no release writes.
                        value.length(0);
                        end(value, None);
                    },
                );
                None
            }
            Record::Subscription(_, Some(subscription)) => Some(write_subscription(&mut value, subscription)),
            Record::TargetEpoch(Some((epoch, at))) => {
                value.int32(*epoch);
                at.map(|at| nested(|field| field.int64(at.0)))
            }
            Record::Target(_, Some(target)) => {
                write_partitions(&mut value, target.iter(), None);
                None
            }
            Record::Assignment(_, Some(assignment)) => {
                value.int32(assignment.epoch);
                value.int32(assignment.previous_epoch);
                value.int8(assignment.state as i8);
                for owned in [&assignment.assigned, &assignment.revoking] {
                    write_partitions(
                        &mut value,
                        owned.keys(),
                        rules.older_commit.is_checked_by_partition().then_some(owned),
                    );
                }
                None
            }
            Record::Matches(_, Some(matches)) => {
                write_list(&mut value, matches.topics.iter(), |value, name| value.string(name));
                value.int64(matches.version);
                value.int64(matches.timestamp.0);
                None
            }
            _ => return (key.finish(), None),
        };
        end(&mut value, tagged);
        (key.finish(), Some(value.finish()))
    }

    /// Deserializes a record, and returns it with its group id. Returns `None` for a key of another type.
    ///
    /// # Errors
    /// If the bytes are not a valid record of their type.
    pub fn read(key: &Bytes, value: Option<&Bytes>) -> Result<Option<(Name, Record)>, Malformed> {
        let mut key = Reader::new(key);
        let kind = key.int16()?;
        if !matches!(kind, 3..=8 | 16) {
            return Ok(None);
        }
        let (group, mut value) = (key.string()?, value.map(Reader::flexible));
        if value.as_mut().is_some_and(|value| value.int16() != Ok(0)) {
            return Err(Malformed);
        }
        let value = value.as_mut();
        let record = match kind {
            3 => Record::Epoch(
                value.map(read_number).transpose()?.map(|(epoch, hash)| (epoch, hash.unwrap_or(0))),
            ),
            4 => Record::Topics(value.map(read_topics).transpose()?),
            5 => Record::Subscription(key.string()?, value.map(read_subscription).transpose()?.map(Arc::new)),
            6 => Record::TargetEpoch(
                value.map(read_number).transpose()?.map(|(epoch, at)| (epoch, at.map(Timestamp))),
            ),
            7 => {
                let target = value.map(|value| read_partitions(value, 0)).transpose()?;
                Record::Target(key.string()?, target.map(|target| Arc::new(target.into_keys().collect_set())))
            }
            8 => Record::Assignment(key.string()?, value.map(read_assignment).transpose()?.map(Arc::new)),
            _ => Record::Matches(key.string()?, value.map(read_matches).transpose()?),
        };
        Ok(Some((group, record)))
    }
}

pub(in crate::group) fn write_partitions<'a>(
    writer: &mut Writer,
    all: impl Iterator<Item = &'a (TopicId, i32)>,
    epochs: Option<&Owned>,
) {
    write_list(writer, by_topic(all).into_iter(), |writer, (id, numbers)| {
        writer.uuid(id.0);
        write_list(writer, numbers.iter(), |writer, number| writer.int32(*number));
        let write_epochs = |epochs: &Owned| {
            nested(|field| {
                write_list(field, numbers.iter(), |field, number| field.int32(epochs[&(id, *number)]))
            })
        };
        end(writer, epochs.map(write_epochs));
    });
}

/// Reads partitions. Those without an epoch of their own get `epoch`.
pub(in crate::group) fn read_partitions(reader: &mut Reader, epoch: i32) -> Result<Owned, Malformed> {
    let mut owned = Owned::new();
    reader.list(|reader| {
        let (id, numbers) = (TopicId(reader.uuid()?), reader.list(Reader::int32)?);
        let epochs = read_end(reader, |field| field.nullable_list(Reader::int32))?.flatten();
        let epochs = epochs
            .filter(|epochs| epochs.len() == numbers.len())
            .unwrap_or_else(|| vec![epoch; numbers.len()]);
        owned.extend(numbers.into_iter().map(|number| (id, number)).zip(epochs));
        Ok(())
    })?;
    Ok(owned)
}

/// Writes the fields of a subscription, and returns its tagged field.
fn write_subscription(writer: &mut Writer, subscription: &Subscription) -> Bytes {
    writer.nullable_string(subscription.instance.as_deref());
    writer.nullable_string(subscription.rack.as_deref());
    writer.string(&subscription.client);
    writer.string(&subscription.host);
    write_list(writer, subscription.topics.iter(), |writer, name| writer.string(name));
    writer.string(subscription.pattern.as_deref().unwrap_or_default());
    writer.int32(subscription.rebalance_timeout);
    writer.nullable_string(subscription.assignor.as_deref());
    nested(|field| {
        field.unsigned_varint(subscription.classic.is_some().into());
        let Some(classic) = &subscription.classic else { return };
        field.int32(classic.session_timeout);
        write_list(field, classic.protocols.iter(), |field, (name, bytes)| {
            field.string(name);
            field.bytes(bytes);
            end(field, None);
        });
        end(field, None);
    })
}

fn read_subscription(reader: &mut Reader) -> Result<Subscription, Malformed> {
    let classic = |field: &mut Reader| {
        if field.unsigned_varint()? == 0 {
            return Ok(None);
        }
        let session_timeout = field.int32()?;
        let protocols = field.list(|field| {
            let protocol = (field.string()?, field.bytes()?);
            field.end_of_struct().map(|()| protocol)
        })?;
        Ok(Some(ClassicProtocols { session_timeout, protocols }))
    };
    Ok(Subscription {
        instance: reader.nullable_string()?,
        rack: reader.nullable_string()?,
        client: reader.string()?,
        host: reader.string()?,
        topics: Arc::new(reader.list(Reader::string)?.into_iter().collect_btree_set()),
        pattern: reader.nullable_string()?.filter(|pattern| !pattern.is_empty()),
        rebalance_timeout: reader.int32()?,
        assignor: reader.nullable_string()?,
        classic: read_end(reader, classic)?.flatten(),
    })
}

/// Reads an epoch, and the number in its tagged field.
pub(in crate::group) fn read_number(reader: &mut Reader) -> Result<(i32, Option<i64>), Malformed> {
    Ok((reader.int32()?, read_end(reader, Reader::int64)?))
}

fn read_topics(reader: &mut Reader) -> Result<TopicSizes, Malformed> {
    let topics = reader.list(|reader| {
        let (id, name, partitions) = (TopicId(reader.uuid()?), reader.string()?, reader.int32()?);
        reader.list(|racks| {
            racks.int32().and_then(|_| racks.list(Reader::string)).and_then(|_| racks.end_of_struct())
        })?;
        reader.end_of_struct().map(|()| (name, (id, partitions)))
    })?;
    Ok(topics.into_iter().collect_map())
}

fn read_assignment(reader: &mut Reader) -> Result<Assignment, Malformed> {
    let (epoch, previous_epoch, state) = (reader.int32()?, reader.int32()?, reader.int8()?);
    let states = [MemberState::Stable, MemberState::Unrevoked, MemberState::Unreleased];
    Ok(Assignment {
        epoch,
        previous_epoch,
        state: states.into_iter().find(|known| *known as i8 == state).ok_or(Malformed)?,
        assigned: read_partitions(reader, epoch.max(0))?,
        revoking: read_partitions(reader, epoch.max(0))?,
    })
}

fn read_matches(reader: &mut Reader) -> Result<Matches, Malformed> {
    let topics = reader.list(Reader::string)?.into_iter().collect_btree_set();
    Ok(Matches { topics, version: reader.int64()?, timestamp: Timestamp(reader.int64()?) })
}
