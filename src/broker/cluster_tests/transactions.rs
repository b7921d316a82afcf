//! Tests of transactions in a whole cluster: creating the transaction topic, finding the coordinator, writing markers,
//! and coordinator failover.

use super::*;
use crate::error::ErrorCode;
use crate::ids::ProducerIdAndEpoch;
use crate::log::records::{numbered, transactional};
use crate::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use crate::messages::end_txn::EndTxnRequest;
use crate::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use crate::messages::init_producer_id::InitProducerIdRequest;
use crate::transaction::records::TransactionState;

/// The highest AddPartitionsToTxn version that producers use. Later versions are for brokers only.
const CLIENTS_ADD_WITH: i16 = 3;

impl Cluster {
    fn ask_as_producer(&mut self, node: usize, request: Request, millis: i64) -> Option<Response> {
        let newest = request.api().newest_version(self.era.release).expect("known");
        let adds = matches!(request, Request::AddPartitionsToTxn(_));
        let version = if adds { newest.min(CLIENTS_ADD_WITH) } else { newest };
        self.replies.clear();
        self.ask(node, version, request);
        self.run(millis);
        self.replies.pop()
    }

    fn transaction_coordinator(&mut self) -> usize {
        for _ in 0..5 {
            let live = (1..=3).find(|node| self.broker(*node).is_some()).expect("a broker runs");
            let request = FindCoordinatorRequest { key: "a".into(), key_type: CoordinatorType::Transaction };
            match self.ask_as_producer(live, request.into(), 3_000) {
                Some(Response::FindCoordinator(answer)) => match answer.coordinator {
                    Ok((_, crate::endpoint::Endpoint { node, .. }))
                        if self.broker(usize::from(node.0)).is_some() =>
                    {
                        return usize::from(node.0);
                    }
                    _ => self.run(10_000),
                },
                other => panic!("{other:?}"),
            }
        }
        panic!("no transaction coordinator was found")
    }

    fn init(&mut self, node: usize) -> Result<ProducerIdAndEpoch, ErrorCode> {
        let request = InitProducerIdRequest {
            transactional_id: Some("a".into()),
            timeout: Micros::from_millis(60_000),
            producer: None,
        };
        match self.ask_as_producer(node, request.into(), 2_000) {
            Some(Response::InitProducerId(answer)) => answer.producer,
            other => panic!("{other:?}"),
        }
    }

    fn add(&mut self, node: usize, producer: ProducerIdAndEpoch) -> Option<ErrorCode> {
        let request = AddPartitionsToTxnRequest {
            transactional_id: "a".into(),
            producer,
            verify_only: false,
            partitions: vec![tp("orders-0")],
        };
        match self.ask_as_producer(node, request.into(), 1_000) {
            Some(Response::AddPartitionsToTxn(answer)) => answer.partitions[0].1,
            other => panic!("{other:?}"),
        }
    }

    /// Produces one transactional record to `orders-0`. Its sequence number is 0 if `is_first`, and 1 otherwise.
    fn write(&mut self, producer: ProducerIdAndEpoch, is_first: bool) -> Result<Offset, ErrorCode> {
        let leader = self.leader("orders-0").expect("the partition has a leader");
        let records = batch(Offset(0), LeaderEpoch::NONE, Bytes::from_static(b"m"));
        let records = transactional(&records, producer);
        let records = numbered(&records, producer, i32::from(!is_first));
        let request = ProduceRequest {
            topic_ids: Vec::new(),
            transactional_id: Some("a".into()),
            acks: Acks::All,
            timeout: Micros::from_millis(30_000),
            partitions: vec![(tp("orders-0"), records.into())],
        };
        match self.ask_as_producer(leader, request.into(), 1_000) {
            Some(Response::Produce(answer)) => answer.partitions[0].result,
            other => panic!("{other:?}"),
        }
    }

