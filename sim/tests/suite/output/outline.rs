//! Tests the outline, which `trial run` prints by default: it is short, and it names or counts every election,
//! truncation and eviction that the nodes of the same run have reported.

use crate::size;
use crate::support::folder::Folder;
use regex::Regex;
use serde_json::Value;
use std::collections::BTreeMap;

/// The most lines of all output for a file of `trial new`.
const MOST_LINES: usize = 60;

const PARTITION_COUNTS: [usize; 3] = [1, 7, 200];

/// The story stores this many repeated lines, and leaves out further ones unless it is recorded with its messages.
const STORED_REPEATS: usize = 10_000;

/// The events that concern the topic `orders` and the group.
#[derive(Default, PartialEq, Eq, Debug)]
struct Counts {
    elections: usize,
    truncations: usize,
    evictions: usize,
}

fn story_of(folder: &Folder, zoom: &str) -> Vec<Value> {
    let json = folder.trial(&format!("run x.json --format json --zoom {zoom}")).out;
    let Value::Array(story) = serde_json::from_str::<Value>(&json).expect("JSON")["story"].take() else {
        panic!("the run has a story")
    };
    story
}

/// Counts the events in the notes of controllers, replicas, coordinators and consumers.
fn reported(folder: &Folder) -> Counts {
    let mut story = story_of(folder, "story");
    if story.len() >= STORED_REPEATS {
        story = story_of(folder, "messages");
    }
    let first_metadata =
        story.iter().find(|line| line["kind"] == "MetadataRefreshed" && line["node"] == "producer-1");
    let mut leaders = BTreeMap::new();
    for change in
        first_metadata.expect("the producer asks for metadata")["values"]["changes"].as_array().unwrap()
    {
        leaders.insert(change[0].as_str().unwrap(), change[1].as_i64());
    }
    let mut counts = Counts::default();
    for line in &story {
        let values = &line["values"];
        match line["kind"].as_str().unwrap_or_default() {
            "PartitionChanged" | "LeaderAndIsrWritten" => {
                let Some(known) = leaders.get_mut(values["partition"].as_str().unwrap()) else { continue };
                let leader = values["leader"].as_i64().filter(|leader| *leader >= 0);
                counts.elections += usize::from(leader.is_some() && leader != *known);
                *known = leader;
            }
            "Truncated" if leaders.contains_key(line["partition"].as_str().unwrap()) => {
                counts.truncations += usize::from(values["to"].as_i64() < values["from"].as_i64());
            }
            "MemberRemoved" | "RevocationTimedOut" | "PollTimedOut" => counts.evictions += 1,
            _ => {}
        }
    }
    counts
}

/// Returns the entries of a printed outline, each on one line.
fn entries(text: &str) -> Vec<String> {
    let mut entries: Vec<String> = Vec::new();
    for line in text.lines() {
        match entries.last_mut() {
            Some(entry) if line.starts_with("           ") => *entry += &format!(" {}", line.trim()),
            _ => entries.push(line.to_owned()),
        }
    }
    entries
}

/// Counts the events as a reader of the outline would.
fn told(text: &str) -> Counts {
    let times = Regex::new(r"(\d+) (?:times|replicas in all)").unwrap();
    let counted = Regex::new(r"(\d+) partitions of orders").unwrap();
    let numbers = |pattern: &Regex, entry: &str| -> usize {
        pattern.captures_iter(entry).map(|found| found[1].parse::<usize>().unwrap()).sum()
    };
    // A line says how often its event has happened only if that is more often than once for each of its subjects.
    let occurrences = |entry: &str, subjects: usize| numbers(&times, entry).max(subjects);
    let partitions =
        |entry: &str| occurrences(entry, entry.matches("orders-").count() + numbers(&counted, entry));
    let mut counts = Counts::default();
    for entry in entries(text) {
        if entry.contains("  elects ") && entry.contains("orders") {
            counts.elections += partitions(&entry);
        } else if entry.contains("  TRUNCATE") {
            counts.truncations += partitions(&entry);
        } else if entry.contains("is REMOVED from group") || entry.contains("LEAVES group") {
            counts.evictions += occurrences(&entry, entry.matches("consumer-").count());
        }
    }
    counts
}

