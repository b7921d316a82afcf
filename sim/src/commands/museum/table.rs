//! Formats the results of the bug catalogue as text, Markdown or JSON. There are tables of real Kafka bugs, of Kafka
//! releases, and of bugs that were deliberately added to test the checkers.

use super::category::BugCategory;
use super::flaws::{FLAWS, Flaw};
use super::planted::mutations;
use super::results_file::{BASES, Found, ReleaseResults, ResultsFile};
use super::work::round;
use kafka::collections::{SharedSort, SortedSet};
use kafka::era::Release;
use serde_json::{Value, json};
use simulator::base::layout::{PAGE, markdown_table, table, wrapped};

/// How quickly the trials of one profile find a bug.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TrialsToFind {
    /// The profile that was used to search for the bug. The value is an index into the list of profiles of the bug's
    /// category.
    pub profile: usize,
    /// The number of trials that each search needed to find the bug, in ascending order. The searches are independent,
    /// and each uses its own range of seeds. Searches that have not found the bug are `None` and come last.
    pub trials: [Option<u64>; BASES],
    /// The processor time of one trial, in microseconds.
    pub micros: u64,
}

impl TrialsToFind {
    /// Returns the median number of trials needed to find the bug. The median is taken over several independent
    /// searches, each with its own range of seeds.
    pub fn median(&self) -> Option<u64> {
        self.trials[BASES / 2]
    }

    /// Returns the 90th percentile of the number of trials needed to find the bug. The percentile is taken over several
    /// independent searches, each with its own range of seeds.
    pub fn most(&self) -> Option<u64> {
        self.trials[(BASES * 9).div_ceil(10) - 1]
    }
}

/// Returns the search results of the profile that finds a bug in the fewest trials. Returns `None` if no profile found
/// the bug.
///
/// Each profile is used for several independent searches, each with its own range of seeds. Profiles are compared by
/// these criteria, in order:
///
/// 1. The lowest median number of runs that a search needed.
/// 2. The most searches that found the bug.
/// 3. The fewest runs in the slowest search, and then in the fastest search.
/// 4. The earliest position in the list of profiles.
pub fn search(results: &ReleaseResults, found: &Found) -> Option<TrialsToFind> {
    let of_profile = |profile: usize| {
        let mut trials = found.first[profile];
        trials.shared_sort_by_key(|first| first.unwrap_or(u64::MAX));
        let profiles = found.first.len() as u64;
        let own = results.trials / profiles + u64::from(results.trials % profiles > profile as u64);
        TrialsToFind { profile, trials, micros: results.micros[profile] / own.max(1) }
    };
    let key = |search: &TrialsToFind| {
        let last = |first: Option<u64>| first.unwrap_or(u64::MAX);
        let missing = search.trials.iter().filter(|first| first.is_none()).count();
        (last(search.median()), missing, last(search.most()), last(search.trials[0]))
    };
    let all = (0..found.first.len()).map(of_profile).filter(|search| search.trials[0].is_some());
    all.min_by_key(key)
}

/// The input for the bug catalogue's tables: the stored results of trials, and which of those results are outdated.
pub struct Museum<'a> {
    /// The contents of the bug catalogue's results file: how many trials were run, and which bugs they found.
    pub book: &'a ResultsFile,
    /// The Kafka releases whose stored counts of trials are outdated. A change to the simulator, the scenario generator
    /// or the modelled release differences makes the counts outdated.
    pub stale: SortedSet<(BugCategory, Release)>,
}

/// A table row: one Kafka bug, and the results of the trials that looked for it.
struct Row<'a> {
    flaw: &'a Flaw,
    with: Release,
    without: Option<Release>,
    results: Option<&'a ReleaseResults>,
    found: Option<&'a Found>,
    search: Option<TrialsToFind>,
    /// The control results, from the next tested Kafka release without the bug: the total number of trials, and the
    /// number of runs that failed without a known cause.
    quiet: Option<(u64, u64)>,
}

