//! Tests randomly generated scenarios:
//!
//! - Together they must use every kind of step and every client option.
//! - Each must have the same run hash under `trial replay` as when it is run from a saved file.

use crate::size;
use crate::support::hints;
use kafka::config::{self, ConfigKind};
use kafka::era::Era;
use kafka::messages::ApiKey;
use serde_json::Value;
use simulator::language::grammar::cluster::ClientSpec;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use simulator::trials::late_apis;
use simulator::trials::profile::Profile;
use simulator::trials::random_faults::table::FaultKind;
use simulator::trials::trial::Question;
use simulator::trials::trial::realise_to_its_end;
use std::collections::BTreeSet;
use trial::internal::line_reading;
use trial::internal::museum::Place;
use trial::internal::museum::ResultsFile;
use trial::internal::parse::parse;

/// The kinds of step that randomly generated scenarios never use, each with the reason.
const NOT_DRAWN: [(&str, &str); 54] = [
    ("verb call", "it repeats what the code of a Rust test has done"),
    ("consumer allow.auto.create.topics", "the brokers create no topic in a plan that can lack one"),
    ("producer bootstrap.servers", EVERY_BROKER),
    ("consumer bootstrap.servers", EVERY_BROKER),
    ("producer client.dns.lookup", EVERY_BROKER),
    ("consumer client.dns.lookup", EVERY_BROKER),
    ("producer bootstrap.resolve.timeout.ms", "it matters only to a client that starts without DNS"),
    ("consumer bootstrap.resolve.timeout.ms", "it matters only to a client that starts without DNS"),
    ("producer metadata.cluster.check.enable", "without it, a client behaves as in the plans of 4.3"),
    ("consumer metadata.cluster.check.enable", "without it, a client behaves as in the plans of 4.3"),
    ("verb grant_acl", NO_USERS),
    ("verb revoke_acl", NO_USERS),
    ("verb invalidate_password", NO_USERS),
    ("verb restore_password", NO_USERS),
    ("verb expire_user_sessions", NO_USERS),
    ("verb rolling_restart", WAITS),
    ("verb drain_broker", WAITS),
    ("verb prepare_transaction", WAITS),
    ("verb commit_prepared", "it follows `prepare_transaction`"),
    ("verb restart_with", "a failure is attributed to the rules of one release and one set of settings"),
    ("verb add_broker", "a plan draws its faults for a fixed set of brokers"),
    ("verb drop_idle", "it has no end, and a plan ends every fault before it checks liveness"),
    ("verb application", "it describes an application, which `--cluster` takes from the user's file"),
    ("verb stop_workload", "the workloads of a plan have a fixed length"),
    ("verb say", "it only adds a sentence to the story"),
    ("verb ask", "it only adds a sentence to the story"),
    ("verb answer", "it only adds a sentence to the story"),
    ("verb introduce", "it only changes the page of a run"),
    ("verb show", "it only changes the page of a run"),
    ("verb skip", "outside `trial serve` it is the same as `run_for`"),
    (
        "verb respond",
        "it can give an error that contradicts the broker's state, which would violate properties",
    ),
    ("verb service", NEEDS_A_PROGRAM),
    ("verb kill_instance", NEEDS_A_PROGRAM),
    ("verb power_off_instance", NEEDS_A_PROGRAM),
    ("verb stop_instance", NEEDS_A_PROGRAM),
    ("verb pause_instance", NEEDS_A_PROGRAM),
    ("verb add_instance", NEEDS_A_PROGRAM),
    ("verb lose_request", NEEDS_A_PROGRAM),
    ("verb lose_reply", NEEDS_A_PROGRAM),
    ("verb answer_503", NEEDS_A_PROGRAM),
    ("verb delay_connection", NEEDS_A_PROGRAM),
    ("verb kill_caller", NEEDS_A_PROGRAM),
    ("verb pause_caller", NEEDS_A_PROGRAM),
    ("verb refuse_connections", NEEDS_A_PROGRAM),
    ("verb kill_server", NEEDS_A_PROGRAM),
    ("verb reject_record", NEEDS_A_PROGRAM),
    ("verb close_idle", NEEDS_A_PROGRAM),
    ("verb lose_broker", NEEDS_A_PROGRAM),
    ("verb pause_feed", NEEDS_A_PROGRAM),
    ("verb move_leaders", "plans reach the same state with `reassign` and `elect_preferred`"),
    ("verb expect_clients", "the faults of a random plan may rightly make sends fail"),
    ("verb expect_no_damage", "the faults of a random plan may rightly do damage"),
    ("verb expect", "it changes nothing, and a random plan cannot know what will be true"),
    ("verb run_until", "it ends the run if its condition stays false; plans wait with `when` and `run_for`"),
];

