//! Tests the proptest strategy that generates random scenarios with faults. Every value during shrinking is a valid
//! scenario, and the final one is small.
//!
//! Needs the feature `proptest`: `cargo test --workspace --all-features --test suite strategies`.

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use simulator::language::grammar::step::Step;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;
use trial::strategies::{Plan, plans};

fn runner() -> TestRunner {
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]);
    TestRunner::new_with_rng(Config { failure_persistence: None, ..Config::default() }, rng)
}

fn steps(plan: &Plan) -> Vec<Step> {
    let text = serde_json::to_string(plan.scenario()).expect("serde writes a scenario");
    parse(Source::of("plan.json", &text)).expect("a scenario").scenario.steps.clone()
}

/// Shrinks a randomly generated scenario as proptest does. Returns every scenario that was tried, followed by the
/// smallest failing one.
fn shrink(mut tree: impl ValueTree<Value = Plan>, fails: impl Fn(&Plan) -> bool) -> Vec<Plan> {
    assert!(fails(&tree.current()));
    let mut seen = Vec::new();
    if tree.simplify() {
        loop {
            let plan = tree.current();
            let goes_on = if fails(&plan) { tree.simplify() } else { tree.complicate() };
            seen.push(plan);
            if !goes_on {
                break;
            }
        }
    }
    seen.push(tree.current());
    seen
}

#[test]
fn a_plan_shrinks_to_the_step_that_the_predicate_needs() {
    let kills = |plan: &Plan| steps(plan).iter().any(|step| matches!(step, Step::Kill(_)));
    let mut runner = runner();
    let strategy = plans("elections").era("2.8");
    let tree = (0..100).map(|_| strategy.new_tree(&mut runner).expect("a plan"));
    let tree = tree.into_iter().find(|tree| kills(&tree.current())).expect("one of the plans kills a broker");
    let before = tree.current();
    let seen = shrink(tree, kills);
    for plan in &seen {
        let text = format!("{plan:?}");
        let parsed =
            parse(Source::of("plan.json", &text)).unwrap_or_else(|problem| panic!("{problem}\n{text}"));
        let read = serde_json::from_str(&text).expect("serde reads a scenario");
        assert_eq!(
            plan,
            &Plan::of(read).expect("a valid plan"),
            "the debug output must parse to the same plan"
        );
        assert!(validate(parsed, None, &[]).is_ok(), "{text}");
    }
    let last = seen.last().expect("shrinking yields a value");
    assert!(kills(last) && steps(last).len() == 1, "{last:?}");
    assert!(steps(&before).len() > 10);
    assert!(format!("{last:?}").len() < format!("{before:?}").len() / 2, "{last:?}");
}

#[test]
fn a_plan_shrinks_to_the_steps_that_its_run_needs() {
    // The test shrinks a counterexample to the false claim "no record is ever acknowledged". One record is enough to
    // disprove that claim.
    let acked = |plan: &Plan| plan.run().longest_wait.is_some();
    let mut runner = runner();
    let strategy = plans("network").era("3.9");
    let tree = strategy.new_tree(&mut runner).expect("a plan");
    let seen = shrink(tree, acked);
    let last = seen.last().expect("shrinking yields a value");
    assert!(acked(last) && steps(last).len() <= 3, "{last:?}");
}

#[test]
fn an_unknown_profile_or_release_fails_the_test_with_one_error() {
    let reason = plans("networks").new_tree(&mut runner()).expect_err("there is no such profile").to_string();
    assert!(
        reason.contains("did you mean `network`?") && reason.contains("tests/suite/library/strategies.rs:"),
        "{reason}"
    );
    let reason =
        plans("network").era("8.1").new_tree(&mut runner()).expect_err("no such release").to_string();
    assert!(reason.contains("8.1"), "{reason}");
}
