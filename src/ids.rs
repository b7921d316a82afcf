//! Names, ids and epochs. Each has its own type, so that a leader epoch cannot be passed as a controller epoch.

use crate::collections::SortedMap;
use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use std::cmp::Ordering;
use std::fmt;
use std::ops::{Add, AddAssign, Sub};
use std::sync::{Mutex, MutexGuard};

/// The producer id and epoch that identify the writer of a batch (`ProducerIdAndEpoch`).
pub type ProducerIdAndEpoch = (i64, i16);

macro_rules! number {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(pub $inner);
        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), self.0)
            }
        }
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }
    };
}

number!(
    /// The id of a broker (`broker.id`).
    BrokerId(i32)
);
number!(
    /// The network address of a simulated process: a number that the simulator assigns, instead of a host and port.
    /// ZooKeeper always has address 0.
    NodeId(u16)
);
number!(
    /// The leader epoch, which increases with each new leader of a partition. -1 means unknown.
    LeaderEpoch(i32)
);
number!(
    /// The controller epoch, which increases with each new controller. It is stored in `/controller_epoch`.
    ControllerEpoch(i32)
);
number!(
    /// The partition epoch, which increases with each change to a partition's leader, replicas or ISR in the metadata
    /// log.
    PartitionEpoch(i32)
);
number!(
    /// Identifies one incarnation of a broker: the zxid that created its `/brokers/ids` znode (KIP-380). -1 means
    /// unknown.
    BrokerEpoch(i64)
);
number!(
    /// The version of a znode, for compare-and-set. Kafka calls the version of a partition's state znode `zkVersion`.
    ZkVersion(i32)
);
number!(
    /// A position in a partition's log. An *end* offset is exclusive: the offset of the next record.
    Offset(i64)
);
number!(
    /// Identifies a TCP connection on the side that accepted it. Never reused within a simulated run.
    ConnectionId(u32)
);
number!(
    /// Identifies an in-flight request on the node that sent it. Never reused within one incarnation of the node.
    CallId(u64)
);

/// Kafka writes a `Uuid` in the URL alphabet of base64, without padding. Java's decoder ignores the last four bits.
const UUID_BASE64: GeneralPurpose =
    GeneralPurpose::new(&URL_SAFE, NO_PAD.with_decode_allow_trailing_bits(true));

fn uuid_text(id: u128) -> String {
    UUID_BASE64.encode(id.to_be_bytes())
}

fn parse_uuid(text: &str) -> Option<u128> {
    Some(u128::from_be_bytes(UUID_BASE64.decode(text).ok()?.try_into().ok()?))
}

macro_rules! uuid {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(pub u128);
        impl $name {
            /// Returns the id as 22 base64 characters.
            pub fn text(self) -> String {
                uuid_text(self.0)
            }

            /// Parses an id from its 22 base64 characters.
            pub fn parse(text: &str) -> Option<$name> {
                parse_uuid(text).map($name)
            }
        }
        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), self.text())
            }
        }
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.text())
            }
        }
    };
}

uuid!(
    /// A topic id (KIP-516). A topic that is deleted and created again gets a new id.
    TopicId
);
uuid!(
    /// The id of a log directory (KIP-858), also used to identify a voter (KIP-853). Formatting generates a new id.
    DirectoryId
);
uuid!(
    /// Identifies one incarnation of a broker or controller process. The process generates the id at startup.
    IncarnationId
);

impl DirectoryId {
    /// Returns whether the log directory id in a request (`requested`) matches this id. A requested id of zero matches
    /// every log directory.
    pub fn is_meant_by(self, requested: DirectoryId) -> bool {
        requested == self || requested == DirectoryId::default()
    }

    /// The special directory id of a replica whose metadata was written before Kafka had directory ids (KIP-858). The
    /// replica's log directory is not known yet.
    pub const MIGRATING: DirectoryId = DirectoryId(0);
    /// The special directory id of a replica that its broker has not assigned to a log directory yet.
    pub const UNASSIGNED: DirectoryId = DirectoryId(1);
    /// The special directory id of a replica that is in an offline log directory whose real id is unknown.
    pub const LOST: DirectoryId = DirectoryId(2);
}

