//! The exceptions that a share consumer's `poll` throws, and what the application does then.

use super::{Context, Phase, ShareConsumer};
use crate::command::Delivery;
use crate::common::AfterException;
use crate::common::rebalance_event::RebalanceEvent;
use crate::consumer::application::POLL_TIMEOUT;
use crate::error::ErrorCode;
use crate::node::Effect;
use crate::note::{ClientNote, Note};

impl ShareConsumer {
    pub(in crate::consumer) fn has_ended_by_exception(&self) -> bool {
        self.ended_by.is_some()
    }

    /// Returns the error for a `poll` that has no records to return. The simulated application gets at most one
    /// exception per [`POLL_TIMEOUT`] for the errors that can last, where a real one would spin.
    pub(super) fn take_error(&mut self, context: &mut Context<'_, '_>) -> Option<ErrorCode> {
        if self.reject_corrupt_batch() {
            return Some(ErrorCode::CORRUPT_MESSAGE);
        }
        let client = &mut *context.client;
        let error = client
            .take_fatal_error()
            .or_else(|| self.membership.unthrown.take())
            .or_else(|| self.fetch_error.take())
            .or_else(|| client.metadata.take_refusal())?;
        let now = context.env.now;
        if !self.caller.exists() && now < self.throws_again_at {
            return None;
        }
        self.throws_again_at = now + POLL_TIMEOUT;
        Some(error)
    }

    /// Rejects the records of a corrupt batch that is next in the buffer, and returns whether there is one. The rest of
    /// that partition's fetch is discarded, and stays acquired.
    fn reject_corrupt_batch(&mut self) -> bool {
        let Some(source) = self.buffer.front().filter(|next| next.is_corrupt).map(|next| next.source) else {
            return false;
        };
        while let Some(record) = self.buffer.pop_front_if(|next| next.is_corrupt && next.source == source) {
            self.returned.insert((record.partition, record.offset), record);
        }
        self.buffer.retain(|record| record.source != source);
        true
    }

    /// Throws an exception from `poll`. Returns whether the simulated application polls again at once.
    #[cold]
    pub(super) fn throw(&mut self, error: ErrorCode, context: &mut Context<'_, '_>) -> bool {
        context.env.push(Effect::Deliver(Delivery::Rebalanced(RebalanceEvent::Refused(error))));
        if self.caller.exists() {
            self.caller.thrown = Some(error);
            return false;
        }
        if context.after_exception.polls_again() {
            return true;
        }
        self.ended_by = Some(error);
        context.env.note(|| Note::Client(ClientNote::ShareConsumerFailed { error }));
        match context.after_exception {
            AfterException::Restart => self.end(Phase::Closed, context),
            _ => self.close(context),
        }
        false
    }
}
