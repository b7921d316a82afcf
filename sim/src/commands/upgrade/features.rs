//! The optional features of Kafka that a scenario uses. A report on the user's file leaves out the others.

use kafka::config::ProducerConfig;
use kafka::fixes::{Fix, Here, WhyNot};
use kafka::messages::produce::Acks;
use simulator::language::check::deployments::client_settings;
use simulator::language::check::eras::{has_quorum, of_node};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::words::{Setting, Table};
use simulator::runner::first_era;

/// The features that a scenario uses in its first release.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Features {
    pub kraft: bool,
    groups: bool,
    consumer_protocol: bool,
    share_groups: bool,
    transactions: bool,
    compaction: bool,
    log_directories: bool,
    /// Whether a producer does not wait for the followers.
    pub weak_acks: bool,
    pub unclean_election: bool,
}

impl Features {
    pub fn of(ready: &ValidScenario) -> Features {
        let cluster = &ready.scenario().cluster;
        let client_has =
            |name| ready.names.clients.iter().any(|client| client.spec.settings.get(name).is_some());
        let has = |name: &str, part: &str| {
            let own = cluster.brokers.0.0.iter().map(|(_, settings)| settings);
            let mut all =
                own.chain([&cluster.settings]).chain(cluster.topics.0.iter().map(|(_, it)| &it.settings));
            all.any(|settings: &Table<Setting>| {
                settings.get(name).is_some_and(|Setting(value)| value.contains(part))
            })
        };
        Features {
            kraft: has_quorum(ready.scenario(), first_era(ready)),
            groups: client_has("group.id"),
            consumer_protocol: ready.names.clients.iter().any(|client| {
                let protocol = client.spec.settings.get("group.protocol");
                protocol.is_some_and(|Setting(value)| value.eq_ignore_ascii_case("consumer"))
            }),
            share_groups: !ready.names.share_consumers.is_empty(),
            transactions: client_has("transactional.id"),
            compaction: has("cleanup.policy", "compact") || has("log.cleanup.policy", "compact"),
            log_directories: has("log.dirs", ","),
            unclean_election: has("unclean.leader.election.enable", "true"),
            weak_acks: !producers_with_weak_acks(ready).is_empty(),
        }
    }

    /// Returns whether a scenario with the features `other` uses nothing that this one does not use.
    pub fn includes(self, other: Features) -> bool {
        let optional = |it: Features| {
            [
                it.groups,
                it.consumer_protocol,
                it.share_groups,
                it.transactions,
                it.compaction,
                it.log_directories,
                it.weak_acks,
                it.unclean_election,
            ]
        };
        optional(self).into_iter().zip(optional(other)).all(|(own, other)| own || !other)
    }

    /// Returns whether a change in Kafka can affect the scenario. `kraft_after` says whether the cluster uses KRaft
    /// after the upgrade.
    pub fn is_affected_by(self, fix: &Fix, kraft_after: bool) -> bool {
        match (fix.part, &fix.here) {
            (_, Here::Left(WhyNot::NewProtocol)) => false,
            _ if fix.needs_consumer_protocol() => self.consumer_protocol,
            (_, Here::Left(WhyNot::Migration)) => kraft_after && !self.kraft,
            (_, Here::Left(WhyNot::Directories)) if !self.log_directories => false,
            ("transaction", _) | (_, Here::Left(WhyNot::Transactions)) => self.transactions,
            ("group" | "group member" | "assignor", _) => self.groups,
            ("zookeeper-controller", _) => !self.kraft,
            (_, Here::Left(WhyNot::Ensemble)) => !self.kraft,
            _ if self.kraft && !fix.is_of_quorum() && fix.before.contains("ZooKeeper session") => false,
            _ => kraft_after || !fix.is_of_quorum(),
        }
    }
}

/// Returns the names of the producers that do not wait for the followers.
pub(crate) fn producers_with_weak_acks(ready: &ValidScenario) -> Vec<&str> {
    let producers = ready.names.clients.iter().filter(|client| ready.names.is_producer(&client.name));
    let weak = producers.filter(|producer| {
        let era = of_node(ready.scenario(), first_era(ready), &producer.name);
        ProducerConfig::new(&era, &client_settings(producer)).is_ok_and(|config| config.acks != Acks::All)
    });
    weak.map(|producer| producer.name.as_str()).collect()
}
