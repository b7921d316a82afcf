//! `trial confirm` for a service: tries seeds on real Kafka until one fails as in Trial, and prints the comparison.

use super::arguments::{ConfirmArguments, asked_era};
use super::output::{NOT_REPEATABLE, new_directory, repetition, table_of, with_logs};
use super::progress::ProgressLines;
use crate::cli::interrupt;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::cli::test::{TestArguments, plan_search};
use crate::harness::confirmation::{Agreement, ServiceCase, ServiceComparison, prepare};
use crate::harness::real::{Build, Installations, RealKafka};
use crate::harness::seeds::SeedSearch;
use kafka::era::Era;
use serde_json::{Value, json};
use simulator::base::layout::harmless;
use simulator::language::syntax::problem::Problem;
use std::path::PathBuf;

/// How many seeds real Kafka gets to show a failure, which may depend on timing.
const SEEDS: u64 = 3;

struct Confirmation {
    /// The name of the installation.
    kafka: String,
    shown: ServiceComparison,
    tried: Vec<(u64, Agreement)>,
    repeats: Option<bool>,
    kept: Option<PathBuf>,
}

pub(super) fn confirm(arguments: &ConfirmArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let build = arguments.kafka.as_deref().map(Build::find).transpose()?;
    let of_test = test_arguments(arguments, asked_era(arguments, build.as_ref(), out)?)?;
    let search = plan_search(&of_test, String::new(), interrupt::flag()?, out)?;
    ServiceCase::check(&search)?;
    let file = arguments.files[0].to_string_lossy();
    let release = search.plan.setup.era.release;
    let object = json!({
        "version": env!("CARGO_PKG_VERSION"),
        "scenario": file,
        "runnable": true,
        "era": release.to_string(),
        "seed": arguments.which.seed.unwrap_or(search.seeds.first),
    });
    if arguments.check {
        out.line(&match arguments.format {
            Format::Text => format!("{}: can be played on Kafka {release}", harmless(&file)),
            Format::Json => object.to_string(),
        });
        return Ok(CommandOutcome::AsExpected);
    }
    let confirmation = match try_seeds(&search, build.as_ref(), arguments, out) {
        Ok(Some(confirmation)) => confirmation,
        Err(problem) if !search.is_interrupted() => return Err(problem),
        _ => return Ok(CommandOutcome::Interrupted),
    };
    match arguments.format {
        Format::Text => out.text(&confirmation.text()),
        Format::Json => out.line(&confirmation.json(object).to_string()),
    }
    Ok(if confirmation.objection().is_none() { CommandOutcome::AsExpected } else { CommandOutcome::Differs })
}

/// Returns the arguments with which `trial test` repeats the failure.
fn test_arguments(arguments: &ConfirmArguments, era: Option<Era>) -> Result<TestArguments, Problem> {
    let [file] = &arguments.files[..] else {
        return Err(Problem::new("a service is confirmed with one file")
            .help("give the .json file that `trial test` has saved"));
    };
    let mut options = Vec::from_iter(era.map(|era| format!("--era={}", era.release)));
    options.extend(arguments.rate.map(|rate| format!("--rate={rate}")));
    options.extend(arguments.expect.iter().map(|expectation| format!("--expect={expectation}")));
    options.extend(arguments.workers.jobs.map(|jobs| format!("--jobs={jobs}")));
    let options = Vec::from_iter(options.iter().map(String::as_str));
    Ok(TestArguments {
        file: Some(file.clone()),
        system: arguments.system.clone(),
        command: arguments.command.clone(),
        isolated: arguments.isolated,
        ..TestArguments::parse(&options, PathBuf::new())?
    })
}

/// Returns `None` if a run was cancelled.
fn try_seeds(
    search: &SeedSearch<'_>,
    build: Option<&Build>,
    arguments: &ConfirmArguments,
    out: &Out,
) -> Result<Option<Confirmation>, Problem> {
    let file = arguments.files[0].to_string_lossy();
    let release = search.plan.setup.era.release;
    let progress = |line: &str| out.error(&format!("{line}\n"));
    let is_cancelled = &|| search.is_interrupted();
    let setup = &search.plan.setup;
    let mut installations = Installations::new();
    prepare(&mut installations, (&setup.validate()?, &setup.era), build, &progress, is_cancelled)?;
    let installation = &installations[&release];
    let Some(case) = ServiceCase::new(search)? else { return Ok(None) };
    if let Some(why) = case.why_not_judged() {
        let problem = Problem::new(format!("the run in Trial leaves nothing to compare: {why}"));
        return Err(problem.help("`trial test` with the same arguments shows that run"));
    }
    let most = if arguments.which.seed.is_some() { 1 } else { SEEDS };
    let first = arguments.which.seed.unwrap_or(search.seeds.first);
    let lines = ProgressLines::new(&file);
    let on_progress = &|progress| lines.report(progress);
    let kafka = RealKafka { installations: &installations, keep: None, is_cancelled, on_progress };
    let mut runs = Vec::new();
    for seed in (0..most).map(|number| first.wrapping_add(number)) {
        progress(&format!("running seed {seed} on Kafka {}", installation.name));
        let kept = arguments.keep.then(|| new_directory(&file, release)).transpose()?;
        let keep = kept.as_deref();
        let compared = case
            .compare(seed, RealKafka { keep, ..kafka })
            .map_err(|problem| with_logs(problem, &file, keep))?;
        let Some(comparison) = compared else { return Ok(None) };
        let is_last = is_final(&comparison.agreement, case.fails_in_trial());
        runs.push((comparison, kept));
        if is_last {
            break;
        }
    }
    let tried = runs.iter().map(|(run, _)| (run.seed, run.agreement.clone())).collect();
    let (shown, kept) =
        runs.into_iter().min_by_key(|(run, _)| run.agreement.clone()).expect("a seed was tried");
    let mut repeats = None;
    if arguments.twice {
        let Some(again) = case.compare(shown.seed, kafka)? else { return Ok(None) };
        repeats = Some(again.hash == shown.hash);
    }
    Ok(Some(Confirmation { kafka: installation.name.clone(), shown, tried, repeats, kept }))
}

