//! Generates the scenario that a replay line stands for.

use crate::commands::search::line_reading::Asked;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::simulation::World;
use simulator::trials::plan;
use simulator::trials::trial::realise_to_its_end;

/// Regenerates the random scenario that the arguments of `trial replay` identify, and runs it once. Returns a scenario
/// with only the steps that were executed. Also returns the run's hash, for checking that the returned scenario repeats
/// the run exactly.
pub fn from_line(asked: &Asked) -> Result<(ValidScenario, Option<u64>), Problem> {
    let (generated, validated) = asked.generate();
    asked.check_plan(plan::hash(&generated.scenario))?;
    let (result, realised) = realise_to_its_end(&validated, asked.seed, &mut || (), &mut |_: &World| true);
    // Return no hash if the run was cut off for being too long. A run of the returned scenario is not cut off, so it
    // would last longer and have a different hash.
    let expected = result.unmet.is_none().then_some(result.hash);
    let name = format!("{}-{}-{}", asked.question.era, asked.question.profile, asked.seed);
    Ok((ValidScenario::of(realised, &name)?, expected))
}
