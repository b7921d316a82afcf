//! Tests of how a transactional producer continues after its coordinator has aborted its transaction, or after a leader
//! has rejected one of its batches. Real Kafka 3.9.1 and 4.4.0 give the same responses (`tools/differ`).

use super::kraft::Cluster;
use super::refusals::with_kraft;
use super::requests::{add_to_txn, init};
use super::*;
use crate::error::ErrorCode;
use crate::ids::ProducerIdAndEpoch;
use crate::log::records::{numbered, transactional};
use crate::messages::end_txn::EndTxnRequest;
use crate::messages::update_features::{FeatureUpdate, UpdateFeaturesRequest, UpgradeType};
use crate::time::Timestamp;

/// The requests of a producer with the transactional id `a`, in versions without `transaction.version` 2. Broker 1 is
/// its coordinator, and leads its partition.
impl Cluster {
    fn call(&mut self, version: i16, request: Request) -> Response {
        self.network.replies.clear();
        self.network.ask(1, version, request);
        self.network.run(300);
        self.network.replies.pop().expect("a response")
    }

    fn init_producer(&mut self, known: Option<ProducerIdAndEpoch>) -> Result<ProducerIdAndEpoch, ErrorCode> {
        match self.call(4, init("a", Micros::from_millis(5_000), known)) {
            Response::InitProducerId(response) => response.producer,
            other => panic!("{other:?}"),
        }
    }

    fn add_partition(&mut self, producer: ProducerIdAndEpoch) {
        let response = self.call(3, add_to_txn("a", producer, "t-0", false));
        assert!(matches!(response, Response::AddPartitionsToTxn(added) if added.partitions[0].1.is_none()));
    }

    fn send_record(&mut self, producer: ProducerIdAndEpoch, sequence: i32) -> Option<ErrorCode> {
        let records = transactional(&batch(Offset(0), LeaderEpoch::NONE, Bytes::from_static(b"m")), producer);
        let request = ProduceRequest {
            topic_ids: Vec::new(),
            transactional_id: Some("a".into()),
            acks: Acks::All,
            timeout: Micros::from_millis(30_000),
            partitions: vec![(tp("t-0"), numbered(&records, producer, sequence).into())],
        };
        match self.call(9, request.into()) {
            Response::Produce(response) => response.partitions[0].result.err(),
            other => panic!("{other:?}"),
        }
    }

    fn end_transaction(&mut self, producer: ProducerIdAndEpoch, committed: bool) {
        let response =
            self.call(3, EndTxnRequest { transactional_id: "a".into(), producer, committed }.into());
        assert!(matches!(response, Response::EndTxn(ended) if ended.result.is_ok()));
    }

    /// Starts a producer, and writes the first record of a transaction.
    fn open_transaction(&mut self) -> ProducerIdAndEpoch {
        let producer = self.init_producer(None).expect("a producer id");
        self.add_partition(producer);
        assert_eq!(self.send_record(producer, 0), None);
        producer
    }
}

#[test]
fn with_transaction_version_2_a_producer_recovers_from_the_coordinators_abort() {
    for (release, downgrades, recovers) in [
        ("3.9", false, false),
        ("4.0.0", false, false),
        ("4.0", false, true),
        ("4.4", false, true),
        ("4.4", true, false),
    ] {
        for times_out in [false, true] {
            let mut cluster = with_kraft(release);
            if downgrades {
                let (feature, upgrade_type) = ("transaction.version".into(), UpgradeType::SafeDowngrade);
                cluster.call(
                    1,
                    UpdateFeaturesRequest {
                        updates: vec![FeatureUpdate { feature, level: 1, upgrade_type }],
                        validate_only: false,
                    }
                    .into(),
                );
            }
            let (id, epoch) = cluster.open_transaction();
            if times_out {
                cluster.network.run(16_000);
            } else {
                assert_eq!(cluster.init_producer(Some((id, epoch))), Err(ErrorCode::CONCURRENT_TRANSACTIONS));
            }
            let expected = if recovers { Ok((id, epoch + 1)) } else { Err(ErrorCode::PRODUCER_FENCED) };
            assert_eq!(
                cluster.init_producer(Some((id, epoch))),
                expected,
                "{release} {downgrades} {times_out}"
            );
        }
    }
}

#[test]
fn a_new_producer_fences_one_that_has_recovered() {
    let mut cluster = with_kraft("4.4");
    let (id, epoch) = cluster.open_transaction();
    assert_eq!(cluster.init_producer(None), Err(ErrorCode::CONCURRENT_TRANSACTIONS));
    assert_eq!(cluster.init_producer(Some((id, epoch))), Ok((id, epoch + 1)));
    assert_eq!(cluster.init_producer(None), Ok((id, epoch + 2)));
    for old in [epoch, epoch + 1] {
        assert_eq!(cluster.init_producer(Some((id, old))), Err(ErrorCode::PRODUCER_FENCED));
    }
}

#[test]
fn the_start_time_of_the_last_transaction_is_kept_after_init_producer_id_up_to_4_0() {
    for (release, is_kept) in [("4.0", true), ("4.1", false)] {
        let mut cluster = with_kraft(release);
        let producer = cluster.open_transaction();
        cluster.end_transaction(producer, true);
        cluster.init_producer(None).expect("the next epoch");
        let described = cluster.broker(1).transactions().expect("a coordinator").describe("a").transaction;
        assert_eq!(described.expect("a known id").start != Timestamp::NONE, is_kept, "{release}");
    }
}

#[test]
fn a_late_batch_blocks_higher_sequence_numbers_until_the_next_marker() {
    for release in ["3.9", "4.4"] {
        let mut cluster = with_kraft(release);
        let producer = cluster.open_transaction();
        cluster.end_transaction(producer, true);
        assert_eq!(cluster.send_record(producer, 0), Some(ErrorCode::INVALID_TXN_STATE), "{release}");
        cluster.add_partition(producer);
        assert_eq!(
            cluster.send_record(producer, 1),
            Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER),
            "{release}"
        );
        cluster.end_transaction(producer, false);
        cluster.add_partition(producer);
        assert_eq!([1, 2].map(|sequence| cluster.send_record(producer, sequence)), [None, None], "{release}");
    }
}
