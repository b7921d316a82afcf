//! The records of `__consumer_offsets`, in Kafka's binary format: group metadata and committed offsets.
//!
//! The key and the value each start with a version. The key's version is the record type:
//!
//! | key  | fields                  | value                                                                 |
//! |------|-------------------------|-----------------------------------------------------------------------|
//! | 0, 1 | group, topic, partition | the committed offset; null is a tombstone                             |
//! | 2    | group                   | the group: generation, protocol, leader, members; null is a tombstone |
//!
//! | value    | since            | change                                          |
//! |----------|------------------|-------------------------------------------------|
//! | offset 1 | 0.9              | expiration timestamp (removed by KIP-211)       |
//! | offset 2 | never by default | no expiration timestamp                         |
//! | offset 3 | 2.1 (KIP-320)    | leader epoch                                    |
//! | offset 4 | 4.1 (KIP-848)    | flexible; the topic id, which is not read again |
//! | group 1  | 0.10.1 (KIP-62)  | rebalance timeout                               |
//! | group 2  | 2.1 (KIP-211)    | time of the group's last state change           |
//! | group 3  | 2.3 (KIP-345)    | `group.instance.id`                             |
//!
//! Version 4 of both values is flexible, and is read from 3.5 on (KIP-915). From 3.5 on, records of an unknown type are
//! skipped; in earlier releases they end the loading. `consumer_group/records.rs` has the types of consumer groups.
//!
//! Left out: `inter.broker.protocol.version`, which can force an older version. Members are written in the order in
//! which they joined; Kafka writes them in the order of a Scala map.

use crate::era::{Era, Release};
use crate::ids::{LeaderEpoch, Offset, Topic, TopicId, TopicPartition};
use crate::messages::schema::{Malformed, Reader, Writer};
use crate::time::Timestamp;
use bytes::Bytes;
use std::sync::Arc;

/// The schema version that each Kafka release uses to write the offset commit value. Each entry applies from the
/// release that it names until the next entry.
pub const OFFSET_VERSIONS: &[(Release, i16)] =
    &[(Release::FIRST, 1), (Release::new(2, 1, 0), 3), (Release::new(4, 1, 0), 4)];
/// The schema version that each Kafka release uses to write the group metadata value. Each entry applies from the
/// release that it names until the next entry.
pub const GROUP_VERSIONS: &[(Release, i16)] =
    &[(Release::FIRST, 1), (Release::new(2, 1, 0), 2), (Release::new(2, 3, 0), 3)];

const OFFSET_KEY: i16 = 1;
const GROUP_KEY: i16 = 2;
/// The first schema version in which the offset commit value and the group metadata value use the flexible encoding
/// (KIP-482).
const FLEXIBLE: i16 = 4;

/// The key of a record in `__consumer_offsets`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Key {
    /// The key of a group's committed offset for one partition.
    Offset {
        /// The group id.
        group: Arc<str>,
        /// The partition that the offset was committed for.
        partition: TopicPartition,
    },
    /// The key of a group's metadata.
    Group {
        /// The group id.
        group: Arc<str>,
    },
    /// A record type that this release does not know.
    Unknown {
        /// The key version, which identifies the record type.
        version: i16,
    },
}

/// The tag of the topic id in an offset commit value.
const TOPIC_ID_TAG: u32 = 0;

/// A group's committed offset for one partition (`OffsetAndMetadata`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetAndMetadata {
    /// The committed offset: the offset of the next record that the group will consume.
    pub offset: Offset,
    /// The leader epoch of the last consumed record, from 2.1 on.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The metadata string that the application committed with the offset.
    pub metadata: Arc<str>,
    /// The time of the commit.
    pub commit_timestamp: Timestamp,
    /// The time at which the committed offset expires. Up to Kafka 2.0 it is always set. Later releases set it only if
    /// the OffsetCommit request specifies a retention time.
    pub expire_timestamp: Option<Timestamp>,
    /// The id of the topic for which the offset was committed, if the broker knew it. Only version 4 stores it.
    pub topic_id: Option<TopicId>,
}

