//! Compares what Trial says about a run with a second account, made from what the applications saw.
//!
//! `seen.rs` lists each send with its result, each record that `poll` returned, and each commit. `figures.rs` and
//! `anomalies.rs` count them, without any code of the checkers. `claims.rs` reads the same counts from the summary, the
//! page and the JSON, and `page.rs` and `shares.rs` compare single records.
//!
//! A record is identified by its key and value. Where applications cannot know a figure, the account has bounds:
//!
//! - Sends with equal keys and values are told apart by the offsets in their acknowledgements. Each record that is
//!   still ambiguous, such as a tombstone with `acks=0`, widens the bounds by one.
//! - Applications do not see that a record is lost, deleted or compacted, or how a transaction ended whose commit
//!   threw. The account takes that from the audit, only to decide whether an unread record had to be read.
//! - They do not see whether a response came from a deleted topic, or from a new one with the same name.
//! - Whether an unprocessed record is *waiting* or *skipped* is certain only if a running consumer has a position.
//! - The time from acknowledgement to processing and the number of rebalances have wide bounds.
//! - The length of rebalances is bounded by the JoinGroup requests in the clients' logs (`rebalances.rs`).
//! - Whether an unanswered record is stuck or merely in flight is certain only at the extremes.
//!
//! Outages, lag, stalls and the records that never reached a producer are not compared.
//! The page is compared as data; `sim/page/check/` tests how a browser draws that data.

mod anomalies;
mod claims;
mod figures;
mod page;
mod rebalances;
mod seen;
mod shares;

use crate::{json_files, size};
use seen::Seen;
use serde_json::Value;
use simulator::language::check::validate::ValidScenario;
use simulator::runner::realise_prepared;
use simulator::runner::{Budget, RunResult, run_prepared, seed_of};
use simulator::simulation::World;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;
use std::path::{Path, PathBuf};
use trial::internal::parse;
use trial::internal::run_report;
use trial::internal::view::ViewModel;
use trial::internal::view::trace;
use trial::kafka::era::Era;

/// The releases of the random plans: the old message format, ZooKeeper with the new format, and KRaft.
const RELEASES: [&str; 6] = ["0.10.2", "1.1", "2.3", "2.8", "3.9", "4.4"];

/// A run with a page takes three times as long, so only every fourth random plan has one.
const PLANS_PER_PAGE: u64 = 4;

/// What Trial says about one run.
struct Said {
    summary: String,
    last_line: String,
    json: Value,
    page: Option<Value>,
}

impl Said {
    fn of(ready: &ValidScenario, result: &RunResult) -> Said {
        Said {
            summary: trial::internal::run_report::summary(result).join("\n"),
            last_line: run_report::in_full(result),
            json: run_report::json(ready, result, None),
            page: result.world.moments.is_some().then(|| trace::trace(&ViewModel::from_run(ready, result))),
        }
    }
}

fn prepare(world: &mut World, has_page: bool) {
    world.keep_application_log();
    if has_page {
        // Unlike `keep_moments`, this reads no metrics, which would take most of the time.
        world.moments = Some(Box::default());
    }
}

fn run_scenario(ready: &ValidScenario, era: &Era, has_page: bool) -> (RunResult, Said) {
    let prepare = |world: &mut World| prepare(world, has_page);
    let result = run_prepared(ready, era, seed_of(ready, None), has_page, Budget::default(), &prepare);
    let result = result.expect("the scenario runs");
    let said = Said::of(ready, &result);
    (result, said)
}

fn run_plan(question: &Question, seed: u64) -> (RunResult, Said) {
    let (_, ready) = question.plan(seed);
    let has_page = seed.is_multiple_of(PLANS_PER_PAGE);
    let budget = Budget { events: 1_000_000, ..Budget::default() };
    let result = realise_prepared(&ready, seed, has_page, budget, &|world| prepare(world, has_page));
    let result = result.expect("the plan's cluster starts");
    let said = Said::of(&ready, &result);
    (result, said)
}

/// Returns a line for each difference between the account of a run and what Trial says.
fn differences(result: &RunResult, said: &Said) -> Vec<String> {
    let seen = Seen::of(result);
    let anomalies = anomalies::of(&seen);
    let figures = figures::of(&seen, &anomalies);
    let mut differences = [
        figures.compare("JSON", &claims::of_json(&said.json)),
        figures.compare("table", &claims::of_table(&run_report::compared_by(result))),
        figures.compare("condition", &claims::of_waited(result)),
        figures.compare("summary", &claims::of_summary(&said.summary)),
        figures.compare("summary", &claims::of_anomalies(&said.summary)),
        figures.compare("damage", &claims::of_damage_lines(&said.summary, &said.json)),
        figures.compare("last line", &claims::of_damage(&said.last_line, &said.json)),
        anomalies.compare(&said.json["clients_see"]),
        shares::compare(&seen, &said.json["clients"]["share_groups"]),
    ]
    .concat();
    if let Some(page) = &said.page {
        let text = |field: &str| page["end"][field].as_str().expect("the page has this text");
        differences.extend(figures.compare("page", &claims::of_summary(text("clients"))));
        differences.extend(figures.compare("page", &claims::of_damage_lines(text("clients"), &said.json)));
        differences.extend(figures.compare("page", &claims::of_damage(text("in_full"), &said.json)));
        differences.extend(page::compare(&seen, page));
    }
    differences
}

