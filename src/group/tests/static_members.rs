//! Tests of static members (KIP-345): rejoining, and how long the group waits for an absent one.

use super::*;

fn static_join(member: &str, wishes: &str) -> JoinGroupRequest {
    let instance = Some("i".into());
    JoinGroupRequest { instance, ..join(member, wishes) }
}

/// Returns a stable group with two members: the static member `i`, which is the group leader, and member b. Also
/// returns the member id of `i`.
fn with_static(release: &str) -> (Bench, Arc<str>) {
    let mut bench = Bench::of(release);
    bench.ask(static_join("", "a"));
    bench.join_new("b");
    bench.wait(6_000);
    bench.sync_all();
    bench.answers();
    let id = bench.members()[0].clone();
    assert_eq!(client_of(&id), "i");
    (bench, id)
}

#[test]
fn a_rejoining_static_member_starts_no_rebalance() {
    for (release, stores, leads) in
        [("2.3", 0, false), ("2.6.0", 0, false), ("2.7", 1, false), ("3.2", 1, true)]
    {
        let (mut bench, old) = with_static(release);
        let generation = bench.generation();
        bench.ask(static_join("", "a"));
        assert_eq!((bench.state(), bench.stores.len()), (GroupState::Stable, stores), "{release}");
        bench.complete_stores(None);
        let joined = bench.joined();
        let [answer] = &joined[..] else { panic!("{joined:?}") };
        let new = answer.member.clone();
        assert_eq!((answer.error, answer.generation), (None, generation), "{release}");
        assert_ne!(new, old);
        assert_eq!(answer.leader, if leads { new.clone() } else { old.clone() }, "{release}");
        assert_eq!(
            (answer.skip_assignment, answer.members.is_empty()),
            (leads, !leads),
            "{release}: KIP-814"
        );
        // After it rejoins, the static member must get its previous assignment from SyncGroup. A heartbeat with its old
        // member id must get FENCED_INSTANCE_ID.
        bench.ask(sync(&new, generation, Vec::new()));
        assert_eq!(bench.synced()[0].assignment, "part of i", "{release}");
        let instance: Option<Arc<str>> = Some("i".into());
        bench.ask(HeartbeatRequest { group: GROUP.into(), generation, member: old, instance });
        let Some((_, Response::Heartbeat(answer))) = bench.answers().pop() else { panic!("answered") };
        assert_eq!(answer.error, Some(ErrorCode::FENCED_INSTANCE_ID));
    }
}

#[test]
fn a_static_member_that_rejoins_in_completing_rebalance() {
    for (release, state) in
        [("2.4", GroupState::CompletingRebalance), ("2.5", GroupState::PreparingRebalance)]
    {
        let mut bench = Bench::of(release);
        bench.ask(static_join("", "a"));
        bench.join_new("b");
        bench.wait(6_000);
        assert_eq!(bench.state(), GroupState::CompletingRebalance);
        bench.ask(static_join("", "a"));
        assert_eq!(bench.state(), state, "{release}: KAFKA-9801");
    }
}

#[test]
fn a_failed_write_restores_a_static_members_old_id_and_timeouts() {
    let (mut bench, old) = with_static("3.9");
    let slower = Micros::from_millis(2 * REBALANCE);
    bench.ask(JoinGroupRequest { rebalance_timeout: slower, ..static_join("", "other wishes") });
    bench.complete_stores(Some(ErrorCode::NOT_ENOUGH_REPLICAS));
    assert_eq!(bench.joined()[0].error, Some(ErrorCode::COORDINATOR_NOT_AVAILABLE), "as for an assignment");
    let member = &bench.coordinator.group(GROUP).expect("a group").members[0];
    assert_eq!((&member.id, member.rebalance_timeout), (&old, Micros::from_millis(REBALANCE)));
    assert_eq!(&member.protocols[0].1[..], b"wishes of other wishes", "its subscription is the new one");
}

#[test]
fn a_rejoining_static_member_may_change_its_timeouts() {
    for (release, taken) in [("3.3.1", false), ("3.3.2", true)] {
        let (mut bench, _) = with_static(release);
        let slower = Micros::from_millis(2 * REBALANCE);
        bench.ask(JoinGroupRequest { rebalance_timeout: slower, ..static_join("", "a") });
        bench.complete_stores(None);
        let member = &bench.coordinator.group(GROUP).expect("a group").members[0];
        assert_eq!(member.rebalance_timeout == slower, taken, "{release}: KAFKA-14009");
    }
}

#[test]
fn a_static_consumer_without_a_group_commits() {
    for (release, error) in
        [("2.8", None), ("3.0", Some(ErrorCode::UNKNOWN_MEMBER_ID)), ("3.3", None), ("3.9", None)]
    {
        let mut bench = Bench::of(release);
        bench.ask(OffsetCommitRequest { instance: Some("i".into()), ..commit("", -1, 5) });
        bench.complete_stores(None);
        let Some((_, Response::OffsetCommit(answer))) = bench.answers().pop() else { panic!("answered") };
        assert_eq!(answer.partitions[0].1, error, "{release}: KAFKA-14201");
    }
}

#[test]
fn an_absent_static_member_is_kept_until_its_session_expires() {
    let (mut bench, _) = with_static("2.8");
    let other = bench.members()[1].clone();
    let generation = bench.generation();
    bench.wait(SESSION - 1);
    bench.heartbeat(&other, generation);
    assert_eq!(bench.state(), GroupState::Stable);
    bench.wait(1);
    assert_eq!((bench.state(), bench.members()), (GroupState::PreparingRebalance, vec![other]));
}
