//! Executes the faults that need real clients, but hit no process: `close_idle`, `lose_broker` and `pause_feed`.

use super::Act;
use crate::base::nodes::Status;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Span};
use crate::runner::{At, Runner, Stop};

impl Act<Span> for verb::CloseIdle {
    fn act(idle_for: &Span, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("close the connections of clients that have been idle for {idle_for}"));
        run.close_idle(idle_for.0);
        Ok(())
    }
}

impl Act<Role> for verb::LoseBroker {
    fn act(broker: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.process_in(broker, &[Status::Up, Status::Paused], &at.argument)?;
        run.heading(&format!("kill {name}, which stays away"));
        run.lose_broker(node);
        Ok(())
    }
}

impl Act<Span> for verb::PauseFeed {
    fn no_effect(_: &Span, run: &Runner<'_>) -> Option<String> {
        (!run.has_records_to_feed()).then(|| "no topic is being fed at this moment".to_owned())
    }

    fn act(span: &Span, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("pause the feed for {span}"));
        run.pause_feed(span.0);
        Ok(())
    }
}
