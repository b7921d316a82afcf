//! Checks and describes the condition `replica`: the state of a replica on its broker.

use super::Claim;
use crate::language::check::mentions::{NodeKinds, partition_at, role, value};
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::replicas::ReplicaIs;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::fmt;

impl fmt::Display for ReplicaIs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        claim::Replica::say(self, f)
    }
}

impl Claim<ReplicaIs> for claim::Replica {
    fn check(is: &ReplicaIs, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &is.at, NodeKinds::Brokers, &path.key("at"))?;
        partition_at(names, is.of.0, &path.key("of"))?;
        if let Some(leader) = &is.follows {
            role(names, leader, NodeKinds::Brokers, &path.key("follows"))?;
        }
        for (name, _) in is.remembers.iter().flat_map(|known| &known.0) {
            let path = path.key("remembers");
            role(names, &Role::Node(name.clone()), NodeKinds::Brokers, &path.name(name))?;
        }
        for (index, cell) in is.log.iter().flatten().enumerate() {
            log_cell(names, cell, &path.key("log").index(index))?;
        }
        for (index, line) in is.epochs.iter().flatten().enumerate() {
            let numbers =
                line.split_once(' ').map(|(epoch, start)| (epoch.parse::<i32>(), start.parse::<i64>()));
            if !matches!(numbers, Some((Ok(_), Ok(_)))) {
                let problem = Problem::new(format!("`{line}` is not a valid leader epoch cache entry"));
                let problem = problem.help("expected a leader epoch and its start offset, as in \"0 0\"");
                return Err((path.key("epochs").index(index), problem));
            }
        }
        Ok(())
    }

    fn say(is: &ReplicaIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        match is.leads {
            Some(true) => parts.push("leads".to_owned()),
            Some(false) => parts.push("is not the partition leader".to_owned()),
            None => {}
        }
        if let Some(leader) = &is.follows {
            parts.push(format!("follows {leader}"));
        }
        let mut number = |name: &str, value: Option<i64>| {
            if let Some(value) = value {
                parts.push(format!("{name} {value}"));
            }
        };
        number("log start offset", is.log_start_offset);
        number("log end offset", is.log_end_offset);
        number("high watermark", is.high_watermark);
        number("leader epoch", is.leader_epoch.map(i64::from));
        if let Some(log) = &is.log {
            parts.push(format!("log [{}]", log.join(" ")));
        }
        if let Some(epochs) = &is.epochs {
            parts.push(format!("epochs [{}]", epochs.join(", ")));
        }
        match is.in_isr {
            Some(true) => parts.push("in the ISR".to_owned()),
            Some(false) => parts.push("not in the ISR".to_owned()),
            None => {}
        }
        if let Some(remembers) = &is.remembers {
            let known: Vec<String> = remembers
                .0
                .iter()
                .map(|(follower_name, its_log_end_offset)| format!("{follower_name} at {its_log_end_offset}"))
                .collect();
            let offset_per_follower = known.join(", ");
            parts.push(format!("follower log end offsets [{offset_per_follower}]"));
        }
        write!(
            f,
            "{partition} at {broker}: {expected_replica_state}",
            partition = is.of,
            broker = is.at,
            expected_replica_state = parts.join(", ")
        )
    }
}

fn log_cell(names: &Names, cell: &str, path: &Path) -> Result<(), Found> {
    let (name, epoch) = cell.rsplit_once('@').map_or((cell, None), |(name, epoch)| (name, Some(epoch)));
    if epoch.is_some_and(|epoch| epoch.parse::<i32>().is_err()) {
        let problem = Problem::new(format!(
            "`{cell}` is not a valid log entry; expected a record value and a leader epoch, as in \"m1@0\""
        ));
        return Err((path.clone(), problem));
    }
    match name.strip_prefix("tombstone(").and_then(|rest| rest.strip_suffix(')')) {
        Some(key) if !names.values.contains(name) => names.produced_key(key, path),
        _ => value(names, name, path),
    }
}