/// The legend that is printed below the bug catalogue's table of Kafka bugs, and explains its columns.
const LEGEND: &str = "Trial searches for each Kafka bug by running random scenarios, and repeats the search nine \
     times with different seeds. `trials` is the median number of runs needed to find the bug, and `90 %` is \
     the 90th percentile. `s` is the median CPU time in seconds. `steps` is the length of the failing \
     scenario, after and before it was minimized. `absent in` is the next tested release without the bug; \
     the fix may be older. `control` is the number of runs in that release.";

impl Museum<'_> {
    fn rows(&self) -> Vec<Row<'_>> {
        let row = |flaw: &'static Flaw| {
            let (with, without) = flaw.seen_in(self.book);
            let category = flaw.category();
            let without = without.and_then(|release| category.tested_release_of(release));
            let results = self.book.results(category, with);
            let found = results.and_then(|results| results.find(&flaw.key()));
            let search = results.zip(found).and_then(|(results, found)| search(results, found));
            let quiet = without.and_then(|release| self.book.results(category, release));
            let quiet = quiet.map(|results| (results.trials, results.unattributed));
            Row { flaw, with, without, results, found, search, quiet }
        };
        FLAWS.iter().map(row).collect()
    }

    /// Returns a table of the Kafka bugs that the trials have found.
    fn flaws(&self, name: fn(&Flaw) -> String) -> Vec<Vec<String>> {
        let titles = [
            "bug",
            "issue",
            "in",
            "absent in",
            "profile",
            "property",
            "trials",
            "90 %",
            "s",
            "steps",
            "control",
        ];
        let mut rows = vec![titles.map(str::to_owned).to_vec()];
        for row in self.rows() {
            let Some(search) = &row.search else { continue };
            let runs_per_search = row.results.map_or(0, |results| results.trials / round(results.wing));
            // The bug is searched for several times, each time with a different range of seeds. If a search has not
            // found the bug after N trials, the table shows `> N`.
            let successful_searches = search.trials.iter().flatten().count();
            let trials =
                |first: Option<u64>| first.map_or(format!("> {runs_per_search}"), |first| first.to_string());
            let half = match search.median() {
                Some(median) => median.to_string(),
                None => format!("> {runs_per_search} ({successful_searches} of {BASES})"),
            };
            let micros = search.median().map(|trials| trials * search.micros);
            let seconds = micros
                .map_or(String::new(), |micros| format!("{}.{}", micros / 1_000_000, micros / 100_000 % 10));
            let steps = row.found.and_then(|found| found.shrunk.as_ref());
            let steps =
                steps.map_or(String::new(), |shrunk| format!("{} of {}", shrunk.steps, shrunk.before));
            let quiet = match row.quiet {
                None => "-".to_owned(),
                Some((run_count, 0)) => run_count.to_string(),
                Some((run_count, unattributed)) => format!("{run_count}, {unattributed} unattributed"),
            };
            let mark = if self.stale.contains(&(row.flaw.category(), row.with)) { "*" } else { "" };
            rows.push(vec![
                name(row.flaw),
                row.flaw.source().to_owned(),
                format!("{}{mark}", row.with),
                row.without.map_or_else(|| row.flaw.end().to_string(), |release| release.to_string()),
                row.flaw.category().fault_profiles()[search.profile].to_string(),
                row.found.and_then(|found| found.properties.first()).cloned().unwrap_or_default(),
                half,
                trials(search.most()),
                seconds,
                steps,
                quiet,
            ]);
        }
        rows
    }

    /// Returns a line for each Kafka bug that the trials did not find, with the reason.
    fn unfound(&self) -> Vec<String> {
        let rows = self.rows();
        let unfound = rows.iter().filter(|row| row.search.is_none());
        let line = |row: &Row<'_>| {
            let (ticket, scenario, reason) = (row.flaw.source(), row.flaw.scenario, row.flaw.unfound);
            let release = row.with;
            let line = match row.results.map(|results| results.trials) {
                Some(run_count) => format!(
                    "{ticket} ({scenario}): the bug was not found in {run_count} random runs of \
                     Kafka {release}. {reason}"
                ),
                None => {
                    format!(
                        "{ticket} ({scenario}): no random runs of Kafka {release} have been made. {reason}"
                    )
                }
            };
            line.trim_end().to_owned()
        };
        unfound.map(line).collect()
    }

    fn releases(&self) -> Vec<Vec<String>> {
        let titles = ["release", "category", "trials", "failing", "unattributed", "causes"];
        let mut rows = vec![titles.map(str::to_owned).to_vec()];
        for results in &self.book.rungs {
            let mut found: Vec<&Found> = results.found.iter().collect();
            found.shared_sort_by_key(|found| u64::MAX - found.trials);
            let named = |found: &&Found| format!("{} {}", rule_of(&found.cause), found.trials);
            let causes: Vec<String> = found.iter().map(named).collect();
            let is_stale = self
                .stale
                .iter()
                .any(|(category, release)| *category == results.wing && release.to_string() == results.era);
            rows.push(vec![
                format!("{}{}", results.era, if is_stale { "*" } else { "" }),
                results.wing.to_string(),
                results.trials.to_string(),
                results.failing.to_string(),
                results.unattributed.to_string(),
                causes.join(", "),
            ]);
        }
        rows
    }

    fn planted(&self) -> Vec<Vec<String>> {
        let titles = ["planted bug", "found by", "trials"];
        let mut rows = vec![titles.map(str::to_owned).to_vec()];
        for value in mutations().into_iter().map(|planted| planted.value) {
            let known = self.book.planted.iter().find(|known| known.mutation == value.name);
            let (by, trials) = match known.map(|known| (known.trials, &known.found)) {
                Some((trials, Some(catch))) => (catch.fails_by.join(", "), trials.to_string()),
                Some((trials, None)) => ("NOTHING".to_owned(), format!("> {trials}")),
                None => ("not tested yet".to_owned(), String::new()),
            };
            rows.push(vec![format!("{}: {}", value.name, value.about.trim()), by, trials]);
        }
        rows
    }

    /// Returns a summary line for each category of bugs for which trials have been run.
    fn totals(&self) -> Vec<String> {
        let of_category = |category: BugCategory| {
            let sum = |of: fn(&ReleaseResults) -> u64| self.book.of_category(category).map(of).sum::<u64>();
            let (run_count, unattributed) =
                (sum(|results| results.trials), sum(|results| results.unattributed));
            let fewest_runs = self.book.of_category(category).map(|results| results.trials).min()?;
            let in_releases = match self.book.of_category(category).count() {
                1 => "in one release".to_owned(),
                release_count => {
                    format!("in {release_count} releases, at least {fewest_runs} runs per release")
                }
            };
            Some(match unattributed {
                0 => format!("{category}: {run_count} runs {in_releases}: 0 failures without a known cause"),
                count => format!(
                    "{category}: {run_count} runs {in_releases}; \
                     failures without a known cause (unattributed): {count}"
                ),
            })
        };
        BugCategory::ALL.into_iter().filter_map(of_category).collect()
    }

    fn stale(&self) -> Option<String> {
        let stale: Vec<String> =
            self.stale.iter().map(|(category, release)| format!("{release} ({category})")).collect();
        (!stale.is_empty()).then(|| {
            let releases = stale.join(", ");
            format!(
                "* stale: the stored results of random runs are outdated for these Kafka releases: {releases}. \
                     Trial's simulation or its scenario generator has changed since those runs. To repeat \
                     them, run `trial museum --trials N --era RELEASE`."
            )
        })
    }

    /// Formats the bug catalogue's tables of Kafka bugs and their results as plain text.
    pub fn text(&self) -> String {
        let mut text = table(&self.flaws(Flaw::sentence), &[0, 5]);
        text += &format!("\n{}\n", wrapped(LEGEND, PAGE).join("\n"));
        let unfound = self.unfound();
        if !unfound.is_empty() {
            text += "\nnot found\n";
            for line in unfound {
                let lines = wrapped(&line, PAGE - 4);
                text += &format!("  {}\n", lines.join("\n    "));
            }
        }
        text += &format!("\n{}", table(&self.releases(), &[5]));
        if !mutations().is_empty() {
            text += &format!("\n{}", table(&self.planted(), &[1, 0]));
        }
        for results in &self.book.rungs {
            for one in &results.named {
                let (replay_command, failure_description) = (&one.line, &one.fails_by);
                text += &format!("\n{replay_command}  # {failure_description}");
            }
        }
        let stale = self.stale().map_or(String::new(), |line| wrapped(&line, PAGE).join("\n") + "\n");
        text + &format!("\n{}\n{stale}", self.totals().join("\n"))
    }

    /// Formats the bug catalogue's tables of Kafka bugs and their results as Markdown.
    pub fn markdown(&self) -> String {
        let mut text = markdown_table(
            &self.flaws(|flaw| format!("[{}](scenarios/{}.json)", flaw.sentence(), flaw.scenario)),
        );
        text += &format!("\n{LEGEND}\n");
        let unfound = self.unfound();
        if !unfound.is_empty() {
            let lines: Vec<String> = unfound.iter().map(|line| format!("- {line}")).collect();
            text += &format!("\nNot found:\n\n{}\n", lines.join("\n"));
        }
        if !mutations().is_empty() {
            text += &format!("\n{}", markdown_table(&self.planted()));
        }
        let stale = self.stale().map_or(String::new(), |line| format!("\n{line}\n"));
        text + &format!("\n{}.\n{stale}", self.totals().join(".\n"))
    }

    /// Returns the bug catalogue as JSON: one object for each Kafka bug, and the whole file of stored results.
    pub fn json(&self) -> Value {
        let rows = self.rows().into_iter().map(|row| {
            json!({
                "flaw": row.flaw.key(),
                "source": row.flaw.source(),
                "scenario": row.flaw.scenario,
                "era": row.with.to_string(),
                "mended": row.without.map(|release| release.to_string()),
                "profile": row.search.as_ref().map(|search| row.flaw.category().fault_profiles()[search.profile].name()),
                "properties": row.found.map(|found| &found.properties),
                "trials": row.search.as_ref().map(|search| search.trials),
                "median": row.search.as_ref().and_then(TrialsToFind::median),
                "most": row.search.as_ref().and_then(TrialsToFind::most),
                "micros_of_a_trial": row.search.as_ref().map(|search| search.micros),
                "steps": row.found.and_then(|found| found.shrunk.as_ref()).map(|shrunk| shrunk.steps),
                "steps_written": row.flaw.steps(),
                "quiet": row.quiet.map(|(trials, _)| trials),
                "alarms": row.quiet.map(|(_, unattributed)| unattributed),
                "stale": self.stale.contains(&(row.flaw.category(), row.with)),
            })
        });
        json!({ "flaws": rows.collect::<Vec<_>>(), "book": self.book })
    }
}

/// Shortens the name of a failure's cause for display: `truncation=to-epoch-end` (a rule and its value after the fix)
/// becomes `truncation`. A name without `=` is returned unchanged.
fn rule_of(cause: &str) -> &str {
    cause.split('=').next().unwrap_or(cause)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::museum::results_file::ReleaseResults;

    #[test]
    fn the_fastest_profile_has_the_lowest_median() {
        let mut results = ReleaseResults::new(BugCategory::Replication, kafka::era::RELEASES[0], "f");
        results.trials = 100 * round(BugCategory::Replication);
        results.micros = vec![90_000, 1, 1, 1];
        assert_eq!(search(&results, results.clone().find_mut("a")), None);
        let mut found = results.find_mut("a").clone();
        for base in 0..BASES {
            found.first[0][base] = (base != 4).then_some(base as u64 + 10);
            found.first[1][base] = (base > 4).then_some(1);
        }
        found.first[2] = [Some(90); BASES];
        let search = search(&results, &found).expect("the cause was found");
        assert_eq!((search.profile, search.median(), search.most()), (0, Some(15), None));
        assert_eq!(search.micros, 100);
    }
}
