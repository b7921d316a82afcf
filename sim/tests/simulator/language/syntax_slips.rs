//! Tests of `simulator::language::syntax::slips`.

use kafka::config::ConfigKind;
use simulator::language::syntax::slips::setting;

#[test]
fn settings_are_recognized_in_other_spellings() {
    for (kind, given, meant) in [
        (ConfigKind::Topic, "minInsyncReplicas", Some("min.insync.replicas")),
        (ConfigKind::Topic, "replication.factor", Some("replication-factor")),
        (ConfigKind::Topic, "replicationFactor", Some("replication-factor")),
        (ConfigKind::Broker, "KAFKA_MIN_INSYNC_REPLICAS", Some("min.insync.replicas")),
        (ConfigKind::Broker, "KAFKA_CFG_NUM_PARTITIONS", Some("num.partitions")),
        (ConfigKind::Broker, "replication.factor", Some("default.replication.factor")),
        (ConfigKind::Broker, "retention.ms", Some("log.retention.ms")),
        (ConfigKind::Producer, "batchSize", Some("batch.size")),
        (ConfigKind::Producer, "the weather", None),
    ] {
        assert_eq!(setting(kind, given), meant, "{given}");
    }
}
