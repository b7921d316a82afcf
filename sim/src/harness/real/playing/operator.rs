//! The admin steps, as commands for the operator's driver. As in the simulation, most tools that have had the option
//! `--zookeeper` write znodes if the cluster has them.

use super::deletions::{is_covered, still_lost};
use super::player::{BackgroundCommand, DRIVER_PATIENCE, Player, Stop, not_reached};
use crate::harness::real::layout::{
    NodeKind, OPERATOR, ZOOKEEPER_PORT, address, bootstrap_servers, broker_port,
};
use crate::harness::real::running::clients::Returned;
use crate::harness::real::settings::checked_value;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use kafka::metadata::features;
use serde_json::{Map, Value, json};
use simulator::language::grammar::cluster::TopicSpec;
use simulator::language::grammar::step::{
    AddPartitions, DRAIN_TIMEOUT, DeleteRecords, Sentence, SetTopic, Step,
};
use simulator::language::grammar::words::{Many, Partition, Role, Setting, Table};
use simulator::runner::steps::leaders::{LONGEST_REASSIGNMENT, NO_TARGET, rotated};
use simulator::runner::steps::membership::assignments_without;
use std::collections::BTreeSet;
use std::ops::Range;

/// Returns the changed settings, with null for one that is removed.
fn changes(settings: &Table<Option<Setting>>) -> Map<String, Value> {
    let value =
        |name, value: &Option<Setting>| json!(value.as_ref().map(|value| checked_value(name, &value.0)));
    settings.0.iter().map(|(name, given)| (name.clone(), value(name, given))).collect()
}

pub(super) fn set_command(resource: &str, name: &str, settings: &Map<String, Value>) -> Value {
    json!({ "do": "set", "type": resource, "name": name, "settings": settings })
}

fn create(path: &str, data: &Value) -> Value {
    json!({ "do": "create", "path": path, "data": data })
}

/// Returns a partition as the znodes below `/admin` list it.
fn listed(partition: TopicPartition) -> Value {
    json!({ "topic": partition.topic.name(), "partition": partition.partition })
}

