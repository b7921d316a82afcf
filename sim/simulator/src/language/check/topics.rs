//! Checks that Kafka accepts the name of a topic, its partition count and its replica assignment.

use super::names::Names;
use crate::language::grammar::cluster::TopicSpec;
use crate::language::limits::{BROKER_ID, PARTITIONS};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// Checks that Kafka accepts this topic name (`Topic.validate`).
pub fn topic_name(name: &str) -> Result<(), Problem> {
    let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    if name.is_empty() || name.len() > 249 || name == "." || name == ".." || !name.chars().all(legal) {
        return Err(Problem::new(format!("`{name}` is not a valid topic name")).help(
            "expected 1 to 249 letters, digits, `.`, `_` or `-`; the names `.` and `..` are not allowed",
        ));
    }
    Ok(())
}

/// Checks that Kafka accepts the topic's partition count and replica assignment (`AdminUtils`).
pub fn check_topic(names: &Names, spec: &TopicSpec, path: &Path) -> Result<(), Found> {
    if let Some(assignment) = &spec.assignment {
        for (key, given) in [
            ("partitions", spec.partitions.is_some()),
            ("replication-factor", spec.replication_factor.is_some()),
        ] {
            if given {
                let problem = Problem::new(format!("`{key}` cannot be combined with `assignment`"));
                return Err((path.name(key), problem));
            }
        }
        let path = path.key("assignment");
        if assignment.is_empty() || assignment.len() as i32 > PARTITIONS {
            let problem = Problem::new(format!("a topic must have 1 to {PARTITIONS} partitions"));
            return Err((path, problem.help("give a list of broker ids for each partition: [[0, 1, 2]]")));
        }
        for (index, replicas) in assignment.iter().enumerate() {
            replica_list(names, replicas, &path.index(index))?;
            if replicas.len() != assignment[0].len() {
                let problem = Problem::new(
                    "all partitions of a new topic must have the same number of replicas",
                )
                .help(format!(
                    "the number of replicas is {expected} for partition 0, but {actual} for this partition",
                    expected = assignment[0].len(),
                    actual = replicas.len()
                ));
                return Err((path.index(index), problem));
            }
        }
        return Ok(());
    }
    let with_defaults = names.with_defaults(spec);
    // A topic that omits its partition count or replication factor gets the default from `cluster.settings`. If that
    // default is invalid, add the name of the broker setting to the error message.
    let explained = |problem: Problem, is_own: bool, setting: &str| match is_own {
        true => problem,
        false => problem.help(format!(
            "the topic inherits this invalid value from the broker setting `{setting}` in `cluster.settings`"
        )),
    };
    let partitions = with_defaults.partition_count();
    if !(1..=PARTITIONS).contains(&partitions) {
        let problem =
            Problem::new(format!("a topic must have 1 to {PARTITIONS} partitions, not {partitions}"));
        return Err((
            path.key("partitions"),
            explained(problem, spec.partitions.is_some(), "num.partitions"),
        ));
    }
    let factor = with_defaults.replication_factor.unwrap_or(1);
    let brokers = names.all_brokers().count();
    if factor < 1 || factor as usize > brokers {
        let problem = Problem::new(format!(
            "the replication factor must be between 1 and the number of brokers ({brokers}), not {factor}"
        ));
        let problem = explained(problem, spec.replication_factor.is_some(), "default.replication.factor");
        return Err((path.key("replication-factor"), problem));
    }
    Ok(())
}

/// Checks that a replica list is not empty, and has only existing brokers, each once.
pub fn replica_list(names: &Names, replicas: &[i32], path: &Path) -> Result<(), Found> {
    if replicas.is_empty() {
        return Err((path.clone(), Problem::new("a partition must have at least one replica")));
    }
    for (index, id) in replicas.iter().enumerate() {
        if !names.all_brokers().any(|broker| broker.id == *id) {
            let ids: Vec<String> = names.brokers.iter().map(|broker| broker.id.to_string()).collect();
            let problem = Problem::new(format!("there is no broker {id}")).help(format!(
                "expected a broker id (0 to {BROKER_ID}); the broker ids in this cluster are {ids}",
                ids = ids.join(", ")
            ));
            return Err((path.index(index), problem));
        }
        if replicas[..index].contains(id) {
            let problem = Problem::new(format!("broker {id} cannot hold two replicas of one partition"));
            return Err((path.index(index), problem));
        }
    }
    Ok(())
}
