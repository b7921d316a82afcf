//! Tests of Fetch, ListOffsets and OffsetsForLeaderEpoch from consumers and followers.

use super::bench::{Bench, batch, t};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ControllerEpoch, LeaderEpoch, NodeId, Offset};
use crate::messages::Response;
use crate::messages::fetch::{FetchPartition, FetchRequest};
use crate::messages::list_offsets::{ListOffsetsRequest, OffsetQuery};
use crate::messages::offsets_for_leader_epoch::{EpochQuestion, OffsetsForLeaderEpochRequest};
use crate::messages::produce::Acks;
use crate::messages::update_metadata::UpdateMetadataRequest;
use std::sync::Arc;

/// Returns broker 1 as leader of `t-0` in epoch 1 with ISR {1, 2}. It has two records, of which the first is committed.
fn half_committed(release: &str) -> Bench {
    let mut broker = Bench::new(release);
    broker.lead(t(0), 1, &[1, 2]);
    for value in ["m1", "m2"] {
        broker.produce(t(0), Acks::Leader, value);
    }
    broker.read(2, t(0), 0);
    broker.read(2, t(0), 1);
    broker.effects();
    assert_eq!(broker.high_watermark(t(0)), 1);
    broker
}

#[test]
fn consumers_read_what_is_committed_and_followers_everything() {
    let mut broker = half_committed("2.8.2");
    assert_eq!(broker.read(-1, t(0), 0), (None, 1, 1));
    assert_eq!(broker.read(2, t(0), 1), (None, 1, 1));
    let waiting = broker.fetch(-1, t(0), 1);
    assert_eq!(broker.fetched(waiting), None);
    broker.fetch(2, t(0), 2);
    let woken = broker.fetched(waiting).expect("the high watermark has risen");
    assert_eq!((woken.high_watermark.0, woken.records.len()), (2, 1));
}

#[test]
fn a_fetch_expires_after_max_wait() {
    let mut broker = half_committed("2.8.2");
    let waiting = broker.fetch(-1, t(0), 1);
    broker.pass(499);
    assert_eq!(broker.fetched(waiting), None);
    broker.pass(1);
    let empty = broker.fetched(waiting).expect("the fetch has expired");
    assert_eq!((empty.error, empty.records.len()), (None, 0));
}

#[test]
fn an_append_wakes_the_followers_that_wait() {
    let mut broker = half_committed("2.8.2");
    let waiting = broker.fetch(2, t(0), 2);
    assert_eq!(broker.fetched(waiting), None);
    broker.produce(t(0), Acks::Leader, "m3");
    assert_eq!(broker.fetched(waiting).expect("there is a record").records.len(), 1);
}

#[test]
fn out_of_range_is_below_the_start_or_above_the_end() {
    let mut broker = half_committed("2.8.2");
    let out = (Some(ErrorCode::OFFSET_OUT_OF_RANGE), -1, 0);
    assert_eq!(broker.read(-1, t(0), -1), out);
    assert_eq!(broker.read(-1, t(0), 3), out);
    let between = broker.fetch(-1, t(0), 2);
    assert_eq!(broker.fetched(between), None, "a fetch above the high watermark but in the log waits");
}

#[test]
fn bytes_are_bounded_but_the_first_batch_comes_whole() {
    let mut broker = Bench::new("2.8.2");
    broker.lead(t(0), 1, &[1]);
    broker.lead(t(1), 1, &[1]);
    for tp in [t(0), t(0), t(1)] {
        broker.produce(tp, Acks::Leader, "m");
    }
    let one = batch("m").size() as u32;
    // Each test case has the byte limit of the whole Fetch request, the byte limit of each partition, and the expected
    // numbers of batches in the response for partitions t-0 and t-1.
    for (request_bound, bound, read) in [
        (1000, 1000, [2, 1]),
        (1, 1000, [1, 0]),
        (1000, 1, [1, 0]),
        (2 * one, 1000, [2, 0]),
        (1000, one, [1, 1]),
    ] {
        let asked = |tp| FetchPartition { max_bytes: bound, ..Bench::asked(tp, 0) };
        let mut request = Bench::fetch_request(-1, asked(t(0)));
        request.partitions.push(asked(t(1)));
        request.max_bytes = request_bound;
        let number = broker.send(request.into());
        let Some(Response::Fetch(response)) = broker.answer(number) else { panic!("there is something") };
        let counts: Vec<usize> = response.partitions.iter().map(|fetched| fetched.records.len()).collect();
        assert_eq!(counts, read, "{request_bound} {bound}");
    }
}

