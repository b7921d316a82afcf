//! Evaluates the conditions that combine others, such as `all`, `any` and `not`.

use super::Evaluate;
use crate::language::check::eras::own;
use crate::language::grammar::condition::{Condition, claim};
use crate::language::grammar::words::{Many, Table};
use crate::runner::watch::Watch;

/// For each scenario condition in `all` that is false, describes the actual state of the cluster to the user.
fn instead(all: &[Condition], watch: &Watch<'_>) -> Vec<String> {
    all.iter().filter(|one| !watch.holds(one)).flat_map(|one| watch.what_is(one)).collect()
}

impl Evaluate<Vec<Condition>> for claim::All {
    fn holds(all: &Vec<Condition>, watch: &Watch<'_>) -> bool {
        all.iter().all(|one| watch.holds(one))
    }

    fn what_is(all: &Vec<Condition>, watch: &Watch<'_>) -> Vec<String> {
        instead(all, watch)
    }
}

impl Evaluate<Vec<Condition>> for claim::Any {
    fn holds(any: &Vec<Condition>, watch: &Watch<'_>) -> bool {
        any.iter().any(|one| watch.holds(one))
    }

    fn what_is(any: &Vec<Condition>, watch: &Watch<'_>) -> Vec<String> {
        any.iter().flat_map(|one| watch.what_is(one)).collect()
    }
}

impl Evaluate<Box<Condition>> for claim::Not {
    fn holds(one: &Box<Condition>, watch: &Watch<'_>) -> bool {
        !watch.holds(one)
    }

    fn what_is(one: &Box<Condition>, watch: &Watch<'_>) -> Vec<String> {
        watch.what_is(one)
    }
}

/// Returns the conditions that apply to the Kafka release of this run. `table` is the argument of an `in_era`
/// condition: a map from release to conditions.
fn of_era<'a>(table: &'a Table<Many<Condition>>, watch: &Watch<'_>) -> &'a [Condition] {
    own(table, watch.era).map_or(&[], |all| &all.0)
}

impl Evaluate<Table<Many<Condition>>> for claim::InEra {
    fn holds(table: &Table<Many<Condition>>, watch: &Watch<'_>) -> bool {
        of_era(table, watch).iter().all(|one| watch.holds(one))
    }

    fn what_is(table: &Table<Many<Condition>>, watch: &Watch<'_>) -> Vec<String> {
        instead(of_era(table, watch), watch)
    }
}
