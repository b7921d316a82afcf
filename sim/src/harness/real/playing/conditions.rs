//! Evaluates the conditions on clients, groups and the cluster metadata.

use super::player::{Holds, Player};
use crate::harness::real::layout::NodeKind;
use crate::harness::real::running::clients::SendResult;
use crate::harness::real::running::metadata::PartitionState;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use serde_json::json;
use simulator::language::grammar::condition::{CallResultIs, Condition, MetricIs, Presence, ShareIs};
use simulator::language::grammar::groups::{GroupIs, StateWord};
use simulator::language::grammar::words::Role;
use std::fmt::Debug;

pub(super) fn require(holds: bool, instead: impl FnOnce() -> String) -> Holds {
    if holds { Ok(()) } else { Err(instead()) }
}

/// Holds if the condition does not ask for a value, or asks for the `actual` one.
pub(super) fn equal<T: PartialEq + Debug>(what: &str, wanted: Option<T>, actual: T) -> Holds {
    require(wanted.is_none_or(|wanted| wanted == actual), || format!("{what} is {actual:?}"))
}

pub(super) fn within<T: PartialOrd + Debug>(
    what: &str,
    least: Option<T>,
    most: Option<T>,
    actual: T,
) -> Holds {
    let holds = least.is_none_or(|least| actual >= least) && most.is_none_or(|most| actual <= most);
    require(holds, || format!("{what} is {actual:?}"))
}

fn numbers<C: FromIterator<i32>>(brokers: &[BrokerId]) -> C {
    brokers.iter().map(|broker| broker.0).collect()
}

