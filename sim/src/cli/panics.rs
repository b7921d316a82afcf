//! Ends the process after a panic. A panic in a search is reported with its trial, and its scenario is saved.

use crate::commands::search::found::Found;
use crate::formats::shell::quoted;
use simulator::runner::in_progress::{self, InProgress};
use std::io::Write;
use std::sync::{Mutex, OnceLock};

/// The directory of the search's scenario files. Other commands save a scenario in the temporary directory.
static DIRECTORY: OnceLock<Found> = OnceLock::new();

/// Makes a panic on any thread end the process at once, with Rust's exit code 101. Otherwise the other threads could
/// continue their trials for hours.
pub(super) fn exit_on_panic() {
    /// Keeps a second panic from ending the process while the scenario of the first is being written.
    static REPORTING: Mutex<()> = Mutex::new(());
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let _alone = REPORTING.lock();
        default_hook(panic);
        let report = match in_progress::run() {
            Some(run) => report(run, DIRECTORY.get()),
            None => in_progress::trial().map(headline).unwrap_or_default(),
        };
        let _ = std::io::stderr().write_all(report.as_bytes());
        std::process::exit(101);
    }));
}

/// Selects the directory in which the scenario of a panic is saved.
pub(super) fn save_in(directory: &Found) {
    DIRECTORY.get_or_init(|| directory.clone());
}

fn headline(trial: u64) -> String {
    format!("\nThe panic occurred in the trial with seed {trial}. It is a bug in Trial.\n")
}

/// Saves the scenario of a run that has panicked, and returns the text for the user.
fn report(InProgress { trial, mut scenario, is_exact }: InProgress, directory: Option<&Found>) -> String {
    let seed = trial.or(scenario.seed).expect("the scenario of a run in progress has its seed");
    let name = format!("{}-panic-{seed}", scenario.verdicts.0[0].0);
    scenario.title = format!("A panic in the trial with seed {seed}");
    let directory = directory.cloned().map_or_else(|| Found::open(&std::env::temp_dir()), Ok);
    let advice = match directory.and_then(|directory| directory.save(&name, &scenario)) {
        Ok(path) if is_exact => {
            format!("`{} run {}` repeats it.", super::name::typed(), quoted(&path.to_string_lossy()))
        }
        Ok(path) => format!(
            "The run was a copy of {} with other timing, so that file may not repeat it.",
            quoted(&path.to_string_lossy())
        ),
        Err(problem) => format!("Its scenario was not saved: {}.", problem.what),
    };
    format!("{}{advice}\n", headline(seed))
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::runner::{first_era, run_watched, seed_of};
    use simulator::simulation::World;
    use simulator::trials::trial::Question;

    #[test]
    fn the_saved_scenario_repeats_the_trial_up_to_the_panic() {
        const EVENT: u64 = 1000;
        let rules = [("truncation".to_owned(), "to-high-watermark".to_owned())];
        let question = Question::read("3.9", &rules, "elections", &[]).unwrap();
        let mut at_panic = None;
        let mut observe = |world: &World| {
            if at_panic.is_none() && world.events() >= EVENT {
                at_panic = Some((in_progress::run().unwrap(), world.hash()));
            }
            true
        };
        question.trial_watched(7, Some(&mut observe));
        let (run, hash) = at_panic.unwrap();
        let directory = tempfile::tempdir().unwrap();
        let text = report(run, Some(&Found::open(directory.path()).unwrap()));
        let file = directory.path().join("3.9.2-panic-7.json");
        assert!(text.contains("the trial with seed 7") && text.contains(&*file.to_string_lossy()), "{text}");
        let saved = crate::input::parse::read(&file, None, &[]).unwrap();
        let mut until_panic = |world: &World| world.events() < EVENT;
        let again = run_watched(&saved, first_era(&saved), seed_of(&saved, None), false, &mut until_panic);
        assert_eq!(again.map(|result| result.hash).map_err(|aborted| aborted.problem.what), Ok(hash));
    }
}
