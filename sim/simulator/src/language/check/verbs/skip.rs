//! Checks the step `skip`, which lets time pass at once in `trial serve`.

use super::Verb;
use crate::base::nodes::is_external_name;
use crate::language::check::names::Names;
use crate::language::grammar::step::skip::Skip;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::time::Micros;

/// The longest `skip`. The server answers no client while it simulates that time.
const LONGEST: Micros = Micros(24 * 3600 * 1_000_000);

impl Verb<Skip> for verb::Skip {
    fn check(skip: &Skip, _: &Names, path: &Path) -> Result<(), Found> {
        if skip.span.0 == Micros::ZERO || skip.span.0 > LONGEST {
            let problem = Problem::new(format!("`skip` takes a duration above 0, up to {}", Span(LONGEST)));
            return Err((path.clone(), problem.help("to age records by a longer time, use the `age` step")));
        }
        let is_real_client = |role: &&Role| matches!(role, Role::Node(name) if is_external_name(name));
        let Some(other) = skip.expire.0.iter().find(|role| !is_real_client(role)) else { return Ok(()) };
        let problem = Problem::new(format!("`expire` takes real clients, but `{other}` is not one"));
        Err((path.key("expire"), problem.help("write `client:` and the `client.id`, or `clients` for all")))
    }
}
