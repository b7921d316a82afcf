//! Unit tests of the checkers, which detect violations of Kafka's guarantees. Each checker is given a violation that it
//! must report, and a similar case that it must accept.
//!
//! The tests build small cluster states by hand, and pass one change at a time to the checkers. A replica's log is
//! written as text: `"a0 b0 c1"` has the records `a`, `b` and `c` at offsets 0, 1 and 2. The digit after each letter is
//! the record's leader epoch.
//!
//! `sim/tests/suite/checkers/running.rs` tests the checkers on running clusters. Those tests inject bugs, and recompute
//! every property from scratch.

use bytes::Bytes;
use kafka::broker::replica::view::Role;
use kafka::command::{Delivery, ProducerRecord, SendId};
use kafka::era::{Era, Release};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, Topic, TopicPartition};
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::log::partition_log::BatchInfo;
use kafka::log::records;
use kafka::time::{Time, Timestamp};
use kafka::zookeeper::ZooKeeper;
use simulator::base::facts::{EventId, Handed};
use simulator::base::nodes::{NodeSlot, Nodes, Process, Status};
use simulator::base::record_name::RecordName;
use simulator::base::spec::{NodeKind, WorldSpec};
use simulator::checkers::findings::{Context, Findings, PropertyKind};
use simulator::checkers::properties::list::PROPERTIES;
use simulator::checkers::properties::*;
use simulator::engine::schedule::entropy::mix;
use simulator::history::accounts::audit::{Audit, AuditedRecord, RecordFate};
use simulator::history::accounts::ledger::Ledger;
use simulator::history::accounts::positions::Positions;
use simulator::history::observation::committed_log::{
    Committed, CommittedLog, Declared, Drop, Log, Seen, StateSeen, first_disagreement,
};
use simulator::history::observation::history::{Change, History};
use std::collections::BTreeSet;
use std::sync::Arc;

mod cleanup;
mod client_side;
mod clients;
mod consumed;
mod contracts;
mod exception_bounds;
mod exceptions;
mod external;
mod false_alarms;
mod losses;
mod mechanisms;
mod mistaken_duplicates;
mod properties_bounded_poll_rate;
mod properties_coordinator_loads;
mod properties_group_converges;
mod properties_one_member_per_instance;
mod properties_producer_order;
mod protocols;
mod quorum;
mod replication;
mod server_steps;
mod share_ranges;
mod states;
mod transactions;

/// Parses a log: `"a0 b0"` is two batches of one record each, `a` and `b`, both in epoch 0.
fn log(text: &str) -> Vec<BatchInfo> {
    let batch = |(offset, cell): (usize, &str)| {
        let (value, epoch) = cell.split_at(1);
        let offset = Offset(offset as i64);
        BatchInfo {
            base_offset: offset,
            last_offset: offset,
            epoch: LeaderEpoch(epoch.parse().expect("an epoch")),
            crc: u32::from(value.as_bytes()[0]),
            size: 70,
            max_timestamp: Timestamp(0),
            is_transactional: false,
            is_control: false,
        }
    };
    text.split_whitespace().enumerate().map(batch).collect()
}

/// A cluster state that a unit test builds by hand: brokers 1, 2 and 3 on nodes 1, 2 and 3, a producer on node 4, and a
/// consumer on node 5.
struct Small {
    nodes: Nodes,
    history: History,
    ledger: Ledger,
    force: Vec<bool>,
    findings: Findings,
    ends: end_offset_monotone::EndOffsetMonotone,
    refused: definite_error::DefiniteError,
    positions: Positions,
}

fn partition() -> TopicPartition {
    TopicPartition::new("t", 0)
}

/// Returns a test change of the replica on broker `id`. The first `kept` batches stay as they are, and the batches from
/// index `committed_from` on become committed.
fn plain_change(id: u16, kept: usize, committed_from: usize) -> Change {
    Change {
        node: NodeId(id),
        index: usize::from(id) - 1,
        kept,
        cut: false,
        role_changed: false,
        isr_changed: false,
        minimum_changed: false,
        epochs_changed: false,
        start_rose: false,
        admitted: Vec::new(),
        lost_over_restart: None,
        high_watermark_before: None,
        committed_from,
    }
}

