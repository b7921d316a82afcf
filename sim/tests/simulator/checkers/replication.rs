//! Tests of the properties of one partition: its logs, its leader, its high watermark, and what clients read.

use super::*;
use simulator::checkers::Checks;

#[test]
fn a_healthy_partition_violates_nothing() {
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2).commit("a0 b0");
    for id in 1..=3 {
        assert_eq!(
            small.change(id, |change| (change.cut, change.role_changed, change.kept) = (true, true, 0)),
            [""; 0]
        );
    }
}

#[test]
fn leader_and_candidate_completeness() {
    // Broker 3 is in the ISR, but its log lacks the committed record `b`. The checkers must report a violation.
    let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 1, 1).commit("a0 b0");
    assert_eq!(small.change(3, |change| change.cut = true), ["candidate-completeness"]);
    // The leader's log lacks the committed record `b`. The checkers must report a violation.
    let mut small = Small::new(["a0", "a0 b0", "a0 b0"], 1, 1).commit("a0 b0");
    assert_eq!(
        small.change(1, |change| change.role_changed = true),
        ["candidate-completeness", "leader-completeness"]
    );
    // The checkers must not report the same lost record a second time. After the first report, they update their list
    // of committed records to match the leader's log.
    assert_eq!(small.change(1, |change| change.role_changed = true), [""; 0]);

    // Two kinds of replica may lack committed records without a violation. The first is a replica outside the ISR,
    // because it cannot be elected. The second is a deposed leader that is still in an older leader epoch.
    let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 1, 2).commit("a0 b0");
    small.committed_log().state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(2)];
    small.committed_log().replicas[0].isr = vec![BrokerId(1), BrokerId(2)];
    assert_eq!(small.change(3, |change| change.cut = true), [""; 0]);
    let mut small = Small::new(["a0", "a0 b0", "a0 b0"], 1, 1).commit("a0 b0");
    let state = small.committed_log().state.as_mut().expect("a state");
    (state.leader, state.leader_epoch, state.isr) = (BrokerId(2), LeaderEpoch(2), vec![BrokerId(2)]);
    assert_eq!(small.change(1, |change| change.role_changed = true), [""; 0]);
}

