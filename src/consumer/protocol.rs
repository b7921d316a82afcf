//! The subscriptions and assignments that group members exchange through the coordinator, which treats them as opaque
//! bytes (`ConsumerProtocol`).
//!
//! | field | since version | purpose |
//! |---|---|---|
//! | subscription: topics, user data | 0 | |
//! | owned partitions | 1 (KIP-429) | the partitions that a cooperative member keeps |
//! | generation | 2 (KIP-792) | the generation in which it owned them |
//! | rack | 3 (KIP-881) | rack-aware assignment |
//! | assignment: partitions, user data | 0 | unchanged in every version |
//!
//! Each message starts with its version. A member that supports only an older version reads the fields that it knows,
//! and ignores the rest.
//!
//! Topic names are interned and never freed. Bytes that may come from a real client are therefore decoded with the
//! functions that intern no name: [`read_topics`], [`read_known_assignment`] and `read_known_subscription`.
//!
//! Left out: user data of an assignment, which none of Kafka's assignors has.

use super::assignor::Subscription;
use crate::era::{Era, Release};
use crate::ids::{Topic, TopicPartition};
use crate::java_map::{Grouping, JavaMap};
use crate::messages::schema::{Malformed, Reader, Writer};
use bytes::Bytes;

/// The newest consumer protocol version that each Kafka release supports, in ascending order of release. Kafka 3.4
/// added both versions 2 and 3.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::FIRST, 0), (Release::new(2, 4, 0), 1), (Release::new(3, 4, 0), 3)];

/// The protocol type of a group of consumers.
pub const PROTOCOL_TYPE: &str = "consumer";

/// Returns the newest version of the consumer protocol that a release writes.
pub fn newest_version(era: &Era) -> i16 {
    *era.release.look_up(VERSIONS).expect("the table has an entry for the first release")
}

/// Encodes a subscription in the format of the member's Kafka release.
pub fn write_subscription(subscription: &Subscription, era: &Era) -> Bytes {
    let version = newest_version(era);
    let mut topics = subscription.topics.clone();
    let mut owned = subscription.owned.clone();
    let is_sorted = era.rules.subscription_order.sorts_subscription();
    if is_sorted {
        topics.sort_unstable();
        owned.sort_unstable();
    }
    let mut writer = Writer::versioned(version);
    writer.length(topics.len());
    for topic in topics {
        writer.string(topic.name());
    }
    writer.nullable_bytes(subscription.user_data.as_ref());
    if version >= 1 {
        let by_topic = if is_sorted { as_named(&owned) } else { by_map(&owned, era) };
        write_partitions(&mut writer, &by_topic);
    }
    if version >= 2 {
        writer.int32(subscription.generation.unwrap_or(super::assignor::NO_GENERATION));
    }
    if version >= 3 {
        writer.nullable_string(subscription.rack.as_deref());
    }
    writer.finish()
}

/// Decodes a subscription of any version, up to the fields that this release knows.
///
/// # Errors
/// Returns `Malformed` if the bytes are not a valid subscription.
pub fn read_subscription(bytes: &Bytes, era: &Era) -> Result<Subscription, Malformed> {
    read_subscription_with(bytes, newest_version(era), |name| Some(Topic::new(name)))
}

/// Decodes a subscription. Omits topic names that this process has not interned, because no such topic exists.
pub(crate) fn read_known_subscription(bytes: &Bytes, era: &Era) -> Result<Subscription, Malformed> {
    read_subscription_with(bytes, newest_version(era), Topic::existing)
}

/// Decodes only the owned partitions of a subscription, omitting topic names that this process has not interned.
pub fn read_owned_partitions(bytes: &Bytes) -> Result<Vec<TopicPartition>, Malformed> {
    let newest = 1;
    Ok(read_subscription_with(bytes, newest, Topic::existing)?.owned)
}

/// Decodes only the topics of a subscription, as the group coordinator does: it reads every version as version 0.
/// `look_up` returns the topic for a name, or `None` to leave the name out.
///
/// # Errors
/// Returns `Malformed` if the bytes do not start with a valid subscription of version 0.
pub fn read_topics(
    bytes: &Bytes,
    mut look_up: impl FnMut(&str) -> Option<Topic>,
) -> Result<Vec<Topic>, Malformed> {
    let mut reader = Reader::new(bytes);
    reader.int16()?;
    let topics = reader.list(|reader| Ok(look_up(&reader.string()?)))?;
    reader.nullable_bytes()?;
    Ok(topics.into_iter().flatten().collect())
}

/// A function that maps a decoded topic name to its topic, or to `None` if the decoder should omit that topic.
type LookUp = fn(&str) -> Option<Topic>;

/// Decodes the fields of a subscription that exist up to version `newest`.
fn read_subscription_with(bytes: &Bytes, newest: i16, look_up: LookUp) -> Result<Subscription, Malformed> {
    let mut reader = Reader::new(bytes);
    let version = reader.int16()?.min(newest);
    if version < 0 {
        return Err(Malformed);
    }
    let topics = reader.list(|reader| Ok(look_up(&reader.string()?)))?.into_iter().flatten().collect();
    let user_data = reader.nullable_bytes()?;
    let owned = if version >= 1 { read_partitions(&mut reader, look_up)? } else { Vec::new() };
    let generation = if version >= 2 { Some(reader.int32()?) } else { None };
    let rack = if version >= 3 { reader.nullable_string()?.filter(|rack| !rack.is_empty()) } else { None };
    // In the encoded subscription, -1 means that there is no generation.
    let generation = generation.filter(|generation| *generation >= 0);
    Ok(Subscription { topics, user_data, owned, generation, instance: None, rack })
}

