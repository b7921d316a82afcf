//! Checks whether `trial replay` reproduces the expected failure, which is given in the command's arguments or in the
//! scenario file. If the failure does not occur, looks for other seeds that reproduce it.
//!
//! A failure depends on exact timing. After a change to the simulator, one seed may stop failing although the Kafka bug
//! is still there.

use super::out::Out;
use crate::commands::search::line_reading;
use crate::commands::search::line_reading::Asked;
use crate::commands::variants::Variants;
use crate::formats::shell::quoted;
use kafka::collections::SortedMap;
use simulator::base::layout::{PAGE, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Scenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::{RunResult, first_era, seed_of};
use simulator::simulation::World;
use simulator::trials::trial::{NEVER_ENDS, UNDECLARED_LOSS, realise_to_its_end};

/// If a replay does not reproduce the expected failure, the scenario is run with each seed from 1 to this number.
const SEEDS: usize = 100;
/// The search for other seeds that reproduce the failure ends once this many have been found.
const ENOUGH: usize = 5;

/// The failure that `trial replay` is expected to reproduce, according to its arguments or its scenario file.
pub struct Recorded {
    /// The names of the properties that the original run violated. If this list is empty, any failure counts as
    /// reproducing the original one.
    properties: Vec<String>,
}

impl Recorded {
    /// Reads the failure that `trial replay` should reproduce from its `KEY=VALUE` arguments. For a failed run, `trial
    /// explore` prints arguments that include `fails=` (the violated property) or `plan=` (the scenario's hash).
    /// Returns `None` if both are absent, because no failure is expected then.
    pub fn of_line(asked: &Asked, words: &[String]) -> Option<Recorded> {
        match line_reading::recorded_failure(words) {
            Some(property) => Some(Recorded { properties: vec![property.to_owned()] }),
            None => asked.plan.map(|_| Recorded { properties: asked.question.properties.clone() }),
        }
    }

    /// Returns the failure that a scenario file expects: the property violations that the file lists under `verdicts`
    /// for the replayed Kafka release.
    pub fn of_file(ready: &ValidScenario) -> Option<Recorded> {
        let properties = ready.verdict(first_era(ready))?.violates.clone();
        (!properties.is_empty()).then_some(Recorded { properties })
    }

    /// Returns the names of the expected failures that occurred in the replayed run.
    fn found_in(&self, result: &RunResult) -> Vec<String> {
        let mut found = result.verdict.violates.clone();
        if found.is_empty() && result.audit.losses().any(|(_, declared)| declared.is_none()) {
            found.push(UNDECLARED_LOSS.to_owned());
        }
        if result.unmet.is_some() {
            found.push(NEVER_ENDS.to_owned());
        }
        found.retain(|name| self.properties.is_empty() || self.properties.contains(name));
        found
    }

    /// Tells the user if a replay did not reproduce any expected failure, and lists other seeds that do reproduce one.
    /// Returns true if the replay did not reproduce a failure.
    ///
    /// `what` holds the user's arguments to `trial replay`. They are repeated in the command that is suggested for
    /// another seed.
    pub fn report_if_lost(
        &self,
        ready: &ValidScenario,
        result: &RunResult,
        what: &[String],
        out: &mut Out,
    ) -> bool {
        if !self.found_in(result).is_empty() {
            return false;
        }
        let failure = match &self.properties[..] {
            [] => "any failure".to_owned(),
            properties => properties.join(" or "),
        };
        let (version, seed) = (env!("CARGO_PKG_VERSION"), result.seed);
        let text = format!(
            "This scenario no longer fails in the expected way. With Trial {version} and seed {seed}, the \
                 expected failure ({failure}) does not occur."
        );
        out.line("");
        wrapped(&text, PAGE).iter().for_each(|line| out.line(line));
        let (tried, failing) = self.other_seeds(ready);
        let Some(first_failing_seed) = failing.values().flatten().min() else {
            out.line(&format!(
                "No seed from 1 to {tried} reproduces the failure. Use `trial explore` to try new plans."
            ));
            return true;
        };
        out.line(&format!("With other seeds from 1 to {tried}, the scenario still fails:"));
        for (property, seeds) in &failing {
            let seeds: Vec<String> = seeds.iter().map(u64::to_string).collect();
            out.line(&format!("  {property}: {}", seeds.join(", ")));
        }
        let words: Vec<String> = what.iter().map(|word| quoted(word)).collect();
        let arguments = words.join(" ");
        out.line(&format!(
            "To run the first failing seed: trial replay {arguments} --seed {first_failing_seed}"
        ));
        true
    }

    /// Reruns the scenario with other random seeds, to find some that reproduce the expected failure. Returns the last
    /// seed that was tried and, for each violated property, the seeds that violate it.
    fn other_seeds(&self, ready: &ValidScenario) -> (u64, SortedMap<String, Vec<u64>>) {
        let mut failing: SortedMap<String, Vec<u64>> = SortedMap::new();
        let (mut tried, mut count) = (0, 0);
        let found = |seed: u64| match seed {
            seed if seed == seed_of(ready, None) => Vec::new(),
            seed => with_seed(ready, seed).map(|(result, _)| self.found_in(&result)).unwrap_or_default(),
        };
        Variants::numbered(SEEDS, None, |index| index as u64 + 1).each_while(found, |seed, properties| {
            tried = seed;
            count += usize::from(!properties.is_empty());
            properties.into_iter().for_each(|property| failing.entry(property).or_default().push(seed));
            count < ENOUGH
        });
        (tried, failing)
    }
}

/// Runs a scenario with a different random seed. A scenario step that cannot be carried out with this seed is skipped.
/// Returns the result of the run, and a scenario with only the steps that were carried out.
pub fn with_seed(ready: &ValidScenario, seed: u64) -> Result<(RunResult, Scenario), Problem> {
    let plan = ready.scenario();
    let plan = Scenario { seed: Some(seed), phases: plan.phases_from(seed), ..plan.clone() };
    let ready = ValidScenario::of(plan, &ready.parsed.source.name)?;
    Ok(realise_to_its_end(&ready, seed, &mut || (), &mut |_: &World| true))
}
