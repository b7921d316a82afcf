//! The faults that only a cluster with real clients has, and that hit no process of theirs: `close_idle`, `lose_broker`
//! and `pause_feed`.

use super::{Verb, verb};
use crate::base::nodes::Status;
use crate::scenarios::check::mentions::{NodeKinds, real_clients, role};
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::words::{Role, Span};
use kafka::time::Micros;

/// The longest pause of the feed. The service's time to catch up would otherwise be over before its input.
const LONGEST_PAUSE: Span = Span(Micros(60_000_000));

impl Verb<Span> for verb::CloseIdle {
    fn check(_: &Span, names: &Names, path: &Path) -> Result<(), Found> {
        real_clients(names, path)
    }

    fn act(idle_for: &Span, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("close the connections of clients that have been idle for {idle_for}"));
        run.close_idle(idle_for.0);
        Ok(())
    }
}

impl Verb<Role> for verb::LoseBroker {
    fn check(broker: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        real_clients(names, path)?;
        role(names, broker, NodeKinds::Brokers, path)
    }

    fn act(broker: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.process_in(broker, &[Status::Up, Status::Paused], &at.argument)?;
        run.heading(&format!("kill {name}, which stays away"));
        run.lose_broker(node);
        Ok(())
    }
}

impl Verb<Span> for verb::PauseFeed {
    fn check(span: &Span, names: &Names, path: &Path) -> Result<(), Found> {
        real_clients(names, path)?;
        if span.0 == Micros::ZERO || span.0 > LONGEST_PAUSE.0 {
            return Err((
                path.clone(),
                Problem::new(format!("expected a duration above 0, up to {LONGEST_PAUSE}")),
            ));
        }
        Ok(())
    }

    fn no_effect(_: &Span, run: &Runner<'_>) -> Option<String> {
        (!run.has_records_to_feed()).then(|| "no topic is being fed at this moment".to_owned())
    }

    fn act(span: &Span, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("pause the feed for {span}"));
        run.pause_feed(span.0);
        Ok(())
    }
}
