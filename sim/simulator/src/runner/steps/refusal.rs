//! Executes an admin step that Kafka must refuse.

use super::Act;
use crate::language::grammar::step::refusal::Refused;
use crate::runner::{At, Needs, Runner, Stop};

impl Act<Box<Refused>> for Refused {
    fn no_effect(refused: &Box<Refused>, run: &Runner<'_>) -> Option<String> {
        match refused.error.text(run.era) {
            Some(_) => None,
            None => refused.step.no_effect(run),
        }
    }

    fn act(refused: &Box<Refused>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        match refused.error.text(run.era) {
            Some(error) => run.expect_refusal(&refused.step, error, at),
            None => refused.step.act(run, at),
        }
    }

    fn needs(refused: &Box<Refused>, run: &Runner<'_>, at: &At<'_>) -> Option<Needs> {
        match refused.error.text(run.era) {
            Some(_) => None,
            None => refused.step.needs(run, at),
        }
    }
}
