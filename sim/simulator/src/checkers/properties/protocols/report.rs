//! Reports what a process has done wrong in one step.

use crate::checkers::findings::{Breach, Context, ExceptionId, Property, report};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::raft::metadata_log::MetadataLog;

/// The context of a step, and the process that has taken it. That process is the node of each violation.
///
/// A property is listed once for each partition, because a process usually repeats its mistake.
pub(super) struct Report<'a> {
    pub node: NodeId,
    pub context: Context<'a>,
}

impl Report<'_> {
    /// Adds a violation. `deed` is the rest of a sentence that begins with the name of the process.
    pub fn add(&mut self, property: &Property, deed: Breach) {
        self.add_under(deed.subject.partition.unwrap_or_else(MetadataLog::partition), property, deed);
    }

    /// Adds a violation that is listed under the partition of a coordinator.
    pub fn add_under(&mut self, listed: TopicPartition, property: &Property, deed: Breach) {
        let Breach { subject, clause } = deed;
        report!(self.context, property, { node: self.node, place: (listed, Offset::ZERO), ..subject },
            "{node} {clause}.");
    }

    /// Adds a violation whose `deed` does not name its partition.
    pub fn add_in(&mut self, partition: TopicPartition, property: &Property, deed: Breach) {
        let Breach { subject, clause } = deed;
        report!(self.context, property,
            { partition, node: self.node, place: (partition, Offset::ZERO), ..subject },
            "{partition}: {node} {clause}.");
    }

    /// See [`Context::excuses`].
    #[must_use]
    pub fn excuses(&mut self, exception: impl Into<ExceptionId>, is_within_bounds: bool) -> bool {
        self.context.excuses(exception, is_within_bounds)
    }
}
