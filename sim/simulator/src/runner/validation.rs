//! Validates a scenario file. All checks are in `check::validate`, but one of them may need a run: a step that cannot
//! have an effect is accepted if the scenario still has the violation that its file expects.

use super::elsewhere::is_violated_as_written;
use super::seed_of;
use crate::language::check::eras::Override;
use crate::language::check::given::Given;
use crate::language::check::validate::{ValidScenario, validate_for, validate_variation};
use crate::language::grammar::file::Scenario;
use crate::language::grammar::parsed::Parsed;
use crate::language::grammar::variations::WhatIf;
use crate::language::syntax::problem::Problem;
use kafka::era::Era;

/// Validates a scenario for several Kafka releases: the requested release (`asked`), and every release that has an
/// expected result in the scenario file. `overrides` replaces Kafka behaviours that differ between releases. It applies
/// to every release that is validated.
///
/// # Errors
/// Returns the first problem found in the scenario.
pub fn validate(
    parsed: Parsed,
    asked: Option<&Era>,
    overrides: &[Override],
) -> Result<ValidScenario, Problem> {
    validate_with(parsed, asked, overrides, &[])
}

/// Validates a scenario as [`validate`] does. In addition, the Kafka settings in `given` override the settings in the
/// scenario file.
///
/// # Errors
/// Returns the first problem found in the scenario or in the overriding settings.
pub fn validate_with(
    parsed: Parsed,
    asked: Option<&Era>,
    overrides: &[Override],
    given: &[Given],
) -> Result<ValidScenario, Problem> {
    validate_for(parsed, asked, overrides, given, false, gets_its_violation)
}

/// Validates a scenario for `trial serve`, whose conditions can name the groups and transactions of real clients.
pub fn validate_served(
    parsed: Parsed,
    asked: Option<&Era>,
    given: &[Given],
) -> Result<ValidScenario, Problem> {
    let ready = validate_for(parsed, asked, &[], given, true, gets_its_violation)?;
    // With `is_changed`, a step that has no effect is not an error, because `--set` may be the cause. In `trial serve`,
    // `--set` only configures the user's cluster, so such a step remains an error.
    Ok(ValidScenario { is_changed: false, ..ready })
}

/// Applies one variation from a scenario's `what_if` list, such as a changed setting, to a copy of the scenario.
/// Validates the copy for the variation's Kafka release.
///
/// # Errors
/// If the variation names an invalid release, setting or release-dependent behaviour.
pub fn changed(parsed: &Parsed, change: &WhatIf) -> Result<ValidScenario, Problem> {
    validate_variation(parsed, change, gets_its_violation)
}

fn gets_its_violation(scenario: &Scenario) -> bool {
    // Validation calls this function, and `ValidScenario::of` validates the copied scenario again. This does not
    // recurse forever: the copy has no JSON source text, and validation calls this function only for scenarios that
    // have source text.
    let ready = ValidScenario::of(Scenario { what_if: Vec::new(), ..scenario.clone() }, "scenario");
    ready.is_ok_and(|ready| is_violated_as_written(&ready, seed_of(&ready, None)))
}
