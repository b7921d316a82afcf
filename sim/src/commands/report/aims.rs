//! Finds the nodes that an incident is aimed at: those that lead partitions, coordinate groups or transactions, are
//! the active controller, or consume for a group.
//!
//! Which node has a role depends on the seed. The part of a run that precedes the incident is the same for all
//! incidents, so it is run once for each seed, and the roles are read from its last state.

use super::incidents::StandardIncident;
use super::subject::Subject;
use kafka::collections::{SortedMap, SortedSet};
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::TopicPartition;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use simulator::runner::observe::ClusterView;
use simulator::runner::{Budget, first_era, run_within};

/// A role that an incident can be aimed at.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Role {
    PartitionLeader,
    GroupCoordinator,
    TransactionCoordinator,
    ActiveController,
    GroupMember,
}

impl Role {
    /// Returns the name that `--aim` takes.
    fn name(self) -> &'static str {
        match self {
            Role::PartitionLeader => "partition-leader",
            Role::GroupCoordinator => "group-coordinator",
            Role::TransactionCoordinator => "transaction-coordinator",
            Role::ActiveController => "active-controller",
            Role::GroupMember => "group-member",
        }
    }
}

/// A node with one of its roles.
#[derive(Clone, Debug)]
struct Holder {
    role: Role,
    node: String,
    /// The value of `--aim`. For each but the first node with this role, it also names the topic, group or id.
    aim: String,
    in_words: String,
}

/// The nodes that have a role when an incident begins.
#[derive(Clone, Default, Debug)]
pub struct Roles(Vec<Holder>);

/// The nodes that fail in one run of an incident. An incident that is not aimed has an empty target.
#[derive(Clone, Default, Debug)]
pub struct Target {
    /// The nodes, as a scenario names them. One of them may be a rack.
    pub nodes: Vec<String>,
    /// The values of `--aim` that select this target.
    pub aims: Vec<String>,
    roles: Vec<String>,
}

impl Target {
    /// Lists the roles of the nodes, such as `the active controller and the coordinator of group billing`.
    pub fn roles_in_words(&self) -> Option<String> {
        Some(match self.roles.split_last()? {
            (only, []) => only.clone(),
            (last, others) => format!("{} and {last}", others.join(", ")),
        })
    }
}

impl Roles {
    /// Runs the cluster until an incident would begin, and returns its roles at that time.
    pub fn of(subject: &Subject, seed: u64) -> Result<Roles, String> {
        let ready = subject.before_incident()?;
        let result = run_within(&ready, first_era(&ready), seed, false, Budget::default());
        let world = result.map_err(|aborted| aborted.problem.what)?.world;
        let (cluster, mut roles) = (ClusterView(&world), Roles::default());
        let leader = |partition: TopicPartition| Some(cluster.name(cluster.leader(partition)?));
        let mut led: SortedMap<String, Vec<TopicPartition>> = SortedMap::new();
        for partition in subject.written_partitions() {
            leader(partition).into_iter().for_each(|node| led.entry(node).or_default().push(partition));
        }
        // The busiest leader comes first. Further leaders follow until each topic has lost a leader in some run.
        let mut led = Vec::from_iter(led);
        led.sort_by_key(|(_, partitions)| std::cmp::Reverse(partitions.len()));
        let mut covered = SortedSet::new();
        for (node, partitions) in led {
            if let Some(partition) = partitions.iter().find(|it| !covered.contains(&it.topic)) {
                let in_words = match covered.is_empty() {
                    true => "the busiest partition leader".to_owned(),
                    false => format!("the leader of {partition}"),
                };
                roles.add(Role::PartitionLeader, Some(node), partition.topic.name(), in_words);
                covered.extend(partitions.iter().map(|it| it.topic));
            }
        }
        let coordinator = |topic, id| leader(world.nodes.coordinator_partition(topic, id)?);
        let setting =
            |client: &str, name| Some(ready.names.client(client)?.spec.settings.get(name)?.0.as_str());
        for group in ready.names.clients.iter().filter_map(|client| setting(&client.name, "group.id")) {
            let in_words = format!("the coordinator of group {group}");
            roles.add(Role::GroupCoordinator, coordinator(OFFSETS_TOPIC, group), group, in_words);
        }
        for id in subject.own.transform_instances().filter_map(|(_, it)| setting(it, "transactional.id")) {
            let in_words = format!("the transaction coordinator of {id}");
            roles.add(Role::TransactionCoordinator, coordinator(TRANSACTION_STATE_TOPIC, id), id, in_words);
        }
        let controller = cluster.controller().0.map(|id| cluster.name(id));
        roles.add(Role::ActiveController, controller, "", "the active controller".to_owned());
        // For each group, the first of its members that own the most partitions.
        let mut busiest = SortedMap::new();
        for client in &ready.names.clients {
            let Some(group) = setting(&client.name, "group.id") else { continue };
            let owned = world.nodes.find(&client.name).map_or(0, |node| cluster.owned(node).len());
            if owned > busiest.get(group).map_or(0, |(most, _)| *most) {
                busiest.insert(group, (owned, client.name.clone()));
            }
        }
        for (group, (_, member)) in busiest {
            roles.add(Role::GroupMember, Some(member), group, format!("a member of group {group}"));
        }
        Ok(roles)
    }

