//! Tests the requests of share groups that no simulated client sends, or sends in this order. Broker 1 leads the topic
//! `t` and both internal topics.

use super::kraft::Cluster;
use super::refusals::{ask, with_kraft};
use super::requests::{feature, produce_to};
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, Topic};
use crate::messages::alter_share_group_offsets::AlterShareGroupOffsetsRequest;
use crate::messages::delete_share_group_offsets::DeleteShareGroupOffsetsRequest;
use crate::messages::describe_share_group_offsets::DescribeShareGroupOffsetsRequest;
use crate::messages::share_acknowledge::{AcknowledgementBatch, CLOSE, OPEN, ShareAcknowledgeRequest};
use crate::messages::share_fetch::{FetchLimits, ShareFetchRequest};
use crate::messages::share_group_describe::ShareGroupDescribeRequest;
use crate::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use crate::messages::share_state::{self, StateCall, StateResult};
use crate::messages::{Request, Response};
use crate::share::{AcknowledgeType, SHARE_STATE_TOPIC, SharePartitionKey, StoredState, TopicIdPartition};

struct Bench(Cluster, TopicIdPartition);

impl Bench {
    /// Starts a cluster in which the group `g` has no members, and starts at the first of three records.
    fn new(release: &str) -> Bench {
        let mut cluster = with_kraft(release);
        cluster.create_topic(SHARE_STATE_TOPIC, &[1, 2]);
        let controller = cluster.controller().unwrap();
        ask(&mut cluster.network, controller, feature("share.version", 1));
        cluster.network.run(1_000);
        let id = cluster.broker(1).metadata_image().unwrap().topic_ids[&Topic::new("t")];
        let mut bench = Bench(cluster, (id, 0));
        (0..3).for_each(|_| _ = bench.ask(produce_to("t-0", |_| ())));
        assert_eq!(bench.reset(0), Ok(None));
        bench
    }

    fn ask(&mut self, request: impl Into<Request>) -> Response {
        let early = ask(&mut self.0.network, 1, request.into());
        self.0.network.run(1_000);
        early.or_else(|| self.0.network.replies.pop()).expect("the broker responds")
    }

    fn reset(&mut self, start: i64) -> Result<Option<ErrorCode>, ErrorCode> {
        let request =
            AlterShareGroupOffsetsRequest { group: "g".into(), starts: [(("t".into(), 0), start)].into() };
        let Response::AlterShareGroupOffsets(response) = self.ask(request) else { panic!() };
        response.partitions.map(|partitions| partitions[0].error)
    }

    /// Returns the start offset and the lag of each partition.
    fn offsets(&mut self) -> Vec<(Option<i64>, Option<i64>)> {
        let request = DescribeShareGroupOffsetsRequest { group: "g".into(), topics: None };
        let Response::DescribeShareGroupOffsets(response) = self.ask(request) else { panic!() };
        response.partitions.unwrap().iter().map(|it| (it.start, it.lag)).collect()
    }

    fn session(
        &self,
        member: &str,
        session_epoch: i32,
        acknowledged: Option<(i64, AcknowledgeType)>,
    ) -> ShareAcknowledgeRequest {
        let batch =
            |(offset, kind)| AcknowledgementBatch { first: offset, last: offset, types: vec![kind as i8] };
        let acknowledgements = acknowledged.map(|it| (self.1, vec![batch(it)])).into_iter().collect();
        ShareAcknowledgeRequest {
            group: "g".into(),
            member: member.into(),
            session_epoch,
            is_renewal: false,
            acknowledgements,
        }
    }

    /// Opens a session, and returns the offsets that it acquires.
    fn fetch(&mut self, member: &str) -> Vec<i64> {
        let (session, max_wait) =
            (Box::new(self.session(member, OPEN, None)), crate::time::Micros::from_millis(500));
        let limits = FetchLimits {
            max_wait,
            min_bytes: 1,
            max_bytes: 1 << 20,
            max_records: 9,
            batch_size: 9,
            is_strict: false,
        };
        let request = ShareFetchRequest { session, added: vec![self.1], forgotten: Vec::new(), limits };
        let Response::ShareFetch(response) = self.ask(request) else { panic!() };
        response.fetched.into_values().flat_map(|it| it.unwrap().acquired).flat_map(|it| it.offsets).collect()
    }

