//! Holds a consume-transform-produce application while its `send()` blocks.
//!
//! The consumer and the producer are two nodes, but one thread calls both. So the consumer is told when the thread is
//! inside `send()`. It then processes no record and misses its `poll`, which can cost it its place in the group.

use super::Transform;
use crate::base::nodes::{Process, Status};
use crate::runner::Runner;
use crate::runner::sends::Payload;
use kafka::command::{MemberCommand, NodeCommand, SendId};
use kafka::time::Time;

/// What the consumer of an instance has been told about the `send()` calls.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct Sending {
    /// The latest call, until it has returned.
    pub unreturned: Option<SendId>,
    /// Whether the consumer was told that the present call blocks.
    has_announced_block: bool,
    /// The wait whose end the consumer was last told: its start, and the number of the `poll` before it.
    ended_wait: Option<(Time, u64)>,
}

impl Runner<'_> {
    /// Calls `send()` for one output record.
    pub(super) fn send_output(&mut self, index: usize, key: Option<&str>, value: String) -> SendId {
        let Transform { producer, to, .. } = self.applications.transforms[index];
        let command = self.sends.produce(producer, to, Payload::Named(vec![value]), key).pop();
        let Some(command @ NodeCommand::Produce { send, .. }) = command else {
            unreachable!("one named record is one `Produce` command")
        };
        self.applications.transforms[index].sending.unreturned = Some(send);
        self.world.submit(producer, command);
        send
    }

    /// Tells the consumer of an instance when its thread blocks in `send()`, and when it is free again.
    pub(super) fn follow_sends(&mut self, index: usize) {
        let own = &mut self.applications.transforms[index];
        let (consumer, sending) = (own.consumer, &mut own.sending);
        let slot = self.world.nodes.slot(own.producer);
        let mut is_blocked = false;
        match (sending.unreturned, &*slot.process) {
            (Some(send), Process::Producer(producer)) if slot.status != Status::Down => {
                let has_arrived = self.world.checks.ledger.get(send).is_some();
                is_blocked = producer.is_blocked();
                sending.unreturned.take_if(|_| has_arrived && !producer.has_not_returned(send));
            }
            _ => sending.unreturned = None,
        }
        sending.has_announced_block &= sending.unreturned.is_some();
        let Some(member) = self.world.nodes.member(consumer) else { return };
        let application = &member.application;
        let is_in_send = match application.in_send_since().map(|since| (since, application.polls)) {
            wait @ Some(_) if sending.unreturned.is_none() && wait != sending.ended_wait => {
                sending.ended_wait = wait;
                false
            }
            None if is_blocked
                && sending.unreturned.is_some()
                && !sending.has_announced_block
                && application.next_done_at() != Time::NEVER =>
            {
                sending.has_announced_block = true;
                true
            }
            _ => return,
        };
        self.command_member(consumer, MemberCommand::InSend(is_in_send));
    }
}
