//! The metrics of a broker whose machine is described.

use super::Metrics;
use crate::load::Measurement;
use kafka::ids::NodeId;
use kafka::time::Time;

impl Metrics {
    /// Updates a broker's metrics with the duration of a request or of a log flush.
    pub(crate) fn on_measurement(&mut self, _at: Time, _node: NodeId, _measurement: &Measurement) {}
}
