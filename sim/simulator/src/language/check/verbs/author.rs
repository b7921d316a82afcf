//! Checks the steps `say`, `ask` and `answer`.

use super::Verb;
use crate::language::check::mentions::sentence;
use crate::language::check::names::Names;
use crate::language::grammar::step::{Sentence, verb};
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;

impl Verb<Sentence> for verb::Say {
    fn check(text: &Sentence, _: &Names, path: &Path) -> Result<(), Found> {
        sentence(text, path)
    }
}

impl Verb<Sentence> for verb::Ask {
    fn check(text: &Sentence, _: &Names, path: &Path) -> Result<(), Found> {
        sentence(text, path)
    }
}

impl Verb<Sentence> for verb::Answer {
    fn check(text: &Sentence, _: &Names, path: &Path) -> Result<(), Found> {
        sentence(text, path)
    }
}
