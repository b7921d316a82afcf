//! What the story says about the repetitions of a line that it omits.

use kafka::ids::TopicPartition;
use kafka::time::Time;
use std::fmt::Display;
use std::sync::Arc;

/// The maximum number of partitions, or of values such as record names, that the summary of a repeated output line
/// lists.
const NAMED: usize = 6;

/// A summary of the repetitions of a line that are counted instead of printed.
#[derive(Clone, Default, Debug)]
pub(super) struct RepeatSummary {
    /// How many repetitions of a line were omitted from the story. This count is printed in their place.
    pub count: u64,
    /// The time of the last repetition of an output line. The story omits the repetitions, and prints this time in
    /// their summary.
    pub until: Time,
    /// The name of the node that the printed line is about. The line's omitted repetitions may be about other nodes.
    pub by: Arc<str>,
    /// Whether any omitted repetition of a printed line came from a different node than the printed line did.
    pub(super) elsewhere: bool,
    /// Whether any omitted line is only of the same kind as the printed one, and may be about other records.
    pub(super) are_similar: bool,
    /// The total number of unnamed Kafka records that an output line and its repetitions refer to. The output names a
    /// record by its value if that is short, such as `m1`. All other records are unnamed.
    pub records: u64,
    /// The first few partitions that a printed line and its omitted repetitions are about.
    pub partitions: Few<TopicPartition>,
    /// The first few values, such as record names, that are listed by an output line and its omitted repetitions.
    pub items: Few<String>,
}

/// A size-limited list for summaries in the story. It keeps only the first few distinct values that are added.
#[derive(Clone, Debug)]
pub(super) struct Few<T> {
    /// The first distinct values that were added to this list. The constant `NAMED` limits how many are stored.
    pub first: Vec<T>,
    /// Whether values were left out of this list because the list was full.
    pub more: bool,
}

impl<T> Default for Few<T> {
    fn default() -> Few<T> {
        Few { first: Vec::new(), more: false }
    }
}

impl<T: PartialEq + Clone + Display> Few<T> {
    /// Formats this size-limited list for the story, with commas between the values. Ends in `…` if more values were
    /// added than the list can hold.
    pub fn in_words(&self) -> String {
        let first: Vec<String> = self.first.iter().map(T::to_string).collect();
        first.join(", ") + if self.more { " …" } else { "" }
    }

    pub fn add(&mut self, new: &T) {
        if !self.first.contains(new) {
            match self.first.len() < NAMED {
                true => self.first.push(new.clone()),
                false => self.more = true,
            }
        }
    }
}
