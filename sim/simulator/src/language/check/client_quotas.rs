//! Reports the settings of client quotas that have no effect in a scenario.

use super::names::ClientKind;
use super::notes::UnusedSetting;
use super::valid::ValidScenario;
use crate::language::grammar::step::{Step, bare_steps};
use kafka::broker::ClientQuota;

impl ValidScenario {
    /// Returns each setting that only client quotas use, if the scenario has no client quota.
    pub(super) fn unused_quota_settings(&self) -> Vec<UnusedSetting> {
        let cluster = &self.scenario().cluster;
        let of_brokers = |name: &&str| {
            cluster.settings.get(name).is_some()
                || cluster.brokers.0.0.iter().any(|(_, own)| own.get(name).is_some())
        };
        let mut given: Vec<&str> =
            ["quota.window.num", "quota.window.size.seconds"].into_iter().filter(of_brokers).collect();
        let mut producers = self.names.clients.iter().filter(|client| client.kind == ClientKind::Producer);
        given.extend(
            producers.any(|client| client.spec.settings.get("client.id").is_some()).then_some("client.id"),
        );
        if given.is_empty()
            || ["quota.producer.default", "quota.consumer.default"].iter().any(of_brokers)
            || self.sets_quota()
        {
            return Vec::new();
        }
        given.iter().map(|name| UnusedSetting::new(name, "the scenario sets no client quota")).collect()
    }

    /// Returns whether any step of the scenario sets a client quota.
    fn sets_quota(&self) -> bool {
        let sets_any = |step: &Step| matches!(step, Step::SetQuota(set) if ClientQuota::ALL.iter().any(|quota| set.sets(*quota)));
        bare_steps(&self.scenario().steps).into_iter().any(sets_any)
    }
}
