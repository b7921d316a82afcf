//! Prepares two runs of one scenario for comparison. The runs differ in their Kafka release or in one setting.

use kafka::era::Era;
use simulator::language::check::eras::{self, Override};
use simulator::language::check::given::{self, Given};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::syntax::problem::Problem;
use simulator::runner::first_era;
use simulator::runner::validation::validate_with;

/// Validates a scenario for two runs: the requested run, and a second run for comparison. `beside` gives the only
/// difference between them: a release such as `2.8.1`, or a setting such as `min.insync.replicas=1`.
///
/// # Errors
/// The first problem in the scenario or the options.
pub fn side_by_side(
    parsed: Parsed,
    asked: Option<&Era>,
    overrides: &[Override],
    set: &[Given],
    beside: Option<&str>,
) -> Result<(ValidScenario, Option<ValidScenario>), Problem> {
    let first = validate_with(parsed.clone(), asked, overrides, set)?;
    let second = beside.map(|beside| match given::read(beside) {
        // `--set` overrides settings in both compared runs, and `--beside` overrides one in the second run only. If
        // both name the same setting, the second run uses the value from `--beside`.
        Ok(other) => {
            let others = set.iter().filter(|(name, _)| *name != other.0).cloned();
            let set: Vec<Given> = others.chain([other.clone()]).collect();
            validate_with(parsed, Some(first_era(&first)), overrides, &set)
        }
        Err(_) => {
            let or = "to compare two runs that differ in one setting, give its name and value, \
                      as in `min.insync.replicas=1`";
            let era = eras::read(beside).map_err(|problem| problem.help(or))?;
            validate_with(parsed, Some(&era), overrides, set)
        }
    });
    let second = second.transpose()?;
    Ok((first, second))
}
