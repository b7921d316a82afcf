//! Checks the step `move_leaders`, which changes the leaders of a topic whatever its replicas are.

use super::Verb;
use crate::scenarios::check::mentions;
use crate::scenarios::check::names::Names;
use crate::scenarios::grammar::step::verb;
use crate::scenarios::syntax::problem::Found;
use crate::scenarios::syntax::source::Path;

impl Verb<String> for verb::MoveLeaders {
    const WAITS: bool = true;

    fn check(topic: &String, names: &Names, path: &Path) -> Result<(), Found> {
        mentions::topic(names, topic, path)
    }
}
