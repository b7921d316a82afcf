//! Checks the steps that set and remove replication throttles.

use super::Verb;
use crate::language::check::mentions::partitions;
use crate::language::check::names::Names;
use crate::language::grammar::step::throttles::Throttle;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Partition};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl Verb<Throttle> for verb::Throttle {
    fn check(step: &Throttle, names: &Names, path: &Path) -> Result<(), Found> {
        if step.rate.0 == 0 || i64::try_from(step.rate.0).is_err() {
            let what = format!("`rate` is {}; expected 1 to {} bytes per second", step.rate.0, i64::MAX);
            return Err((path.key("rate"), Problem::new(what)));
        }
        step.reassign.iter().try_for_each(|table| verb::Reassign::check(table, names, &path.key("reassign")))
    }
}

impl Verb<Many<Partition>> for verb::VerifyReassignment {
    fn check(of: &Many<Partition>, names: &Names, path: &Path) -> Result<(), Found> {
        partitions(names, of, path)
    }
}
