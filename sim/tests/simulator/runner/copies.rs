//! Tests of `simulator::runner::Copies`.

use kafka::era::Era;
use simulator::causes::case::{Case, era_of};
use simulator::runner::{Continuing, Copies, Going, Gone, Keep, RunResult, go};
use simulator::trials::trial::Question;

fn generated(release: &str, seed: u64) -> Case {
    let question = Question::read(release, &[], "everything", &[]).unwrap();
    Case::of(&question.plan(seed).0.scenario, &question.era, seed)
}

/// Returns `None` if the test case is invalid.
fn run(case: &Case, continuing: Option<Continuing<'_>>, keep: Keep, ends_early: bool) -> Option<Gone> {
    let ready = case.ready().ok()?;
    let passes = |result: &RunResult| result.violations.is_empty();
    let passes = ends_early.then_some(&passes as &dyn Fn(&RunResult) -> bool);
    let going = Going { forgiving: true, continuing, keep, passes, ..Going::default() };
    Some(go(&ready, era_of(&ready), case.seed, going))
}

/// Asserts that a run with the copies equals one from the start. Returns the number of events that it has saved.
fn saved_events(case: &Case, copies: &Copies, ends_early: bool) -> Option<u64> {
    let whole = run(case, None, Keep::Nothing, ends_early)?;
    let continued = run(case, Some(Continuing::anywhere(copies)), Keep::Nothing, ends_early)?;
    assert_eq!(continued.result.hash, whole.result.hash);
    assert_eq!(continued.result.verdict, whole.result.verdict);
    assert_eq!((continued.unmet, continued.realised), (whole.unmet, whole.realised));
    Some(continued.reused_events)
}

#[test]
fn a_run_without_a_late_step_continues_from_a_copy() {
    for release in ["2.8", "3.9"] {
        let (case, copies) = (generated(release, 1), Copies::default());
        run(&case, Some(Continuing::nowhere(&copies)), Keep::Steps, false).unwrap();
        let saved = (0..case.plan.steps.len()).step_by(case.plan.steps.len() / 8).filter_map(|index| {
            let mut changed = case.clone();
            changed.plan.steps.remove(index);
            saved_events(&changed, &copies, false)
        });
        let saved = Vec::from_iter(saved);
        assert!(saved.first() < saved.last(), "{release}: {saved:?}");
    }
}

#[test]
fn a_run_with_another_seed_or_rule_finds_no_copy() {
    let (case, copies) = (generated("2.8", 1), Copies::default());
    run(&case, Some(Continuing::nowhere(&copies)), Keep::Steps, false).unwrap();
    let with_rule = case.with(&[("truncation".to_owned(), "to-epoch-end".to_owned())]);
    for other in [case.with_seed(2), with_rule] {
        assert_eq!(saved_events(&other, &copies, false), Some(0));
    }
}

#[test]
fn an_early_end_is_not_taken_for_the_whole_wait_or_the_reverse() {
    let case = generated("2.8", 1);
    let events = |ends_early| run(&case, None, Keep::Nothing, ends_early).unwrap().result.events;
    assert!(events(true) < events(false));
    for first_ends_early in [false, true] {
        let copies = Copies::default();
        for keep in [Keep::BeforeStep(0), Keep::LastStep] {
            run(&case, Some(Continuing::nowhere(&copies)), keep, first_ends_early).unwrap();
        }
        assert!(saved_events(&case, &copies, !first_ends_early) > Some(0));
    }
}

#[test]
fn a_run_whose_later_step_needs_an_internal_topic_finds_no_copy_without_it() {
    let text = r#"{ "title": "t", "verdicts": { "4.4": "holds" },
        "cluster": { "brokers": 3, "topics": { "orders": {} }, "clients": { "consumer-1": { "group.id": "work" } } },
        "steps": [{ "run_for": "1s" }, { "share_subscribe": { "by": "consumer-1", "to": "orders" } },
            { "run_for": "5s" }] }"#;
    let case = Case::of(&serde_json::from_str(text).unwrap(), &Era::parse("4.4").unwrap(), 0);
    let (mut without, copies) = (case.clone(), Copies::default());
    without.plan.steps.remove(1);
    run(&without, Some(Continuing::nowhere(&copies)), Keep::Steps, false).unwrap();
    assert_eq!(saved_events(&case, &copies, false), Some(0));
}
