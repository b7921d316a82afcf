//! Notes for the author of a scenario. They point out parts of the file that have no effect,
//! and defaults that Trial has chosen.
//!
//! Notes are not errors. They are computed on demand, so that they do not slow down runs of randomly generated
//! scenarios.

use super::broker_settings::{all_of_broker, log_directories};
use super::eras::{has_quorum, of_node, why_impossible};
use super::given::changed_later;
use super::internal_topics;
use super::plan::formatted_features;
use super::settings::of_others;
use super::threads::{UNLIMITED, without_machine};
use super::valid::ValidScenario;
use crate::language::grammar::cluster::Controllers;
use crate::language::grammar::words::Setting;
use crate::language::syntax::slips::MACHINES;
use kafka::collections::{Collect, SortedSet};
use kafka::config::{LogDirsConfig, counterpart};
use kafka::era::Era;
use kafka::metadata::features::{ELR_FEATURE, of_new_cluster};
use std::collections::BTreeSet;

/// The limit of any run that differs from the saved run of a Rust test.
pub const RECORDED_CALLS: &str = "a changed run repeats the `call` steps at their recorded times, although the test's \
    code might have made other calls. Confirm a change with the test itself";

/// The limit of every count of processed records in such a run.
pub const POLLED_IS_PROCESSED: &str =
    "Trial counts a record as processed when `poll` returns it to the test's code";

const MIN_ISR: &str = "min.insync.replicas";

/// Settings that belong to the broker config but are read by the KRaft controller. If a scenario file sets one for a
/// single broker, a controller on a dedicated node does not see the value.
const READ_BY_CONTROLLERS: [&str; 11] = [
    "auto.leader.rebalance.enable",
    "broker.session.timeout.ms",
    "controller.quorum.append.linger.ms",
    "controller.quorum.auto.join.enable",
    "controller.quorum.election.backoff.max.ms",
    "controller.quorum.election.timeout.ms",
    "delete.topic.enable",
    "leader.imbalance.check.interval.seconds",
    "metadata.max.idle.interval.ms",
    "unclean.leader.election.enable",
    "unclean.leader.election.interval.ms",
];

/// A setting that Trial models, but that has no effect in a scenario, as it would have none in Kafka.
pub(super) struct UnusedSetting {
    pub name: String,
    /// The reason, as a clause.
    pub reason: String,
}

impl UnusedSetting {
    pub(super) fn new(name: &str, reason: impl Into<String>) -> UnusedSetting {
        UnusedSetting { name: name.to_owned(), reason: reason.into() }
    }
}

impl ValidScenario {
    /// Returns whether the steps repeat the calls of a Rust test's own clients.
    pub fn has_calls(&self) -> bool {
        !self.names.own_clients.is_empty()
    }

