//! Selects the run that `trial report --replay` shows.

use super::aims::{Roles, Target};
use super::incidents::StandardIncident;
use super::runs::{IncidentRun, RunOptions, Runs};
use super::subject::Subject;
use simulator::language::syntax::problem::Problem;

/// Returns the run that `--replay` shows: the most harmful one of those with the given seed and aim.
pub fn run_to_replay(
    incident: StandardIncident,
    aim: Option<&String>,
    subject: &Subject,
    plan: &RunOptions,
) -> Result<IncidentRun, Problem> {
    let (name, seed) = (incident.name(), plan.seeds.start);
    let cannot_run = |why: String| Problem::new(format!("`{name}` cannot run: {why}"));
    let mut targets =
        Roles::of(subject, seed).and_then(|it| incident.targets(subject, &it)).map_err(cannot_run)?;
    if let Some(aim) = aim {
        let aims: Vec<String> = targets.iter().flat_map(|target| target.aims.clone()).collect();
        targets.retain(|target| target.aims.contains(aim));
        if targets.is_empty() {
            let problem = Problem::new(format!("`{name}` cannot be aimed at `{aim}` in this cluster"));
            return Err(match aims.is_empty() {
                true => problem.help("remove `--aim`: this incident always hits the same nodes"),
                false => problem.near_or_list(aim, aims.iter().map(String::as_str)),
            });
        }
    }
    let run = |target: &Target| IncidentRun::of(incident, subject, target.clone(), seed);
    let runs = plan.variants(&targets, "each aim").try_map(run).map_err(cannot_run)?;
    Ok(Runs::of(runs).most_harmful().clone())
}
