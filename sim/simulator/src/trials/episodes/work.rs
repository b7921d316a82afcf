//! What the applications do during an episode: they write with many requests in flight, run transactions, and seek.

use super::cast::{PAIR, RIVALS, TRANSACTIONAL_ID, WRITER};
use super::script::Script;
use crate::language::grammar::step::{Messages, Produce, RecordValue, SendOffsets, Step};
use crate::language::grammar::words::{Span, Table};
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{READER, millis, node};
use crate::trials::steps::{by, consumption, owner_of, requests_of};
use crate::trials::transforms::INPUT;
use crate::trials::workload::produce_as;
use kafka::command::StartAt;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::ApiKey;

/// The `delivery.timeout.ms` with which a batch can expire during an episode.
pub(super) const SHORT_DELIVERY: u64 = 2_000;

/// The `max.request.size` of the transactional producers.
pub(super) const LARGEST_REQUEST: u32 = 10_000;

/// The group for which the transactions of episodes commit offsets.
const GROUP: &str = "v";

/// There are few keys, so that compaction has something to remove.
const KEYS: [&str; 4] = ["p", "q", "r", "s"];

impl Script<'_> {
    /// Sends some records. Unless they form one batch, each has a request of its own.
    pub(super) fn write_as(&mut self, producer: &str, to: TopicPartition) {
        let count = self.random.of(&[1, 1, 3, 7]);
        let values = (0..count).map(|_| self.new_name()).collect();
        let every = (count > 1 && !self.random.one_in(3)).then_some(Span(millis(1)));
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

    pub(super) fn record(&mut self, producer: &str, to: TopicPartition) -> Produce {
        let key = Some(self.random.of(&KEYS).to_owned());
        Produce { key, ..produce_as(producer, to) }
    }

    /// Starts a new process of a transactional producer, which takes its `transactional.id` over.
    pub(super) fn start_transactor(&mut self, name: &'static str) {
        self.restart_producer(name);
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
        if self.random.one_in(3) {
            let (other, _) = self.random.of(&self.cast.shape.partitions);
            self.write_as(name, other);
        }
    }

    pub(super) fn send_offsets(&mut self) {
        let Some((name, true)) = self.transactor else { return };
        let mut sent = SendOffsets { by: name.to_owned(), of: None, group: None, offsets: None };
        if self.guests.contains(&PAIR[0]) {
            sent.of = Some(PAIR[0].to_owned());
        } else {
            let partition = self.cast.shape.partitions[0].0.to_string();
            sent.group = Some(GROUP.to_owned());
            sent.offsets = Some(Table(vec![(partition, i64::from(self.new_number()))]));
        }
        self.add(Step::SendOffsets(sent));
    }

    /// Commits or aborts the open transaction, if there is one.
    pub(super) fn end_transaction(&mut self) {
        let Some((name, true)) = self.transactor else { return };
        self.end_transaction_of(name);
        self.transactor = Some((name, false));
    }

    pub(super) fn end_transaction_of(&mut self, name: &str) {
        if !self.random.one_in(3) {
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
        if self.random.one_in(3) {
            self.send_offsets();
        }
    }

    /// Starts a new process of a producer, which gets a new producer id or epoch.
    pub(super) fn restart_producer(&mut self, name: &str) {
        let restart = self.start(Fault::kill(&node(name)));
        self.add_all(restart);
        self.wait(1);
    }

    /// Lets another process take the `transactional.id` over. The former owner keeps running, unless it is restarted.
    pub(super) fn replace_transactor(&mut self) {
        let current = self.transactor.map_or(RIVALS[0], |(name, _)| name);
        let other = if current == RIVALS[0] { RIVALS[1] } else { RIVALS[0] };
        let next = if self.random.one_in(4) { current } else { other };
        self.start_transactor(next);
    }

    pub(super) fn time_out_transaction(&mut self) {
        self.add(Step::TimeOutTransaction(owner_of(TRANSACTIONAL_ID)));
    }

    /// Keeps a batch from being acknowledged until it expires, after which its producer needs a new epoch.
    pub(super) fn let_batch_expire(&mut self) {
        let producer = self.transactor.map_or(WRITER, |(name, _)| name);
        let response = self.random.one_in(2);
        let release = self.hold(Messages { response, ..requests_of(ApiKey::Produce, Some(node(producer))) });
        if producer == WRITER {
            self.write();
        } else {
            self.write_in_transaction();
        }
        self.wait(SHORT_DELIVERY + 200);
        self.add_all(release);
        self.end_transaction();
    }

    /// Sends a record in the transaction that the producer refuses as too large.
    pub(super) fn fail_send(&mut self) {
        self.write_in_transaction();
        let (name, _) = self.transactor.expect("a producer has started");
        let record = self.record(name, self.focus);
        self.add(Step::Produce(Produce { count: Some(1), size: Some(2 * LARGEST_REQUEST), ..record }));
        self.wait(50);
    }

    pub(super) fn seek_reader(&mut self) {
        let start = self.random.of(&[StartAt::Earliest, StartAt::Latest, StartAt::Ago(millis(60_000))]);
        self.add(self.read_from(start));
    }

    /// Makes the reader fetch an offset that no log reaches, until the episode ends.
    pub(super) fn seek_beyond_end(&mut self) {
        self.add(self.read_from(StartAt::Offset(Offset(1_000_000))));
        // The reader sends its next fetch only after the leader has answered the waiting one.
        self.write();
        self.repairs.push(self.read_from(StartAt::Earliest));
    }

    pub(super) fn read_from(&self, start: StartAt) -> Step {
        consumption(READER, self.cast.shape.all_partitions(), start)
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
