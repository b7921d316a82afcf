//! Replays the clients that were used on a recorded real cluster: short-lived producers, and a consumer that reads a
//! whole partition.

use super::cluster::producer_name;
use super::play::{PATIENCE, Player};
use bytes::Bytes;
use kafka::command::{Delivery, NodeCommand, ProducerRecord, SendId, StartAt};
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::Micros;
use simulator::base::nodes::Process;
use simulator::language::grammar::exceptions;
use simulator::runner::observe::ClusterView;
use std::sync::Arc;

impl Player<'_> {
    /// Finds the simulated producer that has the given settings, makes it ready to send, and returns its node id.
    ///
    /// If `same_client` is true and the producer is running, it keeps its connections and cached metadata. In that
    /// case, `refresh_is_due` triggers its periodic metadata refresh immediately. In all other cases, the producer is
    /// restarted.
    pub(super) fn producer(
        &mut self,
        settings: &[(String, String)],
        same_client: bool,
        refresh_is_due: bool,
    ) -> NodeId {
        let node = self.world.nodes.find(&producer_name(settings)).expect("every producer has a node");
        if !same_client || !ClusterView(&self.world).runs(node) {
            self.world.kill(node);
            self.world.restart(node);
        } else if refresh_is_due {
            let now = self.world.now();
            let process = Arc::make_mut(&mut self.world.nodes.slots[usize::from(node.0)].process);
            if let Process::Producer(producer) = process {
                producer.shift_phases(now, &|_, period| period);
            }
        }
        node
    }

    /// Sends one record, and returns its result.
    pub(super) fn send(&mut self, node: NodeId, partition: TopicPartition, value: &str) -> String {
        self.sends += 1;
        let mine = SendId(self.sends);
        let value = Bytes::copy_from_slice(value.as_bytes());
        let record = ProducerRecord { key: None, value: Some(value), headers: Vec::new() };
        self.world.submit(
            node,
            NodeCommand::Produce { send: mine, partition, records: vec![record], timestamp: None },
        );
        let until = self.world.now() + PATIENCE;
        while self.world.step(until).is_some() {
            for (_, delivery) in self.world.deliveries() {
                match delivery {
                    Delivery::Acked { send, base_offset, .. } if *send == mine => {
                        return format!("offset {}", base_offset.map_or(-1, |offset| offset.0));
                    }
                    Delivery::Failed { send, error, .. } if *send == mine => {
                        return exceptions::class(*error, &self.recording.client_era);
                    }
                    _ => {}
                }
            }
        }
        let timeout_seconds = PATIENCE.0 / 1_000_000;
        format!("the producer returned no result within {timeout_seconds} s")
    }

    /// Reads a partition from the beginning with a new consumer, until no record has arrived for three seconds.
    pub(super) fn read_all(&mut self, of: TopicPartition) -> Vec<String> {
        const PATIENT: Micros = Micros::from_millis(3000);
        self.world.kill(self.reader);
        self.world.restart(self.reader);
        self.world.submit(self.reader, NodeCommand::Assign(vec![(of, StartAt::Earliest)]));
        let mut values = Vec::new();
        let mut until = self.world.now() + PATIENT;
        while self.world.step(until).is_some() {
            for (_, delivery) in self.world.deliveries() {
                let Delivery::Polled { from, batches, .. } = delivery else { continue };
                let records = batches.iter().flat_map(|batch| batch.records().map_while(Result::ok));
                for record in records.filter(|record| record.offset >= *from) {
                    let value = record.value.unwrap_or_default();
                    values.push(String::from_utf8_lossy(&value).into_owned());
                }
                until = self.world.now() + PATIENT;
            }
        }
        self.world.kill(self.reader);
        values
    }
}
