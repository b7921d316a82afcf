//! The simulated cluster, as a test can observe it.

use crate::base::facts::Handed;
use crate::base::nodes::Process;
use kafka::command::Command;
use kafka::ids::NodeId;
use kafka::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use kafka::time::Time;

#[doc(hidden)]
pub use crate::base::facts::{DiskFault, EventId, MessageFate, MessageMatch, MessageRuleId, Side, Survives};
pub use crate::simulation::World;
#[doc(hidden)]
pub use crate::simulation::{RunOptions, Stopped};

#[doc(hidden)]
impl World {
    /// Gives a node a command, such as to produce records or to shut down, at the current time. The command is dropped
    /// if the node's process is down.
    #[inline]
    pub fn command(&mut self, node: NodeId, command: Command) {
        self.submit(node, command.into());
    }

    /// Schedules a command for a node, such as to produce records, at the virtual time `at`. If `at` is in the past,
    /// the command is scheduled for the current time.
    #[inline]
    pub fn command_at(&mut self, at: Time, node: NodeId, command: Command) {
        self.submit_at(at, node, command.into());
    }

    /// Returns a command that moves a replica to another log directory of `broker`. The move starts when the command is
    /// submitted to `operator`, the node that runs the admin tools.
    ///
    /// # Panics
    /// If `operator` does not run the admin tools.
    #[inline]
    pub fn prepare_move(
        &mut self,
        operator: NodeId,
        broker: NodeId,
        request: AlterReplicaLogDirsRequest,
    ) -> Command {
        match self.process_mut(operator) {
            Process::Operator(tools) => tools.prepare_move(broker, request),
            _ => panic!("{operator} does not run the admin tools"),
        }
    }
}

impl Handed {
    /// Reduces a client command to the information that the correctness checkers need. Returns `None` if the checkers
    /// do not need the command at all.
    #[inline]
    pub fn by(command: &Command) -> Option<Handed> {
        Handed::of(&command.clone().into())
    }
}

#[doc(hidden)]
pub mod control_plane {
    pub use crate::base::control_plane::{Agreed, ControlPlane, Settings};
}

#[doc(hidden)]
pub mod facts {
    pub use crate::base::facts::{
        DiskFault, EventId, Fact, Handed, LifeEvent, MessageEvent, MessageFate, MessageMatch, MessageRuleId,
        Observed, Side, Survives, Wait,
    };
}

#[doc(hidden)]
pub mod faults {}

/// The processes of the cluster.
pub mod nodes {
    pub use crate::base::nodes::Nodes;
    #[doc(hidden)]
    pub use crate::base::nodes::{CustomProcess, NodeSlot, Process, Status};
}

#[doc(hidden)]
pub mod phases {}

#[doc(hidden)]
pub mod spec {
    pub use crate::base::spec::{
        DiskSpec, EXPIRES_AFTER, Journal, NetworkSpec, NodeKind, NodeSpec, WorldSpec,
    };
}
