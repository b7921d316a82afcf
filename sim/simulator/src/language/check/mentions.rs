//! Checks that the nodes, topics, partitions, records and releases which steps and conditions refer to exist.

use super::eras;
use super::names::{ClientKind, INTERNAL_TOPICS, Names};
use crate::base::nodes::is_external_name;
use crate::language::grammar::step::Sentence;
use crate::language::grammar::step::transactions::RESULT;
use crate::language::grammar::words::{Destination, Many, Partition, Role};
use crate::language::limits::FACTOR;
use crate::language::syntax::problem::{Found, Problem, list, near};
use crate::language::syntax::source::Path;
use kafka::ids::{Topic, TopicPartition};

/// The kinds of nodes that are valid targets for a step or condition in a scenario file.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum NodeKinds {
    /// The scenario step or condition accepts only brokers.
    Brokers,
    /// The scenario step or condition accepts only nodes that have a simulated disk: brokers and KRaft controllers.
    Controllers,
    /// The scenario step or condition accepts only nodes whose process the simulator can stop: brokers, controllers and
    /// clients.
    Processes,
    /// The scenario step or condition accepts any node: a broker, a controller, a client or ZooKeeper.
    Nodes,
}

/// Checks that the cluster of the step at `path` has real clients.
pub(crate) fn real_clients(names: &Names, path: &Path) -> Result<(), Found> {
    if names.has_real_clients {
        return Ok(());
    }
    let problem = Problem::new("this step is about real clients, and there are none");
    Err((path.clone(), problem.help("use `trial test` or `trial serve`")))
}

/// Validates an explanatory text in a scenario file ([`Sentence`]). The text must not be empty. If it has variants for
/// different Kafka releases, those releases must exist.
pub fn sentence(sentence: &Sentence, path: &Path) -> Result<(), Found> {
    let texts = match sentence {
        Sentence::Always(text) => vec![(text, path.clone())],
        Sentence::InEra(table) => {
            for era in table.names() {
                era_or_else(era, path)?;
            }
            table.0.iter().map(|(era, text)| (text, path.key(era))).collect()
        }
    };
    if texts.is_empty() {
        return Err((
            path.clone(),
            Problem::new("expected a string, or a map from Kafka release to string, but found an empty map"),
        ));
    }
    match texts.into_iter().find(|(text, _)| text.trim().is_empty()) {
        Some((_, path)) => Err((path, Problem::new("this string must not be empty"))),
        None => Ok(()),
    }
}

/// Checks that a topic exists.
pub fn topic(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    if names.partition_count(name).is_some() || (names.allows_later_topics && Topic::is_legal_name(name)) {
        return Ok(());
    }
    let problem = Problem::new(format!("there is no topic `{name}`"));
    let mut known = names.topic_names();
    if let Some(internal) = near(name, INTERNAL_TOPICS.map(|(topic, _)| topic)).filter(|topic| *topic != name)
    {
        known.push(internal);
    }
    if known.is_empty() {
        return Err((path.clone(), problem.help("declare it in `cluster.topics`")));
    }
    Err((path.clone(), problem.near_or_list(name, known)))
}

/// Checks that a producer has this `transactional.id`.
pub(super) fn transactional_id(names: &Names, id: &str, path: &Path) -> Result<(), Found> {
    let settings = names.clients.iter().filter_map(|client| client.spec.settings.get("transactional.id"));
    let ids: Vec<&str> = settings.map(|setting| setting.0.as_str()).collect();
    if names.has_real_clients || ids.contains(&id) {
        return Ok(());
    }
    let problem = Problem::new(format!("no producer has the `transactional.id` `{id}`"));
    Err((path.clone(), problem.near_or_list(id, ids)))
}

/// Checks that a partition exists.
pub fn partition_at(names: &Names, partition: TopicPartition, path: &Path) -> Result<(), Found> {
    topic(names, partition.topic.name(), path)?;
    let Some(count) = names.partition_count(partition.topic.name()) else { return Ok(()) };
    if partition.partition < count {
        return Ok(());
    }
    let last = TopicPartition { partition: count - 1, ..partition };
    let mut problem = Problem::new(format!("there is no partition `{partition}`"))
        .help(format!("the topic's last partition is `{last}`"));
    if names.automatic_topics().any(|topic| topic == partition.topic.name()) {
        problem = problem.help(format!(
            "`{}` is not in `cluster.topics`, so it gets `num.partitions`. To send records to a topic with the \
             whole name, write `topic {partition}`",
            partition.topic
        ));
    }
    Err((path.clone(), problem))
}

