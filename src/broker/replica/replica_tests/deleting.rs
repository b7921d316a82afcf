//! Tests of DeleteRecords (KIP-107).

use super::bench::{Bench, t};
use crate::config::CleanupPolicy;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ControllerEpoch, NodeId, Offset};
use crate::messages::Response;
use crate::messages::delete_records::DeleteRecordsRequest;
use crate::messages::produce::Acks;
use crate::messages::update_metadata::UpdateMetadataRequest;
use crate::time::Micros;

/// Returns broker 1 as leader of `t-0`, with records m0 to m3 in epoch 1. The brokers in `live` are alive, and broker 2
/// is caught up.
fn leader(release: &str, live: &[i32]) -> Bench {
    let mut broker = Bench::new(release);
    broker.knows(&[t(0)], live);
    broker.lead(t(0), 1, &[1, 2]);
    for number in 0..4 {
        broker.produce(t(0), Acks::Leader, &format!("m{number}"));
    }
    broker.reports(2, 4, 0);
    broker
}

impl Bench {
    /// Adds these partitions to the metadata cache, and sets the live brokers.
    pub(super) fn knows(&mut self, partitions: &[crate::ids::TopicPartition], live: &[i32]) {
        self.manager.metadata.update(UpdateMetadataRequest {
            controller: BrokerId(1),
            controller_epoch: ControllerEpoch(1),
            broker_epoch: None,
            partitions: partitions.iter().map(|tp| self.state(*tp, 1, 1, &[1, 2])).collect(),
            topic_ids: Vec::new(),
            live_brokers: live.iter().map(|id| (BrokerId(*id), NodeId(*id as u16).into())).collect(),
            racks: Vec::new(),
        });
    }

    /// Sends the test broker a follower's Fetch request that reports the given log end offset and log start offset.
    fn reports(&mut self, replica: i32, end: i64, start: i64) {
        let asked = Bench::asked(t(0), end);
        let asked = crate::messages::fetch::FetchPartition { log_start_offset: Some(Offset(start)), ..asked };
        self.send(Bench::fetch_request(replica, asked).into());
    }

    /// Sends a DeleteRecords request with a timeout of 10 s.
    fn delete(&mut self, before: i64) -> u32 {
        let timeout = Micros::from_millis(10_000);
        self.send(DeleteRecordsRequest { timeout, partitions: vec![(t(0), Offset(before))] }.into())
    }

    /// Returns the result of a DeleteRecords request, if its response has been sent.
    fn deleted(&mut self, number: u32) -> Option<Result<i64, ErrorCode>> {
        match self.answer(number)? {
            Response::DeleteRecords(response) => Some(response.partitions[0].1.map(|offset| offset.0)),
            other => unreachable!("{other:?}"),
        }
    }

    fn log_start(&self) -> i64 {
        self.manager.partition(t(0)).unwrap().log.start_offset().0
    }
}

#[test]
fn a_deletion_waits_for_the_live_replicas() {
    for release in ["0.11.0.2", "1.1.1", "2.8.2", "3.9.1"] {
        let mut broker = leader(release, &[1, 2]);
        let delete = broker.delete(3);
        assert_eq!(
            (broker.log_start(), broker.deleted(delete)),
            (3, None),
            "{release}: the leader deletes immediately, and the request waits"
        );
        broker.reports(2, 4, 2);
        assert_eq!(broker.deleted(delete), None, "{release}: not far enough");
        broker.reports(2, 4, 3);
        assert_eq!(broker.deleted(delete), Some(Ok(3)), "{release}: broker 3 is not alive");
        let again = broker.delete(1);
        assert_eq!(broker.deleted(again), Some(Ok(3)), "{release}: it is deleted already");
        let all = broker.delete(-1);
        assert_eq!(
            (broker.log_start(), broker.deleted(all)),
            (4, None),
            "{release}: -1 is the high watermark"
        );
    }
}

#[test]
fn a_deletion_times_out_if_a_live_follower_does_not_fetch() {
    let mut broker = leader("2.8.2", &[1, 2, 3]);
    let delete = broker.delete(2);
    broker.reports(2, 4, 2);
    broker.pass(9_999);
    assert_eq!(broker.deleted(delete), None);
    // Tell the leader that broker 3, the follower that it is waiting for, is no longer alive. As in Kafka, the leader
    // does not check the pending DeleteRecords request again, so the request times out.
    broker.knows(&[], &[1, 2]);
    broker.pass(1);
    assert_eq!(broker.deleted(delete), Some(Err(ErrorCode::REQUEST_TIMED_OUT)));
    assert_eq!(broker.log_start(), 2, "the leader has deleted despite the timeout");
}

#[test]
fn invalid_deletions_are_refused() {
    let mut broker = leader("2.8.2", &[1, 2]);
    for before in [5, -2] {
        let delete = broker.delete(before);
        assert_eq!(broker.deleted(delete), Some(Err(ErrorCode::OFFSET_OUT_OF_RANGE)), "{before}");
    }
    broker.follow(t(0), 2, 2);
    let delete = broker.delete(2);
    assert_eq!(broker.deleted(delete), Some(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)));
    let mut broker = Bench::new("2.8.2");
    let delete = broker.delete(0);
    assert_eq!(broker.deleted(delete), Some(Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)));
}

#[test]
fn a_compacted_topic_refuses_before_it_deletes_since_1_1() {
    for (release, start) in [("0.11.0.2", 2), ("1.0.2", 2), ("1.1.0", 0), ("3.9.1", 0)] {
        let mut broker = leader(release, &[1, 2]);
        broker.topic.cleanup = CleanupPolicy { delete: false, compact: true };
        broker.lead(t(0), 2, &[1, 2]);
        let delete = broker.delete(2);
        assert_eq!(broker.deleted(delete), Some(Err(ErrorCode::POLICY_VIOLATION)), "{release}");
        assert_eq!(broker.log_start(), start, "{release}");
    }
}

#[test]
fn a_restart_loses_a_log_start_offset_that_was_not_checkpointed() {
    for (millis, start) in [(29_999, 0), (30_000, 3)] {
        let mut broker = leader("2.8.2", &[1, 2]);
        broker.delete(3);
        broker.pass(millis);
        let broker = broker.restart();
        assert_eq!(broker.log_start(), start, "after {millis} ms");
        let epochs = broker.manager.partition(t(0)).unwrap().log.epochs().to_vec();
        assert_eq!(epochs[0].start, Offset(3), "the epoch cache was truncated immediately");
    }
}
