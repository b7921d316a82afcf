//! How a consumer's application processes records and commits offsets.

use crate::ids::{Offset, TopicPartition};
use crate::time::Micros;

/// What an application does with the records that `poll` returns.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Processing {
    /// How long it works on each.
    pub per_record: Micros,
    /// When it commits.
    pub commits: Commits,
    /// How many threads of its own work while it polls on; with none, the thread that polls works.
    pub threads: u32,
    /// It pauses the partitions of which its threads have records, so that `poll` gives it no more of them.
    pub pauses: bool,
    /// It keeps the keys of what it has done in a table, and what it does counts only if the key is new there.
    pub once_per_key: bool,
}

/// When an application commits by itself.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum Commits {
    /// Never: it leaves that to `enable.auto.commit`.
    #[default]
    Never,
    /// `commitSync` before it works on the records: what it dies with is never worked on.
    BeforeWork,
    /// `commitSync` when it has worked on them: what it dies with is worked on again. With threads of its own: whenever `poll`
    /// has returned and more is done.
    AfterWork,
    /// `commitAsync` when it has worked on them.
    AfterWorkAsync,
}

/// Records of a partition, one after the other.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Portion {
    /// Which partition.
    pub partition: TopicPartition,
    /// The first.
    pub from: Offset,
    /// Behind the last.
    pub to: Offset,
}
