//! Prints the results of `trial test` as text or JSON, and keeps its JUnit report up to date.

use super::arguments::TestArguments;
use super::junit::{self, JunitCase, Status};
use super::link;
use crate::cli::interrupt;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::security::command_words;
use crate::formats::shell::quoted;
use crate::harness::checks::evidence::{Evidence, Gap};
use crate::harness::checks::stalls::in_seconds;
use crate::harness::checks::{Judged, SeedOutcome};
use crate::harness::explain::coverage;
use crate::harness::plan::RemarkKind;
use crate::harness::real::support;
use crate::harness::run_history::coverage::Coverage;
use crate::harness::run_history::{Fault, RunHistory};
use crate::harness::schedules::{Optional, Profile};
use crate::harness::seeds::{Progress, Repeat, Results, SeedResult, SeedSearch, Shrinking, Shrunk, Witness};
use crate::host::{Clock, Concern};
use crate::test_link::Message;
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::base::layout::{counted, harmless};
use simulator::language::grammar::words::Span;
use simulator::language::syntax::problem::Problem;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub(super) struct Printer<'a> {
    arguments: &'a TestArguments,
    search: &'a SeedSearch<'a>,
    out: &'a mut Out,
    /// The words after the file in the command line that tests a fix. A Rust test has no such line.
    again: Option<String>,
    /// The caveats that were printed. Most are the same for all seeds.
    caveats: BTreeSet<String>,
    /// The test case of each seed so far, if there is a JUnit report.
    cases: BTreeMap<u64, JunitCase>,
    /// The lines of that report about all seeds.
    summary: Vec<String>,
    evidence: Evidence,
}

