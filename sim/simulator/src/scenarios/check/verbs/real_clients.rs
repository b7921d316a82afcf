//! Checks the faults that need real clients, but hit no process: `close_idle`, `lose_broker` and `pause_feed`.

use super::Verb;
use crate::scenarios::check::mentions::{NodeKinds, real_clients, role};
use crate::scenarios::check::names::Names;
use crate::scenarios::grammar::step::verb;
use crate::scenarios::grammar::words::{Role, Span};
use crate::scenarios::syntax::problem::{Found, Problem};
use crate::scenarios::syntax::source::Path;
use kafka::time::Micros;

/// The longest pause of the feed. The service's time to catch up would otherwise be over before its input.
const LONGEST_PAUSE: Span = Span(Micros(60_000_000));

impl Verb<Span> for verb::CloseIdle {
    fn check(_: &Span, names: &Names, path: &Path) -> Result<(), Found> {
        real_clients(names, path)
    }
}

impl Verb<Role> for verb::LoseBroker {
    fn check(broker: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        real_clients(names, path)?;
        role(names, broker, NodeKinds::Brokers, path)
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
}