#[test]
fn log_matching_and_prefix_per_epoch() {
    // In this test, one replica has record `b` at offset 1 and another has record `c`. That is a violation, because the
    // high watermarks of both replicas are above that offset.
    let mut small = Small::new(["a0 b0", "a0 c1", "a0"], 1, 2);
    assert!(small.change(1, |change| change.cut = true).contains(&"log-matching"));
    // In this test, two logs differ at an offset that is below the high watermark of only one of the replicas. That is
    // not a violation, because no consumer can read both records.
    let mut small = Small::new(["a0 b0", "a0 c1", "a0"], 1, 2);
    small.committed_log().replicas[1].high_watermark = Offset(1);
    small.committed_log().replicas[0].isr.clear();
    assert_eq!(small.change(1, |change| change.cut = true), [""; 0]);
    // After an unclean election, a replica outside the ISR may differ from the leader, because it has not truncated its
    // log yet. That is not a violation.
    let mut small = Small::new(["a0 b1", "a0 c0", "a0 b1"], 1, 2);
    small.committed_log().unclean = Some(LeaderEpoch(1));
    small.committed_log().state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(3)];
    small.committed_log().replicas[0].isr = vec![BrokerId(1), BrokerId(3)];
    assert_eq!(small.change(1, |change| change.cut = true), [""; 0]);

    // The ISR members lost a record in a power loss. A replica outside the ISR still has a record at that offset. The
    // logs differ, but that is not a violation.
    let mut small = Small::new(["a0 b1", "a0 c0", "a0 b1"], 1, 2).commit("a0");
    let lost = small.committed_log().committed.iter().last().expect("a committed batch").clone();
    small.committed_log().lost.push((lost, Some(Declared::PowerLoss)));
    small.committed_log().state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(3)];
    small.committed_log().replicas[0].isr = vec![BrokerId(1), BrokerId(3)];
    assert_eq!(small.change(1, |change| change.cut = true), [""; 0]);

    // The checkers must accept logs that differ only at offsets that DeleteRecords or retention has deleted.
    for (deleted, expected) in [(0, true), (1, false)] {
        let mut small = Small::new(["a1 b1", "c0 b1", "a1"], 1, 2);
        small.committed_log().deleted = Offset(deleted);
        let found = small.change(1, |change| change.cut = true);
        assert_eq!(found.contains(&"log-matching"), expected, "deleted below {deleted}");
    }

    // Two replicas have a batch with the same offset and leader epoch, but their logs differ before that batch. The
    // checkers must report a violation.
    let mut small = Small::new(["a0 b0 d2", "a0 c1 d2", "a0"], 2, 0);
    assert_eq!(small.change(1, |change| change.kept = 0), [""; 0]);
    assert_eq!(small.change(2, |change| change.kept = 0), ["prefix-per-epoch"]);
    // Two replicas have different records at the same offset and leader epoch. That is allowed if at least
    // `min.insync.replicas` machines lost the original record in a power loss. It remains allowed after those machines
    // recover.
    for (minimum, machines, expected) in [(1, 1, vec![]), (2, 1, vec!["prefix-per-epoch"]), (2, 2, vec![])] {
        let mut small = Small::new(["a0 b0", "a0 c0", "a0"], 0, 0);
        small.committed_log().min_insync_replicas = minimum;
        let batch = log("a0 b0")[1];
        small.committed_log().drops.extend((1..=machines).map(|node| Drop {
            batch,
            node: NodeId(node),
            at: Time::ZERO,
            why: "a power loss".into(),
            by_loss: true,
        }));
        assert_eq!(small.change(1, |change| change.kept = 0), [""; 0]);
        assert_eq!(small.change(2, |change| change.kept = 0), expected, "{minimum} {machines}");
    }
    // The leader's replica was deleted. A delayed request then made the same broker leader again in the same epoch. In
    // that case, two replicas may have different records at the same offset and leader epoch.
    for (deleted_in, expected) in [(-1, vec!["prefix-per-epoch"]), (3, vec![])] {
        let mut small = Small::new(["a0 b0", "a0 c0", "a0"], 0, 0);
        small.committed_log().has_left.push((NodeId(1), LeaderEpoch(deleted_in)));
        assert_eq!(small.change(1, |change| change.kept = 0), [""; 0]);
        assert_eq!(small.change(2, |change| change.kept = 0), expected, "in epoch {deleted_in}");
    }
    // Two replicas may have different batches at the same offset if the batches have different leader epochs.
    let mut small = Small::new(["a0 b0", "a0 c1", "a0"], 2, 0);
    small.change(1, |change| change.kept = 0);
    assert_eq!(small.change(2, |change| change.kept = 0), [""; 0]);
}

#[test]
fn weak_isr() {
    let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 0, 2);
    small.committed_log().state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(2)];
    assert_eq!(small.change(1, |change| change.high_watermark_before = Some(Offset(1))), ["weak-isr"]);
    let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 0, 2);
    small.committed_log().replicas[0].isr = vec![BrokerId(1), BrokerId(2)];
    assert_eq!(small.change(1, |change| change.high_watermark_before = Some(Offset(1))), [""; 0]);
    // A replica that a reassignment removes is not compared with the leader. This holds even if the leader does not
    // know of the removal yet. A replica that stays assigned is compared.
    for (leaving, assigned, expected) in [
        (vec![3], vec![1, 2, 3], vec![]),
        (vec![], vec![1, 2], vec![]),
        (vec![], vec![1, 2, 3], vec!["weak-isr"]),
    ] {
        let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 0, 2);
        let state = small.committed_log().state.as_mut().expect("a state");
        state.isr = vec![BrokerId(1), BrokerId(2)];
        state.leaving = leaving.into_iter().map(BrokerId).collect();
        state.assigned = assigned.into_iter().map(BrokerId).collect();
        let found = small.change(1, |change| change.high_watermark_before = Some(Offset(1)));
        assert_eq!(found, expected);
    }
    // In this test, a replica was deleted and created again, so it has lost its log. The checker must compare that
    // replica only with leaders that were elected after the deletion.
    for (epoch, expected) in [(0, vec![]), (-1, vec!["weak-isr"])] {
        let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 0, 2);
        small.committed_log().state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(2)];
        let node = small.committed_log().replicas[2].node;
        small.committed_log().has_left.push((node, LeaderEpoch(epoch)));
        let found = small.change(1, |change| change.high_watermark_before = Some(Offset(1)));
        assert_eq!(found, expected, "{epoch}");
    }
    // In this test the logs violate the `weak-isr` property, but its checker is disabled, so nothing must be reported.
    let mut small = Small::new(["a0 b0", "a0 b0", "a0"], 0, 2);
    small.force = PROPERTIES.iter().map(|info| info.name != "weak-isr").collect();
    assert_eq!(small.change(1, |change| change.high_watermark_before = Some(Offset(1))), [""; 0]);
}

