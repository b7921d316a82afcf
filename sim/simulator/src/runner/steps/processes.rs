//! Executes the steps that kill, pause, restart and fence processes.

use super::Act;
use crate::base::nodes::Status;
use crate::language::grammar::step::restarts::Restart;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use kafka::command::NodeCommand;
use kafka::ids::NodeId;
use kafka::node::ExitReason;

pub(super) const RUNS: &[Status] = &[Status::Up, Status::Paused];

impl Act<Role> for verb::Kill {
    fn ends(whom: &Role, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.who(whom).into_iter().for_each(|node| earlier.stops(node, run.world.now(), true));
    }

    fn act(whom: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.process_in(whom, RUNS, &at.argument)?;
        run.heading(&format!("kill {node_name}"));
        run.world.kill(node);
        Ok(())
    }
}

impl Act<Restart> for verb::Restart {
    fn ends(restart: &Restart, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.who(&restart.node).into_iter().for_each(|node| earlier.goes_on(node, run.world.now()));
    }

    fn act(restart: &Restart, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(&restart.node, &at.argument)?;
        let way = run.way_back(restart.address.as_ref(), restart.ready_after, &at.argument)?;
        if restart.moves_zookeeper() {
            run.heading(&format!("restart the servers of ZooKeeper one by one{}", way.words));
            run.prepare_return(node, &way);
            return Ok(());
        }
        run.end_closed_consumer(node, &at.argument)?;
        run.must_be(node, &[Status::Down], &at.argument)?;
        run.heading(&format!("restart {node_name}{}", way.words));
        run.prepare_return(node, &way);
        run.start_again(node);
        Ok(())
    }
}

impl Runner<'_> {
    /// Ends the process of a consumer that is closed, so that it can start again.
    pub(super) fn end_closed_consumer(&mut self, node: NodeId, path: &Path) -> Result<(), Stop> {
        match self.has_close_returned(node).filter(|_| self.world.nodes.slot(node).status == Status::Up) {
            None => {}
            Some(true) => self.world.end(node, Some(ExitReason::ShutDown)),
            Some(false) => {
                let name = self.world.nodes.name(node);
                let problem = Problem::new(format!("{name} is still closing at this moment"))
                    .help("wait with `run_for` before this step, or end the process with `kill`");
                return Err(Stop::Bad((path.clone(), problem)));
            }
        }
        Ok(())
    }

    /// Starts a process that is down, and its application.
    pub(in crate::runner) fn start_again(&mut self, node: NodeId) {
        self.applications.resumed.remove(&node);
        self.supervise_restart(node);
        self.world.restart(node);
        self.subscribe_again(node);
    }
}

impl Act<Role> for verb::Pause {
    fn ends(whom: &Role, run: &Runner<'_>, earlier: &mut EffectTracker) {
        run.who(whom).into_iter().for_each(|node| earlier.stops(node, run.world.now(), false));
    }

    fn act(whom: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.process_in(whom, &[Status::Up], &at.argument)?;
        run.heading(&format!("pause {node_name}"));
        run.world.pause(node);
        Ok(())
    }

    fn needs(whom: &Role, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(whom).map(Needs::Standstill)
    }
}

impl Act<Role> for verb::Resume {
    fn ends(whom: &Role, run: &Runner<'_>, earlier: &mut EffectTracker) {
        let Some(node) = run.who(whom) else { return };
        earlier.goes_on(node, run.world.now());
        run.undo(earlier, "pause", Some(node));
    }

    fn act(whom: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.process_in(whom, &[Status::Paused], &at.argument)?;
        run.heading(&format!("resume {node_name}"));
        run.world.resume(node);
        Ok(())
    }
}

/// Returns a message that explains why a `fence` step would have no effect: the broker is down and its session has
/// already expired. Returns `None` for any other broker.
fn has_no_session(target: &Role, run: &Runner<'_>) -> Option<String> {
    let node = run.who(target)?;
    let is_known = run.observed().broker_id(node).is_some_and(|broker| run.observed().is_registered(broker));
    let is_down = run.world.nodes.slot(node).status == Status::Down;
    (is_down && !is_known).then(|| format!("{target} is down and its broker session has already expired"))
}

impl Act<Role> for verb::Fence {
    fn no_effect(whom: &Role, run: &Runner<'_>) -> Option<String> {
        let nodes = &run.world.nodes;
        if !nodes.has_zookeeper() && nodes.active_controller().is_none() {
            return Some("there is no active controller to fence the broker at this point".to_owned());
        }
        if let Some(node) =
            run.who(whom).filter(|node| nodes.broker_nodes().all(|(_, broker)| broker != *node))
        {
            return Some(format!(
                "{node_name} is not a broker, and only brokers can be fenced",
                node_name = nodes.name(node)
            ));
        }
        has_no_session(whom, run)
    }

    fn act(whom: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(whom, &at.argument)?;
        run.heading(&format!("fence {node_name}: the controller treats it as dead"));
        let nodes = &run.world.nodes;
        let by = match nodes.has_zookeeper() {
            true => Some(NodeId::ZOOKEEPER),
            false => nodes.active_controller().map(|(controller, _)| controller),
        };
        let Some(by) = by else {
            let problem =
                Problem::new("cannot fence the broker: there is no active controller at this point");
            return Err(Stop::Bad((at.argument.clone(), problem)));
        };
        run.world.submit(by, NodeCommand::ExpireSession(node));
        Ok(())
    }
}

impl Act<Role> for verb::ExpireSession {
    fn no_effect(whom: &Role, run: &Runner<'_>) -> Option<String> {
        has_no_session(whom, run)
    }

    fn act(whom: &Role, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, node_name) = run.find(whom, &at.argument)?;
        run.heading(&format!("expire the ZooKeeper session of {node_name}"));
        run.world.submit(NodeId::ZOOKEEPER, NodeCommand::ExpireSession(node));
        Ok(())
    }
}
