//! Tests of the admin requests that real clients send for configs, elections, reassignments and log directories. Most
//! tests run with ZooKeeper and with KRaft.

use super::{Cluster, is_acked, kraft, tp};
use crate::broker::Broker;
use crate::command::NodeCommand;
use crate::command::OperatorError;
use crate::config::TopicConfig;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, NodeId, Topic};
use crate::messages::alter_configs::AlterConfigsRequest;
use crate::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use crate::messages::describe_configs::{ConfigEntry, ConfigSource, ConfigType, DescribeConfigsRequest};
use crate::messages::describe_log_dirs::DescribeLogDirsRequest;
use crate::messages::elect_leaders::{ElectLeadersRequest, PartitionResults};
use crate::messages::incremental_alter_configs::ConfigOperation::{self, Append, Delete, Set, Subtract};
use crate::messages::incremental_alter_configs::{ConfigResource, IncrementalAlterConfigsRequest};
use crate::messages::{Request, Response};
use crate::node::Node;
use crate::testing::network::Network;
use crate::time::Micros;

/// A cluster whose topic `t` has one partition on the brokers 1 and 2.
enum AnyCluster {
    ZooKeeper(Cluster),
    KRaft(kraft::Cluster),
}

const BROKER_1: ConfigResource = ConfigResource::Broker(Some(BrokerId(1)));
const ALL_BROKERS: ConfigResource = ConfigResource::Broker(None);

fn topic(name: &str) -> ConfigResource {
    ConfigResource::Topic(Topic::new(name))
}

fn with_zookeeper(release: &str, settings: &[(&str, &str)]) -> AnyCluster {
    let mut cluster = Cluster::new(Era::parse(release).unwrap(), 3, settings);
    cluster.create_topic("t", &[1, 2]);
    AnyCluster::ZooKeeper(cluster)
}

fn with_kraft(release: &str) -> AnyCluster {
    let mut cluster = kraft::Cluster::new(release);
    cluster.create_topic("t", &[1, 2]);
    AnyCluster::KRaft(cluster)
}

fn both() -> [AnyCluster; 2] {
    [with_zookeeper("2.8", &[]), with_kraft("4.4")]
}

fn ask<N: Node>(network: &mut Network<N>, node: usize, request: Request) -> Response {
    let version = request.api().newest_version(network.era.release).expect("the release has the API");
    network.ask(node, version, request);
    network.run(2_000);
    network.replies.pop().expect("a response")
}

impl AnyCluster {
    fn ask(&mut self, request: impl Into<Request>) -> Response {
        match self {
            AnyCluster::ZooKeeper(cluster) => ask(&mut cluster.network, 1, request.into()),
            AnyCluster::KRaft(cluster) => ask(&mut cluster.network, 1, request.into()),
        }
    }

    /// Sends a request to the controller, and returns the error of each partition in the order of the partitions.
    fn ask_controller(&mut self, request: impl Into<Request>) -> Vec<Option<ErrorCode>> {
        let response = match self {
            AnyCluster::ZooKeeper(cluster) => {
                let is_active = |node: &usize| cluster.broker(*node).unwrap().controller_epoch().is_some();
                let controller = (1..=3).find(is_active).expect("a controller");
                ask(&mut cluster.network, controller, request.into())
            }
            AnyCluster::KRaft(cluster) => ask(&mut cluster.network, 1, request.into()),
        };
        let mut results: PartitionResults = match response {
            Response::ElectLeaders(response) => response.partitions,
            Response::AlterPartitionReassignments(response) => response.partitions,
            other => panic!("{other:?}"),
        };
        results.sort_by_key(|(partition, _)| *partition);
        results.into_iter().map(|(_, result)| result.err().map(|error| error.error)).collect()
    }

    fn broker(&self, node: usize) -> &Broker {
        match self {
            AnyCluster::ZooKeeper(cluster) => cluster.broker(node).expect("the broker runs"),
            AnyCluster::KRaft(cluster) => cluster.broker(node),
        }
    }

