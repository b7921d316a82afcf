//! Checks the steps that slow down CPUs, or make wall clocks jump or drift.

use super::Verb;
use super::capacity::limit_machine;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::mentions::{NodeKinds, factor, role};
use crate::language::check::names::Names;
use crate::language::grammar::step::machines::{SkewClock, SlowCpu, StepClock};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Jump, Role};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl Verb<SlowCpu> for verb::SlowCpu {
    fn names(slow: &SlowCpu, names: &mut Names, _: &Path) -> Result<(), Found> {
        if slow.factor > 1 {
            limit_machine(&slow.node, names);
        }
        Ok(())
    }

    fn check(slow: &SlowCpu, names: &Names, path: &Path) -> Result<(), Found> {
        factor(slow.factor, &path.key("factor"))?;
        role(names, &slow.node, NodeKinds::Nodes, &path.key("node"))
    }

    fn needs_time(slow: &SlowCpu) -> bool {
        slow.factor != 1
    }
}

impl Verb<StepClock> for verb::StepClock {
    fn check(jump: &StepClock, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &jump.node, NodeKinds::Processes, &path.key("node"))
    }

    fn effect(jump: &StepClock, _: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        if jump.by.millis != 0 {
            return Ok(());
        }
        Err((path.key("by"), Problem::new("a clock jump of 0 has no effect").help(ALLOW)))
    }
}

impl Verb<SkewClock> for verb::SkewClock {
    fn check(skew: &SkewClock, names: &Names, path: &Path) -> Result<(), Found> {
        if !(-900_000..=1_000_000).contains(&skew.parts_per_million) {
            let problem = Problem::new(
                "the clock drift `parts_per_million` must be between -900000 (slow) and 1000000 (fast)",
            );
            return Err((path.key("parts_per_million"), problem));
        }
        role(names, &skew.node, NodeKinds::Processes, &path.key("node"))
    }
}

impl Verb<Role> for verb::SyncClock {
    fn check(target: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, target, NodeKinds::Processes, path)
    }

    fn needs_time(_: &Role) -> bool {
        false
    }
}

impl Verb<Jump> for verb::Age {
    fn check(jump: &Jump, _: &Names, path: &Path) -> Result<(), Found> {
        if jump.millis >= 0 {
            return Ok(());
        }
        let problem = Problem::new(format!(
            "the duration `{jump}` is negative, but an `age` step moves the wall clocks only forward"
        ));
        Err((path.clone(), problem.help("use `step_clock` to set the clock of one node back")))
    }

    fn effect(jump: &Jump, _: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        if jump.millis != 0 {
            return Ok(());
        }
        Err((
            path.clone(),
            Problem::new("an `age` step that advances the wall clocks by 0 has no effect").help(ALLOW),
        ))
    }
}
