//! Sorts the entries of a scenario's JSON objects, so that a run does not depend on the order of keys, which editors
//! and tools may change.
//!
//! - Brokers are sorted by id, unless the file gives them as a JSON array
//!   ([`crate::language::grammar::cluster::Brokers`]).
//! - Topics are sorted by name, with `__consumer_offsets` last. They are created in this order.
//! - Clients are sorted by kind and number: `producer-1`, `producer-2`, `consumer-1`, `consumer-10`. They start in this
//!   order.
//! - Expected results (`verdicts`) are sorted by Kafka release, except that the file's default release
//!   ([`default_release`]) comes first. Trial prints the run of that release, and checks the file's expected events
//!   (`expect_notes`) in that run.
//! - Reassigned partitions are sorted by topic and number.
//! - In a variation of the scenario (`what_if`), general settings come first, so that the settings for one node or
//!   topic override them.
//!
//! All other objects are only used for lookups, so their order does not matter.

use crate::language::check::names::ClientKind;
use crate::language::grammar::cluster::{ClientSpec, OF_APPLICATIONS, TopicSpec};
use crate::language::grammar::file::{Scenario, default_release};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Setting, Table};
use kafka::collections::SharedSort;
use kafka::config::{ConfigKind, Definition};
use kafka::era::Release;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::TopicPartition;

/// Sorts the entries of the scenario's JSON objects, so that the file's key order cannot affect a run.
pub fn normalize(scenario: &mut Scenario) {
    topics(&mut scenario.cluster.topics);
    clients(&mut scenario.cluster.clients);
    let story_release = default_release(scenario).map(str::to_owned);
    scenario
        .verdicts
        .0
        .sort_by_cached_key(|(name, _)| (Some(name) != story_release.as_ref(), Release::parse(name)));
    steps(&mut scenario.steps);
    for change in &mut scenario.what_if {
        settings(&mut change.set);
    }
}

/// Moves the scenario's default Kafka release ([`default_release`]) to the start of `verdicts`. In memory, the first
/// key of `verdicts` is the default release, whatever the order of the keys in the file was.
pub fn move_default_release_first(scenario: &mut Scenario) {
    let Some(default) = default_release(scenario).map(Release::parse) else { return };
    scenario.verdicts.0.sort_by_cached_key(|(name, _)| Release::parse(name) != default);
}

pub fn topics(topics: &mut Table<TopicSpec>) {
    topics.0.shared_sort_by(|(one, _), (other, _)| {
        (one == OFFSETS_TOPIC, one).cmp(&(other == OFFSETS_TOPIC, other))
    });
}

pub fn clients(clients: &mut Table<ClientSpec>) {
    clients.0.sort_by_cached_key(|(name, spec)| {
        let number = name.rsplit('-').next().and_then(|number| number.parse::<u32>().ok());
        (ClientKind::of_client(name, spec) != Some(ClientKind::Producer), number, name.clone())
    });
}

pub fn steps(steps: &mut [Step]) {
    for step in steps {
        match step {
            Step::Reassign(targets) => {
                targets.0.sort_by_cached_key(|(name, _)| (TopicPartition::parse(name), name.clone()));
            }
            Step::When(when) => self::steps(&mut when.steps),
            _ => {}
        }
    }
}

fn settings(settings: &mut Table<Setting>) {
    settings.0.sort_by_cached_key(|(name, _)| {
        let is_setting = ConfigKind::ALL.iter().any(|kind| Definition::find(*kind, name).is_some());
        (!is_setting && !OF_APPLICATIONS.contains(&name.as_str()), name.clone())
    });
}