    /// Returns the config that broker 2 uses for the log of `t-0`.
    fn config_in_use(&self) -> TopicConfig {
        self.broker(2).replica(tp("t-0")).expect("a replica").log.config().clone()
    }

    fn describe(
        &mut self,
        resource: ConfigResource,
        names: &[&str],
    ) -> Result<Vec<ConfigEntry>, OperatorError> {
        let resources = vec![(resource, names.iter().map(ToString::to_string).collect())];
        match self.ask(DescribeConfigsRequest { resources, include_synonyms: true }) {
            Response::DescribeConfigs(mut response) => response.results.remove(0),
            other => panic!("{other:?}"),
        }
    }

    fn entry(&mut self, resource: ConfigResource, name: &str) -> ConfigEntry {
        self.describe(resource, &[name]).unwrap().remove(0)
    }

    fn value(&mut self, resource: ConfigResource, name: &str) -> (String, ConfigSource) {
        let entry = self.entry(resource, name);
        (entry.value.expect("a value"), entry.source)
    }

    fn alter(
        &mut self,
        resource: ConfigResource,
        name: &str,
        operation: ConfigOperation,
    ) -> Option<ErrorCode> {
        let request = IncrementalAlterConfigsRequest::new(resource, [(name.into(), operation)].into(), false);
        self.ask(request).refusal().map(|refusal| refusal.error)
    }

    fn replace(
        &mut self,
        resource: ConfigResource,
        setting: (&str, &str),
        validate_only: bool,
    ) -> Option<ErrorCode> {
        let request = AlterConfigsRequest {
            resource,
            settings: [(setting.0.into(), setting.1.into())].into(),
            validate_only,
        };
        self.ask(request).refusal().map(|refusal| refusal.error)
    }

    fn reassign(&mut self, targets: &[(&str, &[i32])], allows_change: bool) -> Vec<Option<ErrorCode>> {
        let targets = targets
            .iter()
            .map(|(partition, ids)| (tp(partition), Some(ids.iter().copied().map(BrokerId).collect())));
        self.ask_controller(AlterPartitionReassignmentsRequest {
            partitions: targets.collect(),
            allow_replication_factor_change: allows_change,
        })
    }
}

#[test]
fn a_topic_reports_the_static_settings_of_its_broker() {
    let settings =
        [("log.retention.hours", "2"), ("log.preallocate", " TRUE"), ("ssl.key.password", "secret")];
    let mut cluster = with_zookeeper("2.8", &settings);
    assert_eq!(cluster.describe(topic("t"), &[]).unwrap().len(), 26);
    assert_eq!(cluster.value(topic("t"), "retention.ms").0, "7200000");
    assert_eq!(cluster.value(topic("t"), "preallocate"), ("true".into(), ConfigSource::StaticBroker));
    assert_eq!(cluster.value(topic("t"), "cleanup.policy"), ("delete".into(), ConfigSource::Default));
    assert_eq!(cluster.value(topic("t"), "flush.ms").0, i64::MAX.to_string());
    let hours = cluster.entry(BROKER_1, "log.retention.hours");
    let values: Vec<_> = hours.synonyms.iter().map(|synonym| synonym.value.as_deref()).collect();
    assert_eq!((values, hours.read_only), (vec![Some("2"), Some("168")], true));
    assert_eq!(cluster.entry(BROKER_1, "log.retention.ms").value, None);
    assert_eq!(cluster.value(BROKER_1, "broker.id").0, "1");
    let password = cluster.entry(BROKER_1, "ssl.key.password");
    assert_eq!(
        (password.config_type, &password.value, &password.synonyms[0].value),
        (ConfigType::Password, &None, &None)
    );
}