/// Compares each run, and fails with the differences of all runs.
fn agree(runs: impl Iterator<Item = (String, (RunResult, Said))>) {
    let mut compared = 0;
    let mut differing = 0;
    for (name, (result, said)) in runs {
        let found = differences(&result, &said);
        compared += 1;
        differing += usize::from(!found.is_empty());
        for line in found {
            println!("{name}: {line}");
        }
    }
    println!("{compared} runs compared, {differing} with differences");
    assert!(compared > 0 && differing == 0, "the second account differs in {differing} of {compared} runs");
}

fn read(file: &Path) -> ValidScenario {
    parse::read(file, None, &[]).expect("a valid scenario")
}

fn in_all_releases(file: PathBuf) -> impl Iterator<Item = (String, (RunResult, Said))> {
    let ready = read(&file);
    ready.eras.clone().into_iter().enumerate().map(move |(index, era)| {
        // The longest scenarios have a page only in their first release.
        let has_page = index == 0 || !json_files::is_long(&file);
        (format!("{} --era {era}", file.display()), run_scenario(&ready, &era, has_page))
    })
}

#[test]
fn the_account_agrees_with_the_scenarios() {
    let files = json_files::scenarios().into_iter();
    let files = files.filter(|file| size::is_full() || !json_files::is_long(file));
    agree(size::sample(files, 60).flat_map(in_all_releases));
}

/// The sample may miss the few scenarios in which a bug of Kafka makes a log contradict what its producer was told.
#[test]
fn the_account_agrees_where_a_log_contradicts_a_result() {
    let names = [
        "record-key-replaces-abort-marker.json",
        "replicas-differ-committed-record-aborts.json",
        "late-produce-in-next-transaction.json",
        "latest-twice.json",
    ];
    let files = json_files::scenarios().into_iter();
    agree(files.filter(|file| names.iter().any(|name| file.ends_with(name))).flat_map(in_all_releases));
}

/// The first scenario has a member that never gets the assignment for which it has waited longest. In the second,
/// records are processed up to four times.
#[test]
fn the_account_agrees_on_long_rebalances_and_on_repeated_processing() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/suite/checkers/second_account");
    let mut files = vec![folder.join("lost-sync-group.json")];
    files.extend(
        json_files::scenarios().into_iter().filter(|file| file.ends_with("cooperative-livelock.json")),
    );
    assert_eq!(files.len(), 2);
    agree(files.into_iter().flat_map(in_all_releases));
}

#[test]
fn the_account_objects_if_a_rebalance_omits_the_wait_of_a_member() {
    let ready = read(
        &Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/suite/checkers/second_account/lost-sync-group.json"),
    );
    let (result, mut said) = run_scenario(&ready, &ready.eras[0], false);
    let group = &mut said.json["clients"]["readers"][0];
    group["total_rebalance_us"] = group["longest_rebalance_us"].clone();
    let found = differences(&result, &said);
    assert!(found.len() == 1 && found[0].starts_with("JSON: group g: total_rebalance_us is "), "{found:?}");
}

/// `TRIAL_PLANS=0..100` selects other plans.
#[test]
fn the_account_agrees_with_random_plans() {
    let profiles: Vec<&str> = Profile::ALL.into_iter().map(|profile| profile.name()).collect();
    let usual = if size::is_full() { 2000 } else { profiles.len() as u64 };
    agree(size::seeds("TRIAL_PLANS", 0..usual).map(|seed| {
        let profile = profiles[seed as usize % profiles.len()];
        // A profile may need a later release.
        let first = (seed as usize / profiles.len() + seed as usize % profiles.len()) % RELEASES.len();
        let mut questions = RELEASES[first..].iter().chain(&RELEASES);
        let (era, question) = questions
            .find_map(|era| Some((era, Question::read(era, &[], profile, &[]).ok()?)))
            .expect("some release has this profile");
        (format!("era={era} profile={profile} seed={seed}"), run_plan(&question, seed))
    }));
}

/// In `election/unclean`, m4 gets the offset of m2, and the consumer reads each record once.
#[test]
fn the_account_objects_if_records_are_identified_by_their_offset() {
    let ready = crate::commands::view::story("election/unclean");
    let (result, mut said) = run_scenario(&ready, &ready.eras[0], true);
    assert_eq!(differences(&result, &said), [""; 0]);
    said.summary = said
        .summary
        .replace("; 4 read", "; 3 of 4 read, 1 of those records more than once")
        .replace("clients noticed: ", "clients noticed: lost-write m2; ");
    said.json["clients"]["different_records_read"] = 3.into();
    said.json["clients_see"]["lost-write"] = ["m2"].into();
    assert_eq!(
        differences(&result, &said),
        [
            "JSON: different_records_read is 3, but the account has 4",
            "summary: different_records_read is 3, but the account has 4",
            "summary: records_read_more_than_once is 1, but the account has 0",
            "summary: lost-write is 1, but the account has 0",
            "JSON: lost-write has [\"m2\"] in excess",
        ]
    );
}