const NEEDS_A_PROGRAM: &str = "it needs the user's program, so only `trial test` draws it";

const WAITS: &str = "it waits until the cluster is ready, which the other faults of a plan can prevent";
const EVERY_BROKER: &str =
    "a plan's final checks assume that a client can bootstrap from the name of every broker";
const NO_USERS: &str = "the clients of a plan have no user";

/// Returns the names of all kinds of scenario step, all client options and all modelled client settings.
fn everything() -> BTreeSet<String> {
    let steps = schemars::schema_for!(Step).to_value();
    let verbs = steps["oneOf"].as_array().expect("a step has one form for each verb");
    let verbs = verbs.iter().map(|form| format!("verb {}", form["required"][0].as_str().expect("a verb")));
    let client = schemars::schema_for!(ClientSpec).to_value();
    let options = client["properties"].as_object().expect("a client has options").keys();
    let mut all: BTreeSet<String> = verbs.chain(options.map(|option| format!("consumer {option}"))).collect();
    all.insert("subscribe pattern".to_owned());
    for era in ["2.8", "3.9", "4.4"].map(|era| Era::parse(era).expect("a release")) {
        for (word, kind) in [("producer", ConfigKind::Producer), ("consumer", ConfigKind::Consumer)] {
            let modelled = config::names(kind, &era).filter(|name| config::has_an_effect(kind, name));
            all.extend(modelled.map(|name| format!("{word} {name}")));
        }
    }
    all
}

fn note_steps(steps: &[Step], used: &mut BTreeSet<String>) {
    for step in steps {
        used.insert(format!("verb {}", step.verb()));
        match step {
            Step::When(when) => note_steps(&when.steps, used),
            Step::Subscribe(subscribe) if subscribe.pattern.is_some() => {
                used.insert("subscribe pattern".to_owned());
            }
            _ => {}
        }
    }
}

fn note_plan(plan: &Scenario, used: &mut BTreeSet<String>) {
    note_steps(&plan.steps, used);
    for (name, spec) in &plan.cluster.clients.0 {
        let Ok(Value::Object(entries)) = serde_json::to_value(spec) else { panic!("a client is an object") };
        let (kind, _) = name.split_once('-').expect("a client is named after its kind");
        used.extend(entries.keys().map(|key| format!("{kind} {key}")));
    }
}

#[test]
fn plans_use_every_verb_and_every_client_option() {
    let read =
        |era| Profile::ALL.into_iter().map(move |profile| Question::read(era, &[], profile.name(), &[]));
    let questions: Vec<Question> = ["2.8", "4.4"].into_iter().flat_map(read).flatten().collect();
    let excused: BTreeSet<String> = NOT_DRAWN.iter().map(|(what, _)| (*what).to_owned()).collect();
    let mut unused = everything();
    for (seed, question) in (0..10_000).zip(questions.iter().cycle()) {
        let mut used = BTreeSet::new();
        note_plan(&question.plan(seed).0.scenario, &mut used);
        unused.retain(|what| !used.contains(what));
        if unused.is_subset(&excused) {
            break;
        }
    }
    assert_eq!(
        unused, excused,
        "generate it in sim/simulator/src/trials/extras/, or give the reason in NOT_DRAWN"
    );
}

/// Returns why no episode makes a request of this API arrive late.
fn why_never_late(api: ApiKey) -> Option<&'static str> {
    let name = api.name();
    let only_reads = name.contains("Describe") || name.starts_with("List") && name != "ListOffsets";
    Some(match name {
        _ if only_reads => "it changes no state",
        "FindCoordinator" | "ReadShareGroupStateSummary" => "it changes no state",
        "ApiVersions" | "SaslHandshake" | "SaslAuthenticate" => "it concerns only its own connection",
        "LeaderAndIsr" | "StopReplica" | "UpdateMetadata" | "ControlledShutdown" | "ZooKeeper" => {
            "episodes need KRaft"
        }
        "CreateAcls" | "DeleteAcls" | "AlterUserScramCredentials" => NO_USERS,
        "AlterConfigs"
        | "DeleteGroups"
        | "OffsetDelete"
        | "AlterShareGroupOffsets"
        | "DeleteShareGroupOffsets"
        | "UnregisterController" => "only real clients send it",
        "DeleteShareGroupState" => "only the requests of real clients cause it",
        _ if name.ends_with("DelegationToken") || name.starts_with("Streams") => {
            "its feature is switched off"
        }
        _ => return None,
    })
}

