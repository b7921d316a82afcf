//! The values by which a Rust test refers to nodes and records. Both are `Copy`, so that closures and later steps can
//! use them without clones.

use simulator::base::record_name::LONGEST;
use std::fmt;

/// A broker, or a KRaft controller that is not a broker. It prints as its name, such as `broker-1`, and equals that
/// name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Node {
    kind: Kind,
    id: i32,
}

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Kind {
    Broker,
    Controller,
}

impl Node {
    pub(super) fn broker(id: i32) -> Node {
        Node { kind: Kind::Broker, id }
    }

    pub(super) fn controller(id: i32) -> Node {
        Node { kind: Kind::Controller, id }
    }

    /// Returns the node's `node.id`: 1 for `broker-1`.
    pub fn id(self) -> i32 {
        self.id
    }
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Kind::Broker => write!(f, "broker-{}", self.id),
            Kind::Controller => write!(f, "controller-{}", self.id),
        }
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl PartialEq<&str> for Node {
    fn eq(&self, name: &&str) -> bool {
        self.to_string().as_str() == *name
    }
}

/// The most bytes of a record's value. A character has up to four bytes in UTF-8.
const MOST_BYTES: usize = 4 * LONGEST;

/// A record that was passed to a producer. It stands for its value, which is unique in the run, so every method that
/// takes a `Record` also takes that value.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Record {
    bytes: [u8; MOST_BYTES],
    length: usize,
}

impl Record {
    /// Returns the record with a value that a `produce` step has accepted.
    pub(super) fn new(value: &str) -> Record {
        let mut bytes = [0; MOST_BYTES];
        bytes[..value.len()].copy_from_slice(value.as_bytes());
        Record { bytes, length: value.len() }
    }
}

impl AsRef<str> for Record {
    fn as_ref(&self) -> &str {
        std::str::from_utf8(&self.bytes[..self.length]).expect("the bytes were copied from a string")
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_ref())
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_ref(), f)
    }
}

/// Allows a list of values that were read to be compared with a list of records.
impl PartialEq<Record> for String {
    fn eq(&self, record: &Record) -> bool {
        self == record.as_ref()
    }
}