    /// Returns informational messages for the author of a scenario file: one sentence for each part of the file that
    /// has no effect, and for each default that Trial has chosen.
    pub fn notes(&self) -> Vec<String> {
        let eras = self.asked.as_ref().map_or(&self.eras[..], std::slice::from_ref);
        let mut notes = self.unused_setting_notes(eras);
        notes.extend(eras.first().and_then(|era| self.odd_super_user(era)));
        for (name, _) in self.set.iter().filter_map(|given| given.split_once('=')) {
            notes.extend(changed_later(self.scenario(), &self.names, name).map(|index| {
                format!("`--set {name}` applies only until step {}, which sets the value again", index + 1)
            }));
        }
        if self.has_calls() && self.is_changed {
            notes.push(RECORDED_CALLS.to_owned());
        }
        if self.scenario().challenge.is_some() {
            notes.push("the key `challenge` has an effect only in `trial play`".to_owned());
        }
        notes.extend(self.ambiguous_destinations());
        notes.extend(self.automatic_topic_notes());
        notes.extend(self.ignored_default_rates(eras));
        let with_quorum: Vec<&Era> = eras.iter().filter(|era| has_quorum(self.scenario(), era)).collect();
        if with_quorum.is_empty() {
            notes.extend(self.quorum_keys_with_zookeeper());
        } else if !self.names.controllers.is_empty() {
            let always = eras.iter().chain(&self.eras).all(|era| has_quorum(self.scenario(), era));
            notes.extend(self.separate_controllers(always));
        }
        notes.extend(with_quorum.iter().find_map(|era| self.overridden_min_isr(era)));
        for note in eras.iter().flat_map(|era| internal_topics::notes(self, era)) {
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
        for client in &self.names.clients {
            const STRATEGY: &str = "partition.assignment.strategy";
            if client.spec.assignor.is_some() && client.spec.settings.get(STRATEGY).is_some() {
                notes.push(format!(
                    "the setting {STRATEGY} of {consumer} has no effect, because the consumer uses its \
                         custom `assignor` instead",
                    consumer = client.name
                ));
            }
        }
        for era in
            self.eras.iter().filter(|era| why_impossible(&self.scenario().impossible_since, era).is_some())
        {
            notes.push(format!(
                "the file has an expected result for {era}, but `impossible_since` says that the scenario \
                 cannot happen in that release"
            ));
        }
        notes
    }

    /// Returns the names of the settings that Trial simulates, but that have no effect in this scenario and release.
    pub fn settings_without_effect(&self, era: &Era) -> BTreeSet<String> {
        let mut names = without_machine(self.scenario(), &self.names);
        names.extend(self.unused_settings(std::slice::from_ref(era)).into_iter().map(|unused| unused.name));
        names
    }

    /// Returns the settings that have no effect in these releases, apart from those of threads. For the settings of
    /// the other control plane only the first release counts, because a file may run in both modes.
    fn unused_settings(&self, eras: &[Era]) -> Vec<UnusedSetting> {
        let mut unused = eras.first().map_or(Vec::new(), |era| self.of_other_control_plane(era));
        unused.extend(self.unused_authorizer_settings());
        unused.extend(self.unused_directory_settings());
        unused.extend(self.unused_quota_settings());
        unused.extend(self.unused_load_buffer(eras));
        unused.extend(self.unused_group_settings(eras));
        unused.extend(self.unused_share_settings());
        unused.extend(self.unused_throttles());
        unused
    }

    fn unused_setting_notes(&self, eras: &[Era]) -> Vec<String> {
        let (mut unused, of_threads) =
            (self.unused_settings(eras), without_machine(self.scenario(), &self.names));
        let is_explained =
            |name: &String| of_threads.contains(name) || unused.iter().any(|it| it.name == *name);
        let missing = Vec::from_iter(self.unused.iter().filter(|name| !is_explained(name)));
        let reason = "it is given to a node whose release does not have it, and Kafka ignores it there";
        unused.extend(missing.into_iter().map(|name| UnusedSetting::new(name, reason)));
        let of_threads = (!of_threads.is_empty()).then(|| {
            format!("no effect from {}: {UNLIMITED}; {MACHINES}", Vec::from_iter(of_threads).join(", "))
        });
        let others =
            unused.iter().map(|UnusedSetting { name, reason }| format!("{name} has no effect: {reason}"));
        of_threads.into_iter().chain(others).collect()
    }

    /// Returns the ZooKeeper settings that a KRaft run ignores, or the KRaft settings that a ZooKeeper run ignores.
    fn of_other_control_plane(&self, era: &Era) -> Vec<UnusedSetting> {
        let mode = if has_quorum(self.scenario(), era) { "KRaft" } else { "ZooKeeper" };
        let unused = |name: &String| {
            let equivalent = counterpart(name).filter(|other| !other.is_empty());
            let equivalent = equivalent.map_or(String::new(), |other| format!("; its equivalent is {other}"));
            UnusedSetting::new(name, format!("Kafka {era} ignores it in {mode} mode{equivalent}"))
        };
        of_others(self.scenario(), &self.names, era).iter().map(unused).collect()
    }

    /// Returns the settings of log directories, if no broker has several.
    fn unused_directory_settings(&self) -> Vec<UnusedSetting> {
        let (scenario, brokers) = (self.scenario(), &self.names.brokers);
        if brokers.iter().any(|broker| log_directories(scenario, &broker.name).len() > 1) {
            return Vec::new();
        }
        let given = brokers.iter().flat_map(|broker| all_of_broker(scenario, &broker.name));
        let given: BTreeSet<String> = given.map(|(name, _)| name).collect_btree_set();
        let unused = LogDirsConfig::SETTINGS.iter().filter(|name| given.contains(**name));
        unused.map(|name| UnusedSetting::new(name, "no broker has several log directories")).collect()
    }

    /// Returns `offsets.load.buffer.size` if it is set, but the buffer for loading offsets grows as needed.
    fn unused_load_buffer(&self, eras: &[Era]) -> Option<UnusedSetting> {
        const SETTING: &str = "offsets.load.buffer.size";
        let (scenario, brokers) = (self.scenario(), &self.names.brokers);
        scenario.cluster.settings.get(SETTING).map(drop).or(self.broker_with(SETTING).map(drop))?;
        let grows = |era: &Era| {
            brokers
                .iter()
                .all(|broker| of_node(scenario, era, &broker.name).rules.load_buffer.fits(u64::MAX, 1))
        };
        let reason = "since Kafka 2.0.1, the buffer for loading committed offsets grows as needed";
        eras.iter().all(grows).then(|| UnusedSetting::new(SETTING, reason))
    }

    /// Returns each setting for the new group coordinator, if no broker starts as Kafka 4.0 or later.
    fn unused_group_settings(&self, eras: &[Era]) -> Vec<UnusedSetting> {
        const OTHERS: [&str; 3] = [
            "group.coordinator.append.linger.ms",
            "group.coordinator.rebalance.protocols",
            "group.remote.assignor",
        ];
        let (scenario, brokers) = (self.scenario(), &self.names.brokers);
        let is_old = |era: &Era| {
            brokers
                .iter()
                .all(|broker| !of_node(scenario, era, &broker.name).rules.group_coordinator.is_new())
        };
        if !eras.iter().all(is_old) {
            return Vec::new();
        }
        let of_clients = self.names.clients.iter().flat_map(|client| client.spec.settings.names());
        let given: BTreeSet<&str> = scenario.cluster.settings.names().chain(of_clients).collect_btree_set();
        let unused =
            given.into_iter().filter(|name| name.starts_with("group.consumer.") || OTHERS.contains(name));
        unused.map(|name| UnusedSetting::new(name, "no broker starts as Kafka 4.0 or later")).collect()
    }

    /// Returns each setting of share groups that applies to no share consumer.
    fn unused_share_settings(&self) -> Vec<UnusedSetting> {
        let (shared, is_own) = (&self.names.share_consumers, |name: &&str| {
            name.starts_with("share.") || name.starts_with("group.share.")
        });
        let others = self.names.clients.iter().filter(|client| !shared.contains(&client.name));
        let mut unused =
            SortedSet::from_iter(others.flat_map(|client| client.spec.settings.names()).filter(is_own));
        unused.retain(|name| {
            self.names
                .clients
                .iter()
                .all(|it| !shared.contains(&it.name) || it.spec.settings.get(name).is_none())
        });
        let is_unused = shared.is_empty() && !self.names.has_real_clients;
        unused.extend(self.scenario().cluster.settings.names().filter(is_own).filter(|_| is_unused));
        unused.iter().map(|name| UnusedSetting::new(name, "it applies to no share consumer")).collect()
    }

    /// Returns the first broker that has its own value for `setting`, different from the shared value in
    /// `cluster.settings`.
    fn broker_with(&self, setting: &str) -> Option<&str> {
        let cluster = &self.scenario().cluster;
        let differs = |own: Option<&Setting>| own.is_some() && own != cluster.settings.get(setting);
        let mut brokers = cluster.brokers.0.0.iter();
        brokers.find(|(_, own)| differs(own.get(setting))).map(|(name, _)| name.as_str())
    }

    /// Returns a message for the scenario's author about each KRaft-only key in the scenario file. Called only if every
    /// Kafka release that will run uses ZooKeeper.
    fn quorum_keys_with_zookeeper(&self) -> Vec<String> {
        let cluster = &self.scenario().cluster;
        let keys = [
            ("`controllers`", cluster.controllers.is_some()),
            ("`controller_settings`", !cluster.controller_settings.0.is_empty()),
            ("`initial_controllers`", cluster.initial_controllers.is_some()),
            ("`features`", !cluster.features.is_empty()),
            (
                "the KRaft controllers' Kafka version in `cluster.eras`",
                cluster.eras.names().any(|name| name.starts_with("controller")),
            ),
        ];
        let note = |key| {
            format!(
                "{key} has no effect: the cluster uses ZooKeeper, so one of the brokers is the \
                     controller. For a KRaft quorum, write \"controller\": \"kraft\" (3.3.1 and later)"
            )
        };
        keys.into_iter().filter(|(_, is_given)| *is_given).map(|(key, _)| note(key)).collect()
    }

    /// Returns messages for the author of a scenario that has dedicated KRaft controllers. The messages list the file's
    /// keys that have no effect, and the names that Trial chose for the controllers.
    ///
    /// `always` is true if the scenario uses KRaft in every Kafka release that is requested or has an expected result.
    fn separate_controllers(&self, always: bool) -> Vec<String> {
        let cluster = &self.scenario().cluster;
        let mut notes = Vec::new();
        if cluster.controllers.clone().unwrap_or_default().apart() != self.names.controllers {
            let names = self.names.controllers.join(", ");
            notes.push(format!(
                "the controllers are named {names}, because some of the default controller ids (101 \
                     and up) are taken by brokers"
            ));
        }
        if always && let Some(broker) = &cluster.controller_at {
            notes.push(format!(
                "`controller_at` does not make {broker} the controller: this cluster has dedicated KRaft \
                 controllers. To run them on the brokers, set `controllers` to \"combined\""
            ));
        }
        let has_own = !cluster.controller_settings.0.is_empty();
        let source = if has_own { "controller_settings" } else { "settings" };
        let of_controllers = cluster.settings_of_controller(&self.names.controllers[0]);
        let is_only_of_brokers = |name: &&str| {
            cluster.settings.get(name).is_some_and(|value| of_controllers.get(name) != Some(value))
        };
        let of_brokers: Vec<&str> = READ_BY_CONTROLLERS.into_iter().filter(is_only_of_brokers).collect();
        if !of_brokers.is_empty() {
            notes.push(format!(
                "the brokers' {} has no effect on the KRaft controllers, which take their settings from \
                 `cluster.{source}`",
                of_brokers.join(", ")
            ));
        }
        for name in READ_BY_CONTROLLERS {
            let note = |broker| {
                format!(
                    "the setting {name} of {broker} has no effect on the KRaft controllers, which \
                         take their settings from `cluster.{source}`"
                )
            };
            notes.extend(self.broker_with(name).map(note));
        }
        notes
    }

    /// Returns the `min.insync.replicas` that overrides that of every broker in a KRaft cluster, if there is one.
    ///
    /// This happens with eligible leader replicas (KIP-966). The first active controller stores its own
    /// `min.insync.replicas` as the cluster-wide dynamic default, which takes precedence over each broker's static
    /// config.
    pub fn cluster_wide_min_isr(&self, era: &Era) -> Option<usize> {
        let scenario = self.scenario();
        if !has_quorum(scenario, era) {
            return None;
        }
        let first = match scenario.cluster.controllers {
            Some(Controllers::Combined) => scenario.cluster.first_to_start(),
            _ => self.names.controllers.first()?,
        };
        let features = of_new_cluster(of_node(scenario, era, first).release, &formatted_features(scenario));
        features.contains_key(ELR_FEATURE).then(|| self.static_min_isr(first))
    }

    /// Returns the `min.insync.replicas` in the settings of a broker or a controller, or else Kafka's default.
    fn static_min_isr(&self, node: &str) -> usize {
        let given = all_of_broker(self.scenario(), node).into_iter().find(|(name, _)| name == MIN_ISR);
        given.and_then(|(_, value)| value.trim().parse().ok()).unwrap_or(1)
    }

    /// Returns a message for the scenario's author if the `min.insync.replicas` of a broker has no effect.
    fn overridden_min_isr(&self, era: &Era) -> Option<String> {
        let default = self.cluster_wide_min_isr(era)?;
        let broker = self.names.brokers.iter().find(|broker| self.static_min_isr(&broker.name) != default)?;
        Some(format!(
            "{MIN_ISR}={value} of {broker} has no effect in {era}. With eligible leader replicas \
             (KIP-966), the controller's {MIN_ISR}={default} becomes the dynamic cluster-wide \
             default, which overrides each broker's static setting",
            value = self.static_min_isr(&broker.name),
            broker = broker.name
        ))
    }
}