fn check_incident(incident: &str, control_plane: &str, partitions: usize) -> Counts {
    let folder = Folder::with(&[]);
    let release = if control_plane == "zookeeper" { "3.9" } else { "4.4" };
    let racks = if incident == "rack-failure" { "--racks 3" } else { "" };
    let rate = if size::is_full() { "" } else { "--rate 10" };
    let options = format!(
        "--incident {incident} --control-plane {control_plane} --era {release} --partitions {partitions} {racks} {rate}"
    );
    folder.trial(&format!("new x {options}")).says(0, &[]);
    let ran = folder.trial("run x.json");
    ran.says(0, &["verdict:"]);
    let text = format!("{}{}", ran.out, ran.errors);
    assert!(text.lines().count() <= MOST_LINES, "{options}\n{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 120), "{options}\n{text}");
    let counts = reported(&folder);
    assert_eq!(told(&ran.out), counts, "{options}\n{text}");
    counts
}

/// Checks an incident with ZooKeeper and with KRaft, and returns the events of all these runs. A quick test takes one
/// number of partitions for each of them, starting with that at `first`.
fn check(incident: &str, first: usize) -> Counts {
    let mut total = Counts::default();
    for (index, control_plane) in ["zookeeper", "kraft"].into_iter().enumerate() {
        let sizes = PARTITION_COUNTS.into_iter().cycle().skip(first + index).take(PARTITION_COUNTS.len());
        for partitions in size::sample(sizes, PARTITION_COUNTS.len()) {
            let counts = check_incident(incident, control_plane, partitions);
            total.elections += counts.elections;
            total.truncations += counts.truncations;
            total.evictions += counts.evictions;
        }
    }
    total
}

#[test]
fn a_killed_broker() {
    assert!(check("broker-killed", 1).elections > 0);
}

#[test]
fn a_killed_controller() {
    check("controller-killed", 2);
}

#[test]
fn a_rolling_restart() {
    assert!(check("rolling-restart", 0).elections > 0);
}

#[test]
fn a_power_failure() {
    assert!(check("power-failure", 0).elections > 0);
}

#[test]
fn a_network_cut() {
    assert!(check("network-cut", 1).truncations > 0);
}

#[test]
fn a_frozen_broker() {
    assert!(check("broker-frozen", 0).elections > 0);
}

#[test]
fn a_slow_consumer() {
    check("slow-consumer", 0);
}

#[test]
fn a_killed_consumer() {
    assert!(check("consumer-killed", 0).evictions > 0);
}

#[test]
fn a_rack_failure() {
    assert!(check("rack-failure", 0).elections > 0);
}

#[test]
fn the_central_stories_are_short_and_begin_with_their_title() {
    let stories = [
        ("election/unclean", "The only in-sync replica dies", "an UNCLEAN election"),
        (
            "truncation/high-watermark",
            "Two leaders fail in a row",
            "TRUNCATES orders-0, dropping m2, already ACKNOWLEDGED",
        ),
        ("groups/cooperative-livelock", "Two consumers exceed", "LEAVES group billing"),
    ];
    for (name, title, point) in stories {
        let ran = Folder::with(&[]).trial(&format!("run {name}"));
        ran.says(0, &[point]);
        assert!(ran.out.starts_with(title), "{}", ran.out);
        assert!(ran.out.lines().last().unwrap().contains("--zoom story"), "{}", ran.out);
        assert!(ran.out.lines().count() + ran.errors.lines().count() <= 70, "{}", ran.out);
    }
}

/// Returns a folder with a file that has the group `g`, whose offsets have one replica or three.
fn with_group(offset_replicas: usize, steps: &str) -> Folder {
    let file = format!(
        r#"{{ "format": 3, "title": "t", "verdicts": {{ "4.4": "holds" }},
            "cluster": {{ "brokers": 3, "settings": {{ "offsets.topic.replication.factor": {offset_replicas} }},
                "topics": {{ "orders": {{ "partitions": 6, "replication-factor": 3 }} }},
                "clients": {{ "consumer-1": {{ "group.id": "g", "subscribe": "orders" }} }} }},
            "steps": [{{ "workload": {{ "to": "orders", "every": "500ms", "for": "20s" }} }}, {{ "run_for": "10s" }},
                {steps}, {{ "run_for": "15s" }}] }}"#
    );
    Folder::with(&[("x.json", &file)])
}

#[test]
fn an_internal_topic_appears_only_where_it_affects_a_client() {
    let kill = r#"{ "kill": "coordinator of g" }"#;
    let replicated = with_group(3, kill).trial("run x.json");
    replicated.says(0, &["becomes the coordinator of group g"]);
    for entry in entries(&replicated.out).iter().filter(|entry| entry.contains("__consumer_offsets")) {
        assert!(entry.contains("waits for the group coordinator"), "{}", replicated.out);
    }
    let alone = with_group(1, kill).trial("run x.json");
    let without_leader: Vec<String> = entries(&alone.out)
        .into_iter()
        .filter(|entry| entry.contains("  leaves ") && entry.contains("WITHOUT A LEADER"))
        .collect();
    assert_eq!(without_leader.len(), 1, "{}", alone.out);
    assert!(without_leader[0].ends_with("leaves __consumer_offsets-3 WITHOUT A LEADER"), "{}", alone.out);
}

