//! Validates the references to consumer groups and their members in steps and client entries.

use super::mentions::{self, any_group, partition_at};
use super::names::{ClientKind, Names};
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::own_assignor::OwnAssignor;
use crate::language::grammar::words::{Many, Partition};
use crate::language::limits::THREADS;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// Checks that a name is that of a consumer with a `group.id`, and not of a share consumer.
pub fn member(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    consumer(names, name, path)?;
    in_group(names, name, path)
}

/// Checks that a name is that of a consumer, with or without a group, and not of a share consumer.
pub fn consumer(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    if names.share_consumers.contains(name) {
        let problem = Problem::new(format!(
            "{name} is a share consumer, but a member of a consumer group is expected here"
        ));
        return Err((
            path.clone(),
            problem.help("a share consumer has the steps `share_subscribe` and `close`, faults such as `kill`, and the condition `share`"),
        ));
    }
    any_consumer(names, name, path)
}

/// Checks each name with [`consumer`].
pub fn consumers(names: &Names, many: &Many<String>, path: &Path) -> Result<(), Found> {
    many.0.iter().enumerate().try_for_each(|(index, name)| consumer(names, name, &path.index(index)))
}

/// Checks that a name is that of a consumer or a share consumer.
pub fn any_consumer(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    let mut consumers = names.clients.iter().filter(|client| client.kind == ClientKind::Consumer);
    if !consumers.clone().any(|client| client.name == name) {
        let problem = Problem::new(format!("there is no consumer `{name}`"))
            .near_or_list(name, consumers.by_ref().map(|client| client.name.as_str()))
            .help("declare group members in `cluster.clients`");
        return Err((path.clone(), problem));
    }
    Ok(())
}

/// Checks that the consumer exists and has a `group.id`.
pub fn in_group(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    any_consumer(names, name, path)?;
    if names.group_of(name).is_none() {
        let problem = Problem::new(format!("{name} is not in a consumer group"));
        return Err((
            path.clone(),
            problem.help("give the consumer a `group.id`, in its own entry or in `cluster.consumers`"),
        ));
    }
    Ok(())
}

/// Checks that each of these consumers exists and has a `group.id`.
pub fn members(names: &Names, many: &Many<String>, path: &Path) -> Result<(), Found> {
    many.0.iter().enumerate().try_for_each(|(index, name)| member(names, name, &path.index(index)))
}

/// Checks that the scenario uses the group `name`, and that it is not a share group.
pub fn group(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    if names.share_consumers.iter().any(|consumer| names.group_of(consumer) == Some(name)) {
        let problem =
            Problem::new(format!("`{name}` is a share group, but a consumer group is expected here"));
        return Err((path.clone(), problem.help("use the condition `share`")));
    }
    any_group(names, name, path)
}

/// Validates the keys of a client's entry in the scenario file that concern consumer groups, such as `subscribe`.
pub fn check_client(names: &Names, name: &str, spec: &ClientSpec, path: &Path) -> Result<(), Found> {
    let given = [
        ("subscribe", spec.subscribe.is_some()),
        ("assignor", spec.assignor.is_some()),
        ("processing", spec.processing.is_some()),
        ("commits", spec.commits.is_some()),
        ("threads", spec.threads.is_some()),
        ("pauses", spec.pauses.is_some()),
        ("once_per_key", spec.once_per_key.is_some()),
    ];
    let Some((key, _)) = given.into_iter().find(|(_, given)| *given) else { return Ok(()) };
    if spec.assign.is_some() && spec.subscribe.is_some() {
        let problem = Problem::new("a consumer can have `assign` or `subscribe`, but not both");
        return Err((path.name("subscribe"), problem));
    }
    if names.share_consumers.contains(name) {
        let problem = Problem::new(format!(
            "{name} is a share consumer, so it cannot have `{key}`, in its own entry or from `cluster.consumers`"
        ));
        let help = "the step `share_subscribe` has the topics of a share consumer, and its `processing`";
        return Err((path.name(key), problem.help(help)));
    }
    member(names, name, &path.name(key))?;
    if spec.threads.is_some_and(|threads| threads > THREADS) {
        let problem = Problem::new(format!("an application can have at most {THREADS} threads"));
        return Err((path.key("threads"), problem));
    }
    if let Some(OwnAssignor::Fixed(table)) = &spec.assignor {
        for (consumer, partitions) in &table.0 {
            let path = path.key("assignor");
            member(names, consumer, &path.name(consumer))?;
            for (index, Partition(of)) in partitions.0.iter().enumerate() {
                partition_at(names, *of, &path.key(consumer).index(index))?;
            }
        }
    }
    for (index, topic) in spec.subscribe.iter().flat_map(|many| &many.0).enumerate() {
        if topic.contains(['*', '+', '?', '(', '[', '|', '^', '$']) {
            let problem = Problem::new(format!("`{topic}` is a pattern; expected topic names here"));
            let help = "to subscribe to a topic pattern, use a `subscribe` step: { \"subscribe\": { \
                     \"by\": …, \"pattern\": … } }";
            return Err((path.key("subscribe").index(index), problem.help(help)));
        }
        mentions::topic(names, topic, &path.key("subscribe").index(index))?;
    }
    Ok(())
}
