//! Shrinker passes that simplify the cluster: fewer clients, topics, partitions, brokers and replicas, and default
//! settings, network and disks. Removing something also removes the steps that mention it, and the remaining brokers
//! and partitions are renumbered.

use crate::input::edit::{mentions, renamed, without};
use kafka::ids::TopicPartition;
use simulator::language::grammar::cluster::{Cluster, Disks, Network, broker_id};
use simulator::language::grammar::file::{EventOrder, Phases, Scenario};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::{Destination, Partition, Setting, Table};

/// Returns copies of a scenario that each have one client fewer. A copy either removes a client and the steps that
/// mention it, or merges two identical clients.
pub fn fewer_clients(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, (name, _)) in plan.cluster.clients.0.iter().enumerate() {
        let mut fewer = plan.clone();
        fewer.cluster.clients.0.remove(index);
        fewer.cluster.eras.0.retain(|(node, _)| node != name);
        fewer.steps = without(&plan.steps, &|mentioned| mentioned == name);
        candidates.push(fewer);
    }
    // If two clients have the same settings, try a simpler scenario in which one of them performs the steps of both.
    for (index, (name, spec)) in plan.cluster.clients.0.iter().enumerate() {
        let same = plan.cluster.clients.0[..index].iter().find(|(_, other)| other == spec);
        if let Some((other, _)) = same {
            let mut merged = plan.clone();
            merged.cluster.clients.0.remove(index);
            merged.cluster.eras.0.retain(|(node, _)| node != name);
            let as_other = |mentioned: &str| (mentioned == name).then(|| other.clone());
            candidates.extend(renamed(&merged, &as_other, &|id| id));
        }
    }
    candidates
}

fn of_topic(name: &str, topic: &str) -> bool {
    name == topic || Destination::parse(name).is_ok_and(|to| to.0.topic.name() == topic)
}

/// Returns copies of a scenario that each have one topic fewer.
pub fn fewer_topics(plan: &Scenario) -> Vec<Scenario> {
    let topics = &plan.cluster.topics.0;
    let without_topic = |index: usize| {
        let topic = &topics[index].0;
        let mut fewer = plan.clone();
        fewer.cluster.topics.0.remove(index);
        unassign(&mut fewer.cluster, &|partition| partition.topic.name() == *topic);
        fewer.steps = without(&plan.steps, &|name| of_topic(name, topic));
        fewer
    };
    (0..topics.len()).filter(|_| topics.len() > 1).map(without_topic).collect()
}

/// Removes the partitions for which the predicate `is` returns true from every consumer's manual partition assignment.
fn unassign(cluster: &mut Cluster, is: &dyn Fn(&TopicPartition) -> bool) {
    for (_, client) in &mut cluster.clients.0 {
        if let Some(assign) = &mut client.assign {
            assign.0.retain(|partition| !is(&partition.0));
            if assign.0.is_empty() {
                (client.assign, client.from) = (None, None);
            }
        }
    }
}

/// Returns copies of a scenario that each have one partition fewer. The later partitions are renumbered.
pub fn fewer_partitions(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, (topic, spec)) in plan.cluster.topics.0.iter().enumerate() {
        let count = spec.partition_count();
        if count < 2 {
            continue;
        }
        for gone in (0..count).rev() {
            let mut fewer = plan.clone();
            let own = &mut fewer.cluster.topics.0[index].1;
            match &mut own.assignment {
                Some(assignment) => drop(assignment.remove(gone as usize)),
                None => own.partitions = Some(count - 1),
            }
            let name = format!("{topic}-{gone}");
            unassign(&mut fewer.cluster, &|partition| partition.to_string() == name);
            fewer.steps = without(&plan.steps, &|mentioned| mentioned == name);
            let moved = |mentioned: &str| {
                let TopicPartition { topic: own, partition } = Partition::parse(mentioned).ok()?.0;
                (own.name() == *topic && partition > gone).then(|| format!("{topic}-{}", partition - 1))
            };
            candidates.extend(renamed(&fewer, &moved, &|id| id));
        }
    }
    candidates
}

