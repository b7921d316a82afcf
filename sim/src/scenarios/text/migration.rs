//! Decides which format a scenario file has.
//!
//! A file without a format number may have format 1 or 2. If such a file uses `drop`, Trial runs it to find out. It is
//! read as format 1 only if that format matches the file's expected results better than format 2 does.

use simulator::scenarios::file::Scenario;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::compare::differences;
use simulator::scenarios::run::{run, seed_of};
use simulator::scenarios::source::{Path, Positions, Source};
use simulator::scenarios::syntax::format::{CURRENT, KEY, convert_from_format_1, has_number, unknown};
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

/// Detects the format version of a scenario file that has no `format` key. A version 1 scenario is converted to version
/// 2.
///
/// The versions differ only in the `drop` step. A file with that step is first run as version 2. If the results are not
/// exactly those that the file expects, it is also run as version 1. The version that matches better is used.
pub(super) fn migrated(parsed: Parsed) -> Parsed {
    if has_number(&parsed) {
        return parsed;
    }
    let mut old = Scenario::clone(&parsed.scenario);
    if !convert_from_format_1(&mut old.steps) {
        return parsed;
    }
    let old = Parsed { scenario: Arc::new(old), ..parsed.clone() };
    let current = ending(&parsed);
    if current != Ending::AsWritten && ending(&old) < current { old } else { parsed }
}