#[test]
fn the_high_watermark_within_one_leader_epoch() {
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 1);
    assert_eq!(
        small.change(1, |change| change.high_watermark_before = Some(Offset(2))),
        ["high-watermark-monotone"]
    );
    assert_eq!(
        small.change(2, |change| change.high_watermark_before = Some(Offset(2))),
        [""; 0],
        "a follower's high watermark may decrease"
    );
    let back =
        |change: &mut Change| (change.high_watermark_before, change.role_changed) = (Some(Offset(2)), true);
    assert_eq!(small.change(1, back), [""; 0], "a new leader may start with a lower high watermark");

    small.committed_log().min_insync_replicas = 2;
    small.committed_log().replicas[0].isr = vec![BrokerId(1)];
    assert_eq!(
        small.change(1, |change| change.high_watermark_before = Some(Offset(0))),
        ["min-isr-high-watermark"]
    );
    small.committed_log().replicas[0].isr = vec![BrokerId(1), BrokerId(2)];
    assert_eq!(small.change(1, |change| change.high_watermark_before = Some(Offset(0))), [""; 0]);
}

#[test]
fn one_leader_per_epoch() {
    let mut small = Small::new(["a0 b0", "a0", "a0"], 0, 1);
    assert_eq!(small.change(1, |change| change.kept = 1), [""; 0]);
    small.committed_log().replicas[1].role = Role::Leader;
    small.committed_log().replicas[1].batches = log("a0 c0").into_iter().collect();
    small.force = PROPERTIES.iter().map(|info| info.name == "one-leader-per-epoch").collect();
    assert_eq!(small.change(2, |change| change.kept = 1), ["one-leader-per-epoch"]);
    small.committed_log().replicas[1].leader_epoch = LeaderEpoch(1);
    assert_eq!(small.change(2, |change| change.kept = 1), [""; 0]);
}

#[test]
fn acked_durable() {
    // The producer receives an acknowledgement for record `b`, which was never below a high watermark. The checkers
    // must report a violation.
    let mut small = Small::new(["a0 b0", "a0", "a0"], 0, 1).commit("a0");
    small.send(0, "a");
    small.send(1, "b");
    assert_eq!(small.deliver(4, &acked(0, 0)), [""; 0]);
    assert_eq!(small.deliver(4, &acked(1, 1)), ["acked-durable"]);

    // In this test, a leader acknowledges a record, and truncates it before the delayed acknowledgement reaches the
    // producer. That is a violation unless there was an unclean election.
    for (unclean, expected) in [(Some(LeaderEpoch(1)), vec![]), (None, vec!["acked-durable"])] {
        let mut small = Small::new(["a0", "a0", "a0"], 1, 1).commit("a0");
        small.send(1, "b");
        let (batch, why) = (log("a0 b0")[1], "rule truncation on-fetch".into());
        small.committed_log().drops.push(Drop { batch, node: NodeId(1), at: Time(3), why, by_loss: false });
        small.committed_log().unclean = unclean;
        assert_eq!(small.deliver(4, &acked(1, 1)), expected, "{unclean:?}");
    }

    // In this test, an acknowledged record is on three replicas. It is not a violation if one replica truncates the
    // record, but it is a violation once no replica has it.
    let batch = log("a0 b0")[1];
    let drop = Drop {
        batch,
        node: NodeId(1),
        at: Time(5),
        why: "rule truncation to-high-watermark".into(),
        by_loss: false,
    };
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2).commit("a0 b0");
    small.send(1, "b");
    small.deliver(4, &acked(1, 1));
    small.force = PROPERTIES.iter().map(|info| info.name == "acked-durable").collect();
    small.committed_log().replicas[0].batches.truncate(1);
    small.committed_log().drops.push(drop);
    assert_eq!(small.change(1, |change| change.cut = true), [""; 0]);
    small.committed_log().replicas[1].batches.truncate(1);
    small.committed_log().replicas[2].batches.truncate(1);
    assert_eq!(small.change(1, |change| change.cut = true), ["acked-durable"]);
}