/// Returns whether no other seed is tried. One that passes would not undo a failure that only real Kafka has shown.
fn is_final(agreement: &Agreement, fails_in_trial: bool) -> bool {
    match agreement {
        Agreement::SameFailure | Agreement::BothPass => true,
        Agreement::OtherFailure => !fails_in_trial,
        Agreement::FailsOnlyInTrial | Agreement::NotJudged(_) => false,
    }
}

impl Confirmation {
    fn objection(&self) -> Option<String> {
        match &self.shown.agreement {
            Agreement::NotJudged(why) => Some(format!("NOT JUDGED on real Kafka: {why}")),
            Agreement::OtherFailure | Agreement::FailsOnlyInTrial => {
                let row = self.shown.rows.iter().find(|row| row.agrees == Some(false));
                Some(format!("DIFFERS: {}", row.expect("a difference has a row").subject))
            }
            _ => (self.repeats == Some(false)).then(|| NOT_REPEATABLE.to_owned()),
        }
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = self.shown.account.notes.clone();
        for (seed, agreement) in self.tried.iter().filter(|(seed, _)| *seed != self.shown.seed) {
            let result = match agreement {
                Agreement::SameFailure => "failed as in Trial",
                Agreement::OtherFailure => "failed in another way",
                Agreement::BothPass | Agreement::FailsOnlyInTrial => "passed",
                Agreement::NotJudged(_) => "was not judged",
            };
            notes.push(format!("with seed {seed}, the run on real Kafka {result}"));
        }
        notes
    }

    fn text(&self) -> String {
        let shown = &self.shown;
        let mut lines = Vec::new();
        if !shown.explanation.is_empty() {
            lines.push("on real Kafka:".to_owned());
            lines.extend(shown.explanation.iter().map(|line| format!("  {line}")));
        }
        lines.extend(self.notes().iter().map(|note| format!("note: {note}")));
        lines.extend(self.kept.iter().map(|kept| format!("the logs and data are in {}", kept.display())));
        let repetition = repetition(self.repeats, &shown.account.doubts, shown.seed);
        match self.objection() {
            Some(objection) => lines.extend(objection.lines().map(str::to_owned).chain([repetition])),
            None => lines.push(format!("{}; {repetition}", conclusion(&shown.agreement, &shown.injected))),
        }
        table_of(&shown.rows, &self.kafka)
            + &String::from_iter(lines.iter().map(|line| format!("{}\n", harmless(line))))
    }

    fn json(&self, mut object: Value) -> Value {
        let objection = self.objection();
        object["kafka"] = self.kafka.as_str().into();
        object["seed"] = self.shown.seed.into();
        object["seeds"] = self.tried.iter().map(|(seed, _)| *seed).collect();
        object["confirmed"] = objection.is_none().into();
        object["both_fail"] = (self.shown.agreement == Agreement::SameFailure).into();
        object["reason"] = objection.into();
        object["injected"] = self.shown.injected.clone().into();
        object["hash"] = format!("{:016x}", self.shown.hash).into();
        object["repeats"] = self.repeats.into();
        object["rows"] = json!(self.shown.rows);
        object["explanation"] = self.shown.explanation.clone().into();
        object["notes"] = [self.notes(), self.shown.account.doubts.clone()].concat().into();
        object["kept"] = self.kept.as_ref().map(|kept| kept.to_string_lossy()).into();
        object
    }
}

/// Returns the words for two runs that agree.
fn conclusion(agreement: &Agreement, injected: &[String]) -> String {
    let word = if *agreement == Agreement::BothPass { "PASSES on both" } else { "CONFIRMED" };
    match injected {
        [] => word.to_owned(),
        _ => format!(
            "{word} with INJECTED errors, which the relay gave and no broker: {}",
            injected.join(", ")
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_failure_without_injected_errors_is_plainly_confirmed() {
        assert_eq!(conclusion(&Agreement::SameFailure, &[]), "CONFIRMED");
        assert!(!conclusion(&Agreement::BothPass, &[]).contains("CONFIRMED"));
        let qualified = conclusion(&Agreement::SameFailure, &["NOT_COORDINATOR for EndTxn".to_owned()]);
        assert!(qualified.starts_with("CONFIRMED with INJECTED errors") && qualified.ends_with("for EndTxn"));
    }

    #[test]
    fn a_failure_on_real_kafka_alone_is_not_retried_until_it_passes() {
        assert!(is_final(&Agreement::OtherFailure, false));
        assert!(!is_final(&Agreement::OtherFailure, true));
    }
}
