//! `trial test`: runs the user's service or test against a cluster with random faults, once for each seed.

mod arguments;
mod embedded;
mod found;
mod junit;
mod repeat;
mod run;
mod shrink;

pub use arguments::Test;
pub(crate) use embedded::Embedded;

use super::args::Format;
use super::new::quoted;
use super::out::Out;
use super::security::command_words;
use super::served::Cluster;
use super::{Outcome, interrupt};
use crate::serve::chaos::{Fault, Faults, Profile};
use crate::serve::session::service::Kind;
use crate::serve::{self, Clock};
use found::Found;
use kafka::time::Time;
use repeat::Repeat;
use run::{Failure, Report, Run, Subject};
use shrink::{Shrinker, Shrunk, repeated};
use simulator::observers::trace::layout::{counted, harmless};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::step::Service;
use simulator::search::explore::parts::Part;
use simulator::search::jobs::{self, Jobs};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// The runs that check whether a shrunk failure comes back, if its seed does not repeat exactly.
const CHECKS: usize = 4;

/// The command line, or a Rust test.
struct Caller<'a> {
    /// The name of the program under test.
    name: String,
    interrupted: &'a AtomicBool,
    is_embedded: bool,
}

/// Runs `trial test`.
pub(super) fn test(arguments: &Test, out: &mut Out) -> Result<Outcome, Problem> {
    let (name, interrupted) = (found::name_of(&arguments.command), interrupt::flag()?);
    Ok(run_all(arguments, Caller { name, interrupted, is_embedded: false }, out)?.0)
}

/// Returns the clock that the options ask for, or else the virtual one if it works.
fn clock(arguments: &Test, out: &Out) -> Result<Clock, Problem> {
    let needs = (arguments.clock.map(|_| "`--clock virtual`")).or(arguments.twice.then_some("`--twice`"));
    if arguments.clock == Some(Clock::Real) {
        let problem =
            || Problem::new("`--twice` needs the virtual clock").help("in real time, no run repeats exactly");
        return if arguments.twice { Err(problem()) } else { Ok(Clock::Real) };
    }
    match (serve::obstacle(), needs) {
        (None, _) => Ok(Clock::Virtual),
        (Some(why), Some(option)) => {
            Err(Problem::new(format!("{option} needs virtual time, which does not work here: {why}"))
                .help("without the option, the command runs in real time"))
        }
        (Some(why), None) => {
            out.error(&format!(
                "note: using `--clock real`, because virtual time does not work here: {why}\n"
            ));
            Ok(Clock::Real)
        }
    }
}

/// Runs the seeds. Returns the outcome, and the first seed that has failed.
fn run_all(arguments: &Test, caller: Caller<'_>, out: &mut Out) -> Result<(Outcome, Option<u64>), Problem> {
    if arguments.command.is_empty() {
        let help = "give it after `--`, as in: trial test --feed orders -- python billing.py";
        return Err(Problem::new("there is no command to test").help(help));
    }
    if let Some(word) = arguments.stray.first() {
        return Err(
            Problem::new(format!("`{}` is a second file", word.display())).help("give only one before `--`")
        );
    }
    let cluster = Cluster {
        file: arguments.file.as_deref(),
        era: arguments.which.era.as_deref(),
        brokers: arguments.brokers,
        set: &arguments.settings.set,
    };
    let mut is_in_file = false;
    let with_options = |of_file: Option<Service>| {
        let service = arguments.service(of_file.clone())?;
        is_in_file = of_file.as_ref() == Some(&service) && cluster.era.is_none() && cluster.set.is_empty();
        Ok(Some(service))
    };
    let (mut setup, ready) = cluster.setup(with_options, out)?;
    let security =
        arguments.security.apply((&mut setup, &ready), &std::net::Ipv4Addr::LOCALHOST.to_string(), out)?;
    let service = ready.scenario().service().expect("the scenario has been given a service");
    out.warnings(&unfed_inputs(service));
    let profile = service.chaos.as_deref().map_or(Ok(Profile::Services), Profile::read);
    let profile =
        profile.map_err(|expected| Problem::new(format!("`chaos` in the `service` step: {expected}")))?;
    Faults::new(profile, (0, Clock::Real), &ready, &setup.era)?;
    let only = arguments.which.seed.or(ready.scenario().seed.filter(|_| arguments.seeds.is_none()));
    let (first, count) = only.map_or_else(
        || arguments.seeds.as_ref().map_or((0, 10), |it| (it.start, it.end - it.start)),
        |seed| (seed, 1),
    );
    let part = arguments.part.unwrap_or(Part { number: 1, of: 1 });
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let clock = clock(arguments, out)?;
    let mut tester = Tester {
        arguments,
        subject: Subject {
            setup,
            security,
            profile,
            clock,
            command: &arguments.command,
            memory: arguments.memory << 20,
        },
        caller,
        jobs: arguments.workers.jobs.unwrap_or(if clock == Clock::Real {
            2 * processors
        } else {
            processors
        }),
        count: part.share_of(count),
        is_in_file: is_in_file && profile == Profile::None,
        cases: Vec::new(),
        failed: Vec::new(),
    };
    found::probe(&arguments.found)?;
    tester.write_junit()?;
    #[cfg(unix)]
    crate::serve::processes::allow_more_files();
    tester.run_seeds(&|index| first + part.in_whole(index), out)?;
    tester.write_junit()?;
    for failed in std::mem::take(&mut tester.failed) {
        tester.conclude(&failed, out)?;
    }
    tester.write_junit()?;
    Ok((tester.summarize(out), tester.cases.iter().find(|case| !case.is_ok).map(|case| case.seed)))
}

