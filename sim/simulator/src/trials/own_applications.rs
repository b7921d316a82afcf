//! Runs the applications and the traffic of the user's `--cluster` file in a generated scenario.
//!
//! They start five seconds before the first fault, so that groups have formed, and workloads last until the faults end.
//! The generated workload is used only if the file has no traffic. Instances of a `transform` are paused or killed in
//! addition to the faults of the profile.

use super::base_cluster::{BaseCluster, Own};
use super::draw::Random;
use super::shape::{Shape, millis};
use super::transforms::stop_instance;
use super::workload::Planned;
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::{RecordValue, Step};
use crate::language::grammar::words::Span;
use crate::runner::own_applications::{OwnApplications, values};
use kafka::collections::{Collect, SortedSet};
use kafka::time::Micros;

/// How long the applications run before the first fault.
const WARM_UP: Micros = Micros(5_000_000);

impl BaseCluster {
    /// Returns the applications of the user's file, and the base cluster that has all their clients and topics.
    pub(super) fn with_applications(&self) -> Option<(BaseCluster, OwnApplications)> {
        let own = self.cluster.as_ref()?;
        let applications = own.applications.clone().filter(|applications| !applications.steps.is_empty())?;
        let mut cluster = applications.cluster.clone();
        for (name, spec) in &mut cluster.topics.0 {
            *spec = own.cluster.topics.get(name).unwrap_or(spec).clone();
        }
        // Generated steps need a producer that neither belongs to a `transform` nor uses transactions.
        if applications.free_producer().is_none() {
            let name =
                (1..).map(|it| format!("producer-{it}")).find(|name| cluster.clients.get(name).is_none())?;
            cluster.clients.0.push((name, ClientSpec::default()));
        }
        let own = Own { file: own.file.clone(), cluster, applications: None };
        Some((BaseCluster { cluster: Some(own), set: self.set.clone() }, applications))
    }
}

/// Makes generated steps leave the producers of a `transform` alone, and apply the faults of groups to the consumers
/// that subscribe in a step.
pub(super) fn adapt_shape(own: &OwnApplications, shape: &mut Shape) {
    let is_outside = |name: &String| own.transform_instances().all(|(_, producer)| producer != name);
    shape.producers.retain(|(name, _)| is_outside(name));
    shape.transactional.retain(is_outside);
    shape.members.retain(|(name, _)| own.transform_instances().all(|(consumer, _)| consumer != name));
    for step in &own.steps {
        let Step::Subscribe(subscribe) = step else { continue };
        for (name, topics) in subscribe.by.0.iter().filter_map(|name| Some((name, subscribe.to.as_ref()?))) {
            shape.members.retain(|(known, _)| known != name);
            shape.members.push((name.clone(), topics.clone()));
        }
    }
}

/// Pauses or kills each instance of a `transform` in one scenario of two, for less or more than a session timeout.
pub(super) fn faults(own: &OwnApplications, random: &Random, window: Micros) -> Vec<Planned> {
    let mut planned = Vec::new();
    for (consumer, producer) in own.transform_instances() {
        let stops = Micros(random.up_to(window.0));
        let returns = stops + millis(random.of(&[500, 12_000, 50_000]));
        if random.one_in(2) {
            planned.extend(stop_instance(random, [consumer, producer]).between(stops, returns));
        }
    }
    planned
}

/// Puts the steps that start the applications in front of the generated `steps`, and returns how many there are.
pub(super) fn start(mut own: OwnApplications, window: Micros, steps: &mut Vec<Step>) -> usize {
    own.extend_workloads(WARM_UP + window);
    // A value identifies its record, so a generated step must not produce a value of the user's file.
    let taken: SortedSet<&String> = own.steps.iter().flat_map(values).collect_set();
    if steps.iter().flat_map(values).any(|value| taken.contains(value)) {
        rename_values(steps, &taken);
    }
    own.steps.push(Step::RunFor(Span(WARM_UP)));
    let count = own.steps.len();
    steps.splice(0..0, own.steps);
    count
}

/// Appends `~` to each of the `taken` values in generated steps and in their conditions.
fn rename_values(steps: &mut [Step], taken: &SortedSet<&String>) {
    let rename = |value: &mut String| {
        if taken.contains(&*value) {
            value.push('~');
        }
    };
    for step in steps {
        match step.bare_mut() {
            Step::Produce(produce) => {
                if let Some(RecordValue::Text(value)) = &mut produce.value {
                    rename(value);
                }
                produce.values.iter_mut().flatten().for_each(rename);
            }
            Step::When(when) => {
                // A burst that waits for its own write has the only generated condition that names a record.
                if let Condition::Acked(values) = &mut when.condition {
                    values.0.iter_mut().for_each(rename);
                }
                rename_values(&mut when.steps, taken);
            }
            _ => {}
        }
    }
}
