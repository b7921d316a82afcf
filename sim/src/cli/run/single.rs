//! `trial run` for one scenario file: prints its run in one release, and a table with the result in each release.

use super::arguments::RunArguments;
use super::charts::run_as_asked;
use super::verdicts::{comparison_with_file, demanded, difference_lines, eras_of, outcome, why_not};
use crate::cli::disks::Disks;
use crate::cli::identity::identity;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::commands::what_if;
use crate::output::contrast::{self, Compared};
use crate::output::{outline_text, run_report};
use kafka::era::Era;
use simulator::base::layout::{page, table, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::{Aborted, RunResult, first_era, run as run_trial, seed_of};
use simulator::simulation::metrics_report;
use simulator::story::Zoom;

/// In an outline with more releases than this, releases with the same result share a row.
const MOST_ROWS: usize = 5;

/// The result of the scenario in one release.
struct Release {
    era: Era,
    verdict: String,
    /// Whether the verdict is the one in the file.
    comparison_with_file: String,
    compared: Compared,
    /// The lines that say how the result differs from the one in the file.
    differences: Vec<String>,
}

/// The command for one file.
struct Single<'a> {
    arguments: &'a RunArguments,
    ready: &'a ValidScenario,
    seed: u64,
    /// The level of the story, or `None` for the outline.
    zoom: Option<Zoom>,
}

/// Runs one scenario file in each of its releases.
pub fn run(
    arguments: &RunArguments,
    ready: &ValidScenario,
    disks: Option<&Disks>,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let seed = seed_of(ready, arguments.which.seed);
    let single = Single { arguments, ready, seed, zoom: arguments.zoom.unwrap_or_default().zoom() };
    let era = first_era(ready);
    let result =
        run_as_asked(arguments, ready, era, seed, true).map_err(|aborted| single.abort(*aborted, out))?;
    disks.map_or(Ok(()), |disks| disks.write(ready, era, seed, &result.world))?;
    single.print_run(&result, out);
    if result.unmodelled.is_some() {
        out.not_judged(result.unmodelled.as_ref());
        print_wrapped(&run_report::hash_line(ready, &result), out);
        return Ok(CommandOutcome::AsExpected);
    }
    let wanted = demanded(arguments, ready, era);
    let why_impossible = why_not(ready, wanted, &result);
    let mut total =
        if why_impossible.is_some() { CommandOutcome::AsExpected } else { outcome(wanted, &result) };
    let mut releases = vec![single.release(&result)];
    let mut cause = possible_cause(ready, &result);
    // The verdict has already named a condition that has ended the printed run.
    if result.unmet.is_some() {
        releases[0].differences.clear();
    }
    for other in eras_of(arguments, ready).into_iter().filter(|other| other.release != era.release) {
        let Ok(result) = run_trial(ready, other, seed, !ready.scenario().expect_notes.is_empty()) else {
            single.print_table(&releases, out);
            let Err(aborted) = run_trial(ready, other, seed, true) else {
                unreachable!("a run must behave the same when its events are recorded")
            };
            out.line("");
            return Err(single.abort(*aborted, out));
        };
        total = total.max(outcome(demanded(arguments, ready, other), &result));
        releases.push(single.release(&result));
        out.not_judged(result.unmodelled.as_ref());
        cause = cause.or(possible_cause(ready, &result));
    }
    out.possible_cause(ready, cause);
    single.print_table(&releases, out);
    if single.zoom.is_none() {
        for sentence in run_report::why_other_releases_differ(ready, &result) {
            print_wrapped(&sentence, out);
        }
    }
    if let Some(why) = why_impossible {
        print_wrapped(&format!("This scenario cannot happen in Kafka {era}. {why}"), out);
    }
    single.print_differences(&releases, out);
    single.print_end(&result, out);
    if single.zoom.is_none() {
        print_wrapped(&how_to_see_more(&releases), out);
    }
    Ok(total)
}

