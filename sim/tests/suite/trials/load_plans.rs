//! Tests the random overload scenarios that `trial explore --profile load` generates.

use simulator::language::grammar::step::Step;
use simulator::trials::trial::Question;
use std::collections::{BTreeMap, BTreeSet};

fn question(era: &str) -> Question {
    Question::read(era, &[], "load", &[]).expect("every release has the profile")
}

/// Records in `is_set` whether each quota, throttle, connection limit or hardware limit is still set after `steps`.
fn note_limits(steps: &[Step], is_set: &mut BTreeMap<String, bool>) {
    for step in steps {
        match step.bare() {
            Step::Machines(machines) => {
                is_set.insert("machines".to_owned(), machines.of.is_some() || machines.cores != Some(8));
            }
            Step::SetQuota(set) => {
                let (name, value) = &set.settings.0[0];
                is_set.insert(format!("{name} {:?}", set.client_id), value.is_some());
            }
            Step::Throttle(throttle) => {
                for (partition, _) in throttle.reassign.iter().flat_map(|table| &table.0) {
                    let (topic, _) = partition.rsplit_once('-').expect("a partition has a number");
                    is_set.insert(format!("throttle {topic}"), true);
                }
            }
            Step::Set(set) if set.settings.get("leader.replication.throttled.replicas") == Some(&None) => {
                is_set.insert(format!("throttle {}", set.topic), false);
            }
            Step::SetBroker(set) if set.settings.0[0].0.starts_with("max.connection") => {
                let (name, value) = &set.settings.0[0];
                is_set.insert(name.clone(), value.is_some());
            }
            Step::When(when) => note_limits(&when.steps, is_set),
            _ => {}
        }
    }
}

#[test]
fn the_final_phase_removes_every_limit_that_a_plan_has_set() {
    let (question, mut seen) = (question("4.4"), BTreeSet::new());
    for seed in 0..200 {
        let drawn = question.plan(seed).0;
        let (faults, end) = drawn.scenario.steps.split_at(drawn.heals_at);
        let mut is_set = BTreeMap::new();
        note_limits(faults, &mut is_set);
        // Removing a limit may fail while faults are active, so the final recovery phase must remove the limit again.
        is_set.values_mut().for_each(|is_set| *is_set = true);
        note_limits(end, &mut is_set);
        assert!(is_set.values().all(|is_set| !is_set), "seed {seed}: {is_set:?}");
        seen.extend(is_set.keys().filter_map(|limit| limit.split(' ').next()).map(str::to_owned));
    }
    let limits = [
        "consumer_byte_rate",
        "machines",
        "max.connection.creation.rate",
        "max.connections.per.ip",
        "producer_byte_rate",
        "request_percentage",
        "throttle",
    ];
    assert_eq!(Vec::from_iter(seen), limits);
}

#[test]
fn only_releases_with_a_control_plane_listener_get_one() {
    let has_listener = |era| {
        let question = question(era);
        let mut plans = (0..30).map(|seed| question.plan(seed).0.scenario);
        plans.any(|plan| plan.cluster.settings.get("control.plane.listener.name").is_some())
    };
    assert_eq!(["2.1", "2.8", "4.4"].map(has_listener), [false, true, false]);
}
