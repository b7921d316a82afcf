//! Checks the steps for single log directories: faults of their disks, and moving a replica between them.

use super::Verb;
use super::operators::known_refusal;
use crate::language::check::log_dirs::directory_at;
use crate::language::check::mentions::partition_at;
use crate::language::check::names::Names;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::step::log_dirs::{LogDirFault, LogDirStep, MoveReplica};
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::messages::alter_replica_log_dirs::moves_replicas;

impl Verb<LogDirStep> for verb::LogDir {
    fn check(step: &LogDirStep, names: &Names, path: &Path) -> Result<(), Found> {
        directory_at(names, &step.at, ("dir", step.dir.as_deref()), path)
    }

    fn needs_time(step: &LogDirStep) -> bool {
        !matches!(step.fault, LogDirFault::Repaired | LogDirFault::Wipe)
    }
}

impl Verb<MoveReplica> for verb::MoveReplica {
    fn check(step: &MoveReplica, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, step.of.0, &path.key("of"))?;
        if step.throttle == Some(0) {
            let problem = Problem::new("`throttle` is 0; expected at least 1 byte per second");
            return Err((path.key("throttle"), problem));
        }
        known_refusal(step.refused.as_ref(), path)?;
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
}
