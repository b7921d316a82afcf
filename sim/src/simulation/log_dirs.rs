//! Operations on an individual log directory of a broker: injecting a fault into its volume, and moving a replica to
//! it.

use super::World;
use super::faults::Code;
use crate::base::facts::LifeEvent;
use crate::base::nodes::Process;
use crate::engine::disk::VolumeFault;
use kafka::admin::Operator;
use kafka::config::LogDirsConfig;
use kafka::ids::NodeId;
use std::sync::Arc;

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
        self.kernel.machines[usize::from(node.0)].disk.volume_fault(directory, fault);
        let id = self.fault(Code::Volume, node, &numbers);
        self.kernel.hash.put_bytes(directory.as_bytes());
        if fault == VolumeFault::Wipe {
            self.life_event(id, node, LifeEvent::DiskDamaged, None);
        }
        self.finish(id);
    }

    /// Returns the admin tools that run on the node `operator`, so that the caller can prepare an admin command.
    pub(crate) fn operator_mut(&mut self, operator: NodeId) -> &mut Operator {
        match Arc::make_mut(&mut self.nodes.slots[usize::from(operator.0)].process) {
            Process::Operator(tools) => tools,
            _ => panic!("{operator} does not run the admin tools"),
        }
    }
}
