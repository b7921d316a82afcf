//! Tests to which steps the costs of a session are put down, and the comparison of two runs.

use super::session_tests::{answer_to, costs_of, progress_of, session, steps};
use serde_json::{Value, json};

/// The costs of a session in the default cluster, and what the runs without each step say.
struct Cards {
    costs: Value,
    /// In the order of the steps.
    differences: Vec<Value>,
}

impl Cards {
    fn of(actions: &Value) -> Cards {
        let session = session("tour/hands-on", actions);
        let mut differences = progress_of(&json!({ "do": "needs", "session": session }));
        differences.reverse();
        Cards { costs: costs_of(&session), differences }
    }

    /// Returns the longest wait or the first records of a kind in a partition.
    fn cost(&self, kind: &str, partition: &str) -> &Value {
        let all = ["waits", "records"].into_iter().flat_map(|list| self.costs[list].as_array().unwrap());
        let own = all.filter(|cost| cost["kind"] == kind && cost["partition"] == partition);
        own.rev().max_by_key(|cost| cost["lasted_us"].as_u64()).unwrap_or_else(|| panic!("{}", self.costs))
    }

    /// Returns for each step whether a cost needs it.
    fn needed_by(&self, cost: &Value) -> Vec<bool> {
        let needs = |it: &Value| it["needs"].as_array().unwrap().iter().any(|need| need["id"] == cost["id"]);
        self.differences.iter().map(needs).collect()
    }
}

#[test]
fn the_costs_of_a_partition_need_the_fault_of_its_owner() {
    let cards = Cards::of(
        &json!({ "steps": steps("7s, pause consumer-1, 5s, kill consumer-2, 57s, restart consumer-2") }),
    );
    assert_eq!(cards.needed_by(cards.cost("read-wait", "orders-1")), [true, true, false]);
    assert!(cards.needed_by(cards.cost("repeated", "orders-1"))[1]);
    assert!(!cards.needed_by(cards.cost("repeated", "orders-0"))[1]);
}

#[test]
fn a_wait_without_a_controller_needs_both_faults() {
    let cards = Cards::of(&json!({ "steps": steps("5s, kill controller-101, 5s, kill broker-0, 30s") }));
    assert_eq!(cards.needed_by(cards.cost("write-wait", "orders-0")), [true, true]);
}

#[test]
fn a_loss_needs_the_cuts_and_the_crash_and_no_bystander() {
    let words = "1s, pause consumer-2, 1s, resume consumer-2, 1s, cut broker-0 broker-1, cut broker-0 broker-2, 3s, \
                 kill broker-0";
    let cards = Cards::of(&json!({ "steps": steps(words), "set": { "acks": 1 } }));
    let loss = cards.cost("lost", "orders-0");
    assert_eq!(cards.needed_by(loss)[..3], [false, false, true]);
    assert!(cards.needed_by(loss)[4]);
    assert!(loss["steps"].as_array().unwrap().iter().any(|it| it["step"] == cards.differences[4]["step"]));
}

#[test]
fn only_a_step_that_changes_no_harm_has_no_difference() {
    let words = "1s, cut broker-2 producer-1, 2s, pause broker-0, 3s, resume broker-0";
    let Cards { differences, .. } = Cards::of(&json!({ "steps": steps(words) }));
    let is_harmless =
        |it: &Value| it["needs"] == json!([]) && it["with"] == json!([]) && it["without"].is_null();
    assert_eq!(Vec::from_iter(differences.iter().map(is_harmless)), [true, false, false]);
    assert!(differences[2]["without"].as_str().unwrap().contains("waited"), "{}", differences[2]);
}

fn compared(words: &str, now: &Value) -> Value {
    let before = session("tour/hands-on", &json!({}))["subject"].take();
    let mut session = session("tour/hands-on", now);
    session["steps"] = steps(words);
    answer_to(&json!({ "do": "compare", "session": session, "before": before }))
}

#[test]
fn a_comparison_leaves_out_a_step_that_one_release_cannot_take() {
    let comparison = compared("2s, kill controller-101, 2s, kill broker-0, 30s", &json!({ "era": "3.9.2" }));
    let remark = comparison["remarks"][0].as_str().unwrap();
    assert!(
        remark.starts_with("`kill controller-101` is impossible in the run in Kafka 3.9.2: "),
        "{remark}"
    );
    let waits = comparison["sides"][0]["costs"]["waits"].as_array().unwrap();
    assert!(waits.iter().all(|wait| wait["lasted_us"].as_u64() < Some(12_000_000)), "{waits:?}");
}

#[test]
fn a_comparison_lasts_until_its_waits_end() {
    let comparison = compared("2s, kill consumer-1, 30s", &json!({ "set": { "acks": 1 } }));
    for side in comparison["sides"].as_array().unwrap() {
        let waits = side["costs"]["waits"].as_array().unwrap();
        assert!(!waits.is_empty() && waits.iter().all(|wait| wait["is_open"] == false), "{waits:?}");
    }
}

#[test]
fn a_repair_is_not_charged_with_the_wait_that_it_ends() {
    let actions = json!({ "steps": steps("2s, pause consumer-1, 40s, resume consumer-1") });
    let differences =
        progress_of(&json!({ "do": "needs", "session": session("challenges/12-retention", &actions) }));
    assert_eq!(differences[0]["needs"], json!([]));
}
