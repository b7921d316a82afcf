//! The templates of `trial new`: a cluster and a common incident.
//!
//! A template has no verdicts. The generated scenario is run, and its actual results are written into the file as the
//! expected ones.

use super::description::Description;
use super::network::{ALL_BROKERS, BOOTSTRAP, DNS_DELAY};
use super::options::{ControlPlane, Template};
use crate::input::parse::parse;
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::language::grammar::file::{Batches, Scenario, Verdict};
use simulator::language::grammar::step::Workload;
use simulator::language::grammar::words::{Destination, Span, Table};
use simulator::language::grammar::write::write;
use simulator::language::limits::FILE_BYTES;
use simulator::language::syntax::json::from_value;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::own_applications::longest;
use simulator::runner::run;
use simulator::runner::validation::validate;

/// The beginning of a line in the `about` of a file that holds a note of `trial new`. `trial report` repeats it.
pub const NOTE: &str = "Note: ";
/// The beginning of a line in the `about` of a file that holds a risk. `trial report` lists it among its own.
pub const RISK: &str = "Risk: ";

/// The room that is left in a scenario file for its verdicts.
const VERDICT_BYTES: u64 = 2_000;

/// Returns the text of a new scenario file, and the notes that a run of it prints. Its verdicts are the results of
/// running it.
///
/// # Errors
/// If the scenario cannot be run.
pub fn text(
    incident: Template,
    description: &Description,
    schema: &str,
) -> Result<(String, Vec<String>), Problem> {
    let mut value = match incident {
        Template::BrokerKilled if !description.is_given => leader_killed(description.racks.len()),
        _ => with_traffic(incident, description)?,
    };
    value["$schema"] = schema.into();
    let notes = description.notes.iter().map(|note| format!("{NOTE}{note}"));
    let about: Vec<String> =
        notes.chain(description.risks.iter().map(|risk| format!("{RISK}{risk}"))).collect();
    if !about.is_empty() && description.is_given {
        value["about"] = about.into();
    }
    let verdicts = description.eras.iter().map(|era| (era.to_string(), json!("holds")));
    value["verdicts"] = verdicts.collect::<serde_json::Map<_, _>>().into();
    let source = Source::of("the new scenario", &value.to_string());
    let in_users_terms = |problem| description.in_users_terms(problem);
    let ready = parse(source).and_then(|parsed| validate(parsed, None, &[])).map_err(in_users_terms)?;
    if write(ready.scenario()).len() as u64 > FILE_BYTES - VERDICT_BYTES {
        return Err(Problem::new(format!("these topics do not fit a scenario file of {FILE_BYTES} bytes"))
            .help("describe only the topics that matter to you"));
    }
    let mut scenario = Scenario::clone(ready.scenario());
    let mut verdicts = Vec::new();
    for era in &ready.eras {
        let result = run(&ready, era, 0, false).map_err(|aborted| in_users_terms(aborted.into()))?;
        if let Some(unmet) = &result.unmet {
            return Err(Problem::new(format!(
                "the simulation of this cluster with Kafka {era} does not reach the end of the incident: {}",
                unmet.what
            ))
            .help(
                "choose another --incident, or if the traffic ended early, lower --rate or --record-size",
            ));
        }
        let line = era.release.line();
        let is_last_of_line = Era::parse(&line).is_ok_and(|last| last.release == era.release);
        verdicts.push((if is_last_of_line { line } else { era.to_string() }, counted(result.verdict)));
    }
    scenario.verdicts = Table(verdicts);
    scenario.schema = Some(schema.to_owned());
    Ok((write(&scenario), ready.notes()))
}

/// Replaces an exact count of lost record batches in a verdict (such as "19 batches") with just "batches". The count
/// depends on timing, so a new scenario file should expect only that some batches are lost.
fn counted(verdict: Verdict) -> Verdict {
    let some = |name: String| if Batches::parse(&name).is_some() { "batches".to_owned() } else { name };
    Verdict { loses: verdict.loses.into_iter().map(some).collect(), ..verdict }
}

