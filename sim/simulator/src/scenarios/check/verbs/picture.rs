//! Checks the steps `show` and `introduce`, which tell the page of a run what to draw.

use super::Verb;
use crate::scenarios::check::mentions::partition_at;
use crate::scenarios::check::names::Names;
use crate::scenarios::grammar::step::picture::{PicturePart, Show};
use crate::scenarios::grammar::step::verb;
use crate::scenarios::grammar::words::Many;
use crate::scenarios::syntax::problem::{Found, Problem};
use crate::scenarios::syntax::source::Path;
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
