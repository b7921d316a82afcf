//! The records of a share group in `__consumer_offsets`, in Kafka's binary format.
//!
//! | type | rest of the key | value                                                       |
//! |------|-----------------|-------------------------------------------------------------|
//! | 10   | member id       | the member's subscription                                   |
//! | 11   |                 | the group epoch, and a hash of the subscribed topics        |
//! | 12   |                 | the assignment epoch; from 4.3 on the time of the assignment |
//! | 13   | member id       | the member's target assignment                              |
//! | 14   | member id       | the member's epoch and partitions                           |
//! | 15   |                 | which partitions have a state in the share coordinator      |

use super::state::{ShareSubscription, StatePartitions};
use crate::collections::Collect;
use crate::coordinator::encoding::{end, nested, write_list};
use crate::group::Name;
use crate::group::consumer_group::records::{read_number, read_partitions, write_partitions};
use crate::group::consumer_group::{Partitions, by_topic};
use crate::group::metadata::CLIENT_HOST;
use crate::ids::TopicId;
use crate::messages::schema::{Malformed, Reader, Writer};
use crate::time::Timestamp;
use bytes::Bytes;
use std::sync::Arc;

/// A record of a share group. A value of `None` is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::group) enum Record {
    Subscription(Name, Option<Arc<ShareSubscription>>),
    Epoch(Option<(i32, i64)>),
    TargetEpoch(Option<(i32, Option<Timestamp>)>),
    Target(Name, Option<Arc<Partitions>>),
    /// The epoch of a member, its previous epoch, and its partitions.
    Assignment(Name, Option<((i32, i32), Arc<Partitions>)>),
    Partitions(Option<Arc<StatePartitions>>),
}

impl Record {
    pub fn is_tombstone(&self) -> bool {
        use Record::*;
        matches!(
            self,
            Subscription(_, None)
                | Epoch(None)
                | TargetEpoch(None)
                | Target(_, None)
                | Assignment(_, None)
                | Partitions(None)
        )
    }

    /// Serializes the key and the value.
    pub fn write(&self, group: &str) -> (Bytes, Option<Bytes>) {
        let (kind, member) = match self {
            Record::Subscription(member, _) => (10, Some(member)),
            Record::Epoch(_) => (11, None),
            Record::TargetEpoch(_) => (12, None),
            Record::Target(member, _) => (13, Some(member)),
            Record::Assignment(member, _) => (14, Some(member)),
            Record::Partitions(_) => (15, None),
        };
        let mut key = Writer::versioned(kind);
        key.string(group);
        member.into_iter().for_each(|member| key.string(member));
        let (mut value, mut tagged) = (Writer::flexible(), None);
        value.int16(0);
        match self {
            Record::Subscription(_, Some(subscription)) => {
                value.nullable_string(subscription.rack.as_deref());
                value.string(&subscription.client);
                value.string(CLIENT_HOST);
                write_list(&mut value, subscription.topics.iter(), |value, name| value.string(name));
            }
            Record::Epoch(Some((epoch, hash))) => {
                value.int32(*epoch);
                value.int64(*hash);
            }
            Record::TargetEpoch(Some((epoch, at))) => {
                value.int32(*epoch);
                tagged = at.map(|at| nested(|field| field.int64(at.0)));
            }
            Record::Target(_, Some(target)) => write_partitions(&mut value, target.iter(), None),
            Record::Assignment(_, Some(((epoch, previous), assigned))) => {
                value.int32(*epoch);
                value.int32(*previous);
                // The state of a member, which is always stable.
                value.int8(0);
                write_partitions(&mut value, assigned.iter(), None);
            }
            Record::Partitions(Some(all)) => write_state_partitions(&mut value, all),
            _ => return (key.finish(), None),
        }
        end(&mut value, tagged);
        (key.finish(), Some(value.finish()))
    }

