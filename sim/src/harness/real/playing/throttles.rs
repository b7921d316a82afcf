//! The steps that set and remove replication throttles, as `kafka-reassign-partitions.sh` does.

use super::operator::set_command;
use super::player::{Player, Stop, not_reached};
use kafka::collections::SortedSet;
use kafka::config::ThrottleSide;
use kafka::ids::{BrokerId, Topic};
use serde_json::{Map, json};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::step::throttles::Throttle;
use simulator::language::grammar::words::{Many, Partition};
use simulator::runner::steps::throttles::{Assignment, Moves};

impl Player<'_> {
    pub(super) fn throttle(&mut self, step: &Throttle) -> Result<(), Stop> {
        let moves = Moves::new(step, self.assignments());
        if moves.topics().is_empty() {
            return Err(not_reached("no reassignment is in progress".to_owned()));
        }
        for topic in moves.topics() {
            self.set_throttled_replicas(topic, |side| Some(moves.list(topic, side)))?;
        }
        for broker in moves.brokers() {
            self.set_throttle_rates(broker, Some(step.rate.0))?;
        }
        step.reassign.clone().map_or(Ok(()), |targets| self.operate(&Step::Reassign(targets)))
    }

    /// The throttles stay while any reassignment is in progress.
    pub(super) fn verify_reassignment(&mut self, of: &Many<Partition>) -> Result<(), Stop> {
        let mut assignments = self.assignments();
        if assignments.iter().any(|one| one.adding.is_some()) {
            return Ok(());
        }
        assignments.retain(|one| of.0.contains(&Partition(one.partition)));
        for broker in self.ready.names.brokers.iter().map(|broker| BrokerId(broker.id)) {
            let is_replica = assignments.iter().any(|one| one.replicas.contains(&broker));
            if is_replica || self.cluster.metadata.is_registered(broker) {
                self.set_throttle_rates(broker, None)?;
            }
        }
        let topics = SortedSet::from_iter(assignments.iter().map(|one| one.partition.topic));
        topics.into_iter().try_for_each(|topic| self.set_throttled_replicas(topic, |_| None))
    }

    fn assignments(&self) -> Vec<Assignment> {
        let metadata = &self.cluster.metadata;
        let assignment = |partition| {
            Some(Assignment {
                partition,
                replicas: metadata.state(partition)?.replicas,
                adding: metadata.adding(partition),
            })
        };
        metadata.partitions().into_iter().filter_map(assignment).collect()
    }

    fn set_throttled_replicas(
        &mut self,
        topic: Topic,
        list: impl Fn(ThrottleSide) -> Option<String>,
    ) -> Result<(), Stop> {
        let settings = ThrottleSide::ALL.map(|side| (side.replicas_setting().to_owned(), json!(list(side))));
        self.request(set_command("TOPIC", topic.name(), &Map::from_iter(settings)), None)
    }

    fn set_throttle_rates(&mut self, broker: BrokerId, rate: Option<u64>) -> Result<(), Stop> {
        let rate = rate.map(|rate| rate.to_string());
        let settings = ThrottleSide::ALL.map(|side| (side.rate_setting().to_owned(), json!(rate)));
        self.request(set_command("BROKER", &broker.to_string(), &Map::from_iter(settings)), None)
    }
}