impl Player<'_> {
    pub(super) fn evaluate(&mut self, condition: &Condition) -> Holds {
        match condition {
            Condition::All(all) => all.iter().try_for_each(|one| self.evaluate(one)),
            Condition::Any(any) => {
                let instead: Option<Vec<String>> = any.iter().map(|one| self.evaluate(one).err()).collect();
                instead.map_or(Ok(()), |all| Err(all.join("; ")))
            }
            Condition::Not(one) => {
                require(self.answered(|player| player.evaluate(one))?.is_err(), || one.to_string())
            }
            Condition::InEra(_) => self.evaluate(&Condition::All(condition.in_era(self.era))),

            Condition::Acked(names) => {
                self.have_results(&names.0, |result| matches!(result, SendResult::Acked(_)))
            }
            Condition::Failed(names) => {
                self.have_results(&names.0, |result| matches!(result, SendResult::Failed(_)))
            }
            Condition::Read(reading) => reading.values.0.iter().try_for_each(|name| {
                let mut readers = self.cluster.clients.readers.get(name).into_iter().flatten();
                let is_read = readers
                    .any(|node| reading.by.as_ref().is_none_or(|by| by == self.cluster.layout.name(*node)));
                require(is_read, || format!("{name} was not read"))
            }),
            Condition::CallResult(is) => self.has_call_result(is),
            Condition::Waited(is) => {
                let own = self.cluster.clients.sent.iter().filter(|sent| {
                    // The Java producer reveals the partition that it has chosen only with the acknowledgement.
                    sent.partition == is.of.0
                        || !sent.partition.is_known() && sent.partition.topic == is.of.0.topic
                });
                let longest = own.map(|sent| sent.wait(self.cluster.now())).max();
                let longest = longest.ok_or_else(|| format!("no record was sent to {}", is.of))?;
                within(
                    "the longest wait",
                    is.at_least.map(|span| span.0),
                    is.at_most.map(|span| span.0),
                    longest,
                )
            }
            Condition::Owns(owns) => {
                let consumer = self.cluster.clients.consumers.get(&self.named(&owns.by)?);
                let owned = SortedSet::from_iter(
                    consumer.iter().flat_map(|consumer| &consumer.owned).map(ToString::to_string),
                );
                equal(&format!("the number of partitions of {}", owns.by), owns.count, owned.len())?;
                let wanted = owns.is.as_ref().map(|all| all.0.iter().map(ToString::to_string).collect());
                equal(&format!("the assignment of {}", owns.by), wanted, owned)
            }
            Condition::Results(results) => {
                let mut sent = self.cluster.clients.sent.iter();
                let names_keyed_value =
                    sent.any(|sent| sent.has_key && sent.name.as_ref() == Some(&results.of));
                require(
                    !names_keyed_value || self.cluster.clients.processed.contains_key(&results.of),
                    || format!("real consumers report a record by its key, but {} is a value", results.of),
                )?;
                let all = self.cluster.clients.processed.get(&results.of).into_iter().flatten();
                let members = all.filter(|node| self.is_member(**node, &results.group));
                let (once, repeated): (Vec<NodeId>, Vec<NodeId>) =
                    members.partition(|node| self.deduplicates(**node));
                let count = repeated.len() + once.len().min(1);
                equal(&format!("the number of results of {}", results.of), Some(results.count), count)
            }
            Condition::Metric(is) => self.has_metric(is, 1.0),
            Condition::MetricPercent(is) => self.has_metric(is, 100.0),

            Condition::Group(is) => self.is_group(is),
            Condition::Committed(is) => within(
                "the committed offset",
                is.is.or(is.at_least),
                is.is,
                self.committed(&is.group, is.of.0)?,
            ),
            Condition::Lag(lag) => {
                let end = self.offsets_of_leader(lag.of.0)?.high_watermark;
                let actual = u64::try_from(end - self.committed(&lag.group, lag.of.0)?).unwrap_or(0);
                within("the lag", lag.is.or(lag.at_least), lag.is.or(lag.at_most), actual)
            }
            Condition::CaughtUp(group) => self.has_group_caught_up(group),
            Condition::Quiet(span) => self.is_quiet(span.0),
            Condition::Share(is) => self.is_share_partition(is),

            Condition::Alive(role) => {
                let node = self.find(role)?;
                require(self.cluster.is_running(node) && !self.cluster.hangs(node), || {
                    format!("{role} is down")
                })
            }
            Condition::Fenced(role) => self.is_registered(role, false),
            Condition::SessionOf(is) => self.is_registered(&is.node, is.is == Presence::There),
            Condition::Controller(is) => self.is_controller(is.is.as_ref(), is.epoch),
            Condition::Quorum(is) => {
                let layout = self.cluster.layout;
                let voters = Vec::from_iter(
                    layout.select(NodeKind::is_voter).into_iter().filter_map(|node| layout.kind(node).id()),
                );
                equal(
                    "the set of voters",
                    is.voters.as_ref().map(|all| self.ids(&all.0)).transpose()?,
                    numbers(&voters),
                )?;
                self.is_controller(is.leader.as_ref(), is.epoch)
            }
            Condition::Isr(is) => {
                equal("the ISR", Some(self.ids(&is.is.0)?), numbers(&self.state(is.of.0)?.isr))
            }
            Condition::Elr(is) => {
                equal("the ELR", Some(self.ids(&is.is)?), numbers(&self.state(is.of.0)?.eligible))
            }
            Condition::State(is) => {
                let state = self.state(is.of.0)?;
                equal("the leader", is.leader, state.leader.0)?;
                equal("the leader epoch", is.leader_epoch, state.leader_epoch)?;
                equal("the ISR", is.isr.clone(), numbers(&state.isr))?;
                equal("the controller epoch", is.controller_epoch, state.controller_epoch.unwrap_or(-1))?;
                equal("the version", is.version, state.version)
            }

            Condition::Leader(is) => self.is_leader(is),
            Condition::Replica(is) => {
                self.is_replica(is).map_err(|instead| format!("at {}, {instead}", is.at))
            }
            Condition::Segments(are) => self.has_segments(are),
            Condition::Latest(is) => self.has_latest(is),
            Condition::Transaction(is) => self.is_transaction(is),
            Condition::OpenTransactions(are) => self.has_open_transactions(are),
            Condition::LastStableOffset(is) => {
                equal("the last stable offset", Some(is.is), self.offsets_of_leader(is.of.0)?.last_stable)
            }
            _ => unreachable!("`{condition}` was refused before the run"),
        }
    }

    /// Returns what `observe` finds, unless a probe has got no answer. Silence does not show that something is absent.
    pub(super) fn answered<T>(&mut self, observe: impl FnOnce(&mut Self) -> T) -> Result<T, String> {
        let before = self.cluster.unanswered_probes;
        let found = observe(self);
        require(self.cluster.unanswered_probes == before, || "the node does not answer".to_owned())?;
        Ok(found)
    }

    /// The bounds are for the metric of a client times `scale`.
    fn has_metric(&mut self, is: &MetricIs, scale: f64) -> Holds {
        let client = self.find(&is.at)?;
        require(self.cluster.is_running(client), || format!("{} is down", is.at))?;
        let question = json!({ "metric": is.name });
        let answer =
            if self.cluster.is_paused(client) { None } else { self.await_command(client, question).ok() };
        let Some(answer) = answer else {
            self.cluster.unanswered_probes += 1;
            return Err(format!("{} does not answer", is.at));
        };
        let what = format!("{} of {}", is.name, is.at);
        let value = answer.result.as_f64().ok_or_else(|| format!("{what} has no value"))?;
        within(
            &what,
            is.at_least.map(|least| least as f64),
            is.at_most.map(|most| most as f64),
            value * scale,
        )
    }

    fn named(&self, name: &str) -> Result<NodeId, String> {
        self.find(&Role::Node(name.to_owned()))
    }

    pub(super) fn id(&self, role: &Role) -> Result<BrokerId, String> {
        self.cluster
            .layout
            .kind(self.find(role)?)
            .id()
            .ok_or_else(|| format!("{role} is not a broker or a controller"))
    }

    fn ids(&self, roles: &[Role]) -> Result<SortedSet<i32>, String> {
        roles.iter().map(|role| Ok(self.id(role)?.0)).collect()
    }

    pub(super) fn state(&self, partition: TopicPartition) -> Result<PartitionState, String> {
        self.cluster.metadata.state(partition).ok_or_else(|| format!("{partition} does not exist"))
    }

    pub(super) fn is_member(&self, consumer: NodeId, group: &str) -> bool {
        self.client_setting(consumer, "group.id") == Some(group)
    }

    fn deduplicates(&self, consumer: NodeId) -> bool {
        let client = self.ready.names.client(self.cluster.layout.name(consumer));
        client.is_some_and(|client| client.spec.once_per_key == Some(true))
    }

    fn have_results(&self, names: &[String], is_wanted: fn(&SendResult) -> bool) -> Holds {
        for name in names {
            let result = self.cluster.clients.result_of(name);
            require(is_wanted(result), || match result {
                SendResult::Open => format!("{name} has neither succeeded nor failed"),
                SendResult::Acked(_) => format!("{name} was acknowledged"),
                SendResult::Failed(error) => format!("{name} has failed with {error}"),
            })?;
        }
        Ok(())
    }

    fn has_call_result(&self, is: &CallResultIs) -> Holds {
        let mut calls = self
            .applications
            .get(&self.named(&is.by)?)
            .into_iter()
            .flat_map(|application| &application.calls);
        let last = calls.rfind(|(call, _)| is.call.is_none_or(|wanted| wanted == *call));
        let returned = last
            .and_then(|(_, id)| self.cluster.clients.returned.get(id))
            .ok_or("the call has not returned")?;
        require(returned.error == is.error, || match &returned.error {
            Some(error) => format!("the call has thrown {error}"),
            None => "the call has succeeded".to_owned(),
        })
    }

    fn is_registered(&self, role: &Role, wanted: bool) -> Holds {
        let instead = if wanted { "has no session" } else { "has a session" };
        require(self.cluster.metadata.is_registered(self.id(role)?) == wanted, || format!("{role} {instead}"))
    }

    fn is_controller(&self, wanted: Option<&Role>, wanted_epoch: Option<i32>) -> Holds {
        let (id, epoch) = self.cluster.metadata.controller().ok_or("there is no controller")?;
        let is_running = self.cluster.layout.with_id(id).is_some_and(|node| self.cluster.is_running(node));
        require(is_running, || format!("the last controller, {id}, is down"))?;
        equal("the controller", wanted.map(|role| self.id(role)).transpose()?.map(|id| id.0), id.0)?;
        equal("the controller epoch", wanted_epoch, epoch)
    }

    fn committed(&mut self, group: &str, partition: TopicPartition) -> Result<i64, String> {
        self.cluster
            .committed(group, partition)
            .ok_or_else(|| format!("{group} has no committed offset for {partition}"))
    }

    fn is_group(&mut self, is: &GroupIs) -> Holds {
        let Some(group) = self.answered(|player| player.cluster.describe_group(&is.of))? else {
            let wants_none = is.members == Some(0) && is.state.is_none() && is.generation.is_none();
            return require(wants_none, || format!("no coordinator knows the group {}", is.of));
        };
        let state = match group.state.as_str() {
            "Empty" => Some(StateWord::Empty),
            "PreparingRebalance" | "Assigning" => Some(StateWord::PreparingRebalance),
            "CompletingRebalance" | "AwaitingSync" | "Reconciling" => Some(StateWord::CompletingRebalance),
            "Stable" => Some(StateWord::Stable),
            _ => None,
        };
        require(is.state.is_none() || is.state == state, || {
            format!("the group is in the state {}", group.state)
        })?;
        equal("the number of members", is.members, group.members.len())?;
        within("the generation", is.generation.or(is.generation_at_least), is.generation, group.generation)
    }

    fn is_share_partition(&mut self, is: &ShareIs) -> Holds {
        let start = self.share_partition(&is.group, is.of.0).map(|shared| shared.start);
        if is.start.is_some() || is.records.is_none() {
            equal("the start offset", is.start, start.ok_or("no leader has loaded the share-partition")?)?;
        }
        let mut deliveries = SortedMap::new();
        for delivery in self.deliveries(&is.group, is.of.0) {
            *deliveries.entry(delivery.offset).or_insert(0) += 1;
        }
        within(
            "the highest number of deliveries",
            is.deliveries,
            None,
            deliveries.into_values().max().unwrap_or(0),
        )?;
        let Some(wanted) = &is.records else { return Ok(()) };
        for (fate, count) in self.share_fates(&is.group, is.of.0) {
            let (word, _) = fate.names();
            equal(
                &format!("the number of records with the fate `{word}`"),
                wanted.get(word).copied(),
                count,
            )?;
        }
        Ok(())
    }
}
