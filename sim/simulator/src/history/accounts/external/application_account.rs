//! What has become of the records of the user's application.

use super::fail_on::FailOn;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{Offset, TopicPartition};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A partition and an offset in it.
pub type Place = (TopicPartition, Offset);

/// Record ids, each with the first record that it stands for.
pub type RecordList = SortedMap<Box<str>, Origin>;

/// The partition and offset of a record, and the group that has to process it, as far as they are known.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origin {
    pub place: Option<Place>,
    pub group: Option<Arc<str>>,
}

/// What has become of the records of the user's application.
#[derive(Clone, Default, Debug)]
pub struct ApplicationAccount {
    /// Whether any report has arrived. Without one, only `duplicated` can have entries.
    pub has_reports: bool,
    /// The number of different ids that were reported as acknowledged.
    pub acknowledged: u64,
    /// The number of different ids that were reported as processed, or `None` if no report has that list.
    pub processed: Option<u64>,
    /// The lost records. One that several groups have lost has an entry for each.
    pub lost: Vec<ApplicationLoss>,
    /// The records that were reported as processed although their transaction was aborted.
    pub aborted: RecordList,
    /// The records that a group has reported as processed more than once.
    pub repeated: RecordList,
    /// The records that are in one topic more than once.
    pub duplicated: RecordList,
    /// The records that are not processed, and that a consumer can still receive.
    pub pending: RecordList,
    /// The records that are not processed, and that retention or DeleteRecords has deleted.
    pub expired: RecordList,
    /// The records that are not processed although some groups, but not all, have committed past them. They are lost
    /// if one of those groups is the application's.
    pub undecided: RecordList,
    /// The reported ids that match no known record, and that are not known to be lost.
    pub unknown: SortedSet<Box<str>>,
    /// The groups that reports have named, and that have never existed.
    pub unknown_groups: Vec<Box<str>>,
    /// The topics that reports have named, and that have never existed.
    pub unknown_topics: Vec<Box<str>>,
    /// The findings that `--fail-on` makes failures.
    pub fail_on: BTreeSet<FailOn>,
    /// The number of different ids in each of the application's topics, added up.
    pub written: u64,
    /// The number of records that were compared with the processed ids, counted once for each group.
    pub inputs: u64,
    /// The number of `inputs` whose offset their group has committed past.
    pub passed: u64,
}

/// A record that the user's application has lost.
#[derive(Clone, Debug)]
pub struct ApplicationLoss {
    pub id: Box<str>,
    /// The partition and the offset that the record has or had, if known.
    pub place: Option<Place>,
    /// The group that has committed past the record. `None` if the record is missing from the committed log.
    pub group: Option<Arc<str>>,
    pub cause: String,
}

impl ApplicationAccount {
    /// Returns whether the application has lost a record, has processed an aborted one, has reported for a group or a
    /// topic that never existed, or has a finding that `--fail-on` names.
    pub fn fails(&self) -> bool {
        !self.lost.is_empty()
            || !self.aborted.is_empty()
            || self.has_unknown_names()
            || self.fail_on.iter().any(|finding| self.with(*finding).next().is_some())
    }

    /// Returns whether a report names a group or a topic that has never existed.
    pub fn has_unknown_names(&self) -> bool {
        !self.unknown_groups.is_empty() || !self.unknown_topics.is_empty()
    }

    /// Returns the records that have a finding. `Pending` covers all records that are neither processed nor lost.
    pub fn with(&self, finding: FailOn) -> impl Iterator<Item = (&str, &Origin)> {
        let lists = match finding {
            FailOn::Duplicated => vec![&self.duplicated],
            FailOn::Repeated => vec![&self.repeated],
            FailOn::Pending => vec![&self.pending, &self.expired, &self.undecided],
        };
        lists.into_iter().flatten().map(|(id, origin)| (&**id, origin))
    }

    /// Returns the reason if there was no record that could have had a finding.
    pub fn why_not_judged(&self, finding: FailOn) -> Option<&'static str> {
        match (finding, self.processed) {
            (FailOn::Duplicated, _) => {
                (self.written == 0).then_some("no committed record has an id (check --record-id)")
            }
            (_, None) => Some("no test has reported the processed records (POST /report)"),
            _ if self.has_unknown_names() => Some("a report names a group or a topic that has never existed"),
            (FailOn::Repeated, Some(count)) => (count == 0).then_some("no record was reported as processed"),
            (FailOn::Pending, Some(_)) => (self.inputs == 0)
                .then_some("no input topic has a committed record with an id (check --record-id)"),
        }
    }
}
