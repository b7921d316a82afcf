//! Checks and describes the conditions on consumer groups.

use super::Claim;
use crate::language::check::members::{group, member};
use crate::language::check::mentions::{partition_at, partitions};
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::groups::LagIs;
use crate::language::grammar::groups::{CommittedIs, GroupIs, OwnsIs, ResultsAre};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::fmt;

impl Claim<GroupIs> for claim::Group {
    fn check(is: &GroupIs, names: &Names, path: &Path) -> Result<(), Found> {
        group(names, &is.of, &path.key("of"))
    }

    fn say(is: &GroupIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(is, f)
    }
}

impl Claim<OwnsIs> for claim::Owns {
    fn check(owns: &OwnsIs, names: &Names, path: &Path) -> Result<(), Found> {
        member(names, &owns.by, &path.key("by"))?;
        if owns.is.is_some() == owns.count.is_some() {
            let problem = Problem::new(
                "the `owns` condition needs exactly one of `is` (the partitions) and `count` (their number)",
            );
            return Err((path.clone(), problem));
        }
        owns.is.as_ref().map_or(Ok(()), |is| partitions(names, is, &path.key("is")))
    }

    fn say(owns: &OwnsIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(owns, f)
    }
}

impl Claim<CommittedIs> for claim::Committed {
    fn check(is: &CommittedIs, names: &Names, path: &Path) -> Result<(), Found> {
        group(names, &is.group, &path.key("group"))?;
        partition_at(names, is.of.0, &path.key("of"))
    }

    fn say(is: &CommittedIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(is, f)
    }
}

impl Claim<ResultsAre> for claim::Results {
    fn check(results: &ResultsAre, names: &Names, path: &Path) -> Result<(), Found> {
        group(names, &results.group, &path.key("group"))
    }

    fn say(results: &ResultsAre, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(results, f)
    }
}

impl Claim<LagIs> for claim::Lag {
    fn check(lag: &LagIs, names: &Names, path: &Path) -> Result<(), Found> {
        if lag.is.is_some() == lag.at_least.or(lag.at_most).is_some() {
            return Err((
                path.clone(),
                Problem::new("the `lag` condition needs either `is`, or `at_least` or `at_most`"),
            ));
        }
        group(names, &lag.group, &path.key("group"))?;
        partition_at(names, lag.of.0, &path.key("of"))
    }

    fn say(lag: &LagIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bounds = [("", lag.is), ("at least ", lag.at_least), ("at most ", lag.at_most)];
        let bounds: Vec<String> =
            bounds.iter().filter_map(|(word, value)| Some(format!("{word}{}", (*value)?))).collect();
        write!(
            f,
            "group {group} has a lag of {lag} in {partition}",
            group = lag.group,
            lag = bounds.join(" and "),
            partition = lag.of
        )
    }
}

impl Claim<String> for claim::CaughtUp {
    fn check(name: &String, names: &Names, path: &Path) -> Result<(), Found> {
        group(names, name, path)
    }

    fn say(name: &String, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "group {name} has caught up")
    }
}
