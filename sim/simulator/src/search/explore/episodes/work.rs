//! What the applications do during an episode: they write with many requests in flight, and run transactions.

use super::cast::{RIVALS, WRITER};
use super::script::{Script, by, node};
use crate::scenarios::step::{Produce, RecordValue, SendOffsets, Step};
use crate::scenarios::words::{Destination, Span, Table};
use crate::search::explore::settings::millis;
use crate::search::explore::transforms::INPUT;
use crate::search::explore::workload::produce;
use kafka::ids::TopicPartition;

/// The group for which the transactions of episodes commit offsets.
const GROUP: &str = "v";

/// There are few keys, so that compaction has something to remove.
const KEYS: [&str; 4] = ["p", "q", "r", "s"];

impl Script<'_> {
    /// Sends some records. Unless they form one batch, each has a request of its own.
    pub(super) fn write_as(&mut self, producer: &str, to: TopicPartition) {
        let count = self.choose(&[1, 1, 3, 7]);
        let values = (0..count).map(|_| self.new_name()).collect();
        let every = (count > 1 && !self.one_in(3)).then_some(Span(millis(1)));
        let record = self.record(producer, to);
        self.add(Step::Produce(Produce { values: Some(values), every, ..record }));
        self.wait(count + 1);
    }

    pub(super) fn write(&mut self) {
        self.write_as(WRITER, self.focus);
    }

    pub(super) fn write_everywhere(&mut self) {
        for (partition, _) in &self.cast.shape.partitions {
            self.write_as(WRITER, *partition);
        }
    }

    /// Sends records to the consume-transform-produce application.
    pub(super) fn write_input(&mut self) {
        for partition in 0..2 {
            let value = Some(RecordValue::Text(self.new_name()));
            let record = self.record(WRITER, TopicPartition::new(INPUT, partition));
            self.add(Step::Produce(Produce { value, ..record }));
        }
    }

    pub(super) fn write_tombstone(&mut self, to: TopicPartition) {
        let record = self.record(WRITER, to);
        self.add(Step::Produce(Produce { value: Some(RecordValue::Tombstone), ..record }));
    }

    fn record(&mut self, producer: &str, to: TopicPartition) -> Produce {
        let key = Some(self.choose(&KEYS).to_owned());
        Produce { to: Destination(to), by: Some(producer.to_owned()), key, ..produce(self.cast.shape, 0, 0) }
    }

    /// Starts a new process of a transactional producer, which takes its `transactional.id` over.
    pub(super) fn start_transactor(&mut self, name: &'static str) {
        self.add(Step::Kill(node(name)));
        self.add(Step::Restart(node(name)));
        self.wait(1);
        self.add(Step::Init(by(name)));
        self.transactor = Some((name, false));
        self.wait(300);
    }

    /// Opens a transaction unless one is open, and writes in it.
    pub(super) fn write_in_transaction(&mut self) {
        if self.transactor.is_none() {
            self.start_transactor(RIVALS[0]);
        }
        let (name, is_open) = self.transactor.expect("a producer has started");
        if !is_open {
            self.add(Step::Begin(by(name)));
        }
        self.transactor = Some((name, true));
        self.write_as(name, self.focus);
        if self.one_in(3) {
            let (other, _) = self.choose(&self.cast.shape.partitions);
            self.write_as(name, other);
        }
    }

    pub(super) fn send_offsets(&mut self) {
        let Some((name, true)) = self.transactor else { return };
        let offsets =
            Table(vec![(self.cast.shape.partitions[0].0.to_string(), i64::from(self.new_number()))]);
        let group = Some(GROUP.to_owned());
        self.add(Step::SendOffsets(SendOffsets {
            by: name.to_owned(),
            of: None,
            group,
            offsets: Some(offsets),
        }));
    }

    /// Commits or aborts the open transaction, if there is one.
    pub(super) fn end_transaction(&mut self) {
        let Some((name, true)) = self.transactor else { return };
        self.end_transaction_of(name);
        self.transactor = Some((name, false));
    }

    pub(super) fn end_transaction_of(&mut self, name: &str) {
        if !self.one_in(3) {
            self.add(Step::Commit(by(name)));
        }
        // An application aborts after a commit that has thrown. After a successful commit, the abort has no effect.
        self.add(Step::Abort(by(name)));
    }

    /// Ends the open transaction, and opens the next.
    pub(super) fn next_transaction(&mut self) {
        self.end_transaction();
        self.wait_one_of(&[1, 1, 50, 300]);
        self.write_in_transaction();
        if self.one_in(3) {
            self.send_offsets();
        }
    }

    /// Runs a transaction that uses every transactional API.
    pub(super) fn whole_transaction(&mut self) {
        self.end_transaction();
        self.write_in_transaction();
        self.send_offsets();
        self.wait_one_of(&[1, 100]);
        self.end_transaction();
    }
}
