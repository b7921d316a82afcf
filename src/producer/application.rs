//! The application's thread, which makes one call to the producer at a time.
//!
//! A call that the application wants to make while its thread is blocked waits in a queue. So each `send()` gets its
//! own `max.block.ms`, which begins when the thread reaches it, and `commitTransaction()` and `close()` come after the
//! sends before them. No record is dropped: when the thread is free again, it works off the queue at once.

use super::{Producer, size_at_most};
use crate::command::{ProducerRecord, SendId, TransactionCommand};
use crate::ids::TopicPartition;
use crate::node::Env;
use crate::time::{Time, Timestamp};

/// A call of the application.
#[derive(Clone, Debug)]
pub(super) enum Call {
    Send(SendId, TopicPartition, Vec<ProducerRecord>, Option<Timestamp>),
    Transaction(TransactionCommand),
    Close,
}

impl Producer {
    /// Returns whether a `send()` call blocks, or waits until the application's thread reaches it.
    pub fn has_not_returned(&self, send: SendId) -> bool {
        self.hangs || self.blocked.iter().any(|blocked| blocked.send == send) || self.is_queued(send)
    }

    /// Returns when the application's thread made the `send()` call in which it is blocked, if it is.
    pub fn blocked_since(&self) -> Option<Time> {
        self.blocked.front().map(|blocked| blocked.called_at)
    }

    /// Returns the last `send()` call that has reached the producer.
    pub fn latest_send(&self) -> Option<SendId> {
        self.latest_send
    }

    pub(super) fn is_queued(&self, send: SendId) -> bool {
        self.queued_calls.iter().rev().any(|call| matches!(call, Call::Send(queued, ..) if *queued == send))
    }

    /// Makes a call now, or queues it. A transactional producer makes all its calls between the steps of its sender.
    pub(super) fn enqueue(&mut self, call: Call, env: &mut Env<'_>) {
        if self.transactions.is_none() && self.queued_calls.is_empty() && self.has_free_thread() {
            return self.make_call(call, env);
        }
        if let Call::Send(_, _, records, _) = &call {
            self.held_by_blocked += size_at_most(records);
        }
        self.queued_calls.push_back(call);
    }

    fn has_free_thread(&self) -> bool {
        !self.hangs && self.blocked.is_empty()
    }

    /// Returns whether the application has a queued call, and is not blocked in an earlier one.
    pub(super) fn application_can_run(&self) -> bool {
        let is_due = match self.queued_calls.front() {
            None => return false,
            Some(Call::Send(..)) => true,
            Some(Call::Transaction(_) | Call::Close) => self.blocked.is_empty(),
        };
        is_due && self.has_free_thread() && !self.is_in_transactional_call()
    }

    /// Makes the queued calls until one of them blocks.
    pub(super) fn run_application(&mut self, env: &mut Env<'_>) {
        while self.application_can_run() {
            let call = self.queued_calls.pop_front().expect("the application has a queued call");
            if let Call::Send(_, _, records, _) = &call {
                self.held_by_blocked -= size_at_most(records);
            }
            self.make_call(call, env);
            self.admit(env);
        }
    }

    fn make_call(&mut self, call: Call, env: &mut Env<'_>) {
        match call {
            Call::Send(send, partition, records, timestamp) => {
                self.on_send(send, partition, records, timestamp, env);
            }
            Call::Transaction(command) => self.make_transactional_call(command, env),
            Call::Close => self.close(),
        }
    }
}
