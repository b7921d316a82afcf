//! Finds the settings of replication throttles that cannot have an effect.
//!
//! A throttle works only on a broker that has both a dynamic rate and a replica that its topic lists as throttled. The
//! check considers every value that the scenario sets at any time, and ignores the order of the steps.

use super::broker_settings::all_of_broker;
use super::eras::of_node;
use super::notes::UnusedSetting;
use super::valid::ValidScenario;
use crate::language::grammar::step::{Step, bare_steps};
use crate::language::grammar::words::{Role, Setting};
use kafka::config::{ThrottleSide, ThrottledReplicas};
use kafka::era::Era;
use kafka::ids::BrokerId;

const WINDOW_SETTINGS: [&str; 2] = ["replication.quota.window.num", "replication.quota.window.size.seconds"];

impl ValidScenario {
    /// Returns each throttle setting that has no effect.
    pub(super) fn unused_throttles(&self) -> Vec<UnusedSetting> {
        let steps = bare_steps(&self.scenario().steps);
        let uses_tool = steps.iter().any(|step| matches!(step, Step::Throttle(_)));
        let (mut unused, mut has_rate) = (Vec::new(), uses_tool);
        for side in ThrottleSide::ALL {
            let (rate, replicas) = (side.rate_setting(), side.replicas_setting());
            if self.is_static_setting(rate) {
                let reason = "Kafka ignores it in a broker's static settings; set it with `set_broker`";
                unused.push(UnusedSetting::new(rate, reason));
            }
            let rated = brokers_with_rate(&steps, rate);
            has_rate |= !rated.is_empty();
            let lists = self.replica_lists(&steps, replicas);
            let is_listed = |role: &Option<&Role>| {
                // A reference such as `leader of orders-0` can mean any broker, and so can the cluster-wide default.
                let name = role.map(Role::to_string);
                let named = self.names.brokers.iter().find(|broker| Some(&broker.name) == name.as_ref());
                lists.iter().any(|list| named.is_none_or(|broker| list.includes_broker(BrokerId(broker.id))))
            };
            if uses_tool || rated.iter().any(is_listed) {
                continue;
            }
            if !rated.is_empty() {
                let reason = format!("no topic's {replicas} lists a broker that has this rate");
                unused.push(UnusedSetting::new(rate, reason));
            } else if !lists.is_empty() {
                unused.push(UnusedSetting::new(replicas, format!("no `set_broker` step sets {rate}")));
            }
        }
        let windows = WINDOW_SETTINGS.into_iter().filter(|name| !has_rate && self.is_static_setting(name));
        unused.extend(
            windows.map(|name| UnusedSetting::new(name, "the scenario sets no replication throttle")),
        );
        unused
    }

    /// Returns a note for each rate that a step sets for all brokers, if one of these releases ignores such a rate.
    pub(super) fn ignored_default_rates(&self, eras: &[Era]) -> Vec<String> {
        let Some(era) = eras.iter().find(|era| self.ignores_default_rate(era)) else { return Vec::new() };
        let steps = bare_steps(&self.scenario().steps);
        let rates = ThrottleSide::ALL.into_iter().map(|side| side.rate_setting());
        let note = |rate: &str| {
            format!(
                "{rate} for all brokers has no effect in Kafka {era}: before 3.9, only a rate for one `broker` is applied"
            )
        };
        rates.filter(|rate| brokers_with_rate(&steps, rate).contains(&None)).map(note).collect()
    }

    /// Returns whether any broker has this setting at start-up.
    fn is_static_setting(&self, name: &str) -> bool {
        let mut given =
            self.names.brokers.iter().flat_map(|broker| all_of_broker(self.scenario(), &broker.name));
        given.any(|(given, _)| given == name)
    }

    /// Returns whether all brokers ignore a cluster-wide throttle rate in the given Kafka release (`era`).
    fn ignores_default_rate(&self, era: &Era) -> bool {
        let mut eras = self.names.brokers.iter().map(|broker| of_node(self.scenario(), era, &broker.name));
        eras.all(|era| !era.rules.default_throttle.applies())
    }

    /// Returns each non-empty value that any topic gets for `name`, a setting that lists throttled replicas.
    fn replica_lists(&self, steps: &[&Step], name: &str) -> Vec<ThrottledReplicas> {
        let initial = self.scenario().cluster.topics.0.iter().filter_map(|(_, spec)| spec.settings.get(name));
        let later = steps.iter().filter_map(|step| match step {
            Step::CreateTopic(create) => create.spec.settings.get(name),
            Step::Set(set) => set.settings.get(name)?.as_ref(),
            _ => None,
        });
        let lists = initial.chain(later).filter_map(|Setting(value)| ThrottledReplicas::parse(value));
        lists.filter(|list| *list != ThrottledReplicas::None).collect()
    }
}

/// Returns the broker of each `set_broker` step that sets the rate `name`. `None` stands for all brokers.
fn brokers_with_rate<'a>(steps: &[&'a Step], name: &str) -> Vec<Option<&'a Role>> {
    let broker = |step: &&'a Step| match *step {
        Step::SetBroker(set) if matches!(set.settings.get(name), Some(Some(_))) => Some(set.broker.as_ref()),
        _ => None,
    };
    steps.iter().filter_map(broker).collect()
}
