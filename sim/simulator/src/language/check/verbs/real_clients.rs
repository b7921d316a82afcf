//! Checks the faults that need real clients, but hit no process: `close_idle`, `lose_broker` and `pause_feed`.

use super::Verb;
use crate::language::check::mentions::{NodeKinds, real_clients, role};
use crate::language::check::names::Names;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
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
