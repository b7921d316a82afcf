//! Reports the open files and the memory that a broker needs for its replicas. They do not limit the simulated broker.

use super::BrokerMachine;
use kafka::broker::Broker;
use kafka::note::BrokerNote;

/// The heap that a broker needs for an empty replica, in bytes. `docs/internals/calibration.md` has the measurement.
const HEAP_PER_REPLICA: u64 = 16_800;

/// The offset index and the time index of an active segment are mapped into memory.
const MAPS_PER_REPLICA: usize = 2;

impl BrokerMachine {
    /// Reports what the broker's replicas need, if such details are reported and their number has grown. Kafka
    /// frees the files of a deleted replica only after `log.segment.delete.delay.ms`, so a decrease is not reported.
    pub(super) fn report_footprint(&mut self, broker: &Broker) {
        if !self.reports.details.partitions || !self.is_serving {
            return;
        }
        let partitions = broker.partitions();
        let replicas = partitions.len();
        if self.reported_replicas.replace(replicas) < Some(replicas) {
            let logs = partitions.into_iter().filter_map(|partition| broker.replica(partition));
            self.report(BrokerNote::Footprint {
                replicas,
                open_files: logs.map(|replica| replica.log.segment_count()).sum(),
                memory_maps: MAPS_PER_REPLICA * replicas,
                heap: HEAP_PER_REPLICA * replicas as u64,
            });
        }
    }
}
