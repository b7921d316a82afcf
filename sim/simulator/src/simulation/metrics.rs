//! Connects the metrics to the simulated cluster: samples them as virtual time passes, and reads their current values.
//!
//! A sample is taken between two simulation events and only reads state, so it does not change the hash of the run's
//! events.

use super::World;
use crate::engine::load::Usage;
use crate::metrics::Value;
use kafka::ids::NodeId;
use kafka::time::Time;

impl World {
    /// Starts collecting metrics. This does not change the hash of the run's events.
    pub fn measure(&mut self) {
        self.metrics.keep(&self.nodes);
        for (_, node) in self.nodes.broker_nodes() {
            if self.machine_spec(node).is_some() {
                self.metrics.add_machine(node, self.nodes.now);
            }
        }
    }

    /// Returns the current value of a metric, or `None` if the process has no metric with that name.
    pub(crate) fn metric(&self, node: NodeId, name: &str) -> Option<Value> {
        self.metrics.read(&self.nodes, node, name, self.usage(node).as_ref())
    }

    /// Takes the metric samples that are due at or before `until`. No simulation event may be scheduled before then.
    #[inline]
    pub(crate) fn sample_metrics(&mut self, until: Time) {
        while let Some(due) = self.metrics.next_sample().filter(|due| *due <= until) {
            self.sample_metrics_at(due);
        }
    }

    #[cold]
    fn sample_metrics_at(&mut self, due: Time) {
        self.nodes.now = self.nodes.now.max(due);
        let usages: Vec<Option<Usage>> = self.nodes.ids().map(|node| self.usage(node)).collect();
        self.metrics.sample(&self.nodes, &|node| usages[usize::from(node.0)]);
    }
}