#[test]
fn min_bytes_are_waited_for() {
    let mut broker = half_committed("2.8.2");
    let mut request = Bench::fetch_request(2, Bench::asked(t(0), 0));
    request.min_bytes = 2 * batch("m1").size() as u32 + 1;
    let waiting = broker.send(request.into());
    assert_eq!(broker.fetched(waiting), None);
    broker.produce(t(0), Acks::Leader, "m3");
    assert_eq!(broker.fetched(waiting).expect("enough").records.len(), 3);
}

#[test]
fn min_bytes_are_waited_for_if_a_gap_leads_to_the_active_segment() {
    let mut broker = Bench::new("2.8.2");
    broker.topic.segment_bytes = batch("m").size();
    broker.follow(t(0), 2, 1);
    // The replica copies a compacted log that lacks the offsets 1, 2, 4 and 5. Each batch gets its own segment.
    let log = &mut broker.manager.partition_mut(t(0)).unwrap().log;
    for offset in [0, 3, 6] {
        let copied = crate::testing::batch(Offset(offset), LeaderEpoch(1), "m".into());
        log.append_as_follower(&copied, broker.test.now, &mut broker.test.disk).unwrap();
    }
    assert_eq!(log.segments().map(|segment| segment.base.0).collect::<Vec<_>>(), [0, 3, 6]);
    broker.lead(t(0), 2, &[1]);
    let fetch = |broker: &mut Bench, offset| {
        let request = Bench::fetch_request(-1, Bench::asked(t(0), offset));
        broker.send(FetchRequest { min_bytes: 10_000, ..request }.into())
    };
    let first_offset =
        |broker: &mut Bench, number| Some(broker.fetched(number)?.records[0].header.base_offset);
    let in_closed = fetch(&mut broker, 1);
    assert_eq!(first_offset(&mut broker, in_closed), Some(Offset(3)), "a closed segment cannot grow");
    let in_active = fetch(&mut broker, 4);
    broker.pass(499);
    assert_eq!(first_offset(&mut broker, in_active), None, "the active segment can grow");
    broker.pass(1);
    assert_eq!(first_offset(&mut broker, in_active), Some(Offset(6)));
}

#[test]
fn epochs_are_fenced_from_2_1_on() {
    for (release, sender, returned) in [
        ("2.0.1", 0, None),
        ("2.1.1", 0, Some(ErrorCode::FENCED_LEADER_EPOCH)),
        ("2.1.1", 1, None),
        ("2.1.1", 2, Some(ErrorCode::UNKNOWN_LEADER_EPOCH)),
    ] {
        let mut broker = half_committed(release);
        let asked =
            FetchPartition { current_leader_epoch: Some(LeaderEpoch(sender)), ..Bench::asked(t(0), 0) };
        let number = broker.send(Bench::fetch_request(-1, asked).into());
        let fetched = broker.fetched(number).expect("there is a record, or an error");
        assert_eq!(fetched.error, returned, "{release} {sender}");
    }
}

