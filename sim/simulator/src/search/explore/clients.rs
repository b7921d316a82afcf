//! Generates the client-related parts of random scenarios: varied producer settings, records with keys, and faults of a
//! client or its connections.
//!
//! Not generated: partitioner settings, and clients whose release differs from that of the brokers.

use super::draw::{Draw, Draws, Purpose};
use super::faults::FaultBuilder;
use super::heal::restore_link_speed;
use super::profile::FaultKind;
use super::settings::{CONSUMER, Shape, broker, millis, set};
use crate::scenarios::cluster::ClientSpec;
use crate::scenarios::step::{Between, Cut, Link, SlowLink, Step};
use crate::scenarios::words::{Many, Role, Setting, Span, Table};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use kafka::time::Micros;

/// Gives the producers of a cluster varied idempotence, batching and compression settings.
pub fn vary(draws: &Draws, era: &Era, clients: &mut Table<ClientSpec>, shape: &mut Shape) {
    shape.has_keys = true;
    let producers = clients.0.iter_mut().filter(|(name, _)| name.starts_with("producer-"));
    for (index, (_, spec)) in producers.enumerate() {
        let draw = draws.about(Purpose::Clients, 20 + index as u32);
        vary_idempotence(&draw, era, &mut spec.settings);
        vary_batching(&draw, &mut spec.settings);
    }
}

/// In most runs, sets the producer's `enable.idempotence` explicitly instead of using the Kafka release's default. Only
/// a producer with `acks=all` may get `true`.
pub(super) fn vary_idempotence(draw: &Draw, era: &Era, settings: &mut Table<Setting>) {
    if default_of(ConfigKind::Producer, era, "enable.idempotence").is_none() || draw.one_in(0, 4) {
        return;
    }
    let is = |name: &str, value: &str| settings.get(name).is_some_and(|Setting(own)| own == value);
    let may = is("acks", "all") && !draw.one_in(1, 4);
    if may {
        // Idempotence is being enabled for this producer, so remove the producer settings that conflict with it.
        settings.0.retain(|(name, _)| name != "retries" && name != "max.in.flight.requests.per.connection");
    }
    set(settings, "enable.idempotence", may);
}

/// Varies a producer's batching and compression, and gives it a small buffer in some runs.
fn vary_batching(draw: &Draw, settings: &mut Table<Setting>) {
    if draw.one_in(2, 2) {
        set(settings, "linger.ms", draw.of(3, &[0, 20, 300]));
        set(settings, "batch.size", draw.of(4, &[150, 1_000, 16_384]));
    }
    if draw.one_in(6, 4) {
        set(settings, "compression.type", draw.of(7, &["gzip", "snappy", "lz4"]));
    }
    if draw.one_in(5, 6) {
        set(settings, "buffer.memory", 20_000);
        set(settings, "max.block.ms", 5_000);
    }
}

/// Returns the names of all producers and consumers in a generated scenario.
fn all(shape: &Shape) -> Vec<String> {
    let mut names: Vec<String> = shape.producers.iter().map(|(name, _)| name.clone()).collect();
    names.push("consumer-1".to_owned());
    names.extend(shape.second_consumer.then(|| CONSUMER.to_owned()));
    names.extend(shape.members.iter().map(|(name, _)| name.clone()));
    names
}

impl FaultBuilder<'_> {
    /// Generates a fault of a client or of its connection to a broker.
    pub(super) fn client_fault(&mut self, kind: FaultKind) {
        let draw = self.draw;
        if kind == FaultKind::ProducerDies {
            let (name, _) = draw.of(4, &self.shape.producers);
            self.now(Step::Kill(Role::Node(name.clone())));
            self.later(self.lasts(5), Step::Restart(Role::Node(name.clone())));
            if self.shape.transactional.contains(&name) {
                self.later(self.lasts(5) + Micros(1000), Step::Init(Many(vec![name])));
            }
            return;
        }
        let client = Role::Node(draw.of(4, &all(self.shape)));
        let at = Role::Node(broker(draw.up_to(5, u64::from(self.shape.brokers) - 1) as u32));
        let (one, other) = (Many(vec![at.clone()]), Many(vec![client.clone()]));
        match draw.up_to(6, 4) {
            0 | 1 => self.now(Step::Reset(Between { between: [client, at] })),
            2 | 3 => {
                // Block the network link between the client and the broker in both directions, or block only the
                // broker's responses.
                let one_way = draw.one_in(7, 2);
                self.now(Step::Cut(Cut { from: one.clone(), to: other.clone(), one_way }));
                self.later(self.lasts(8), Step::Heal(Link { from: one, to: other }));
            }
            _ => {
                let latency = Some(Span(millis(draw.of(7, &[50, 400, 1_500]))));
                let slow =
                    SlowLink { from: one, to: other, latency, jitter: None, bandwidth: None, one_way: false };
                self.now(Step::SlowLink(slow.clone()));
                let latency = Some(Span(Micros(1000)));
                self.later(self.lasts(8), Step::SlowLink(SlowLink { latency, ..slow }));
            }
        }
    }
}

/// Returns whether [`heal`] has steps for the clients of this cluster.
pub(super) fn are_healed(shape: &Shape) -> bool {
    shape.has_keys || !shape.members.is_empty() || !shape.transactional.is_empty()
}

/// Returns the steps that restart the producers and heal the links between clients and brokers.
pub fn heal(shape: &Shape) -> Vec<Step> {
    if !are_healed(shape) {
        return Vec::new();
    }
    let brokers = Many(shape.broker_names().into_iter().map(Role::Node).collect::<Vec<_>>());
    let clients = Many(all(shape).into_iter().map(Role::Node).collect::<Vec<_>>());
    let heal = Step::Heal(Link { from: brokers.clone(), to: clients.clone() });
    let producers = shape.producers.iter().map(|(name, _)| Step::Restart(Role::Node(name.clone())));
    [heal, restore_link_speed(brokers, clients)].into_iter().chain(producers).collect()
}
