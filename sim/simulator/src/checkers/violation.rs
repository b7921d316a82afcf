//! A violation in the words in which reports show it.

use crate::base::facts::EventId;
use kafka::ids::{Offset, TopicPartition};
use kafka::time::Time;

/// A violation of a property, with the time and event at which it was detected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name of the violated property.
    pub property: &'static str,
    /// The partition in which the property was violated.
    pub partition: TopicPartition,
    /// The offset in the partition at which the property was violated.
    pub offset: Offset,
    /// The virtual time at which the violation was detected.
    pub at: Time,
    /// The event after which the violation was detected.
    pub event: EventId,
    /// The lines of the report that explains the violation to the user.
    pub report: Vec<String>,
}
