//! A scenario together with the text that it was read from.

use crate::scenarios::file::Scenario;
use crate::scenarios::source::{Positions, Source};
use std::sync::Arc;

/// A parsed scenario with its source text and the position of each value.
#[derive(Clone, Debug)]
pub struct Parsed {
    /// The parsed scenario.
    pub scenario: Arc<Scenario>,
    /// The name and text of the file that the scenario was parsed from.
    pub source: Arc<Source>,
    /// The position of each JSON value in the scenario file, so that error messages can point to the value.
    pub positions: Arc<Positions>,
}

impl Parsed {
    /// Returns what parsing would give if `scenario` were written to a file with this name.
    pub fn of(name: &str, scenario: Scenario) -> Parsed {
        let source = Source::of(name, &super::write::write(&scenario));
        Parsed { positions: Arc::new(Positions::of(&source.text)), scenario: Arc::new(scenario), source }
    }
}
