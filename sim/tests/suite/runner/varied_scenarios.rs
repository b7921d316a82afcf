//! Tests randomly changed scenario files, many of which are still valid. No accepted file may cause a panic while it
//! runs or while the timeline of its run is printed.
//!
//! `mutated_scenarios` damages the text, which tests the parser. This test exchanges values, steps and settings between
//! the repository's files, which tests combinations that no file has. Variant `n` is always generated from seed `n`.
//! For a long run:
//!
//! ```text
//! TRIAL_VARIANTS=0..50000 cargo test --workspace --all-features --test suite varied_scenarios -- --nocapture
//! ```

use crate::support::random::Random;
use crate::{json_files, size};
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{Budget, first_era, run_regardless_within, run_within};
use simulator::story::Zoom;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::catch_unwind;
use std::path::Path;
use trial::internal::parse::parse;
use trial::internal::run_report::{story, story_so_far};

/// The default random seeds. The test makes one randomly changed copy of a scenario file per seed. Set the environment
/// variable `TRIAL_VARIANTS` to use another range.
const USUAL_VARIANTS: Range<u64> = 0..400;

/// Limits the events, simulated time and memory of a randomly changed scenario. Without limits, a changed duration
/// could make the run very long.
const BUDGET: Budget = Budget { events: 20_000, time: Micros(600_000_000), bytes: Budget::MEMORY };

/// The top-level keys of a scenario file that affect what happens in a run.
const KEPT: [&str; 4] = ["cluster", "steps", "rules", "also_check"];

/// The location of a JSON value in a scenario file.
struct Place {
    /// The path from the root of the scenario file to one JSON value, written as a JSON pointer.
    pointer: String,
    /// The JSON pointer with its array indexes and digits removed, so that similar locations in scenario files compare
    /// equal. For example, `clients/producer-1` and `clients/producer-2` have the same `kind`.
    kind: String,
}

fn collect_places(value: &Value, place: Place, found: &mut Vec<Place>) {
    let inner = |key: &str, kind: &str| Place {
        pointer: format!("{}/{}", place.pointer, key.replace('~', "~0").replace('/', "~1")),
        kind: format!("{}/{}", place.kind, kind.replace(char::is_numeric, "")),
    };
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_places(item, inner(&index.to_string(), ""), found);
            }
        }
        Value::Object(entries) => {
            for (key, entry) in entries {
                collect_places(entry, inner(key, key), found);
            }
        }
        _ => {}
    }
    found.push(place);
}

/// Returns the locations of all values in a scenario file that affect what happens in a run.
fn places(file: &Value) -> Vec<Place> {
    let mut found = Vec::new();
    for key in KEPT {
        if let Some(value) = file.get(key) {
            collect_places(value, Place { pointer: format!("/{key}"), kind: key.to_owned() }, &mut found);
        }
    }
    found
}

/// The scenario files of the repository, and the values that they contain.
struct Corpus {
    files: Vec<Value>,
    /// The distinct values found in the repository's scenario files, grouped by where they appear in a file
    /// ([`Place::kind`]).
    values: BTreeMap<String, Vec<Value>>,
    /// Every Kafka release that appears in the `verdicts` of a scenario file.
    releases: Vec<String>,
}

impl Corpus {
    fn read() -> Corpus {
        let read = |path| {
            let text = std::fs::read_to_string(path).expect("the file can be read");
            serde_json::from_str::<Value>(&text).expect("scenarios are JSON")
        };
        let short = json_files::scenarios().into_iter().filter(|path| !json_files::is_long(path));
        let files: Vec<Value> = short.map(read).collect();
        let mut values = BTreeMap::<String, Vec<Value>>::new();
        let mut seen = BTreeSet::new();
        for file in &files {
            for place in places(file) {
                let value = file.pointer(&place.pointer).expect("the place is in the file");
                if seen.insert((place.kind.clone(), value.to_string())) {
                    values.entry(place.kind).or_default().push(value.clone());
                }
            }
        }
        let releases: BTreeSet<String> = files.iter().flat_map(releases_of).collect();
        Corpus { files, values, releases: releases.into_iter().collect() }
    }

