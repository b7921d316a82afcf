//! A consume-transform-produce application whose producer has no `transactional.id`.
//!
//! It sends each output record as soon as the input record is processed. What it commits depends on its consumer:
//!
//! - With auto-commit or `commits`, the consumer commits on its own. A crash can lose output records that the producer
//!   has not sent yet.
//! - Otherwise the instance flushes the producer after each `poll`, and then calls `commitSync`. A crash can repeat
//!   output records, but loses none. If a record fails, the instance stops without committing.

use super::{Poll, Stage, ToSend, Transform, to_topics};
use crate::language::check::verbs::transactions::Guarantee;
use crate::language::grammar::words::Many;
use crate::runner::Runner;
use kafka::collections::SortedSet;
use kafka::command::{Delivery, MemberCommand, SendId};
use kafka::consumer::application::Commits;
use kafka::ids::NodeId;

/// The state of the output records of one instance.
#[derive(Clone, Default, Debug)]
pub(super) struct Output {
    unacknowledged: SortedSet<SendId>,
    has_failed: bool,
    /// Whether the consumer was told that the output of its last `poll` is flushed.
    has_resumed_after_flush: bool,
}

impl Transform {
    pub(super) fn track_output(&mut self, node: NodeId, delivery: &Delivery) {
        let output = &mut self.output;
        match delivery {
            Delivery::Acked { send, .. } if node == self.producer => drop(output.unacknowledged.remove(send)),
            Delivery::Failed { send, .. } if node == self.producer => {
                output.has_failed |= output.unacknowledged.remove(send)
            }
            Delivery::Polled { partition, from, .. } if node == self.consumer => {
                output.has_resumed_after_flush = false;
                // After a seek, `poll` returns the unprocessed records again.
                let is_repeated = |it: &ToSend| !it.is_done && it.of.0 == *partition && it.of.1 >= *from;
                self.returned.results.retain(|result| !is_repeated(result));
            }
            _ => {}
        }
    }
}

impl Runner<'_> {
    pub(super) fn begin_without_transactions(&mut self, index: usize) {
        let own = &mut self.applications.transforms[index];
        (own.stage, own.output, own.returned) = (Stage::Polls, Output::default(), Poll::default());
        let (consumer, flushes, topics) =
            (own.consumer, own.guarantee == Guarantee::Flushes, Many(vec![own.from.clone()]));
        let mut behaviour = self.applications.behaviour(consumer);
        behaviour.flushes_before_commit = flushes;
        // An instance that flushes waits for its `send()` calls anyway.
        behaviour.waits_for_sends = !flushes;
        if flushes {
            behaviour.processing.commits = Commits::AfterWork;
        }
        self.set_application(consumer, behaviour);
        self.subscribe(consumer, to_topics(&topics));
    }

    pub(super) fn advance_without_transactions(&mut self, index: usize) {
        self.end_if_down(index);
        let own = &mut self.applications.transforms[index];
        if own.stage == Stage::Ended {
            return;
        }
        for ToSend { key, value, .. } in
            Vec::from_iter(own.returned.results.extract_if(.., |result| result.is_done))
        {
            let send = self.send_output(index, key.as_deref(), value);
            self.applications.transforms[index].output.unacknowledged.insert(send);
        }
        let own = &mut self.applications.transforms[index];
        let Some(application) = self.world.nodes.member(own.consumer).map(|member| &member.application)
        else {
            return;
        };
        if application.dropped_before().is_some() {
            own.returned.results.retain(|result| application.has_work_of(result.of.0));
        }
        if own.guarantee == Guarantee::Flushes && own.output.has_failed {
            return self.end_transform(index);
        }
        if application.awaits_flush()
            && own.output.unacknowledged.is_empty()
            && !own.output.has_resumed_after_flush
        {
            own.output.has_resumed_after_flush = true;
            let consumer = own.consumer;
            self.command_member(consumer, MemberCommand::Poll(true));
            if self.applications.away.contains(&consumer) {
                self.command_member(consumer, MemberCommand::Poll(false));
            }
        }
    }
}
