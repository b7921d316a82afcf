//! Reports the result of each `send()` call to the application. In the simulator one call can carry several records,
//! which may end up in different batches. The result of such a call is reported when the last of those batches
//! completes.

use super::batches::{Part, ProducerBatch};
use crate::collections::{SortedMap, SortedSet};
use crate::command::{ClientError, Delivery, SendId};
use crate::ids::{BrokerId, Offset};
use crate::node::{Effect, Env};

/// Tracks the `send()` calls that are partly complete. One simulated call can put records into several batches, and is
/// complete only when all of those batches are.
#[derive(Clone, Default, Debug)]
pub(super) struct Sends {
    unfinished: SortedMap<SendId, Unfinished>,
    /// The calls that have thrown after they had buffered their records.
    thrown: SortedSet<SendId>,
}

/// The partial result of a `send()` call whose records are in several batches. It is kept until all of those batches
/// have completed.
#[derive(Clone, Debug)]
struct Unfinished {
    left: u32,
    base_offset: Option<Offset>,
    error: Option<ClientError>,
    /// Whether the partition leader has appended, or may have appended, at least one record of this `send()` call.
    may_have_been_appended: bool,
}

impl Sends {
    /// Notes that the application already has an exception as the result of a call, and gets no second result.
    pub(super) fn on_thrown(&mut self, send: SendId) {
        self.thrown.insert(send);
    }

    /// Reports a batch's result to the `send()` calls whose records are in the batch. `outcome` is either an error, or
    /// the batch's base offset and the broker that acknowledged the batch.
    pub(super) fn finish(
        &mut self,
        batch: &ProducerBatch,
        outcome: Result<(Option<Offset>, BrokerId), ClientError>,
        env: &mut Env<'_>,
    ) {
        for part in batch.parts() {
            if self.thrown.contains(&part.send) {
                continue;
            }
            let at = |offset: Offset| offset + i64::from(part.first);
            let outcome = outcome.map(|(offset, broker)| (offset.map(at), broker));
            self.finish_part(part, batch, outcome, env);
        }
    }

    /// Called when a batch split puts the records of one `send()` call into two batches. (In the simulator, one call
    /// can carry several records.) Makes the call wait for the additional batch. Afterwards, `part` describes the
    /// records before the split point, and the returned `Part` describes the rest.
    pub(super) fn divide(&mut self, part: &mut Part) -> Part {
        self.unfinished_of(part).left += 1;
        part.piece.1 += 1;
        Part { send: part.send, piece: (part.piece.0 + 1, part.piece.1), first: 0 }
    }

    fn unfinished_of(&mut self, part: &Part) -> &mut Unfinished {
        self.unfinished.entry(part.send).or_insert(Unfinished {
            left: part.piece.1,
            base_offset: None,
            error: None,
            may_have_been_appended: false,
        })
    }

    fn finish_part(
        &mut self,
        part: &Part,
        batch: &ProducerBatch,
        outcome: Result<(Option<Offset>, BrokerId), ClientError>,
        env: &mut Env<'_>,
    ) {
        let (piece, pieces) = part.piece;
        let (send, partition) = (part.send, batch.partition);
        if pieces == 1 {
            env.push(Effect::Deliver(match outcome {
                Ok((base_offset, broker)) => Delivery::Acked { send, partition, base_offset, broker },
                Err(error) => {
                    let may_have_been_appended = batch.may_have_been_appended;
                    Delivery::Failed { send, partition, error, may_have_been_appended }
                }
            }));
            return;
        }
        let unfinished = self.unfinished_of(part);
        unfinished.left -= 1;
        unfinished.may_have_been_appended |= outcome.is_ok() || batch.may_have_been_appended;
        match outcome {
            Ok((offset, _)) if piece == 0 => unfinished.base_offset = offset,
            Ok(_) => {}
            Err(error) => unfinished.error = unfinished.error.or(Some(error)),
        }
        if unfinished.left > 0 {
            return;
        }
        let done = self.unfinished.remove(&send).expect("the send's entry was inserted above");
        env.push(Effect::Deliver(match (done.error, outcome) {
            (None, Ok((_, broker))) => {
                Delivery::Acked { send, partition, base_offset: done.base_offset, broker }
            }
            (error, outcome) => {
                let error = error.or(outcome.err()).expect("a send that is not acknowledged has an error");
                Delivery::Failed {
                    send,
                    partition,
                    error,
                    may_have_been_appended: done.may_have_been_appended,
                }
            }
        }));
    }
}
