//! Decides which format a scenario file has.
//!
//! An older file gets the current meaning, which is Kafka's, unless an older meaning matches its expected results
//! better. If the file has a step for which the meanings differ, Trial runs it to find out.

use simulator::scenarios::file::Scenario;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::compare::differences;
use simulator::scenarios::run::{run, seed_of};
use simulator::scenarios::source::{Path, Positions, Source};
use simulator::scenarios::syntax::format::{
    CURRENT, KEY, convert_from_format_1, disable_topic_creation, number_of, reassign_through_znode, unknown,
};
use simulator::scenarios::syntax::parsed::Parsed;
use simulator::scenarios::validate::validate;
use std::sync::Arc;

/// Rejects a scenario file whose format version is newer than Trial supports. This check comes first, because such a
/// file may have keys that this version of Trial does not know.
pub(super) fn check(source: &Arc<Source>, text: &str, positions: &Positions) -> Result<(), Problem> {
    let Some(place) = positions.exactly(&Path::default().key(KEY)) else { return Ok(()) };
    match text.get(place.clone()).and_then(|number| number.trim_matches('"').parse().ok()) {
        Some(number) if number > CURRENT => Err(Problem::new(unknown(number))
            .at(source, place)
            .help("a newer version of Trial is needed to run this file")),
        _ => Ok(()),
    }
}

/// Whether running a scenario gives the results that its file expects. The variants are ordered from best to worst: a
/// full match, a match in which some steps had no effect, and a mismatch.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Ending {
    AsWritten,
    WithStepsWithoutEffect,
    Different,
}

fn ending(parsed: &Parsed) -> Ending {
    let Ok(ready) = validate(parsed.clone(), None, &[]) else { return Ending::Different };
    let mut ending = Ending::AsWritten;
    for era in &ready.eras {
        match run(&ready, era, seed_of(&ready, None), !ready.scenario().sees.is_empty()) {
            Ok(result) if !differences(ready.verdict(era), &result).is_empty() => return Ending::Different,
            Ok(result) if !result.warnings().is_empty() => ending = Ending::WithStepsWithoutEffect,
            Ok(_) => {}
            Err(_) => return Ending::Different,
        }
    }
    ending
}

/// Returns the older meanings that a file may have. Each conversion comes before its combinations with others.
fn older_meanings(parsed: &Parsed) -> Vec<Scenario> {
    let conversions: &[fn(&mut Scenario) -> bool] = match number_of(parsed) {
        Some(CURRENT) => return Vec::new(),
        Some(_) => &[disable_topic_creation, reassign_through_znode],
        None => &[disable_topic_creation, reassign_through_znode, |scenario| {
            convert_from_format_1(&mut scenario.steps)
        }],
    };
    let mut meanings = vec![Scenario::clone(&parsed.scenario)];
    for convert in conversions {
        for mut scenario in meanings.clone() {
            if convert(&mut scenario) {
                meanings.push(scenario);
            }
        }
    }
    meanings.split_off(1)
}

/// Returns the first meaning of a file among those that match its expected results best.
pub(super) fn migrated(mut parsed: Parsed) -> Parsed {
    let meanings = older_meanings(&parsed);
    if meanings.is_empty() {
        return parsed;
    }
    let mut best = ending(&parsed);
    for meaning in meanings {
        if best == Ending::AsWritten {
            break;
        }
        let older = Parsed { scenario: Arc::new(meaning), ..parsed.clone() };
        let own = ending(&older);
        if own < best {
            best = own;
            parsed = older;
        }
    }
    parsed
}