    fn call(&mut self, call: StateCall) -> StateResult {
        let key = SharePartitionKey { group: "g".into(), partition: self.1 };
        let response = self.ask(share_state::request(call.api(), vec![(key, call)]));
        share_state::results(&response).unwrap()[0].clone()
    }
}

#[test]
fn the_lag_counts_unfinished_records() {
    let mut bench = Bench::new("4.4");
    assert_eq!(bench.fetch("a"), [0, 1, 2]);
    bench.ask(bench.session("a", 1, Some((1, AcknowledgeType::Accept))));
    assert_eq!(bench.offsets(), [(Some(0), Some(2))]);
}

#[test]
fn the_lag_after_a_reset_is_known_from_4_2_1() {
    for (release, lag) in [("4.2.0", None), ("4.2.1", Some(2))] {
        let mut bench = Bench::new(release);
        assert_eq!(bench.reset(1), Ok(None));
        assert_eq!(bench.offsets(), [(Some(1), lag)], "{release}");
    }
}

#[test]
fn only_the_offsets_of_an_empty_group_can_be_changed() {
    let mut bench = Bench::new("4.4");
    let heartbeat = |epoch| {
        let topics = (epoch == 0).then(|| vec!["t".into()]);
        ShareGroupHeartbeatRequest {
            group: "g".into(),
            member: "a".into(),
            epoch,
            client: "".into(),
            rack: None,
            topics,
        }
    };
    let delete = |bench: &mut Bench| {
        let request = DeleteShareGroupOffsetsRequest { group: "g".into(), topics: ["t".into()].into() };
        let Response::DeleteShareGroupOffsets(response) = bench.ask(request) else { panic!() };
        response.topics.map(|topics| topics["t"])
    };
    bench.ask(heartbeat(0));
    let Response::ShareGroupDescribe(described) = bench.ask(ShareGroupDescribeRequest { group: "g".into() })
    else {
        panic!()
    };
    assert_eq!(described.group.map(|it| (it.state, it.members.len())), Ok(("Stable", 1)));
    let not_empty = ErrorCode::NON_EMPTY_GROUP;
    assert_eq!((bench.reset(1), delete(&mut bench)), (Err(not_empty), Err(not_empty)));
    bench.ask(heartbeat(-1));
    assert_eq!(delete(&mut bench), Ok(Ok(bench.1.0)));
    assert_eq!(bench.offsets(), []);
}

#[test]
fn a_closed_session_releases_the_records_after_those_of_another_member_from_4_2() {
    for (release, released) in [("4.1", &[][..]), ("4.2", &[1, 2])] {
        let mut bench = Bench::new(release);
        assert_eq!(bench.fetch("a"), [0, 1, 2]);
        bench.ask(bench.session("a", 1, Some((0, AcknowledgeType::Release))));
        assert_eq!(bench.fetch("b"), [0]);
        bench.ask(bench.session("a", CLOSE, None));
        assert_eq!(bench.fetch("c"), released, "{release}");
    }
}

#[test]
fn a_late_write_lowers_the_stored_start_offset_before_4_4() {
    for (release, start) in [("4.3", 1), ("4.4", 2)] {
        let mut bench = Bench::new(release);
        let stored = bench.call(StateCall::Read(LeaderEpoch(0))).unwrap().unwrap();
        for start in [2, 1] {
            let write = StoredState { start: Some(start), leader_epoch: LeaderEpoch(0), ..stored.clone() };
            assert_eq!(bench.call(StateCall::Write(write)), Ok(None));
        }
        assert_eq!(bench.offsets()[0].0, Some(start), "{release}");
    }
}

#[test]
fn a_write_with_an_earlier_leader_epoch_or_state_epoch_is_fenced() {
    let mut bench = Bench::new("4.4");
    let stored = bench.call(StateCall::Read(LeaderEpoch(2))).unwrap().unwrap();
    let write = |leader_epoch, state_epoch| {
        StateCall::Write(StoredState { leader_epoch, state_epoch, ..stored.clone() })
    };
    assert_eq!(bench.call(write(LeaderEpoch(1), stored.state_epoch)), Err(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(bench.call(write(LeaderEpoch(2), stored.state_epoch - 1)), Err(ErrorCode::FENCED_STATE_EPOCH));
}
