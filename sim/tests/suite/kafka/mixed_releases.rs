//! Tests clients from before 0.11 with brokers from 0.11 on, and the reverse. Records are converted between message
//! formats (KIP-98), and the property checkers and the run's printed timeline must still identify each record.

use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use simulator::story::Zoom;
use trial::internal::parse::parse;
use trial::internal::run_report::story;

/// Scenario steps that send single and multiple records, start a consumer in the middle of a batch, and cause a
/// failover.
const STEPS: &str = r#"
    { "produce": { "to": "orders-0", "value": "m1" } },
    { "run_until": { "acked": "m1" } },
    { "produce": { "to": "orders-0", "values": ["m2", "m3", "m4"] } },
    { "run_until": { "read": { "value": ["m1", "m2", "m3", "m4"], "by": "consumer-1" } } },
    { "consume": { "from": "orders-0", "by": "consumer-2", "start": 2 } },
    { "run_until": { "read": { "value": ["m3", "m4"], "by": "consumer-2" } } },
    { "workload": { "to": ["orders-0"], "every": "10ms", "records": 5, "count": 20 } },
    { "run_for": "1s" },
    { "kill": "broker-0" },
    { "run_until": { "leader": { "of": "orders-0", "is": "broker-1" } } },
    { "restart": "broker-0" },
    { "run_until": { "isr": { "of": "orders-0", "is": ["broker-0", "broker-1"] } } },
    { "produce": { "to": "orders-0", "value": "m5" } },
    { "run_until": { "read": { "value": "m5", "by": "consumer-1" } } },
    { "run_until": { "read": { "value": "m5", "by": "consumer-2" } } }
"#;

fn ready(brokers: &str, clients: &str, topic: &str) -> ValidScenario {
    // Brokers before 0.11 have no producer ids, so a producer that is idempotent by default cannot send to them.
    let told = (brokers, clients) == ("0.10.2.2", "3.9.2");
    let idempotence = if told { r#", "enable.idempotence": false"# } else { "" };
    let text = format!(
        r#"{{
  "title": "mixed releases",
  "cluster": {{
    "controller_at": "broker-2",
    "brokers": 3,
    "topics": {{ "orders": {{ "assignment": [[0, 1]]{topic} }} }},
    "clients": {{
      "producer-1": {{ "acks": "all", "retries": 5{idempotence} }},
      "consumer-1": {{ "assign": "orders-0", "from": "earliest" }},
      "consumer-2": {{}}
    }},
    "eras": {{ "clients": "{clients}" }}
  }},
  "steps": [{STEPS}],
  "verdicts": {{ "{brokers}": "holds" }}
}}"#
    );
    let parsed = parse(Source::of("mixed", &text));
    parsed
        .and_then(|parsed| validate(parsed, None, &[]))
        .unwrap_or_else(|problem| panic!("{}", problem.render(false)))
}

/// Runs the scenario, asserts that it completes without violating a property, and returns the printed timeline of the
/// run.
fn told(brokers: &str, clients: &str, topic: &str) -> String {
    let ready = ready(brokers, clients, topic);
    let result = run(&ready, &ready.eras[0], 0, true).unwrap_or_else(|aborted| panic!("{aborted}"));
    let story = story(&ready, &result, Zoom::Story, false);
    let unmet = result.unmet.as_ref().map(ToString::to_string);
    assert_eq!(unmet, None, "{brokers} with clients of {clients}\n{story}");
    assert!(result.violations.is_empty(), "{brokers} with clients of {clients}\n{story}");
    story
}

#[test]
fn clients_of_any_release_work_with_brokers_of_any() {
    for topic in ["", r#", "message.timestamp.type": "LogAppendTime""#] {
        for brokers in ["0.10.2.2", "0.11.0.3", "2.8.2", "3.9.2"] {
            for clients in ["0.10.2.2", "0.11.0.3", "2.8.2", "3.9.2"] {
                told(brokers, clients, topic);
            }
        }
    }
}

#[test]
fn the_story_identifies_converted_records() {
    // The 2.8 brokers store the three records m2 to m4 as one batch in message format v2. The printed timeline must
    // show that batch, although the 0.10.2 consumers receive the records in an older format.
    // consumer-2 starts reading in the middle of the batch, at the record m3.
    let story = told("2.8.2", "0.10.2.2", "");
    for line in ["reads m1@0 from broker-0", "reads m2..m4@0 from broker-0", "consumer-2    reads m3..m4@0"] {
        assert!(story.contains(line), "{line}\n{story}");
    }
    // The printed timeline must list m2, m3 and m4 individually. Kafka 0.10.2 stores them as separate messages in
    // format v1.
    let story = told("0.10.2.2", "2.8.2", "");
    for line in
        ["appends m2 m3 m4 at offset 1", "reads m2 m3 m4 from broker-0", "consumer-2    reads m3 m4 from"]
    {
        assert!(story.contains(line), "{line}\n{story}");
    }
}

#[test]
fn incompatible_releases_are_rejected() {
    for (era, eras, said) in [
        ("3.9", r#""broker-1": "4.0""#, "broker-1 runs 4.0.2, which does not support ZooKeeper"),
        (
            "0.10.2",
            r#""clients": "4.4""#,
            "producer-1 runs 4.4.0, which is not compatible with broker-0, which runs 0.10.2.2",
        ),
        (
            "4.4",
            r#""clients": "0.10.2""#,
            "producer-1 runs 0.10.2.2, which is not compatible with broker-0, which runs 4.4.0",
        ),
    ] {
        let text = format!(
            r#"{{
  "title": "strangers",
  "cluster": {{ "brokers": 2, "topics": {{ "orders": {{}} }}, "eras": {{ {eras} }} }},
  "steps": [{{ "produce": {{ "to": "orders-0", "value": "m1" }} }}, {{ "run_for": "1s" }}],
  "verdicts": {{ "{era}": "holds" }}
}}"#
        );
        let parsed = parse(Source::of("strangers", &text));
        let problem = parsed.and_then(|parsed| validate(parsed, None, &[])).expect_err(said);
        assert!(problem.render(false).contains(said), "{}", problem.render(false));
    }
}
