//! Tests of `simulator::trials::base_cluster`.

use kafka::era::Era;
use simulator::language::check::given::Given;
use simulator::language::grammar::words::{Setting, Table};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::trials::base_cluster::{BaseCluster, Own};
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;
use trial::internal::parse::parse;

fn given(settings: &[(&str, &str)]) -> Vec<Given> {
    settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn question(era: &str, profile: Profile, base: BaseCluster) -> Result<Question, Problem> {
    Question::read(era, &[], profile.name(), &[])?.on(base)
}

#[test]
fn user_settings_apply_to_every_plan_and_override_conflicting_ones() {
    let set = given(&[
        ("min.insync.replicas", "2"),
        ("acks", "all"),
        ("request.timeout.ms", "30000"),
        ("u.retention.ms", "1000"),
    ]);
    for profile in Profile::ALL.into_iter().filter(|profile| !profile.needs_own_workload()) {
        let question = question("3.9", profile, BaseCluster { cluster: None, set: set.clone() }).unwrap();
        for seed in 0..25 {
            let cluster = question.plan(seed).0.scenario.cluster;
            let is = |settings: &Table<Setting>, name: &str, value: &str| {
                settings.get(name).is_some_and(|Setting(own)| own == value)
            };
            assert!(cluster.topics.0.iter().all(|(_, spec)| is(&spec.settings, "min.insync.replicas", "2")));
            let mut producers = cluster.clients.0.iter().filter(|(name, _)| name.starts_with("producer-"));
            assert!(producers.all(|(_, spec)| is(&spec.settings, "acks", "all")), "{profile} {seed}");
            let other = cluster.topics.get("u");
            assert!(other.is_none_or(|spec| is(&spec.settings, "retention.ms", "1000")));
        }
    }
}

#[test]
fn plans_use_the_cluster_of_a_file() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("my cluster.json").display().to_string();
    let text = r#"{
          "title": "Mine",
          "cluster": {
            "brokers": 4, "settings": { "replica.lag.time.max.ms": 30000 },
            "topics": {
              "orders": { "partitions": 12, "replication-factor": 3, "min.insync.replicas": 2 },
              "log": { "partitions": 2, "replication-factor": 1 },
              "table": { "cleanup.policy": "compact" }
            },
            "clients": {
              "producer-1": { "acks": "all", "delivery.timeout.ms": 30000 },
              "consumer-3": { "group.id": "billing", "subscribe": "orders", "metadata.max.age.ms": 10000 }
            }
          },
          "steps": [{ "kill": "broker-0" }, { "run_for": "1s" }],
          "verdicts": { "3.9": "holds" }
        }"#;
    std::fs::write(&file, text).unwrap();
    let own = Own::of(
        parse(Source::of(&file, text)).unwrap(),
        &file,
        &Era::parse("3.9").unwrap(),
        Profile::default(),
    )
    .unwrap();
    let base = || BaseCluster { cluster: Some(own.clone()), set: Vec::new() };
    assert!(question("3.9", Profile::Quorum, base()).is_err(), "it has ZooKeeper");
    for profile in Profile::ALL
        .into_iter()
        .filter(|profile| *profile != Profile::Quorum && !profile.needs_own_workload())
    {
        let question = question("3.9", profile, base()).unwrap();
        for seed in 0..25 {
            let (generated, _) = question.plan(seed);
            let cluster = &generated.scenario.cluster;
            assert_eq!(cluster.topics.get("orders").unwrap().assignment.as_ref().unwrap().len(), 12);
            assert_eq!(cluster.clients.get("producer-1"), own.cluster.clients.get("producer-1"));
            assert!(cluster.clients.get("consumer-1").is_some(), "one consumer reads all partitions");
            // The printed replay line must generate the same scenario again. This must work even if the name of the
            // cluster file contains a space.
            let line = question.line(seed, &generated).to_string();
            let asked = trial::internal::line_reading::read(&[line]).unwrap();
            assert_eq!(asked.question.plan(seed).0.scenario, generated.scenario);
        }
    }
    let question =
        question("3.9", Profile::Elections, BaseCluster { cluster: Some(own), set: Vec::new() }).unwrap();
    assert!(!question.trial(1).fails_by.contains(&simulator::trials::trial::NEVER_ENDS));
}

#[test]
fn plans_are_generated_if_a_file_has_taken_the_names_of_all_group_members() {
    let text = r#"{
          "title": "No subscription", "steps": [], "verdicts": { "3.9": "holds" },
          "cluster": { "brokers": 3, "topics": { "orders": {} }, "clients": { "consumer-3": { "group.id": "g" } } }
        }"#;
    let (parsed, era) = (parse(Source::of("x.json", text)).unwrap(), Era::parse("3.9").unwrap());
    let cluster = Some(Own::of(parsed, "x.json", &era, Profile::Groups).unwrap());
    let question = question("3.9", Profile::Groups, BaseCluster { cluster, set: Vec::new() }).unwrap();
    let has_no_member = |seed: &u64| simulator::trials::plan::generate(&question, *seed).1.members.is_empty();
    let seeds: Vec<u64> = (1..=20).filter(has_no_member).collect();
    assert!(!seeds.is_empty());
    seeds.into_iter().for_each(|seed| drop(question.plan(seed)));
}

#[test]
fn invalid_settings_are_rejected_before_the_search() {
    let refused = |settings: &[(&str, &str)]| {
        let asked = question("3.9", Profile::Elections, BaseCluster { cluster: None, set: given(settings) });
        asked.unwrap_err().to_string()
    };
    assert!(refused(&[("min.insync.replica", "2")]).contains("did you mean `min.insync.replicas`?"));
    assert!(refused(&[("acks", "some")]).contains("`some` is not a valid value"));
    assert!(
        refused(&[("orders.retention.ms", "1000")]).contains("`orders` is not a broker, client or topic")
    );
    assert!(
        refused(&[("delivery.timeout.ms", "1"), ("request.timeout.ms", "1000")])
            .contains("delivery.timeout.ms")
    );
}
