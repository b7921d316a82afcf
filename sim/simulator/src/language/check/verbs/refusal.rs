//! Checks an admin step that Kafka must refuse. Such a step may name things that do not exist.

use super::Verb;
use super::operators::known_refusal;
use crate::language::check::names::Names;
use crate::language::check::settings::SettingsCheck;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::refusal::Refused;
use crate::language::grammar::words::{Partition, Table};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::collections::SortedMap;
use std::collections::BTreeMap;

/// Checks only the form of a reassignment, because it may name brokers and partitions that do not exist.
fn check_partition_names(targets: &Table<Vec<i32>>, path: &Path) -> Result<(), Found> {
    for name in targets.names() {
        Partition::parse(name).map_err(|what| (path.name(name), Problem::new(what)))?;
    }
    Ok(())
}

impl Verb<Box<Refused>> for Refused {
    fn check(refused: &Box<Refused>, names: &Names, path: &Path) -> Result<(), Found> {
        let step_path = path.parent();
        known_refusal(Some(&refused.error), &step_path)?;
        match &refused.step {
            Step::Reassign(targets) if !targets.is_empty() => check_partition_names(targets, path),
            Step::AddPartitions(_) => Ok(()),
            step => {
                // A missing topic, partition, group or transaction may be the reason for the refusal.
                let mut lenient = names.clone();
                lenient.topics = BTreeMap::new();
                lenient.undeclared_topics = SortedMap::new();
                lenient.allows_later_topics = true;
                // Real clients can use any group id and any transactional id.
                lenient.has_real_clients = true;
                step.check(names, &step_path).or_else(|_| step.check(&lenient, &step_path))
            }
        }
    }

    fn exists(refused: &Box<Refused>, cluster: &Cluster<'_>) -> Result<(), Problem> {
        refused.step.exists(cluster)
    }

    fn settings(refused: &Box<Refused>, check: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        // An invalid topic setting may be the reason for the refusal.
        if matches!(refused.step, Step::Set(_)) && refused.error.text(&check.era).is_some() {
            return Ok(());
        }
        refused.step.settings(check, &path.parent())
    }
}