/// Returns copies of a scenario that each have one broker fewer. That broker's replicas are moved to another broker or
/// dropped. If the broker ids are not consecutive from 0, one more copy only renumbers the brokers.
pub fn fewer_brokers(plan: &Scenario) -> Vec<Scenario> {
    let brokers: Vec<&str> = plan.cluster.brokers.0.names().collect();
    let mut candidates = Vec::new();
    for (index, gone) in brokers.iter().enumerate().filter(|_| brokers.len() > 1) {
        let Some(id) = broker_id(gone) else { continue };
        let mut fewer = plan.clone();
        fewer.cluster.brokers.0.0.remove(index);
        fewer.cluster.eras.0.retain(|(node, _)| node != gone);
        fewer.cluster.combined_brokers.retain(|node| node != gone);
        if fewer.cluster.controller_at.as_deref() == Some(gone) {
            fewer.cluster.controller_at = None;
        }
        fewer.steps = without(&plan.steps, &|name| name == *gone);
        let left: Vec<i32> =
            brokers.iter().filter_map(|name| broker_id(name)).filter(|own| *own != id).collect();
        let mut replaced = fewer.clone();
        let mut possible = true;
        for (_, topic) in &mut replaced.cluster.topics.0 {
            if topic.replication_factor.is_some_and(|factor| factor as usize > left.len()) {
                topic.replication_factor = Some(left.len() as i16);
            }
            for replicas in topic.assignment.iter_mut().flatten() {
                let free = left.iter().find(|own| !replicas.contains(own)).copied();
                if let Some(place) = replicas.iter().position(|own| *own == id) {
                    match free {
                        Some(free) => replicas[place] = free,
                        None => possible = false,
                    }
                }
            }
        }
        if possible {
            candidates.push(replaced);
        }
        for (_, topic) in &mut fewer.cluster.topics.0 {
            let Some(assignment) = &mut topic.assignment else { continue };
            assignment.iter_mut().for_each(|replicas| replicas.retain(|own| *own != id));
            let shortest = assignment.iter().map(Vec::len).min().unwrap_or(0);
            assignment.iter_mut().for_each(|replicas| replicas.truncate(shortest));
        }
        candidates.push(fewer);
    }
    candidates.extend(numbered(plan));
    candidates
}

/// Returns a copy of the scenario whose broker ids are consecutive and start at 0. Returns `None` if the ids already
/// have that form.
fn numbered(plan: &Scenario) -> Option<Scenario> {
    let mut ids: Vec<i32> = plan.cluster.brokers.0.names().filter_map(broker_id).collect();
    ids.sort_unstable();
    let new = |id: i64| ids.iter().position(|own| i64::from(*own) == id).map_or(id, |place| place as i64);
    if ids.iter().all(|id| new(i64::from(*id)) == i64::from(*id)) {
        return None;
    }
    let name = |name: &str| Some(format!("broker-{}", new(i64::from(broker_id(name)?))));
    renamed(plan, &name, &new)
}

/// Returns copies of a scenario in which one topic has one replica fewer per partition.
pub fn fewer_replicas(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, (_, topic)) in plan.cluster.topics.0.iter().enumerate() {
        let factor = topic.assignment.as_ref().map_or(0, |assignment| assignment[0].len());
        for place in (0..factor).rev().filter(|_| factor > 1) {
            let mut fewer = plan.clone();
            for replicas in fewer.cluster.topics.0[index].1.assignment.iter_mut().flatten() {
                replicas.remove(place);
            }
            candidates.push(fewer);
        }
        if let Some(factor) = topic.replication_factor.filter(|factor| *factor > 1) {
            let mut fewer = plan.clone();
            fewer.cluster.topics.0[index].1.replication_factor = Some(factor - 1);
            candidates.push(fewer);
        }
    }
    candidates
}

/// Returns copies of a scenario with fewer Kafka configuration settings. One copy has no settings at all. Each other
/// copy changes one configuration (of the cluster, a broker, a topic or a client). It removes all, half or one of that
/// configuration's settings.
pub fn fewer_settings(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    let mut all = plan.clone();
    let counts = Vec::from_iter(places_mut(&mut all.cluster).iter().map(|settings| settings.0.len()));
    places_mut(&mut all.cluster).into_iter().for_each(|settings| settings.0.clear());
    candidates.push(all);
    for (place, count) in counts.into_iter().enumerate() {
        if count > 1 {
            for half in [0..count / 2, count / 2..count, 0..count] {
                let mut fewer = plan.clone();
                places_mut(&mut fewer.cluster)[place].0.drain(half);
                candidates.push(fewer);
            }
        }
        for index in 0..count {
            let mut fewer = plan.clone();
            places_mut(&mut fewer.cluster)[place].0.remove(index);
            candidates.push(fewer);
        }
    }
    candidates
}

