//! A plan while it is being generated.

use super::budget::Budget;
use super::draw::Random;
use super::profile::Profile;
use super::quorum::has_quorum;
use super::random_faults::fault::Fault;
use super::random_faults::individual::near;
use super::random_faults::table::FaultKind;
use super::shape::{Shape, set_if_known};
use super::steps::{has_leader, includes, longest_wait, once};
use super::workload::{Planned, produce};
use crate::language::grammar::cluster::{ClientSpec, Cluster, TopicSpec};
use crate::language::grammar::step::{Produce, Step};
use crate::language::grammar::words::{Destination, Setting, Table};
use kafka::config::ConfigKind;
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::time::Micros;
use std::collections::BTreeSet;

/// The episodes of a plan.
#[derive(Copy, Clone)]
pub(super) struct Episodes {
    /// Whether the plan has the general faults too. They often keep an episode from reaching its end.
    pub has_other_faults: bool,
    /// Whether its last episode lets time pass.
    pub time_passes: bool,
}

/// A plan while it is being generated.
pub(super) struct Draft<'a> {
    pub era: &'a Era,
    pub profile: Profile,
    /// Whether the user gave neither a cluster nor settings.
    pub is_generated: bool,
    pub episodes: Option<Episodes>,
    pub cluster: Cluster,
    pub shape: Shape,
    /// The length of the period in which faults may start.
    pub window: Micros,
    /// The times around which most faults are scheduled.
    pub moments: Vec<Micros>,
    /// The limit on the machines that may lose data.
    pub budget: Budget,
    /// The steps before the final phase, each with the time at which it runs.
    pub planned: Vec<Planned>,
    /// The kinds of the faults in `planned`.
    pub kinds: BTreeSet<FaultKind>,
    /// The earliest time at which the final phase, which heals the faults, may start.
    pub ends_at: Micros,
    /// The steps that start the final phase, before the faults of brokers and clients are healed.
    pub repairs: Vec<Step>,
    /// The steps of the final phase that run after the clients are restarted, and before the wait for recovery.
    pub cleanup: Vec<Step>,
    /// The liveness properties to check in addition to those of brokers and clients.
    pub liveness: Vec<String>,
    /// The liveness properties that are not checked, because a fault of the plan never ends.
    pub unchecked: Vec<&'static str>,
}

impl Draft<'_> {
    pub fn client(&mut self, name: &str) -> &mut ClientSpec {
        let mut clients = self.cluster.clients.0.iter_mut();
        &mut clients
            .find(|(known, _)| known == name)
            .expect("the generated scenario has a client with this name")
            .1
    }

    pub fn add_client(&mut self, name: &str, spec: ClientSpec) {
        self.cluster
            .clients
            .add(name.to_owned(), spec)
            .expect("no other part of a plan has a client with this name");
    }

    /// Lowers the producers' `max.block.ms`, because each `send()` to a deleted topic blocks for that long. The default
    /// of one minute is longer than the trial.
    pub fn shorten_waits_for_metadata(&mut self) {
        for (name, _) in self.shape.producers.clone() {
            let longest = if self.shape.transactional.contains(&name) { 1_000 } else { 150 };
            self.client(&name).settings.replace("max.block.ms", longest);
        }
    }

    /// Returns whether a step of the plan satisfies `is`, also inside a `when` step.
    pub fn has_step(&self, is: fn(&Step) -> bool) -> bool {
        self.planned.iter().any(|(_, step)| includes(step, is))
    }

    /// Returns whether the plan has a consume-transform-produce application.
    pub fn has_transform(&self) -> bool {
        self.has_step(|step| matches!(step, Step::Transform(_)))
    }

    /// Returns whether the plan has independent faults of brokers, controllers and clients.
    pub fn has_general_faults(&self) -> bool {
        self.episodes.is_none_or(|episodes| episodes.has_other_faults)
    }

    /// Returns whether the cluster has KRaft controllers.
    pub fn has_quorum(&self) -> bool {
        has_quorum(&self.cluster, self.era)
    }

    /// Returns whether the release has a version of an API, or a newer one.
    pub fn has_api(&self, api: ApiKey, version: i16) -> bool {
        api.newest_version(self.era.release).is_some_and(|newest| newest >= version)
    }

    /// Gives all brokers a setting, if the release has it.
    pub fn set_if_known(&mut self, name: &str, value: impl ToString) {
        set_if_known(&mut self.cluster.settings, ConfigKind::Broker, self.era, name, value);
    }

    /// Adds a topic with one partition, which the workload does not write to.
    pub fn add_topic(&mut self, name: &str, replicas: Vec<i32>, settings: Table<Setting>) -> TopicPartition {
        let spec = TopicSpec { assignment: Some(vec![replicas]), settings, ..TopicSpec::default() };
        self.cluster.topics.add(name.to_owned(), spec).expect("the topic is new");
        TopicPartition::new(name, 0)
    }

    /// Chooses one of the partitions that the workload writes to. Returns it with its replicas.
    pub fn partition(&self, random: &Random) -> (TopicPartition, Vec<i32>) {
        random.of(&self.shape.partitions)
    }

    /// Chooses a time, usually close to the plan's faults.
    pub fn moment(&self, random: &Random) -> Micros {
        near(random, &self.moments, self.window)
    }

    /// Returns the time by which all steps so far have run, and no further fault starts.
    pub fn last_moment(&self) -> Micros {
        self.planned.iter().map(|(at, _)| *at).fold(self.ends_at, Micros::max)
    }

    pub fn at(&mut self, at: Micros, step: Step) {
        self.ends_at = self.ends_at.max(at + longest_wait(&step));
        self.planned.push((at, step));
    }

    pub fn inject(&mut self, fault: Fault, starts: Micros, ends: Micros) {
        for (at, step) in fault.between(starts, ends) {
            self.at(at, step);
        }
    }

    /// Schedules an operator's commands, which run in the background once the partition has a leader.
    pub fn operate(&mut self, at: Micros, of: TopicPartition, steps: Vec<Step>) {
        self.at(at, once(has_leader(of), steps));
    }

    /// Returns a step that produces three records, whose values are `prefix` followed by 1, 2 and 3.
    pub fn records(&self, to: TopicPartition, prefix: &str) -> Produce {
        let values = Some((1..=3).map(|number| format!("{prefix}{number}")).collect());
        Produce { to: Destination(to), key: None, values, ..produce(&self.shape, 0, 0) }
    }
}

/// Lets `require(condition)?` return from a function that adds a part to a plan, if the plan cannot have that part.
pub(super) fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}
