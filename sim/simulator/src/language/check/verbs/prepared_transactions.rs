//! Checks the steps that commit a transaction from another process than the one that wrote it.

use super::Verb;
use super::transactions::in_transaction;
use crate::language::check::effects::EffectContext;
use crate::language::check::mentions::transactional;
use crate::language::check::names::Names;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;

impl Verb<String> for verb::PrepareTransaction {
    const WAITS: bool = true;

    fn check(name: &String, names: &Names, path: &Path) -> Result<(), Found> {
        transactional(names, name, path)
    }

    fn effect(name: &String, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        in_transaction(whole, name, path)
    }

    fn needs_time(_: &String) -> bool {
        false
    }
}

impl Verb<String> for verb::CommitPrepared {
    fn check(name: &String, names: &Names, path: &Path) -> Result<(), Found> {
        transactional(names, name, path)
    }
}
