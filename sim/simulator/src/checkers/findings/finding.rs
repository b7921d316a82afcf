//! A violation as data, and what the checkers have reported for one event.

use super::exception::ExceptionId;
use crate::base::facts::EventId;
use crate::checkers::violation::Violation;
use kafka::ids::{Offset, TopicPartition};
use kafka::raft::metadata_log::MetadataLog;
use kafka::subject::Subject;
use kafka::time::Time;

/// A partition and a number, under which a run lists one violation of each property. The number is an offset, or else
/// what tells two violations apart, such as an epoch. Reports show it as the offset.
pub type Place = (TopicPartition, Offset);

/// A violation of a property. Code that decides something about it reads `subject`, and never `report`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The name of the violated property.
    pub property: &'static str,
    /// What the violation concerns.
    pub subject: Subject,
    /// The place of the violation, if that is not the partition and the first offset of its subject.
    pub listed_under: Option<Place>,
    /// The virtual time at which the violation was detected.
    pub at: Time,
    /// The event after which the violation was detected.
    pub event: EventId,
    /// The lines that explain the violation to the user: what Kafka had guaranteed and when, and what happened instead.
    pub report: Vec<String>,
}

impl Finding {
    /// Returns the place under which the violation is listed. One without a partition is listed under the metadata log.
    pub fn place(&self) -> Place {
        let partition = self.subject.partition.unwrap_or_else(MetadataLog::partition);
        self.listed_under.unwrap_or((partition, self.subject.offset().unwrap_or(Offset::ZERO)))
    }

    /// Returns the violation as reports show it.
    pub fn to_violation(&self) -> Violation {
        let (partition, offset) = self.place();
        let Finding { property, at, event, .. } = *self;
        Violation { property, partition, offset, at, event, report: self.report.clone() }
    }

    /// Returns the partition of [`Finding::place`].
    pub fn partition(&self) -> TopicPartition {
        self.place().0
    }

    /// Returns the offset of [`Finding::place`].
    pub fn offset(&self) -> Offset {
        self.place().1
    }
}

/// What the checkers have reported for one event, before duplicates are removed.
#[derive(Clone, Default, Debug)]
pub struct Findings {
    /// The violations.
    pub violations: Vec<Finding>,
    /// One entry for each time that an exception has prevented a violation.
    pub exceptions: Vec<ExceptionId>,
}

impl Findings {
    /// Returns whether nothing was reported.
    pub fn is_empty(&self) -> bool {
        self.violations.is_empty() && self.exceptions.is_empty()
    }
}
