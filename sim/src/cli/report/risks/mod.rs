//! Finds the settings that allow a loss or an outage, whether or not the workload uses them. Many of these need a rarer
//! failure than the standard incidents.
//!
//! A scenario file need not describe all of a cluster. So a default that matters only to what the scenario does not
//! have, such as topics that are created later, is a risk only if the file has one of the settings that decide it.

mod clients;
mod nodes;
#[cfg(test)]
mod tests;
mod topics;

use super::subject::Subject;
use kafka::config::BrokerConfig;
use kafka::era::Era;
use kafka::ids::BrokerId;
use simulator::scenarios::eras::of_node;
use simulator::scenarios::settings::of_broker;

/// A broker or a KRaft controller, with its configuration.
struct Server {
    name: String,
    era: Era,
    config: BrokerConfig,
    /// The settings that the file gives it.
    given: Vec<(String, String)>,
}

impl Server {
    fn of(subject: &Subject, name: &str, id: i32) -> Server {
        let scenario = subject.cluster.scenario();
        let era = of_node(scenario, &subject.era, name);
        let given = of_broker(scenario, &era, name);
        let config = BrokerConfig::new(&era, BrokerId(id), &given).expect("the settings have been validated");
        Server { name: name.to_owned(), era, config, given }
    }

    fn is_given(&self, setting: &str) -> bool {
        self.given.iter().any(|(name, _)| name == setting)
    }
}

/// Returns one sentence for each risk.
pub(super) fn of(subject: &Subject) -> Vec<String> {
    let brokers = subject.cluster.names.brokers.iter();
    let brokers: Vec<Server> = brokers.map(|broker| Server::of(subject, &broker.name, broker.id)).collect();
    let mut all = subject.stated_risks.clone();
    all.extend(nodes::risks(subject, &brokers));
    all.extend(clients::risks(subject, &brokers));
    all.extend(topics::risks(subject, &brokers));
    all
}

/// Returns the sentence for a risk, followed by what has it. Returns `None` if nothing has it.
fn sentence(risk: &str, affected: &[String]) -> Option<String> {
    (!affected.is_empty()).then(|| format!("{risk} ({})", affected.join("; ")))
}

/// Returns the first few of these names, and the number of the others.
fn first_few(names: &[&str]) -> Vec<String> {
    const MOST: usize = 3;
    let more = (names.len() > MOST).then(|| format!("{} more", names.len() - MOST));
    names.iter().take(MOST).map(|name| (*name).to_owned()).chain(more).collect()
}