#[test]
fn topic_settings_are_validated_stored_and_applied() {
    for mut cluster in both() {
        let t = topic("t");
        assert_eq!(cluster.alter(t, "cleanup.policy", Append("compact,delete".into())), None);
        // Up to 3.2, APPEND repeats an element.
        let appended = match cluster {
            AnyCluster::ZooKeeper(_) => "delete,compact,delete",
            AnyCluster::KRaft(_) => "delete,compact",
        };
        assert_eq!(cluster.value(t, "cleanup.policy"), (appended.into(), ConfigSource::Topic));
        assert_eq!(cluster.alter(t, "cleanup.policy", Subtract("delete,delete".into())), None);
        let cleanup = cluster.config_in_use().cleanup;
        assert!(cleanup.compact && !cleanup.delete);
        // Up to 3.2, a broker with ZooKeeper has another error for an invalid value.
        let of_value = match cluster {
            AnyCluster::ZooKeeper(_) => ErrorCode::INVALID_REQUEST,
            AnyCluster::KRaft(_) => ErrorCode::INVALID_CONFIG,
        };
        assert_eq!(cluster.alter(t, "segment.ms", Set("x".into())), Some(of_value));
        assert_eq!(cluster.alter(t, "segment.ms", Append("1".into())), Some(of_value));
        assert_eq!(cluster.alter(t, "none", Set("1".into())), Some(ErrorCode::INVALID_CONFIG));
        assert_eq!(cluster.alter(t, "segment.ms", Delete), None);
        assert_eq!(cluster.replace(t, ("preallocate", "x"), true), Some(of_value));
        assert_eq!(cluster.replace(t, ("preallocate", "true"), true), None);
        assert_eq!(cluster.value(t, "preallocate").0, "false");
        assert_eq!(cluster.replace(t, ("preallocate", "true"), false), None);
        assert_eq!(cluster.value(t, "preallocate"), ("true".into(), ConfigSource::Topic));
        assert_eq!(cluster.value(t, "cleanup.policy"), ("delete".into(), ConfigSource::Default));
        assert_eq!(
            cluster.alter(topic("none"), "segment.ms", Delete),
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        );
    }
}

#[test]
fn dynamic_broker_settings_apply_to_topics() {
    for mut cluster in both() {
        let name = "log.retention.ms";
        assert_eq!(cluster.alter(ALL_BROKERS, name, Set("900000".into())), None);
        assert_eq!(cluster.value(ALL_BROKERS, name), ("900000".into(), ConfigSource::DynamicDefaultBroker));
        assert_eq!(cluster.alter(BROKER_1, name, Set("800000".into())), None);
        assert_eq!(cluster.value(topic("t"), "retention.ms"), ("800000".into(), ConfigSource::DynamicBroker));
        assert_eq!(cluster.config_in_use().retention_ms, Some(Micros::from_millis(900_000)));
        for (resource, name, value) in [
            (ConfigResource::Broker(Some(BrokerId(2))), name, "1"),
            (BROKER_1, "num.partitions", "2"),
            (BROKER_1, "num.io.threads", "x"),
            (BROKER_1, "num.io.threads", "17"),
            (BROKER_1, "num.replica.fetchers", "2"),
        ] {
            let error = cluster.alter(resource, name, Set(value.into()));
            assert_eq!(error, Some(ErrorCode::INVALID_REQUEST), "{name}={value}");
        }
    }
}

#[test]
fn the_number_of_cleaner_threads_can_be_halved_or_doubled() {
    for mut cluster in both() {
        let refused = Some(ErrorCode::INVALID_REQUEST);
        for (threads, error) in [("3", refused), ("0", refused), ("2", None), ("4", None), ("1", refused)] {
            assert_eq!(
                cluster.alter(BROKER_1, "log.cleaner.threads", Set(threads.into())),
                error,
                "{threads}"
            );
        }
        assert_eq!(cluster.value(BROKER_1, "log.cleaner.threads"), ("4".into(), ConfigSource::DynamicBroker));
    }
}

#[test]
fn kafka_0_11_alters_only_topics_and_describes_unknown_topics() {
    let mut cluster = with_zookeeper("0.11.0", &[]);
    assert_eq!(cluster.replace(topic("t"), ("min.insync.replicas", "2"), false), None);
    assert_eq!(cluster.config_in_use().min_insync_replicas, 2);
    assert_eq!(
        cluster.replace(BROKER_1, ("min.insync.replicas", "2"), false),
        Some(ErrorCode::INVALID_REQUEST)
    );
    assert!(cluster.entry(BROKER_1, "min.insync.replicas").read_only);
    assert_eq!(cluster.value(topic("none"), "min.insync.replicas").0, "1");
}