    fn end(&mut self, node: usize, producer: ProducerIdAndEpoch, committed: bool) -> Option<ErrorCode> {
        let request = EndTxnRequest { transactional_id: "a".into(), producer, committed };
        match self.ask_as_producer(node, request.into(), 1_000) {
            Some(Response::EndTxn(answer)) => answer.result.err(),
            other => panic!("{other:?}"),
        }
    }

    fn state(&self, node: usize) -> Option<TransactionState> {
        Some(self.broker(node)?.transactions()?.transaction("a")?.now.state)
    }

    /// Returns the log end offset and the last stable offset of `orders-0`.
    fn ends(&self) -> (i64, i64) {
        let leader = self.leader("orders-0").expect("the partition has a leader");
        let view = self.broker(leader).and_then(|broker| broker.replica(tp("orders-0"))).expect("hosted");
        (view.log.end_offset().0, view.log.last_stable_offset(view.high_watermark).0)
    }
}

fn cluster(release: &str) -> Cluster {
    let settings = [
        ("zookeeper.session.timeout.ms", "6000"),
        ("auto.leader.rebalance.enable", "false"),
        ("transaction.state.log.num.partitions", "3"),
    ];
    let mut cluster = Cluster::new(Era::parse(release).expect("a release"), 3, &settings);
    cluster.create_topic("orders", &[1, 2, 3]);
    cluster
}

#[test]
fn a_transaction_is_committed_and_the_next_one_aborted() {
    for release in ["0.11.0.3", "2.4", "2.8", "3.6.0", "3.9"] {
        let mut cluster = cluster(release);
        let coordinator = cluster.transaction_coordinator();
        let producer = cluster.init(coordinator).expect("a new producer id");
        assert_eq!(producer.1, 0, "{release}");
        for (committed, end) in [(true, 2), (false, 4)] {
            assert_eq!(cluster.add(coordinator, producer), None, "{release}");
            assert_eq!(cluster.write(producer, committed), Ok(Offset(end - 2)), "{release}");
            assert_eq!(cluster.ends(), (end - 1, end - 2), "{release}: the transaction is open");
            assert_eq!(cluster.end(coordinator, producer, committed), None, "{release}");
            assert_eq!(cluster.ends(), (end, end), "{release}: the marker is in the log");
            let (commit, abort) = (TransactionState::CompleteCommit, TransactionState::CompleteAbort);
            assert_eq!(cluster.state(coordinator), Some(if committed { commit } else { abort }), "{release}");
        }
        assert_eq!(cluster.exits, [], "{release}");
    }
}

#[test]
fn a_new_coordinator_loads_the_transaction_and_fences_the_old_producer() {
    for release in ["0.11.0.3", "2.8", "3.9"] {
        let mut cluster = cluster(release);
        let first = cluster.transaction_coordinator();
        let producer = cluster.init(first).expect("a new producer id");
        assert_eq!(cluster.add(first, producer), None, "{release}");
        assert_eq!(cluster.write(producer, true), Ok(Offset(0)), "{release}");
        cluster.kill(first);
        cluster.run(20_000);
        let second = cluster.transaction_coordinator();
        assert_eq!(cluster.state(second), Some(TransactionState::Ongoing), "{release}: loaded from the log");
        // The first InitProducerId aborts the open transaction, which bumps the producer epoch to 1, and fails with
        // CONCURRENT_TRANSACTIONS. The retry gives the new producer epoch 2.
        assert_eq!(cluster.init(second), Err(ErrorCode::CONCURRENT_TRANSACTIONS), "{release}");
        let next = cluster.init(second);
        assert_eq!(next, Ok((producer.0, 2)), "{release}");
        assert!(cluster.write(producer, false).is_err(), "{release}: the old producer is fenced");
        let state_changes = cluster.note_count(second, "StateChanged");
        assert!(state_changes >= 3, "{release}: PrepareAbort, CompleteAbort, and the new producer's epoch");
    }
}
