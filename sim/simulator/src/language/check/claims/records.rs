//! Checks and describes the conditions on whether records were acknowledged, failed or were read.

use super::Claim;
use crate::language::check::mentions::value;
use crate::language::check::names::{ClientKind, Names};
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::records::Reading;
use crate::language::grammar::words::Many;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::fmt;

fn values(names: &Names, many: &Many<String>, path: &Path) -> Result<(), Found> {
    many.0.iter().enumerate().try_for_each(|(index, one)| value(names, one, &path.index(index)))
}

impl Claim<Many<String>> for claim::Acked {
    fn check(many: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        values(names, many, path)
    }

    fn say(many: &Many<String>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} acked", many.0.join(", "))
    }
}

impl Claim<Many<String>> for claim::Failed {
    fn check(many: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        values(names, many, path)
    }

    fn say(many: &Many<String>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} failed", many.0.join(", "))
    }
}

impl Claim<Reading> for claim::Read {
    fn check(reading: &Reading, names: &Names, path: &Path) -> Result<(), Found> {
        let consumers = names.clients.iter().filter(|client| client.kind == ClientKind::Consumer);
        let mut consumers = consumers.map(|client| client.name.as_str());
        if reading
            .by
            .as_ref()
            .map_or(!names.share_consumers.is_empty(), |by| names.share_consumers.contains(by))
        {
            let problem = Problem::new("`read` does not see the records of a share consumer");
            return Err((
                path.clone(),
                problem.help("use the condition `share`, or name another consumer in `by`"),
            ));
        }
        let Some(by) = &reading.by else { return values(names, &reading.values, path) };
        if !consumers.clone().any(|name| name == by) {
            let problem = Problem::new(format!("there is no consumer `{by}`"));
            let problem = problem.near_or_list(by, consumers.by_ref()).help(
                "declare the consumer in `cluster.clients`; a `consume` step creates only consumer-1 automatically",
            );
            return Err((path.key("by"), problem));
        }
        values(names, &reading.values, &path.key("value"))
    }

    fn say(reading: &Reading, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} read", reading.values.0.join(", "))?;
        reading.by.as_ref().map_or(Ok(()), |by| write!(f, " by {by}"))
    }
}
