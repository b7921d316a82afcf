//! The log directories of a broker, and the faults of their volumes.

use super::World;
use super::faults::Code;
use crate::base::facts::LifeEvent;
use crate::base::nodes::Process;
use crate::engine::disk::VolumeFault;
use crate::story::Damage;
use kafka::config::LogDirsConfig;
use kafka::ids::NodeId;

impl World {
    /// Returns the configured log directories of a broker, even if it is down. Returns `None` for other nodes.
    pub fn log_directories(&self, node: NodeId) -> Option<&LogDirsConfig> {
        match &*self.nodes.slot(node).process {
            Process::Broker(broker) => Some(broker.log_directories()),
            _ => None,
        }
    }

    /// Injects a fault into the volume that is mounted at one log directory of a node.
    pub fn volume_fault(&mut self, node: NodeId, directory: &str, fault: VolumeFault) {
        let numbers = match fault {
            VolumeFault::Broken => [1, 0],
            VolumeFault::Full => [2, 0],
            VolumeFault::Repaired => [3, 0],
            VolumeFault::Wipe => [4, 0],
            VolumeFault::Capacity(bytes) => [5, bytes],
        };
        let machine = &mut self.kernel.machines[usize::from(node.0)];
        machine.disk.volume_fault(directory, fault);
        if let Some(work) = &mut machine.blocked.by_logs {
            work.recording.add_volume_fault(directory, fault);
        }
        let id = self.fault(Code::Volume, node, &numbers);
        self.kernel.hash.put_bytes(directory.as_bytes());
        if fault == VolumeFault::Wipe {
            self.recorder.describe_damage(Damage::EmptyDirectory);
            self.life_event(id, node, LifeEvent::DiskDamaged, None);
        }
        self.finish(id);
    }
}
