//! `KafkaProducer.close`, without a time-out (`Sender.run`).
//!
//! 1. The application calls it when its last `send()` or call has returned. What it sends afterwards throws.
//! 2. No batch waits for more records any more, and the sender goes on until each is acknowledged or has failed.
//! 3. A transaction that is open is aborted (rule `closing-producer`).
//! 4. The process ends.

use super::Producer;
use crate::node::{Effect, Env, ExitReason};

impl Producer {
    /// The application closes it.
    pub(super) fn close(&mut self) {
        self.is_closing = true;
    }

    /// Whether `close()` has been called, and every `send()` before it has returned.
    pub(super) fn is_in_close(&self) -> bool {
        self.is_closing && self.blocked.is_empty() && !self.hangs
    }

    /// Ends the process if nothing is left to do. Returns whether something new is to be done first.
    pub(super) fn go_on_closing(&mut self, env: &mut Env<'_>) -> bool {
        if self.has_sender && self.has_batches() {
            return false;
        }
        match self.end_before_closing(env) {
            Ending::Begun => true,
            Ending::UnderWay => false,
            Ending::Over => {
                env.push(Effect::Exit(ExitReason::ShutDown));
                false
            }
        }
    }
}

/// How far a producer that closes is with its transaction.
pub(super) enum Ending {
    /// It has just begun to abort.
    Begun,
    /// It waits for its coordinator.
    UnderWay,
    /// There is none, or nothing is done about it.
    Over,
}
