//! The members of a generated group that use the consumer protocol (KIP-848): all, some or none of them.

use super::draw::Random;
use super::shape::{Shape, millis, set, set_if_known};
use crate::language::check::given::{CLASSIC_ONLY, Given};
use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::step::Application;
use crate::language::grammar::words::Span;
use kafka::config::ConfigKind;
use kafka::era::Era;

/// Lets members of the group use the consumer protocol, from Kafka 4.0 on. `session` is their session timeout in
/// milliseconds.
pub(super) fn mix_in(random: &Random, era: &Era, session: u64, cluster: &mut Cluster, shape: &mut Shape) {
    let in_ten = random.weighed(&[(0, 2), (10, 2), (5, 1)]);
    if !era.rules.group_coordinator.is_new() {
        return;
    }
    let assignor = random.weighed(&[(None, 3), (Some("range"), 1)]);
    for (name, _) in &shape.members {
        let Some((_, spec)) =
            cluster.clients.0.iter_mut().find(|(client, _)| client == name).filter(|_| random.in_ten(in_ten))
        else {
            continue;
        };
        spec.settings.0.retain(|(setting, _)| !CLASSIC_ONLY.contains(&setting.as_str()));
        set(&mut spec.settings, "group.protocol", "consumer");
        assignor.into_iter().for_each(|assignor| set(&mut spec.settings, "group.remote.assignor", assignor));
        let revocation_takes = random.one_in(2).then(|| Span(millis(random.of(&[50, 1_500, 4_000]))));
        let matches_at_broker = random.one_in(2).then_some(true);
        if revocation_takes.is_some() || matches_at_broker.is_some() {
            let application = Application { revocation_takes, matches_at_broker, ..Application::of(name) };
            cluster.application.0.push(application);
        }
        shape.with_consumer_protocol.push(name.clone());
    }
    if shape.with_consumer_protocol.is_empty() {
        return;
    }
    let interval = random.of(&[500, session / 3]);
    for (name, value) in [
        ("group.consumer.min.session.timeout.ms", session),
        ("group.consumer.session.timeout.ms", session),
        ("group.consumer.min.heartbeat.interval.ms", interval),
        ("group.consumer.heartbeat.interval.ms", interval),
        ("group.consumer.assignment.interval.ms", random.of(&[0, 1_000])),
    ] {
        set_if_known(&mut cluster.settings, ConfigKind::Broker, era, name, value);
    }
}

/// Gives all generated members the protocol that the user's settings require, if they require one.
pub(super) fn yield_to_given(given: &[Given], cluster: &mut Cluster, shape: &mut Shape) {
    let value_of =
        |setting: &str| given.iter().rfind(|(name, _)| name.ends_with(setting)).map(|(_, value)| value);
    let is_given = |setting: &&str| given.iter().any(|(name, _)| name == setting);
    let wants_consumer = match value_of("group.protocol") {
        Some(protocol) => protocol.eq_ignore_ascii_case("consumer"),
        None if CLASSIC_ONLY.iter().any(is_given) => false,
        None => return,
    };
    let removed: &[&str] =
        if wants_consumer { &CLASSIC_ONLY } else { &["group.protocol", "group.remote.assignor"] };
    for (_, spec) in &mut cluster.clients.0 {
        spec.settings.0.retain(|(setting, _)| !removed.contains(&setting.as_str()));
    }
    shape.with_consumer_protocol =
        shape.members.iter().filter(|_| wants_consumer).map(|(name, _)| name.clone()).collect();
    if !wants_consumer {
        cluster.application.0.retain(|it| it.revocation_takes.is_none() && it.matches_at_broker.is_none());
    }
}