    /// Picks one of the repository's scenario files and makes one to three random changes to it. The returned scenario
    /// runs in a single Kafka release, and does not fail if one of its steps has no effect.
    fn variant(&self, number: u64) -> Value {
        let random = &mut Random::new(number);
        let original = random.one_of(&self.files);
        let own_releases = releases_of(original);
        let releases = if random.below(3) == 0 { &self.releases } else { &own_releases };
        let release = random.one_of(releases).as_str();
        let title = format!("Variant {number}");
        let mut file = json!({ "title": title, "seed": number, "allow_no_effect": true, "verdicts": { release: "holds" } });
        for key in KEPT {
            if let Some(value) = original.get(key) {
                file[key] = value.clone();
            }
        }
        for _ in 0..=random.below(3) {
            self.change(&mut file, random);
        }
        file
    }

    fn change(&self, file: &mut Value, random: &mut Random) {
        let places = places(file);
        let place = match random.below(4) {
            0 | 1 => places.iter().find(|place| place.kind == "steps").expect("a file has steps"),
            _ => random.one_of(&places),
        };
        let value = file.pointer_mut(&place.pointer).expect("the place is in the file");
        let other = self.values.get(&place.kind).map_or(&*value, |known| random.one_of(known)).clone();
        match (value, other) {
            (Value::Array(items), Value::Array(others)) if !items.is_empty() && !others.is_empty() => {
                let (one, another) = (random.below(items.len()), random.below(items.len()));
                match random.below(5) {
                    0 => drop(items.remove(one)),
                    1 => items.swap(one, another),
                    2 => items.insert(another, items[one].clone()),
                    _ => items.insert(one, random.one_of(&others).clone()),
                }
            }
            (Value::Object(entries), Value::Object(others))
                if !others.is_empty() && place.kind != "steps/" =>
            {
                if random.below(3) == 0 && !entries.is_empty() {
                    let key = entries.keys().nth(random.below(entries.len())).cloned();
                    entries.shift_remove(&key.expect("the index is below the length"));
                } else {
                    let count = others.len();
                    entries.extend(others.into_iter().nth(random.below(count)));
                }
            }
            (value @ Value::Number(_), _) if random.below(2) == 0 => {
                let number = value.as_i64().unwrap_or(0);
                let near = [0, 1, -1, number.saturating_add(1), number / 10, i64::from(i32::MAX)];
                *value = json!(random.one_of(&near));
            }
            (value, other) => *value = other,
        }
    }
}

fn releases_of(file: &Value) -> Vec<String> {
    file["verdicts"].as_object().expect("a file has verdicts").keys().cloned().collect()
}

/// Runs a randomly changed scenario file if it is valid, and returns whether it was valid.
///
/// If `number` is a multiple of 4, also formats the run's timeline of events, to test that code for panics. Otherwise,
/// the run continues even after an `expect` step fails.
fn accept_and_run(text: &str, number: u64) -> bool {
    let parsed = parse(Source::of("variant.json", text));
    let Ok(ready) = parsed.and_then(|parsed| validate(parsed, None, &[])) else { return false };
    let era = first_era(&ready);
    if number.is_multiple_of(4) {
        let told = match run_within(&ready, era, number, true, BUDGET) {
            Ok(result) => story(&ready, &result, Zoom::Story, false),
            Err(aborted) => story_so_far(&ready, &aborted, Zoom::Story, false),
        };
        assert!(told.contains(&ready.scenario().title));
    } else {
        run_regardless_within(&ready, era, number, BUDGET);
    }
    true
}

#[test]
fn no_variant_of_a_scenario_panics() {
    let (corpus, variants) = (Corpus::read(), size::seeds("TRIAL_VARIANTS", USUAL_VARIANTS));
    let (mut accepted, mut panicked) = (0, Vec::new());
    for number in variants.clone() {
        let text = format!("{:#}", corpus.variant(number));
        match catch_unwind(|| accept_and_run(&text, number)) {
            Ok(ran) => accepted += u64::from(ran),
            Err(_) => {
                let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("variant-{number}.json"));
                std::fs::write(&file, text).expect("the variant is written");
                println!("the panic above is from {}", file.display());
                panicked.push(number);
            }
        }
    }
    println!("variants {variants:?}: {accepted} accepted, {} panicked", panicked.len());
    assert!(panicked.is_empty(), "these variants panicked: {panicked:?}");
    assert!(
        4 * accepted >= variants.end - variants.start,
        "fewer than a quarter of the variants were accepted"
    );
}
