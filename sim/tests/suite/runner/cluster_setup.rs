//! Tests that a simulated cluster is set up as its scenario file says, and as Kafka would set it up. Trial must print a
//! `note:` message when it chooses a value for the user or ignores a part of the file.

use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate_with;
use trial::internal::parse::parse;

const WAIT: &str = r#"{ "run_for": "1s" }"#;

fn file(releases: &[&str], cluster: &str, steps: &str) -> String {
    let verdicts: Vec<String> = releases.iter().map(|release| format!(r#""{release}": "holds""#)).collect();
    let verdicts = verdicts.join(", ");
    format!(
        r#"{{ "title": "t", "cluster": {{ {cluster} }}, "steps": [{steps}], "verdicts": {{ {verdicts} }} }}"#
    )
}

fn checked(text: &str, set: &[(&str, &str)]) -> Result<ValidScenario, Problem> {
    let set: Vec<_> = set.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    validate_with(parse(Source::of("x.json", text))?, None, &[], &set)
}

fn ready(text: &str) -> ValidScenario {
    checked(text, &[]).unwrap_or_else(|problem| panic!("{}", problem.render(false)))
}

/// Test cases that check that a simulated cluster is set up as Kafka would be. Each has a description, the Kafka
/// releases to test, the cluster's JSON, and scenario steps that assert Kafka's behaviour.
const AS_IN_KAFKA: &[(&str, &[&str], &str, &str)] = &[
    (
        "without a controlled shutdown a broker stays the leader until its session ends",
        &["3.3", "4.4"],
        r#""controller": "kraft", "brokers": 2, "settings": { "controlled.shutdown.enable": false },
           "topics": { "t": { "assignment": [[0, 1]] } }"#,
        r#"{ "shutdown": "broker-0" }, { "run_for": "4s" },
           { "expect": [{ "not": { "alive": "broker-0" } }, { "state": { "of": "t-0", "leader": 0 } }] },
           { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } }"#,
    ),
    (
        "a declared __transaction_state allows no unclean election, whatever the default of the brokers",
        &["2.8"],
        r#""brokers": 3, "controller_at": "broker-2", "settings": { "unclean.leader.election.enable": true },
           "topics": { "t": { "assignment": [[0, 1]] }, "__transaction_state": { "assignment": [[0, 1]] } }"#,
        r#"{ "shutdown": "broker-1" }, { "run_for": "2s" }, { "shutdown": "broker-0" }, { "run_for": "20s" },
           { "restart": "broker-1" }, { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } },
           { "run_for": "2s" },
           { "expect": { "not": { "leader": { "of": "__transaction_state-0", "is": "broker-1" } } } }"#,
    ),
    (
        "a declared __consumer_offsets takes its replication factor and partitions from the brokers' settings",
        &["4.4"],
        r#""brokers": 3, "settings": { "offsets.topic.num.partitions": 2 }, "topics": { "__consumer_offsets": {} }"#,
        r#"{ "expect": { "isr": { "of": "__consumer_offsets-1", "is": ["broker-0", "broker-1", "broker-2"] } } }"#,
    ),
    (
        "the controller parses booleans ignoring case and surrounding spaces",
        &["3.9", "4.4"],
        r#""controller": "kraft", "brokers": 2,
           "topics": { "t": { "assignment": [[0, 1]], "unclean.leader.election.enable": " True" } }"#,
        r#"{ "kill": "broker-1" }, { "run_until": { "fenced": "broker-1" } }, { "kill": "broker-0" },
           { "run_until": { "fenced": "broker-0" } }, { "restart": "broker-1" },
           { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } }"#,
    ),
    (
        "the controller of a combined node reads the dynamic settings of that node",
        &["3.9"],
        r#""controller": "kraft", "controllers": "combined", "brokers": 5,
           "topics": { "t": { "assignment": [[3, 4]] } }"#,
        r#"{ "set_broker": { "broker": "broker-0", "settings": { "unclean.leader.election.enable": true } } },
           { "kill": "broker-4" }, { "run_until": { "fenced": "broker-4" } }, { "kill": "broker-3" },
           { "run_until": { "fenced": "broker-3" } }, { "restart": "broker-4" },
           { "run_until": { "leader": { "of": "t-0", "is": "broker-4" } } }"#,
    ),
    (
        "followers of the quorum wait for their fetch time-out before an election",
        &["3.3", "4.4"],
        r#""controller": "kraft", "brokers": 1, "settings": { "controller.quorum.fetch.timeout.ms": 8000 }"#,
        r#"{ "kill": "controller" }, { "run_for": "7s" }, { "expect": { "not": { "controller": {} } } },
           { "run_until": { "controller": {}, "within": "10s" } }"#,
    ),
    (
        "the KRaft controller refuses to delete a topic if that is disabled",
        &["3.3", "4.4"],
        r#""controller": "kraft", "brokers": 1, "settings": { "delete.topic.enable": false }, "topics": { "t": {} }"#,
        r#"{ "delete_topic": { "topic": "t", "refused": "TOPIC_DELETION_DISABLED" } },
           { "expect": { "leader": { "of": "t-0" } } }"#,
    ),
    (
        "a topic without a partition count or replication factor gets the brokers' defaults",
        &["2.8", "4.4"],
        r#""brokers": 2, "settings": { "num.partitions": 3, "default.replication.factor": 2 }, "topics": { "t": {} }"#,
        r#"{ "create_topic": { "topic": "u", "partitions": 4 } }, { "run_for": "1s" },
           { "expect": [{ "isr": { "of": "t-2", "is": ["broker-0", "broker-1"] } },
                        { "isr": { "of": "u-3", "is": ["broker-0", "broker-1"] } }] }"#,
    ),
    (
        "with too few brokers for the replication factor there is no coordinator",
        &["0.11.0", "4.4"],
        r#""brokers": 1, "settings": { "offsets.topic.replication.factor": 3 }, "topics": { "t": {} },
           "clients": { "consumer-1": { "group.id": "g", "subscribe": "t" } }"#,
        r#"{ "run_for": "5s" }, { "expect": { "owns": { "by": "consumer-1", "count": 0 } } }"#,
    ),
    (
        "before 0.11 Kafka lowers the replication factor itself",
        &["0.10.2"],
        r#""brokers": 1, "settings": { "offsets.topic.replication.factor": 3 }, "topics": { "t": {} },
           "clients": { "consumer-1": { "group.id": "g", "subscribe": "t" } }"#,
        r#"{ "run_for": "5s" }, { "expect": { "owns": { "by": "consumer-1", "count": 1 } } }"#,
    ),
    (
        "a transaction log with one replica is below its default min ISR",
        &["2.8"],
        r#""brokers": 1,
           "settings": { "transaction.state.log.replication.factor": 1, "transaction.state.log.num.partitions": 1 },
           "clients": { "producer-1": { "transactional.id": "shop", "max.block.ms": 3000 } }"#,
        r#"{ "init": "producer-1" }, { "run_for": "4s" },
           { "expect": { "call_result": { "by": "producer-1", "call": "init", "error": "TimeoutException" } } }"#,
    ),
    (
        "controllers given as a count skip the ids of brokers",
        &["4.4"],
        r#""brokers": ["broker-101", "broker-103"]"#,
        r#"{ "run_for": "1s" },
           { "expect": { "quorum": { "voters": ["controller-102", "controller-104", "controller-105"] } } }"#,
    ),
    (
        "controllers do not take the id or the release of the brokers from `settings`",
        &["4.4"],
        r#""brokers": 1, "settings": { "broker.id": 0, "auto.include.jmx.reporter": false },
           "eras": { "brokers": "3.9" }, "features": { "metadata.version": "3.9" }"#,
        r#"{ "run_for": "1s" }, { "expect": { "controller": {} } }"#,
    ),
    (
        "controllers are restarted one by one",
        &["3.9", "4.4"],
        r#""controller": "kraft", "brokers": 1"#,
        r#"{ "shutdown": "controller-101" }, { "run_until": { "not": { "alive": "controller-101" } } },
           { "restart": "controller-101" }, { "run_for": "3s" },
           { "shutdown": "controller-102" }, { "run_until": { "not": { "alive": "controller-102" } } },
           { "restart": "controller-102" }, { "run_for": "3s" },
           { "shutdown": "controller-103" }, { "run_until": { "not": { "alive": "controller-103" } } },
           { "restart": "controller-103" }, { "run_for": "3s" }, { "expect": { "controller": {} } }"#,
    ),
    (
        "a broker whose controller has stopped waits five minutes for its controlled shutdown",
        &["4.1"],
        r#""brokers": 1, "controllers": 1"#,
        r#"{ "shutdown": "controller-101" }, { "run_until": { "not": { "alive": "controller-101" } } },
           { "shutdown": "broker-0" }, { "run_for": "299s" }, { "expect": { "alive": "broker-0" } },
           { "run_for": "2s" }, { "expect": { "not": { "alive": "broker-0" } } }"#,
    ),
];

