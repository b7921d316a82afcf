//! Tests the verdicts on attempts at the challenges of the course, and at those of a teacher.

use super::session_tests::{answer_to, session, solution_of, steps, text_of};
use crate::commands::view::tour;
use serde_json::{Value, json};

/// Returns the verdict on a session, and its sentence.
fn judged(session: &Value) -> (String, String) {
    let judgement = answer_to(&json!({ "do": "judge", "session": session }));
    ["verdict", "text"].map(|key| judgement[key].as_str().unwrap().to_owned()).into()
}

/// Returns the actions of words such as `acks=all; 2s, kill broker-0`. A release stands alone, as in `0.11.0; 2s`.
fn actions(words: &str) -> Value {
    let (switches, faults) = words.split_once("; ").unwrap_or(("", words));
    let mut actions = json!({ "steps": steps(faults), "set": {} });
    for switch in switches.split_whitespace() {
        match switch.split_once('=') {
            Some((name, value)) => actions["set"][name] = value.into(),
            None => actions["era"] = switch.into(),
        }
    }
    actions
}

/// For each challenge, mistakes that a learner is likely to make, each with a part of the reason for its refusal.
const WRONG: [[(&str, &str); 5]; 15] = [
    [
        ("2s, kill broker-2", "the ISR of orders-0 has only broker-0 and broker-1"),
        ("2s, kill broker-1", "the ISR of orders-0 has only broker-0 and broker-2"),
        ("2s, kill broker-1, kill broker-2", "goal 2"),
        ("2s, kill broker-1, 1s, kill broker-2, 14s, restart broker-1", "goal 2"),
        ("2s, kill broker-2, 14s, restart broker-2, 5s, kill broker-1", "goal 2"),
    ],
    [
        ("1s, cut broker-0 broker-1, 20s", "failed goal 2"),
        (
            "2s, cut broker-0 broker-1, 50s, heal broker-0 broker-1",
            "the ISR of orders-0 has only broker-0 and broker-2",
        ),
        ("2s, cut broker-0 broker-1, 2s, heal broker-0 broker-1", "and none longer"),
        ("2s, cut broker-1 broker-2", "and none longer"),
        ("2s, cut broker-1 controller-101", "failed goal 2"),
    ],
    [
        ("2s, kill broker-1", "goal 1. In the end, the ISR of orders-0 has only broker-0 and broker-2"),
        ("2s, kill broker-1, 15s, restart broker-1", "goal 1"),
        (
            "2s, kill broker-1, 1s, kill broker-2",
            "goal 2. In the end, the ISR of orders-0 has only broker-0.",
        ),
        ("2s, kill broker-1, 1s, kill broker-2, 15s, restart broker-1, restart broker-2", "goal 2"),
        ("2s, pause broker-1, pause broker-2, 3s, resume broker-1, resume broker-2", "goal 1"),
    ],
    [
        ("2s, kill broker-0", "failed goal 5"),
        ("2s, kill broker-2, 1s, restart broker-2", "failed goal 5"),
        ("2s, shutdown broker-0", "goal 2. In the end, broker-1 is up"),
        ("2s, shutdown broker-0, 4s, shutdown broker-1", "failed goal 5"),
        (
            "2s, shutdown broker-0, 4s, restart broker-0, 12s, shutdown broker-1, 4s, restart broker-1",
            "broker-2 is up",
        ),
    ],
    [
        ("2s, kill broker-0", "no record is lost, because"),
        ("2s, cut broker-0 broker-1, 3s, kill broker-1", "have every acknowledged record"),
        ("2s, cut broker-0 broker-1, cut broker-0 broker-2", "broker-0 still has every acknowledged record"),
        ("2s, kill broker-1, kill broker-2", "broker-0 still has"),
        (
            "acks=all; 2s, cut broker-0 broker-1, cut broker-0 broker-2, 3s, kill broker-0",
            "no record is lost",
        ),
    ],
    [
        ("2s, kill broker-1, 13s, kill broker-0, 12s, restart broker-1", "no record is lost"),
        (
            "unclean.leader.election.enable=true; 2500ms, kill broker-1, 13s, kill broker-0, 12s, restart broker-1",
            "no record is lost",
        ),
        (
            "min.insync.replicas=1; 2s, kill broker-1, 13s, kill broker-0, 12s, restart broker-1",
            "broker-0 still has",
        ),
        ("min.insync.replicas=1 unclean.leader.election.enable=true; 2s, kill broker-0", "broker-1"),
        (
            "min.insync.replicas=1 unclean.leader.election.enable=true; 2s, kill broker-1",
            "broker-0 still has",
        ),
    ],
    [
        ("2s, kill broker-0", "no record is lost"),
        ("3s, kill broker-0, 9s, kill broker-1", "no record is lost"),
        ("2s, cut broker-1 broker-2", "no record is lost"),
        ("2s, kill broker-1, kill broker-2", "no record is lost"),
        ("0.11.0; 2s, cut broker-1 broker-2, 500ms, kill broker-0, 9s, kill broker-1", "no record is lost"),
    ],
    [
        ("25s, kill producer-1", "CompleteCommit"),
        ("25s, pause producer-1", "CompleteCommit"),
        ("2s, kill consumer-1", "CompleteCommit"),
        ("2s, pause consumer-1", "CompleteCommit"),
        ("2s, pause producer-1, 5s, resume producer-1", "CompleteCommit"),
    ],
    [
        (
            "2s, pause consumer-1, 3s, resume consumer-1",
            "no record is processed twice, because group billing",
        ),
        ("6s, pause consumer-2, 3s, resume consumer-2", "none is waiting"),
        ("6s, kill consumer-1, kill consumer-2", "the log still has"),
        ("6s, pause consumer-1, pause consumer-2", "the log still has"),
        ("6s, pause consumer-1, kill consumer-2", "the log still has"),
    ],
    [
        ("partition.assignment.strategy=RangeAssignor; 1s", "has committed no offset"),
        ("session.timeout.ms=45000; 1s", "has committed no offset"),
        ("session.timeout.ms=45000; 60s", "has committed no offset"),
        ("heartbeat.interval.ms=1000; 1s", "has committed no offset"),
        ("max.poll.records=500; 1s", "has committed no offset"),
    ],
    [
        ("2s, kill broker-0", "failed goal 2"),
        ("2s, pause broker-0", "failed goal 2"),
        ("2s, kill broker-2", "a write to orders-1 has waited"),
        ("2s, pause broker-1, 4s, resume broker-1", "a write to orders-1 has waited"),
        ("2s, kill broker-1, 15s, kill broker-0", "failed goal 2"),
    ],
    [
        (
            "2s, pause consumer-1, 8s, resume consumer-1",
            "no record is skipped, because consumer-1 has processed",
        ),
        ("2s, pause consumer-1, 1s, resume consumer-1", "none is waiting"),
        (
            "2s, pause consumer-1, 10s, resume consumer-1, 2s, pause consumer-1, 10s, resume consumer-1",
            "skipped",
        ),
        ("retention.ms=600000; 2s, pause consumer-1, 28s, resume consumer-1", "none is waiting"),
        ("retention.ms=600000; 2s, pause consumer-1", "the log still has"),
    ],
    [
        ("2s, restart consumer-3", "goal 1"),
        ("20s, restart consumer-3", "goal 1"),
        ("2s, restart consumer-3, 5s, kill consumer-3, 1s, restart consumer-3", "goal 1"),
        ("2s, restart consumer-3, 5s, kill consumer-3", "goal 1"),
        ("group.protocol=consumer; 2s", "goal 1"),
    ],
    [
        ("2500ms, kill consumer-1", "goal 2"),
        ("2s, kill consumer-3", "goal 1"),
        ("2s, pause consumer-1, 2s, resume consumer-1", "goal 1"),
        ("2s, kill consumer-1, 3s, restart consumer-1", "goal 2"),
        ("2s, kill consumer-2, kill consumer-3, 1s, kill consumer-1", "goal 1"),
    ],
    [
        (
            "2s, shutdown broker-0, 4s, move broker-0, 12s, shutdown broker-1, 4s, move broker-1, 12s, \
             shutdown broker-2, 4s, move broker-2",
            "failed goal 5",
        ),
        (
            "2s, shutdown broker-1, 4s, move broker-1, 12s, shutdown broker-2, 4s, move broker-2, 12s, \
             shutdown broker-0, 4s, move broker-0",
            "failed goal 5",
        ),
        ("2s, kill broker-0", "failed goal 5"),
        ("2s, shutdown broker-1, 4s, shutdown broker-2", "failed goal 5"),
        ("2s, shutdown broker-1, 4s, move broker-1", "goal 1. In the end, broker-0 is up"),
    ],
];

