//! Tests the sessions of learners: what they may do, their costs, and the files in which they are saved.

use super::answer;
use super::costs::Costs;
use crate::commands::view::model::ViewModel;
use crate::commands::view::trace::trace;
use kafka::time::Time;
use serde_json::{Value, json};
use simulator::language::builtin;
use simulator::runner::played::Observe;
use simulator::runner::played::PlayedCopies;

fn ask(question: &Value) -> Value {
    answer(&question.to_string(), &mut |_| true)
}

pub(super) fn answer_to(question: &Value) -> Value {
    let mut response = ask(question);
    assert!(response["problems"].is_null(), "{}", response["text"]);
    response["answer"].take()
}

pub(super) fn text_of(name: &str) -> &'static str {
    builtin::text(&builtin::path_of(name)).unwrap()
}

/// Returns the session that does what `actions` says, in the format of a challenge's solution, and then waits.
pub(super) fn session(name: &str, actions: &Value) -> Value {
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let settings = actions["set"].as_object().into_iter().flatten();
    let set = Value::from_iter(settings.map(|(name, value)| format!("{name}={}", plain(value))));
    let mut steps = actions["steps"].as_array().cloned().unwrap_or_default();
    steps.push(json!({ "run_for": "40s" }));
    let era = actions["era"].as_str().unwrap_or_default();
    json!({ "subject": { "name": name, "text": text_of(name), "era": era, "set": set }, "steps": steps })
}

pub(super) fn solution_of(name: &str) -> Value {
    text_of(name).parse::<Value>().unwrap()["challenge"]["solution"].take()
}

/// Returns steps from words such as `2s, kill broker-0, cut broker-0 broker-1`. `move` is a restart with a new
/// address.
pub(super) fn steps(words: &str) -> Value {
    let step = |words: &str| match words.split(' ').collect::<Vec<_>>()[..] {
        [time] => json!({ "run_for": time }),
        ["move", node] => json!({ "restart": { "node": node, "address": "new" } }),
        [verb, node] => json!({ verb: node }),
        [verb, from, to] => json!({ verb: { "from": from, "to": to } }),
        _ => panic!("{words}"),
    };
    words.split(", ").map(step).collect()
}

pub(super) fn costs_of(session: &Value) -> Value {
    answer_to(&json!({ "do": "play", "session": session, "from_us": 0 }))
}

/// Returns the progress that a request reports.
pub(super) fn progress_of(question: &Value) -> Vec<Value> {
    let mut all = Vec::new();
    let response = answer(&question.to_string(), &mut |progress| {
        all.push(progress.clone());
        true
    });
    assert!(response["problems"].is_null(), "{}", response["text"]);
    all
}

#[test]
fn the_faults_of_the_network_are_allowed_outside_a_challenge() {
    let steps = json!([
        { "slow_link": { "from": "broker-0", "to": "broker-1", "loss": "30%" } },
        { "dns_outage": { "for": "5s" } },
        { "kill": "broker-1" },
        { "advertise": { "node": "broker-1", "listener": "clients", "as": "localhost" } },
        { "restart": { "node": "broker-1", "address": "new" } }
    ]);
    let played =
        |name| json!({ "do": "play", "session": session(name, &json!({ "steps": steps })), "from_us": 0 });
    assert_eq!(progress_of(&played("tour/11-keys"))[0]["missed"], json!([]));
    let refusal = ask(&played("challenges/01-replicas"));
    assert!(
        refusal["text"].as_str().is_some_and(|text| text.contains("`slow_link` is not allowed")),
        "{refusal}"
    );
}

#[test]
fn a_challenge_refuses_what_it_does_not_allow() {
    for (name, actions, error) in [
        ("01-replicas", json!({ "steps": steps("kill broker-0") }), "only in broker-1, broker-2"),
        ("01-replicas", json!({ "steps": steps("pause broker-1") }), "`pause` is not allowed"),
        (
            "01-replicas",
            json!({ "steps": [{ "kill": "broker-1" }, { "restart": { "node": "broker-1", "address": "new" } }] }),
            "with `address` or `ready_after` is not allowed",
        ),
        (
            "15-kubernetes-roll",
            json!({ "steps": steps("kill broker-1, restart broker-1") }),
            "gets a new address",
        ),
        ("02-high-watermark", json!({ "steps": steps("cut broker-0 producer-1") }), "only in broker-1"),
        ("01-replicas", json!({ "era": "3.9" }), "does not offer Kafka 3.9"),
        ("05-acks", json!({ "set": { "acks": 0 } }), "does not offer `acks=0`"),
        (
            "10-rebalance-livelock",
            json!({ "set": { "max.poll.records": 4, "session.timeout.ms": 45_000 } }),
            "2 switches are changed",
        ),
    ] {
        let response =
            ask(&json!({ "do": "judge", "session": session(&format!("challenges/{name}"), &actions) }));
        assert!(response["text"].as_str().is_some_and(|text| text.contains(error)), "{response}");
    }
}