/// Checks that the partition or topic to which records are sent exists in the scenario.
pub fn destination(names: &Names, to: Destination, path: &Path) -> Result<(), Found> {
    match to.0.is_known() {
        true => partition_at(names, to.0, path),
        false => topic(names, to.0.topic.name(), path),
    }
}

/// Checks that each of these partitions exists.
pub fn partitions(names: &Names, many: &Many<Partition>, path: &Path) -> Result<(), Found> {
    for (index, partition) in many.0.iter().enumerate() {
        partition_at(names, partition.0, &path.index(index))?;
    }
    Ok(())
}

/// Checks that a broker exists.
pub fn broker_at(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    if names.all_brokers().any(|broker| broker.name == name) {
        return Ok(());
    }
    let known: Vec<&str> = names.brokers.iter().map(|broker| broker.name.as_str()).collect();
    let problem = Problem::new(format!("there is no broker `{name}`"))
        .help(format!("the brokers are {broker_names}", broker_names = list(&known)));
    Err((path.clone(), problem))
}

/// Checks that a node named in the scenario exists and is of an accepted kind, such as a broker. If the scenario refers
/// to the node by a role, such as `leader of orders-0`, checks that the partition exists.
pub fn role(names: &Names, role: &Role, whom: NodeKinds, path: &Path) -> Result<(), Found> {
    let name = match role {
        Role::Controller => return Ok(()),
        Role::Leader(of) | Role::Follower(of, _) => return partition_at(names, *of, path),
        Role::GroupCoordinator(group) => return super::mentions::any_group(names, group, path),
        Role::TransactionCoordinator(id) => return transactional_id(names, id, path),
        Role::Node(name) if !role.is_several() => name.as_str(),
        Role::Node(_) | Role::Rack(_) | Role::List(_) => {
            names.each_node(role).map_err(|problem| (path.clone(), problem))?;
            let problem = Problem::new(format!("expected one node here, but `{role}` can mean several"));
            return Err((
                path.clone(),
                problem.help("only faults, and keys that take a list, can name several nodes"),
            ));
        }
    };
    if is_external_name(name) {
        let problem =
            Problem::new(format!("`{name}` means real clients, which only network faults can name"));
        return Err((
            path.clone(),
            problem.help("use `cut`, `slow_link`, `reset`, `hold`, `delay` or `drop`"),
        ));
    }
    if name.starts_with("broker-") {
        return broker_at(names, name, path);
    }
    let controllers = if names.has_quorum { &names.controllers[..] } else { &[] };
    let accepted_kinds = match whom {
        NodeKinds::Controllers if !controllers.is_empty() => "a broker or a controller",
        NodeKinds::Brokers | NodeKinds::Controllers => "a broker",
        NodeKinds::Processes if !controllers.is_empty() => "a broker, a controller or a client",
        NodeKinds::Processes => "a broker or a client",
        NodeKinds::Nodes => "a node",
    };
    let is_client = names.client(name).is_some() || names.admin_clients.contains(name);
    let is_controller = names.controllers.iter().any(|controller| controller == name);
    let fits = match whom {
        NodeKinds::Brokers => false,
        NodeKinds::Controllers => is_controller,
        NodeKinds::Processes => is_client || is_controller,
        NodeKinds::Nodes => is_client || is_controller || name == "zookeeper",
    };
    if fits {
        return Ok(());
    }
    if is_client || name == "zookeeper" || controllers.iter().any(|controller| controller == name) {
        let problem =
            Problem::new(format!("`{name}` is the wrong kind of node here: expected {accepted_kinds}"));
        let problem = match name {
            "zookeeper" => {
                problem.help("`zookeeper` represents the whole ZooKeeper ensemble, which can only be paused or disconnected")
            }
            _ => problem,
        };
        return Err((path.clone(), problem));
    }
    let mut known: Vec<&str> = names.brokers.iter().map(|broker| broker.name.as_str()).collect();
    if whom != NodeKinds::Brokers {
        known.extend(controllers.iter().map(String::as_str));
    }
    if matches!(whom, NodeKinds::Processes | NodeKinds::Nodes) {
        known.extend(names.clients.iter().map(|client| client.name.as_str()));
    }
    if whom == NodeKinds::Nodes {
        known.push("zookeeper");
    }
    let problem = Problem::new(format!("there is no node `{name}`"));
    let problem = match name.starts_with("controller-") && whom != NodeKinds::Brokers {
        true if !controllers.is_empty() => {
            let controller_names = list(controllers);
            problem.help(format!("the controllers are {controller_names}"))
        }
        true => problem
            .help("this cluster has no separate controller nodes: one of the brokers is the controller")
            .near_or_list(name, known),
        false => problem.near_or_list(name, known),
    };
    Err((
        path.clone(),
        problem.help("a node can also be given by its role: `controller`, `leader of orders-0`"),
    ))
}

