//! The scenario in the playground's editor, and the options that the user has selected.

use crate::commands::search::line_reading::read_seed;
use crate::commands::view::beside::side_by_side;
use crate::input::parse::{read_text, to_run};
use kafka::era::Era;
use serde::Deserialize;
use simulator::language::check::eras::{self, Override};
use simulator::language::check::given::{self, Given};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::seed_of;
use simulator::runner::validation::validate_with;
use std::sync::Arc;

/// A scenario file, together with the options that the user selected in the playground. The options correspond to those
/// of `trial run`. If an option is empty, the value from the scenario file is used.
#[derive(Clone, Deserialize, Default, Debug)]
#[serde(default, deny_unknown_fields)]
pub struct Subject {
    /// The name of the scenario file, which is shown in error messages.
    pub name: String,
    /// The JSON text of the scenario.
    pub text: String,
    /// The Kafka release in which to run the scenario.
    pub era: String,
    /// The seed, as text, because JavaScript numbers are exact only up to 2^53.
    pub seed: String,
    /// The user's overrides of behaviours that differ between Kafka releases, each as `NAME=VALUE`.
    pub rules: Vec<String>,
    /// The Kafka settings that the user overrides for the run, each as `SETTING=VALUE`.
    pub set: Vec<String>,
    /// What to change in a second run of the scenario, which is shown next to the first for comparison: either another
    /// Kafka release or a setting (`SETTING=VALUE`). Empty if the user wants only one run.
    pub beside: String,
}

impl Subject {
    /// Parses and validates the scenario from the playground's editor, applying the options that the user selected,
    /// such as the Kafka release.
    ///
    /// # Errors
    /// The first problem in the scenario or the options.
    pub(crate) fn validated(&self) -> Result<ValidScenario, Problem> {
        read_text(self.source(), self.asked()?.as_ref(), &self.overrides()?, &self.given()?)
    }

    /// Does what [`Subject::validated`] does, but accepts a stored file whose runs are not judged.
    pub(crate) fn validated_for_playing(&self) -> Result<ValidScenario, Problem> {
        let parsed = to_run(self.source())?.for_playing();
        validate_with(parsed, self.asked()?.as_ref(), &self.overrides()?, &self.given()?)
    }

    /// Parses and validates the scenario from the playground's editor, like [`Subject::validated`].
    ///
    /// If the user asked to compare two runs, also returns the scenario for the second run. That scenario differs in
    /// one setting or in the Kafka release.
    ///
    /// # Errors
    /// The first problem in the scenario or the options.
    pub(crate) fn both_sides(&self) -> Result<(ValidScenario, Option<ValidScenario>), Problem> {
        let beside = Some(self.beside.trim()).filter(|beside| !beside.is_empty());
        let parsed = to_run(self.source())?.for_playing();
        side_by_side(parsed, self.asked()?.as_ref(), &self.overrides()?, &self.given()?, beside)
    }

    /// Returns the file name and the text of the scenario in the playground's editor, as input for the parser.
    pub fn source(&self) -> Arc<Source> {
        Source::of(&self.name, &self.text)
    }

    fn asked(&self) -> Result<Option<Era>, Problem> {
        (!self.era.is_empty()).then(|| eras::read(&self.era)).transpose()
    }

    /// Parses the user's overrides of behaviours that differ between Kafka releases.
    ///
    /// # Errors
    /// If an entry is not a valid `NAME=VALUE` override of such a behaviour.
    pub fn overrides(&self) -> Result<Vec<Override>, Problem> {
        self.rules
            .iter()
            .map(|rule| eras::read_override(rule).map_err(|help| invalid_override(rule, help)))
            .collect()
    }

    /// Parses the setting overrides.
    ///
    /// # Errors
    /// If an entry is not of the form `SETTING=VALUE`.
    pub fn given(&self) -> Result<Vec<Given>, Problem> {
        self.set
            .iter()
            .map(|setting| given::read(setting).map_err(|help| invalid_override(setting, help)))
            .collect()
    }

    /// Returns the random seed for the run. This is the seed that the user selected in the playground or, if none was
    /// selected, the seed from the scenario file.
    ///
    /// # Errors
    /// If the selected seed is not a number.
    pub(crate) fn seed_for(&self, ready: &ValidScenario) -> Result<u64, Problem> {
        let asked = (!self.seed.is_empty()).then(|| read_seed(&self.seed)).transpose()?;
        Ok(seed_of(ready, asked))
    }
}

fn invalid_override(given: &str, help: String) -> Problem {
    Problem::new(format!(
        "`{given}` is not a valid override of a Kafka setting or a release-specific behaviour"
    ))
    .help(help)
}
