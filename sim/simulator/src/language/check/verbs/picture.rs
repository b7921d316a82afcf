//! Checks the steps `show` and `introduce`, which tell the page of a run what to draw.

use super::Verb;
use crate::language::check::mentions::partition_at;
use crate::language::check::names::Names;
use crate::language::grammar::step::picture::{PicturePart, Show};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Many;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::rules::{Rules, original_name};

impl Verb<Show> for verb::Show {
    fn check(show: &Show, names: &Names, path: &Path) -> Result<(), Found> {
        for (index, rule) in show.rules.iter().flatten().enumerate() {
            let known = Vec::from_iter(Rules::list().iter().map(|rule| rule.name));
            if !known.contains(&original_name(rule)) {
                let problem = Problem::new(format!("there is no rule `{rule}`")).near_or_list(rule, known);
                return Err((path.key("rules").index(index), problem));
            }
        }
        show.partition.iter().try_for_each(|of| partition_at(names, of.0, &path.key("partition")))
    }
}

impl Verb<Many<PicturePart>> for verb::Introduce {
    fn check(Many(parts): &Many<PicturePart>, _: &Names, path: &Path) -> Result<(), Found> {
        if parts.is_empty() {
            let problem = Problem::new("the `introduce` step names no part of the picture");
            return Err((path.clone(), problem.help("name one or more, such as \"replicas\"")));
        }
        Ok(())
    }
}
