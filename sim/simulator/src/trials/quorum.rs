//! Converts randomly generated scenarios from ZooKeeper to KRaft, by replacing ZooKeeper's settings and steps with
//! their KRaft counterparts. The rest of the cluster and the faults stay the same.
//!
//! The ZooKeeper session timeout becomes `broker.session.timeout.ms`. A network fault between a node and ZooKeeper
//! instead affects that node's links to all KRaft controllers ([`crate::language::grammar::step`]). Faults of the
//! controllers themselves are generated separately ([`super::controllers`]).

use super::profile::Profile;
use super::shape::set;
use crate::language::grammar::cluster::{Cluster, ControllerKind};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Setting;
use kafka::config::{self, ConfigKind};
use kafka::era::Era;

/// The topic setting for the segment size. Generated scenarios omit it for Kafka 4.0 and later. Those releases require
/// at least 1 MB (KIP-1030), and the scenarios never write enough to fill such a segment.
const SEGMENT: &str = "segment.bytes";

/// Returns whether this cluster uses KRaft instead of ZooKeeper.
pub(super) fn has_quorum(cluster: &Cluster, era: &Era) -> bool {
    !era.has_zookeeper() || cluster.controller == ControllerKind::KRaft
}

/// Replaces the ZooKeeper-only settings of a generated cluster with their KRaft counterparts, if the cluster uses
/// KRaft.
pub(super) fn adapt_cluster(cluster: &mut Cluster, era: &Era, profile: Profile) {
    if era.has_zookeeper() && profile == Profile::Quorum {
        cluster.controller = ControllerKind::KRaft;
    }
    if !has_quorum(cluster, era) {
        return;
    }
    let is_of_zookeeper = |name: &str| era.has_zookeeper() && config::counterpart(name).is_some();
    let is_known = |name: &str| config::default_of(ConfigKind::Broker, era, name).is_some();
    for (name, Setting(value)) in std::mem::take(&mut cluster.settings.0) {
        if is_known(&name) && !is_of_zookeeper(&name) {
            cluster.settings.0.push((name, Setting(value)));
        } else if let Some(counterpart) = config::counterpart(&name).filter(|name| is_known(name)) {
            cluster.settings.0.push((counterpart.to_owned(), Setting(value)));
        }
    }
    let topics = cluster.topics.0.iter_mut().filter(|_| !era.has_zookeeper());
    topics.for_each(|(_, topic)| topic.settings.0.retain(|(name, _)| name != SEGMENT));
    let session =
        cluster.settings.get("broker.session.timeout.ms").and_then(|Setting(span)| span.parse().ok());
    if let Some(session) = session {
        let session: u64 = session;
        set(&mut cluster.settings, "broker.heartbeat.interval.ms", session / 4);
    }
}

/// Adapts the steps of a generated scenario to a KRaft cluster. A step that expires a broker's ZooKeeper session
/// becomes a `fence` step, and steps that delete znodes are removed. For Kafka releases without ZooKeeper support,
/// `segment.bytes` is also removed from steps that create topics or change settings.
pub(super) fn adapt_steps(steps: &mut Vec<Step>, era: &Era) {
    for step in &mut *steps {
        match step.bare_mut() {
            _ if era.has_zookeeper() => {}
            Step::CreateTopic(create) => create.spec.settings.0.retain(|(name, _)| name != SEGMENT),
            Step::Set(set) => set.settings.0.retain(|(name, _)| name != SEGMENT),
            _ => {}
        }
    }
    steps.retain(|step| match step.bare() {
        Step::DeleteZnode(_) => false,
        Step::Set(set) => !set.settings.0.is_empty(),
        _ => true,
    });
    for step in steps {
        match step.bare_mut() {
            Step::When(when) => adapt_steps(&mut when.steps, era),
            known => {
                if let Step::ExpireSession(whom) = known {
                    *known = Step::Fence(whom.clone());
                }
            }
        }
    }
}