#[test]
fn properties_of_reads() {
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2).commit("a0 b0");
    assert_eq!(small.deliver(5, &polled(0, "a0 b0", 2)), [""; 0]);
    assert_eq!(small.deliver(5, &polled(0, "a0 b0", 1)), ["read-below-high-watermark"]);
    assert_eq!(small.deliver(5, &polled(1, "a0 c1", 2)), ["offset-unique"]);

    // In this test, two different records are acknowledged with the same offset. That is a violation, unless the second
    // acknowledgement was delayed and its record has been truncated in the meantime.
    for cut in [false, true] {
        let mut small = Small::new(["a0 c0", "a0 c0", "a0 c0"], 0, 2).commit("a0 c0");
        small.send(1, "c");
        small.send(2, "b");
        assert_eq!(small.deliver(4, &acked(1, 1)), [""; 0]);
        if cut {
            let (batch, why) = (log("a0 b0")[1], "rule truncation on-fetch".into());
            small.committed_log().appenders.push((LeaderEpoch(0), NodeId(1)));
            small.committed_log().drops.push(Drop {
                batch,
                node: NodeId(1),
                at: Time(3),
                why,
                by_loss: false,
            });
        }
        let found = small.deliver(4, &acked(2, 1));
        assert_eq!(found.contains(&"offset-unique"), !cut, "{found:?}");
    }

    // A consumer has read record `b`, but the current leader's log lacks that record. The checkers must report a
    // violation.
    let mut small = Small::new(["a0", "a0 b0", "a0 b0"], 1, 1).commit("a0 b0");
    small.deliver(5, &polled(0, "a0 b0", 2));
    assert!(small.change(1, |change| change.role_changed = true).contains(&"consistent-read"));
    let mut small = Small::new(["a0", "a0 b0", "a0 b0"], 1, 1).commit("a0 b0");
    small.deliver(5, &polled(0, "a0", 1));
    assert!(!small.change(1, |change| change.role_changed = true).contains(&"consistent-read"));
}

#[test]
fn end_offsets_and_order() {
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2).commit("a0 b0");
    let end =
        |offset| Delivery::EndOffset { partition: partition(), offset: Offset(offset), broker: BrokerId(1) };
    assert_eq!(small.deliver(5, &end(2)), [""; 0]);
    assert_eq!(small.deliver(4, &end(1)), [""; 0], "another client");
    assert_eq!(small.deliver(5, &end(1)), ["end-offset-monotone"]);

    for (in_force, expected) in
        [(vec![], vec![]), (vec!["producer-order".to_owned()], vec!["producer-order"])]
    {
        let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2).commit("a0 b0");
        small.ledger = Checks::new(&spec_with_producer(), &in_force).ledger;
        small.send(0, "b");
        small.send(1, "a");
        assert_eq!(small.deliver(4, &acked(1, 0)), [""; 0]);
        assert_eq!(small.deliver(4, &acked(0, 1)), expected);
    }
}

fn spec_with_producer() -> WorldSpec {
    use kafka::config::ProducerConfig;
    use simulator::base::spec::{DiskSpec, NetworkSpec, NodeSpec};
    let era = Era::parse("2.8.2").expect("a release");
    let config = ProducerConfig::new(&era, &[]).expect("defaults");
    assert!(config.max_in_flight > 1 && config.retries > 0);
    let node =
        |name: &str, kind| NodeSpec { name: name.into(), era: era.clone(), kind, starts_at: Time::ZERO };
    let filler = (0..4).map(|_| node("zookeeper", NodeKind::ZooKeeper));
    WorldSpec {
        nodes: filler.chain([node("producer-1", NodeKind::Producer(config))]).collect(),
        network: NetworkSpec::default(),
        addresses: Default::default(),
        disks: DiskSpec::default(),
        step_cost: kafka::time::Micros(10),
        epoch_millis: 0,
        features: Default::default(),
        initial_controllers: Vec::new(),
    }
}

#[test]
fn at_the_end_the_isr_is_full_and_the_high_watermark_has_arrived() {
    // Start with a healthy partition: on every replica, the high watermark equals the log end offset, 2.
    let mut small = Small::new(["a0 b0", "a0 b0", "a0 b0"], 0, 2);
    assert_eq!(small.end(), [""; 0]);
    // At the end of a run, every running replica must be back in the ISR. A stopped replica may stay outside the ISR.
    small.committed_log().state.as_mut().expect("a state").isr = vec![BrokerId(1), BrokerId(2)];
    assert_eq!(small.end(), ["isr-refills"]);
    small.committed_log().replicas[2].alive = false;
    assert_eq!(small.end(), [""; 0]);
    // Set the leader's high watermark below the log end offset of every ISR member. The checker must report that the
    // high watermark has not advanced. It must report nothing if an ISR member has a shorter log or is down.
    small.committed_log().replicas[0].high_watermark = Offset(1);
    assert_eq!(small.end(), ["high-watermark-arrives"]);
    small.committed_log().replicas[1].end = Offset(1);
    assert_eq!(small.end(), [""; 0]);
    small.committed_log().replicas[1].end = Offset(2);
    small.committed_log().replicas[1].alive = false;
    assert_eq!(small.end(), [""; 0]);
}

