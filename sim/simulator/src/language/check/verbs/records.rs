//! Checks the step `records`, which sets the timestamps, keys and tombstones of later records.

use super::Verb;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::names::{ClientKind, Names};
use crate::language::grammar::step::applications::Produce;
use crate::language::grammar::step::records::{Keys, Records};
use crate::language::grammar::step::{Step, verb};
use crate::language::limits::KEYS;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl Records {
    /// Returns the `produce` and `workload` steps to which the `records` step at the JSON path `path` may apply. A
    /// `records` step sets the timestamps, keys and tombstones of the records that those steps send. Each `produce`
    /// step is returned as `Some`, and each `workload` step as `None`.
    fn users<'a>(&self, whole: &EffectContext<'a>, path: &Path) -> Vec<Option<&'a Produce>> {
        // A step nested in a `when` step can run at any time after the `when` step. Its position in the scenario
        // therefore does not show whether it runs before or after the `records` step.
        let is_nested = |path: &Path| path.segments().len() > 2;
        let own = whole.steps.iter().position(|(_, step)| step.key("records") == *path).unwrap_or_default();
        let mut replacements: Vec<&Records> = Vec::new();
        let mut users = Vec::new();
        for (index, (step, at)) in whole.steps.iter().enumerate() {
            let is_timed = !is_nested(at) && !is_nested(&whole.steps[own].1);
            if is_timed && index <= own {
                continue;
            }
            let user = match step.bare() {
                Step::Records(later) if is_timed => {
                    replacements.push(later);
                    continue;
                }
                Step::Produce(produce) => Some(produce),
                Step::Workload(_) => None,
                _ => continue,
            };
            let producer = whole.names.doers.of(&at.key(step.verb()));
            let is_replaced = index > own && replacements.iter().any(|later| later.applies_to(producer));
            if self.applies_to(producer) && !is_replaced {
                users.push(user);
            }
        }
        users
    }
}

impl Verb<Records> for verb::Records {
    fn names(records: &Records, names: &mut Names, _: &Path) -> Result<(), Found> {
        names.generated_keys = names.generated_keys.max(records.keys.map_or(0, |keys| keys.count));
        Ok(())
    }

    fn check(records: &Records, names: &Names, path: &Path) -> Result<(), Found> {
        for (index, name) in records.by.iter().flat_map(|by| &by.0).enumerate() {
            names.declared(name, ClientKind::Producer, &path.key("by").index(index))?;
        }
        match records.keys {
            Some(Keys { count, .. }) if !(1..=KEYS).contains(&count) => {
                let problem = Problem::new(format!("the number of keys must be 1 to {KEYS}, not {count}"));
                Err((path.key("keys").key("count"), problem))
            }
            _ => Ok(()),
        }
    }

    fn effect(records: &Records, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        let users = records.users(whole, path);
        let lacks_key = |user: &Option<&Produce>| user.is_none_or(|produce| produce.key.is_none());
        let generates = |user: &Option<&Produce>| user.is_none_or(|produce| produce.count.is_some());
        let (place, what) = if users.is_empty() {
            (
                path.clone(),
                "this `records` step has no effect: no later `produce` or `workload` step uses its options",
            )
        } else if records.keys.is_some() && !users.iter().any(lacks_key) {
            (
                path.name("keys"),
                "`keys` has no effect: each affected `produce` step already sets its own record `key`",
            )
        } else if records.tombstones.is_some_and(|share| share.get() > 0) && !users.iter().any(generates) {
            let what = "`tombstones` has no effect: it applies only to generated records, which come from a \
                        `workload` step or from a `produce` step with `count`";
            (path.name("tombstones"), what)
        } else {
            return Ok(());
        };
        Err((place, Problem::new(what).help(ALLOW)))
    }

    fn needs_time(_: &Records) -> bool {
        false
    }
}