    /// Adds the node that has a role for the topic, group or transactional id `of`, unless it has that role already.
    fn add(&mut self, role: Role, node: Option<String>, of: &str, in_words: String) {
        let Some(node) = node.filter(|node| !self.0.iter().any(|it| it.role == role && it.node == *node))
        else {
            return;
        };
        let aim = self.first(role).map_or(role.name().to_owned(), |_| format!("{}:{of}", role.name()));
        self.0.push(Holder { role, node, aim, in_words });
    }

    fn first(&self, role: Role) -> Option<&Holder> {
        self.0.iter().find(|holder| holder.role == role)
    }

    /// Returns the different targets of an incident. Roles that the same nodes have share one target.
    pub fn targets(&self, incident: StandardIncident, subject: &Subject) -> Vec<Target> {
        if !incident.is_aimed() {
            return vec![Target::default()];
        }
        let mut targets: Vec<Target> = Vec::new();
        let hits_clients = incident == StandardIncident::ConsumerCrash;
        for holder in self.0.iter().filter(|holder| (holder.role == Role::GroupMember) == hits_clients) {
            let is_broker = !subject.separate_controllers().contains(&holder.node);
            let (nodes, also) = match incident {
                StandardIncident::RackLoss if is_broker => (self.rack(&holder.node, false, subject), None),
                // The racks of separate controllers are not known. The worst place is that of another role.
                StandardIncident::RackLoss => {
                    let roles = [Role::GroupCoordinator, Role::TransactionCoordinator, Role::PartitionLeader];
                    let other = roles.into_iter().find_map(|role| self.first(role));
                    (other.and_then(|other| self.rack(&other.node, true, subject)), other)
                }
                StandardIncident::FrozenBroker | StandardIncident::ConsumerCrash => {
                    (Some(vec![holder.node.clone()]), None)
                }
                _ => (is_broker.then(|| vec![holder.node.clone()]), None),
            };
            let Some(nodes) = nodes else { continue };
            let index = targets.iter().position(|target| target.nodes == nodes).unwrap_or_else(|| {
                let roles = Vec::from_iter(also.map(|other| other.in_words.clone()));
                targets.push(Target { nodes, aims: Vec::new(), roles });
                targets.len() - 1
            });
            targets[index].aims.push(holder.aim.clone());
            targets[index].roles.push(holder.in_words.clone());
        }
        targets
    }

    /// Returns a broker's rack, and its share of the separate controllers if those are spread evenly over the racks.
    /// With `has_active`, the share has the active controller, and is rounded up.
    fn rack(&self, broker: &str, has_active: bool, subject: &Subject) -> Option<Vec<String>> {
        let rack = format!("rack {}", subject.rack_of(broker)?);
        let (mut controllers, racks) = (subject.separate_controllers().to_vec(), subject.racks().len());
        let active = self.first(Role::ActiveController).map(|holder| &holder.node);
        controllers.sort_by_key(|name| (Some(name) == active) != has_active);
        controllers.truncate(if has_active {
            controllers.len().div_ceil(racks)
        } else {
            controllers.len() / racks
        });
        controllers.sort();
        Some([vec![rack], controllers].concat())
    }
}
