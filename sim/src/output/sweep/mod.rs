//! Runs one scenario with every combination of the given setting values (a sweep), and prints a table that compares the
//! runs.
//!
//! The values override the settings in the scenario file ([`simulator::language::check::given`]), so the file's
//! expected results do not apply. A run continues after a failed `expect` step. The failure is reported in the `as
//! expected` column and below the table.
//!
//! The first columns show the effects on clients ([`simulator::simulation::figures`]): lost, failed and unanswered
//! records, the longest wait for a send to complete, and the time without a leader. Without these columns, a setting
//! that blocks all writes would look safe, because it loses no records. Other statistics get a column only if they
//! differ between rows. Occasional problems (duplicates, partitions that a consumer group did not read) get a column if
//! any run has them. If `machines` limits the brokers' hardware, the table also shows the busiest broker's load and ISR
//! changes.
//!
//! If many seeds are run, each combination has up to three rows: the median, maximum and minimum of every statistic
//! ([`Spread`]). Rates are averaged over the simulated time from the end of cluster startup to the end of the run. A
//! record that is neither acknowledged nor failed counts as not written.

mod columns;
mod measured;
mod sheet;
mod spread;

pub use sheet::Sheet;
pub use spread::{Sample, Spread, each_run, example, sheet_of_seeds};

use super::sweep::measured::{Measured, in_words, left, names};
use crate::output::run_report::judged;
use columns::{COLUMNS, Visibility};
use kafka::collections::SortedSet;
use serde_json::{Value as Json, json};
use sheet::Line;
use simulator::language::check::given::Given;
use simulator::language::syntax::problem::Problem;
use simulator::runner::{Aborted, RunResult, Unmet};
use simulator::simulation::figures::{Experience, Figures};

/// The maximum number of combinations of setting values with which one command runs a scenario. A request for more
/// combinations is assumed to be a mistake.
const MOST_RUNS: usize = 1000;

/// The name of a setting, and the values to run the scenario with, in order.
pub type Axis = (String, Vec<String>);

/// Takes a list of values for each setting, and returns every combination that has one value per setting. From one
/// combination to the next, the value of the last setting changes most often.
///
/// # Errors
/// If a setting is given twice, or if there are too many combinations.
pub fn grid(axes: &[Axis]) -> Result<Vec<Vec<Given>>, Problem> {
    let mut seen = SortedSet::new();
    if let Some((name, _)) = axes.iter().find(|(name, _)| !seen.insert(name)) {
        let problem = Problem::new(format!("`--set {name}` is given twice"));
        return Err(problem.help(format!("list all values of the setting in one option: --set {name}=1,2,3")));
    }
    let runs = axes.iter().fold(1usize, |runs, (_, values)| runs.saturating_mul(values.len()));
    if runs > MOST_RUNS {
        return Err(Problem::new(format!(
            "the given setting values have {runs} combinations, but at most {MOST_RUNS} can be run"
        )));
    }
    let mut points = vec![Vec::new()];
    for (name, values) in axes {
        let with = |point: Vec<Given>| {
            let one = |value: &String| [point.clone(), vec![(name.clone(), value.clone())]].concat();
            values.iter().map(one).collect::<Vec<_>>()
        };
        points = points.into_iter().flat_map(with).collect();
    }
    Ok(points)
}

/// One row of the table that compares settings: the settings and the outcome of one run.
pub struct Row {
    given: Vec<Given>,
    verdict: String,
    /// The statistics that the table comparing settings shows for this run, or `None` if the run was aborted.
    came: Option<Measured>,
}

impl Row {
    /// Builds one run's row in the table that compares settings. The run must have had metrics enabled.
    pub fn new(
        given: Vec<Given>,
        run: Result<RunResult, Box<Aborted>>,
        json: impl Fn(&RunResult) -> Json,
    ) -> Row {
        let result = match run {
            Ok(result) => result,
            Err(aborted) => {
                let reason = &aborted.problem.what;
                return Row { given, verdict: format!("run aborted: {reason}"), came: None };
            }
        };
        let came = Measured::of(&result, json(&result));
        Row { given, verdict: came.after_stalls(judged(&result)), came: Some(came) }
    }

