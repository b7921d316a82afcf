//! Generates broker, topic and client settings with which a few clients can fill a broker's queues.
//!
//! These settings last for the whole run, so each must let a healthy cluster with the default machines make progress.

use crate::language::grammar::cluster::Cluster;
use crate::trials::draw::Random;
use crate::trials::shape::{SEGMENT_BYTES, Shape, is_internal, set};
use crate::trials::{clients, log_life};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;

/// The most bytes that one fetch returns for a partition. The value is small so that a throttled replica needs several
/// fetches to catch up, and so that one fetch above a quota causes a throttle time of only a few seconds.
const FETCH_BYTES: u32 = 4_000;

/// Adapts a generated cluster to the profile `load`.
pub(crate) fn vary_cluster(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    log_life::add_applications(random, era, cluster, shape);
    vary_brokers(random, era, cluster, shape);
    let topics = cluster.topics.0.iter_mut().filter(|(name, _)| !is_internal(name));
    for (_, spec) in topics {
        // Other profiles set `segment.bytes` below the batch size of a traffic peak. Brokers reject such batches.
        spec.settings.0.retain(|(name, _)| name != "segment.bytes");
        if random.one_in(2) {
            set(&mut spec.settings, SEGMENT_BYTES, 10_000);
        }
    }
    for (name, spec) in &mut cluster.clients.0 {
        let settings = &mut spec.settings;
        if !name.starts_with("producer-") {
            settings.replace("max.partition.fetch.bytes", FETCH_BYTES);
        } else if !shape.transactional.contains(name) {
            clients::vary_idempotence(random, era, settings);
            set(settings, "batch.size", random.of(&[500, 2_000]));
            if random.one_in(3) {
                // Producers with the same client id share their quotas.
                set(settings, "client.id", "application");
            }
            if random.one_in(2) {
                settings.replace("request.timeout.ms", 500);
            }
        }
    }
}

fn vary_brokers(random: &Random, era: &Era, cluster: &mut Cluster, shape: &Shape) {
    // An upper bound for the connections to one broker in a healthy cluster. Each broker has up to two replica fetchers
    // and a connection to or from the controller. Each client, and the admin tool, may also connect to a coordinator.
    let connections = 3 * shape.brokers + 2 * (cluster.clients.0.len() as u32 + 1);
    let settings = &mut cluster.settings;
    settings.replace("replica.fetch.max.bytes", FETCH_BYTES);
    let mut set_if = |is_chosen: bool, name: &str, value: &dyn ToString| {
        if is_chosen && default_of(ConfigKind::Broker, era, name).is_some() {
            set(settings, name, value.to_string());
        }
    };
    set_if(true, "num.io.threads", &random.of(&[1, 1, 2, 4]));
    set_if(true, "num.network.threads", &random.of(&[1, 2, 3]));
    set_if(random.in_ten(7), "queued.max.requests", &random.of(&[1, 2, 5]));
    set_if(random.one_in(3), "control.plane.listener.name", &"CONTROLLER");
    set_if(random.one_in(4), "socket.listen.backlog.size", &random.of(&[1, 3]));
    set_if(random.one_in(4), "max.connection.creation.rate", &random.of(&[10, 30]));
    set_if(random.one_in(4), "num.recovery.threads.per.data.dir", &4);
    // A connection whose other end has lost power stays open until the broker closes it as idle. A limit on the number
    // of connections is therefore generated only together with a short `connections.max.idle.ms`.
    let closes_idle = random.one_in(2);
    set_if(closes_idle, "connections.max.idle.ms", &random.of(&[1_500, 3_000, 6_000]));
    set_if(closes_idle && random.one_in(2), "max.connections", &connections);
    set_if(closes_idle && random.one_in(2), "max.connections.per.ip", &6);
}
