//! Tells the application what became of its sends: once each, when the last of a send's batches is done.

use super::batches::{Part, ProducerBatch};
use crate::command::{ClientError, Delivery, SendId};
use crate::ids::{BrokerId, Offset};
use crate::node::{Effect, Env};
use std::collections::BTreeMap;

/// Sends of several batches, of which some are done.
#[derive(Clone, Default, Debug)]
pub(super) struct Sends {
    unfinished: BTreeMap<SendId, Unfinished>,
}

/// What is known of a send whose batches are not all done.
#[derive(Clone, Debug)]
struct Unfinished {
    left: u32,
    base_offset: Option<Offset>,
    error: Option<ClientError>,
    /// Whether anything of it is, or may be, in the log.
    may_have_been_appended: bool,
}

impl Sends {
    /// A batch is done: acked by a broker at an offset, or failed.
    pub(super) fn finish(
        &mut self,
        batch: &ProducerBatch,
        outcome: Result<(Option<Offset>, BrokerId), ClientError>,
        env: &mut Env<'_>,
    ) {
        for part in batch.parts() {
            let at = |offset: Offset| offset + i64::from(part.first);
            let outcome = outcome.map(|(offset, broker)| (offset.map(at), broker));
            self.finish_part(part, batch, outcome, env);
        }
    }

    /// The later records of a part go into a batch of their own. Returns the part that they are there.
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
        let done = self.unfinished.remove(&send).expect("found above");
        env.push(Effect::Deliver(match (done.error, outcome) {
            (None, Ok((_, broker))) => {
                Delivery::Acked { send, partition, base_offset: done.base_offset, broker }
            }
            (error, outcome) => {
                let error = error.or(outcome.err()).expect("a send without an error is acked");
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
