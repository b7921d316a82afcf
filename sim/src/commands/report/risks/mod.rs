//! Finds the settings that allow a loss or an outage, whether or not the workload uses them. Many of these need a rarer
//! failure than the standard incidents.
//!
//! A scenario file need not describe all of a cluster. So a default that matters only to what the scenario does not
//! have, such as topics that are created later, is a risk only if the file has one of the settings that decide it.

mod clients;
pub mod node;
mod nodes;
#[cfg(test)]
mod tests;
mod topics;
mod words;

use super::risks::node::ConfiguredNode;
use super::subject::Subject;

/// Returns one sentence for each risk.
pub(super) fn of(subject: &Subject) -> Vec<String> {
    let brokers = subject.cluster.names.brokers.iter();
    let brokers: Vec<ConfiguredNode> =
        brokers.map(|broker| ConfiguredNode::of(subject, &broker.name, broker.id)).collect();
    let mut all = subject.stated_risks.clone();
    all.extend(nodes::risks(subject, &brokers));
    all.extend(clients::risks(subject, &brokers));
    all.extend(topics::risks(subject, &brokers));
    all
}
