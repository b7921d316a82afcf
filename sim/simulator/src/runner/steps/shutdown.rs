//! Executes the step `shutdown`, which stops a broker or controller cleanly.

use super::Act;
use super::processes::RUNS;
use crate::language::grammar::step::shutdown::Shutdown;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Span;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::command::NodeCommand;

/// Returns the words that a grace period adds to the heading of a step.
pub(super) fn grace_period_in_words(grace_period: Option<Span>) -> String {
    grace_period.map(|span| format!(", with a grace period of {span}")).unwrap_or_default()
}

impl Act<Shutdown> for verb::Shutdown {
    fn act(shutdown: &Shutdown, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.process_in(&shutdown.node, RUNS, &at.argument)?;
        run.heading(&format!("shut down {name} cleanly{}", grace_period_in_words(shutdown.grace_period)));
        if let Some(Span(grace_period)) = shutdown.grace_period {
            run.world.begin_grace_period(node, grace_period);
        }
        run.world.submit(node, NodeCommand::ShutDown);
        Ok(())
    }

    fn needs(shutdown: &Shutdown, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&shutdown.node).map(Needs::Process)
    }
}