    /// Returns one row of the table that compares settings as JSON: the overridden settings and the outcome of the run.
    pub fn json(&self) -> Json {
        let set: serde_json::Map<String, Json> =
            self.given.iter().map(|(name, value)| (name.clone(), json!(value))).collect();
        let Some(came) = &self.came else { return json!({ "set": set, "broken_off": self.verdict }) };
        let Measured { story, lasted, figures, missed, json, .. } = came;
        let mut object = json!({
            "set": set,
            "story_ms": lasted.millis(),
            "records_written": story.written,
            "records_failed": story.failed,
            "records_read": story.read,
            "records_sent_again": story.retried,
            "batches_sent": story.batches.0,
            "bytes_sent": story.bytes,
            "connections_timed_out": story.timed_out,
            "mean_wait_us": figures.mean_wait.map(|wait| wait.0),
            "longest_wait_us": figures.waited().0,
            "as_the_file_expects": missed.is_empty(),
            "missed": missed.iter().map(Unmet::to_string).collect::<Vec<_>>(),
        });
        if let Some((broker, _)) = &came.busiest {
            object["busiest_broker"] = broker.as_str().into();
            for column in COLUMNS.iter().filter(|column| column.visibility == Visibility::WithMachines) {
                object[column.key] = column.json((column.value)(came));
            }
        }
        if let (Json::Object(object), Json::Object(run)) = (&mut object, json) {
            // Omit the JSON keys that compare the run with the result that the scenario file expects. That expected
            // result does not apply to a run with overridden settings.
            let left_out = ["expected", "as_expected", "differences", "unmet"];
            let entries = run.iter().filter(|(key, _)| !left_out.contains(&key.as_str()));
            object.extend(entries.map(|(key, value)| (key.clone(), value.clone())));
        }
        object
    }

    /// Returns what the clients have experienced, or `None` if the run was aborted.
    pub fn figures(&self) -> Option<(&Figures, &Experience)> {
        self.came.as_ref().map(|came| (&came.figures, &came.experience))
    }

    /// Returns the settings that the user overrode for this run, as `name=value` pairs separated by spaces.
    pub fn name(&self) -> String {
        in_words(&self.given)
    }

    /// Returns a text that gives the correctness properties that this run violated and the records that it lost.
    pub fn verdict(&self) -> &str {
        &self.verdict
    }

    fn line(&self) -> Line {
        let cells = |came: &Measured| COLUMNS.iter().map(|column| column.cell(came)).collect();
        let expected = match self.came.as_ref().map(|came| came.missed.len()) {
            None => "",
            Some(0) => "yes",
            Some(_) => "no",
        };
        Line {
            given: self.given.iter().map(|(_, value)| value.clone()).collect(),
            label: None,
            cells: self.came.as_ref().map(cells),
            expected: expected.to_owned(),
            verdict: self.verdict.clone(),
        }
    }
}

/// Returns the table that compares runs with different settings.
pub fn sheet_of(rows: &[Row]) -> Sheet {
    let missed = rows.iter().filter_map(|row| {
        let missed = &row.came.as_ref()?.missed[..];
        (!missed.is_empty()).then_some((&row.given[..], String::new(), missed))
    });
    let names = rows.first().map_or(Vec::new(), |row| names(&row.given));
    Sheet { names, lines: rows.iter().map(Row::line).collect(), missed: left(missed) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn axis(name: &str, values: &[&str]) -> Axis {
        (name.to_owned(), values.iter().map(|value| (*value).to_owned()).collect())
    }

    #[test]
    fn several_settings_make_a_grid() {
        let points = grid(&[axis("acks", &["1", "all"]), axis("linger.ms", &["0", "5", "20"])]).unwrap();
        let point = |index: usize| points[index].iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>();
        assert_eq!(
            (points.len(), point(0), point(1), point(5)),
            (6, vec!["1", "0"], vec!["1", "5"], vec!["all", "20"])
        );
        assert!(grid(&[axis("acks", &["1"]), axis("acks", &["0"])]).is_err());
        let many = ["1"; 100];
        assert!(grid(&[axis("a", &many), axis("b", &many)]).is_err());
    }
}