    /// Deserializes a record, and returns it with its group id. Returns `None` for a key of another type.
    pub fn read(key: &Bytes, value: Option<&Bytes>) -> Result<Option<(Name, Record)>, Malformed> {
        let mut key = Reader::new(key);
        let kind @ 10..=15 = key.int16()? else { return Ok(None) };
        let (group, mut value) = (key.string()?, value.map(Reader::flexible));
        if value.as_mut().is_some_and(|value| value.int16() != Ok(0)) {
            return Err(Malformed);
        }
        let value = value.as_mut();
        let partitions =
            |value: &mut Reader| Ok(Arc::new(read_partitions(value, 0)?.into_keys().collect_set()));
        let record = match kind {
            10 => Record::Subscription(key.string()?, value.map(read_subscription).transpose()?),
            11 => Record::Epoch(value.map(|value| Ok((value.int32()?, value.int64()?))).transpose()?),
            12 => Record::TargetEpoch(
                value.map(read_number).transpose()?.map(|(epoch, at)| (epoch, at.map(Timestamp))),
            ),
            13 => Record::Target(key.string()?, value.map(partitions).transpose()?),
            14 => {
                let read = |value: &mut Reader| {
                    Ok(((value.int32()?, value.int32()?), value.int8().and_then(|_| partitions(value))?))
                };
                Record::Assignment(key.string()?, value.map(read).transpose()?)
            }
            _ => Record::Partitions(value.map(read_state_partitions).transpose()?),
        };
        Ok(Some((group, record)))
    }
}

fn read_subscription(value: &mut Reader) -> Result<Arc<ShareSubscription>, Malformed> {
    let (rack, client, _host) = (value.nullable_string()?, value.string()?, value.string()?);
    Ok(Arc::new(ShareSubscription {
        rack,
        client,
        topics: value.list(Reader::string)?.into_iter().collect_btree_set(),
    }))
}

fn write_state_partitions(value: &mut Writer, all: &StatePartitions) {
    let topic = |value: &mut Writer, id: TopicId| {
        value.uuid(id.0);
        value.string(&all.names[&id]);
    };
    for partitions in [&all.initializing, &all.initialized] {
        write_list(value, by_topic(partitions).into_iter(), |value, (id, numbers)| {
            topic(value, id);
            write_list(value, numbers.into_iter(), Writer::int32);
            end(value, None);
        });
    }
    write_list(value, Vec::from_iter(&all.deleting).into_iter(), |value, id| {
        topic(value, *id);
        end(value, None);
    });
}

fn read_state_partitions(value: &mut Reader) -> Result<Arc<StatePartitions>, Malformed> {
    let mut all = StatePartitions::default();
    for list in 0..3 {
        value.list(|value| {
            let id = TopicId(value.uuid()?);
            all.names.insert(id, value.string()?);
            match [&mut all.initializing, &mut all.initialized].into_iter().nth(list) {
                Some(partitions) => {
                    partitions.extend(value.list(Reader::int32)?.into_iter().map(|number| (id, number)))
                }
                None => _ = all.deleting.insert(id),
            }
            value.end_of_struct()
        })?;
    }
    Ok(Arc::new(all))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back() {
        let (id, member) = (TopicId(7), Name::from("m"));
        let partitions = Partitions::from([(id, 0), (id, 2)]);
        let state = StatePartitions {
            initializing: [(id, 1)].into(),
            initialized: partitions.clone(),
            deleting: [TopicId(8)].into(),
            names: [(id, "t".into()), (TopicId(8), "u".into())].into(),
        };
        let subscription =
            ShareSubscription { rack: Some("r".into()), client: "c".into(), topics: ["t".into()].into() };
        for record in [
            Record::Subscription(member.clone(), Some(Arc::new(subscription))),
            Record::Epoch(Some((3, -5))),
            Record::TargetEpoch(Some((3, Some(Timestamp(9))))),
            Record::Target(member.clone(), Some(Arc::new(partitions.clone()))),
            Record::Assignment(member.clone(), Some(((3, 2), Arc::new(partitions)))),
            Record::Partitions(Some(Arc::new(state))),
            Record::Assignment(member, None),
        ] {
            let (key, value) = record.write("g");
            assert_eq!(Record::read(&key, value.as_ref()), Ok(Some(("g".into(), record))));
        }
    }
}
