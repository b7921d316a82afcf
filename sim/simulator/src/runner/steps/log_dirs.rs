//! Executes the steps for single log directories: faults of their disks, and moving a replica between them.

use super::Act;
use crate::engine::disk::VolumeFault;
use crate::language::check::broker_settings::with_metadata;
use crate::language::check::log_dirs::choose;
use crate::language::check::verbs::Verb;
use crate::language::grammar::step::log_dirs::{LogDirFault, LogDirStep, MoveReplica};
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, EffectTracker, Needs, Runner, Stop};
use kafka::command::NodeCommand;
use kafka::ids::NodeId;
use kafka::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use std::sync::Arc;

impl LogDirStep {
    fn volume_fault(&self) -> VolumeFault {
        match self.fault {
            LogDirFault::Broken => VolumeFault::Broken,
            LogDirFault::Full => VolumeFault::Full,
            LogDirFault::Repaired => VolumeFault::Repaired,
            LogDirFault::Wipe => VolumeFault::Wipe,
            LogDirFault::Capacity(bytes) => VolumeFault::Capacity(bytes),
        }
    }

    fn directory(&self, node: NodeId, run: &Runner<'_>) -> Result<Arc<str>, Problem> {
        let known = run.world.log_directories(node).map_or(Vec::new(), with_metadata);
        choose(&known, self.dir.as_deref(), &self.at.to_string())
    }
}

impl Act<LogDirStep> for verb::LogDir {
    fn ends(step: &LogDirStep, run: &Runner<'_>, earlier: &mut EffectTracker) {
        if !Self::needs_time(step) {
            let of = run.who(&step.at);
            run.check_ended(earlier, |needs| matches!(needs, Needs::Disk(node, _) if Some(*node) == of));
        }
    }

    fn no_effect(step: &LogDirStep, run: &Runner<'_>) -> Option<String> {
        let node = run.who(&step.at)?;
        let directory = step.directory(node, run).ok()?;
        let is_so = run.world.disk(node).volume_ignores(&directory, step.volume_fault());
        is_so.then(|| {
            format!(
                "log directory {directory} of {broker} is already in the state that this step sets",
                broker = step.at
            )
        })
    }

    fn act(step: &LogDirStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, broker) = run.find(&step.at, &at.argument.key("at"))?;
        let directory =
            step.directory(node, run).map_err(|problem| Stop::Bad((at.argument.clone(), problem)))?;
        let disk = format!("the disk at {directory} of {broker}");
        let heading = match step.fault {
            LogDirFault::Broken => format!("{disk} fails: EIO"),
            LogDirFault::Full => format!("{disk} is full: ENOSPC"),
            LogDirFault::Repaired => format!("{disk} works again"),
            LogDirFault::Wipe => format!("{disk} is replaced by an empty one"),
            LogDirFault::Capacity(bytes) => {
                let used_bytes = run.world.disk(node).bytes_in(&directory);
                format!("{disk} has {bytes} bytes of capacity, of which {used_bytes} are used")
            }
        };
        run.heading(&heading);
        run.world.volume_fault(node, &directory, step.volume_fault());
        Ok(())
    }

    /// Returns what must happen after this `log_dir` step for it to count as having an effect. A `broken` or `full`
    /// fault must affect a disk operation. A `capacity` limit only needs virtual time to pass, because the disk is not
    /// required to fill up.
    fn needs(step: &LogDirStep, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        match step.fault {
            LogDirFault::Capacity(_) => Some(Needs::Time),
            _ => run.who(&step.at).map(|node| Needs::Disk(node, run.world.disk(node).felt())),
        }
    }
}

impl Act<MoveReplica> for verb::MoveReplica {
    fn no_effect(step: &MoveReplica, run: &Runner<'_>) -> Option<String> {
        let broker = run.world.nodes.broker(run.who(&step.at)?)?;
        let is_there = broker.replica(step.of.0)?.log.log_directory() == step.to;
        let MoveReplica { of: partition, at: broker_name, to: directory, .. } = step;
        (is_there && broker.future_log(step.of.0).is_none() && step.refused.is_none())
            .then(|| format!("the replica of {partition} on {broker_name} is already in {directory}"))
    }

    fn act(step: &MoveReplica, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, broker) = run.find(&step.at, &at.argument.key("at"))?;
        let known = run.world.log_directories(node).map_or(&[][..], |config| &config.paths);
        let directory = choose(known, Some(&step.to), &broker);
        let directory = directory.map_err(|problem| Stop::Bad((at.argument.key("to"), problem)))?;
        let rate_limit =
            step.throttle.map_or(String::new(), |rate| format!(", throttled to {rate} bytes per second"));
        let text = format!(
            "move {partition} on {broker} to log directory {directory}{rate_limit}",
            partition = step.of
        );
        let request = AlterReplicaLogDirsRequest { partition: step.of.0, directory, throttle: step.throttle };
        let command = NodeCommand::MoveReplica { broker: node, request };
        let refused = step.refused.as_ref().and_then(|refused| refused.text(run.era));
        run.order(&text, command, refused, at)
    }
}