/// Checks that some step produces a record with this value.
pub fn value(names: &Names, value: &str, path: &Path) -> Result<(), Found> {
    let of_result = value.strip_suffix(RESULT).filter(|_| names.has_results);
    if names.values.contains(value) || of_result.is_some_and(|record| names.values.contains(record)) {
        return Ok(());
    }
    let problem = Problem::new(format!("no step produces `{record_value}`", record_value = value));
    Err((path.clone(), problem.near_or_list(value, names.values.iter().map(String::as_str))))
}

/// Checks a key of a scenario file's map from Kafka release to value. The key must be a release, a range of releases,
/// or `else`.
pub fn era_or_else(era: &str, path: &Path) -> Result<(), Found> {
    let read = |name| eras::read(name).map(|read| read.release).map_err(|problem| (path.name(era), problem));
    if let Some((first, last)) = era.split_once("..") {
        if eras::between(read(first)?, read(last)?).is_empty() {
            return Err((
                path.name(era),
                Problem::new("a range of releases must start with the older release"),
            ));
        }
    } else if era != "else" {
        read(era)?;
    }
    Ok(())
}

/// Checks that the factor by which a scenario step slows down a CPU or a disk is within its limits.
pub fn factor(factor: u32, path: &Path) -> Result<(), Found> {
    if (1..=FACTOR).contains(&factor) {
        return Ok(());
    }
    Err((
        path.clone(),
        Problem::new(format!("the slowdown factor must be between 1 (normal speed) and {FACTOR}")),
    ))
}

/// Validates the node that a network fault names as sender or receiver. Real clients of `trial serve` are allowed.
pub(crate) fn link_end(names: &Names, end: &Role, path: &Path) -> Result<(), Found> {
    match end {
        Role::Node(name) if is_external_name(name) => Ok(()),
        several if several.is_several() => {
            let each = names.each_node(several).map_err(|problem| (path.clone(), problem))?;
            each.iter().try_for_each(|end| link_end(names, end, path))
        }
        _ => role(names, end, NodeKinds::Nodes, path),
    }
}

/// Checks that the scenario uses the group `name`: a consumer belongs to the group, or a producer commits offsets for
/// it.
pub fn any_group(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    let groups = names.clients.iter().filter_map(|client| names.group_of(&client.name));
    let mut groups: Vec<&str> = groups.chain(names.groups.iter().map(String::as_str)).collect();
    groups.sort_unstable();
    groups.dedup();
    if names.has_real_clients || groups.contains(&name) {
        return Ok(());
    }
    let problem = Problem::new(format!("no consumer belongs to group `{name}`"));
    let problem = match groups.is_empty() {
        true => problem.help("set `group.id` on a consumer to put it in a group"),
        false => problem.near_or_list(name, groups),
    };
    Err((path.clone(), problem))
}

/// Returns whether the client with this name has a `transactional.id`.
pub(super) fn is_transactional(names: &Names, name: &str) -> bool {
    names.client(name).is_some_and(|client| client.spec.settings.get("transactional.id").is_some())
}

/// Checks that the producer exists and has a `transactional.id`.
pub(crate) fn transactional(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    names.declared(name, ClientKind::Producer, path)?;
    if is_transactional(names, name) {
        return Ok(());
    }
    let problem = Problem::new(format!("{name} has no `transactional.id`, so it cannot use transactions"));
    let help = format!(
        "set a transactional id in `cluster`: {{\"clients\": {{\"{name}\": {{\"transactional.id\": \"a\"}}}}}}"
    );
    Err((path.clone(), problem.help(help)))
}
