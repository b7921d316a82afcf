//! Reads a partition from its start to its end with a simulated consumer, for a Rust test.

use super::{DrivenRun, DrivenView, StepError};
use crate::base::nodes::{Process, Status};
use crate::history::accounts::transactions::End;
use crate::language::grammar::step::{Consume, PATIENCE, StartWord, Step};
use crate::language::grammar::words::{Many, Partition, Role, Span};
use crate::runner::Unmet;
use kafka::command::StartAt;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::{Micros, Time};

/// The name of the consumer that [`DrivenRun::read_all`] uses.
pub const READER: &str = "reader";

/// How long the end of the log is left open for sends that have no result yet. It is short, because a partition that
/// accepts no records can still be read.
const TIME_FOR_SENDS: Micros = Micros::from_millis(1_000);

/// The progress of one call of [`DrivenRun::read_all`].
struct Reading {
    reader: NodeId,
    partition: TopicPartition,
    began: Time,
    /// How many records the reader had received when it handled the new assignment.
    received_before: Option<usize>,
    /// The leader, and its log end offset when it was first seen. Later records are not awaited.
    end: Option<(NodeId, Offset)>,
}

impl DrivenRun<'_> {
    /// Assigns a partition to the consumer [`READER`], and waits until that has reached the end of the leader's log or
    /// a transaction that its application has not ended. Returns the records that it has received meanwhile.
    pub fn read_all(&mut self, partition: TopicPartition) -> Result<Vec<String>, StepError> {
        self.renew_reader()?;
        self.execute(Step::Consume(Consume {
            by: Some(READER.to_owned()),
            from: Many(vec![Partition(partition)]),
            start: Some(StartWord(StartAt::Earliest)),
        }))?;
        let reader = self.view().node(READER).map_err(StepError::Invalid)?;
        let began = self.runner.world.now();
        let mut reading = Reading { reader, partition, began, received_before: None, end: None };
        if !self.wait(PATIENCE, &mut |view| reading.is_complete(view))? {
            return Err(StepError::Unmet(reading.timed_out(self.view())));
        }
        let received = self.view().received(READER).map_err(StepError::Invalid)?;
        Ok(received[reading.received_before.expect("the reader has handled the assignment")..].to_vec())
    }

    /// Restarts the reader if it knows fewer brokers than a new consumer does, or has been used.
    fn renew_reader(&mut self) -> Result<(), StepError> {
        let nodes = &self.runner.world.nodes;
        let slot = nodes.slot(nodes.find(READER).expect("a Rust test has a reader"));
        let Process::Consumer(reader) = &*slot.process else { unreachable!("the reader is a consumer") };
        let knows_all_brokers = reader.known_brokers().len() >= self.runner.names().brokers.len();
        if slot.status == Status::Up && knows_all_brokers && reader.assigned().is_empty() {
            return Ok(());
        }
        let reader = Role::Node(READER.to_owned());
        self.execute_if_possible(Step::Kill(reader.clone()))?;
        self.execute_if_possible(Step::restart(reader)).map(drop)
    }
}

/// Returns whether a running producer has yet to get a call that the test has made.
fn has_unread_commands(view: DrivenView<'_>) -> bool {
    let mut nodes = view.world.nodes.slots.iter().zip(&view.world.kernel.machines);
    nodes.any(|(slot, machine)| {
        slot.status == Status::Up
            && matches!(*slot.process, Process::Producer(_))
            && !machine.inbox.is_empty()
    })
}

/// Returns whether a running producer is inside `commitTransaction`, which first sends its records.
fn is_ending_transaction(view: DrivenView<'_>) -> bool {
    view.world.checks.ledger.transactions.committing().any(|producer| view.cluster().runs(producer))
}

impl Reading {
    fn is_complete(&mut self, view: DrivenView<'_>) -> bool {
        if self.received_before.is_none() {
            // Until the reader has handled the assignment, its position and its records are those of an earlier one.
            let inbox = &view.world.kernel.machines[usize::from(self.reader.0)].inbox;
            if view.world.now() == self.began || !inbox.is_empty() {
                return false;
            }
            self.received_before = Some(view.received(READER).map_or(0, <[String]>::len));
        }
        let may_still_grow = view.world.now() < self.began + TIME_FOR_SENDS;
        let is_sending =
            || view.world.checks.ledger.open().any(|send| !send.is_orphan) || has_unread_commands(view);
        if self.end.is_none() && (may_still_grow && is_sending() || is_ending_transaction(view)) {
            return false;
        }
        let Some((leader, replica)) = view.cluster().leader_replica(self.partition) else { return false };
        let end = match self.end {
            Some((earlier, end)) if earlier == leader => end.min(replica.log.end_offset()),
            _ => replica.log.end_offset(),
        };
        self.end = Some((leader, end));
        let Some(position) = self.position(view) else { return false };
        position >= end
            || position == replica.log.last_stable_offset(replica.high_watermark)
                && position < replica.high_watermark
                && self.is_in_open_transaction(position, view)
    }

    fn position(&self, view: DrivenView<'_>) -> Option<Offset> {
        match &*view.world.nodes.slot(self.reader).process {
            Process::Consumer(consumer) => consumer.position(self.partition),
            _ => None,
        }
    }

    /// Returns whether the application has neither committed nor aborted the transaction of the batch at `offset`. The
    /// marker of any other transaction is on its way, and is awaited.
    fn is_in_open_transaction(&self, offset: Offset, view: DrivenView<'_>) -> bool {
        let ledger = &view.world.checks.ledger;
        let leader = view.cluster().leader_replica(self.partition);
        let batch = leader.and_then(|(_, replica)| replica.log.batches_from(offset).first());
        let send = batch.and_then(|batch| ledger.send_of(self.partition, batch));
        let transaction = send.and_then(|send| ledger.transactions.of(send.id));
        transaction.is_some_and(|transaction| transaction.end == End::Open)
    }

    fn timed_out(&self, view: DrivenView<'_>) -> Unmet {
        let partition = self.partition;
        let mut instead = vec![view.cluster().state_in_words(partition)];
        instead.push(match view.cluster().leader_replica(partition) {
            Some((_, replica)) => format!(
                "the leader has the log end offset {}, the high watermark {} and the last stable offset {}",
                replica.log.end_offset(),
                replica.high_watermark,
                replica.log.last_stable_offset(replica.high_watermark)
            ),
            None => format!("no running broker leads {partition}"),
        });
        instead.push(match self.position(view) {
            Some(position) => format!("the consumer `{READER}` is at offset {position}"),
            None => format!("the consumer `{READER}` has no position"),
        });
        let what = format!("{partition} was not read to its end within {} of virtual time", Span(PATIENCE));
        Unmet { what, instead, place: String::new() }
    }
}
