//! Checks the duration of a step that disturbs clients, instances or servers.

use crate::language::grammar::words::Span;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::time::Micros;

/// The longest fault of an instance.
const LONGEST: Micros = Micros(3600 * 1_000_000);

/// Checks the key `for` of the step at `path`.
pub(super) fn check_span(span: Option<Span>, path: &Path) -> Result<(), Found> {
    if span.is_some_and(|Span(span)| span == Micros::ZERO || span > LONGEST) {
        let problem = Problem::new(format!("`for` takes a duration above 0, up to {}", Span(LONGEST)));
        return Err((path.key("for"), problem));
    }
    Ok(())
}
