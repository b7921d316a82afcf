//! Generates the client-related parts of random scenarios: varied producer settings, and records with keys.
//!
//! Not generated: partitioner settings, and clients whose release differs from that of the brokers.

use super::draw::Random;
use super::shape::{Shape, set};
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::words::{Setting, Table};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;

/// Gives the producers of a cluster varied idempotence, batching and compression settings.
pub fn vary(random: &Random, era: &Era, clients: &mut Table<ClientSpec>, shape: &mut Shape) {
    shape.has_keys = true;
    let producers = clients.0.iter_mut().filter(|(name, _)| name.starts_with("producer-"));
    for (_, spec) in producers {
        vary_idempotence(random, era, &mut spec.settings);
        vary_batching(random, &mut spec.settings);
    }
}

/// In most runs, sets the producer's `enable.idempotence` explicitly instead of using the Kafka release's default. Only
/// a producer with `acks=all` may get `true`.
pub(super) fn vary_idempotence(random: &Random, era: &Era, settings: &mut Table<Setting>) {
    if default_of(ConfigKind::Producer, era, "enable.idempotence").is_none() || random.one_in(4) {
        return;
    }
    let is = |name: &str, value: &str| settings.get(name).is_some_and(|Setting(own)| own == value);
    let may = is("acks", "all") && !random.one_in(4);
    if may {
        // Idempotence is being enabled for this producer, so remove the producer settings that conflict with it.
        settings.0.retain(|(name, _)| name != "retries" && name != "max.in.flight.requests.per.connection");
    }
    set(settings, "enable.idempotence", may);
}

/// Varies a producer's batching and compression, and gives it a small buffer in some runs.
fn vary_batching(random: &Random, settings: &mut Table<Setting>) {
    if random.one_in(2) {
        set(settings, "linger.ms", random.of(&[0, 20, 300]));
        set(settings, "batch.size", random.of(&[150, 1_000, 16_384]));
    }
    if random.one_in(4) {
        set(settings, "compression.type", random.of(&["gzip", "snappy", "lz4"]));
    }
    if random.one_in(6) {
        set(settings, "buffer.memory", 20_000);
        set(settings, "max.block.ms", 5_000);
    }
}
