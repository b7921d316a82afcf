//! Decides whether a destination such as `events-2024` is a partition or a topic, which its text alone does not say.
//!
//! It is the partition if the scenario has that partition, and otherwise the topic. `topic events-2024` is always the
//! topic.

use super::names::Names;
use super::valid::ValidScenario;
use crate::language::grammar::step::{Step, bare_steps};
use crate::language::grammar::words::{Destination, Partition};
use kafka::collections::Collect;
use kafka::ids::TopicPartition;
use std::collections::BTreeSet;

fn destinations(step: &mut Step) -> &mut [Destination] {
    match step.bare_mut() {
        Step::Produce(produce) => std::slice::from_mut(&mut produce.to),
        Step::Transform(transform) => std::slice::from_mut(&mut transform.to),
        Step::Workload(workload) => &mut workload.to.0,
        _ => &mut [],
    }
}

/// Makes each destination in `steps` refer to the partition or the topic that the scenario has under that name.
pub(super) fn resolve(steps: &mut [Step], names: &Names) {
    let exists = |of: &TopicPartition| {
        names.partition_count(of.topic.name()).is_some_and(|count| of.partition < count)
    };
    for step in steps {
        for Destination(to) in destinations(step).iter_mut().filter(|to| !(to.0.is_known() && exists(&to.0)))
        {
            let text = to.to_string();
            if names.partition_count(&text).is_some() {
                *to = TopicPartition::any_of(&text);
            } else if let Ok(Partition(padded)) = Partition::parse(&text)
                && padded.to_string() != text
                && exists(&padded)
            {
                // The parser takes a number with leading zeros, as in `logs-2024-01`, for a part of a topic's name.
                *to = padded;
            }
        }
        if let Step::When(when) = step.bare_mut() {
            resolve(&mut when.steps, names);
        }
    }
}

impl ValidScenario {
    /// Returns a note for each destination that is both a partition and the name of a topic.
    pub(super) fn ambiguous_destinations(&self) -> BTreeSet<String> {
        let steps = bare_steps(&self.scenario().steps);
        let all = steps.into_iter().flat_map(|step| destinations(&mut step.clone()).to_vec());
        all.filter(|Destination(to)| to.is_known() && self.names.topics.contains_key(&to.to_string()))
            .map(|Destination(to)| {
                format!(
                    "records for `{to}` go to partition {number} of the topic {topic}. To send them to the topic \
                     {to}, write `topic {to}`",
                    number = to.partition,
                    topic = to.topic
                )
            })
            .collect_btree_set()
    }
}