#[test]
fn a_cluster_does_what_its_file_says() {
    let mut wrong = Vec::new();
    for (about, releases, cluster, steps) in AS_IN_KAFKA {
        let ready = ready(&file(releases, cluster, steps));
        for era in &ready.eras {
            let result = run(&ready, era, 0, false).unwrap_or_else(|_| panic!("{about}: aborted in {era}"));
            wrong.extend(result.unmet.map(|unmet| format!("{about}, in {era}: {unmet}")));
            wrong.extend(
                result.verdict.violates.iter().map(|name| format!("{about}, in {era}: violates {name}")),
            );
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_value_that_trial_chooses_or_ignores_gets_a_note() {
    const GROUP: &str =
        r#""topics": { "t": {} }, "clients": { "consumer-1": { "group.id": "g", "subscribe": "t" } }"#;
    const OWN_MIN_ISR: &str = r#""brokers": { "broker-0": { "min.insync.replicas": 2 } }"#;
    let group = |rest: &str| format!("{rest}, {GROUP}");
    let cases: &[(&[&str], &str, &[&str])] = &[
        (&["3.9", "4.4"], &group(r#""brokers": 3"#), &[]),
        (&["3.9", "4.4"], &group(r#""brokers": 1"#), &["lowers offsets.topic.replication.factor"]),
        (&["0.10.2"], &group(r#""brokers": 1"#), &[]),
        (&["4.4"], &group(r#""brokers": 1, "settings": { "offsets.topic.replication.factor": 1 }"#), &[]),
        (
            &["4.4"],
            &group(r#""brokers": 1, "settings": { "offsets.topic.replication.factor": 2 }"#),
            &["__consumer_offsets cannot be created"],
        ),
        (
            &["4.4"],
            &group(
                r#""brokers": { "broker-0": {}, "broker-1": { "offsets.topic.num.partitions": 1 }, "broker-2": {} }"#,
            ),
            &["is created with the settings of the first broker, broker-0"],
        ),
        (
            &["4.4"],
            r#""brokers": 1, "clients": { "producer-1": { "transactional.id": "shop" } }"#,
            &["lowers transaction.state.log.min.isr", "lowers transaction.state.log.replication.factor"],
        ),
        (
            &["3.9"],
            r#""brokers": 1, "controllers": 5, "features": { "kraft.version": 1 }"#,
            &["`controllers` has no effect", "`features` has no effect"],
        ),
        (&["3.9", "4.4"], r#""brokers": 1, "controllers": 5"#, &[]),
        (&["4.4"], r#""brokers": ["broker-102"]"#, &["controller-101, controller-103, controller-104"]),
        (&["3.9"], r#""brokers": ["broker-102"]"#, &[]),
        (
            &["4.4"],
            r#""brokers": 2, "controller_at": "broker-1""#,
            &["does not make broker-1 the controller"],
        ),
        (&["4.4"], r#""brokers": 2, "controller_at": "broker-1", "controllers": "combined""#, &[]),
        (
            &["4.4"],
            r#""brokers": { "broker-0": { "delete.topic.enable": false } }"#,
            &["delete.topic.enable of broker-0 has no effect"],
        ),
        (&["4.1"], OWN_MIN_ISR, &["min.insync.replicas=2 of broker-0 has no effect in 4.1"]),
        (&["4.0"], OWN_MIN_ISR, &[]),
        (
            &["4.4"],
            r#""brokers": 3, "topics": { "__transaction_state": { "assignment": [[0]] } }"#,
            &["lowers transaction.state.log.min.isr from its default of 2 to 1, the number of replicas"],
        ),
        (
            &["4.4"],
            r#""brokers": 3, "settings": { "transaction.state.log.min.isr": 2 },
               "topics": { "__transaction_state": { "assignment": [[0]] } }"#,
            &[],
        ),
        (
            &["4.4"],
            r#""brokers": 3, "settings": { "transaction.state.log.min.isr": 2 },
               "topics": { "__transaction_state": { "assignment": [[0]], "min.insync.replicas": 1 } }"#,
            &["transaction.state.log.min.isr has no effect on __transaction_state"],
        ),
        (&["4.1"], r#""brokers": 2, "settings": { "min.insync.replicas": 2 }"#, &[]),
        (
            &["3.9"],
            r#""brokers": 1,
               "settings": { "listener.name.internal.plain.sasl.jaas.config": "x", "super.users": "User:a" }"#,
            &["super.users has no effect: authorizer.class.name is not set"],
        ),
    ];
    for (releases, cluster, wanted) in cases {
        let notes = ready(&file(releases, cluster, WAIT)).notes();
        let agree =
            notes.len() == wanted.len() && notes.iter().zip(*wanted).all(|(note, part)| note.contains(part));
        assert!(agree, "{cluster} in {releases:?}: {notes:#?}");
    }
    let excluded = file(&["3.9", "4.0"], r#""brokers": 1"#, WAIT);
    let excluded =
        excluded.replace(r#""title""#, r#""impossible_since": { "4.0": "There is no ZooKeeper." }, "title""#);
    let notes = ready(&excluded).notes();
    assert!(matches!(&notes[..], [note] if note.contains("an expected result for 4.0")), "{notes:?}");
}

#[test]
fn an_impossible_cluster_is_rejected_with_the_reason() {
    let one = r#""brokers": 1"#;
    let step = |step: &str| format!("{step}, {WAIT}");
    for (cluster, steps, wanted) in [
        (
            r#""brokers": 2, "controllers": ["controller-5", "controller-1"]"#,
            WAIT,
            "controller-1 and broker-1",
        ),
        (
            r#""brokers": ["broker-101"], "controllers": ["controller-101"]"#,
            WAIT,
            "controller-101 and broker-101",
        ),
        (r#""brokers": 1, "topics": { "__cluster_metadata": {} }"#, WAIT, "reserved for the metadata log"),
        (
            r#""brokers": 1, "features": { "metadata.verison": "3.7" }"#,
            WAIT,
            "did you mean `metadata.version`?",
        ),
        (r#""brokers": 1, "features": { "kraft.verison": 1 }"#, WAIT, "did you mean `kraft.version`?"),
        (r#""brokers": 1, "settings": { "listener.name.a.colour": 1 }"#, WAIT, "Kafka has no broker setting"),
        (r#""brokers": 1, "settings": { "controller.quorum.election.timeout.ms": 0 }"#, WAIT, "at least 1"),
        (
            r#""brokers": 1, "settings": { "default.replication.factor": 3 }, "topics": { "t": {} }"#,
            WAIT,
            "from the broker setting `default.replication.factor`",
        ),
        (one, step(r#"{ "kill": "controller-1" }"#).as_str(), "the controllers are `controller-101`"),
        (
            one,
            step(r#"{ "fence": "controller-101" }"#).as_str(),
            "`controller-101` is the wrong kind of node here: expected a broker",
        ),
    ] {
        let problem = checked(&file(&["4.4"], cluster, steps), &[]).expect_err(cluster);
        let said = format!("{} {}", problem.what, problem.help.join(" "));
        assert!(said.contains(wanted), "{cluster}: {said}");
    }
}

#[test]
fn defaults_of_topics_can_be_given_on_the_command_line() {
    let cluster = r#""brokers": 1, "settings": { "num.partitions": 2 }, "topics": { "t": {} }"#;
    let text = file(&["4.4"], cluster, r#"{ "run_until": { "leader": { "of": "t-1" } } }"#);
    let more = checked(&text, &[("num.partitions", "5")]).expect("t-1 exists");
    assert_eq!(more.names.topics["t"], 5);
    let fewer = checked(&text, &[("num.partitions", "1")]).expect_err("t-1 is missing");
    assert_eq!(fewer.what, "there is no partition `t-1`");
}