impl NodeId {
    /// The ZooKeeper ensemble, which is simulated as one linearizable node.
    pub const ZOOKEEPER: NodeId = NodeId(0);
}

impl BrokerId {
    /// The id -1, which means "no broker". It is the leader of a leaderless partition, and the replica id in a
    /// consumer's fetch.
    pub const NONE: BrokerId = BrokerId(-1);
}

impl CallId {
    /// Creates a request id. `part` identifies the component of the node that sends the request, such as a broker's
    /// replica fetcher manager, so that the response can be routed back to it. `number` is that component's request
    /// counter.
    pub fn new(part: u8, number: u64) -> CallId {
        CallId(u64::from(part) << 56 | number)
    }

    /// Returns the number that identifies which component of a node sent the request, such as a broker's replica
    /// fetcher manager.
    pub fn part(self) -> u8 {
        (self.0 >> 56) as u8
    }
}

impl LeaderEpoch {
    /// The unknown epoch: -1 in requests, and in batches to which no leader has assigned an epoch yet.
    pub const NONE: LeaderEpoch = LeaderEpoch(-1);

    /// Returns the next leader epoch.
    pub fn next(self) -> LeaderEpoch {
        LeaderEpoch(self.0 + 1)
    }
}

impl Offset {
    /// The first offset of a new log.
    pub const ZERO: Offset = Offset(0);
    /// The value -1, which Kafka writes for an unknown offset.
    pub const NONE: Offset = Offset(-1);
}

impl Add<i64> for Offset {
    type Output = Offset;
    fn add(self, count: i64) -> Offset {
        Offset(self.0 + count)
    }
}

impl AddAssign<i64> for Offset {
    fn add_assign(&mut self, count: i64) {
        self.0 += count;
    }
}

impl Sub for Offset {
    type Output = i64;
    fn sub(self, other: Offset) -> i64 {
        self.0 - other.0
    }
}

/// The name of a topic. It is cheap to copy, because names are interned until the process exits. Topics are ordered by
/// name.
///
/// The type is one pointer, half the size of a `&str`. The size matters because nearly every request, response and
/// piece of broker state contains a topic name.
#[derive(Copy, Clone)]
pub struct Topic(&'static &'static str);

/// Locks the table of all interned topic names.
fn interned_names() -> MutexGuard<'static, SortedMap<&'static str, Topic>> {
    static NAMES: Mutex<SortedMap<&'static str, Topic>> = Mutex::new(SortedMap::new());
    NAMES.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}

impl Topic {
    /// Returns the interned topic with this name.
    pub fn new(name: &str) -> Topic {
        let mut names = interned_names();
        if let Some(known) = names.get(name) {
            return *known;
        }
        let kept: &'static str = Box::leak(name.to_owned().into_boxed_str());
        let topic = Topic(Box::leak(Box::new(kept)));
        names.insert(kept, topic);
        topic
    }

    /// Returns the topic with this name if the name is already interned, without interning it. All runs of a process
    /// share the names, so a caller must treat `None` like a topic that does not exist.
    pub fn existing(name: &str) -> Option<Topic> {
        interned_names().get(name).copied()
    }

    /// The maximum length of a topic name (`MAX_NAME_LENGTH`).
    pub(crate) const MAX_NAME_LENGTH: usize = 249;

    /// Returns whether a topic can have this name.
    pub fn is_legal_name(name: &str) -> bool {
        !matches!(name, "" | "." | "..")
            && name.len() <= Topic::MAX_NAME_LENGTH
            && name.chars().all(Topic::is_legal_character)
    }

    pub(crate) fn is_legal_character(letter: char) -> bool {
        letter.is_ascii_alphanumeric() || matches!(letter, '.' | '_' | '-')
    }