/// The value of a group metadata record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMetadataValue {
    /// The protocol type: `consumer`, or empty for a group that only commits offsets.
    pub protocol_type: Arc<str>,
    /// The generation id.
    pub generation: i32,
    /// The selected assignor, or `None` in an empty group.
    pub protocol: Option<Arc<str>>,
    /// The member id of the leader, or `None` in an empty group.
    pub leader: Option<Arc<str>>,
    /// The time at which the group entered its current state. The group metadata record has this field from version 2
    /// on.
    pub state_timestamp: Option<Timestamp>,
    /// The members of the group.
    pub members: Vec<MemberMetadataValue>,
}

/// A member in a group metadata record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberMetadataValue {
    /// The member id.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member (from version 3 of the group metadata record on).
    pub instance: Option<Arc<str>>,
    /// The member's `client.id`.
    pub client: Arc<str>,
    /// The client's host address.
    pub host: Arc<str>,
    /// The rebalance timeout in milliseconds.
    pub rebalance_timeout: i32,
    /// The session timeout in milliseconds.
    pub session_timeout: i32,
    /// The member's serialized subscription, in a format that the clients define.
    pub subscription: Bytes,
    /// The member's serialized assignment, in a format that the clients define.
    pub assignment: Bytes,
}

impl Key {
    /// Serializes the key of a `__consumer_offsets` record.
    ///
    /// # Panics
    /// For `Key::Unknown`, which is only read and never written.
    pub fn write(&self) -> Bytes {
        match self {
            Key::Offset { group, partition } => {
                let mut writer = Writer::versioned(OFFSET_KEY);
                writer.string(group);
                writer.string(partition.topic.name());
                writer.int32(partition.partition);
                writer.finish()
            }
            Key::Group { group } => {
                let mut writer = Writer::versioned(GROUP_KEY);
                writer.string(group);
                writer.finish()
            }
            Key::Unknown { version } => unreachable!("a key of unknown version {version} cannot be written"),
        }
    }

    /// Deserializes the key of a `__consumer_offsets` record.
    ///
    /// # Errors
    /// If the bytes are not a valid key.
    pub fn read(bytes: &Bytes) -> Result<Key, Malformed> {
        let mut reader = Reader::new(bytes);
        match reader.int16()? {
            0 | OFFSET_KEY => {
                let group = reader.string()?;
                let topic = Topic::new(&reader.string()?);
                Ok(Key::Offset { group, partition: TopicPartition { topic, partition: reader.int32()? } })
            }
            GROUP_KEY => Ok(Key::Group { group: reader.string()? }),
            version => Ok(Key::Unknown { version }),
        }
    }
}

impl OffsetAndMetadata {
    /// Serializes the offset commit value as the given release does. A value with an expiration timestamp always uses
    /// version 1.
    pub fn write(&self, era: &Era) -> Bytes {
        let newest = *era.release.look_up(OFFSET_VERSIONS).expect("the table covers every release");
        self.write_version(if self.expire_timestamp.is_some() { 1 } else { newest })
    }

    /// Serializes the offset commit value in a given version, from 0 to 4.
    pub fn write_version(&self, version: i16) -> Bytes {
        let mut writer = if version >= FLEXIBLE { Writer::flexible() } else { Writer::default() };
        writer.int16(version);
        writer.int64(self.offset.0);
        if version >= 3 {
            writer.int32(self.leader_epoch.unwrap_or(LeaderEpoch::NONE).0);
        }
        writer.string(&self.metadata);
        writer.int64(self.commit_timestamp.0);
        if version == 1 {
            writer.int64(self.expire_timestamp.unwrap_or(Timestamp::NONE).0);
        }
        if version >= FLEXIBLE {
            let id = self.topic_id.map(|id| (TOPIC_ID_TAG, Bytes::copy_from_slice(&id.0.to_be_bytes())));
            writer.tagged_fields(id.as_slice());
        }
        writer.finish()
    }

