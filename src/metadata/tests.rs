//! Tests that compare the encoding of metadata records with the output of Kafka's own classes.

use super::fields::{ConfigResourceType, LeaderRecoveryState};
use super::record_serde::MetadataParseError;
use super::records::*;
use super::version::MetadataVersion;
use crate::collections::SortedMap;
use crate::command::ProducerRecord;
use crate::ids::*;
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::records;
use crate::raft::control_record::ControlRecord;
use crate::time::Timestamp;
use bytes::Bytes;

const RECORDS: &str = include_str!("../../sim/vectors/metadata-records/records.tsv");
pub(crate) const BATCHES: &str = include_str!("../../sim/vectors/metadata-records/batches.tsv");
/// A segment file of `__cluster_metadata-0` that a real Kafka cluster wrote, used as test data.
const LOG: &[u8] = include_bytes!(
    "../../sim/vectors/log-dir/__cluster_metadata/__cluster_metadata-0/00000000000000000000.log"
);

/// Parses tab-separated test data that has a header line. Returns each row as a map from column name to value.
pub(crate) fn rows(table: &'static str) -> Vec<SortedMap<&'static str, &'static str>> {
    let mut lines = table.lines().map(|line| line.split('\t'));
    let columns: Vec<&str> = lines.next().expect("a table has a header").collect();
    lines.map(|cells| columns.iter().copied().zip(cells).collect()).collect()
}

pub(crate) fn hex(text: &str) -> Bytes {
    let digits = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).expect("hex");
    (0..text.len()).step_by(2).map(digits).collect()
}

const TOPIC: TopicId = TopicId(0xc3846fe0a57642a1b607bb3b54774b71);
const PROCESS: IncarnationId = IncarnationId(TOPIC.0);
const DIRECTORY: DirectoryId = DirectoryId(0xfffbbc3645664eebbbfd443045a24004);

fn brokers<const N: usize>(ids: [i32; N]) -> Vec<BrokerId> {
    ids.into_iter().map(BrokerId).collect()
}

fn endpoint(name: &str, host: &str, port: u16, security_protocol: i16) -> BrokerEndpoint {
    BrokerEndpoint { name: name.into(), host: host.into(), port, security_protocol }
}

fn levels() -> Vec<BrokerFeature> {
    let name = MetadataVersion::FEATURE_NAME.into();
    vec![BrokerFeature { name, min_supported_version: 7, max_supported_version: 33 }]
}

/// Returns `value` if the schema version `version` is at least `since`, the version that added the field. Otherwise
/// returns the default value of the field's type.
fn from<T: Default>(since: i16, version: i16, value: T) -> T {
    if version >= since { value } else { T::default() }
}

fn register_broker(example: &str, v: i16) -> RegisterBrokerRecord {
    let cordoned = DirectoryId(101);
    match example {
        "full" => RegisterBrokerRecord {
            broker_id: BrokerId(1),
            is_migrating_zk_broker: from(2, v, true),
            incarnation_id: PROCESS,
            broker_epoch: BrokerEpoch(300),
            end_points: vec![
                endpoint("PLAINTEXT", "broker-1", 9092, 0),
                endpoint("SSL", "broker-1.example", 40000, 1),
            ],
            features: levels(),
            rack: Some("a".into()),
            fenced: false,
            in_controlled_shutdown: from(1, v, true),
            log_dirs: from(3, v, vec![DIRECTORY, cordoned]),
            cordoned_log_dirs: from(4, v, Some(vec![cordoned])),
        },
        "new" => RegisterBrokerRecord {
            broker_id: BrokerId(2),
            incarnation_id: PROCESS,
            broker_epoch: BrokerEpoch(5),
            log_dirs: from(3, v, vec![DIRECTORY]),
            cordoned_log_dirs: from(4, v, Some(vec![])),
            ..RegisterBrokerRecord::default()
        },
        // This example has the default value in every field. Kafka's generated record class defaults the nullable
        // `rack` field to an empty string, not to null.
        _ => RegisterBrokerRecord { rack: Some("".into()), ..RegisterBrokerRecord::default() },
    }
}

