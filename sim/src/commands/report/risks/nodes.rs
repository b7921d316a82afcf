//! The risks in the number of brokers and controllers, and in broker settings that concern no particular topic.

use super::node::ConfiguredNode;
use super::words::{first_few, sentence};
use crate::commands::report::subject::Subject;

pub(super) fn risks(subject: &Subject, brokers: &[ConfiguredNode]) -> Vec<String> {
    let mut all = Vec::new();
    if brokers.len() == 1 {
        all.push("The cluster has one broker, so every restart is an outage".to_owned());
    }
    all.extend(of_quorum(subject));
    let brokers_with = |is_risky: fn(&ConfiguredNode) -> bool| {
        first_few(&Vec::from_iter(brokers.iter().filter(|it| is_risky(it)).map(|it| it.name.as_str())))
    };
    if brokers.len() > 1 {
        all.extend(sentence(
            "With controlled.shutdown.enable=false, a broker stops before its partitions have other leaders, so every \
             restart interrupts them",
            &brokers_with(|broker| !broker.config.controlled_shutdown),
        ));
    }
    all.extend(sentence(
        "With log.cleaner.enable=false, __consumer_offsets and other compacted topics grow until the disk is full",
        &brokers_with(|broker| !broker.config.cleaner.enabled),
    ));
    all
}

/// Returns the risks that the KRaft quorum loses its majority with one node, with one rack, or in an even split.
fn of_quorum(subject: &Subject) -> Vec<String> {
    const CONSEQUENCE: &str = "Without a majority, no broker is fenced and no partition gets a new leader";
    let count = subject.voters.len();
    let mut all = Vec::new();
    if count == 1 {
        all.push("The KRaft quorum has one voter, so it has no majority while that node is down".to_owned());
    } else if count == 2 {
        all.push("The KRaft quorum has two voters, so it has no majority while either is down".to_owned());
    } else if count > 2 {
        let in_a_rack = most_voters_in_a_rack(subject);
        if in_a_rack * 2 >= count {
            let one_rack = match subject.separate_controllers() {
                [] => "One rack",
                _ => "If the controllers are in the brokers' racks, one rack",
            };
            all.push(format!(
                "{one_rack} has {in_a_rack} of the {count} voters of the KRaft quorum, which loses its majority with \
                 that rack"
            ));
        }
        if count.is_multiple_of(2) {
            all.push(format!(
                "The KRaft quorum has an even number of voters, {count}, so it has no majority while {} controllers \
                 are down. It tolerates no more failures than {} voters do",
                count / 2,
                count - 1
            ));
        }
    }
    all.into_iter().map(|risk| format!("{risk}. {CONSEQUENCE}")).collect()
}

/// Returns the most voters that one rack has. Separate controllers are taken to be spread over the brokers' racks.
fn most_voters_in_a_rack(subject: &Subject) -> usize {
    let racks = subject.racks();
    let in_rack = |rack| match subject.separate_controllers() {
        [] => subject.voters.iter().filter(|voter| subject.rack_of(voter) == Some(rack)).count(),
        _ => subject.voters.len().div_ceil(racks.len()),
    };
    racks.iter().copied().map(in_rack).max().unwrap_or(0)
}
