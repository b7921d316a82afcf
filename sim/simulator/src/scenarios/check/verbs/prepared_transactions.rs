//! Checks the steps that commit a transaction from another process than the one that wrote it.

use super::Verb;
use super::transactions::in_transaction;
use crate::scenarios::check::effects::EffectContext;
use crate::scenarios::check::mentions::transactional;
use crate::scenarios::check::names::Names;
use crate::scenarios::grammar::step::verb;
use crate::scenarios::syntax::problem::Found;
use crate::scenarios::syntax::source::Path;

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
