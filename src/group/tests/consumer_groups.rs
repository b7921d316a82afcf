//! The differences between releases in consumer groups (KIP-848) for which no real broker was recorded.

use super::*;
use crate::consumer::assignor::Subscription;
use crate::consumer::protocol::{write_assignment, write_subscription};
use crate::group::topics::TopicInfo;
use crate::ids::{Topic, TopicId};
use crate::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use crate::messages::txn_offset_commit::{ConsumerGroupMetadata, TxnOffsetCommitRequest};

const T: TopicId = TopicId(1);

/// Returns a coordinator without an assignment interval, for the topics `t` and `u` of two partitions each.
fn bench(release: &str, settings: &[(&str, &str)]) -> Bench {
    let interval = ("group.consumer.assignment.interval.ms", "0");
    let has_interval = Era::parse(release).expect("a release").rules.assignment_interval.is_limited();
    let mut bench =
        Bench::with(release, &[settings, &Vec::from_iter(has_interval.then_some(interval))].concat());
    let info = |(name, id)| TopicInfo { topic: Topic::new(name), id, partitions: 2, racks: Vec::new() };
    bench.coordinator.set_topics([("t", T), ("u", TopicId(2))].map(info).into(), 1);
    bench
}

fn joining(member: &str) -> ConsumerGroupHeartbeatRequest {
    let (topics, owned) = (Some(vec!["t".into()]), Some(Vec::new()));
    ConsumerGroupHeartbeatRequest { rebalance_timeout: Some(60_000), topics, owned, ..beat(member, 0) }
}

fn beat(member: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest { group: GROUP.into(), member: member.into(), epoch, ..Default::default() }
}

fn as_static(request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest { instance: Some("i".into()), ..request }
}

impl Bench {
    /// Lets the linger time pass, and commits all writes.
    fn settle(&mut self) {
        self.wait(5);
        self.complete_stores(None);
    }

    fn beat(&mut self, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
        self.ask(request);
        self.settle();
        match self.answers().pop() {
            Some((_, Response::ConsumerGroupHeartbeat(answer))) => answer,
            other => panic!("{other:?}"),
        }
    }

    /// Lets a classic member with the instance id `i` join.
    fn join_classic(&mut self, topics: &[&str]) {
        let topics = topics.iter().map(|name| Topic::new(name)).collect();
        let subscription = Subscription {
            topics,
            user_data: None,
            owned: Vec::new(),
            generation: None,
            instance: None,
            rack: None,
        };
        let protocols = vec![("range".into(), write_subscription(&subscription, &self.era))];
        self.ask(JoinGroupRequest { instance: Some("i".into()), protocols, ..join("", "classic") });
        self.settle();
    }

    fn epoch(&self) -> i32 {
        self.coordinator.consumer_group(GROUP).expect("a consumer group").epoch
    }
}

#[test]
fn a_member_gets_back_the_partition_that_it_has_just_revoked() {
    for (release, count) in [("4.0.1", 1), ("4.0.2", 2)] {
        let mut bench = bench(release, &[]);
        let epoch = bench.beat(joining("a")).epoch;
        bench.beat(joining("b"));
        let kept = bench.beat(beat("a", epoch)).assignment;
        bench.beat(beat("b", -1));
        bench.beat(ConsumerGroupHeartbeatRequest { owned: kept, ..beat("a", epoch) });
        let group = bench.coordinator.consumer_group(GROUP).unwrap();
        assert_eq!(group.members["a"].assignment.assigned.len(), count, "{release}");
    }
}

#[test]
fn a_static_replacement_converts_a_group_without_a_new_epoch() {
    for (release, epoch) in [("4.0.0", 2), ("4.0.1", 1)] {
        let mut bench = bench(release, &[("group.initial.rebalance.delay.ms", "0")]);
        bench.join_classic(&["t"]);
        let id = bench.members()[0].clone();
        let all = write_assignment(&[0, 1].map(|number| TopicPartition::new("t", number)), 3, &bench.era);
        bench.ask(SyncGroupRequest { instance: Some("i".into()), ..sync(&id, 1, vec![(id.clone(), all)]) });
        bench.settle();
        assert_eq!(bench.beat(as_static(joining("a"))).epoch, epoch, "{release}");
    }
}

