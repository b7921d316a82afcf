//! Checks and describes the condition `share`: what has become of a partition's records in a share group.

use super::Claim;
use crate::history::accounts::share_fates::Fate;
use crate::language::check::mentions::{any_group, partition_at};
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::share::ShareIs;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::fmt;

impl Claim<ShareIs> for claim::Share {
    fn check(is: &ShareIs, names: &Names, path: &Path) -> Result<(), Found> {
        let words = Fate::ALL.map(|fate| fate.names().0);
        if let Some((word, _)) = is.counts().find(|(word, _)| !words.contains(&word.as_str())) {
            let problem =
                Problem::new(format!("`{word}` is not a fate of a record")).near_or_list(word, words);
            return Err((path.key("records").name(word), problem));
        }
        any_group(names, &is.group, &path.key("group"))?;
        partition_at(names, is.of.0, &path.key("of"))
    }

    fn say(is: &ShareIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(is, f)
    }
}