impl Small {
    /// Creates brokers with these logs. Broker 1 is the leader in leader epoch `epoch`, all brokers are in the ISR, and
    /// every high watermark is at offset `at`.
    fn new(logs: [&str; 3], epoch: i32, at: i64) -> Small {
        let slot = |name: &str| NodeSlot {
            name: name.into(),
            era: Era::parse("2.8.2").expect("a release"),
            status: Status::Up,
            life: 1,
            process: Arc::new(Process::ZooKeeper(ZooKeeper::default())),
        };
        let names = ["zookeeper", "broker-1", "broker-2", "broker-3", "producer-1", "consumer-1"];
        let nodes = Nodes { slots: names.map(slot).into(), ..Nodes::default() };
        let mut history = History::default();
        let committed_log = history.committed_log_mut(partition());
        let isr: Vec<BrokerId> = (1..=3).map(BrokerId).collect();
        committed_log.replicas = (1..=3)
            .map(|id| {
                let batches = log(logs[id as usize - 1]);
                Seen {
                    node: NodeId(id as u16),
                    broker: BrokerId(id),
                    alive: true,
                    life: 1,
                    role: if id == 1 { Role::Leader } else { Role::Follower(BrokerId(1)) },
                    leader_epoch: LeaderEpoch(epoch),
                    high_watermark: Offset(at),
                    start: Offset::ZERO,
                    end: Offset(batches.len() as i64),
                    isr: if id == 1 { isr.clone() } else { Vec::new() },
                    batches: batches.into_iter().collect(),
                    complete: 0,
                    epochs: Vec::new(),
                    maximal_isr: if id == 1 { isr.clone() } else { Vec::new() },
                    flushed: Offset::ZERO,
                    lost_power: false,
                }
            })
            .collect();
        let assigned = isr.clone();
        committed_log.state = Some(StateSeen {
            leader: BrokerId(1),
            leader_epoch: LeaderEpoch(epoch),
            isr,
            assigned,
            leaving: Vec::new(),
        });
        Small {
            nodes,
            history,
            ledger: Ledger::default(),
            force: vec![true; PROPERTIES.len()],
            findings: Findings::default(),
            ends: Default::default(),
            refused: Default::default(),
            positions: Positions::default(),
        }
    }

    fn committed_log(&mut self) -> &mut CommittedLog {
        self.history.committed_log_mut(partition())
    }

    fn commit(mut self, text: &str) -> Small {
        let committed =
            log(text).into_iter().map(|batch| Committed { batch, at: Time(1), by: NodeId(1), minimum: 1 });
        self.committed_log().committed = committed.collect();
        self
    }