#[test]
fn the_story_folds_no_election_into_a_line_about_another_topic() {
    let folder = with_group(3, r#"{ "kill": "broker-0" }"#);
    let story = folder.trial("run x.json --zoom story").out;
    for partition in 0..6 {
        let change = Regex::new(&format!(r"controller-\d+ +orders-{partition}: leader")).unwrap();
        assert!(change.is_match(&story), "orders-{partition}\n{story}");
    }
}

#[test]
fn a_fault_of_several_nodes_has_one_line() {
    let folder = with_group(3, r#"{ "pause": ["broker-0", "broker-2"] }"#);
    folder.trial("run x.json").says(0, &["── pause broker-0 (also broker-2)"]);
    let json: Value =
        serde_json::from_str(&folder.trial("run x.json --format json --zoom outline").out).unwrap();
    let mut steps = json["outline"].as_array().unwrap().iter().filter(|line| line["kind"] == "step");
    assert_eq!(steps.next_back().unwrap()["text"], "pause broker-0 (also broker-2)");
}

#[test]
fn the_table_of_releases_shows_the_figure_that_differs() {
    let out = Folder::with(&[]).trial("run quorum/single-node-restart").out;
    let wait = |release: &str| {
        let row = out.lines().find(|line| line.starts_with(release)).expect("a row for the release");
        row.split_once("longest wait ").expect("the figure").1.split("  ").next().unwrap().to_owned()
    };
    assert!(wait("4.0.2").ends_with(" s") && wait("4.1.2").ends_with(" ms"), "{out}");
}

#[test]
fn a_consumer_that_works_through_an_aborted_transaction_has_a_line() {
    let outline = |end: &str| {
        let file = format!(
            r#"{{ "format": 3, "title": "t", "verdicts": {{ "4.4": "holds" }},
                "cluster": {{ "brokers": 3, "topics": {{ "orders": {{}} }},
                    "clients": {{ "producer-1": {{ "transactional.id": "a" }},
                        "consumer-1": {{ "isolation.level": "read_committed" }} }} }},
                "steps": [{{ "init": "producer-1" }}, {{ "run_for": "2s" }}, {{ "begin": "producer-1" }}, {{ "workload": {{ "to": "orders-0", "every": "20ms", "count": 60 }} }},
                    {{ "run_for": "3s" }}, {{ "{end}": "producer-1" }}, {{ "run_for": "1s" }},
                    {{ "consume": {{ "by": "consumer-1", "from": "orders-0", "start": "earliest" }} }}, {{ "run_for": "2s" }}] }}"#
        );
        let ran = Folder::with(&[("x.json", &file)]).trial("run x.json");
        ran.says(0, &[]);
        entries(&ran.out).join("\n")
    };
    assert!(outline("abort").contains("fetches and discards 60 records of aborted transactions"));
    assert!(!outline("commit").contains("aborted transaction"));
}

/// Returns the line of the first election after `steps`, for a partition whose only replica is on broker-0.
fn election_after(controller: &str, steps: &str) -> String {
    let file = format!(
        r#"{{ "format": 3, "title": "t", "allow_no_effect": true, "verdicts": {{ "3.9": "holds" }},
            "cluster": {{ "brokers": 3, "controller": "{controller}", "controller_at": "broker-2",
                "topics": {{ "t": {{ "assignment": [[0]], "unclean.leader.election.enable": true }} }} }},
            "steps": [{{ "produce": {{ "to": "t-0", "value": "m1" }} }}, {{ "run_for": "1s" }}, {steps}, {{ "run_for": "30s" }}] }}"#
    );
    let ran = Folder::with(&[("x.json", &file)]).trial("run x.json");
    let election = entries(&ran.out).into_iter().find(|entry| entry.contains("  elects "));
    election.unwrap_or_else(|| panic!("{}{}", ran.out, ran.errors))
}

#[test]
fn the_election_of_an_added_replica_is_unclean_only_if_it_has_not_caught_up() {
    let too_early = r#"{ "hold": { "api": "Fetch", "from": "broker-1", "to": "broker-0" } },
        { "reassign": { "t-0": [0, 1] } }, { "run_for": "1s" }, { "kill": "broker-0" }"#;
    for controller in ["zookeeper", "kraft"] {
        assert!(election_after(controller, too_early).contains("UNCLEAN"));
        let moved = election_after(controller, r#"{ "reassign": { "t-0": [1] } }"#);
        assert!(moved.ends_with("elects broker-1 for t-0, in place of broker-0"), "{moved}");
    }
}
