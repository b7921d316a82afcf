//! The actions of a guided run in which an application calls its producer or consumer.

use super::actions::{Steps, at_once, lasting};
use super::run::Run;
use crate::language::grammar::step::{Consume, Produce, RecordValue, StartWord, Step};
use crate::language::grammar::words::{Many, Partition, Span};
use crate::trials::draw::Random;
use crate::trials::groups;
use crate::trials::random_faults::applications::read_one_topic;
use crate::trials::random_faults::fault::Fault;
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::{CONSUMER, READER, is_compacted, millis};
use crate::trials::steps::{by, consumption, subscription};
use crate::trials::workload::{Planned, batch, produce, produce_as};
use kafka::command::StartAt;

/// The integers 0 and 1 as `IntegerSerializer` writes them. All other generated keys are printable text.
const BINARY_KEYS: [&str; 2] = ["\0\0\0\0", "\0\0\0\u{1}"];

/// The number of `seekToEnd` calls in one action.
const SEEKS: u64 = 12;

impl Run<'_> {
    /// Writes a record to every partition, to detect a consumer or a replica that is stuck.
    pub fn write_everywhere(&mut self, random: &Random) {
        let partitions = 0..self.root.shape.partitions.len();
        let steps = partitions.flat_map(|partition| self.write(random, partition)).collect();
        self.start(steps, false);
    }

    /// Makes a consumer read all partitions again, to detect missing or changed records.
    pub fn rewind(&mut self) {
        if self.root.is_generated {
            self.start(self.rewind_steps(), false);
        }
    }

    pub(super) fn write(&mut self, random: &Random, partition: usize) -> Vec<Planned> {
        // Most records come from one producer, so that its batches follow each other.
        let producer = if random.one_in(2) { random.up_to(7) } else { self.root.swarm().up_to(7) };
        let mut step = produce(&self.root.shape, producer as usize, partition);
        let value = self.new_name();
        match random.up_to(5) {
            0 => step.values = Some(batch(&value)),
            1 => (step.values, step.every) = (Some(batch(&value)), Some(Span(millis(random.of(&[20, 150]))))),
            _ => step.value = Some(RecordValue::Text(value)),
        }
        let (cluster, of) =
            (&self.root.validated.scenario().cluster, self.root.shape.partitions[partition].0);
        let spec = cluster.topics.get(of.topic.name());
        if spec.is_some_and(|spec| is_compacted(cluster, spec)) && random.one_in(2) {
            step.key = Some(random.of(&BINARY_KEYS).to_owned());
        }
        vec![at_once(Step::Produce(step))]
    }

    pub(super) fn transact(&mut self, random: &Random) -> Steps {
        let shape = &self.root.shape;
        let name =
            if random.in_ten(8) { shape.transactional[0].clone() } else { random.of(&shape.transactional) };

        let last_call = self.done.iter().rev().map(|timed| &*timed.step).find(|step| {
            matches!(step, Step::Init(own) | Step::Begin(own) | Step::Commit(own) | Step::Abort(own) if *own == by(&name))
        });
        let (is_new, is_open) = (last_call.is_none(), matches!(last_call, Some(Step::Begin(_))));
        let partition = self.partition(random);
        let value = Some(RecordValue::Text(self.new_name()));
        let send = Step::Produce(Produce { value, ..produce_as(&name, shape.partitions[partition].0) });
        // An application aborts after a commit that has thrown. After a successful commit, the abort has no effect.
        let end = if random.one_in(3) {
            vec![Step::Abort(by(&name))]
        } else {
            vec![Step::Commit(by(&name)), Step::Abort(by(&name))]
        };
        let mut steps = Vec::from_iter(is_new.then(|| Step::Init(by(&name))));
        steps.extend((!is_open).then(|| Step::Begin(by(&name))));
        steps.extend((!is_open || random.one_in(5)).then_some(send));
        if random.in_ten(if is_open { 9 } else { 3 }) {
            steps.extend(end);
        }
        Some(steps.into_iter().map(at_once).collect())
    }

    pub(super) fn rewind_steps(&self) -> Vec<Planned> {
        let from = self.root.shape.all_partitions();
        // Without a start offset, the consumer follows its `auto.offset.reset`.
        let start = (!self.root.resets_to_earliest).then_some(StartWord(StartAt::Earliest));
        vec![at_once(Step::Consume(Consume { by: Some(READER.to_owned()), from, start }))]
    }

    /// Makes the second consumer seek to the end of a partition at regular intervals.
    pub(super) fn seek_to_end(&self, random: &Random, partition: usize) -> Vec<Planned> {
        let from = Many(vec![Partition(self.root.shape.partitions[partition].0)]);
        let seek = consumption(CONSUMER, from, StartAt::Latest);
        let interval = random.of(&[50, 150, 400]);
        (0..SEEKS).map(|number| (millis(number * interval), seek.clone())).collect()
    }

    /// Makes one or all members of the group leave or read a single topic, and later subscribe as before.
    pub(super) fn resubscribe(&mut self, random: &Random) -> Steps {
        let cluster = &self.root.validated.scenario().cluster;
        let all = &self.root.shape.members;
        let members = if random.one_in(2) { all.clone() } else { vec![random.of(all)] };
        let mut steps = Vec::new();
        let shared = random.fork();
        for (name, topics) in members {
            let random = &shared.clone();
            let leave = if topics.0.len() > 1 && random.in_ten(7) {
                read_one_topic(random, &self.root.shape, &name, random.of(&topics.0), topics)
            } else {
                Fault::new(groups::departure(cluster, &name), subscription(&name, topics))
            };
            steps.extend(lasting(leave, random));
        }
        self.injects(FaultKind::MemberLeaves).then_some(steps)
    }
}