#[test]
fn each_api_arrives_late_in_episodes_or_has_a_reason() {
    let late = late_apis();
    for api in ApiKey::ALL {
        match why_never_late(*api) {
            Some(reason) => assert!(!late.contains(api), "{} is late, although {reason}", api.name()),
            None => {
                assert!(late.contains(api), "add {} to episodes/requests.rs, or give a reason", api.name())
            }
        }
    }
}

#[test]
fn a_hanging_group_leader_blocks_its_group_only_without_the_sync_timeout() {
    let is_blocked = |era, seed| {
        let question = Question::read(era, &[], "groups", &[]).unwrap();
        let has_hanging_leader = question.plan(seed).0.scenario.cluster.topics.get("idle").is_some();
        has_hanging_leader && question.trial(seed).fails_by.contains(&"group-converges")
    };
    let seed = hints::find_one("a hanging group leader", 1..200, |seed| is_blocked("2.8.0", *seed));
    assert!(!is_blocked("2.8.1", seed.expect("a plan reaches KAFKA-12890")));
}

/// Regenerates the random scenario that the arguments of `trial replay` identify, and runs it as `trial explore` does.
/// Then writes the scenario in its file format, and runs that text as `trial run` does. Both runs must have the same
/// hash.
fn replay(words: &str) {
    let asked =
        line_reading::read(&[words.to_owned()]).unwrap_or_else(|problem| panic!("{words}: {problem}"));
    let (_, plan) = asked.generate();
    let (explored, realised) = realise_to_its_end(&plan, asked.seed, &mut || (), &mut |_| true);
    if explored.unmet.is_some() {
        // Do not compare the run hashes, because the resource limits of `trial explore` stopped this run early. A run
        // from a saved file does not have those limits, so it would go further.
        return;
    }
    let file = parse(Source::of("found.json", &write(&realised))).and_then(|file| validate(file, None, &[]));
    let file = file.unwrap_or_else(|problem| panic!("{words}: {problem}"));
    let replayed = run(&file, &file.eras[0], asked.seed, false).expect("every step was carried out");
    assert_eq!((replayed.hash, replayed.violations), (explored.hash, explored.violations), "{words}");
}

#[test]
fn a_plan_with_a_busy_loop_replays_to_the_same_hash() {
    // `trial explore` counts the diagnostic messages that simulated brokers and clients emit, and `trial replay` does
    // not. The counting must not change the run's hash. Test this with a run in which a consumer emits such messages in
    // a busy loop (KAFKA-10134).
    replay("era=2.6.0 profile=groups seed=1");
}

#[test]
fn a_plan_with_a_refused_admin_command_replays_to_the_same_hash() {
    // At the end, this generated scenario tries to remove a limit that is no longer set. The admin tool refuses that.
    let question = simulator::trials::trial::Question::read("2.8", &[], "load", &[]).unwrap();
    let seed = (1..100).find(|seed| question.plan(*seed).0.kinds.contains(&FaultKind::LimitConnections));
    replay(&format!("era=2.8 profile=load seed={}", seed.expect("a plan limits connections")));
}

#[test]
fn one_line_for_each_bug_of_the_museum_replays_to_the_same_hash() {
    let (book, mut causes, mut lines) = (ResultsFile::carried(), BTreeSet::new(), BTreeSet::new());
    for rung in &book.rungs {
        for found in rung.found.iter().filter(|found| causes.insert(&found.cause)) {
            let mut places = found.first.iter().enumerate().flat_map(|(profile, bases)| {
                let numbers = bases.iter().enumerate();
                numbers.filter_map(move |(base, number)| Some(Place { profile, base, number: (*number)? }))
            });
            let place = places.next().expect("a bug that was found has a trial");
            let profile = rung.wing.fault_profiles()[place.profile];
            lines.insert(format!("era={} profile={profile} seed={}", rung.era, place.seed()));
        }
    }
    assert!(causes.len() > 30, "the bug catalogue has only {} bugs", causes.len());
    size::sample(&lines, 6).for_each(|words| replay(words));
}
