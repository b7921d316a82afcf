//! Tests of responses that differ between releases. Real Kafka 3.9.1 and 4.4.0 give the same ones (`tools/differ`).

use super::*;
use crate::error::ErrorCode;
use crate::messages::txn_offset_commit::{ConsumerGroupMetadata, TxnOffsetCommitRequest};

impl Bench {
    /// Returns the errors in the latest response: that of the request, or those of its entries.
    fn errors(&mut self) -> Vec<Option<ErrorCode>> {
        self.complete_stores(None);
        let (_, response) = self.answers().pop().expect("a response");
        match response {
            Response::Heartbeat(response) => vec![response.error],
            Response::SyncGroup(response) => vec![response.error],
            Response::LeaveGroup(response) => response.members.iter().map(|left| left.error).collect(),
            Response::OffsetCommit(response) => {
                response.partitions.into_iter().map(|(_, error)| error).collect()
            }
            Response::TxnOffsetCommit(response) => {
                response.partitions.into_iter().map(|(_, error)| error).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    /// Sends the offsets of `commit` in a transaction of producer 7. `unverified` is the error of its verification.
    fn commit_in_transaction(&mut self, commit: OffsetCommitRequest, unverified: Option<ErrorCode>) {
        let OffsetCommitRequest { group, generation, member, instance, partitions, .. } = commit;
        let group = ConsumerGroupMetadata { group, generation, member, instance };
        let request =
            TxnOffsetCommitRequest { transactional_id: "t".into(), producer: (7, 0), group, partitions };
        let version = ApiKey::TxnOffsetCommit.newest_version(self.era.release).expect("a version");
        let requester = Requester { to: ReplyTo { connection: ConnectionId(1), ordinal: 0 }, version };
        self.coordinator.on_txn_offset_commit(requester, request, unverified, &mut self.env.env());
        self.stores.extend(self.coordinator.take_stores());
    }
}

fn leave(member: &Arc<str>, instance: Option<Arc<str>>) -> LeaveGroupRequest {
    let members = vec![LeavingMember { member: member.clone(), instance, reason: None }];
    LeaveGroupRequest { group: GROUP.into(), members }
}

#[test]
fn an_unknown_instance_id_is_refused_from_3_0_on() {
    for (release, error) in [("2.8", None), ("3.0", Some(ErrorCode::UNKNOWN_MEMBER_ID))] {
        let mut bench = Bench::of(release);
        let member = bench.stable(&["a"]).remove(0);
        let instance = || Some("other".into());
        let commit = || OffsetCommitRequest { instance: instance(), ..commit(&member, 1, 5) };
        bench.commit_in_transaction(commit(), None);
        assert_eq!(bench.errors(), [error], "{release}");
        let requests: [Request; 4] = [
            HeartbeatRequest {
                group: GROUP.into(),
                generation: 1,
                member: member.clone(),
                instance: instance(),
            }
            .into(),
            SyncGroupRequest { instance: instance(), ..sync(&member, 1, Vec::new()) }.into(),
            commit().into(),
            leave(&member, instance()).into(),
        ];
        for request in requests {
            let api = request.api();
            bench.ask(request);
            assert_eq!(bench.errors(), [error], "{release} {api:?}");
        }
    }
}

#[test]
fn a_member_commits_for_an_unknown_group() {
    let (illegal, not_found) = (Some(ErrorCode::ILLEGAL_GENERATION), Some(ErrorCode::GROUP_ID_NOT_FOUND));
    for (release, plain, transactional) in [
        ("3.9", illegal, Some(ErrorCode::UNKNOWN_MEMBER_ID)),
        ("4.0", not_found, illegal),
        ("4.4", not_found, not_found),
    ] {
        let mut bench = Bench::of(release);
        bench.ask_in(8, commit("stranger", 1, 5).into());
        assert_eq!(bench.errors(), [illegal], "{release}");
        bench.ask(commit("stranger", 1, 5));
        assert_eq!(bench.errors(), [plain], "{release}");
        bench.commit_in_transaction(commit("stranger", 1, 5), None);
        assert_eq!(bench.errors(), [transactional], "{release}");
    }
}

#[test]
fn an_unverified_transaction_creates_the_group_up_to_3_9() {
    for (release, exists) in [("3.9", true), ("4.0", false)] {
        let mut bench = Bench::of(release);
        bench.commit_in_transaction(commit("", -1, 5), Some(ErrorCode::INVALID_TXN_STATE));
        assert_eq!(bench.errors(), [Some(ErrorCode::INVALID_TXN_STATE)], "{release}");
        assert_eq!(bench.coordinator.group(GROUP).is_some(), exists, "{release}");
    }
}

#[test]
fn a_marker_completes_only_the_offsets_of_its_producer() {
    let mut bench = Bench::of("4.4");
    bench.commit_in_transaction(commit("", -1, 5), None);
    assert_eq!(bench.errors(), [None]);
    let partition = bench.coordinator.partition_of(GROUP);
    for (producer_id, offset) in [(8, None), (7, Some(Offset(5)))] {
        bench.coordinator.on_transaction_completed(partition, producer_id, true, &mut bench.env.env());
        let offsets = &bench.coordinator.group(GROUP).expect("a group").offsets;
        assert_eq!(offsets.values().next().map(|record| record.committed.offset), offset);
    }
    assert!(bench.coordinator.in_transactions.is_empty());
}

#[test]
fn the_last_valid_offset_of_a_repeated_partition_is_committed() {
    let mut bench = Bench::of("4.4");
    let mut request = commit("", -1, 4);
    request
        .partitions
        .extend([commit("", -1, 5), commit("", -1, 6)].into_iter().flat_map(|more| more.partitions));
    request.partitions[2].metadata = "m".repeat(4097).into();
    bench.ask(request);
    assert_eq!(bench.errors(), [None, None, Some(ErrorCode::OFFSET_METADATA_TOO_LARGE)]);
    assert_eq!(bench.fetch(), Ok(5));
}

#[test]
fn the_group_of_a_rejected_commit_is_not_described_from_4_0_on() {
    for (release, state) in [("3.9", "Empty"), ("4.0", "Dead")] {
        let mut bench = Bench::of(release);
        let mut request = commit("", -1, 4);
        request.partitions[0].metadata = "m".repeat(4097).into();
        bench.ask(request);
        assert_eq!(bench.coordinator.describe(GROUP, 5).state, state, "{release}");
        assert_eq!(bench.commit("", -1, 5), None);
        assert_eq!(bench.coordinator.describe(GROUP, 5).state, "Empty", "{release}");
    }
}

#[test]
fn a_pending_member_that_leaves_starts_a_rebalance_from_4_0_on() {
    for (release, state) in [("3.9", GroupState::Stable), ("4.0", GroupState::PreparingRebalance)] {
        let mut bench = Bench::of(release);
        bench.stable(&["a"]);
        bench.ask(join("", "b"));
        let pending = bench.joined().remove(0).member;
        bench.ask(leave(&pending, None));
        assert_eq!((bench.errors(), bench.state()), (vec![None], state), "{release}");
    }
}

#[test]
fn deleting_a_topic_removes_an_unrelated_unused_group_up_to_3_9() {
    for (release, is_kept) in [("3.9", false), ("4.0", true)] {
        let mut bench = Bench::of(release);
        bench.ask(join("", "a"));
        bench.coordinator.on_deleted_partitions(&[TopicPartition::new("other", 0)], &mut bench.env.env());
        assert_eq!(bench.coordinator.group(GROUP).is_some(), is_kept, "{release}");
    }
}

#[test]
fn a_join_at_another_broker_is_checked_in_the_order_of_the_release() {
    let moved = Some(ErrorCode::NOT_COORDINATOR);
    for (release, member, of_timeout) in
        [("3.9", "m", moved), ("4.0", "", Some(ErrorCode::INVALID_SESSION_TIMEOUT))]
    {
        let mut bench = Bench::of(release);
        let elsewhere = || JoinGroupRequest { group: "other".into(), ..join("m", "a") };
        bench.ask(elsewhere());
        bench.ask(JoinGroupRequest { session_timeout: Micros::from_millis(5_999), ..elsewhere() });
        let joined = bench.joined();
        let results: Vec<_> = joined.iter().map(|response| (response.error, &*response.member)).collect();
        assert_eq!(results, [(moved, member), (of_timeout, "m")], "{release}");
    }
}

#[test]
fn the_initial_delay_of_a_group_that_became_empty_is_extended_from_4_0_on() {
    for (release, state) in
        [("3.9", GroupState::CompletingRebalance), ("4.0", GroupState::PreparingRebalance)]
    {
        let mut bench = Bench::of(release);
        let member = bench.stable(&["a"]).remove(0);
        bench.ask(leave(&member, None));
        bench.join_new("a");
        bench.join_new("b");
        bench.wait(3_000);
        assert_eq!(bench.state(), state, "{release}");
    }
}

#[test]
fn a_tie_between_assignors_is_decided_by_the_hash_order() {
    for (release, chosen) in [("3.9", "range"), ("4.4", "sticky")] {
        for first in [["range", "sticky"], ["sticky", "range"]] {
            let mut bench = Bench::of(release);
            for (instance, names) in [("a", first), ("b", [first[1], first[0]])] {
                let protocols = names.map(|name| (name.into(), Bytes::new())).to_vec();
                bench.ask(JoinGroupRequest {
                    protocols,
                    instance: Some(instance.into()),
                    ..join("", instance)
                });
            }
            bench.complete_stores(None);
            bench.wait(6_000);
            assert_eq!(bench.joined()[0].protocol.as_deref(), Some(chosen), "{release}");
        }
    }
}
