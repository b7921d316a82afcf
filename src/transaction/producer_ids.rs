//! Allocates producer ids (`ProducerIdManager`, KIP-98). Every idempotent producer gets an unused id. So does every
//! transactional id that is new or has exhausted its epochs.
//!
//! The control plane reserves a block of 1000 ids for a broker. When the block is used up, a request waits for the next
//! block. From Kafka 3.0 on, the request fails after `request.timeout.ms` (see `missing_producer_ids.rs`).
//!
//! EndTxn requests and the coordinator's own aborts do not wait for the next block. They fail with
//! COORDINATOR_LOAD_IN_PROGRESS while the broker requests a block, and succeed on a retry
//! (`RPCProducerIdManager.generateProducerId`).
//!
//! A simulated broker requests a block only when it needs an id and has none. Kafka does so earlier. Up to 2.8, a
//! broker claims its first block when it starts. From 3.0 on, it requests the next block when the current one is 90
//! percent used.

use crate::error::ErrorCode;
use crate::messages::init_producer_id::InitProducerIdResponse;
use crate::node::{Env, ReplyTo};
use crate::time::{Micros, Time};
use std::ops::Range;

/// Identifies what a newly allocated producer id is for: an idempotent producer, or the transaction coordinator.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Wanted {
    /// The producer id is for an idempotent producer, whose InitProducerId request has no transactional id. The fields
    /// are where to send the response, and the producer epoch to return.
    ByProducer(ReplyTo, i16),
    /// The producer id is for a transactional id. The number identifies the InitProducerId request that is waiting in
    /// the transaction coordinator.
    ByCoordinator(u64),
}

/// A broker's block of producer ids, and the requests that wait for one.
#[derive(Clone, Default, Debug)]
pub(crate) struct ProducerIds {
    free: Range<i64>,
    /// The requests that wait for a producer id, oldest first.
    waiting: Vec<Wanted>,
    /// True if a call to [`ProducerIds::take`] failed because the broker had no producer ids left. It is reset when the
    /// broker's request for a new block of ids succeeds or fails.
    was_empty: bool,
    /// When the outstanding request for a block of producer ids was sent to ZooKeeper or the controller.
    requested_at: Option<Time>,
    /// The start time for the timeout of the broker's next request for a block of producer ids. It is set when a
    /// producer id is requested, and when a request for a block completes.
    last_event_at: Time,
    /// The newly allocated producer ids (or allocation errors) that the transaction coordinator has not collected yet.
    /// Each comes with a number that identifies the request that is waiting for it.
    for_coordinator: Vec<(u64, Result<i64, ErrorCode>)>,
}

impl ProducerIds {
    /// The number of producer ids in a block.
    pub(crate) const BLOCK: i64 = 1000;

    /// Handles a request for a producer id. It is served at once, or when the next block arrives.
    pub(crate) fn on_request(&mut self, wanted: Wanted, timeout: Micros, env: &mut Env<'_>) {
        self.last_event_at = env.now;
        if let Some(since) = self.requested_at.filter(|_| self.waiting.is_empty() && timeout > Micros::ZERO) {
            // The broker requested a block of producer ids earlier, and its timeout may have passed already. Advance
            // `requested_at` by the whole timeout periods that have elapsed, so that this new request for an id does
            // not time out at once.
            let times = (env.now.0 - since.0) / timeout.0;
            self.requested_at = Some(Time(since.0 + times * timeout.0));
        }
        self.waiting.push(wanted);
        self.serve_waiting(env);
    }

    /// Takes a producer id from the broker's block of ids, without waiting. If the block is used up, returns `None` and
    /// makes the broker request the next block.
    pub(crate) fn take(&mut self, now: Time) -> Option<i64> {
        if self.free.is_empty() {
            (self.was_empty, self.last_event_at) = (true, now);
        }
        self.free.next()
    }

    /// Removes and returns the results of the producer id allocations that have finished since the last call. Each
    /// result is a producer id or an error, for the transaction coordinator.
    pub(crate) fn take_for_coordinator(&mut self) -> Vec<(u64, Result<i64, ErrorCode>)> {
        std::mem::take(&mut self.for_coordinator)
    }

    /// Returns whether the broker must now request a new block of producer ids. After returning true, this function
    /// treats the request as sent, and returns false until the result arrives.
    pub(crate) fn take_block_request(&mut self) -> bool {
        let wants = (self.was_empty || !self.waiting.is_empty()) && self.requested_at.is_none();
        if wants {
            self.requested_at = Some(self.last_event_at);
        }
        wants
    }

    /// Returns the time at which all requests that are waiting for a producer id time out together. Returns `None` if
    /// no request is waiting, no block of ids has been requested, or `timeout` is zero.
    #[inline]
    pub(crate) fn gives_up_at(&self, timeout: Micros) -> Option<Time> {
        let since = self.requested_at.filter(|_| !self.waiting.is_empty() && timeout > Micros::ZERO)?;
        Some(since + timeout)
    }

    /// Fails all waiting requests with `error` if the broker's request for a block of producer ids has timed out.
    #[inline]
    pub(crate) fn on_wake(&mut self, timeout: Micros, error: ErrorCode, env: &mut Env<'_>) {
        if self.gives_up_at(timeout).is_none_or(|at| at > env.now) {
            return;
        }
        self.requested_at = Some(env.now);
        self.fail_waiting(error, env);
    }

    /// Handles a new block of producer ids from the control plane, or `None` if the allocation failed.
    pub(crate) fn on_block(&mut self, block: Option<Range<i64>>, env: &mut Env<'_>) {
        (self.requested_at, self.last_event_at, self.was_empty) = (None, env.now, false);
        if let Some(block) = block {
            self.free = block;
            self.serve_waiting(env);
        }
    }

    /// Handles the AllocateProducerIds response. After an error the waiting producers get a retriable error, and their
    /// next InitProducerId makes the broker request a block again.
    pub(crate) fn on_allocated(&mut self, block: Result<Range<i64>, ErrorCode>, env: &mut Env<'_>) {
        if block.is_err() {
            self.fail_waiting(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, env);
        }
        self.on_block(block.ok(), env);
    }

    fn fail_waiting(&mut self, error: ErrorCode, env: &mut Env<'_>) {
        for wanted in std::mem::take(&mut self.waiting) {
            self.respond(wanted, Err(error), env);
        }
    }

    fn serve_waiting(&mut self, env: &mut Env<'_>) {
        let count = self.waiting.len().min((self.free.end - self.free.start) as usize);
        let served: Vec<Wanted> = self.waiting.drain(..count).collect();
        for wanted in served {
            let id = self.free.next().expect("the block has an id for each request that is served");
            self.respond(wanted, Ok(id), env);
        }
    }

    fn respond(&mut self, wanted: Wanted, id: Result<i64, ErrorCode>, env: &mut Env<'_>) {
        match wanted {
            Wanted::ByProducer(reply_to, epoch) => {
                env.reply(reply_to, InitProducerIdResponse { producer: id.map(|id| (id, epoch)) }.into());
            }
            Wanted::ByCoordinator(ticket) => self.for_coordinator.push((ticket, id)),
        }
    }
}