    /// Notifies the checkers that the replica on broker `id` has changed. Returns the names of the violated properties.
    fn change(&mut self, id: u16, tweak: impl FnOnce(&mut Change)) -> Vec<&'static str> {
        let kept = self.committed_log().replicas[usize::from(id) - 1].batches.len();
        let mut change = plain_change(id, kept, self.committed_log().committed.len());
        tweak(&mut change);
        let Small { nodes, history, ledger, force, findings, positions, .. } = self;
        findings.violations.clear();
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        let committed_log = history.committed_log_mut(partition());
        restart_keeps::on_change(&change, false, committed_log, &mut context);
        start_as_ordered::on_change(&change, committed_log, committed_log.deleted, &mut context);
        positions.on_change(&change, committed_log);
        high_watermark_monotone::on_change(&change, committed_log, &mut context);
        min_isr_high_watermark::on_change(&change, committed_log, &mut context);
        one_leader_per_epoch::on_change(&change, committed_log, &mut context);
        prefix_per_epoch::on_change(&change, committed_log, &mut context);
        log_matching::on_change(&change, committed_log, &mut context);
        weak_isr::on_change(&change, committed_log, &mut context);
        candidate_completeness::on_change(&change, committed_log, &mut context);
        let missing = leader_completeness::on_change(&change, committed_log, &mut context);
        consistent_read::on_leader_without(&missing, committed_log, &mut context);
        acked_durable::on_change(&change, committed_log, &mut context);
        exactly_once_append::on_change(&change, committed_log, &mut context);
        self.found()
    }

    /// Passes a result that a client has received, such as a poll or an acknowledgement, to the client checkers.
    /// Returns the violated properties.
    fn deliver(&mut self, node: u16, delivery: &Delivery) -> Vec<&'static str> {
        let Small { nodes, history, ledger, force, findings, ends, refused, positions } = self;
        let node = NodeId(node);
        findings.violations.clear();
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        read_below_high_watermark::on_delivery(node, delivery, history, &mut context);
        offset_unique::on_delivery(node, delivery, history, &mut context);
        consistent_read::on_delivery(delivery, history, &mut context);
        ends.on_delivery(node, delivery, history, &mut context);
        start_is_told::on_delivery(node, delivery, ends, history, &mut context);
        refused.on_delivery(node, delivery, history, &mut context);
        reset_for_cause::on_delivery(node, delivery, positions, &mut context);
        if let Some(advance) = positions.on_delivery(node, delivery, &[], history, nodes) {
            no_silent_gap::on_poll(node, delivery, &advance, history, &mut context);
        }
        ledger.on_delivery(node, delivery, Time(5), history);
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        acked_durable::on_delivery(delivery, history, &mut context);
        producer_order::on_delivery(node, delivery, history, &mut context);
        fenced_producer::on_delivery(delivery, history, &mut context);
        self.found()
    }

    /// Runs the end-of-run checks. Returns the violated properties.
    fn end(&mut self) -> Vec<&'static str> {
        let Small { nodes, history, ledger, force, findings, .. } = self;
        findings.violations.clear();
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        isr_refills::finish(history, &mut context);
        high_watermark_arrives::finish(history, &mut context);
        log_start_arrives::finish(history, &mut context);
        self.found()
    }

    fn found(&self) -> Vec<&'static str> {
        let mut found: Vec<&'static str> = Vec::new();
        for finding in &self.findings.violations {
            assert!(!finding.report.is_empty(), "every finding has a report");
            if !found.contains(&finding.property) {
                found.push(finding.property);
            }
        }
        found
    }

    fn send(&mut self, id: u64, name: &'static str) {
        let (send, record) = (SendId(id), RecordName::of(Some(name.as_bytes())));
        let handed = Handed::Records { send, partition: partition(), record, count: 1 };
        self.ledger.on_handed(NodeId(4), &handed, Time(0));
    }
}

fn record(value: &'static str) -> ProducerRecord {
    ProducerRecord { key: None, value: Some(Bytes::from(value)), headers: Vec::new() }
}

fn acked(id: u64, offset: i64) -> Delivery {
    let (send, base_offset) = (SendId(id), Some(Offset(offset)));
    Delivery::Acked { send, partition: partition(), base_offset, broker: BrokerId(1) }
}

fn polled(from: i64, text: &str, high_watermark: i64) -> Delivery {
    let batches = log(text).into_iter().skip(from as usize).map(|info| {
        let header = BatchHeader {
            base_offset: info.base_offset,
            batch_length: 58,
            partition_leader_epoch: info.epoch,
            crc: info.crc,
            ..BatchHeader::PLAIN
        };
        RecordBatch::new(header, Bytes::new())
    });
    let batches: Vec<RecordBatch> = batches.collect();
    let position = Offset(from + batches.len() as i64);
    let high_watermark = Offset(high_watermark);
    Delivery::Polled {
        partition: partition(),
        from: Offset(from),
        position,
        batches,
        broker: BrokerId(1),
        high_watermark,
    }
}