fn partition(v: i16) -> PartitionRecord {
    PartitionRecord {
        partition_id: 3,
        topic_id: TOPIC,
        replicas: brokers([1, 2, 3]),
        isr: brokers([2, 1]),
        removing_replicas: brokers([3]),
        adding_replicas: brokers([4, 5]),
        leader: BrokerId(2),
        leader_recovery_state: LeaderRecoveryState::Recovering,
        leader_epoch: LeaderEpoch(7),
        partition_epoch: PartitionEpoch(9),
        directories: from(1, v, vec![DIRECTORY, DirectoryId::UNASSIGNED, DirectoryId::LOST]),
        eligible_leader_replicas: from(2, v, Some(brokers([3]))),
        last_known_elr: from(2, v, Some(brokers([4]))),
    }
}

fn partition_change(example: &str, v: i16) -> PartitionChangeRecord {
    if example == "no-leader" {
        return PartitionChangeRecord {
            partition_id: 0,
            topic_id: TOPIC,
            isr: Some(vec![]),
            leader: Some(BrokerId::NONE),
            removing_replicas: Some(vec![]),
            leader_recovery_state: Some(LeaderRecoveryState::Recovered),
            ..PartitionChangeRecord::default()
        };
    }
    PartitionChangeRecord {
        partition_id: 3,
        topic_id: TOPIC,
        isr: Some(brokers([2, 1])),
        leader: Some(BrokerId(2)),
        replicas: Some(brokers([1, 2, 3])),
        removing_replicas: Some(brokers([3])),
        adding_replicas: Some(brokers([4, 5])),
        leader_recovery_state: Some(LeaderRecoveryState::Recovering),
        directories: from(1, v, Some(vec![DIRECTORY])),
        eligible_leader_replicas: from(2, v, Some(brokers([3]))),
        last_known_elr: from(2, v, Some(brokers([4]))),
    }
}

pub(super) fn registration_change(example: &str, v: i16) -> BrokerRegistrationChangeRecord {
    let (broker_id, broker_epoch) = (BrokerId(1), BrokerEpoch(300));
    if example == "unfenced" {
        return BrokerRegistrationChangeRecord {
            broker_id,
            broker_epoch,
            fenced: Some(false),
            cordoned_log_dirs: from(3, v, Some(vec![])),
            ..BrokerRegistrationChangeRecord::default()
        };
    }
    BrokerRegistrationChangeRecord {
        broker_id,
        broker_epoch,
        fenced: Some(true),
        in_controlled_shutdown: from(1, v, true),
        log_dirs: from(2, v, vec![DIRECTORY]),
        cordoned_log_dirs: from(3, v, Some(vec![DirectoryId(101)])),
    }
}

fn config(example: &str) -> ConfigRecord {
    let name = "min.insync.replicas".into();
    match example {
        "full" => ConfigRecord {
            resource_type: ConfigResourceType::Topic,
            resource_name: "orders".into(),
            name,
            value: Some("2".into()),
        },
        "deleted" => ConfigRecord {
            resource_type: ConfigResourceType::Broker,
            resource_name: "".into(),
            name,
            value: None,
        },
        _ => ConfigRecord { value: Some("".into()), ..ConfigRecord::default() },
    }
}

