//! Finds the `--set` options that have no effect, by repeating runs without each of them.

use super::aims::Roles;
use super::runs::{IncidentRun, RunOptions};
use super::subject::Subject;
use simulator::language::check::validate::ValidScenario;
use std::cmp::Reverse;

/// Returns a sentence for each overridden setting without which all `runs` have the same figures, to the microsecond.
/// The runs must have one seed. `file` is the user's file without any override.
pub fn without_effect(
    file: &ValidScenario,
    subject: &Subject,
    mut runs: Vec<&IncidentRun>,
    plan: &RunOptions,
) -> Vec<String> {
    let Some(seed) = runs.first().map(|run| run.seed) else { return Vec::new() };
    let scope =
        if runs.len() == 1 { "this run".to_owned() } else { format!("any incident with seed {seed}") };
    // A setting is most likely to show in the most harmful run, and one difference is enough.
    runs.sort_by_key(|run| Reverse(run.cost.harm()));
    let check = |index: usize| {
        let mut others = subject.set.clone();
        let (name, value) = others.remove(index);
        let mut without = Subject::of(file, subject.target.as_ref(), &others, subject.roll).ok()?;
        if subject.era != without.era {
            without = without.upgraded(&subject.era).ok()?;
        }
        let (roles, mut is_same) = (Roles::of(&without, seed).ok()?, true);
        let repeat = |run: &&IncidentRun| run.cost_for(&without, &roles).is_some_and(|cost| cost == run.cost);
        plan.variants(&runs, &format!("without --set {name}")).each_while(repeat, |_, is_equal| {
            is_same &= is_equal;
            is_same
        });
        is_same.then(|| format!("`--set {name}={value}` changes no figure of {scope}{}", reason(file, &name)))
    };
    (0..subject.set.len()).filter_map(check).collect()
}

/// Says why a default for new topics has no effect, if no topic of the file uses it.
fn reason(file: &ValidScenario, setting: &str) -> &'static str {
    let mut topics = file.scenario().cluster.topics.0.iter().filter(|(_, topic)| topic.assignment.is_none());
    match setting {
        "default.replication.factor" if topics.all(|(_, topic)| topic.replication_factor.is_some()) => {
            ": every topic of the file has its own `replication-factor` or `assignment`"
        }
        "num.partitions" if topics.all(|(_, topic)| topic.partitions.is_some()) => {
            ": every topic of the file has its own `partitions` or `assignment`"
        }
        _ => "",
    }
}