#[test]
fn a_change_fails_if_the_zookeeper_session_expires() {
    let AnyCluster::ZooKeeper(mut cluster) = with_zookeeper("2.8", &[]) else { unreachable!() };
    cluster.replies.clear();
    cluster.ask(
        1,
        2,
        AlterConfigsRequest { resource: topic("t"), settings: [].into(), validate_only: false }.into(),
    );
    cluster.step(0, NodeCommand::ExpireSession(NodeId(1)).into());
    cluster.run(30_000);
    let errors: Vec<_> =
        cluster.replies.iter().filter_map(|response| Some(response.refusal()?.error)).collect();
    assert_eq!(errors, [ErrorCode::UNKNOWN_SERVER_ERROR]);
}

#[test]
fn reassignments_and_elections_have_a_result_for_each_partition() {
    for mut cluster in [with_zookeeper("2.4", &[]), with_zookeeper("2.8", &[]), with_kraft("4.4")] {
        let unknown = Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        for invalid in [&[][..], &[1, 1], &[1, 9]] {
            assert_eq!(
                cluster.reassign(&[("t-0", invalid)], true),
                [Some(ErrorCode::INVALID_REPLICA_ASSIGNMENT)]
            );
        }
        assert_eq!(cluster.reassign(&[("t-0", &[3, 1]), ("t-1", &[1])], true), [None, unknown]);
        let named = || ElectLeadersRequest { partitions: Some(vec![tp("t-0"), tp("t-1")]), unclean: false };
        assert_eq!(cluster.ask_controller(named()), [None, unknown]);
        assert!(cluster.broker(2).replica(tp("t-0")).is_none());
        assert_eq!(cluster.broker(3).replica(tp("t-0")).expect("a replica").role, super::Role::Leader);
        assert_eq!(cluster.ask_controller(named()), [Some(ErrorCode::ELECTION_NOT_NEEDED), unknown]);
        assert_eq!(cluster.ask_controller(ElectLeadersRequest { partitions: None, unclean: false }), []);
        assert_eq!(cluster.reassign(&[("t-0", &[1, 3])], true), [None]);
        assert_eq!(cluster.ask_controller(ElectLeadersRequest { partitions: None, unclean: false }), [None]);
    }
}

#[test]
fn a_reassignment_can_forbid_a_change_of_the_replication_factor() {
    let mut cluster = with_kraft("4.4");
    assert_eq!(cluster.reassign(&[("t-0", &[1])], false), [Some(ErrorCode::INVALID_REPLICATION_FACTOR)]);
    assert_eq!(cluster.reassign(&[("t-0", &[1, 3])], false), [None]);
}

#[test]
fn log_directories_list_the_size_of_the_requested_logs() {
    let AnyCluster::ZooKeeper(mut cluster) = with_zookeeper("2.8", &[("log.dirs", "/a,/b")]) else {
        unreachable!()
    };
    cluster.create_topic("u", &[1]);
    assert!(is_acked(cluster.produce("t-0", "m")));
    let size = cluster.broker(1).unwrap().replica(tp("t-0")).unwrap().log.size();
    let mut logs = |partitions| {
        let response = ask(&mut cluster.network, 1, DescribeLogDirsRequest { partitions }.into());
        let Response::DescribeLogDirs(response) = response else { panic!("{response:?}") };
        let logs = response.directories.into_iter().flat_map(|directory| directory.logs.unwrap());
        logs.map(|log| (log.partition, log.size, log.is_future)).collect::<Vec<_>>()
    };
    assert_eq!(logs(None), [(tp("t-0"), size, false), (tp("u-0"), 0, false)]);
    assert_eq!(logs(Some([tp("u-0")].into())), [(tp("u-0"), 0, false)]);
}
