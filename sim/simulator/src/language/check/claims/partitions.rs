//! Checks and describes the conditions on a partition's metadata: its leader, ISR and eligible leader replicas.

use super::Claim;
use crate::language::check::mentions::{NodeKinds, partition_at, role};
use crate::language::check::names::Names;
use crate::language::check::worlds::{Cluster, needs_quorum};
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::partitions::{ElrIs, IsrIs, LeaderIs, StateIs};
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::metadata::version::MetadataVersion;
use std::fmt;

fn in_braces(members: &[Role]) -> String {
    let members: Vec<String> = members.iter().map(Role::to_string).collect();
    format!("{{{}}}", members.join(", "))
}

fn brokers(names: &Names, members: &[Role], path: &Path) -> Result<(), Found> {
    members
        .iter()
        .enumerate()
        .try_for_each(|(index, one)| role(names, one, NodeKinds::Brokers, &path.index(index)))
}

impl Claim<LeaderIs> for claim::Leader {
    fn check(is: &LeaderIs, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, is.of.0, &path.key("of"))?;
        is.is.as_ref().map_or(Ok(()), |is| role(names, is, NodeKinds::Brokers, &path.key("is")))
    }

    fn say(is: &LeaderIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let partition = &is.of;
        match (&is.is, is.epoch) {
            (Some(broker), Some(epoch)) => write!(f, "{broker} leads {partition} in epoch {epoch}"),
            (Some(broker), None) => write!(f, "{broker} leads {partition}"),
            (None, Some(epoch)) => write!(f, "{partition} has a leader in epoch {epoch}"),
            (None, None) => write!(f, "{partition} has a leader"),
        }
    }
}

impl Claim<IsrIs> for claim::Isr {
    fn check(is: &IsrIs, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, is.of.0, &path.key("of"))?;
        brokers(names, &is.is.0, &path.key("is"))
    }

    fn say(is: &IsrIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ISR of {partition} is {brokers}", partition = is.of, brokers = in_braces(&is.is.0))
    }
}

impl Claim<ElrIs> for claim::Elr {
    fn check(is: &ElrIs, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, is.of.0, &path.key("of"))?;
        brokers(names, &is.is, &path.key("is"))
    }

    fn exists(_: &ElrIs, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let help = "use the `isr` condition to check the in-sync replicas instead";
        needs_quorum(cluster, help)?;
        let newest = MetadataVersion::latest_production(cluster.era.release);
        if newest.is_some_and(MetadataVersion::is_elr_supported) {
            return Ok(());
        }
        let what = format!(
            "`elr` is not available in release {release}: eligible leader replicas were added in 4.0 (KIP-966)",
            release = cluster.era
        );
        Err(Problem::new(what).help(help))
    }

    fn say(is: &ElrIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ELR of {partition} is {brokers}", partition = is.of, brokers = in_braces(&is.is))
    }
}

impl fmt::Display for StateIs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        claim::State::say(self, f)
    }
}

impl Claim<StateIs> for claim::State {
    fn check(is: &StateIs, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, is.of.0, &path.key("of"))
    }

    fn say(is: &StateIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        let mut number = |name: &str, value: Option<i32>| {
            if let Some(value) = value {
                parts.push(format!("{name} {value}"));
            }
        };
        number("leader", is.leader);
        number("leader epoch", is.leader_epoch);
        number("controller epoch", is.controller_epoch);
        number("version", is.version);
        if let Some(isr) = &is.isr {
            let isr: Vec<String> = isr.iter().map(i32::to_string).collect();
            parts.push(format!("ISR [{}]", isr.join(",")));
        }
        write!(
            f,
            "state of {partition}: {expected_leader_and_isr}",
            partition = is.of,
            expected_leader_and_isr = parts.join(", ")
        )
    }
}