#[test]
fn a_follower_serves_new_consumers_from_2_4_on() {
    for (release, version, returned) in [
        ("2.3.1", 11, Some(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
        ("2.4.1", 10, Some(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
        ("2.4.1", 11, None),
    ] {
        let mut broker = half_committed(release);
        broker.follow(t(0), 2, 2);
        let request = Bench::fetch_request(-1, Bench::asked(t(0), 0));
        let number = broker.send_version(request.into(), version);
        let fetched = broker.fetched(number).expect("answered at once");
        assert_eq!(fetched.error, returned, "{release} {version}");
        assert_eq!(fetched.records.len(), usize::from(returned.is_none()), "up to the high watermark");
    }
}

#[test]
fn a_diverging_fetch_counted_as_progress_in_2_8_0() {
    for (release, rose) in [("2.7.1", true), ("2.7.2", false), ("2.8.0", true), ("2.8.1", false)] {
        let mut broker = Bench::new(release);
        broker.lead(t(0), 1, &[1]);
        broker.produce(t(0), Acks::All, "m0");
        broker.lead(t(0), 3, &[1, 2]);
        broker.produce(t(0), Acks::All, "m2");
        // Fetch as a follower whose log diverges from the leader's: broker 2 has a record from leader epoch 2 at offset
        // 1.
        let asked = FetchPartition { last_fetched_epoch: Some(LeaderEpoch(2)), ..Bench::asked(t(0), 2) };
        let number = broker.send(Bench::fetch_request(2, asked).into());
        let fetched = broker.fetched(number).expect("a divergence is returned immediately");
        let diverging = fetched.diverging_epoch.expect("the logs diverge at offset 1");
        assert_eq!((diverging.epoch, diverging.end_offset), (LeaderEpoch(1), Offset(1)), "{release}");
        assert!(fetched.records.is_empty());
        assert_eq!(broker.high_watermark(t(0)), if rose { 2 } else { 1 }, "{release}");
    }
}

#[test]
fn a_last_fetched_epoch_above_the_leaders_is_out_of_range() {
    let mut broker = half_committed("2.8.2");
    let asked = FetchPartition { last_fetched_epoch: Some(LeaderEpoch(7)), ..Bench::asked(t(0), 1) };
    let number = broker.send(Bench::fetch_request(2, asked).into());
    assert_eq!(broker.fetched(number).unwrap().error, Some(ErrorCode::OFFSET_OUT_OF_RANGE));
}

#[test]
fn an_unassigned_replica_gets_no_records_and_does_not_move_the_high_watermark() {
    let mut broker = half_committed("2.8.2");
    let stranger = broker.fetch(7, t(0), 0);
    assert_eq!(broker.fetched(stranger), None);
    broker.pass(500);
    let fetched = broker.fetched(stranger).expect("the fetch has expired");
    assert_eq!((fetched.error, fetched.records.len()), (None, 0));
    assert_eq!(broker.high_watermark(t(0)), 1);
}

fn end_of(broker: &mut Bench, replica: i32, query: OffsetQuery) -> Result<i64, ErrorCode> {
    let request = ListOffsetsRequest {
        isolation: Default::default(),
        replica: BrokerId(replica),
        partitions: vec![(t(0), query, None)],
    };
    let number = broker.send(request.into());
    match broker.answer(number) {
        Some(Response::ListOffsets(response)) => response.partitions[0].1.map(|listed| listed.offset.0),
        other => unreachable!("{other:?}"),
    }
}

#[test]
fn the_latest_offset_for_a_client_is_the_high_watermark_once_it_reaches_the_epoch_start() {
    for (release, returned) in [("2.1.1", Ok(1)), ("2.2.0", Err(ErrorCode::OFFSET_NOT_AVAILABLE))] {
        let mut broker = half_committed(release);
        assert_eq!(end_of(&mut broker, -1, OffsetQuery::Latest), Ok(1), "{release}");
        assert_eq!(end_of(&mut broker, -1, OffsetQuery::Earliest), Ok(0), "{release}");
        assert_eq!(end_of(&mut broker, 2, OffsetQuery::Latest), Ok(2), "{release}: a follower");
        broker.follow(t(0), 2, 2);
        assert_eq!(
            end_of(&mut broker, -1, OffsetQuery::Latest),
            Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            "{release}"
        );
        broker.lead(t(0), 3, &[1, 2]);
        assert_eq!(end_of(&mut broker, -1, OffsetQuery::Latest), returned, "{release}: epoch start 2");
        assert_eq!(end_of(&mut broker, 2, OffsetQuery::Latest), Ok(2), "{release}");
    }
}

#[test]
fn the_leader_returns_the_end_offset_of_an_epoch() {
    // The leader's log has records of leader epochs 1 and 3. Each tuple has a Kafka release, the epoch in an
    // OffsetsForLeaderEpoch request, and the expected epoch and end offset in the response.
    for (release, asked, answer) in [
        ("0.11.0.3", 1, (None, 1)),
        ("2.0.1", 1, (Some(1), 1)),
        ("2.0.1", 2, (Some(1), 1)),
        ("2.0.1", 3, (Some(3), 2)),
        ("2.0.1", 4, (Some(-1), -1)),
        ("2.0.1", 0, (Some(0), 0)),
        ("2.0.0", 0, (Some(-1), -1)),
    ] {
        let mut broker = Bench::new(release);
        for epoch in [1, 3] {
            broker.lead(t(0), epoch, &[1]);
            broker.produce(t(0), Acks::Leader, "m");
        }
        let question =
            EpochQuestion { partition: t(0), current_leader_epoch: None, leader_epoch: LeaderEpoch(asked) };
        let request = OffsetsForLeaderEpochRequest { replica: BrokerId(2), partitions: vec![question] };
        let number = broker.send(request.into());
        let Some(Response::OffsetsForLeaderEpoch(response)) = broker.answer(number) else {
            panic!("answered at once")
        };
        let end = response.partitions[0].1.unwrap();
        let returned = (end.leader_epoch.map(|epoch| epoch.0), end.end_offset.0);
        assert_eq!(returned, answer, "{release}: epoch {asked}");
    }
}

#[test]
fn a_consumer_in_another_rack_gets_a_preferred_replica_in_its_rack() {
    for (release, at_once) in [("2.4.1", false), ("3.1.2", false), ("3.2.0", true), ("3.8.0", true)] {
        let mut broker = Bench::new(release);
        Arc::make_mut(&mut broker.manager.config).rack_aware_reads = true;
        let racks = [(1, "a"), (2, "b"), (3, "b")];
        broker.manager.metadata.update(UpdateMetadataRequest {
            controller: BrokerId(1),
            controller_epoch: ControllerEpoch(1),
            broker_epoch: None,
            partitions: Vec::new(),
            topic_ids: Vec::new(),
            live_brokers: racks.iter().map(|(id, _)| (BrokerId(*id), NodeId(*id as u16).into())).collect(),
            racks: racks.iter().map(|(id, rack)| (BrokerId(*id), Arc::from(*rack))).collect(),
        });
        broker.lead(t(0), 1, &[1, 2]);
        broker.produce(t(0), Acks::Leader, "m1");
        broker.read(2, t(0), 0);
        broker.fetch(2, t(0), 1);
        let ask = |broker: &mut Bench, rack: &str| {
            let request = Bench::fetch_request(-1, Bench::asked(t(0), 0));
            broker.send(FetchRequest { rack: Some(rack.into()), ..request }.into())
        };
        let asked = ask(&mut broker, "b");
        if !at_once {
            assert!(broker.fetched(asked).is_none(), "{release}: the redirect waits for max_wait");
            broker.pass(500);
        }
        let named = broker.fetched(asked).expect("answered");
        assert_eq!((named.preferred_replica, named.records.len()), (Some(BrokerId(2)), 0), "{release}");
        for rack in ["a", "c"] {
            let asked = ask(&mut broker, rack);
            let read = broker.fetched(asked).expect("answered");
            assert_eq!((read.preferred_replica, read.records.len()), (None, 1), "{release} {rack}");
        }
        Arc::make_mut(&mut broker.manager.config).rack_aware_reads = false;
        let asked = ask(&mut broker, "b");
        assert_eq!(broker.fetched(asked).expect("answered").records.len(), 1, "{release}: no selector");
    }
}