fn word(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

fn fault_count(result: &SeedResult) -> String {
    counted(result.faults.len() as u64, "fault", "faults")
}

fn saved_scenario(result: &SeedResult) -> Option<&PathBuf> {
    result.found.as_ref()?.scenario.as_ref()
}

impl<'a> Printer<'a> {
    pub fn new(arguments: &'a TestArguments, search: &'a SeedSearch<'a>, out: &'a mut Out) -> Printer<'a> {
        Printer {
            arguments,
            search,
            out,
            again: None,
            caveats: BTreeSet::new(),
            cases: BTreeMap::new(),
            summary: Vec::new(),
            evidence: Evidence::new(search.chaos.profile != Profile::None),
        }
    }

    /// Makes the printer also say with which command a fix is tested.
    pub fn with_command(self) -> Printer<'a> {
        let arguments = self.arguments;
        let mut words: Vec<String> = arguments.security.as_arguments().collect();
        if arguments.isolated {
            words.push("--isolated".to_owned());
        }
        if let Some(path) = &arguments.system {
            words.extend(arguments.rate.map(|rate| format!("--rate {rate}")));
            words.extend(arguments.expect.iter().map(|expectation| format!("--expect {expectation}")));
            words.push(format!("--system {}", word(path)));
        } else {
            words.push("--".to_owned());
            words.extend(command_words(&arguments.command, &self.search.plan.security.users));
        }
        Printer { again: Some(words.join(" ")), ..self }
    }

    pub fn on_progress(&mut self, progress: Progress<'_>) -> Result<(), Problem> {
        match progress {
            Progress::Begins(results) => {
                // A path that cannot be written is reported before any seed runs. If Trial is killed, this
                // report stays.
                self.write_junit(Some(JunitCase::error("the search has not finished".to_owned())))?;
                let SeedSearch { name, plan, jobs, budget, .. } = self.search;
                let mut seeds =
                    results.left.map_or("seeds".to_owned(), |left| counted(left, "seed", "seeds"));
                seeds.extend(
                    budget.map(|budget| {
                        format!(" that start within {}", Span(Micros(budget.as_micros() as u64)))
                    }),
                );
                self.out.error(&format!(
                    "testing {name} on Kafka {release} in {time} time: {seeds}, {at_once} at a time\n",
                    release = plan.setup.era.release,
                    time = if plan.clock == Clock::Real { "real" } else { "virtual" },
                    at_once = results.left.unwrap_or(u64::MAX).min(*jobs as u64)
                ));
            }
            Progress::Measures => {
                self.out.error("running the feed twice without faults, to learn the outputs\n")
            }
            Progress::Judged { result, history, judged } => {
                let cluster = &history.clusters[judged.cluster];
                let run = cluster.service.as_ref().zip(judged.verdict.service.as_ref());
                let is_tested = run
                    .is_none_or(|(service, verdict)| self.evidence.add(service, cluster, &verdict.remarks));
                self.print_verdict(result, history, is_tested);
            }
            Progress::Seed { result, history, judged } => {
                self.add_case(result, &history.coverage());
                match self.arguments.format {
                    // The JSON object has the paths of the files.
                    Format::Json => self.out.line(&harmless(&self.json(result, history, judged).to_string())),
                    Format::Text => self.files(result).iter().for_each(|line| self.say(&format!("  {line}"))),
                }
                if self.arguments.link.is_linked() {
                    link::send_seed(result, history, judged, self.search.plan.clock)?;
                }
            }
            // Shrinking takes long, and a CI job may be ended meanwhile.
            Progress::SeedsDone(results) => {
                self.summary =
                    [self.faults_in_short(results), coverage::omissions(&results.coverage)].concat();
                self.write_junit(self.case_of_rest(results))?;
            }
            Progress::Shrinks(result) => self.out.error(&format!(
                "shrinking the {} of seed {}, which takes several runs\n",
                fault_count(result),
                result.seed
            )),
            Progress::Concluded(result) => {
                let lines = self.conclusion(result);
                for line in &lines {
                    self.say(line);
                }
                if let Some(case) = self.cases.get_mut(&result.seed) {
                    case.lines.extend(lines);
                }
                if let Some(Shrinking::Shrunk(_, run)) = &result.shrinking
                    && self.arguments.link.is_linked()
                {
                    link::send(&Message::Shrunk { seed: result.seed, hash: run.hash })?;
                }
            }
        }
        Ok(())
    }

    /// Adds the problem that has ended the search to the JUnit report, unless that is what cannot be written.
    pub fn on_problem(&self, problem: &Problem) {
        self.write_junit(Some(JunitCase::error(problem.to_string()))).ok();
    }

    /// Prints the last lines. Returns whether the search has tested too little for a verdict.
    pub fn finish(mut self, results: &Results) -> Result<bool, Problem> {
        let gaps = if results.failed().next().is_none() { self.evidence.gaps() } else { Vec::new() };
        let not_judged_because = (!gaps.is_empty()).then(|| {
            format!("not judged: {}", Vec::from_iter(gaps.into_iter().map(Gap::sentence)).join("; "))
        });
        let of_all = not_judged_because.clone().filter(|_| !self.search.is_interrupted());
        let of_all = of_all.map(|why| JunitCase::other("all seeds".to_owned(), Status::Failed, why));
        self.write_junit(self.case_of_rest(results).into_iter().chain(of_all))?;
        for stopped in &results.stopped {
            let at = stopped.at.millis() / 1000;
            self.say(&format!("seed {} not judged: stopped at {at} s; {}", stopped.seed, stopped.awaited));
            self.say(&format!(
                "  its logs are beside its session: trial view {}",
                word(&stopped.found.session)
            ));
        }
        if results.failed().next().is_none() {
            for line in self.faults_in_short(results) {
                self.say(&line);
            }
        }
        let seeds = counted(results.seeds.len() as u64, "seed", "seeds");
        if let Some(why) = not_judged_because {
            let rest = self.rest(results).map_or(String::new(), |(_, rest)| format!("; {rest}"));
            self.say(&format!("{seeds} {why}{rest}"));
            return Ok(true);
        }
        let mut line = match results.failed().count() {
            0 if results.seeds.is_empty() => "not judged: no seed has run".to_owned(),
            0 => format!("{seeds} ok"),
            failures => format!("{failures} of {seeds} FAILED"),
        };
        let is_not_judged =
            |result: &&SeedResult| !result.fails() && matches!(result.outcome, SeedOutcome::NotJudged(_));
        let not_judged = results.seeds.iter().filter(is_not_judged).count();
        if not_judged > 0 {
            line += &format!(", {not_judged} of them not judged");
        }
        line.extend(stalls(results).map(|clause| format!("; {clause}")));
        if let Some((_, rest)) = self.rest(results) {
            line += &format!("; {rest}");
        }
        let mut untested: BTreeMap<&str, usize> = BTreeMap::new();
        for remark in results.seeds.iter().flat_map(|result| &result.untested) {
            *untested.entry(&remark.message).or_default() += 1;
        }
        for (what, count) in untested {
            let seeds =
                if count < results.seeds.len() { format!(" in {count} of them") } else { String::new() };
            line += &format!("; NOT TESTED{seeds}: {what}");
        }
        self.say(&line);
        // A part of a search may have no seeds, but a budget must not end before the first.
        Ok(results.seeds.is_empty() && results.left != Some(0))
    }

    /// Returns the lines that say which random faults the search has had, and which not.
    fn faults_in_short(&self, results: &Results) -> Vec<String> {
        let mut lines = [results.coverage.windows.lines(), coverage::summary(&results.coverage)].concat();
        let chaos = &self.search.chaos;
        // The summary names `lose_bootstrap` if it would make a difference.
        let is_offered = |kind: &Optional| !chaos.with.contains(kind) && *kind != Optional::LoseBootstrap;
        let left_out = Optional::ALL.into_iter().filter(is_offered);
        let mut names: Vec<&str> = left_out.map(Optional::name).collect();
        // Some services get new partitions without the option.
        names.retain(|name| results.coverage.possible.iter().all(|cell| cell.kind != *name));
        if !lines.is_empty() && !names.is_empty() && chaos.profile.reaches_application() {
            lines.push(format!("for more kinds of faults: --with {}", names.join(",")));
        }
        lines
    }

    /// Prints a line for the reader. Standard output has only JSON if that is the format, or if a Rust test reads it.
    fn say(&mut self, line: &str) {
        if self.arguments.format == Format::Json || self.arguments.link.is_linked() {
            self.out.error(&format!("{}\n", harmless(line)));
        } else {
            self.out.line(&harmless(line));
        }
    }

    fn print_verdict(&mut self, result: &SeedResult, history: &RunHistory, is_tested: bool) {
        for caveat in &history.caveats {
            let heading = match caveat.concern {
                Concern::Repeat => "warning: a run may not repeat",
                Concern::RefusedConnection | Concern::Sharing | Concern::Discarded | Concern::Advice => {
                    "note"
                }
                // The host has warned of real data at once. The others matter only if something goes wrong.
                Concern::RealData | Concern::Minor | Concern::RefusedCall => continue,
            };
            if self.caveats.insert(caveat.text.clone()) {
                self.out.error(&format!("{heading}: {}\n", harmless(&caveat.text)));
            }
        }
        if self.arguments.format == Format::Json {
            return;
        }
        let verdict = match result.outcome {
            SeedOutcome::Failed(_) => "FAILS: ",
            _ if result.fails() => "DIFFERS: ",
            // The headline begins with the verdict.
            SeedOutcome::NotJudged(_) => "",
            SeedOutcome::Passed if is_tested => "ok: ",
            SeedOutcome::Passed => "not judged: ",
        };
        self.say(
            format!("seed {} {verdict}{}", result.seed, result.report.headline).trim_end_matches([':', ' ']),
        );
        // This explanation has been on standard error. That of the shrunk run has fewer faults that could mislead.
        let explained = if result.is_to_be_shrunk { result.report.split_lines().0.len() } else { 0 };
        for line in &details(result)[explained..] {
            self.say(&format!("  {line}"));
        }
    }

    fn json(&self, result: &SeedResult, history: &RunHistory, judged: &Judged) -> Value {
        let cluster = &history.clusters[judged.cluster];
        json!({
            "seed": result.seed,
            "ok": !result.outcome.is_failure(),
            "hash": format!("{:016x}", history.hash()),
            "virtual_ms": history.virtual_millis(),
            "era": cluster.era.to_string(),
            "faults": history.fault_count(),
            "coverage": history.coverage(),
            "added_settings": history.added_settings.iter().map(|(name, value)| (name.clone(), json!(value))).collect::<serde_json::Map<_, _>>(),
            "summary": result.report.headline,
            "details": result.report.lines,
            "explanation": result.report.explanation,
            "kafka_failures": cluster.kafka_failures.iter().map(|failure| failure.name()).collect::<Vec<_>>(),
            "caveats": history.caveats.iter().map(|caveat| &caveat.text).collect::<Vec<_>>(),
            "verdict": judged.verdict,
            "clock": self.search.plan.clock,
            "repeats": result.repeats(),
            "difference": result.repeat.as_ref().and_then(Repeat::difference),
            "differing_call": result.repeat.as_ref().and_then(Repeat::call),
            "only_first_run_differs": result.repeat.as_ref().is_some_and(Repeat::is_only_first_different),
            "found": saved_scenario(result).map(|path| path.to_string_lossy()),
            "session": result.found.as_ref().map(|found| found.session.to_string_lossy()),
        })
    }

    /// Returns the lines that name the saved files of a seed.
    fn files(&self, result: &SeedResult) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(found) = result.found.as_ref().filter(|_| !result.outcome.is_failure()) {
            lines.push(format!("see the whole run with: trial view {}", word(&found.session)));
        } else if self.search.keep_going
            && let Some(path) = saved_scenario(result)
        {
            // Without that option there is one failure, whose conclusion names its file.
            lines.push(format!("saved as {}", word(path)));
        }
        lines
    }

    /// Returns the lines that say how a failure was shrunk, and how to repeat it.
    fn conclusion(&self, result: &SeedResult) -> Vec<String> {
        let (Some(shrinking), Some(found)) = (&result.shrinking, &result.found) else { return Vec::new() };
        let count = fault_count(result);
        let (report, session) = match shrinking {
            Shrinking::Shrunk(_, run) => (&run.report, &run.found.session),
            _ => (&result.report, &found.session),
        };
        let heading = match shrinking {
            Shrinking::NotTried => None,
            Shrinking::Shrunk(shrunk, _) => {
                Some(format!("shrunk from {count} to {}: {}", remaining(shrunk), report.headline))
            }
            Shrinking::Interrupted => Some(format!("not shrunk: stopped by {}", interrupt::cause())),
            Shrinking::NotRepeated => {
                Some(format!("not shrunk: the failure did not come back, so the file has all {count}"))
            }
        };
        let mut lines = Vec::new();
        if let Some(heading) = heading {
            lines.push(heading);
            lines.extend(report.split_lines().0.iter().map(|line| format!("  {line}")));
        }
        if let Shrinking::Shrunk(_, run) = shrinking {
            lines.extend(about_witness(run.witness).map(|line| format!("  {line}")));
            if !run.dropped.is_empty() {
                let names = Vec::from_iter(run.dropped.iter().map(|name| name.text())).join(", ");
                lines.push(format!("  it also fails without {names}"));
            }
        }
        let file = found.scenario.as_ref().or(self.search.own_scenario.as_ref());
        if let Some(again) = &self.again {
            lines.push(match file {
                Some(file) => format!("test your fix with: trial test {} {again}", word(file)),
                None => format!("test your fix with the same options and `--seed {}`", result.seed),
            });
        }
        lines.push(format!("see the whole run with: trial view {}", word(session)));
        // Real Kafka has neither security nor the control API, which most tests use.
        let plan = &self.search.plan;
        let can_confirm = plan.clock == Clock::Virtual
            && plan.service.is_fed()
            && plan.setup.validate().is_ok_and(|ready| support::check(&ready, &plan.setup.era).is_ok())
            && self.arguments.security.as_arguments().next().is_none();
        if let (Some(again), Some(file)) = (&self.again, file)
            && can_confirm
        {
            lines.push(format!("try it on real Kafka with: trial confirm {} {again}", word(file)));
        }
        lines
    }

    fn add_case(&mut self, result: &SeedResult, coverage: &Coverage) {
        if self.arguments.junit.is_none() {
            return;
        }
        let without_fault = result.untested.iter().find(|remark| remark.kind == RemarkKind::NoFault);
        let mut case = JunitCase {
            name: format!("seed {}", result.seed),
            took: result.took,
            status: Status::Passed,
            headline: result.report.headline.clone(),
            lines: [details(result), self.files(result), coverage::effects(coverage)].concat(),
        };
        if result.fails() {
            case.status = Status::Failed;
        } else if let Some(remark) = without_fault {
            case.status = Status::Skipped;
            case.lines.insert(0, std::mem::replace(&mut case.headline, remark.line()));
        } else if matches!(result.outcome, SeedOutcome::NotJudged(_)) {
            case.status = Status::Skipped;
        }
        self.cases.insert(result.seed, case);
    }

    /// Says why further seeds have not run, if any have not, with the status of their test case.
    fn rest(&self, results: &Results) -> Option<(Status, String)> {
        let has_stopped = !self.search.keep_going && results.failed().next().is_some();
        match results.left {
            Some(0) => None,
            left if self.search.is_interrupted() => {
                let before = left.map_or(String::new(), |left| format!(" before {left} more"));
                Some((Status::Error, format!("stopped by {}{before}", interrupt::cause())))
            }
            _ if results.seeds.iter().any(|result| result.has_failed_control) => {
                Some((Status::Skipped, "the other seeds would fail for the same reason".to_owned()))
            }
            Some(left) if has_stopped => {
                Some((Status::Skipped, format!("--keep-going runs the other {left}")))
            }
            Some(left) => Some((Status::Skipped, format!("the budget has ended before {left} more"))),
            None => None,
        }
    }

    /// Returns the case for the seeds that have not run, if there are any, or if shrinking was interrupted.
    fn case_of_rest(&self, results: &Results) -> Option<JunitCase> {
        let name = results.left.map_or("more seeds".to_owned(), |left| format!("{left} more seeds"));
        if self.search.is_interrupted() {
            return Some(JunitCase::other(name, Status::Error, format!("stopped by {}", interrupt::cause())));
        }
        self.rest(results).map(|(status, why)| JunitCase::other(name, status, why))
    }

    /// Writes the cases of the seeds so far, followed by `last`.
    fn write_junit(&self, last: impl IntoIterator<Item = JunitCase>) -> Result<(), Problem> {
        let Some(path) = &self.arguments.junit else { return Ok(()) };
        let cases: Vec<JunitCase> = self.cases.values().cloned().chain(last).collect();
        junit::write(path, &self.search.name, &cases, &self.summary)
    }
}

