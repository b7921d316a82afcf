//! Checks the step `shutdown`, and the grace period that it shares with `rolling_restart`.

use super::Verb;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::grammar::step::shutdown::Shutdown;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::time::Micros;

/// Checks the key `grace_period` of the step's argument at `path`.
pub(super) fn check_grace_period(grace_period: Option<Span>, path: &Path) -> Result<(), Found> {
    if grace_period != Some(Span(Micros::ZERO)) {
        return Ok(());
    }
    let problem = Problem::new("`grace_period` cannot be 0")
        .help("expected a time such as \"30s\"; to end a process at once, use the step `kill`");
    Err((path.key("grace_period"), problem))
}

impl Verb<Shutdown> for verb::Shutdown {
    fn check(shutdown: &Shutdown, names: &Names, path: &Path) -> Result<(), Found> {
        check_grace_period(shutdown.grace_period, path)?;
        let node = &shutdown.node;
        role(names, node, NodeKinds::Controllers, &path.key("node")).map_err(|(path, problem)| match node {
            Role::Node(name) if names.client(name).is_some() => {
                (path, problem.help("`close` stops a client cleanly, and `kill` stops it at once"))
            }
            _ => (path, problem),
        })
    }
}
