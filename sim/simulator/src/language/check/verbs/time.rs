//! Checks the steps that advance virtual time, wait for a condition, or assert one.

use super::Verb;
use crate::language::check::claims::made_of::check_all;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::names::Names;
use crate::language::check::settings::SettingsCheck;
use crate::language::check::size::Size;
use crate::language::check::steps::steps;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::time::{RunUntil, When};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl Verb<Span> for verb::RunFor {
    fn check(_: &Span, _: &Names, _: &Path) -> Result<(), Found> {
        Ok(())
    }

    fn size(Span(span): &Span, size: &mut Size, _: &Names, path: &Path) -> Result<(), Found> {
        size.wait(*span, path)
    }

    fn effect(Span(span): &Span, _: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        if span.0 > 0 {
            return Ok(());
        }
        Err((path.clone(), Problem::new("`run_for` with a duration of 0 has no effect").help(ALLOW)))
    }
}

impl Verb<RunUntil> for verb::RunUntil {
    fn check(until: &RunUntil, names: &Names, path: &Path) -> Result<(), Found> {
        until.condition.check(names, path)
    }

    fn conditions(until: &RunUntil) -> &[Condition] {
        std::slice::from_ref(&until.condition)
    }
}

impl Verb<Many<Condition>> for verb::Expect {
    fn check(all: &Many<Condition>, names: &Names, path: &Path) -> Result<(), Found> {
        check_all(names, &all.0, path)
    }

    fn conditions(all: &Many<Condition>) -> &[Condition] {
        &all.0
    }
}

impl Verb<When> for verb::When {
    fn names(when: &When, names: &mut Names, path: &Path) -> Result<(), Found> {
        names.steps(&when.steps, &path.key("do"))
    }

    fn check(when: &When, names: &Names, path: &Path) -> Result<(), Found> {
        when.condition.check(names, path)?;
        steps(names, &when.steps, &path.key("do"), true)
    }

    fn conditions(when: &When) -> &[Condition] {
        std::slice::from_ref(&when.condition)
    }

    fn size(when: &When, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        size.steps(&when.steps, names, &path.key("do"))
    }

    fn settings(when: &When, topics: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        topics.steps(&when.steps, &path.key("do"))
    }

    fn effect(when: &When, _: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        match when.steps.is_empty() {
            true => Err((
                path.key("do"),
                Problem::new("`do` is empty, so the `when` step has no effect").help(ALLOW),
            )),
            false => Ok(()),
        }
    }
}
