//! The brokers and controllers that have ended their own process because of an error.

use super::World;
use crate::story::fact::exit_in_words;
use kafka::ids::NodeId;
use kafka::node::ExitReason;
use kafka::time::Time;

/// The last time that a node has ended its own process because of an error.
#[derive(Copy, Clone, Debug)]
pub(super) struct Halt {
    at: Time,
    cause: Cause,
    /// The incarnation of the process that has ended.
    life: u32,
}

#[derive(Copy, Clone, PartialEq, Debug)]
pub(super) enum Cause {
    Exit(ExitReason),
    OutOfMemory,
}

/// A halt, as a summary describes it.
pub struct Halted<'a> {
    pub node: &'a str,
    pub at: Time,
    pub reason: &'static str,
    pub has_restarted: bool,
}

impl World {
    pub(super) fn note_halt(&mut self, node: NodeId, cause: Cause) {
        self.halts.insert(node, Halt { at: self.nodes.now, cause, life: self.nodes.slot(node).life });
    }

    /// Returns the last halt of each node.
    pub fn halted(&self) -> impl Iterator<Item = Halted<'_>> {
        self.halts.iter().filter_map(|(node, halt)| {
            let slot = self.nodes.slot(*node);
            let has_restarted = slot.life > halt.life;
            let reason = match halt.cause {
                // A broker that restarts before its old session has expired is merely started once more.
                Cause::Exit(ExitReason::NodeExists) if has_restarted => return None,
                Cause::Exit(reason) => exit_in_words(reason)?.1,
                Cause::OutOfMemory => "its heap is full (OutOfMemoryError)",
            };
            Some(Halted { node: &slot.name, at: halt.at, reason, has_restarted })
        })
    }
}