/// Encodes an assignment in protocol version `version`, in the format of the group leader's Kafka release.
pub fn write_assignment(partitions: &[TopicPartition], version: i16, era: &Era) -> Bytes {
    let mut writer = Writer::versioned(version);
    let keeps_order = era.rules.subscription_order.keeps_assignment_order();
    let by_topic = if keeps_order { as_named(partitions) } else { by_map(partitions, era) };
    write_partitions(&mut writer, &by_topic);
    writer.nullable_bytes(None);
    writer.finish()
}

/// Decodes an assignment.
///
/// # Errors
/// Returns `Malformed` if the bytes are not a valid assignment. Empty bytes are not valid either. A member receives
/// empty bytes if the group leader has left that member out of the assignment.
pub fn read_assignment(bytes: &Bytes) -> Result<Vec<TopicPartition>, Malformed> {
    read_assignment_with(bytes, |name| Some(Topic::new(name)))
}

/// Decodes an assignment. Omits topic names that this process has not interned, because no such topic exists.
///
/// # Errors
/// Returns `Malformed` if the bytes are not a valid assignment.
pub fn read_known_assignment(bytes: &Bytes) -> Result<Vec<TopicPartition>, Malformed> {
    read_assignment_with(bytes, Topic::existing)
}

fn read_assignment_with(bytes: &Bytes, look_up: LookUp) -> Result<Vec<TopicPartition>, Malformed> {
    let mut reader = Reader::new(bytes);
    if reader.int16()? < 0 {
        return Err(Malformed);
    }
    let partitions = read_partitions(&mut reader, look_up)?;
    reader.nullable_bytes()?;
    Ok(partitions)
}

type ByTopic = Vec<(Topic, Vec<i32>)>;

fn by_map(partitions: &[TopicPartition], era: &Era) -> ByTopic {
    let mut by_topic: JavaMap<Topic, Vec<i32>> = JavaMap::default();
    for partition in partitions {
        by_topic.group(Grouping::of(era), partition.topic, Vec::new).push(partition.partition);
    }
    by_topic.iter().map(|(topic, partitions)| (*topic, partitions.clone())).collect()
}

fn as_named(partitions: &[TopicPartition]) -> ByTopic {
    let mut by_topic = ByTopic::new();
    for partition in partitions {
        match by_topic.iter_mut().find(|(topic, _)| *topic == partition.topic) {
            Some((_, partitions)) => partitions.push(partition.partition),
            None => by_topic.push((partition.topic, vec![partition.partition])),
        }
    }
    by_topic
}

fn write_partitions(writer: &mut Writer, by_topic: &ByTopic) {
    writer.length(by_topic.len());
    for (topic, partitions) in by_topic {
        writer.string(topic.name());
        writer.length(partitions.len());
        for partition in partitions {
            writer.int32(*partition);
        }
    }
}

fn read_partitions(reader: &mut Reader, look_up: LookUp) -> Result<Vec<TopicPartition>, Malformed> {
    let by_topic = reader.list(|reader| {
        let topic = look_up(&reader.string()?);
        Ok(topic.zip(Some(reader.list(Reader::int32)?)))
    })?;
    let of = |(topic, partitions): (Topic, Vec<i32>)| {
        partitions.into_iter().map(move |partition| TopicPartition { topic, partition })
    };
    Ok(by_topic.into_iter().flatten().flat_map(of).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn era(release: &str) -> Era {
        Era::parse(release).expect("a release")
    }

    #[test]
    fn an_older_member_reads_what_it_knows() {
        let owned = vec![TopicPartition::new("b", 1), TopicPartition::new("a", 0)];
        let subscription = Subscription {
            topics: vec![Topic::new("b"), Topic::new("a")],
            user_data: Some(Bytes::from_static(b"x")),
            owned,
            generation: Some(7),
            instance: None,
            rack: Some("r".into()),
        };
        for (writes, reads, owned, generation, rack) in [
            ("3.9.0", "3.9.0", 2, Some(7), true),
            ("3.9.0", "3.3.0", 2, None, false),
            ("3.9.0", "2.3.0", 0, None, false),
            ("2.3.0", "3.9.0", 0, None, false),
            ("2.4.0", "3.9.0", 2, None, false),
        ] {
            let read = read_subscription(&write_subscription(&subscription, &era(writes)), &era(reads));
            let read = read.expect("a subscription");
            let names = read.topics.iter().map(|topic| topic.name()).collect::<String>();
            assert_eq!(names, if writes == "3.9.0" { "ab" } else { "ba" }, "sorted from 2.8.1 on");
            assert_eq!(
                (read.owned.len(), read.generation, read.rack.is_some()),
                (owned, generation, rack),
                "{writes} {reads}"
            );
        }
    }

    #[test]
    fn an_assignment_keeps_the_order_within_a_topic() {
        let assigned = ["b-1", "a-2", "b-0"].map(|name| TopicPartition::parse(name).expect("a partition"));
        let read = |release| read_assignment(&write_assignment(&assigned, 0, &era(release))).expect("one");
        let text =
            |read: Vec<TopicPartition>| read.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        assert_eq!(text(read("3.0.0")), "b-1 b-0 a-2");
        assert_eq!(text(read("2.8.1")), "a-2 b-1 b-0", "a map of two letters is in their order");
        assert_eq!(read_assignment(&Bytes::new()), Err(Malformed));
    }
}