#[test]
fn every_property_is_listed_once_and_says_what_it_claims() {
    let names: BTreeSet<&str> = PROPERTIES.iter().map(|info| info.name).collect();
    assert_eq!(names.len(), PROPERTIES.len());
    for (number, info) in PROPERTIES.iter().enumerate() {
        assert_eq!(info.number, number, "{}", info.name);
        assert!(info.claim.len() > 20, "{}", info.name);
        assert!(info.broken.len() > 15 && !info.broken.ends_with('.'), "{}", info.name);
        assert_eq!(info.kind == PropertyKind::Promise, info.since == Release::FIRST, "{}", info.name);
        assert!(info.kind != PropertyKind::Liveness || info.since == Release::NEXT, "{}", info.name);
    }
}

#[test]
fn exactly_once_append() {
    // Committing the same batch at two offsets is a violation. Committing three different batches is not.
    let mut small = Small::new(["a0 b0 a0", "a0 b0 a0", "a0 b0 a0"], 0, 3).commit("a0 b0 a0");
    small.ledger.once_for_all = true;
    assert_eq!(small.change(1, |change| change.committed_from = 2), ["exactly-once-append"]);
    let mut small = Small::new(["a0 b0 c0", "a0 b0 c0", "a0 b0 c0"], 0, 3).commit("a0 b0 c0");
    small.ledger.once_for_all = true;
    assert_eq!(small.change(1, |change| change.committed_from = 2), [""; 0]);
}

#[test]
fn logs_are_compared_as_if_batch_by_batch() {
    // Tests the log comparison against a naive implementation that compares every pair of batches. The logs have gaps,
    // truncations and replaced batches.
    let batch = |number: i64, crc: u32| BatchInfo {
        base_offset: Offset(number * 2),
        last_offset: Offset(number * 2 + 1),
        epoch: LeaderEpoch(0),
        crc,
        size: 9,
        max_timestamp: Timestamp(0),
        is_transactional: false,
        is_control: false,
    };
    for draw in (0..4000_u64).map(mix) {
        let length = (draw & 7) as i64;
        let one: Vec<BatchInfo> = (0..length).map(|number| batch(number, 0)).collect();
        let mut two = one.clone();
        two.truncate((draw >> 3 & 7) as usize + 1);
        if let Some(changed) = two.get_mut((draw >> 6 & 15) as usize) {
            changed.crc = 1;
        }
        if draw >> 10 & 3 == 0 && !two.is_empty() {
            two.remove((draw >> 12 & 7) as usize % two.len());
        }
        let (one, two) = if draw >> 15 & 1 == 0 { (one, two) } else { (two, one) };
        let (from, limit) = (Offset((draw >> 16 & 15) as i64), Offset((draw >> 20 & 15) as i64));
        let mine = one.iter().filter(|batch| batch.last_offset >= from);
        let touches = |batch: &BatchInfo| {
            let theirs = two.iter().filter(|there| there.last_offset >= from);
            let overlap = |there: &&BatchInfo| {
                there.base_offset <= batch.last_offset && batch.base_offset <= there.last_offset
            };
            theirs.filter(overlap).any(|there| there != batch)
        };
        let differs = mine.clone().find(|batch| batch.base_offset < limit && touches(batch));
        let differs = differs.map(|batch| batch.base_offset.max(from));
        let lacks = |batch: &&BatchInfo| {
            batch.last_offset < limit && !two.iter().any(|there| there.base_offset == batch.base_offset)
        };
        let missing = mine.clone().find(lacks).map(|batch| batch.base_offset);
        let logs: [Log; 2] = [one.iter().copied().collect(), two.iter().copied().collect()];
        assert_eq!(
            first_disagreement(&logs[0], &logs[1], from, limit),
            differs,
            "{one:?} {two:?} {from} {limit}"
        );
        let expected = differs.or(missing);
        assert_eq!(weak_isr::first_missing(&logs[0], &logs[1], from, limit), expected, "{one:?} {two:?}");
    }
}
