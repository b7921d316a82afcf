//! The random changes that operators make to a healthy cluster, and those of the feed. Only a fed service gets them,
//! because a test may assert on its topics.

use super::candidate::{Candidate, Recovery, Use};
use super::chaos::{Chaos, Optional};
use super::circumstances::{Circumstances, OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use super::errors::ASKED_FOR;
use super::limits::{Burden, Limits};
use super::machines::Machines;
use super::steps::{node, seconds, wait};
use super::theme::Theme;
use crate::harness::backend::Replication;
use crate::harness::plan::ServicePlan;
use crate::harness::run_history::coverage::{Cell, Length, Point, Target};
use kafka::ids::{Topic, TopicPartition};
use kafka::messages::ApiKey;
use simulator::language::grammar::step::expectation::Guarantee;
use simulator::language::grammar::step::{AddPartitions, Messages, RollingRestart, Step};
use simulator::language::grammar::words::{Role, Span, Table};
use simulator::trials::draw::Draw;

pub(super) struct Operators<'a> {
    pub service: &'a ServicePlan,
    pub chaos: &'a Chaos,
    pub circumstances: &'a Circumstances<'a>,
    /// The ids of all brokers.
    pub brokers: &'a [i32],
    pub machines: &'a Machines,
    /// A name for the steps of a fault.
    pub name: &'a str,
    pub limits: &'a Limits,
    pub draw: Draw,
}

