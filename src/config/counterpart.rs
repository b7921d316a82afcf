//! Broker settings that exist only in ZooKeeper mode or only in KRaft mode, and their equivalents in the other mode.

/// Pairs of equivalent settings: (ZooKeeper mode, KRaft mode). A name is empty if that mode has no equivalent.
const COUNTERPARTS: &[(&str, &str)] = &[
    ("zookeeper.session.timeout.ms", "broker.session.timeout.ms"),
    ("zookeeper.connection.timeout.ms", "initial.broker.registration.timeout.ms"),
    ("zookeeper.connect", "controller.quorum.voters"),
    ("zookeeper.max.in.flight.requests", ""),
    ("zookeeper.set.acl", ""),
    ("leader.imbalance.per.broker.percentage", ""),
    ("controlled.shutdown.max.retries", ""),
    ("controlled.shutdown.retry.backoff.ms", ""),
    ("control.plane.listener.name", ""),
    ("inter.broker.protocol.version", ""),
    ("", "broker.heartbeat.interval.ms"),
    ("", "metadata.max.idle.interval.ms"),
    ("", "unclean.leader.election.interval.ms"),
    ("", "metadata.log.max.record.bytes.between.snapshots"),
    ("", "metadata.log.max.snapshot.interval.ms"),
    ("", "metadata.max.retention.bytes"),
    ("", "metadata.max.retention.ms"),
    ("", "metadata.log.dir"),
    ("", "metadata.log.segment.ms"),
    ("", "log.dir.failure.timeout.ms"),
    ("", "controller.quorum.fetch.snapshot.max.bytes"),
    ("", "controller.quorum.append.linger.ms"),
    ("", "controller.quorum.auto.join.enable"),
    ("", "controller.quorum.election.backoff.max.ms"),
    ("", "controller.quorum.election.timeout.ms"),
    ("", "controller.quorum.fetch.timeout.ms"),
    ("", "controller.quorum.request.timeout.ms"),
    ("", "controller.quorum.retry.backoff.ms"),
];

/// For a setting of ZooKeeper mode, returns the equivalent setting of KRaft mode, and vice versa. Returns `None` if the
/// setting applies to both modes. Returns an empty string if the other mode has no equivalent.
pub fn counterpart(name: &str) -> Option<&'static str> {
    let pair = COUNTERPARTS.iter().find(|(one, other)| name == *one || name == *other);
    pair.filter(|_| !name.is_empty()).map(|(one, other)| if name == *one { *other } else { *one })
}

/// Returns whether a broker setting is for ZooKeeper mode although the cluster uses KRaft, or the other way round.
/// Kafka 2.8 to 3.9 accept the settings of both modes, but read only those of the mode in use.
pub fn is_of_other_control_plane(name: &str, has_quorum: bool) -> bool {
    let of_other =
        |(zookeeper, kraft): &(&'static str, &'static str)| if has_quorum { *zookeeper } else { *kraft };
    !name.is_empty() && COUNTERPARTS.iter().map(of_other).any(|other| other == name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{ConfigKind, Definition};

    #[test]
    fn the_session_timeout_has_a_counterpart_in_each_mode() {
        assert_eq!(counterpart("zookeeper.session.timeout.ms"), Some("broker.session.timeout.ms"));
        assert_eq!(counterpart("broker.session.timeout.ms"), Some("zookeeper.session.timeout.ms"));
        assert_eq!(counterpart("broker.heartbeat.interval.ms"), Some(""));
        assert_eq!(counterpart("num.partitions"), None);
        assert_eq!(counterpart(""), None);
    }

    #[test]
    fn every_counterpart_is_a_kafka_setting() {
        for name in
            COUNTERPARTS.iter().flat_map(|(one, other)| [*one, *other]).filter(|name| !name.is_empty())
        {
            assert!(Definition::find(ConfigKind::Broker, name).is_some(), "{name}");
        }
    }
}
