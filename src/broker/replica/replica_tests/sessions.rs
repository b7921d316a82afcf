//! Tests of incremental fetch sessions: their requests, their responses and their epoch checks.

use super::bench::{Bench, batch, ids, t};
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, TopicPartition};
use crate::messages::Response;
use crate::messages::fetch::{FetchMetadata, FetchPartition, FetchRequest, FetchResponse};
use crate::messages::produce::Acks;

/// Builds a Fetch request from the follower on broker 2, with the given fetch session id and session epoch.
fn request(session: i32, epoch: i32, partitions: &[(TopicPartition, i64)]) -> FetchRequest {
    let asked = partitions.iter().map(|(tp, offset)| FetchPartition {
        current_leader_epoch: Some(LeaderEpoch(1)),
        ..Bench::asked(*tp, *offset)
    });
    FetchRequest {
        replica_epoch: None,
        session: Some(FetchMetadata { session, epoch }),
        partitions: asked.collect(),
        ..Bench::fetch_request(2, Bench::asked(t(0), 0))
    }
}

fn answered(broker: &mut Bench, request: FetchRequest) -> Option<FetchResponse> {
    let number = broker.send(request.into());
    broker.answer(number).map(|answer| match answer {
        Response::Fetch(response) => response,
        other => panic!("{other:?}"),
    })
}

/// Returns the partition number and the batch count of each partition in a response.
fn summary(answer: &FetchResponse) -> Vec<(i32, usize)> {
    answer.partitions.iter().map(|fetched| (fetched.partition.partition, fetched.records.len())).collect()
}

/// Returns broker 1 as leader of `t-0` and `t-1` with one record each, and the id of broker 2's fetch session.
fn in_session(release: &str) -> (Bench, i32) {
    let mut broker = Bench::new(release);
    for tp in [t(0), t(1)] {
        broker.lead(tp, 1, &[1, 2]);
        broker.produce(tp, Acks::Leader, "m");
    }
    let answer = answered(&mut broker, request(0, 0, &[(t(0), 0), (t(1), 0)])).expect("there are records");
    assert_eq!(summary(&answer), [(0, 1), (1, 1)], "{release}");
    (broker, answer.session)
}

#[test]
fn an_incremental_response_contains_only_changed_partitions() {
    let (mut broker, session) = in_session("3.9");
    assert_ne!(session, FetchMetadata::NO_SESSION);
    // Produce a record to t-1, so that the leader responds to the follower's next fetch immediately. That fetch also
    // advances the high watermarks of t-0 and t-1.
    broker.produce(t(1), Acks::Leader, "m");
    let answer = answered(&mut broker, request(session, 1, &[(t(0), 1), (t(1), 1)]));
    assert_eq!(summary(&answer.expect("there is a record")), [(1, 1)]);
    // The next Fetch response must include partition t-0 although it has no new records, because its high watermark has
    // changed.
    broker.produce(t(1), Acks::Leader, "m");
    let answer = answered(&mut broker, request(session, 2, &[(t(1), 2)]));
    assert_eq!(summary(&answer.expect("there is a record")), [(0, 0), (1, 1)]);
    broker.produce(t(1), Acks::Leader, "m");
    let answer = answered(&mut broker, request(session, 3, &[(t(1), 3)]));
    assert_eq!(summary(&answer.expect("there is a record")), [(1, 1)]);
    let waiting = broker.send(request(session, 4, &[(t(1), 4)]).into());
    broker.pass(500);
    let Some(Response::Fetch(answer)) = broker.answer(waiting) else { panic!("the fetch has not expired") };
    assert_eq!(summary(&answer), [(1, 0)], "only the high watermark of t-1 has changed");
}