/// Returns the scenario template in which one record is produced and the partition's leader then fails.
fn leader_killed(brokers: usize) -> Value {
    json!({
        "title": "An acknowledged record survives the failure of its leader",
        "lesson": "Describe the lesson of this scenario in one sentence.",
        "about": ["Describe the set-up of this scenario in a few lines."],
        "read": ["KIP-101"],
        "cluster": {
            "controller_at": "broker-2",
            "brokers": brokers,
            "settings": { "auto.leader.rebalance.enable": false },
            "topics": { "orders": { "assignment": [[0, 1, 2]], "min.insync.replicas": 2 } }
        },
        "steps": [
            { "produce": { "to": "orders-0", "value": "m1", "acks": "all" } },
            { "run_until": { "acked": "m1" } },
            { "say": "m1 is on all three replicas. Next, the leader is killed." },
            { "ask": "Ask the reader a question here, for example: is m1 lost?" },
            { "kill": "leader of orders-0" },
            { "run_until": { "leader": { "of": "orders-0", "is": "broker-1" } } },
            { "expect": { "replica": { "at": "broker-1", "of": "orders-0", "log": ["m1@0"] } } },
            { "answer": "No. The new leader was in the ISR, so it has every acknowledged record." },
            { "restart": "broker-0" },
            { "run_until": { "isr": { "of": "orders-0", "is": ["broker-0", "broker-1", "broker-2"] } } }
        ],
        "expect_notes": ["BecameLeader"]
    })
}

/// Returns the `trial new` scenario for an incident, such as a killed controller. Records are produced at a steady rate
/// during the incident.
fn with_traffic(incident: Template, description: &Description) -> Result<Value, Problem> {
    let mut cluster = description.cluster.clone();
    // Unless the user has chosen, a controller that is killed is also a broker, as it is in a ZooKeeper cluster.
    if incident == Template::ControllerKilled && description.control_plane.is_none() {
        cluster["controllers"] = json!("combined");
    }
    prepare_network(&mut cluster, incident);
    let (title, incident) = steps_of(incident, description)?;
    let keys = description.is_given.then(|| random_keys("producer-1"));
    let start = [json!({ "workload": workload(description) }), json!({ "run_for": "10s" })];
    let end = [json!({ "stop_workload": "producer-1" }), json!({ "run_for": "10s" })];
    let Value::Array(incident) = incident else { unreachable!("the steps of a template are a JSON array") };
    let steps: Vec<Value> = keys.into_iter().chain(start).chain(incident).chain(end).collect();
    Ok(json!({ "title": title, "cluster": cluster, "steps": steps }))
}

/// Gives a cluster the network that an incident is about.
fn prepare_network(cluster: &mut Value, incident: Template) {
    match incident {
        Template::KubernetesRoll => cluster["network"]["dns"]["delay"] = json!(DNS_DELAY),
        Template::ClusterReplaced => {
            cluster["advertise"]["clients"] = json!("address");
            for client in ["/clients/producer-1", "/consumers"] {
                if let Some(settings) = cluster.pointer_mut(client).and_then(Value::as_object_mut) {
                    settings.entry(BOOTSTRAP).or_insert(json!(ALL_BROKERS));
                }
            }
        }
        _ => {}
    }
}

/// Returns the step that gives a producer's records random keys. Without keys, the producer stays on one partition for
/// seconds, and an incident often misses it.
pub fn random_keys(producer: &str) -> Value {
    json!({ "records": { "by": producer, "keys": { "count": 100_000 } } })
}

/// Returns traffic that lasts for an hour, or as long as the limits of a step allow. A later step stops it.
fn workload(description: &Description) -> Workload {
    let (rate, size) = description.traffic;
    let every = Span(Micros(1_000_000 / rate));
    let to: Vec<_> =
        description.busy_topics.iter().map(|name| Destination(TopicPartition::any_of(name))).collect();
    let workload = json!({ "by": "producer-1", "to": to, "every": every, "size": size });
    let workload: Workload = from_value(&workload).expect("the template is a valid workload");
    let seconds = (longest(&workload, 1).0 / 1_000_000).clamp(1, 3600);
    Workload { during: Some(Span(Micros(seconds * 1_000_000))), ..workload }
}

