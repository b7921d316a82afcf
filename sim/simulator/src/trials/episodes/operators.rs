//! What an operator changes during an episode: topics, settings, features and registrations.

use super::script::{Script, eventually};
use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::step::{SetQuota, Step, WayWord};
use crate::language::grammar::words::Role;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::set;
use crate::trials::steps::{
    broker_setting, feature_change, one_setting, partition_increase, record_deletion, topic_creation,
    topic_deletion, topic_setting,
};
use kafka::command::StartAt;
use kafka::metadata::version::MetadataVersion;

const MIN_ISR: &str = "min.insync.replicas";

impl Script<'_> {
    fn focus_spec(&self) -> TopicSpec {
        self.cast.cluster.topics.get(self.focus.topic.name()).expect("the cluster has the topic").clone()
    }

    /// Deletes the topic of the episode, and creates another with its name. A transaction may continue in between.
    pub(super) fn recreate_topic(&mut self) {
        let topic = self.focus.topic.to_string();
        self.operate(topic_deletion(&topic));
        self.wait_one_of(&[100, 600]);
        if self.transactor.is_some() && self.random.one_in(2) {
            self.next_transaction();
        }
        self.add(eventually(vec![topic_creation(&topic, self.focus_spec())]));
        self.wait(300);
        // A reader that keeps its position often ends the trial with the known flaw `kept-position`.
        if !self.random.one_in(4) {
            self.add(self.read_from(StartAt::Earliest));
        }
    }

    /// Creates a topic with the replicas of the episode's partition. Returns its name.
    pub(super) fn create_topic(&mut self) -> String {
        let topic = self.new_name();
        let replicas = self.replicas(self.focus).clone();
        let mut spec = TopicSpec { assignment: Some(vec![replicas]), ..TopicSpec::default() };
        set(&mut spec.settings, MIN_ISR, self.cast.shape.min_isr);
        self.operate(topic_creation(&topic, spec));
        topic
    }

    pub(super) fn add_partition(&mut self) {
        self.added_partitions += 1;
        let partitions = self.focus_spec().partition_count() + self.added_partitions;
        self.operate(partition_increase(self.focus.topic.name(), partitions, None));
    }

    pub(super) fn delete_records(&mut self) {
        // The last offset is usually above the high watermark.
        let before = self.random.of(&[-1, 1, 3, 8, 1_000]);
        self.operate(record_deletion(self.focus, before));
    }

    /// Sets or removes a setting of the topic that weakens no guarantee.
    pub(super) fn change_topic_setting(&mut self) {
        let (name, value) =
            self.random.of(&[("segment.ms", 500), ("flush.messages", 1), ("index.interval.bytes", 1)]);
        let value = (!self.random.one_in(3)).then_some(value);
        self.operate(topic_setting(self.focus, name, value));
    }

    /// Sets a quota that no client reaches.
    pub(super) fn change_quota(&mut self) {
        let settings = one_setting("producer_byte_rate", Some(10_000_000 + u64::from(self.new_number())));
        self.operate(Step::SetQuota(SetQuota { client_id: None, user: None, settings }));
    }

    /// Changes the brokers' `min.insync.replicas` in a way that the controller refuses with eligible leader replicas.
    /// Without them, the value stays at its default.
    pub(super) fn change_broker_setting(&mut self, broker: &Role) {
        let broker = self.random.one_in(2).then(|| broker.clone());
        let value = broker.as_ref().map(|_| 1);
        self.operate(broker_setting(broker, MIN_ISR, value));
    }

    /// Upgrades `transaction.version` if the cluster has started with an old one. Otherwise asks for a downgrade of
    /// `metadata.version` that the controller must refuse.
    pub(super) fn change_feature(&mut self) {
        const TRANSACTIONS: &str = "transaction.version";
        self.operate(if self.cast.cluster.features.get(TRANSACTIONS).is_some() {
            feature_change(TRANSACTIONS, "2", WayWord::Upgrade)
        } else {
            feature_change(MetadataVersion::FEATURE_NAME, "3.5", WayWord::Downgrade)
        });
        self.wait(200);
        // A client learns the features when it connects.
        if let Some((name, _)) = self.transactor {
            self.reset_connections(&Role::Node(name.to_owned()));
        }
    }

    /// Kills a broker, removes its registration, and starts it again.
    pub(super) fn unregister_broker(&mut self, broker: &Role) {
        self.start(Fault::kill(broker));
        self.operate(Step::UnregisterBroker(broker.clone()));
        self.wait(600);
        self.restart_brokers();
        // A late request removes the new registration too, and only a restart registers the broker again.
        self.repairs.extend(Fault::kill_and_fence(broker).start);
    }
}
