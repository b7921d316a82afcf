//! A broker or a controller as the risks see it.

use crate::commands::report::subject::Subject;
use kafka::config::BrokerConfig;
use kafka::era::Era;
use kafka::ids::BrokerId;
use simulator::language::check::broker_settings::of_broker;
use simulator::language::check::eras::of_node;

/// A broker or a KRaft controller, with its configuration.
pub(super) struct ConfiguredNode {
    pub name: String,
    pub era: Era,
    pub config: BrokerConfig,
    /// The settings that the file gives it.
    pub given: Vec<(String, String)>,
}

impl ConfiguredNode {
    pub fn of(subject: &Subject, name: &str, id: i32) -> ConfiguredNode {
        let scenario = subject.cluster.scenario();
        let era = of_node(scenario, &subject.era, name);
        let given = of_broker(scenario, &era, name);
        let config = BrokerConfig::new(&era, BrokerId(id), &given).expect("the settings have been validated");
        ConfiguredNode { name: name.to_owned(), era, config, given }
    }

    pub fn is_given(&self, setting: &str) -> bool {
        self.given.iter().any(|(name, _)| name == setting)
    }
}