impl Operators<'_> {
    fn replication(&self, topic: Topic) -> &Replication {
        &self.circumstances.topics[&topic]
    }

    /// Returns one of the topics that has another replica to move its leaders to.
    fn movable(&self, mut topics: Vec<Topic>) -> Option<Topic> {
        topics.retain(|topic| self.circumstances.topics.get(topic).is_some_and(|it| it.replicas.len() > 1));
        (!topics.is_empty()).then(|| self.draw.of(13, &topics))
    }

    fn move_leaders(&self, topics: Vec<Topic>) -> Option<Step> {
        Some(Step::MoveLeaders(self.movable(topics)?.to_string()))
    }

    /// Returns a step that makes the consumers find new leaders.
    pub fn move_inputs(&self) -> Option<Step> {
        self.move_leaders(self.circumstances.fetched())
    }

    /// Returns a step that makes the producers find new leaders.
    pub fn move_outputs(&self) -> Option<Step> {
        self.move_leaders(self.circumstances.written())
    }

    /// Returns a step that makes the producers find a new transaction coordinator.
    pub fn move_transactions(&self) -> Option<Step> {
        let has_transactions = !self.circumstances.transaction_partitions().is_empty();
        self.move_leaders(vec![Topic::new(TRANSACTIONS_TOPIC)]).filter(|_| has_transactions)
    }

    /// Returns a step that makes the clients find a new group coordinator.
    pub fn move_groups(&self) -> Option<Step> {
        let has_groups = !self.circumstances.group_partitions().is_empty();
        self.move_leaders(vec![Topic::new(OFFSETS_TOPIC)]).filter(|_| has_groups)
    }

    /// Returns the steps that take a partition away from its preferred leader, and give it back.
    fn reassign(&self) -> Option<Vec<Step>> {
        let topic = self.movable([self.circumstances.fetched(), self.circumstances.written()].concat())?;
        let Replication { replicas, min_insync_replicas, .. } = self.replication(topic);
        let mut others = replicas[1..].to_vec();
        others.extend(self.brokers.iter().find(|broker| !replicas.contains(broker)));
        let partition = TopicPartition { topic, partition: 0 }.to_string();
        let to = |replicas: &[i32]| Step::Reassign(Table(vec![(partition.clone(), replicas.to_vec())]));
        (others.len() >= *min_insync_replicas)
            .then(|| vec![to(&others), wait(seconds(2)), to(replicas), wait(seconds(1))])
    }

    /// Returns the steps that add a partition to a fed topic, with their weight.
    fn add_partition(&self) -> Option<(u32, Vec<Step>)> {
        let is_asked_for = self.chaos.with.contains(&Optional::AddPartitions);
        // A new partition changes the partitions of keys, and consumers may take 5 minutes to notice it.
        let is_by_id = |guarantee| matches!(guarantee, Guarantee::AtLeastOnce | Guarantee::ExactlyOnce);
        let is_harmless = self.service.expectations.iter().all(|one| is_by_id(one.guarantee));
        let mut topics = self.circumstances.fetched();
        topics.retain(|topic| self.service.fed.contains(topic));
        topics.retain(|topic| {
            is_asked_for || is_harmless && self.circumstances.usage.would_read_new_partition(*topic)
        });
        let topic = *topics.first()?;
        let partitions = self.replication(topic).partitions + 1;
        let add = AddPartitions { topic: topic.to_string(), partitions, assignment: None, refused: None };
        let mut steps = vec![Step::AddPartitions(add), wait(seconds(1))];
        // A new leader makes the feed and the consumers refresh their metadata.
        steps.extend(self.move_leaders(vec![topic]));
        steps.push(wait(seconds(3)));
        Some((if is_asked_for { ASKED_FOR } else { 3 }, steps))
    }

    /// Returns the fault in which one broker gives old metadata to clients, while a topic gets a partition or new
    /// leaders. A client that asks several brokers then sees the change come and go.
    fn stale_metadata(&self) -> Option<Candidate> {
        let broker = self.draw.of(16, &self.machines.brokers.iter().collect::<Vec<_>>());
        let held = Messages { name: Some(self.name.to_owned()), ..self.machines.metadata_for(broker)? };
        let change = match self.add_partition() {
            Some((_, steps)) if self.chaos.allows(&steps) && self.limits.allow(Burden::NewPartition) => steps,
            _ => vec![self.move_inputs()?, wait(seconds(3))],
        };
        let mut steps = vec![Step::Hold(held)];
        steps.extend(change);
        steps.extend([Step::Release(self.name.to_owned()), wait(seconds(1))]);
        let cell = Cell::at("hold", Point::AtBroker, Target::Api(ApiKey::Metadata));
        Some(Candidate { cell, theme: Theme::Cluster, weight: 4, usage: Use::Alone, steps })
    }

    /// Returns the fault in which every broker refuses connections for a few seconds.
    fn restart_of_all(&self) -> Candidate {
        let steps = self.machines.kill_all(seconds(self.draw.between(2, 4, 9)));
        let mut candidate = Candidate::at_any_time(Theme::Cluster, 4, steps);
        candidate.cell.length = Length::BeyondRetries;
        candidate
    }

    /// Returns the steps after which the leader of a partition stays away. No instance could start without the only
    /// broker that it knows, so that broker first passes the partition on.
    fn lose_leader(&self, partition: TopicPartition) -> Option<Vec<Step>> {
        let loss = [Step::LoseBroker(Role::Leader(partition)), wait(seconds(2))];
        let spared = &self.circumstances.sole_bootstrap_brokers;
        let leader = (*self.replication(partition.topic).leaders.get(partition.partition as usize)?)?;
        if !spared.contains(&leader) || self.chaos.with.contains(&Optional::LoseBootstrap) {
            return Some(loss.to_vec());
        }
        // With several such brokers, the next leader could be another of them.
        if spared.len() > 1 {
            return None;
        }
        let mut steps = vec![self.move_leaders(vec![partition.topic])?, wait(seconds(2))];
        steps.extend(loss);
        Some(steps)
    }

    /// Returns the faults after which a broker stays away: the one to which the clients send the requests of an API.
    fn lost_brokers(&self) -> Vec<Candidate> {
        let circumstances = self.circumstances;
        let first_partitions = |topics: Vec<Topic>| {
            topics.into_iter().map(|topic| TopicPartition { topic, partition: 0 }).collect()
        };
        let roles: [(ApiKey, Vec<TopicPartition>); 4] = [
            (ApiKey::EndTxn, circumstances.transaction_partitions()),
            (circumstances.usage.counterpart(ApiKey::Heartbeat), circumstances.group_partitions()),
            (ApiKey::Produce, first_partitions(circumstances.written())),
            (circumstances.usage.counterpart(ApiKey::Fetch), first_partitions(circumstances.fetched())),
        ];
        let mut all = Vec::new();
        for (api, partitions) in roles.into_iter().filter(|(_, partitions)| !partitions.is_empty()) {
            let Some(steps) = self.lose_leader(self.draw.of(14, &partitions)) else { continue };
            all.push(Candidate {
                cell: Cell {
                    length: Length::BeyondTimeouts,
                    ..Cell::at("lose_broker", Point::AtBroker, Target::Api(api))
                },
                theme: Theme::Cluster,
                weight: 1,
                usage: Use::Last,
                steps,
            });
        }
        all
    }

    /// Returns the changes of leaders, each with the API whose requests then need another broker.
    fn leader_changes(&self) -> Vec<Candidate> {
        let circumstances = self.circumstances;
        let heartbeat = circumstances.usage.counterpart(ApiKey::Heartbeat);
        let changes = [
            (
                circumstances.usage.counterpart(ApiKey::Fetch),
                self.move_inputs(),
                8,
                Use::Causes(Recovery::Leaders),
            ),
            (ApiKey::Produce, self.move_outputs(), 6, Use::Alone),
            (heartbeat, self.move_groups(), 5, Use::Causes(Recovery::Coordinator)),
            (ApiKey::EndTxn, self.move_transactions(), 5, Use::Causes(Recovery::Coordinator)),
        ];
        let mut all = Vec::new();
        for (api, step, weight, usage) in changes {
            let Some(step) = step else { continue };
            let cell = Cell::at(step.verb(), Point::AtBroker, Target::Api(api));
            all.push(Candidate {
                cell,
                theme: Theme::Cluster,
                weight,
                usage,
                steps: vec![step, wait(seconds(2))],
            });
        }
        all
    }

    pub fn candidates(&self) -> Vec<Candidate> {
        let mut all = self.leader_changes();
        let mut add = |weight, steps| all.push(Candidate::at_any_time(Theme::Cluster, weight, steps));
        if let Some(steps) = self.reassign() {
            add(4, steps);
        }
        if let Some((weight, steps)) = self.add_partition() {
            add(weight, steps);
        }
        let mut roll = RollingRestart::of(node("brokers"));
        roll.down_for = Some(Span(seconds(1)));
        roll.within = Some(Span(seconds(60)));
        add(7, vec![Step::RollingRestart(roll)]);
        add(4, vec![Step::CloseIdle(Span(seconds(1))), wait(seconds(1))]);
        if !self.service.fed.is_empty() {
            let mut steps =
                vec![Step::PauseFeed(Span(seconds(self.draw.between(2, 4, 7)))), wait(seconds(3))];
            // The connections of a producer are idle only while it has nothing to write.
            let close = [Step::CloseIdle(Span(seconds(2)))];
            if self.chaos.allows(&close) {
                steps.extend(close);
            }
            add(4, steps);
        }
        all.extend(self.stale_metadata());
        all.push(self.restart_of_all());
        if self.circumstances.can_lose_broker {
            all.extend(self.lost_brokers());
        }
        all
    }

    /// Returns the fault that rejects one output record for good, if the user has asked for it.
    pub fn rejection(&self) -> Option<Candidate> {
        // A further output is usually the topic for the records that cannot be written.
        let topic =
            self.service.outputs().next().filter(|_| self.chaos.with.contains(&Optional::RejectRecord))?;
        let steps = vec![Step::RejectRecord(topic.to_string()), wait(seconds(2))];
        Some(Candidate::at_any_time(Theme::Errors, ASKED_FOR, steps))
    }
}