    /// Returns the topic's name as text.
    pub fn name(self) -> &'static str {
        self.0
    }
}

// Topic names are interned, so two topics are equal if their pointers are equal. Ordering compares the names, never the
// addresses.
impl PartialEq for Topic {
    fn eq(&self, other: &Topic) -> bool {
        std::ptr::eq(self.0, other.0)
    }
}

impl Eq for Topic {}

impl PartialOrd for Topic {
    fn partial_cmp(&self, other: &Topic) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Topic {
    fn cmp(&self, other: &Topic) -> Ordering {
        if self == other { Ordering::Equal } else { self.0.cmp(other.0) }
    }
}

impl fmt::Display for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.0)
    }
}

impl fmt::Debug for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// A partition of a topic. It is displayed like Kafka's directory name, `orders-0`, or as `orders` if the partition
/// number is unknown.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicPartition {
    /// The topic that the partition belongs to.
    pub topic: Topic,
    /// The partition's number, from 0.
    pub partition: i32,
}

impl TopicPartition {
    /// The partition number of a record that has no partition (`RecordMetadata.UNKNOWN_PARTITION`). The producer has
    /// not chosen one yet, or the send failed before it did.
    pub const UNKNOWN: i32 = -1;

    /// Returns a placeholder that stands for whichever partition of `topic` the producer will choose. Its partition
    /// number is -1.
    pub fn any_of(topic: &str) -> TopicPartition {
        TopicPartition::new(topic, TopicPartition::UNKNOWN)
    }

    /// Returns whether the partition number is known.
    pub fn is_known(self) -> bool {
        self.partition != TopicPartition::UNKNOWN
    }

    /// Partition `partition` of the topic called `topic`.
    pub fn new(topic: &str, partition: i32) -> TopicPartition {
        TopicPartition { topic: Topic::new(topic), partition }
    }

    /// Parses a name such as `orders-0`. The number follows the *last* dash, because topic names may contain dashes.
    pub fn parse(text: &str) -> Option<TopicPartition> {
        let (topic, partition) = text.rsplit_once('-')?;
        let partition = partition.parse().ok().filter(|number| *number >= 0)?;
        (!topic.is_empty()).then(|| TopicPartition::new(topic, partition))
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.is_known() {
            true => write!(f, "{}-{}", self.topic, self.partition),
            false => write!(f, "{}", self.topic),
        }
    }
}

impl fmt::Debug for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_text_as_kafka_writes_it() {
        for text in ["w4Rv4KV2QqG2B7s7VHdLcQ", "__u8NkVmTuu7_UQwRaJABA", "AAAAAAAAAAAAAAAAAAAAAA"] {
            assert_eq!(TopicId::parse(text).map(TopicId::text).as_deref(), Some(text));
        }
        assert_eq!(DirectoryId::parse("AAAAAAAAAAAAAAAAAAAAAQ"), Some(DirectoryId::UNASSIGNED));
        assert_eq!(
            format!("{0} {0:?}", IncarnationId(1)),
            "AAAAAAAAAAAAAAAAAAAAAQ IncarnationId(AAAAAAAAAAAAAAAAAAAAAQ)"
        );
        for bad in ["", "AAAA", "w4Rv4KV2QqG2B7s7VHdLc=", "w4Rv4KV2QqG2B7s7VHdLcQQ"] {
            assert_eq!(TopicId::parse(bad), None);
        }
    }

    #[test]
    fn partitions_parse_as_kafka_names_their_directories() {
        assert_eq!(TopicPartition::parse("a-b-3"), Some(TopicPartition::new("a-b", 3)));
        for bad in ["orders", "-1", "orders-", "orders-x", "orders--1"] {
            let parsed = TopicPartition::parse(bad);
            assert!(
                parsed.is_none() || parsed == Some(TopicPartition::new("orders-", 1)),
                "{bad}: {parsed:?}"
            );
        }
        assert!(Topic::new("a") < Topic::new("b"));
    }
}