/// Builds the metadata record that a row of the test data is expected to contain. `record` is the record type, and
/// `example` is the name of the test case, such as `empty` or `full`. Only the fields that exist in schema version
/// `version` are set.
pub(super) fn example(record: &str, example: &str, version: i16) -> MetadataRecord {
    let (broker, epoch, controller_id) = (BrokerId(1), BrokerEpoch(300), BrokerId(101));
    match (record, example) {
        ("RegisterBroker", _) => register_broker(example, version).into(),
        ("Config", _) => config(example).into(),
        ("UnregisterBroker", "empty") => UnregisterBrokerRecord::default().into(),
        ("UnregisterBroker", _) => UnregisterBrokerRecord { broker_id: broker, broker_epoch: epoch }.into(),
        ("Topic", "empty") => TopicRecord::default().into(),
        ("Topic", _) => TopicRecord { name: Topic::new("orders"), topic_id: TOPIC }.into(),
        ("Partition", "empty") => PartitionRecord::default().into(),
        ("Partition", _) => partition(version).into(),
        ("PartitionChange", "empty") => PartitionChangeRecord::default().into(),
        ("PartitionChange", _) => partition_change(example, version).into(),
        ("FenceBroker", "empty") => FenceBrokerRecord::default().into(),
        ("FenceBroker", _) => FenceBrokerRecord { id: broker, epoch }.into(),
        ("UnfenceBroker", "empty") => UnfenceBrokerRecord::default().into(),
        ("UnfenceBroker", _) => UnfenceBrokerRecord { id: broker, epoch }.into(),
        ("RemoveTopic", "empty") => RemoveTopicRecord::default().into(),
        ("RemoveTopic", _) => RemoveTopicRecord { topic_id: TOPIC }.into(),
        ("FeatureLevel", "empty") => FeatureLevelRecord::default().into(),
        ("FeatureLevel", _) => {
            let feature_level = MetadataVersion::IBP_3_9_IV0.feature_level();
            FeatureLevelRecord { name: MetadataVersion::FEATURE_NAME.into(), feature_level }.into()
        }
        ("ProducerIds", "empty") => ProducerIdsRecord::default().into(),
        ("ProducerIds", _) => {
            ProducerIdsRecord { broker_id: broker, broker_epoch: epoch, next_producer_id: 2000 }.into()
        }
        ("BrokerRegistrationChange", "empty") => BrokerRegistrationChangeRecord::default().into(),
        ("BrokerRegistrationChange", _) => registration_change(example, version).into(),
        ("NoOp", _) => NoOpRecord {}.into(),
        ("ZkMigrationState", "empty") => ZkMigrationStateRecord::default().into(),
        ("ZkMigrationState", _) => ZkMigrationStateRecord { zk_migration_state: 3 }.into(),
        ("BeginTransaction", "empty") => BeginTransactionRecord::default().into(),
        ("BeginTransaction", _) => BeginTransactionRecord { name: Some("Bootstrap records".into()) }.into(),
        ("EndTransaction", _) => EndTransactionRecord {}.into(),
        ("AbortTransaction", "empty") => AbortTransactionRecord::default().into(),
        ("AbortTransaction", _) => {
            AbortTransactionRecord { reason: Some("Controller failover".into()) }.into()
        }
        ("RegisterController", "empty") => RegisterControllerRecord::default().into(),
        ("RegisterController", _) => RegisterControllerRecord {
            controller_id,
            incarnation_id: PROCESS,
            zk_migration_ready: true,
            end_points: vec![endpoint("CONTROLLER", "controller-101", 9093, 0)],
            features: levels(),
        }
        .into(),
        ("ClearElr", "empty") => ClearElrRecord::default().into(),
        ("ClearElr", _) => ClearElrRecord { topic_name: Some(Topic::new("orders")) }.into(),
        ("UnregisterController", "empty") => UnregisterControllerRecord::default().into(),
        ("UnregisterController", _) => UnregisterControllerRecord { controller_id }.into(),
        _ => panic!("{record} has no row in records.rs"),
    }
}

#[test]
fn records_have_the_bytes_that_kafka_writes() {
    let mut newest = SortedMap::new();
    for row in rows(RECORDS) {
        let version = row["version"].parse().expect("a number");
        let record = example(row["record"], row["example"], version);
        let bytes = hex(row["bytes"]);
        assert_eq!(record.encode(version), bytes, "{row:?}");
        assert_eq!(MetadataRecord::decode(&bytes), Ok((record.clone(), version)), "{row:?}");
        assert_eq!(record.name(), row["record"]);
        newest.insert(record.api_key(), (version, record.newest_version()));
    }
    assert_eq!(newest.len(), 20, "all of them are in the table");
    assert!(newest.values().all(|(seen, known)| seen == known), "up to the newest version: {newest:?}");
}

#[test]
fn truncated_and_corrupt_records_are_errors() {
    for row in rows(RECORDS) {
        let bytes = hex(row["bytes"]);
        for length in 0..bytes.len() {
            assert!(MetadataRecord::decode(&bytes.slice(..length)).is_err(), "{length} bytes of {row:?}");
        }
        let longer = [&bytes[..], &[0]].concat().into();
        assert_eq!(MetadataRecord::decode(&longer), Err(MetadataParseError::Garbage(1)), "{row:?}");
        // Corrupt each byte of the encoded record in turn, and check that decoding never panics.
        for (at, damage) in
            (0..bytes.len()).flat_map(|at| [0x01, 0x7f, 0x80, 0xff].map(|damage| (at, damage)))
        {
            let mut damaged = bytes.to_vec();
            damaged[at] ^= damage;
            if let Ok((record, version)) = MetadataRecord::decode(&damaged.into()) {
                assert!(record.least_version() <= version && version <= record.newest_version());
            }
        }
    }
}