/// Returns the title and the steps of an incident.
fn steps_of(incident: Template, description: &Description) -> Result<(&'static str, Value), Problem> {
    let all: Vec<String> = (0..description.racks.len()).map(|id| format!("broker-{id}")).collect();
    let (first, others) = all.split_first().expect("a cluster has at least one broker");
    let outage = |verb: &str, nodes: Value, down_for: &str| json!([{ verb: nodes }, { "run_for": down_for }, { "restart": nodes }, { "run_for": "20s" }]);
    Ok(match incident {
        Template::BrokerKilled => {
            ("A broker is killed while records are produced", outage("kill", json!(first), "30s"))
        }
        Template::ControllerKilled => (
            "The controller is killed while records are produced",
            match description.control_plane {
                Some(ControlPlane::Kraft) => json!([{ "kill": "controller" }, { "run_for": "30s" }]),
                _ => {
                    // The first broker that can be the controller is the controller at the start.
                    let first = description.cluster["combined_brokers"][0].as_str().unwrap_or(first);
                    json!([{ "kill": "controller" }, { "run_for": "30s" }, { "restart": first }, { "run_for": "20s" }])
                }
            },
        ),
        Template::RollingRestart if !description.runs_on_kubernetes => (
            "A rolling restart while records are produced",
            json!([{ "rolling_restart": { "of": "brokers" } }]),
        ),
        Template::KubernetesRoll | Template::ClusterReplaced
            if description.control_plane == Some(ControlPlane::Combined)
                && description.cluster["advertise"]["controllers"] == "address" =>
        {
            return Err(Problem::new(
                "the voters have fixed IP addresses, so the quorum ends when they get new ones",
            )
            .help("write their names in controller.quorum.voters, or choose --incident rolling-restart"));
        }
        Template::RollingRestart | Template::KubernetesRoll => (
            "A rolling restart of pods, which return with new addresses and become ready late",
            json!([
                { "rolling_restart": { "of": "brokers", "address": "new", "ready_after": "15s" } },
                { "run_for": "150s" }
            ]),
        ),
        Template::ClusterReplaced => {
            let restarts = all.iter().map(|node| json!({ "restart": { "node": node, "address": "new" } }));
            let down = [json!({ "kill": all }), json!({ "run_for": "30s" })];
            // From Kafka 4.0 on, a client bootstraps again after five minutes without metadata.
            let steps = down.into_iter().chain(restarts).chain([json!({ "run_for": "6m" })]);
            ("All brokers are replaced, and advertise new addresses", steps.collect())
        }
        Template::WrongListener if description.cluster["advertise"]["clients"] == "localhost" => {
            ("The brokers advertise localhost to their clients", json!([{ "run_for": "150s" }]))
        }
        Template::WrongListener => {
            let changes = all.iter().map(
                |node| json!({ "advertise": { "node": node, "listener": "clients", "as": "localhost" } }),
            );
            let roll = [json!({ "rolling_restart": { "of": "brokers" } }), json!({ "run_for": "150s" })];
            (
                "A rolling restart makes the brokers advertise localhost to their clients",
                changes.chain(roll).collect(),
            )
        }
        Template::PowerFailure => ("All brokers lose power at once", outage("power_off", json!(all), "30s")),
        Template::RackFailure => {
            let rack = description.racks.iter().flatten().next().ok_or_else(|| {
                Problem::new("no broker has a rack")
                    .help("add --racks, or give each broker's --server-properties")
            })?;
            ("A rack loses power", outage("power_off", json!(format!("rack {rack}")), "1m"))
        }
        Template::NetworkCut
            if others.is_empty() && description.control_plane == Some(ControlPlane::Combined) =>
        {
            return Err(
                Problem::new("a cluster of one node has no link to cut").help("choose another --incident")
            );
        }
        Template::NetworkCut => {
            let rest: Vec<&str> = others.iter().map(String::as_str).chain(["zookeeper"]).collect();
            // TCP is not told of the heal, so a connection can wait longer than the cut has lasted.
            let link = json!({ "from": first, "to": rest });
            (
                "A broker is disconnected from the other brokers, but not from its clients",
                json!([{ "cut": link }, { "run_for": "40s" }, { "heal": link }, { "run_for": "1m" }]),
            )
        }
        Template::BrokerFrozen => (
            "A broker pauses for 30 seconds",
            json!([{ "pause": first }, { "run_for": "30s" }, { "resume": first }, { "run_for": "20s" }]),
        ),
        Template::SlowConsumer => (
            "A consumer takes longer than max.poll.interval.ms to process its records",
            json!([
                { "process": { "by": "consumer-1", "each": "5s" } },
                { "run_for": "2m" },
                { "process": { "by": "consumer-1", "each": "1ms" } },
                { "run_for": "1m" }
            ]),
        ),
        Template::ConsumerKilled => (
            "A consumer is killed, and another group member takes over its partitions",
            json!([{ "kill": "consumer-1" }, { "run_for": "1m" }, { "restart": "consumer-1" }, { "run_for": "20s" }]),
        ),
    })
}
