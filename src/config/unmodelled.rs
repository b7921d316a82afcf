//! The settings that the simulation does not read: the list of the harmless ones, and the reasons for refusing others.
//!
//! The lists are shared by brokers, topics and clients. A name that ends with a dot is a prefix. A setting that the
//! simulation reads for its kind is in no group, even if a prefix or the name of another kind matches it.

use super::ConfigKind;
use super::class::is_modelled;

/// Settings that are harmless or refused for the same reason.
#[derive(PartialEq, Eq, Debug)]
pub struct SettingGroup {
    /// The reason, as a clause.
    pub reason: &'static str,
    /// The names of the settings, and the prefixes of others.
    pub names: &'static [&'static str],
}

impl SettingGroup {
    /// Returns whether a setting belongs to this group.
    pub fn has(&self, kind: ConfigKind, name: &str) -> bool {
        let matches = |listed: &&str| *listed == name || (listed.ends_with('.') && name.starts_with(listed));
        self.names.iter().any(matches) && !is_modelled(kind, name)
    }
}

/// The settings that are accepted with any value, because none changes the outcome of a run.
pub const HARMLESS: &[SettingGroup] = &[
    SettingGroup {
        reason: "the scenario says what each node advertises, in `cluster.advertise`",
        names: &[
            "advertised.host.name",
            "advertised.listeners",
            "advertised.port",
            "controller.listener.names",
            "controller.quorum.bootstrap.servers",
            "controller.quorum.voters",
            "early.start.listeners",
            "host.name",
            "inter.broker.listener.name",
            "listener.security.protocol.map",
            "listeners",
            "port",
            "zookeeper.connect",
        ],
    },
    SettingGroup {
        reason: "they configure TLS or logins, or Kafka ignores them; a listener's own connection limits, \
            `num.network.threads` and `connections.max.reauth.ms` are refused",
        names: &["listener.name."],
    },
    SettingGroup {
        reason: "the scenario gives each node its id and its roles",
        names: &["broker.id.generation.enable", "node.id", "process.roles", "reserved.broker.max.id"],
    },
    SettingGroup {
        reason: "they configure TLS, logins or secrets, and the scenario says who logs in and whose login fails",
        names: &[
            "authorizer.zookeeper.",
            "config.providers",
            "config.providers.",
            "delegation.token.",
            "password.encoder.",
            "principal.builder.class",
            "sasl.",
            "security.",
            "ssl.",
            "zookeeper.clientCnxnSocket",
            "zookeeper.set.acl",
            "zookeeper.ssl.",
        ],
    },
    SettingGroup {
        reason: "serializers and interceptors are the application's code, and a scenario gives the finished records",
        names: &[
            "deserializer.encoding",
            "interceptor.classes",
            "key.deserializer",
            "key.deserializer.encoding",
            "key.serializer",
            "key.serializer.encoding",
            "serializer.encoding",
            "value.deserializer",
            "value.deserializer.encoding",
            "value.serializer",
            "value.serializer.encoding",
        ],
    },
    SettingGroup {
        reason: "they only decide what is reported to monitoring",
        names: &[
            "auto.include.jmx.reporter",
            "controller.performance.",
            "enable.metrics.push",
            "kafka.metrics.",
            "metric.reporters",
            "metrics.",
            "telemetry.max.bytes",
        ],
    },
    SettingGroup {
        reason: "socket buffers only limit throughput, which a scenario states as the bandwidth of a link",
        names: &[
            "receive.buffer.bytes",
            "replica.socket.receive.buffer.bytes",
            "send.buffer.bytes",
            "socket.receive.buffer.bytes",
            "socket.send.buffer.bytes",
        ],
    },
    SettingGroup {
        reason: "they size the threads and the memory of background work, and do not change its result",
        names: &[
            "background.threads",
            "delete.records.purgatory.purge.interval.requests",
            "fetch.purgatory.purge.interval.requests",
            "group.coordinator.background.threads",
            "group.coordinator.cached.buffer.max.bytes",
            "group.coordinator.threads",
            "log.cleaner.io.buffer.size",
            "num.replica.alter.log.dirs.threads",
            "producer.purgatory.purge.interval.requests",
            "share.coordinator.cached.buffer.max.bytes",
            "share.coordinator.load.buffer.size",
            "share.coordinator.threads",
            "share.fetch.purgatory.purge.interval.requests",
        ],
    },
    SettingGroup {
        reason: "they only change the sizes of files",
        names: &[
            "compression.gzip.level",
            "compression.lz4.level",
            "compression.zstd.level",
            "internal.metadata.delete.delay.millis",
            "log.preallocate",
            "metadata.log.segment.min.bytes",
            "preallocate",
            "share.coordinator.state.topic.compression.codec",
        ],
    },
    SettingGroup {
        reason: "they only tune a feature that no run can use, such as tiered storage or streams groups",
        names: &[
            "client.rack",
            "controller.quota.window.",
            "errors.deadletterqueue.",
            "follower.fetch.last.tiered.offset.enable",
            "group.share.dlq.manager.class.name",
            "group.streams.",
            "log.remote.copy.",
            "remote.copy.",
            "remote.fetch.max.wait.ms",
            "remote.list.offsets.request.timeout.ms",
            "remote.log.copy.disable",
            "remote.log.delete.on.disable",
            "remote.log.index.",
            "remote.log.manager.",
            "remote.log.metadata.",
            "remote.log.reader.",
            "remote.log.storage.manager.",
            "rlmm.config.",
            "rsm.config.",
            "unstable.api.versions.enable",
            "zookeeper.metadata.migration.min.batch.size",
        ],
    },
    SettingGroup { reason: "Kafka never reads it", names: &["zookeeper.sync.time.ms"] },
];