impl Player<'_> {
    pub(super) fn operate(&mut self, step: &Step) -> Result<(), Stop> {
        let era = self.era;
        let text = |refused: &Option<Sentence>| refused.as_ref()?.text(era).map(str::to_owned);
        let has_quorum = self.cluster.layout.has_quorum;
        match step {
            Step::CreateTopic(create) => self.create_topic(
                &create.topic,
                &self.ready.names.with_defaults(&create.spec),
                text(&create.refused),
            ),
            Step::AddPartitions(add) => self.add_partitions(add),
            Step::DeleteTopic(delete) => self.delete_topic(&delete.topic, text(&delete.refused)),
            Step::DeleteRecords(delete) => self.delete_records(delete, text(&delete.refused)),
            Step::Set(set) if has_quorum => {
                self.request(set_command("TOPIC", &set.topic, &changes(&set.settings)), None)
            }
            Step::Set(set) => self.set_in_zookeeper(set),
            Step::SetGroup(set) => {
                self.request(set_command("GROUP", &set.group, &changes(&set.settings)), None)
            }
            Step::SetBroker(set) => {
                let node =
                    set.broker.as_ref().map(|role| self.find(role)).transpose().map_err(not_reached)?;
                let name = node
                    .and_then(|node| self.cluster.layout.kind(node).id())
                    .map_or(String::new(), |id| id.to_string());
                self.request(set_command("BROKER", &name, &changes(&set.settings)), text(&set.refused))
            }
            Step::ElectUnclean(of) => {
                self.request(json!({ "do": "elect", "type": "UNCLEAN", "partitions": of.0 }), None)
            }
            Step::ElectPreferred(of) if has_quorum => {
                self.request(json!({ "do": "elect", "type": "PREFERRED", "partitions": of.0 }), None)
            }
            Step::ElectPreferred(of) => {
                let partitions = Vec::from_iter(of.0.iter().map(|partition| listed(partition.0)));
                self.write_znodes(&[create(
                    "/admin/preferred_replica_election",
                    &json!({ "version": 1, "partitions": partitions }),
                )])
            }
            Step::Reassign(targets) if has_quorum || era.rules.reassignment_tool.uses_admin_api() => {
                self.request(json!({ "do": "reassign", "targets": targets }), None)
            }
            Step::Reassign(targets) => self.reassign_in_zookeeper(targets),
            Step::CancelReassignment(of) => {
                let targets =
                    Map::from_iter(of.0.iter().map(|partition| (partition.to_string(), Value::Null)));
                self.request(json!({ "do": "reassign", "targets": targets }), None)
            }
            Step::ListReassignments(expected) => self.expect_list(
                json!({ "do": "list_reassignments" }),
                expected.iter().map(Partition::to_string).collect(),
            ),
            Step::Throttle(throttle) => self.throttle(throttle),
            Step::VerifyReassignment(of) => self.verify_reassignment(of),
            Step::DrainBroker(broker) => self.drain(broker),
            Step::MoveLeaders(topic) => self.move_leaders(topic),
            Step::SetFeature(set) => {
                let level = features::parse(&set.feature, &set.level.0).expect("the level was validated");
                let command =
                    json!({ "tool": "FeatureTool", "feature": set.feature, "level": level, "way": set.way });
                self.request(command, text(&set.refused))
            }
            Step::SetQuota(set) => {
                let settings = changes(&set.settings);
                self.request(
                    json!({ "tool": "QuotaTool", "client": set.client_id, "settings": settings }),
                    None,
                )
            }
            Step::AbortTransaction(of) => {
                self.request(json!({ "tool": "TransactionTool", "do": "abort", "partition": of }), None)
            }
            Step::ListTransactions(ids) => {
                let expected = ids.0.iter().map(|(id, state)| format!("{id} as {}", state.value().name()));
                self.expect_list(json!({ "tool": "TransactionTool", "do": "list" }), expected.collect())
            }
            Step::DeleteZnode(path) => self.write_znodes(&[json!({ "do": "delete", "path": path })]),
            _ => unreachable!("`{}` was refused before the run", step.verb()),
        }
    }

    /// Runs a tool, and lets the step wait for it. Returns the id of its command. Inside `when`, the tool runs in the
    /// background.
    fn run_tool(&mut self, command: Value, refused: Option<String>) -> Result<u64, Stop> {
        let operator = self.running(&Role::Node(OPERATOR.to_owned()))?;
        let id = self.begin_command(operator, command);
        if let Some(origin) = self.firing.clone() {
            self.background_commands.push(BackgroundCommand { id, refused, origin });
            return Ok(id);
        }
        self.then_wait_until("the admin command returns", DRIVER_PATIENCE, move |player| {
            player.cluster.clients.returned.contains_key(&id)
        });
        self.then(move |player| {
            let complaint = player.cluster.clients.returned[&id].complaint(refused.as_deref());
            complaint.map_or(Ok(()), |complaint| Err(not_reached(complaint)))
        });
        Ok(id)
    }

    fn for_admin_client(&self, mut command: Value) -> Value {
        let all = self.cluster.layout.select(NodeKind::is_broker);
        let mut answering = all.clone();
        answering.retain(|node| self.cluster.accepts_clients(*node) && !self.cluster.is_paused(*node));
        if command["tool"].is_null() {
            command["tool"] = "AdminTool".into();
        }
        command["servers"] =
            bootstrap_servers(if answering.is_empty() { &all } else { &answering }, broker_port).into();
        command
    }

    pub(super) fn request(&mut self, command: Value, refused: Option<String>) -> Result<(), Stop> {
        self.run_tool(self.for_admin_client(command), refused).map(drop)
    }

    fn write_znodes(&mut self, changes: &[Value]) -> Result<(), Stop> {
        let command =
            json!({ "tool": "ZooKeeperTool", "servers": address(ZOOKEEPER_PORT), "changes": changes });
        self.run_tool(command, None).map(drop)
    }

    /// Returns where the simulation has placed these new partitions, unless it has not created them.
    fn placement(&mut self, topic: &str, numbers: Range<i32>) -> Option<Vec<Vec<i32>>> {
        numbers
            .map(|number| self.placements.get_mut(&TopicPartition::new(topic, number))?.pop_front())
            .collect()
    }

    pub(super) fn create_topic(
        &mut self,
        topic: &str,
        spec: &TopicSpec,
        refused: Option<String>,
    ) -> Result<(), Stop> {
        let placed = if refused.is_none() { self.placement(topic, 0..spec.partition_count()) } else { None };
        let assignment = spec.assignment.clone().or(placed);
        let settings = Map::from_iter(
            spec.settings.0.iter().map(|(name, value)| (name.clone(), checked_value(name, &value.0).into())),
        );
        if self.cluster.layout.has_quorum {
            let command = json!({
                "do": "create_topic",
                "topic": topic,
                "assignment": assignment,
                "partitions": spec.partition_count(),
                "replicas": spec.replication_factor.unwrap_or(1),
                "settings": settings,
            });
            return self.request(command, refused);
        }
        let path = format!("/brokers/topics/{topic}");
        let Some(assignment) = assignment.filter(|_| self.cluster.metadata.znode(&path).is_none()) else {
            return Err(not_reached(format!("the topic {topic} exists, or its replicas cannot be placed")));
        };
        let partitions = Map::from_iter(
            assignment.iter().enumerate().map(|(number, replicas)| (number.to_string(), json!(replicas))),
        );
        self.write_znodes(&[
            self.store_settings(topic, &settings),
            create(&path, &json!({ "version": 1, "partitions": partitions })),
        ])
    }

    fn store_settings(&self, topic: &str, settings: &Map<String, Value>) -> Value {
        let path = format!("/config/topics/{topic}");
        let change = if self.cluster.metadata.znode(&path).is_some() { "set" } else { "create" };
        json!({ "do": change, "path": path, "data": { "version": 1, "config": settings } })
    }

    fn set_in_zookeeper(&mut self, set: &SetTopic) -> Result<(), Stop> {
        let stored = self.cluster.metadata.znode(&format!("/config/topics/{}", set.topic));
        let mut settings = stored.and_then(|data| data["config"].as_object()).cloned().unwrap_or_default();
        settings.extend(changes(&set.settings));
        settings.retain(|_, value| !value.is_null());
        let notice = json!({ "version": 2, "entity_path": format!("topics/{}", set.topic) });
        self.write_znodes(&[
            self.store_settings(&set.topic, &settings),
            json!({ "do": "append", "path": "/config/changes/config_change_", "data": notice }),
        ])
    }

    fn add_partitions(&mut self, add: &AddPartitions) -> Result<(), Stop> {
        let numbers = self.cluster.metadata.partition_count(&add.topic)..add.partitions;
        let placed = if add.refused.is_none() { self.placement(&add.topic, numbers.clone()) } else { None };
        let assignment = add.assignment.clone().or(placed);
        if self.cluster.layout.has_quorum {
            let command = json!({ "do": "add_partitions", "topic": add.topic, "partitions": add.partitions, "assignment": assignment });
            return self.request(command, add.refused.clone());
        }
        let path = format!("/brokers/topics/{}", add.topic);
        let assignment = assignment.or_else(|| self.beside_first_partition(&add.topic, numbers.clone()));
        let (Some(mut data), Some(assignment)) = (self.cluster.metadata.znode(&path).cloned(), assignment)
        else {
            return Err(not_reached(format!("the topic {} cannot get these partitions", add.topic)));
        };
        for (number, replicas) in numbers.zip(assignment) {
            data["partitions"][number.to_string()] = json!(replicas);
        }
        self.write_znodes(&[json!({ "do": "set", "path": path, "data": data })])
    }

    /// Places new partitions on the brokers of a topic's first one, with their leaders in turn.
    fn beside_first_partition(&self, topic: &str, numbers: Range<i32>) -> Option<Vec<Vec<i32>>> {
        let replicas = self.state(TopicPartition::new(topic, 0)).ok()?.replicas;
        let ids = replicas.iter().map(|broker| broker.0).cycle();
        Some(numbers.map(|number| ids.clone().skip(number as usize).take(replicas.len()).collect()).collect())
    }

    fn delete_topic(&mut self, topic: &str, refused: Option<String>) -> Result<(), Stop> {
        let is_deleted = refused.is_none();
        if self.cluster.layout.has_quorum {
            self.request(json!({ "do": "delete_topic", "topic": topic }), refused)?;
        } else {
            self.write_znodes(&[json!({ "do": "create", "path": format!("/admin/delete_topics/{topic}") })])?;
        }
        let topic = Topic::new(topic);
        self.then(move |player| {
            for sent in player.cluster.clients.sent.iter_mut().filter(|sent| sent.partition.topic == topic) {
                sent.is_deleted |= is_deleted;
            }
            Ok(())
        });
        Ok(())
    }

    fn delete_records(&mut self, delete: &DeleteRecords, refused: Option<String>) -> Result<(), Stop> {
        let lost = still_lost(&self.cluster.clients.sent, self.lost_records(), delete);
        let is_deleted = refused.is_none();
        self.request(
            json!({ "do": "delete_records", "partition": delete.of, "before": delete.before }),
            refused,
        )?;
        let delete = delete.clone();
        self.then(move |player| {
            for (id, sent) in player.cluster.clients.sent.iter_mut().enumerate() {
                sent.is_deleted |= is_deleted && is_covered(sent, &delete) && !lost.contains(&id);
            }
            Ok(())
        });
        Ok(())
    }

    fn reassign_in_zookeeper(&mut self, targets: &Table<Vec<i32>>) -> Result<(), Stop> {
        let mut partitions = Vec::new();
        for (name, replicas) in &targets.0 {
            let mut entry = listed(TopicPartition::parse(name).expect("the partition was validated"));
            entry["replicas"] = json!(replicas);
            partitions.push(entry);
        }
        self.write_znodes(&[create(
            "/admin/reassign_partitions",
            &json!({ "version": 1, "partitions": partitions }),
        )])
    }

    fn expect_list(&mut self, command: Value, expected: BTreeSet<String>) -> Result<(), Stop> {
        let id = self.run_tool(self.for_admin_client(command), None)?;
        self.then(move |player| {
            let Some(Returned { result, .. }) = player.cluster.clients.returned.get(&id) else {
                return Ok(());
            };
            let names: BTreeSet<String> =
                serde_json::from_value(result.clone()).expect("the driver lists names");
            if names != expected {
                return Err(not_reached(format!("the tool lists {result}")));
            }
            Ok(())
        });
        Ok(())
    }

    fn move_leaders(&mut self, topic: &str) -> Result<(), Stop> {
        let mut targets = Vec::new();
        let mut changes = Table::default();
        for partition in
            self.cluster.metadata.partitions().into_iter().filter(|one| one.topic.name() == topic)
        {
            let state = self.state(partition).map_err(not_reached)?;
            let Some(replicas) = rotated(&state.replicas, state.leader, &state.isr) else { continue };
            if replicas != state.replicas {
                changes.0.push((partition.to_string(), replicas.iter().map(|broker| broker.0).collect()));
            }
            targets.push((partition, replicas));
        }
        if targets.is_empty() {
            return Err(not_reached(NO_TARGET.to_owned()));
        }
        if !changes.0.is_empty() {
            self.operate(&Step::Reassign(changes))?;
        }
        let election =
            Step::ElectPreferred(Many(targets.iter().map(|(partition, _)| Partition(*partition)).collect()));
        self.then_wait_until("the replicas have their new order", LONGEST_REASSIGNMENT, move |player| {
            targets.iter().all(|(partition, replicas)| {
                player.state(*partition).is_ok_and(|it| it.replicas == *replicas)
            })
        });
        self.then(move |player| player.operate(&election));
        Ok(())
    }

    fn drain(&mut self, broker: &Role) -> Result<(), Stop> {
        let drained = self.id(broker).map_err(not_reached)?;
        let layout = self.cluster.layout;
        let brokers =
            layout.select(NodeKind::is_broker).into_iter().filter(|node| self.cluster.is_running(*node));
        let ids = brokers.filter_map(|node| layout.kind(node).id());
        let running = Vec::from_iter(ids.filter(|id| self.cluster.metadata.is_registered(*id)));
        let assignments = assignments_without(drained, &self.all_replicas(), &running, &self.ready.names)
            .map_err(|problem| not_reached(problem.what))?;
        let mut changes = Table::default();
        for (partition, replicas) in assignments {
            changes.0.push((partition.to_string(), replicas.iter().map(|broker| broker.0).collect()));
        }
        if !changes.is_empty() {
            self.operate(&Step::Reassign(changes))?;
        }
        self.then_wait_until(&format!("{broker} has no replicas"), DRAIN_TIMEOUT, move |player| {
            player.all_replicas().iter().all(|(_, replicas)| !replicas.contains(&drained))
        });
        Ok(())
    }

    fn all_replicas(&self) -> Vec<(TopicPartition, Vec<BrokerId>)> {
        let metadata = &self.cluster.metadata;
        let partitions = metadata.partitions().into_iter();
        partitions.filter_map(|partition| Some((partition, metadata.state(partition)?.replicas))).collect()
    }
}
