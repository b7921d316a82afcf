//! Deprecated items of the `ledger` module that remain because they are part of the released API.
#![allow(deprecated, reason = "this file defines the deprecated names")]

use super::Ledger;
use bytes::Bytes;
use kafka::ids::NodeId;

/// The longest value that can be the name of a record, in bytes.
const LONGEST_NAME: usize = 24;

/// The value of the first record of a `send()` call: all of it if it is short enough to be a record name, or else its
/// size.
#[deprecated(since = "0.1.1", note = "use `trial::record_name::RecordName`")]
#[derive(Clone, Debug)]
pub enum FirstValue {
    /// The record is a tombstone.
    None,
    /// A record value that is short enough to be used as the record's name.
    Short(Bytes),
    /// The size in bytes of a record value that is too long to be used as the record's name.
    Long(usize),
}

impl FirstValue {
    /// Returns a record value itself if it is short enough to be a record name, or else its size.
    pub fn of(value: Option<&Bytes>) -> FirstValue {
        match value {
            None => FirstValue::None,
            Some(value) if value.len() <= LONGEST_NAME => FirstValue::Short(value.clone()),
            Some(value) => FirstValue::Long(value.len()),
        }
    }
}

impl Ledger {
    /// Returns whether several `send()` calls of this node may share a batch, which is true for every producer.
    #[deprecated(since = "0.1.1", note = "the sends of every producer share batches")]
    pub fn gathers(&self, producer: NodeId) -> bool {
        self.producers.contains_key(&producer)
    }
}
