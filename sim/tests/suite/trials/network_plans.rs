//! Tests the cuts and the address faults of random plans, and the time that a plan allows after them.

use crate::support::hints;
use simulator::language::grammar::step::{Step, each_step};
use simulator::trials::random_faults::table::FaultKind;
use simulator::trials::trial::Question;

fn question(era: &str) -> Question {
    Question::read(era, &[], "network", &[]).expect("the profile exists")
}

#[test]
fn most_cuts_are_silent_and_each_other_kind_occurs() {
    let (question, mut kinds) = (question("3.9"), Vec::new());
    for seed in 0..400 {
        each_step(&mut question.plan(seed).0.scenario.steps, &mut |step| {
            if let Step::Cut(cut) = step {
                kinds.push(cut.kind());
            }
        });
    }
    use simulator::engine::net::link::CutKind::*;
    let count = |kind| kinds.iter().filter(|own| **own == kind).count();
    for kind in [Reset, Unreachable, Proxy] {
        assert!((1..count(Silent)).contains(&count(kind)), "{kind:?}: {} of {}", count(kind), kinds.len());
    }
}

#[test]
fn a_roll_with_new_addresses_fails_only_with_a_client_that_never_resolves_again() {
    let fails = |era, seed| {
        let question = question(era);
        question.plan(seed).0.kinds.contains(&FaultKind::RollWithNewAddresses)
            && question.trial(seed).fails_by.contains(&"consumers-arrive")
    };
    let is_fixed = |seed: &u64| fails("2.1.0", *seed) && !fails("2.1.1", *seed);
    hints::find_one("a client that keeps old addresses", 1..200, is_fixed)
        .expect("a plan reaches KAFKA-7755");
}

#[test]
fn a_plan_waits_for_dns_before_it_restarts_its_brokers() {
    let (question, mut outages) = (question("3.9"), 0);
    for seed in 0..200 {
        let steps = question.plan(seed).0.scenario.steps;
        for step in &steps {
            let Step::DnsOutage(outage) = step else { continue };
            let waits = |steps: &[Step]| matches!(steps, [Step::Resume(_), Step::RunFor(wait), Step::Restart(_)] if wait.0 > outage.span.0);
            assert!(steps.windows(3).any(waits), "seed {seed}");
            outages += 1;
        }
    }
    assert!(outages > 0);
}
