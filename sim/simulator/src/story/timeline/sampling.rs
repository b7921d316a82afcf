//! Decides when the timeline reads metrics and details.
//!
//! A metric that describes a state, such as `OpenTransactions`, is read after every event that can change it. Rates,
//! latencies and counters of traffic change all the time, so they are sampled: at each line of the story, at each fault
//! or change of a role, and otherwise four times per second of simulated time.
//!
//! A reading visits every partition, group and transactional id. A cluster with very many of them is therefore read
//! less often, except at faults.

use super::details::{Details, Machines};
use super::{Timeline, TimelineContext};
use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Process};
use crate::metrics::Value;
use kafka::ids::NodeId;
use kafka::time::Micros;

/// The first event after this interval takes a sample.
const SAMPLE_INTERVAL: Micros = Micros(250_000);

/// A cluster with `n` times this number of replicas, groups and transactional ids is read at one in `n²` occasions, and
/// after `n` times [`SAMPLE_INTERVAL`]. Both the cost of a reading and the number of occasions grow with `n`.
const LARGE: usize = 100;

impl Timeline {
    /// Records the details and the metrics that an event of `node` has changed. Call it after [`Timeline::begin`] and
    /// after each [`Timeline::after`]. `story_lines` is the length of the story so far.
    pub(crate) fn read_details(
        &mut self,
        node: NodeId,
        story_lines: usize,
        context: TimelineContext<'_>,
        machines: &dyn Machines,
    ) {
        if !self.is_on {
            return;
        }
        let (event, nodes) = (EventId(self.first.0 + self.events.len() as u64 - 1), context.nodes);
        let has_fault = std::mem::replace(&mut self.faults_read, self.done.len()) < self.done.len();
        if has_fault || event == self.first {
            self.details.read_links(event, nodes, machines);
        }
        // A release is a fault too.
        if std::mem::take(&mut self.messages.has_new_hold) || has_fault || event == self.first {
            self.details.holds.set(event, machines.network().links_with_held_packets());
        }
        let has_line = std::mem::replace(&mut self.story_lines, story_lines) < story_lines;
        let has_news = std::mem::take(&mut self.has_note) || !self.changed_replicas.is_empty();
        for replica in self.changed_replicas.drain(..) {
            self.details.read_replica(event, replica, nodes, machines);
        }
        if has_fault || has_line && self.is_turn_to_read() {
            self.sample(event, context);
        }
        if self.samples.last() == Some(&event) {
            nodes.ids().for_each(|node| _ = self.read_node(event, node, nodes, machines));
            self.details.sample(event, nodes, machines);
            return;
        }
        let may_differ =
            self.read_node(event, node, nodes, machines) || has_news || nodes.broker(node).is_none();
        let is_server = matches!(*nodes.slot(node).process, Process::Broker(_) | Process::Controller(_));
        if may_differ && (!is_server || self.is_turn_to_read()) {
            self.measure(event, node, context, |name| !is_sampled(name));
        }
    }

    /// Records the state of one node. Returns whether its state in the metadata quorum has changed.
    fn read_node(&mut self, event: EventId, node: NodeId, nodes: &Nodes, machines: &dyn Machines) -> bool {
        self.details.read_node(event, node, nodes, machines);
        self.window.is_none() && self.details.read_quorum(event, node, nodes)
    }

    /// Returns the number of replicas, groups and transactional ids so far, without those of internal topics.
    fn size(&self) -> usize {
        let Details { storage, coordinators, .. } = &self.details;
        storage.len() + coordinators.groups.len() + coordinators.transactions.len()
    }

    /// Returns the time after which the next event takes a sample.
    pub(super) fn sample_interval(&self) -> Micros {
        Micros(SAMPLE_INTERVAL.0 * (self.size() / LARGE).max(1) as u64)
    }

    /// Counts an occasion to read metrics, and returns whether they are read at it.
    pub(super) fn is_turn_to_read(&mut self) -> bool {
        self.readings_left_out += 1;
        let is_turn = self.readings_left_out >= self.size().saturating_pow(2) / (LARGE * LARGE);
        if is_turn {
            self.readings_left_out = 0;
        }
        is_turn
    }

    /// Reads all metrics of all nodes, unless that was already done after this event.
    pub(super) fn sample(&mut self, event: EventId, context: TimelineContext<'_>) {
        if self.samples.last() != Some(&event) && self.is_in_window(context.nodes.now) {
            self.samples.push(event);
            context.nodes.ids().for_each(|node| self.measure(event, node, context, is_in_timeline));
        }
    }

    fn measure(
        &mut self,
        event: EventId,
        node: NodeId,
        context: TimelineContext<'_>,
        is_wanted: fn(&str) -> bool,
    ) {
        if !context.metrics.is_on() {
            return;
        }
        for name in context.metrics.names(context.nodes, node).into_iter().filter(|name| is_wanted(name)) {
            let value = context.metrics.of(context.nodes, node, name).unwrap_or(Value(None));
            self.metrics.entry((node, name)).or_default().set(event, value);
        }
    }
}

/// Returns whether a metric is read only when a sample is taken.
pub fn is_sampled(name: &str) -> bool {
    let suffixes = ["-rate", "-avg", "-max", "-total", "-ms", "-percent", "Percent", "QueueSize"];
    name.contains('.') || suffixes.iter().any(|suffix| name.ends_with(suffix))
}

/// Returns whether the timeline records a metric. It omits the metrics that change merely because time passes, and
/// keeps only the 99th percentile of each histogram.
fn is_in_timeline(name: &str) -> bool {
    let omitted =
        ["PerSec.OneMinuteRate", ".MeanRate", "time-since-last-run-ms", ".Mean", ".50thPercentile", ".Max"];
    !omitted.iter().any(|suffix| name.ends_with(suffix))
}
