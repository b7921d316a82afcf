//! Checks the steps `say`, `ask` and `answer`.

use super::Verb;
use crate::scenarios::check::mentions::sentence;
use crate::scenarios::check::names::Names;
use crate::scenarios::grammar::step::{Sentence, verb};
use crate::scenarios::syntax::problem::Found;
use crate::scenarios::syntax::source::Path;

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
