//! The settings of replication throttles (KIP-73).
//!
//! A throttle needs two settings. A topic lists its throttled replicas, and a broker has one rate for all throttled
//! replicas that it hosts. Leaders and followers each have their own pair of settings.
//!
//! The rates are only dynamic broker settings (`DynamicConfig.Broker`). Kafka ignores them in `server.properties`.

use super::values::{Values, parse_number};
use super::{ConfigError, ConfigKind};
use crate::era::Era;
use crate::ids::BrokerId;
use std::sync::Arc;

/// The end of a replication connection at which a throttle limits the traffic.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ThrottleSide {
    /// The throttle limits the bytes that a broker sends to its followers.
    Leader,
    /// The throttle limits the bytes that a broker fetches from its leaders.
    Follower,
}

impl ThrottleSide {
    /// The leader side and the follower side.
    pub const ALL: [ThrottleSide; 2] = [ThrottleSide::Leader, ThrottleSide::Follower];

    /// Returns the name of the dynamic broker setting for the throttle's rate.
    pub fn rate_setting(self) -> &'static str {
        match self {
            ThrottleSide::Leader => "leader.replication.throttled.rate",
            ThrottleSide::Follower => "follower.replication.throttled.rate",
        }
    }

    /// Returns the name of the topic setting that lists the throttled replicas.
    pub fn replicas_setting(self) -> &'static str {
        match self {
            ThrottleSide::Leader => "leader.replication.throttled.replicas",
            ThrottleSide::Follower => "follower.replication.throttled.replicas",
        }
    }

    /// Returns whether a broker setting is the rate of a replication throttle.
    pub fn is_rate_setting(name: &str) -> bool {
        ThrottleSide::ALL.iter().any(|side| side.rate_setting() == name)
    }
}

/// Validates the throttle rates among changes to dynamic broker settings. A value of `None` removes a setting.
pub(crate) fn validate_throttle_rates<'a>(
    era: &Era,
    changes: impl IntoIterator<Item = (&'a String, &'a Option<String>)>,
) -> Result<(), ConfigError> {
    let rates = changes.into_iter().filter(|(name, _)| ThrottleSide::is_rate_setting(name));
    let rates: Vec<_> = rates.filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect();
    Values::given(ConfigKind::Broker, era, &rates).map(drop)
}

/// The replicas of a topic to which a replication throttle applies.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum ThrottledReplicas {
    /// No replica is throttled.
    #[default]
    None,
    /// All replicas are throttled (`*`).
    All,
    /// These replicas are throttled. Each is a partition number and a broker id.
    Listed(Arc<[(i32, BrokerId)]>),
}

impl ThrottledReplicas {
    /// Parses `*` or a list such as `0:1,0:2` (`ThrottledReplicaListValidator`). Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<ThrottledReplicas> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        if entries.clone().eq(["*"]) {
            return Some(ThrottledReplicas::All);
        }
        let number =
            |text: &str| parse_number(text).filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()));
        let replica = |entry: &str| {
            let (partition, broker) = entry.split_once(':')?;
            Some((number(partition)?, BrokerId(number(broker)?)))
        };
        let replicas: Arc<[_]> = entries.map(replica).collect::<Option<_>>()?;
        Some(if replicas.is_empty() { ThrottledReplicas::None } else { ThrottledReplicas::Listed(replicas) })
    }

    /// Returns whether the replica of a partition on `broker` is throttled.
    pub fn contains(&self, partition: i32, broker: BrokerId) -> bool {
        match self {
            ThrottledReplicas::None => false,
            ThrottledReplicas::All => true,
            ThrottledReplicas::Listed(replicas) => replicas.contains(&(partition, broker)),
        }
    }

    /// Returns whether the list applies to any replica on `broker`.
    pub fn includes_broker(&self, broker: BrokerId) -> bool {
        match self {
            ThrottledReplicas::None => false,
            ThrottledReplicas::All => true,
            ThrottledReplicas::Listed(replicas) => replicas.iter().any(|(_, listed)| *listed == broker),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_partition_and_broker_pairs_or_is_a_single_asterisk() {
        let listed = ThrottledReplicas::parse(" 0:1, 2:3,").expect("a valid list");
        assert!(listed.contains(2, BrokerId(3)) && !listed.contains(0, BrokerId(3)));
        assert_eq!(ThrottledReplicas::parse(" * "), Some(ThrottledReplicas::All));
        assert_eq!(ThrottledReplicas::parse(""), Some(ThrottledReplicas::None));
        for invalid in ["0", "0:", "0:*", "*,0:1", "-1:0", "+1:0", "0: 1", "0:1:2", "0:1;0:2"] {
            assert_eq!(ThrottledReplicas::parse(invalid), None, "{invalid}");
        }
    }
}