pub(super) const TIERED_STORAGE: SettingGroup = SettingGroup {
    reason: "Trial has no tiered storage, so brokers keep all records on their own disks",
    names: &[
        "local.retention.bytes",
        "local.retention.ms",
        "log.local.retention.bytes",
        "log.local.retention.ms",
        "remote.log.storage.system.enable",
        "remote.storage.enable",
    ],
};

pub(super) const MESSAGE_FORMAT: SettingGroup = SettingGroup {
    reason: "a simulated broker writes the message format of its own release",
    names: &["log.message.format.version", "message.format.version"],
};

pub(super) const PROTOCOL_VERSION: SettingGroup = SettingGroup {
    reason: "a simulated broker has the protocol of its own release, or keeps the one from before an upgrade",
    names: &["inter.broker.protocol.version"],
};

const LIMITS: SettingGroup = SettingGroup {
    reason: "Trial does not enforce this limit",
    names: &[
        "alter.log.dirs.replication.quota.window.",
        "group.max.size",
        "group.share.max.groups",
        "internal.metadata.max.batch.size.in.bytes",
        "log.cleaner.io.max.bytes.per.second",
        "max.connections.per.ip.overrides",
        "max.decompressed.message.bytes",
        "queued.max.request.bytes",
        "replica.alter.log.dirs.io.max.bytes.per.second",
        "server.max.startup.time.ms",
        "share.fetch.max.fetch.records",
    ],
};

/// The limits that a run does not reach at their defaults, so that a higher value changes nothing either.
pub(super) const DISTANT_LIMITS: SettingGroup = SettingGroup {
    reason: "Trial does not enforce a limit below the default",
    names: &[
        "controller.quorum.fetch.max.bytes",
        "internal.metadata.max.fetch.size.in.bytes",
        "metadata.log.segment.bytes",
        "socket.request.max.bytes",
        "transaction.state.log.load.buffer.size",
        "zookeeper.max.in.flight.requests",
    ],
};

pub(super) const PLUGINS: SettingGroup = SettingGroup {
    reason: "Trial cannot run a Java class",
    names: &[
        "alter.config.policy.class.name",
        "client.quota.callback.class",
        "create.topic.policy.class.name",
        "group.share.assignors",
        "group.share.persister.class.name",
    ],
};

pub(super) const PREVIEWS: SettingGroup = SettingGroup {
    reason: "Trial has only the features that a release offers for production",
    names: &[
        "eligible.leader.replicas.enable",
        "group.coordinator.new.enable",
        "unstable.feature.versions.enable",
        "unstable.metadata.versions.enable",
    ],
};

pub(super) const ONLY_DEFAULT: SettingGroup = SettingGroup {
    reason: "Trial has only the behaviour of the default",
    names: &[
        "add.partitions.to.txn.retry.backoff.max.ms",
        "add.partitions.to.txn.retry.backoff.ms",
        "block.on.buffer.full",
        "buffer.memory.allocation.strategy",
        "check.crcs",
        "exclude.internal.topics",
        "group.consumer.assignor.offload.enable",
        "group.share.assignor.offload.enable",
        "internal.auto.downgrade.txn.commit",
        "internal.leave.group.on.close",
        "internal.metadata.log.segment.bytes",
        "internal.throw.on.fetch.stable.offset.unsupported",
        "log.message.downconversion.enable",
        "message.downconversion.enable",
        "metadata.fetch.timeout.ms",
        "offsets.commit.required.acks",
        "offsets.topic.compression.codec",
        "partitioner.availability.timeout.ms",
        "partitioner.rack.aware",
        "timeout.ms",
    ],
};

/// The reasons for refusing a setting. A setting that is on no list is refused as well.
pub const REFUSED: &[SettingGroup] = &[
    TIERED_STORAGE,
    MESSAGE_FORMAT,
    PROTOCOL_VERSION,
    LIMITS,
    DISTANT_LIMITS,
    PLUGINS,
    PREVIEWS,
    SettingGroup {
        reason: "Trial has no two-phase commit (KIP-939)",
        names: &["transaction.two.phase.commit.enable"],
    },
    SettingGroup {
        reason: "Trial has no migration from ZooKeeper to KRaft",
        names: &["zookeeper.metadata.migration.enable"],
    },
    ONLY_DEFAULT,
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::class::is_modelled;
    use crate::config::{Definition, is_passed_on};

    #[test]
    fn every_setting_of_every_release_is_modelled_or_in_one_group() {
        for kind in ConfigKind::ALL {
            for Definition { name, .. } in Definition::all(kind) {
                let groups = HARMLESS.iter().chain(REFUSED).filter(|group| group.has(kind, name)).count();
                assert_eq!(groups + usize::from(is_modelled(kind, name)), 1, "{kind:?} {name}");
            }
        }
    }

    #[test]
    fn every_listed_name_is_a_setting_that_is_not_modelled() {
        for listed in HARMLESS.iter().chain(REFUSED).flat_map(|group| group.names) {
            let is_needed = |kind: ConfigKind| {
                let is_unmodelled =
                    |name: &str| Definition::find(kind, name).is_some() && !is_modelled(kind, name);
                if !listed.ends_with('.') {
                    return is_unmodelled(listed) || is_passed_on(kind, listed);
                }
                is_passed_on(kind, &format!("{listed}any.ssl.protocol"))
                    || Definition::all(kind)
                        .iter()
                        .any(|it| it.name.starts_with(listed) && is_unmodelled(it.name))
            };
            assert!(ConfigKind::ALL.into_iter().any(is_needed), "{listed}");
        }
    }
}
