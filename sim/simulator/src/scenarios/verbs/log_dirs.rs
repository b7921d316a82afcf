//! The scenario steps for single log directories of a broker: faults of their disks, and moving a replica between them.

use super::operators::known_refusal;
use super::{Verb, verb};
use crate::engine::disk::VolumeFault;
use crate::scenarios::check::log_dirs::{choose, directory_at, with_metadata};
use crate::scenarios::check::mentions::partition_at;
use crate::scenarios::check::worlds::Cluster;
use crate::scenarios::grammar::short_forms::As;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, EffectTracker, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::step::Sentence;
use crate::scenarios::syntax::strict::{WordOrEntry, objects, written};
use crate::scenarios::words::{Bandwidth, ByteSize, Partition, Role};
use kafka::command::NodeCommand;
use kafka::ids::NodeId;
use kafka::messages::alter_replica_log_dirs::{AlterReplicaLogDirsRequest, moves_replicas};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use std::sync::Arc;

/// A fault of the disk of one log directory.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LogDirStep {
    /// The broker that has the log directory.
    pub at: Role,
    /// The path of the directory, as in `log.dirs`. May be omitted if the broker has only one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<String>,
    /// The fault: `broken` (EIO), `full` (ENOSPC), `repaired`, `wipe`, or an object with `capacity`.
    pub fault: LogDirFault,
}

/// A disk fault to inject into one log directory, or the repair of that disk.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
#[non_exhaustive]
pub enum LogDirFault {
    /// Every operation in the directory fails with EIO.
    Broken,
    /// Writes to the directory fail with ENOSPC.
    Full,
    /// Ends the `broken` and `full` faults, and removes the `capacity` limit. If the broker has marked the directory as
    /// failed, it uses the directory again only after a restart.
    Repaired,
    /// The directory's disk is replaced by an empty one that is neither broken nor full.
    Wipe,
    /// The disk has this size, such as `10MB`. A write that does not fit fails with ENOSPC.
    #[serde(with = "As::<ByteSize>")]
    Capacity(u64),
}

/// The move of a replica to another log directory of its broker.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct MoveReplica {
    /// The partition that the replica belongs to.
    pub of: Partition,
    /// The broker that hosts the replica.
    pub at: Role,
    /// The path of the target directory, as in `log.dirs`. Giving the replica's current directory cancels a move in
    /// progress.
    pub to: String,
    /// The maximum rate, in bytes per second, for all replica moves between the log directories of this broker.
    /// Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("minimum" = 1))]
    #[serde(default, with = "As::<Option<Bandwidth>>")]
    pub throttle: Option<u64>,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

objects!(LogDirStep, MoveReplica);
written!(LogDirFault);

impl<'de> Deserialize<'de> for LogDirFault {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        LogDirFault::deserialize(WordOrEntry(deserializer))
    }
}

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

impl Verb<LogDirStep> for verb::LogDir {
    fn check(step: &LogDirStep, names: &Names, path: &Path) -> Result<(), Found> {
        directory_at(names, &step.at, ("dir", step.dir.as_deref()), path)
    }

    fn needs_time(step: &LogDirStep) -> bool {
        !matches!(step.fault, LogDirFault::Repaired | LogDirFault::Wipe)
    }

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

impl Verb<MoveReplica> for verb::MoveReplica {
    fn check(step: &MoveReplica, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, step.of.0, &path.key("of"))?;
        if step.throttle == Some(0) {
            let problem = Problem::new("`throttle` is 0; expected at least 1 byte per second");
            return Err((path.key("throttle"), problem));
        }
        if let Some(refused) = &step.refused {
            known_refusal(refused, &path.key("refused"))?;
        }
        directory_at(names, &step.at, ("to", Some(&step.to)), path)
    }

    fn exists(_: &MoveReplica, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let Cluster { era, word: keyword, .. } = cluster;
        if moves_replicas(era.release) {
            return Ok(());
        }
        let reason = "Kafka moves replicas between log directories from 1.1 on (KIP-113)";
        let release = era.release;
        Err(Problem::new(format!("`{keyword}` is not available in release {release}: {reason}"))
            .help("move the replica to another broker instead, with `reassign`"))
    }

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