/// Returns a warning for each expectation whose input is neither fed nor the output of another one.
fn unfed_inputs(service: &Service) -> Vec<String> {
    let written: Vec<_> = service.fed().chain(service.expectations().flat_map(|one| one.outputs)).collect();
    let unfed = service.expectations().filter(|one| service.is_fed() && !written.contains(&one.input));
    let fed = service.feed.0.join(", ");
    unfed
        .map(|one| format!("warning: `{one}` has the input `{}`, but Trial feeds only {fed}", one.input))
        .collect()
}

struct Tester<'a> {
    arguments: &'a Test,
    subject: Subject<'a>,
    caller: Caller<'a>,
    jobs: usize,
    /// The number of seeds to run.
    count: u64,
    /// Whether the user's file alone describes a run, so that no other scenario needs to be saved.
    is_in_file: bool,
    cases: Vec<junit::Case>,
    /// The first seed with each kind of failure.
    failed: Vec<Failed>,
}

struct Failed {
    run: Run,
    /// When the record that shows the failure was last handled.
    focus: Option<Time>,
    found: Found,
    /// Whether a scenario file was saved.
    has_scenario: bool,
    /// Whether a second run of the seed was the same.
    is_exact: bool,
}

/// Prints a line for the reader. Standard output has only JSON if that is the format.
fn say(format: Format, line: &str, out: &mut Out) {
    match format {
        Format::Text => out.line(&harmless(line)),
        Format::Json => out.error(&format!("{}\n", harmless(line))),
    }
}