#[test]
fn wrong_length_prefixes_are_errors() {
    let decode = |text: &str| MetadataRecord::decode(&hex(text)).map(|(record, _)| record.name());
    let id = "c3846fe0a57642a1b607bb3b54774b71";
    assert_eq!(decode(&format!("010200076f7264657273{id}00")), Ok("Topic"));
    assert_eq!(decode(&format!("0102007f6f7264657273{id}00")), Err(MetadataParseError::Malformed), "a name");
    assert_eq!(decode(&format!("010200006f7264657273{id}00")), Err(MetadataParseError::Malformed), "no name");
    let change = format!("01050000000000{id}");
    assert_eq!(decode(&format!("{change}01010400000002")), Ok("PartitionChange"));
    assert_eq!(decode(&format!("{change}0101050000000200")), Err(MetadataParseError::Malformed), "too much");
    assert_eq!(decode(&format!("{change}010103000000")), Err(MetadataParseError::Malformed), "too little");
    assert_eq!(
        decode(&format!("{change}0100ffffffff0f")),
        Err(MetadataParseError::Malformed),
        "a tagged field"
    );
    assert_eq!(decode(&format!("{change}010005ffffffff0f")), Err(MetadataParseError::Malformed), "a list");
    assert_eq!(decode("000200"), Err(MetadataParseError::FrameVersion(0)));
    assert_eq!(decode("010a0001"), Err(MetadataParseError::UnknownRecord(10)), "a delegation token");
    assert_eq!(decode("010503"), Err(MetadataParseError::UnknownVersion(5, 3)));
}

#[test]
#[should_panic(expected = "version 1 cannot encode this metadata record, which needs 2..=2")]
fn encoding_a_field_that_the_version_lacks_panics() {
    let directories = from(1, 2, vec![DIRECTORY]);
    let elr = Some(brokers([1]));
    let record = PartitionRecord { directories, eligible_leader_replicas: elr, ..PartitionRecord::default() };
    MetadataRecord::from(record).encode(1);
}

#[test]
fn a_batch_has_the_bytes_that_the_quorum_writes() {
    let row = rows(BATCHES).into_iter().find(|row| row["records"] == "Topic+NoOp").expect("it is there");
    let values = [example("Topic", "full", 0), NoOpRecord {}.into()].map(|record| record.encode(0));
    let plain = values.map(|value| ProducerRecord { key: None, value: Some(value), headers: vec![] });
    let mut batch = records::build_at(Timestamp(1_700_000_000_000), &plain);
    (batch.header.base_offset, batch.header.partition_leader_epoch) = (Offset(78), LeaderEpoch(5));
    assert_eq!([&batch.header.encode()[..], &batch.records].concat(), hex(row["bytes"]));
}

/// Decodes a batch of the metadata log and encodes its records again. Tests compare the result with the original batch.
fn reencode(batch: &RecordBatch, level: &mut MetadataVersion) -> RecordBatch {
    let control = ControlRecord::of(batch).expect("its control records are the quorum's");
    if !control.is_empty() {
        return ControlRecord::build(batch.header.base_timestamp, &control);
    }
    let mut again = |record: records::Record| {
        let (record, version) =
            MetadataRecord::decode(&record.value.expect("a value")).expect("a known record");
        match &record {
            MetadataRecord::FeatureLevel(feature) if *feature.name == *MetadataVersion::FEATURE_NAME => {
                *level = MetadataVersion::from_feature_level(feature.feature_level).expect("a known level");
            }
            _ => {}
        }
        assert_eq!(level.record_version(&record), version, "{record:?} at {level}");
        ProducerRecord { key: None, value: Some(record.encode(version)), headers: vec![] }
    };
    let plain: Vec<ProducerRecord> = batch.records().map(|record| again(record.expect("readable"))).collect();
    records::build_at(batch.header.base_timestamp, &plain)
}

#[test]
fn a_real_metadata_log_round_trips() {
    let (mut rest, mut batches) = (Bytes::from_static(LOG), 0);
    let mut level = MetadataVersion::MINIMUM_BOOTSTRAP_VERSION;
    while !rest.is_empty() {
        let header = BatchHeader::decode(&rest).expect("a header");
        let mut batch = rest.split_to(header.size() as usize);
        let batch = RecordBatch::new(header, batch.split_off(header.length()));
        let mut again = reencode(&batch, &mut level);
        (again.header.base_offset, again.header.partition_leader_epoch) =
            (header.base_offset, header.partition_leader_epoch);
        assert_eq!(again, batch);
        batches += 1;
    }
    assert_eq!((batches, level), (115, MetadataVersion::IBP_4_3_IV0));
}