    /// Deserializes an offset commit value of any supported version.
    ///
    /// # Errors
    /// If the bytes are not a valid offset commit value.
    pub fn read(bytes: &Bytes) -> Result<OffsetAndMetadata, Malformed> {
        let mut reader = Reader::new(bytes);
        let version = version(&mut reader)?;
        let offset = Offset(reader.int64()?);
        let leader_epoch = if version >= 3 { Some(LeaderEpoch(reader.int32()?)) } else { None };
        let metadata = reader.string()?;
        let commit_timestamp = Timestamp(reader.int64()?);
        let expire_timestamp = if version == 1 { Some(Timestamp(reader.int64()?)) } else { None };
        let mut topic_id = None;
        if version >= FLEXIBLE {
            reader.tagged_fields(|tag, mut field| {
                if tag == TOPIC_ID_TAG {
                    topic_id = Some(TopicId(field.uuid()?));
                }
                Ok(())
            })?;
        }
        Ok(OffsetAndMetadata {
            topic_id,
            offset,
            leader_epoch: leader_epoch.filter(|epoch| *epoch != LeaderEpoch::NONE),
            metadata,
            commit_timestamp,
            expire_timestamp: expire_timestamp.filter(|timestamp| *timestamp != Timestamp::NONE),
        })
    }
}

impl GroupMetadataValue {
    /// Serializes the group metadata value as the given release does.
    pub fn write(&self, era: &Era) -> Bytes {
        self.write_version(*era.release.look_up(GROUP_VERSIONS).expect("the table covers every release"))
    }

    /// Serializes the group metadata value in a given version, from 0 to 3.
    pub fn write_version(&self, version: i16) -> Bytes {
        let mut writer = Writer::versioned(version);
        writer.string(&self.protocol_type);
        writer.int32(self.generation);
        writer.nullable_string(self.protocol.as_deref());
        writer.nullable_string(self.leader.as_deref());
        if version >= 2 {
            writer.int64(self.state_timestamp.unwrap_or(Timestamp::NONE).0);
        }
        writer.length(self.members.len());
        for member in &self.members {
            writer.string(&member.member);
            if version >= 3 {
                writer.nullable_string(member.instance.as_deref());
            }
            writer.string(&member.client);
            writer.string(&member.host);
            if version >= 1 {
                writer.int32(member.rebalance_timeout);
            }
            writer.int32(member.session_timeout);
            writer.bytes(&member.subscription);
            writer.bytes(&member.assignment);
        }
        writer.finish()
    }

    /// Deserializes a group metadata value of any supported version.
    ///
    /// # Errors
    /// If the bytes are not a valid group metadata value.
    pub fn read(bytes: &Bytes) -> Result<GroupMetadataValue, Malformed> {
        let mut reader = Reader::new(bytes);
        let version = version(&mut reader)?;
        let protocol_type = reader.string()?;
        let generation = reader.int32()?;
        let protocol = reader.nullable_string()?;
        let leader = reader.nullable_string()?;
        let state_timestamp = if version >= 2 { Some(Timestamp(reader.int64()?)) } else { None };
        let members = reader.list(|reader| read_member(reader, version))?;
        reader.end_of_struct()?;
        let state_timestamp = state_timestamp.filter(|timestamp| *timestamp != Timestamp::NONE);
        Ok(GroupMetadataValue { protocol_type, generation, protocol, leader, state_timestamp, members })
    }
}

fn read_member(reader: &mut Reader, version: i16) -> Result<MemberMetadataValue, Malformed> {
    let member = reader.string()?;
    let instance = if version >= 3 { reader.nullable_string()? } else { None };
    let (client, host) = (reader.string()?, reader.string()?);
    let first = reader.int32()?;
    // Version 0 of the group metadata record stores only a member's session timeout, which also serves as its rebalance
    // timeout.
    let session_timeout = if version >= 1 { reader.int32()? } else { first };
    let (subscription, assignment) = (reader.bytes()?, reader.bytes()?);
    reader.end_of_struct()?;
    Ok(MemberMetadataValue {
        member,
        instance,
        client,
        host,
        rebalance_timeout: first,
        session_timeout,
        subscription,
        assignment,
    })
}