fn word(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

impl Tester<'_> {
    fn is_interrupted(&self) -> bool {
        self.caller.interrupted.load(Ordering::Relaxed)
    }

    fn write_junit(&self) -> Result<(), Problem> {
        let skipped = self.count - self.cases.len() as u64;
        self.arguments
            .junit
            .iter()
            .try_for_each(|path| junit::write(path, &self.caller.name, &self.cases, skipped))
    }

    /// Runs the seeds until one fails, or all of them with `--keep-going`. `seed` returns the seed with an index.
    fn run_seeds(&mut self, seed: &(dyn Fn(u64) -> u64 + Sync), out: &mut Out) -> Result<(), Problem> {
        let (arguments, subject, interrupted) = (self.arguments, &self.subject, self.caller.interrupted);
        let (seeds, at_once) = (counted(self.count, "seed", "seeds"), self.jobs.min(self.count as usize));
        let time = if subject.clock == Clock::Real { "real" } else { "virtual" };
        out.error(&format!(
            "testing {} on Kafka {} in {time} time: {seeds}, {at_once} at a time\n",
            self.caller.name, subject.setup.era.release
        ));
        let enough = AtomicBool::new(false);
        let is_cancelled = || enough.load(Ordering::Relaxed) || interrupted.load(Ordering::Relaxed);
        let job = |index: usize| {
            let once = || subject.run(subject.of_seed(seed(index as u64))?, subject.profile, &is_cancelled);
            let Some(run) = once()? else { return Ok(None) };
            let runs_twice = subject.clock == Clock::Virtual && (arguments.twice || run.failure().is_some());
            let repeat = runs_twice.then(once).transpose()?.flatten().map(|second| Repeat::of(&run, &second));
            Ok(Some((run.report(), run, repeat)))
        };
        let (mut cases, mut failed, mut problem) = (Vec::new(), Vec::<Failed>::new(), None);
        let mut caveats = BTreeSet::new();
        let mut take = |result: Result<Option<(Report, Run, Option<Repeat>)>, Problem>| {
            let Some((report, run, repeat)) = result? else { return Ok(false) };
            for caveat in run.caveats.iter().filter(|it| !it.is_minor && caveats.insert(it.text.clone())) {
                out.error(&format!("warning: a run may not repeat: {}\n", harmless(&caveat.text)));
            }
            let (failure, focus) = (run.failure(), report.explanation.as_ref().and_then(|it| it.focus()));
            let saved = failure.map(|_| self.save(&run)).transpose()?;
            let case = self.print((&run, repeat.as_ref()), report, saved.as_ref(), out);
            let goes_on = case.is_ok || arguments.keep_going;
            cases.push(case);
            if let Some((found, has_scenario)) =
                saved.filter(|_| failed.iter().all(|it| it.run.failure() != failure))
            {
                let is_exact = repeat.as_ref().is_some_and(Repeat::is_same);
                failed.push(Failed { run, focus, found, has_scenario, is_exact });
            }
            Ok(goes_on)
        };
        let all =
            Jobs { count: self.count as usize, threads: Some(self.jobs), at_most: None, stop: interrupted };
        jobs::in_parallel(&all, job, |result, bar| {
            let goes_on =
                bar.suspend(|| take(result)).unwrap_or_else(|error| problem.replace(error).is_some());
            enough.store(!goes_on, Ordering::Relaxed);
            goes_on
        });
        (self.cases, self.failed) = (cases, failed);
        problem.map_or(Ok(()), Err)
    }

    /// Saves the files of a failing run. Returns them, and whether a scenario is among them.
    fn save(&self, run: &Run) -> Result<(Found, bool), Problem> {
        let found = Found::save(run, &self.arguments.found, &self.caller.name)?;
        let has_scenario = !self.is_in_file
            && !run.was_reset
            && run.failure() != Some(Failure::Service(Kind::NeverConnected));
        if has_scenario {
            found.write_scenario(&run.with_faults(&run.faults, false)?)?;
        }
        Ok((found, has_scenario))
    }

    fn print(
        &self,
        (run, repeat): (&Run, Option<&Repeat>),
        report: Report,
        saved: Option<&(Found, bool)>,
        out: &mut Out,
    ) -> junit::Case {
        let (Report { headline, mut lines, mut data, .. }, seed) = (report, run.setup.seed);
        let scenario = saved.filter(|(_, has_scenario)| *has_scenario).map(|(found, _)| found.scenario());
        let session = saved.map(|(found, _)| found.session());
        let repeats = repeat.map(Repeat::is_same);
        lines.extend(repeat.iter().flat_map(|it| it.lines(run)).map(|line| harmless(&line).into_owned()));
        if self.arguments.keep_going {
            lines.extend(scenario.iter().map(|path| format!("saved as {}", harmless(&word(path)))));
        }
        match self.arguments.format {
            Format::Text => {
                let verdict = match (saved, repeats) {
                    (Some(_), _) => "FAILS",
                    (None, Some(false)) => "DIFFERS",
                    (None, _) => "ok",
                };
                out.line(format!("seed {seed} {verdict}: {headline}").trim_end_matches([':', ' ']));
                lines.iter().for_each(|line| out.line(&format!("  {line}")));
            }
            Format::Json => {
                data["clock"] = serde_json::json!(self.subject.clock);
                data["repeats"] = repeats.into();
                data["difference"] = repeat.and_then(Repeat::difference).into();
                data["found"] = scenario.map(|path| path.to_string_lossy().into_owned()).into();
                data["session"] = session.map(|path| path.to_string_lossy().into_owned()).into();
                out.line(&harmless(&data.to_string()));
            }
        }
        junit::Case {
            seed,
            took: run.took,
            is_ok: saved.is_none() && repeats != Some(false),
            headline,
            lines,
        }
    }

    /// Shrinks a failure, and says how to repeat it.
    fn conclude(&mut self, failed: &Failed, out: &mut Out) -> Result<(), Problem> {
        let (Failed { run, found, has_scenario, .. }, format) = (failed, self.arguments.format);
        let mut lines = Vec::new();
        if *has_scenario && !self.arguments.no_shrink && !run.faults.is_empty() {
            let count = counted(run.faults.len() as u64, "fault", "faults");
            out.error(&format!(
                "shrinking the {count} of seed {}, which takes several runs\n",
                run.setup.seed
            ));
            lines.push(match self.shrink(failed)? {
                Some(Shrunk { faults, repetitions, failures }) => {
                    found.write_scenario(&run.with_faults(&repeated(&faults, repetitions), true)?)?;
                    let repeats = if repetitions > 1 {
                        format!(", repeated {repetitions} times")
                    } else {
                        String::new()
                    };
                    let checked = (!failed.is_exact)
                        .then(|| format!("; that failed in {failures} of {CHECKS} more runs"));
                    let verbs = Vec::from_iter(faults.iter().filter_map(Fault::verb)).join(", ");
                    let verbs = if verbs.is_empty() { verbs } else { format!(" ({verbs})") };
                    format!(
                        "shrunk from {count} to {}{verbs}{repeats}{}",
                        faults.len(),
                        checked.unwrap_or_default()
                    )
                }
                None if self.is_interrupted() => format!("not shrunk: stopped by {}", interrupt::cause()),
                None => format!("not shrunk: the failure did not come back, so the file has all {count}"),
            });
        }
        let command = command_words(&self.arguments.command, &self.subject.security.users);
        let rest =
            Vec::from_iter(self.arguments.security.as_arguments().chain(["--".to_owned()]).chain(command));
        let file = has_scenario.then(|| found.scenario()).or(self
            .arguments
            .file
            .clone()
            .filter(|_| self.is_in_file));
        let again = match file {
            Some(file) => format!("test your fix with: trial test {} {}", word(&file), rest.join(" ")),
            None => format!("test your fix with the same options and `--seed {}`", run.setup.seed),
        };
        lines.extend((!self.caller.is_embedded).then_some(again));
        lines.push(format!("see the whole run with: trial view {}", word(&found.session())));
        lines.iter().for_each(|line| say(format, line, out));
        let case = self.cases.iter_mut().find(|case| case.seed == run.setup.seed).expect("the seed has run");
        case.lines.extend(lines.iter().map(|line| harmless(line).into_owned()));
        Ok(())
    }

    fn shrink(
        &self,
        Failed { run: original, focus, is_exact, .. }: &Failed,
    ) -> Result<Option<Shrunk<Fault>>, Problem> {
        let (subject, interrupted, failure) = (&self.subject, self.caller.interrupted, original.failure());
        let mut problem = None;
        let mut run = |lists: &[Vec<Fault>]| {
            let setups: Vec<_> = lists.iter().map(|faults| original.with_faults(faults, true)).collect();
            let is_cancelled = || interrupted.load(Ordering::Relaxed);
            let job = |index: usize| {
                let run = subject.run(setups[index].clone()?, Profile::None, &is_cancelled)?;
                Ok(run.map(|run| run.failure() == failure))
            };
            let (all, mut results) = (
                Jobs { count: lists.len(), threads: Some(self.jobs), at_most: None, stop: interrupted },
                Vec::new(),
            );
            jobs::in_parallel(&all, job, |result: Result<Option<bool>, Problem>, _| {
                results.extend(result.unwrap_or_else(|error| problem.replace(error).and(None)));
                true
            });
            (results.len() == lists.len()).then_some(results)
        };
        // The most suspicious fault is the last one that began before the record was last handled.
        let mut suspects: Vec<Fault> = Vec::new();
        let (earlier, later) = original
            .faults
            .split_at(original.faults.partition_point(|it| focus.is_none_or(|focus| it.at <= focus)));
        for fault in earlier.iter().rev().chain(later) {
            if suspects.iter().all(|other| other.steps != fault.steps) {
                suspects.push(fault.clone());
            }
        }
        let shrunk = Shrinker { run: &mut run, jobs: self.jobs, checks: if *is_exact { 1 } else { CHECKS } }
            .shrink(&original.faults, &suspects);
        problem.map_or(Ok(shrunk), Err)
    }

    fn summarize(&self, out: &mut Out) -> Outcome {
        let (done, failures) =
            (self.cases.len() as u64, self.cases.iter().filter(|case| !case.is_ok).count());
        let seeds = counted(done, "seed", "seeds");
        let mut line = match failures {
            0 if done == 0 => "not judged: no seed has run".to_owned(),
            0 => format!("{seeds} ok"),
            _ => format!("{failures} of {seeds} FAILED"),
        };
        let not_judged =
            self.cases.iter().filter(|it| it.is_ok && it.headline.starts_with("not judged")).count();
        if not_judged > 0 {
            line += &format!(", {not_judged} of them not judged");
        }
        match self.count - done {
            0 => {}
            left if self.is_interrupted() => {
                line += &format!("; stopped by {} before {left} more", interrupt::cause())
            }
            left => line += &format!("; --keep-going runs the other {left}"),
        }
        say(self.arguments.format, &line, out);
        match failures {
            0 if self.is_interrupted() => Outcome::Interrupted,
            0 => Outcome::AsExpected,
            _ => Outcome::Differs,
        }
    }
}
