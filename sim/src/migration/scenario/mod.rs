//! Brings a scenario file to the current format. Only the file's text decides how: no file is run to find its meaning.
//!
//! 1. Before the file is parsed, its format number and its old keywords ([`keywords`]) are replaced in a copy of its
//!    text. Positions in the copy are translated back ([`replacements`]), so errors point into the user's file.
//! 2. A file with an older number then gets the steps, the key and the rule that have the old effect ([`meanings`]).
//! 3. A file from before format 4 still plays if it has a line that Trial does not model, but is not judged.
//! 4. A file without a number has the current format. If an older one would give it another meaning, [`remarks`] has
//!    the advice for a run that differs from the verdict.

mod keywords;
mod meanings;
mod remarks;
mod replacements;

#[cfg(feature = "cli")]
pub(super) use meanings::put_proxies;
use replacements::Replacements;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::parsed::{OnUnmodelled, Parsed, Remarks};
use simulator::language::syntax::format::{CURRENT, KEY};
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::{Positions, Segment, Source};
use std::ops::Range;
use std::sync::Arc;

/// The first format in which a line that Trial does not model is an error. Before it, such a line had no effect.
const FIRST_THAT_REFUSES: u64 = 4;

/// A scenario file of any release, with a copy of its text that the parser can read.
pub struct StoredScenario {
    source: Arc<Source>,
    /// The format number that the file states.
    number: Option<u64>,
    replacements: Replacements,
    current: Arc<Source>,
}

impl StoredScenario {
    /// Prepares the file `source`. `text` is its text with spaces in place of comments, and need not be valid JSON.
    ///
    /// # Errors
    /// If the file has an unknown format number, or one key under both of its names.
    pub fn new(source: Arc<Source>, text: &str) -> Result<StoredScenario, Problem> {
        let positions = Positions::of(text);
        let mut replacements = Replacements::default();
        // The number is checked first, because a newer file may have keys that this release does not know.
        let stated = stated_number(text, &positions);
        if let Some((number, place)) = &stated {
            check_number(*number).map_err(|problem| problem.at(&source, place.clone()))?;
            replacements.add(place.clone(), CURRENT.to_string());
        }
        keywords::replace(&source, text, &positions, &mut replacements)?;
        let current = Arc::new(Source { name: source.name.clone(), text: replacements.apply(text) });
        Ok(StoredScenario { source, number: stated.map(|(number, _)| number), replacements, current })
    }

    /// Returns the text with the current format number and keywords.
    pub fn current(&self) -> &Arc<Source> {
        &self.current
    }

    /// Moves an error from the text of [`StoredScenario::current`] to the user's file.
    pub fn locate(&self, mut problem: Problem) -> Problem {
        problem.more = problem.more.into_iter().map(|other| self.locate(other)).collect();
        let Some(place) = problem.place.take() else { return problem };
        let [start, end] =
            [place.bytes.start, place.bytes.end].map(|at| self.replacements.original_position(at));
        problem.at(&self.source, start..end)
    }

    /// Takes what was parsed from [`StoredScenario::current`], and gives it the meaning of the file's own format.
    /// `default_format` stands in for a missing number.
    pub fn into_parsed(
        self,
        mut scenario: Scenario,
        mut positions: Positions,
        default_format: Option<u64>,
    ) -> Parsed {
        positions.shift(&|at| self.replacements.original_position(at));
        meanings::allow_no_effect_in_found_plan(&mut scenario);
        let number = self.number.or(default_format);
        let on_unmodelled = match number {
            Some(..FIRST_THAT_REFUSES) => OnUnmodelled::RefuseUnlessPlayed,
            _ => OnUnmodelled::Refuse,
        };
        let remarks = match number {
            Some(number) => {
                let added = meanings::convert(&mut scenario, number);
                Remarks { note: remarks::on_additions(&self.source.name, number, &added), if_different: None }
            }
            None => Remarks { note: None, if_different: remarks::on_missing_number(&scenario) },
        };
        let (scenario, positions) = (Arc::new(scenario), Arc::new(positions));
        Parsed { scenario, source: self.source, positions, remarks, on_unmodelled }
    }
}

/// Returns a file's format number and its place. The parser reports a value that is no number.
fn stated_number(text: &str, positions: &Positions) -> Option<(u64, Range<usize>)> {
    let is_format = |segment: &Segment| matches!(segment, Segment::Key(key) if key.eq_ignore_ascii_case(KEY));
    let (_, span) = positions.root().parts.iter().find(|(segment, _)| is_format(segment))?;
    let number = serde_json::from_str(text.get(span.value.clone())?.trim_matches('"')).ok()?;
    Some((number, span.value.clone()))
}

fn check_number(number: u64) -> Result<(), Problem> {
    if (1..=CURRENT).contains(&number) {
        return Ok(());
    }
    let version = env!("CARGO_PKG_VERSION");
    let problem = Problem::new(format!(
        "this file uses scenario format {number}, but Trial {version} only reads formats 1 to {CURRENT}"
    ));
    Err(if number > CURRENT {
        problem.help("a newer version of Trial is needed to run this file")
    } else {
        problem
    })
}