impl Single<'_> {
    fn release(&self, result: &RunResult) -> Release {
        let wanted = demanded(self.arguments, self.ready, &result.era);
        // The summary of an outline has the damage, and the table has the figures in which the releases differ.
        let verdict =
            if self.zoom.is_some() { run_report::in_full(result) } else { run_report::judged(result) };
        Release {
            era: result.era.clone(),
            compared: Compared::of(self.ready, result, verdict.clone()),
            verdict,
            comparison_with_file: comparison_with_file(self.ready, wanted, result),
            differences: if result.unmodelled.is_none() {
                difference_lines(wanted, result)
            } else {
                Vec::new()
            },
        }
    }

    fn print_run(&self, result: &RunResult, out: &mut Out) {
        match self.zoom {
            Some(zoom) => {
                out.line(&identity(self.ready, &result.era, self.seed));
                out.text(&run_report::story(self.ready, result, zoom, out.color()));
            }
            None => out.text(&outline_text::text(self.ready, result, out.color())),
        }
        self.print_remarks_on_file(out);
        out.warnings(&result.warnings());
    }

    /// Prints the notes and warnings about the file. They follow the run, so that the output begins with its title.
    fn print_remarks_on_file(&self, out: &mut Out) {
        out.notes(self.ready);
        out.warnings(&self.ready.warnings());
    }

    /// Prints the events up to a step that could not be executed, and returns the error.
    fn abort(&self, aborted: Aborted, out: &mut Out) -> Problem {
        match self.zoom {
            Some(zoom) => {
                out.line(&identity(self.ready, &aborted.era, aborted.seed));
                out.text(&run_report::story_so_far(self.ready, &aborted, zoom, out.color()));
            }
            None => out.text(&outline_text::text_so_far(self.ready, &aborted, out.color())),
        }
        if aborted.era == *first_era(self.ready) {
            self.print_remarks_on_file(out);
        }
        Problem::from(Box::new(aborted))
    }

    fn print_table(&self, releases: &[Release], out: &mut Out) {
        let compared: Vec<&Compared> = releases.iter().map(|release| &release.compared).collect();
        let contrasts = contrast::cells(&compared);
        let has_contrasts = contrasts.iter().any(|cell| !cell.is_empty());
        // An outline has just given the verdict of the first release.
        let has_verdicts =
            self.zoom.is_some() || releases.iter().any(|release| release.verdict != releases[0].verdict);
        let shares_rows = self.zoom.is_none() && releases.len() > MOST_ROWS;
        let mut rows: Vec<Vec<String>> = Vec::new();
        for (release, contrast) in releases.iter().zip(contrasts) {
            let mut row = vec![release.era.to_string()];
            row.extend(has_verdicts.then(|| release.verdict.clone()));
            row.extend(has_contrasts.then_some(contrast));
            row.push(release.comparison_with_file.clone());
            match rows.iter_mut().find(|known| shares_rows && known[1..] == row[1..]) {
                Some(known) => known[0] += &format!(" {}", release.era),
                None => rows.push(row),
            }
        }
        out.line("");
        out.text(&table(&rows, &[0, 2, 1, 3]));
    }

    fn print_differences(&self, releases: &[Release], out: &mut Out) {
        let seed = self.seed;
        for (index, Release { era, differences, .. }) in releases.iter().enumerate() {
            if differences.is_empty() {
                continue;
            }
            out.line("");
            print_wrapped(
                &format!("the result in Kafka {era} with seed {seed} is not what the scenario file expects:"),
                out,
            );
            for line in differences {
                print_wrapped(&format!("  {line}"), out);
            }
            if index > 0 {
                out.line(&format!("  to see this run: `{}`", again(self.arguments, self.ready, era, seed)));
            }
        }
    }

    /// Prints the variations, the metrics and the hash of the printed run.
    fn print_end(&self, result: &RunResult, out: &mut Out) {
        let RunArguments { overrides, settings, metrics, .. } = self.arguments;
        if self.ready.asked.is_none() && overrides.rule.is_empty() && settings.set.is_empty() {
            let table = what_if::text(self.ready, self.seed, result, self.arguments.workers.jobs);
            if !table.is_empty() {
                out.text(&format!("\n{table}"));
            }
        }
        if *metrics {
            out.text(&metrics_report::text(&result.world));
        }
        out.text(&metrics_report::charts(&result.world));
        if self.zoom.is_some() {
            out.line("");
        }
        print_wrapped(&run_report::hash_line(self.ready, result), out);
    }
}

/// Returns the last line of an outline.
fn how_to_see_more(releases: &[Release]) -> String {
    let other_release = if releases.len() > 1 { " `--era RELEASE` prints another release." } else { "" };
    format!("To see more, add `--zoom story`, or open the run with `trial view`.{other_release}")
}

fn print_wrapped(text: &str, out: &mut Out) {
    for line in wrapped(text, page()) {
        out.line(&line);
    }
}

/// Returns the `trial run` command that repeats one run and prints its story.
fn again(arguments: &RunArguments, ready: &ValidScenario, kafka_release: &Era, seed: u64) -> String {
    let scenario_file = &ready.parsed.source.name;
    let mut call = format!("trial run {scenario_file} --era {kafka_release}");
    if seed != seed_of(ready, None) {
        call += &format!(" --seed {seed}");
    }
    for (flag, given) in [("--rule", &arguments.overrides.rule), ("--set", &arguments.settings.set)] {
        given.iter().for_each(|(name, value)| call += &format!(" {flag} {name}={value}"));
    }
    call
}