#[test]
fn a_classic_replacement_with_other_topics_starts_a_rebalance() {
    for (release, rebalances) in [("4.0.1", false), ("4.0.2", true), ("4.4", true)] {
        let mut bench = bench(release, &[]);
        let epoch = bench.beat(as_static(joining("a"))).epoch;
        bench.join_classic(&["t", "u"]);
        assert_eq!(
            (bench.state() != GroupState::Stable, bench.generation()),
            (rebalances, epoch),
            "{release}"
        );
    }
}

#[test]
fn a_classic_replacement_does_not_inherit_a_pattern() {
    for (release, inherits) in [("4.1.1", true), ("4.1.2", false)] {
        let mut bench = bench(release, &[]);
        bench.beat(joining("b"));
        bench.beat(ConsumerGroupHeartbeatRequest { pattern: Some("u".into()), ..as_static(joining("a")) });
        bench.join_classic(&["t"]);
        let mut members = bench.coordinator.consumer_group(GROUP).unwrap().members.values();
        assert_eq!(
            members.find(|it| it.is_classic()).unwrap().subscription.pattern.is_some(),
            inherits,
            "{release}"
        );
    }
}

#[test]
fn a_disabled_migration_keeps_classic_members_out() {
    for (release, members) in [("4.3.0", 2), ("4.3.1", 1)] {
        let mut bench = bench(release, &[("group.consumer.migration.policy", "disabled")]);
        bench.beat(joining("a"));
        bench.join_classic(&["t"]);
        assert_eq!(bench.coordinator.consumer_group(GROUP).unwrap().members.len(), members, "{release}");
    }
}

#[test]
fn a_pattern_is_matched_again_after_ten_minutes() {
    for (release, is_repeated) in [("4.0.2", false), ("4.1.0", true)] {
        let mut bench = bench(release, &[]);
        let mut epoch =
            bench.beat(ConsumerGroupHeartbeatRequest { pattern: Some("u".into()), ..joining("a") }).epoch;
        let matched_at =
            |bench: &Bench| bench.coordinator.consumer_group(GROUP).unwrap().matches["u"].timestamp;
        let first = matched_at(&bench);
        for _ in 0..21 {
            bench.wait(30_000);
            epoch = bench.beat(beat("a", epoch)).epoch;
        }
        assert_eq!((matched_at(&bench) > first, bench.epoch()), (is_repeated, 2), "{release}");
    }
}

#[test]
fn a_group_with_offsets_only_in_a_transaction_is_kept() {
    for (release, is_kept) in [("4.0.0", false), ("4.0.1", true)] {
        let mut bench = bench(release, &[]);
        let group =
            ConsumerGroupMetadata { group: GROUP.into(), generation: -1, member: "".into(), instance: None };
        let partitions = commit("", -1, 5).partitions;
        bench.ask(TxnOffsetCommitRequest {
            transactional_id: "x".into(),
            producer: (1, 0),
            group,
            partitions,
        });
        bench.settle();
        bench.wait(600_000);
        bench.settle();
        assert_eq!(bench.coordinator.describe(GROUP, 6).error.is_none(), is_kept, "{release}");
    }
}

#[test]
fn a_deleted_partition_with_an_open_batch_answers_waiting_joins() {
    for (release, answers) in [("4.0.1", 0), ("4.0.2", 1)] {
        let mut bench = bench(release, &[]);
        bench.join_classic(&["t"]);
        bench.ask(OffsetCommitRequest { group: same_partition(&bench), ..commit("", -1, 5) });
        let partition = bench.coordinator.partition_of(GROUP);
        bench.coordinator.resign(partition, true, &mut bench.env.env());
        assert_eq!(bench.joined().len(), answers, "{release}");
    }
}

/// Returns the id of another group in the partition of the test group.
fn same_partition(bench: &Bench) -> Arc<str> {
    let partition = |name: &str| bench.coordinator.partition_of(name);
    (0..).map(|number| format!("h{number}")).find(|name| partition(name) == partition(GROUP)).unwrap().into()
}