/// Returns every settings table of a cluster: the cluster-wide one, and those of each broker, topic and client.
fn places_mut(cluster: &mut Cluster) -> Vec<&mut Table<Setting>> {
    let Cluster { settings, brokers, topics, clients, .. } = cluster;
    let mut places = vec![settings];
    places.extend(brokers.0.0.iter_mut().map(|(_, own)| own));
    places.extend(topics.0.iter_mut().map(|(_, topic)| &mut topic.settings));
    places.extend(clients.0.iter_mut().map(|(_, client)| &mut client.settings));
    places
}

/// Returns copies of a scenario with fewer properties in `also_check`. That list names properties to check even if the
/// Kafka release does not guarantee them.
///
/// The shrinker must try these copies before it removes steps. Otherwise a shortened run could violate such a property
/// in every release, just by ending too early.
pub fn less_in_force(plan: &Scenario) -> Vec<Scenario> {
    let without = |index: usize| {
        let mut less = plan.clone();
        less.also_check.remove(index);
        less
    };
    let nothing = Scenario { also_check: Vec::new(), ..plan.clone() };
    let all = (!plan.also_check.is_empty()).then_some(nothing);
    all.into_iter().chain((0..plan.also_check.len()).map(without)).collect()
}

/// Returns copies of a scenario that each lack one of these optional parts:
///
/// - the network options, the advertised hosts, or the disk options;
/// - the Kafka releases set for individual nodes;
/// - overrides of release-dependent Kafka behaviours (rules);
/// - the choice of the node that is the controller;
/// - a consumer's manual partition assignment, if it is redundant.
pub fn plainer(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    let mut with = |change: &dyn Fn(&mut Scenario)| {
        let mut plain = plan.clone();
        change(&mut plain);
        candidates.push(plain);
    };
    with(&|plan| plan.cluster.network = Network::default());
    with(&|plan| plan.cluster.network.bandwidth = None);
    with(&|plan| plan.cluster.network.jitter = None);
    with(&|plan| plan.cluster.network.latency = None);
    with(&|plan| plan.cluster.network.vacant = None);
    with(&|plan| plan.cluster.network.dns.cache = None);
    with(&|plan| plan.cluster.network.dns.negative = None);
    with(&|plan| plan.cluster.network.dns.delay = None);
    with(&|plan| plan.cluster.advertise.clients = None);
    with(&|plan| plan.cluster.advertise.brokers = None);
    with(&|plan| plan.cluster.advertise.controllers = None);
    with(&|plan| plan.cluster.disks = Disks::default());
    with(&|plan| plan.cluster.disks.flush = None);
    with(&|plan| plan.cluster.controller_at = None);
    with(&|plan| plan.cluster.eras.0.clear());
    with(&|plan| plan.cluster.machines.0.clear());
    with(&|plan| plan.cluster.application.0.clear());
    with(&|plan| plan.rules.0.clear());
    for index in 0..plan.rules.0.len() {
        with(&|plan| drop(plan.rules.0.remove(index)));
    }
    for index in 0..plan.cluster.clients.0.len() {
        let (name, client) = &plan.cluster.clients.0[index];
        let consumes = |step: &Step| matches!(step, Step::Consume(_)) && mentions(step, &|by| by == name);
        if client.assign.is_some() && plan.steps.iter().any(consumes) {
            with(&|plan| {
                let own = &mut plan.cluster.clients.0[index].1;
                (own.assign, own.from) = (None, None);
            });
        }
    }
    candidates
}

/// Returns copies of a scenario that depend less on chance. A copy uses seed 0, or orders simultaneous events without
/// randomness, or starts timers without random offsets, or combines these changes.
pub fn calmer(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (seed, event_order, phases) in [
        (None, EventOrder::Caused, Phases::Fixed),
        (None, plan.event_order, Phases::Fixed),
        (plan.seed, EventOrder::Caused, Phases::Fixed),
        (plan.seed, EventOrder::Caused, plan.phases),
        (plan.seed, plan.event_order, Phases::Fixed),
    ] {
        let candidate = Scenario { seed, event_order, phases, ..plan.clone() };
        if candidate != *plan && !candidates.contains(&candidate) {
            candidates.push(candidate);
        }
    }
    candidates
}
