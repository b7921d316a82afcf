//! Executes the steps `say`, `ask` and `answer`.

use super::Act;
use crate::language::grammar::step::{Sentence, verb};
use crate::runner::{At, Runner, Stop};
use crate::story::entry::Voice;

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

impl Act<Sentence> for verb::Say {
    fn act(text: &Sentence, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        say(run, Voice::Says, text)
    }
}

impl Act<Sentence> for verb::Ask {
    fn act(text: &Sentence, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        say(run, Voice::Asks, text)
    }
}

impl Act<Sentence> for verb::Answer {
    fn act(text: &Sentence, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        say(run, Voice::Answers, text)
    }
}