/// The long checks try 20 moments and all wrong attempts. Otherwise, each challenge gets one of each.
fn is_full() -> bool {
    std::env::var_os("TRIAL_FULL").is_some()
}

#[test]
fn each_solution_passes_whenever_it_begins() {
    let mut refused = Vec::new();
    for name in tour::lessons().iter().map(tour::Lesson::challenge_name) {
        // Later, a consumer has just committed, and another member of the share group gets the job.
        let interval = if name.ends_with("-groups") { 350 } else { 730 };
        for moment in 0..if is_full() { 20 } else { 1 } {
            let mut solution = solution_of(&name);
            let delay = json!({ "run_for": format!("{}ms", 1 + interval * moment) });
            let own = solution["steps"].as_array().cloned().unwrap_or_default();
            solution["steps"] = [delay].into_iter().chain(own).collect();
            let (verdict, text) = judged(&session(&name, &solution));
            refused.extend((verdict != "solved").then(|| format!("{name}, moment {moment}: {text}")));
        }
        assert_eq!(judged(&session(&name, &json!({}))).0, "untouched", "{name}");
    }
    assert!(refused.is_empty(), "{refused:#?}");
}

#[test]
fn each_wrong_attempt_is_refused_with_a_reason_from_its_run() {
    let lessons = tour::lessons();
    assert_eq!(lessons.len(), WRONG.len());
    let mut wrong = Vec::new();
    for (name, attempts) in lessons.iter().map(tour::Lesson::challenge_name).zip(WRONG) {
        for (words, reason) in attempts.into_iter().take(if is_full() { attempts.len() } else { 1 }) {
            let (verdict, text) = judged(&session(&name, &actions(words)));
            let is_right = ["refused", "failed"].contains(&verdict.as_str()) && text.contains(reason);
            wrong.extend((!is_right).then(|| format!("{name}: {words}: {verdict}: {text}")));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// Returns the verdict at the end of some steps.
fn verdict_after(name: &str, words: &str) -> String {
    let mut session = session(name, &json!({}));
    session["steps"] = steps(words);
    judged(&session).0
}

#[test]
fn a_goal_that_is_going_to_fail_solves_nothing() {
    // The leader removes the follower up to 45 s after the cut.
    for begins in ["1s", "7s", "13s"] {
        let words = format!("{begins}, cut broker-0 broker-1, 7s");
        assert_eq!(verdict_after("challenges/02-high-watermark", &words), "endangered", "{begins}");
    }
}

#[test]
fn an_ending_must_last_or_keep_coming_back() {
    let verdict = |ending: Value| {
        let mut file: Value = text_of("challenges/09-consumer-groups").parse().unwrap();
        file["cluster"]["consumers"]["auto.commit.interval.ms"] = 500.into();
        let waits =
            json!({ "say": "Wait.", "reaches": { "waited": { "of": "orders-0", "at_least": "1s" } } });
        let goals = json!([waits, { "say": "End well.", "ends_with": ending }]);
        file["challenge"] = json!({ "goals": goals, "hint": "Cut.", "faults": ["cut"] });
        let words =
            "1s, cut broker-0 producer-1, 4s, heal broker-0 producer-1, 5s, cut broker-0 broker-2, 1200ms";
        judged(&json!({ "subject": { "text": file.to_string() }, "steps": steps(words) })).0
    };
    assert_eq!(
        verdict(json!({ "isr": { "of": "orders-0", "is": ["broker-0", "broker-1", "broker-2"] } })),
        "endangered"
    );
    assert_ne!(verdict(json!({ "caught_up": "billing" })), "refused");
}

#[test]
fn the_learner_is_told_when_time_alone_meets_a_goal() {
    assert_eq!(verdict_after("challenges/08-transactions", "2s, kill producer-1, 1s"), "waiting");
}

#[test]
fn the_judge_waits_for_the_timeouts_of_a_teachers_file() {
    let file = json!({
        "title": "A patient leader",
        "cluster": {
            "brokers": 2,
            "controllers": 1,
            "settings": { "replica.lag.time.max.ms": 400_000 },
            "topics": { "orders": { "assignment": [[0, 1]] } },
        },
        "steps": [{ "workload": { "to": "orders-0", "every": "5s", "for": "1h" } }, { "run_for": "1s" }],
        "challenge": {
            "goals": [
                { "say": "A write waits.", "reaches": { "waited": { "of": "orders-0", "at_least": "5s" } } },
                { "say": "The ISR stays.", "keeps": { "isr": { "of": "orders-0", "is": ["broker-0", "broker-1"] } } },
            ],
            "hint": "Cut a link.",
            "faults": ["cut"],
        },
        "verdicts": { "4.4": "holds" },
    });
    let session =
        json!({ "subject": { "text": file.to_string() }, "steps": steps("cut broker-0 broker-1, 20s") });
    assert_eq!(
        judged(&session),
        ("endangered".to_owned(), "If you do nothing more, goal 2 will fail.".to_owned())
    );
}

#[test]
fn a_failure_that_no_attempt_avoids_does_not_count() {
    let mut file: Value = text_of("challenges/11-keys").parse().unwrap();
    let late_crash = json!({ "when": { "waited": { "of": "orders-1", "at_least": "100s" }, "do": steps("kill broker-0") }, "allow_no_effect": true });
    file["steps"].as_array_mut().unwrap().insert(0, late_crash);
    let verdict = |file: &Value| {
        judged(&json!({ "subject": { "text": file.to_string() }, "steps": steps("2s, pause broker-1, 15s") }))
            .0
    };
    assert_eq!(verdict(&file), "solved");
    file["challenge"]["solution"]["steps"] = steps("2s, pause broker-1, 15s, resume broker-1");
    assert_eq!(verdict(&file), "endangered");
}
