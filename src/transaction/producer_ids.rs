//! Producer ids (`ProducerIdManager`, KIP-98): every idempotent producer gets one that nobody has had, and so does every transactional
//! id that is new, or has used up its epochs.
//!
//! A broker has a block of a thousand, which the control plane has given to nobody else. Who asks while none is left waits for
//! the next block, or is told after `request.timeout.ms` that there is none (rule `missing-producer-ids`).
//!
//! EndTxn, and an abort by the coordinator, do not wait: they fail with COORDINATOR_LOAD_IN_PROGRESS while the broker requests a
//! block, and succeed when they are retried (`RPCProducerIdManager.generateProducerId`).
//!
//! Left out: up to 2.8 a broker claims its first block when it starts, and from 3.0 on it requests the next block when 90 percent of
//! the current one are used. Here a broker requests a block when it needs an id and has none.

use crate::error::KafkaError;
use crate::messages::init_producer_id::InitProducerIdResponse;
use crate::node::{Env, ReplyTo};
use crate::time::{Micros, Time};
use std::ops::Range;

/// Who wants an id.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Wanted {
    /// A producer without transactions: it is answered with the id, and this epoch.
    ByProducer(ReplyTo, i16),
    /// The coordinator of transactions, by its ticket.
    ByCoordinator(u64),
}

/// The ids that a broker may give out.
#[derive(Clone, Default, Debug)]
pub(crate) struct ProducerIds {
    free: Range<i64>,
    /// Who waits for an id.
    waiting: Vec<Wanted>,
    /// Whether [`ProducerIds::take`] has found no id since the control plane last answered.
    was_empty: bool,
    /// Since when the control plane has not answered that was asked for a block.
    asked: Option<Time>,
    /// When somebody asked, or the control plane answered, last.
    looked_at: Time,
    /// What the coordinator of transactions got since it was told last.
    for_coordinator: Vec<(u64, Result<i64, KafkaError>)>,
}

impl ProducerIds {
    /// Ids in a block.
    pub(crate) const BLOCK: i64 = 1000;

    /// Somebody wants an id. He is answered now or later.
    pub(crate) fn on_request(&mut self, wanted: Wanted, patience: Micros, env: &mut Env<'_>) {
        self.looked_at = env.now;
        if let Some(since) = self.asked.filter(|_| self.waiting.is_empty() && patience > Micros::ZERO) {
            // It asks anew each time that it has waited in vain.
            let times = (env.now.0 - since.0) / patience.0;
            self.asked = Some(Time(since.0 + times * patience.0));
        }
        self.waiting.push(wanted);
        self.give(env);
    }

    /// An id for a request that cannot wait. If the block is used up it returns none, and the broker requests the next block.
    pub(crate) fn take(&mut self, now: Time) -> Option<i64> {
        if self.free.is_empty() {
            (self.was_empty, self.looked_at) = (true, now);
        }
        self.free.next()
    }

    /// What the coordinator of transactions got since this was asked last.
    pub(crate) fn take_for_coordinator(&mut self) -> Vec<(u64, Result<i64, KafkaError>)> {
        std::mem::take(&mut self.for_coordinator)
    }

    /// Whether a new block is wanted: true once, until it has come.
    pub(crate) fn take_wish(&mut self) -> bool {
        let wants = (self.was_empty || !self.waiting.is_empty()) && self.asked.is_none();
        if wants {
            self.asked = Some(self.looked_at);
        }
        wants
    }

    /// When those who wait are told that there is none; whoever asks later waits for the next time.
    #[inline]
    pub(crate) fn gives_up_at(&self, patience: Micros) -> Option<Time> {
        let since = self.asked.filter(|_| !self.waiting.is_empty() && patience > Micros::ZERO)?;
        Some(since + patience)
    }

    /// Time has passed.
    #[inline]
    pub(crate) fn on_wake(&mut self, patience: Micros, error: KafkaError, env: &mut Env<'_>) {
        if self.gives_up_at(patience).is_none_or(|at| at > env.now) {
            return;
        }
        self.asked = Some(env.now);
        self.fail_waiting(error, env);
    }

    /// The control plane has given this broker a block, or could not.
    pub(crate) fn on_block(&mut self, block: Option<Range<i64>>, env: &mut Env<'_>) {
        (self.asked, self.looked_at, self.was_empty) = (None, env.now, false);
        if let Some(block) = block {
            self.free = block;
            self.give(env);
        }
    }

    /// The controller has answered AllocateProducerIds. After an error the waiting producers are told to retry, and their next
    /// InitProducerId makes the broker ask again.
    pub(crate) fn on_allocated(&mut self, block: Result<Range<i64>, KafkaError>, env: &mut Env<'_>) {
        if block.is_err() {
            self.fail_waiting(KafkaError::CoordinatorLoadInProgress, env);
        }
        self.on_block(block.ok(), env);
    }

    fn fail_waiting(&mut self, error: KafkaError, env: &mut Env<'_>) {
        for wanted in std::mem::take(&mut self.waiting) {
            self.answer(wanted, Err(error), env);
        }
    }

    fn give(&mut self, env: &mut Env<'_>) {
        let count = self.waiting.len().min((self.free.end - self.free.start) as usize);
        let served: Vec<Wanted> = self.waiting.drain(..count).collect();
        for wanted in served {
            let id = self.free.next().expect("it was counted");
            self.answer(wanted, Ok(id), env);
        }
    }

    fn answer(&mut self, wanted: Wanted, id: Result<i64, KafkaError>, env: &mut Env<'_>) {
        match wanted {
            Wanted::ByProducer(reply_to, epoch) => {
                env.reply(reply_to, InitProducerIdResponse { producer: id.map(|id| (id, epoch)) }.into());
            }
            Wanted::ByCoordinator(ticket) => self.for_coordinator.push((ticket, id)),
        }
    }
}
