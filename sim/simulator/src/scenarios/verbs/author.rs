//! The scenario steps `say`, `ask` and `answer`, which add text written by the scenario's author to the output of a
//! run.

use super::{Verb, verb};
use crate::observers::trace::entry::Voice;
use crate::scenarios::check::mentions::sentence;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::step::{Sentence, Step};

fn say(run: &mut Runner<'_>, voice: Voice, sentence: &Sentence) -> Result<(), Stop> {
    if let Some(text) = sentence.text(run.era) {
        // An `answer` step prints the author's explanation of the result, which assumes the scenario file's settings.
        // The explanation may be wrong if the user overrides settings with `--set`, so add a reminder.
        let is_of_the_file = voice == Voice::Answers && !run.ready.set.is_empty();
        let before = if is_of_the_file { "(this answer assumes a run without --set overrides) " } else { "" };
        run.world.recorder.say(voice, &format!("{before}{text}"));
    }
    Ok(())
}

impl Verb<Sentence> for verb::Say {
    fn check(text: &Sentence, _: &Names, path: &Path) -> Result<(), Found> {
        sentence(text, path)
    }

    fn act(text: &Sentence, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        say(run, Voice::Says, text)
    }
}

impl Verb<Sentence> for verb::Ask {
    fn check(text: &Sentence, _: &Names, path: &Path) -> Result<(), Found> {
        sentence(text, path)
    }

    fn act(text: &Sentence, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        say(run, Voice::Asks, text)
    }
}

impl Verb<Sentence> for verb::Answer {
    fn check(text: &Sentence, _: &Names, path: &Path) -> Result<(), Found> {
        sentence(text, path)
    }

    fn act(text: &Sentence, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        say(run, Voice::Answers, text)
    }
}

/// Checks that every question (`ask` step) in a scenario has an `answer` step before the next question.
pub fn questions(steps: &[Step], path: &Path) -> Result<(), Found> {
    let mut open = None;
    for (index, step) in steps.iter().enumerate() {
        let path = path.index(index);
        match (step, &open) {
            (Step::Ask(_), None) => open = Some(path.key("ask")),
            (Step::Ask(_), Some(_)) => {
                let problem = Problem::new("the previous `ask` step has no `answer` step yet");
                let help = "add an `answer` step for the previous question before this `ask` step";
                return Err((path.key("ask"), problem.help(help)));
            }
            (Step::Answer(_), None) => {
                let problem = Problem::new("this `answer` step has no `ask` step before it");
                return Err((path.key("answer"), problem));
            }
            (Step::Answer(_), Some(_)) => open = None,
            _ => {}
        }
    }
    match open {
        None => Ok(()),
        Some(path) => {
            let problem = Problem::new("the question in this `ask` step has no `answer` step after it");
            let help = "after the steps that show what happens, add a step that answers the question, \
                        such as {\"answer\": \"No, because ...\"}";
            Err((path, problem.help(help)))
        }
    }
}