/// Returns the lines below the headline of a seed.
fn details(result: &SeedResult) -> Vec<String> {
    let mut lines = result.report.lines.clone();
    if let Some(repeat) = &result.repeat {
        lines.extend(repeat.lines(result.seed));
    }
    lines
}

/// Returns a clause about the stalls that have not failed their seeds, if there are any.
fn stalls(results: &Results) -> Option<String> {
    let stalled =
        results.seeds.iter().filter_map(|result| Some((result.stall.as_ref()?.waited, result.seed)));
    let count = stalled.clone().count();
    let (longest, seed) = stalled.max()?;
    Some(format!("STALLED in {count} of them, for up to {} (seed {seed})", in_seconds(longest)))
}

fn about_witness(witness: Witness) -> Option<&'static str> {
    match witness {
        Witness::AsFound => None,
        Witness::Replaced => {
            Some("the seed had an authorization error, and this ordinary fault has the same result")
        }
        Witness::Irreplaceable => {
            Some("a timeout or an outage in place of the authorization error did not have this result")
        }
    }
}

/// Describes the faults that remain after shrinking.
fn remaining(Shrunk { faults, repetitions, checks, failures }: &Shrunk<Fault>) -> String {
    let mut text = faults.len().to_string();
    if !faults.is_empty() {
        let verbs: Vec<&str> = faults.iter().map(|fault| fault.cell.kind).collect();
        text += &format!(" ({})", verbs.join(", "));
    }
    if *repetitions > 1 {
        text += &format!(", repeated {repetitions} times");
    }
    if *checks > 1 {
        text += &format!("; that failed in {failures} of {checks} more runs");
    }
    text
}