/// Reads the version at the start of a `__consumer_offsets` record value. For a flexible version, this also switches
/// the reader to flexible encoding.
fn version(reader: &mut Reader) -> Result<i16, Malformed> {
    let version = reader.int16()?;
    reader.flexible = version >= FLEXIBLE;
    if (0..=FLEXIBLE).contains(&version) { Ok(version) } else { Err(Malformed) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn committed() -> OffsetAndMetadata {
        OffsetAndMetadata {
            offset: Offset(90),
            leader_epoch: Some(LeaderEpoch(4)),
            metadata: "m".into(),
            commit_timestamp: Timestamp(1000),
            expire_timestamp: None,
            topic_id: None,
        }
    }

    fn group() -> GroupMetadataValue {
        let member = MemberMetadataValue {
            member: "c-1".into(),
            instance: Some("i".into()),
            client: "c".into(),
            host: "/127.0.0.1".into(),
            rebalance_timeout: 300_000,
            session_timeout: 10_000,
            subscription: Bytes::from_static(b"s"),
            assignment: Bytes::from_static(b"a"),
        };
        GroupMetadataValue {
            protocol_type: "consumer".into(),
            generation: 3,
            protocol: Some("range".into()),
            leader: Some("c-1".into()),
            state_timestamp: Some(Timestamp(5)),
            members: vec![member],
        }
    }

    #[test]
    fn the_key_version_identifies_the_record_type() {
        let offset = Key::Offset { group: "g".into(), partition: TopicPartition::new("t", 2) };
        assert_eq!(&offset.write()[..], b"\0\x01\0\x01g\0\x01t\0\0\0\x02");
        let group = Key::Group { group: "g".into() };
        assert_eq!(&group.write()[..], b"\0\x02\0\x01g");
        for key in [offset, group] {
            assert_eq!(Key::read(&key.write()), Ok(key));
        }
        assert_eq!(Key::read(&Bytes::from_static(b"\0\x05xx")), Ok(Key::Unknown { version: 5 }));
        assert_eq!(Key::read(&Bytes::from_static(b"\0")), Err(Malformed));
    }

    #[test]
    fn each_version_round_trips_the_fields_that_it_has() {
        for version in 0..=3 {
            let read = OffsetAndMetadata::read(&committed().write_version(version)).expect("a value");
            assert_eq!(read.leader_epoch.is_some(), version >= 3, "offset {version}");
            assert_eq!((read.offset, read.commit_timestamp), (Offset(90), Timestamp(1000)));
            let read = GroupMetadataValue::read(&group().write_version(version)).expect("a value");
            assert_eq!(read.state_timestamp.is_some(), version >= 2, "group {version}");
            let member = &read.members[0];
            assert_eq!(member.instance.is_some(), version >= 3, "group {version}");
            let expected = if version == 0 { 10_000 } else { 300_000 };
            assert_eq!(
                (member.rebalance_timeout, member.session_timeout),
                (expected, 10_000),
                "group {version}"
            );
        }
        assert_eq!(OffsetAndMetadata::read(&Bytes::from_static(b"\0\x09")), Err(Malformed));
    }

    #[test]
    fn only_version_4_keeps_the_topic_id() {
        let with_id = OffsetAndMetadata { topic_id: Some(TopicId(7)), ..committed() };
        assert_eq!(OffsetAndMetadata::read(&with_id.write_version(4)), Ok(with_id.clone()));
        assert_eq!(OffsetAndMetadata::read(&with_id.write_version(3)), Ok(committed()));
    }

    #[test]
    fn releases_write_their_versions() {
        for (release, offset, group_value) in [
            ("0.10.2", 1, 1),
            ("2.0.1", 1, 1),
            ("2.1.0", 3, 2),
            ("2.2.2", 3, 2),
            ("2.3.0", 3, 3),
            ("3.9.0", 3, 3),
        ] {
            let era = Era::parse(release).expect("a release");
            let versions = |bytes: Bytes| bytes[1];
            assert_eq!(versions(committed().write(&era)), offset, "{release}");
            assert_eq!(versions(group().write(&era)), group_value, "{release}");
            let expiring = OffsetAndMetadata { expire_timestamp: Some(Timestamp(7)), ..committed() };
            assert_eq!(
                versions(expiring.write(&era)),
                1,
                "{release}: an expiration timestamp needs version 1"
            );
            let read = OffsetAndMetadata::read(&expiring.write(&era)).expect("a value");
            assert_eq!(read.expire_timestamp, Some(Timestamp(7)));
        }
    }
}