#[test]
fn an_idle_follower_stays_in_the_isr_and_receives_every_change() {
    let (mut broker, session) = in_session("3.9");
    let mut epoch = 0;
    let mut ask = |broker: &mut Bench, asked: &[(TopicPartition, i64)]| {
        epoch += 1;
        broker.send(request(session, epoch, asked).into())
    };
    let answer = |broker: &mut Bench, number| match broker.answer(number) {
        Some(Response::Fetch(answer)) => summary(&answer),
        other => panic!("{other:?}"),
    };
    // Fetch for longer than `replica.lag.time.max.ms`, to check that a follower with nothing to replicate stays in the
    // ISR. The first response has the new high watermarks, and all later responses are empty.
    for round in 0..40 {
        let both = [(t(0), 1), (t(1), 1)];
        let waiting = ask(&mut broker, if round == 0 { &both } else { &[] });
        broker.pass(500);
        let expected = if round == 0 { vec![(0, 0), (1, 0)] } else { Vec::new() };
        assert_eq!(answer(&mut broker, waiting), expected, "round {round}");
    }
    assert_eq!(broker.isr(t(0)), ids(&[1, 2]));
    let waiting = ask(&mut broker, &[]);
    broker.produce(t(1), Acks::Leader, "m");
    assert_eq!(answer(&mut broker, waiting), [(1, 1)], "a record");
    broker.lead(t(0), 2, &[1, 2]);
    let refused = ask(&mut broker, &[(t(1), 2)]);
    assert_eq!(answer(&mut broker, refused), [(0, 0)], "the leader epoch has changed");
}

#[test]
fn a_wrong_session_epoch_or_an_unknown_session_is_refused() {
    let (mut broker, session) = in_session("3.9");
    for (session, epoch, error) in [
        (session, 2, ErrorCode::INVALID_FETCH_SESSION_EPOCH),
        (session.wrapping_add(1), 1, ErrorCode::FETCH_SESSION_ID_NOT_FOUND),
    ] {
        let answer = answered(&mut broker, request(session, epoch, &[])).expect("refused at once");
        assert_eq!((answer.error, answer.partitions.len()), (Some(error), 0));
    }
    // A full Fetch request closes the existing fetch session. An incremental Fetch request also closes the session if
    // it removes all of the session's partitions.
    let full = answered(&mut broker, request(session, 0, &[(t(0), 0)])).expect("there is a record");
    assert!(full.session != session && full.error.is_none());
    let gone = FetchRequest { forgotten: vec![t(0)], ..request(full.session, 1, &[]) };
    let answer = answered(&mut broker, gone).expect("nothing to wait for");
    assert_eq!((answer.session, answer.partitions.len()), (FetchMetadata::NO_SESSION, 0));
    let answer = answered(&mut broker, request(full.session, 2, &[])).expect("refused at once");
    assert_eq!(answer.error, Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND));
}

#[test]
fn an_epoch_is_checked_once_up_to_2_4() {
    for (release, error) in [("2.4", None), ("2.5", Some(ErrorCode::FENCED_LEADER_EPOCH))] {
        let (mut broker, session) = in_session(release);
        broker.lead(t(0), 3, &[1, 2]);
        // Check the errors for a follower with a stale leader epoch, first in an incremental Fetch request and then in
        // a full one.
        let answer = answered(&mut broker, request(session, 1, &[(t(0), 0)])).expect("an immediate response");
        assert_eq!(answer.partitions[0].error, error, "{release}");
        let full = answered(&mut broker, request(session, 0, &[(t(0), 0)])).expect("an immediate response");
        assert_eq!(full.partitions[0].error, Some(ErrorCode::FENCED_LEADER_EPOCH), "{release}");
    }
}

#[test]
fn a_partition_that_returned_no_records_also_moves_to_the_end_up_to_2_8() {
    for (release, next) in [("2.8", 0), ("3.0", 1)] {
        let (mut broker, session) = in_session(release);
        // Limit the Fetch response to one batch, which comes from partition t-0. Partition t-1 then appears in the
        // response with a new high watermark but no records.
        let one = batch("m").size() as u32;
        for tp in [t(0), t(0), t(1)] {
            broker.produce(tp, Acks::Leader, "m");
        }
        broker.read(2, t(1), 1);
        let bounded = |request: FetchRequest| FetchRequest { max_bytes: one, ..request };
        let answer = answered(&mut broker, bounded(request(session, 1, &[(t(0), 1), (t(1), 1)])));
        assert_eq!(summary(&answer.expect("there are records")), [(0, 1), (1, 0)], "{release}");
        let answer = answered(&mut broker, bounded(request(session, 2, &[(t(0), 2)])));
        let given =
            summary(&answer.expect("there is a record")).into_iter().find(|(_, records)| *records > 0);
        assert_eq!(given, Some((next, 1)), "{release}");
    }
}
