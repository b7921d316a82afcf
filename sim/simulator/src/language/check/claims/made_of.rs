//! Checks and describes the conditions that combine others, such as `all`, `any` and `not`.

use super::Claim;
use crate::language::check::mentions::era_or_else;
use crate::language::check::names::Names;
use crate::language::grammar::condition::{Condition, claim};
use crate::language::grammar::words::{Many, Table};
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;
use std::fmt;

/// Validates each condition in a list.
pub(crate) fn check_all(names: &Names, all: &[Condition], path: &Path) -> Result<(), Found> {
    all.iter().enumerate().try_for_each(|(index, one)| one.check(names, &path.index(index)))
}

fn joined(f: &mut fmt::Formatter<'_>, conditions: &[Condition], with: &str) -> fmt::Result {
    let texts: Vec<String> = conditions.iter().map(Condition::to_string).collect();
    f.write_str(&texts.join(with))
}

impl Claim<Vec<Condition>> for claim::All {
    fn check(all: &Vec<Condition>, names: &Names, path: &Path) -> Result<(), Found> {
        check_all(names, all, path)
    }

    fn say(all: &Vec<Condition>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        joined(f, all, " and ")
    }
}

impl Claim<Vec<Condition>> for claim::Any {
    fn check(any: &Vec<Condition>, names: &Names, path: &Path) -> Result<(), Found> {
        check_all(names, any, path)
    }

    fn say(any: &Vec<Condition>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        joined(f, any, " or ")
    }
}

impl Claim<Box<Condition>> for claim::Not {
    fn check(one: &Box<Condition>, names: &Names, path: &Path) -> Result<(), Found> {
        one.check(names, path)
    }

    fn say(one: &Box<Condition>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &**one {
            Condition::Alive(node) => write!(f, "{node} is down"),
            Condition::Fenced(broker) => write!(f, "{broker} is not fenced"),
            Condition::Not(twice) => write!(f, "{twice}"),
            one => write!(f, "not ({one})"),
        }
    }
}

impl Claim<Table<Many<Condition>>> for claim::InEra {
    fn check(table: &Table<Many<Condition>>, names: &Names, path: &Path) -> Result<(), Found> {
        for (era, all) in &table.0 {
            era_or_else(era, path)?;
            check_all(names, &all.0, &path.key(era))?;
        }
        Ok(())
    }

    fn say(table: &Table<Many<Condition>>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts = table.0.iter().map(|(kafka_release, all)| {
            let conditions_for_that_release = Condition::All(all.0.clone());
            format!("in {kafka_release} {conditions_for_that_release}")
        });
        f.write_str(&texts.collect::<Vec<_>>().join("; "))
    }
}
