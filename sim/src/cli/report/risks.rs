//! Finds the settings that allow a loss or an outage. Many of these need a rarer failure than the standard incidents.

use super::subject::{PlacedTopic, Subject};
use crate::tools::upgrade::{Features, producers_with_weak_acks};
use kafka::coordinator::is_internal;
use simulator::observers::outages::replication_setting;
use simulator::scenarios::groups::CommitsWord;
use simulator::scenarios::step::Step;

/// Returns one sentence for each risk.
pub(super) fn of(subject: &Subject) -> Vec<String> {
    let ready = &subject.cluster;
    // The topics that have a partition for which `is_risky` holds. It takes the replicas and `min.insync.replicas`.
    let topics = |is_risky: &dyn Fn(&[i32], usize) -> bool| {
        let has_risk =
            |topic: &PlacedTopic| topic.assignment.iter().any(|replicas| is_risky(replicas, topic.minimum));
        let risky = subject.topics.iter().filter(|(_, topic)| has_risk(topic));
        risky.map(|(name, _)| name.as_str()).collect::<Vec<_>>()
    };
    // The fewest replicas that remain when one rack fails.
    let outside_a_rack = |replicas: &[i32]| {
        let outside = |rack| {
            replicas.iter().filter(|id| subject.rack_of(&format!("broker-{id}")) != Some(rack)).count()
        };
        subject.racks().into_iter().map(outside).min().unwrap_or(replicas.len())
    };
    let mut alone = topics(&|replicas, minimum| replicas.len() > 1 && minimum == 1);
    alone.retain(|name| !is_internal(name));
    let risks = [
        (
            "With min.insync.replicas above the replication factor, every write with acks=all fails",
            topics(&|replicas, minimum| minimum > replicas.len()),
        ),
        (
            "Without acks=all, a leader that fails can lose acknowledged records",
            producers_with_weak_acks(ready),
        ),
        (
            "A consumer that commits an offset before it has processed the record skips records if it crashes",
            early_committers(subject),
        ),
        (
            "A partition with one replica is offline while its broker is down, and can lose records",
            topics(&|replicas, _| replicas.len() == 1),
        ),
        (
            "With min.insync.replicas=1, a leader that is alone in the ISR acknowledges records that only it has",
            alone,
        ),
        (
            "With min.insync.replicas at the replication factor, writes stop whenever one replica is down",
            topics(&|replicas, minimum| minimum > 1 && minimum == replicas.len()),
        ),
        (
            "All replicas of a partition are in one rack, whose power failure can lose acknowledged records",
            topics(&|replicas, _| replicas.len() > 1 && outside_a_rack(replicas) == 0),
        ),
        (
            "The loss of one rack leaves fewer replicas than min.insync.replicas, which stops writes",
            topics(&|replicas, minimum| minimum < replicas.len() && outside_a_rack(replicas) < minimum),
        ),
    ];
    let risks = risks
        .into_iter()
        .filter(|(_, names)| !names.is_empty())
        .map(|(risk, names)| format!("{risk} ({})", listed(&names)));
    let unclean = "An unclean leader election, which is enabled, can lose acknowledged records";
    let unclean = Features::of(ready).unclean_election.then(|| unclean.to_owned());
    let one_broker = (ready.names.brokers.len() == 1)
        .then(|| "The cluster has one broker, so every restart is an outage".to_owned());
    one_broker.into_iter().chain(of_quorum(subject)).chain(risks).chain(unclean).collect()
}

/// Returns the consumers that commit before their work, or whose threads may still be working at an automatic commit.
fn early_committers(subject: &Subject) -> Vec<&str> {
    let mut early = Vec::new();
    for client in &subject.cluster.names.clients {
        let spec = &client.spec;
        let mut commits = spec.commits;
        for step in &subject.own.steps {
            if let Step::Process(process) = step
                && process.by.0.contains(&client.name)
            {
                commits = process.commits.or(commits);
            }
        }
        let auto_commit = spec.settings.get("enable.auto.commit");
        let commits_automatically = auto_commit.is_none_or(|setting| setting.0.eq_ignore_ascii_case("true"));
        let has_threads = spec.threads.is_some_and(|threads| threads > 0);
        if commits == Some(CommitsWord::BeforeWork) || commits_automatically && has_threads {
            early.push(client.name.as_str());
        }
    }
    early
}

/// Lists the first names of topics or clients. An internal topic is listed with the setting for its replicas.
fn listed(names: &[&str]) -> String {
    const MOST: usize = 3;
    let name =
        |name: &&str| replication_setting(name).map_or((*name).to_owned(), |it| format!("{name}: see {it}"));
    let more = (names.len() > MOST).then(|| format!("{} more", names.len() - MOST));
    names.iter().take(MOST).map(name).chain(more).collect::<Vec<_>>().join("; ")
}

/// Returns the risk that the KRaft quorum loses its majority with one node or one rack.
fn of_quorum(subject: &Subject) -> Option<String> {
    const CONSEQUENCE: &str = "Without a majority, no broker is fenced and no partition gets a new leader";
    let (voters, separate, racks) = (&subject.voters, subject.separate_controllers(), subject.racks());
    let in_rack = |rack| match separate {
        [] => voters.iter().filter(|voter| subject.rack_of(voter) == Some(rack)).count(),
        _ => voters.len().div_ceil(racks.len()),
    };
    let most_in_a_rack = racks.iter().copied().map(in_rack).max().unwrap_or(0);
    let risk = match voters.len() {
        0 => return None,
        1 => "The KRaft quorum has one voter, so it has no majority while that node is down".to_owned(),
        2 => "The KRaft quorum has two voters, so it has no majority while either is down".to_owned(),
        count if most_in_a_rack * 2 >= count => {
            format!(
                "One rack has {most_in_a_rack} of the {count} voters of the KRaft quorum, which \
                 loses its majority with that rack"
            )
        }
        _ => return None,
    };
    Some(format!("{risk}. {CONSEQUENCE}"))
}
