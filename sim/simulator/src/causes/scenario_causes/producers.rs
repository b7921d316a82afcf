//! The settings and steps with which Kafka may duplicate or reorder records, or split a transaction.

use super::adjustment::Adjustment;
use super::defaults::ChangedDefault;
use super::suspect::Suspect;
use crate::base::layout::enumerated;
use crate::causes::failing_run::FailingRun;
use crate::causes::prevention::all_steps;
use crate::causes::scope::Scope;
use crate::language::check::names::Client;
use crate::language::grammar::step::Step;
use crate::language::grammar::step_words::in_words;
use kafka::collections::{Collect, SortedSet};
use kafka::config::{ConfigKind, ProducerConfig};

const IDEMPOTENCE: &str = "enable.idempotence";
const IN_FLIGHT: &str = "max.in.flight.requests.per.connection";

pub(super) fn suspects(run: &FailingRun<'_>, property: &str) -> Vec<Suspect> {
    match property {
        "exactly-once-append" => {
            let consequence = "the leader cannot recognize the retry of a batch, and appends it again";
            Vec::from_iter(by_missing_idempotence(run, property, consequence))
        }
        "producer-order" => {
            let consequence = format!(
                "if {IN_FLIGHT} is above 1, the leader accepts a later batch before the retry of an earlier one"
            );
            Vec::from_iter(by_missing_idempotence(run, property, &consequence))
        }
        _ if Scope::of(property) == Scope::Transactions => by_forced_aborts(run),
        _ => Vec::new(),
    }
}

/// Suspects the producers without idempotence that have written to a partition in which `property` is violated,
/// or would be if it were checked.
fn by_missing_idempotence(run: &FailingRun<'_>, property: &str, consequence: &str) -> Option<Suspect> {
    let world = &run.result().world;
    let violations = run.result().violations.iter().filter(|violation| violation.property == property);
    let accounts = world.checks.accounts();
    let damaged = accounts.first_duplicate().into_iter().chain(accounts.first_reordered());
    let mut partitions: SortedSet<_> = violations.map(|violation| violation.partition).collect_set();
    if partitions.is_empty() {
        partitions = damaged.map(|(partition, _)| partition).collect_set();
    }
    let sends = world.checks.ledger.sends().filter(|send| partitions.contains(&send.partition));
    let writers: SortedSet<_> = sends.map(|send| send.producer).collect_set();
    let mut producers: Vec<&Client> = Vec::new();
    for slot in writers.into_iter().map(|node| world.nodes.slot(node)) {
        let Some(client) = run.ready.names.clients.iter().find(|client| *client.name == *slot.name) else {
            continue;
        };
        let settings = client.spec.settings.0.iter().map(|(name, value)| (name.clone(), value.0.clone()));
        if ProducerConfig::new(&slot.era, &Vec::from_iter(settings)).is_ok_and(|config| !config.idempotence) {
            producers.push(client);
        }
    }
    if producers.is_empty() {
        return None;
    }
    let on_producers = |settings: &[(&str, &str)]| -> Vec<Adjustment> {
        let of_one = |client: &&Client| {
            Vec::from_iter(settings.iter().map(|(name, value)| Adjustment::set(&client.name, name, value)))
        };
        producers.iter().flat_map(of_one).collect()
    };
    let enabled = (IDEMPOTENCE, "true");
    let mut changes = vec![
        on_producers(&[enabled]),
        // Idempotence requires these values.
        on_producers(&[enabled, ("acks", "all")]),
        on_producers(&[enabled, ("acks", "all"), (IN_FLIGHT, "1")]),
    ];
    if property == "producer-order" {
        changes.push(on_producers(&[(IN_FLIGHT, "1")]));
    }
    let names = enumerated(&Vec::from_iter(producers.iter().map(|client| &client.name)));
    let is_default = producers.iter().any(|client| client.spec.settings.get(IDEMPOTENCE).is_none());
    let changed_default = ChangedDefault::after(run.case.release, ConfigKind::Producer, IDEMPOTENCE);
    Some(Suspect {
        explanation: format!("Idempotence ({IDEMPOTENCE}) is off for {names}: {consequence}."),
        changed_default: changed_default.filter(|_| is_default),
        changes,
    })
}

fn by_forced_aborts(run: &FailingRun<'_>) -> Vec<Suspect> {
    let mut aborts = all_steps(&run.case.plan.steps);
    aborts.retain(|step| matches!(step, Step::AbortTransaction(_)));
    aborts.dedup();
    let suspect = |step: Step| {
        let explanation = format!(
            "The operator's {step}: the tool writes an abort marker to one partition, and informs neither the \
             transaction coordinator nor the producer.",
            step = in_words(&step)
        );
        Suspect::new(explanation, vec![vec![Adjustment::WithoutStep(step)]])
    };
    aborts.into_iter().map(suspect).collect()
}
