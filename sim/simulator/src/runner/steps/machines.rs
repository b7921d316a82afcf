//! Executes the steps that slow down CPUs, or make wall clocks jump or drift.

use super::Act;
use crate::language::grammar::step::machines::{SkewClock, SlowCpu, StepClock};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Jump, Role};
use crate::language::syntax::problem::Problem;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use kafka::ids::NodeId;

impl Act<SlowCpu> for verb::SlowCpu {
    fn ends(slow: &SlowCpu, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "slow_cpu", run.who(&slow.node));
    }

    fn no_effect(slow: &SlowCpu, run: &Runner<'_>) -> Option<String> {
        let is_so = run.machine(run.who(&slow.node)?).slow == slow.factor;
        is_so.then(|| {
            format!("the CPU of {node} already runs at the speed that this step sets", node = slow.node)
        })
    }

    fn act(slow: &SlowCpu, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&slow.node, &at.argument.key("node"))?;
        run.heading(&match slow.factor {
            1 => format!("the CPU of {node_name} runs at normal speed"),
            factor => format!("the CPU of {node_name} is {factor} times slower"),
        });
        run.world.slow_cpu(node, slow.factor);
        Ok(())
    }

    fn needs(slow: &SlowCpu, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&slow.node).map(Needs::Machine)
    }
}

impl Act<StepClock> for verb::StepClock {
    fn act(jump: &StepClock, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&jump.node, &at.argument.key("node"))?;
        if !jump.timestamps_only {
            run.check_clock_jump(node, jump.by.millis, at.step)?;
            run.check_aging(&[node], at.step)?;
        } else if !run.world.nodes.slot(node).process.is_client() {
            let problem =
                Problem::new(format!("`timestamps_only` is only for clients, and {node_name} is none"));
            return Err(Stop::Bad((at.argument.name("timestamps_only"), problem.help("remove the key"))));
        }
        run.heading(&format!("the wall clock of {node_name} jumps by {duration}", duration = jump.by));
        run.world.step_clock(node, jump.by.millis);
        Ok(())
    }

    fn needs(jump: &StepClock, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&jump.node).map(Needs::Machine)
    }
}

impl Act<SkewClock> for verb::SkewClock {
    fn ends(skew: &SkewClock, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.undo(earlier, "skew_clock", run.who(&skew.node));
    }

    fn no_effect(skew: &SkewClock, run: &Runner<'_>) -> Option<String> {
        let is_so = run.machine(run.who(&skew.node)?).clock.skewed_by() == skew.parts_per_million;
        is_so.then(|| {
            format!("the clock of {node} already has the drift that this step sets", node = skew.node)
        })
    }

    fn act(skew: &SkewClock, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&skew.node, &at.argument.key("node"))?;
        let parts = skew.parts_per_million;
        run.check_clock_drift(node, parts, at.step)?;
        run.heading(&format!("the wall clock of {node_name} drifts by {parts} parts per million"));
        run.world.skew_clock(node, parts);
        Ok(())
    }

    fn needs(skew: &SkewClock, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&skew.node).map(Needs::Machine)
    }
}

/// Returns how many milliseconds a node's wall clock is ahead of the true time. The clock of the ZooKeeper machine
/// serves as the true time, because no clock fault can target that machine. (The `age` step does move its clock, but
/// moves all other clocks equally.)
fn clock_error_ms(run: &Runner<'_>, node: NodeId) -> i64 {
    run.world.wall_clock(node).0 - run.world.wall_clock(NodeId::ZOOKEEPER).0
}

impl Act<Role> for verb::SyncClock {
    fn ends(target: &Role, run: &Runner<'_>, earlier: &mut EffectTracker) {
        ["step_clock", "skew_clock"].into_iter().for_each(|verb| run.undo(earlier, verb, run.who(target)));
    }

    fn no_effect(target: &Role, run: &Runner<'_>) -> Option<String> {
        let node = run.who(target)?;
        let is_right = clock_error_ms(run, node) == 0 && run.machine(node).clock.skewed_by() == 0;
        is_right.then(|| format!("the clock of {target} is already correct"))
    }

    fn act(target: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(target, &at.argument)?;
        run.check_clock_jump(node, -clock_error_ms(run, node), at.step)?;
        run.heading(&format!("the wall clock of {node_name} is synchronized"));
        run.world.skew_clock(node, 0);
        run.world.step_clock(node, -clock_error_ms(run, node));
        Ok(())
    }
}

impl Act<Jump> for verb::Age {
    fn act(jump: &Jump, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let brokers: Vec<NodeId> = run.world.nodes.brokers().map(|(node, _)| node).collect();
        run.check_aging(&brokers, at.step)?;
        run.heading(&format!("all wall clocks jump forward by {jump}, without advancing virtual time"));
        run.world.step_all_clocks(jump.millis);
        Ok(())
    }
}