#[test]
fn a_mistake_in_a_challenge_is_reported_at_its_line() {
    let text = text_of("challenges/05-acks");
    for (right, wrong, error) in [
        (r#""lost-records""#, r#""lost-record""#, "there is no failure `lost-record`"),
        (r#", "causes": "lost-records""#, "", "nothing decides whether this goal is met"),
        (r#""acks": [1, "all"]"#, r#""acks": [1, "most"]"#, "`most` is not a valid value"),
        (r#""lost-records""#, r#""group-converges""#, "cannot be judged in a run that ends at any time"),
        (r#""nodes": ["broker-0""#, r#""nodes": ["broker-9""#, "broker-9"),
        (r#"{ "kill": "broker-0" }"#, r#"{ "pause": "broker-0" }"#, "`pause` is not allowed"),
    ] {
        let line = text[..text.find(right).unwrap()].matches('\n').count() + 1;
        let response = ask(&json!({ "do": "open", "subject": { "text": text.replace(right, wrong) } }));
        let problem = &response["problems"][0];
        assert!(problem["what"].as_str().is_some_and(|what| what.contains(error)), "{response}");
        assert_eq!(problem["line"], line, "{response}");
    }
}

#[test]
fn a_challenge_that_needs_no_action_is_refused_and_a_wrong_solution_is_noted() {
    let open = |right: &str, wrong: &str| {
        ask(
            &json!({ "do": "open", "subject": { "text": text_of("challenges/05-acks").replace(right, wrong) } }),
        )
    };
    assert_eq!(open("", "")["answer"]["notes"], json!([]));
    assert!(open("causes", "avoids")["text"].to_string().contains("own steps decide the goal"));
    assert!(
        open(r#""kill": "broker-0""#, r#""run_for": "1s""#)["answer"]["notes"]
            .to_string()
            .contains("does not solve")
    );
}

#[test]
fn a_session_checks_the_safety_properties_of_its_file_and_says_what_it_cannot_judge() {
    let session = session("producer/default-idempotence-not-applied", &json!({}));
    assert_eq!(costs_of(&session)["failures"][0]["id"], "exactly-once-append");
    let subject = json!({ "text": text_of("tour/10-rebalance-livelock") });
    let notes = answer_to(&json!({ "do": "open", "subject": subject }))["notes"].to_string();
    assert!(notes.contains("Not judged here") && notes.contains("group-converges"), "{notes}");
}

#[test]
fn every_built_in_scenario_makes_a_valid_session() {
    for (name, text) in builtin::scenarios() {
        let subject = super::Subject { name: name.to_owned(), text: text.to_owned(), ..Default::default() };
        let problem = super::Session { subject, ..Default::default() }.prepare().err();
        assert_eq!(problem.map(|problem| problem.what), None, "{name}");
    }
}

#[test]
fn a_record_counts_as_skipped_from_its_deletion_on() {
    let session = session("challenges/12-retention", &json!({ "steps": steps("2s, pause consumer-1") }));
    let costs = costs_of(&session);
    let times =
        Vec::from_iter(costs["records"].as_array().unwrap().iter().map(|it| it["at_us"].as_u64().unwrap()));
    // The consumer is paused at 7.5 s, and the topic keeps each record for 15 s.
    assert!(times[0] > 22_500_000 && times[0] < times[times.len() - 1], "{times:?}");
}

#[test]
fn the_costs_of_a_session_are_those_that_trial_run_finds_in_its_file() {
    let isolated =
        "3s, cut broker-0 broker-1, cut broker-0 broker-2, 4s, kill broker-0, 2s, kill consumer-2, 30s";
    let mut sessions = vec![
        session("tour/hands-on", &json!({ "steps": steps(isolated), "set": { "acks": 1 } })),
        session("tour/hands-on", &json!({ "steps": steps(isolated), "era": "0.10.2" })),
        session("challenges/10-rebalance-livelock", &json!({})),
        session("tour/06-unclean-election", &json!({})),
        // The steps of this story wait for an election that the switch prevents.
        session("tour/06-unclean-election", &json!({ "set": { "unclean.leader.election.enable": false } })),
    ];
    sessions.extend(
        ["challenges/09-consumer-groups", "challenges/12-retention"].map(|it| session(it, &solution_of(it))),
    );
    let mut kinds = Vec::new();
    for session in sessions {
        let costs = costs_of(&session);
        let saved = answer_to(&json!({ "do": "save", "session": session }));
        let ready = super::Subject { text: saved["text"].as_str().unwrap().to_owned(), ..Default::default() };
        let ready = ready.validated().unwrap();
        let result = simulator::runner::run(&ready, &ready.eras[0], 0, false).unwrap();
        assert_eq!(saved["hash"], format!("{:016x}", result.hash));
        assert_eq!((Some(&result.verdict), &result.unmet), (ready.verdict(&result.era), &None));

        let readers = result.experience().readers;
        let expected = [
            ("lost", result.audit.losses().map(|(record, _)| record.count).sum()),
            ("failed", result.figures.failed()),
            ("skipped", readers.iter().map(|reader| reader.skipped).sum()),
        ];
        let records = costs["records"].as_array().unwrap();
        for (kind, count) in expected {
            let own = records.iter().filter(|record| record["kind"] == kind);
            assert_eq!(own.map(|record| record["count"].as_u64().unwrap()).sum::<u64>(), count, "{kind}");
        }
        let has_repeated = records.iter().any(|record| record["kind"] == "repeated");
        assert_eq!(has_repeated, readers.iter().any(|reader| reader.processed_again > 0));
        kinds.extend(records.iter().map(|record| record["kind"].clone()));

        let longest_read = readers.iter().filter_map(|reader| Some(reader.longest_wait?.lasted)).max();
        for (kind, longest) in
            [("write-wait", result.longest_wait.map(|it| it.1)), ("read-wait", longest_read)]
        {
            let waits = costs["waits"].as_array().unwrap().iter().filter(|wait| wait["kind"] == kind);
            let expected = longest.map(|longest| longest.0).filter(|longest| *longest >= 1_000_000);
            assert_eq!(waits.filter_map(|wait| wait["lasted_us"].as_u64()).max(), expected, "{kind}");
        }
    }
    for kind in ["lost", "failed", "skipped", "repeated"] {
        assert!(kinds.contains(&json!(kind)), "no session has {kind} records");
    }
}

#[test]
fn a_run_that_continues_from_a_copy_equals_one_from_the_start() {
    let copies = PlayedCopies::for_playing();
    let recorded = |words: &str, from_seconds: u64, copies| {
        let mut session = session("tour/hands-on", &json!({ "set": { "acks": 1 } }));
        session["steps"] = steps(words);
        let prepared = serde_json::from_value::<super::Session>(session).unwrap().prepare().unwrap();
        let window = Some(Time(from_seconds * 1_000_000)..Time((from_seconds + 24) * 1_000_000));
        let played =
            prepared.play(Observe { window, copies, adds_copies: true, ..Observe::default() }).unwrap();
        let mut trace = trace(&ViewModel::of_state(&played.result));
        // These are read only within a window, so a copy also has the readings of earlier ones.
        let first_sample = trace["samples"][0].as_u64();
        for key in ["hosts", "timers", "load"] {
            trace[key].as_array_mut().unwrap().retain(|change| change[0].as_u64() > first_sample);
        }
        trace["costs"] = Costs::of(&played.result).json();
        trace["steps"] = json!([played.actions.len(), played.missed_steps]);
        (trace, played.began_at)
    };
    // The learner watches, acts, goes back to act differently, and acts at the very time of a copy.
    for (words, from_seconds, copied_seconds) in [
        ("3s, cut broker-0 broker-1, resume broker-2, 30s", 8, 0),
        ("3s, cut broker-0 broker-1, resume broker-2, 24s, kill broker-0, 30s", 32, 30),
        ("3s, cut broker-0 broker-1, resume broker-2, 17s, kill consumer-1, 30s", 25, 20),
        ("3s, cut broker-0 broker-1, resume broker-2, 15986733us, kill broker-1, 30s", 31, 20),
    ] {
        let (continued, began_at) = recorded(words, from_seconds, Some(&copies));
        assert_eq!(began_at, Time(copied_seconds * 1_000_000), "after {words}");
        let (whole, _) = recorded(words, from_seconds, None);
        let keys = whole.as_object().unwrap().keys();
        let different = Vec::from_iter(keys.filter(|key| continued[key] != whole[key]));
        assert!(different.is_empty(), "{different:?} after {words}");
    }
}
