//! What one run of a sweep has measured, and the words for its settings and for its steps that did not run as written.

use crate::output::grouping::grouped;
use crate::output::run_report::left_the_file;
use kafka::time::Micros;
use serde_json::Value as Json;
use simulator::base::layout::{PAGE, wrapped};
use simulator::language::check::given::Given;
use simulator::metrics::load::Totals;
use simulator::metrics::{IsrChanges, Story};
use simulator::runner::{RunResult, Unmet};
use simulator::simulation::figures::{Experience, Figures};

/// The statistics of one completed simulation run, from which the table that compares settings is filled.
pub(super) struct Measured {
    pub story: Story,
    pub lasted: Micros,
    pub figures: Figures,
    pub experience: Experience,
    /// The number of duplicate records and the number of out-of-order records that clients could observe in the run.
    pub noticed: (u64, u64),
    /// The name and load of the broker whose request handlers were least idle, if the scenario has `machines`.
    pub busiest: Option<(String, Totals)>,
    pub isr_changes: IsrChanges,
    pub missed: Vec<Unmet>,
    pub json: Json,
}

impl Measured {
    pub fn of(result: &RunResult, json: Json) -> Measured {
        let story = result.world.metrics.story.clone();
        let busiest = result.world.metrics.busiest_broker();
        Measured {
            lasted: result.ended.since(story.began),
            figures: result.figures.clone(),
            experience: result.experience(),
            missed: left_the_file(result).cloned().collect(),
            noticed: result.world.checks.accounts().duplicates_and_disorder(),
            busiest: busiest.map(|(node, totals)| (result.world.nodes.name(node).to_owned(), totals.clone())),
            isr_changes: result.world.metrics.isr_changes,
            json,
            story,
        }
    }

    /// Returns the run's verdict, preceded by the groups and consumers that are stuck.
    pub fn after_stalls(&self, verdict: String) -> String {
        [self.experience.stuck_readers(), vec![verdict]].concat().join("; ")
    }

    /// Returns the load of the busiest broker, or `None` if no entry of `machines` limited a broker's hardware.
    pub fn load(&self) -> Option<&Totals> {
        self.busiest.as_ref().map(|(_, totals)| totals)
    }
}

/// Formats a report of the scenario file's expectations that some runs did not meet. Each item of `runs` describes one
/// combination of settings:
///
/// - the overridden settings;
/// - a text that says how many runs missed an expectation, and gives the seed of one such run;
/// - the expectations that were not met.
pub(super) fn left<'a>(runs: impl Iterator<Item = (&'a [Given], String, &'a [Unmet])>) -> String {
    let reports = runs.map(|(given, of, missed)| {
        let missed = missed.iter().map(|Unmet { what, place, .. }| format!("  {place}: {what}"));
        let missed: String =
            missed.flat_map(|line| wrapped(&line, PAGE)).map(|line| format!("{line}\n")).collect();
        (missed, in_words(given) + &of)
    });
    let mut text = String::new();
    // If several combinations of settings failed the same expectations, list those combinations together.
    for (missed, with) in grouped(reports) {
        let settings = with.join(" or with ");
        let heading =
            format!("The runs with {settings} did not meet these expectations of the scenario file:");
        text += &format!("\n{}\n{missed}", wrapped(&heading, PAGE).join("\n"));
    }
    text
}

/// Returns the names of the settings that the user overrode with `--set`, without their values.
pub(super) fn names(given: &[Given]) -> Vec<String> {
    given.iter().map(|(name, _)| name.clone()).collect()
}

/// Returns settings as `name=value` pairs, separated by spaces.
pub(super) fn in_words(given: &[Given]) -> String {
    Vec::from_iter(given.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
}
