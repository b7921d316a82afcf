//! Compares the group coordinator of Kafka 4.0 and later with what real brokers and assignors did.

use crate::kafka::log_support::{text, vector};
use bytes::Bytes;
use kafka::config::ServerAssignor;
use kafka::era::Era;
use kafka::group::consumer_group::Partitions;
use kafka::group::consumer_group::records::Record;
use kafka::group::server_assignor::{Subscriber, assign};
use kafka::ids::TopicId;
use serde_json::Value;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;

const CASE: &str = "groups/4.4.0/commit-epochs.json";

pub fn compare(files: &[PathBuf]) -> (Option<i32>, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_trial")).arg("compare").args(files).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

pub fn compare_changed(case: &str, from: &str, to: &str) -> (Option<i32>, String) {
    let (folder, case) = (tempfile::tempdir().unwrap(), text(case));
    assert!(case.contains(from), "{from}");
    std::fs::write(folder.path().join("changed.json"), case.replacen(from, to, 1)).unwrap();
    compare(&[folder.path().join("changed.json")])
}

#[test]
fn every_recorded_case_is_equal() {
    let (code, said) = compare(&crate::json_files::below(&vector("groups")));
    assert!(code == Some(0) && said.contains("52 recordings, 52 equal"), "{said}");
}

#[test]
fn another_answer_or_record_is_a_difference() {
    for (from, to, verb) in
        [("STALE_MEMBER_EPOCH", "NONE", "answers"), ("\"previous\":", "\"previous\":7", "writes")]
    {
        let (code, said) = compare_changed(CASE, from, to);
        assert!(code == Some(1) && said.contains(&format!("Trial {verb}")), "{said}");
    }
}

#[test]
fn an_invalid_case_is_refused() {
    for (from, to, message) in [
        ("\"4.4.0\"", "\"3.9.1\"", "needs Kafka 4.0"),
        ("\"do\":\"describe\"", "\"do\":\"dance\"", "dance"),
        ("\"topicIds\":{\"a\"", "\"topicIds\":{\"z\"", "no entry a"),
    ] {
        let (code, said) = compare_changed(CASE, from, to);
        assert!(code == Some(2) && said.contains(message), "{said}");
    }
}

#[test]
fn records_are_written_byte_for_byte() {
    let hex = |text: &str| {
        Bytes::from_iter(
            (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()),
        )
    };
    for release in ["4.0.2", "4.1.2", "4.2.2", "4.3.2", "4.4.0"] {
        let (era, mut count) = (Era::parse(release).unwrap(), 0);
        for line in text(&format!("groups/{release}/record-bytes.jsonl")).lines() {
            let real: Value = serde_json::from_str(line).unwrap();
            let (key, value) = (hex(real["key"].as_str().unwrap()), real["value"].as_str().map(hex));
            if let Some((group, record)) = Record::read(&key, value.as_ref()).unwrap() {
                assert_eq!(record.write(&group, &era.rules), (key, value), "{release}: {line}");
                count += 1;
            }
        }
        assert!(count > 15, "{release}");
    }
}

#[test]
fn the_assignors_give_the_targets_of_kafka() {
    let partitions = |set: &Value| -> Partitions {
        let topics = set.as_object().into_iter().flatten();
        let numbers = |numbers: &Value| {
            Vec::from_iter(numbers.as_array().unwrap().iter().map(|it| it.as_i64().unwrap() as i32))
        };
        topics
            .flat_map(|(id, all)| {
                numbers(all).into_iter().map(|number| (TopicId::parse(id).unwrap(), number))
            })
            .collect()
    };
    let quota = Era::parse("4.3").unwrap().rules.uniform_quota;
    for (name, assignor) in [("range", ServerAssignor::Range), ("uniform", ServerAssignor::Uniform)] {
        let lines = text(&format!("group-assignors/{name}.jsonl.gz"));
        let cases = Vec::from_iter(lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
        let exact = Vec::from_iter(cases.iter().filter(|case| case["order"] == "exact"));
        assert!(exact.len() > 20, "{name}");
        for case in exact {
            let topic = |id: &Value| {
                let id = id.as_str().unwrap();
                (TopicId::parse(id).unwrap(), case["topics"][id].as_i64().unwrap() as i32)
            };
            let members =
                Vec::from_iter(case["members"].as_array().unwrap().iter().map(|member| Subscriber {
                    id: member["id"].as_str().unwrap(),
                    instance: member["instance"].as_str(),
                    topics: member["topics"].as_array().unwrap().iter().map(topic).collect(),
                    target: Arc::new(partitions(&member["current"])),
                }));
            let real =
                Vec::from_iter(members.iter().map(|member| partitions(&case["assignment"][member.id])));
            assert_eq!(
                assign(assignor, &members, case["homogeneous"] == true, quota),
                real,
                "{}",
                case["id"]
            );
        }
    }
}

/// Each plan has a legal run that resembles a violation of a group's property. Its title says which.
#[test]
fn no_checker_reports_a_legal_run_of_a_group() {
    let folder = crate::pages::root().join("sim/tests/suite/kafka/group_false_alarms");
    let files = crate::json_files::with_extension(&folder, "json");
    assert!(!files.is_empty());
    for file in files {
        let ready = trial::internal::parse::read(&file, None, &[]).expect("the plan is valid");
        let seed = ready.scenario().seed.unwrap_or(0);
        let result = simulator::runner::run(&ready, &ready.eras[0], seed, false);
        let violated = result.unwrap_or_else(|_| panic!("the run is aborted")).verdict.violates;
        assert!(violated.is_empty(), "{}: {violated:?}", file.display());
    }
}
