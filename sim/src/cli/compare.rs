//! `trial compare`: compares recordings of real clusters with the simulated cluster.

use super::files::files_with_extensions;
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::compare::comparison::{Comparison, compare as play, show};
use crate::commands::compare::file::{LARGEST, Recording};
use crate::commands::compare::group_cases::GroupCase;
use crate::commands::compare::log_cases::CaseFile;
use crate::commands::compare::report;
use crate::commands::compare::share_cases::ShareCase;
use crate::commands::variants::Variants;
use clap::Args;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::path::PathBuf;
use std::sync::Arc;

/// Compare the simulator with recordings of real clusters.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial compare sim/vectors/clusters
  trial compare sim/vectors/clusters/2.8.2/leader-killed.json

A recording lists the steps of a test on a real Kafka cluster, and the cluster's state after each step. `compare` \
repeats the steps in a simulated cluster of the same release, and checks that the states are equal.
If a step has a race condition, Trial makes it end as it did in the real cluster, and reports this.
If a recording needs a Kafka feature that Trial does not simulate, it is counted but not replayed.
A .jsonl file is another kind of recording: retention and compaction tests that were run on Kafka's own log \
classes.
sim/lab/recordings.md describes the format of recordings, and what is compared.
Exit codes: 0 the simulation matches all recordings, 1 a recording differs or needs a feature that is not \
simulated, 2 bad input.")]
pub struct CompareArguments {
    /// Recording files, or directories of recording files.
    #[arg(required = true, value_name = "RECORDING")]
    pub recordings: Vec<PathBuf>,
    /// Only print the simulated cluster's state after each recorded step; do not compare it with the real cluster's
    /// state. Without this option, Trial forces each race condition to end as it did in the real cluster.
    #[arg(long)]
    pub show: bool,
}

/// Runs `trial compare`. If one of several files cannot be read, the others are still replayed.
pub fn compare(arguments: &CompareArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let files = files_with_extensions(&arguments.recordings, "recording", &["json", "jsonl"])?;
    let (of_logs, of_clusters): (Vec<_>, Vec<_>) =
        files.into_iter().partition(|file| CaseFile::has_extension(file));
    if arguments.show && !of_logs.is_empty() {
        return Err(Problem::new(
            "--show cannot be used with .jsonl files, which hold test cases of Kafka's own classes",
        )
        .help("remove --show, or pass only files that were recorded from Kafka clusters"));
    }
    let logs_are_equal = compare_log_cases(&of_logs, out)?;
    let outcome = compare_clusters(&of_clusters, arguments, out)?;
    Ok(if logs_are_equal { outcome } else { CommandOutcome::Differs })
}

/// Replays the test cases that were recorded from Kafka's own classes. Returns whether the simulator
/// gives the recorded result in every case.
fn compare_log_cases(paths: &[PathBuf], out: &mut Out) -> Result<bool, Problem> {
    let files: Vec<CaseFile> = paths.iter().map(|path| CaseFile::read(path)).collect::<Result<_, _>>()?;
    let mut are_equal = true;
    for file in &files {
        let differences = file.differences()?;
        are_equal &= differences.is_empty();
        differences.iter().for_each(|difference| out.line(difference));
        let (file_name, count, different) = (file.name(), file.count(), differences.len());
        let subject = file.subject();
        out.line(&match different {
            0 => format!("{file_name}: {count} of {count} {subject} cases match Kafka"),
            _ => format!("{file_name}: {different} of {count} {subject} cases differ from Kafka"),
        });
    }
    Ok(are_equal)
}

/// Replays the recordings of real clusters.
fn compare_clusters(
    files: &[PathBuf],
    arguments: &CompareArguments,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let (mut all, mut bad, mut count) = (Vec::new(), Vec::new(), Count::default());
    for file in files {
        let read = Source::read_as(file, "recording", LARGEST).and_then(|source| {
            match GroupCase::is_in(&source) || ShareCase::is_in(&source) {
                true => compare_group_case(source, arguments, &mut count, out),
                false => Recording::parse(source).map(|recording| all.push(recording)),
            }
        });
        match read {
            Ok(()) => {}
            Err(problem) if files.len() == 1 => return Err(problem),
            Err(problem) => bad.push(problem),
        }
    }
    if arguments.show {
        for recording in &all {
            out.text(&report::shown(recording, &show(recording)));
        }
        return report_unreadable(bad, out).map(|()| CommandOutcome::AsExpected);
    }
    Variants::new(&all, None).each(play, |recording, comparison| {
        out.text(&report::told(recording, &comparison));
        count.add(&comparison);
    });
    if files.len() > 1 {
        out.line(&format!("{} recordings, {}", files.len(), count.in_words(bad.len())));
    }
    report_unreadable(bad, out)?;
    Ok(if count.differ + count.need == 0 { CommandOutcome::AsExpected } else { CommandOutcome::Differs })
}

/// Replays the requests that a real group coordinator has answered.
fn compare_group_case(
    source: Arc<Source>,
    arguments: &CompareArguments,
    count: &mut Count,
    out: &mut Out,
) -> Result<(), Problem> {
    if arguments.show {
        let problem =
            Problem::new(format!("--show cannot be used with {}, which is a group case", source.name));
        return Err(problem.help("remove --show, or pass only files that were recorded from Kafka clusters"));
    }
    let (result, is_equal) = match ShareCase::is_in(&source) {
        true => ShareCase::parse(source)?.compare()?,
        false => GroupCase::parse(source)?.compare()?,
    };
    result.lines().for_each(|line| out.line(line));
    *(if is_equal { &mut count.equal } else { &mut count.differ }) += 1;
    Ok(())
}

/// Reports the recordings of real clusters that `trial compare` could not read. Returns the last error, and prints all
/// the others.
fn report_unreadable(mut bad: Vec<Problem>, out: &mut Out) -> Result<(), Problem> {
    let last = bad.pop();
    for problem in bad {
        out.text(&problem.render(false));
    }
    last.map_or(Ok(()), Err)
}

/// Counts the results of comparing recordings of real clusters with the simulator.
///
/// - `equal`: the recording matches.
/// - `by_race`: it matches only if a race is forced to end as recorded.
/// - `differ`: it does not match.
/// - `need`: it needs a feature that is not simulated.
#[derive(Default)]
struct Count {
    equal: usize,
    by_race: usize,
    differ: usize,
    need: usize,
}

impl Count {
    fn add(&mut self, comparison: &Comparison) {
        let of = match comparison {
            Comparison { needs: Some(_), .. } => &mut self.need,
            Comparison { difference: Some(_), .. } => &mut self.differ,
            Comparison { forced, .. } if !forced.is_empty() => &mut self.by_race,
            _ => &mut self.equal,
        };
        *of += 1;
    }

    fn in_words(&self, unreadable_files: usize) -> String {
        let Count { equal, by_race, differ, need } = *self;
        let mut parts = vec![format!("{} equal", equal + by_race)];
        if by_race > 0 {
            parts[0] += &format!(
                " ({by_race} of them only after the simulated timing was adjusted to match the recording)"
            );
        }
        parts.push(format!("{differ} differ"));
        if need > 0 {
            parts.push(format!("{need} need a Kafka feature that the simulator does not have"));
        }
        if unreadable_files > 0 {
            parts.push(format!("{unreadable_files} cannot be read"));
        }
        parts.join(", ")
    }
}
