//! Checks the step `move_leaders`, which changes the leaders of a topic whatever its replicas are.

use super::Verb;
use crate::language::check::mentions;
use crate::language::check::names::Names;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;

impl Verb<String> for verb::MoveLeaders {
    const WAITS: bool = true;

    fn check(topic: &String, names: &Names, path: &Path) -> Result<(), Found> {
        mentions::topic(names, topic, path)
    }
}
