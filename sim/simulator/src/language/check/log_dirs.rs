//! Checks that a step or condition names one of its broker's log directories.

use super::mentions::{NodeKinds, role};
use super::names::Names;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::sync::Arc;

/// Checks that the broker `at`, named by a scenario step or condition, has the log directory `directory`. If `at` is a
/// role such as `leader of orders-0`, it is enough that any broker has the directory.
///
/// An error points to the JSON key `key` under `path` in the scenario file.
pub(crate) fn directory_at(
    names: &Names,
    at: &Role,
    (key, directory): (&str, Option<&str>),
    path: &Path,
) -> Result<(), Found> {
    role(names, at, NodeKinds::Brokers, &path.key("at"))?;
    let is_candidate = |broker: &str| !matches!(at, Role::Node(name) if name != broker);
    let candidates = names.log_dirs.iter().filter(|(broker, _)| is_candidate(broker));
    let mut problem = None;
    for (_, known) in candidates {
        match choose(known, directory, &at.to_string()) {
            Err(unknown) if !known.is_empty() => problem = Some(unknown),
            _ => return Ok(()),
        }
    }
    let path = if directory.is_some() { path.key(key) } else { path.clone() };
    problem.map_or(Ok(()), |problem| Err((path, problem)))
}

/// Returns the log directory that a scenario step names, out of the broker's directories in `known`. The step may omit
/// the name if the broker has only one log directory.
pub(crate) fn choose(known: &[Arc<str>], named: Option<&str>, broker: &str) -> Result<Arc<str>, Problem> {
    let what = match (named, known) {
        (None, [only]) => return Ok(Arc::clone(only)),
        (None, _) => format!("{broker} has several log directories, so `dir` must name one of them"),
        (Some(named), _) => match known.iter().find(|known| ***known == *named) {
            Some(found) => return Ok(Arc::clone(found)),
            None => format!("{broker} has no log directory `{named}`"),
        },
    };
    Err(Problem::new(what).help(match known {
        [only] => {
            format!(
                "the broker's only log directory is `{only}`; to add more, list several paths in the \
                 broker setting `log.dirs`"
            )
        }
        _ => format!("expected one of `{log_dirs}`", log_dirs = known.join("`, `")),
    }))
}
