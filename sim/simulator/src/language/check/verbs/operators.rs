//! Checks the steps that manage topics, partitions, replicas and znodes with Kafka's admin tools.

use super::Verb;
use crate::language::check::broker_settings::pairs;
use crate::language::check::mentions::{partition_at, partitions, sentence, topic};
use crate::language::check::names::Names;
use crate::language::check::settings::SettingsCheck;
use crate::language::check::size::Size;
use crate::language::check::topics::{check_topic, replica_list, topic_name};
use crate::language::check::worlds::{Cluster, needs_zookeeper};
use crate::language::grammar::step::operators::{
    AddPartitions, CreateTopic, DeleteRecords, DeleteTopic, SetTopic,
};
use crate::language::grammar::step::{Sentence, verb};
use crate::language::grammar::words::{Many, Partition, Setting, Table};
use crate::language::limits::PARTITIONS;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::{Path, Segment};
use kafka::config::{self, ConfigKind};
use kafka::error::ErrorCode;

/// Checks that Trial simulates a Kafka error with this name.
fn known_error(name: &str, path: &Path) -> Result<(), Found> {
    let known = || ErrorCode::ALL.iter().map(|error| error.newest_name());
    if known().any(|error| error == name) {
        return Ok(());
    }
    let problem = Problem::new(format!("Trial simulates no Kafka error `{name}`"));
    Err((path.clone(), problem.near_or_list(name, known())))
}

/// Checks that every name in a step's `refused` key is a Kafka error. That key gives the error with which the step's
/// admin request must fail. `path` is that of the object with the key.
pub(super) fn known_refusal(refused: Option<&Sentence>, path: &Path) -> Result<(), Found> {
    let Some(refused) = refused else { return Ok(()) };
    let path = path.key("refused");
    sentence(refused, &path)?;
    refused.texts().try_for_each(|error| known_error(error, &path))
}

/// Checks that the key `settings` of a step is not empty.
pub(super) fn some_settings<T>(settings: &Table<T>, path: &Path) -> Result<(), Found> {
    if settings.0.is_empty() {
        let problem = Problem::new("`settings` is empty; expected at least one setting");
        return Err((path.key("settings"), problem));
    }
    Ok(())
}

impl Verb<CreateTopic> for verb::CreateTopic {
    fn names(create: &CreateTopic, names: &mut Names, path: &Path) -> Result<(), Found> {
        if create.refused.is_some() {
            return Ok(());
        }
        // A scenario can delete a topic and create it again with fewer partitions. Validation keeps only one partition
        // count per topic name, so store the larger count. Otherwise it would reject the steps that use the extra
        // partitions before the deletion.
        let earlier = names.topics.get(&create.topic).copied().unwrap_or(0);
        let partitions = names.with_defaults(&create.spec).partition_count();
        let known = names.topics.insert(create.topic.clone(), partitions.max(earlier));
        let was_deleted = names.deleted.contains(&create.topic);
        // A step inside `when` may run later or never, so the topic may still be missing for the next steps.
        if !path.segments().contains(&Segment::Key("when".to_owned())) {
            names.deleted.remove(&create.topic);
        }
        if known.is_some() && !was_deleted {
            let problem = Problem::new(format!("topic `{topic}` already exists", topic = create.topic));
            return Err((path.key("topic"), problem));
        }
        Ok(())
    }

    fn check(create: &CreateTopic, names: &Names, path: &Path) -> Result<(), Found> {
        if let Some(refused) = &create.refused {
            return known_refusal(Some(refused), path);
        }
        topic_name(&create.topic).map_err(|problem| (path.key("topic"), problem))?;
        check_topic(names, &create.spec, path)
    }

    fn size(create: &CreateTopic, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        if create.refused.is_some() { Ok(()) } else { size.topic(&names.with_defaults(&create.spec), path) }
    }

    fn settings(create: &CreateTopic, topics: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        match create.refused.as_ref().and_then(|refused| refused.text(&topics.era)) {
            Some(_) => topics.of_rejected_topic(&pairs(&create.spec.settings), path),
            None => topics.settings(&pairs(&create.spec.settings), path),
        }
    }
}

impl Verb<AddPartitions> for verb::AddPartitions {
    fn names(add: &AddPartitions, names: &mut Names, _: &Path) -> Result<(), Found> {
        if let (None, Some(count)) = (&add.refused, names.topics.get_mut(&add.topic)) {
            *count = add.partitions.max(*count);
        }
        Ok(())
    }

    fn check(add: &AddPartitions, names: &Names, path: &Path) -> Result<(), Found> {
        if let Some(error) = &add.refused {
            return known_error(error, &path.key("refused"));
        }
        topic(names, &add.topic, &path.key("topic"))?;
        if !(1..=PARTITIONS).contains(&add.partitions) {
            let problem = Problem::new(format!("a topic must have 1 to {PARTITIONS} partitions"));
            return Err((path.key("partitions"), problem));
        }
        let mut lists = add.assignment.iter().flatten().enumerate();
        lists.try_for_each(|(index, list)| replica_list(names, list, &path.key("assignment").index(index)))
    }

    fn size(add: &AddPartitions, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        if add.refused.is_some() {
            return Ok(());
        }
        // Count the new partitions towards the limit on the total number of partitions in a scenario. `add.partitions`
        // includes the topic's existing partitions, so those are counted twice. The overestimate matters only close to
        // the limit.
        let factor = add.assignment.iter().flatten().map(Vec::len).max().unwrap_or(names.brokers.len());
        size.partitions(add.partitions.max(0) as u64, factor.min(3) as u64, &path.key("partitions"))
    }
}

impl Verb<SetTopic> for verb::Set {
    fn check(set: &SetTopic, names: &Names, path: &Path) -> Result<(), Found> {
        some_settings(&set.settings, path)?;
        topic(names, &set.topic, &path.key("topic"))
    }

    fn settings(set: &SetTopic, topics: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        for (name, value) in &set.settings.0 {
            let value = match value {
                Some(Setting(value)) => value.clone(),
                // If the step removes a setting, there is no value to validate, so check only the setting's name.
                None if config::default_of(ConfigKind::Topic, &topics.era, name).is_some() => continue,
                None => String::new(),
            };
            topics.settings(&[(name.clone(), value)], &path.key("settings"))?;
        }
        Ok(())
    }
}

impl Verb<DeleteTopic> for verb::DeleteTopic {
    fn names(delete: &DeleteTopic, names: &mut Names, _: &Path) -> Result<(), Found> {
        if delete.refused.is_none() {
            names.deleted.insert(delete.topic.clone());
        }
        Ok(())
    }

    fn check(delete: &DeleteTopic, names: &Names, path: &Path) -> Result<(), Found> {
        match &delete.refused {
            Some(refused) => known_refusal(Some(refused), path),
            None => topic(names, &delete.topic, &path.key("topic")),
        }
    }
}

impl Verb<DeleteRecords> for verb::DeleteRecords {
    fn check(delete: &DeleteRecords, names: &Names, path: &Path) -> Result<(), Found> {
        if delete.before < -1 && delete.refused.is_none() {
            let problem =
                Problem::new("`before` must be an offset of 0 or more, or -1 for the high watermark");
            return Err((path.key("before"), problem));
        }
        known_refusal(delete.refused.as_ref(), path)?;
        partition_at(names, delete.of.0, &path.key("of"))
    }
}

impl Verb<Many<Partition>> for verb::ElectPreferred {
    fn check(of: &Many<Partition>, names: &Names, path: &Path) -> Result<(), Found> {
        partitions(names, of, path)
    }
}

impl Verb<Table<Vec<i32>>> for verb::Reassign {
    fn check(table: &Table<Vec<i32>>, names: &Names, path: &Path) -> Result<(), Found> {
        if table.0.is_empty() {
            let problem = Problem::new("the reassignment has no partitions")
                .help("map each partition to the broker ids of its new replicas: {\"orders-0\": [1, 2]}");
            return Err((path.clone(), problem));
        }
        for (name, replicas) in &table.0 {
            let partition = Partition::parse(name).map_err(|what| (path.name(name), Problem::new(what)))?;
            partition_at(names, partition.0, &path.name(name))?;
            replica_list(names, replicas, &path.key(name))?;
        }
        Ok(())
    }
}

impl Verb<String> for verb::DeleteZnode {
    fn check(znode: &String, _: &Names, path: &Path) -> Result<(), Found> {
        if !znode.starts_with('/') || znode.len() < 2 || znode.ends_with('/') || znode.contains("//") {
            let problem = Problem::new(format!(
                "`{znode}` is not a valid znode path; expected a path such as `/controller`"
            ));
            return Err((path.clone(), problem));
        }
        Ok(())
    }

    fn exists(_: &String, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_zookeeper(
            cluster,
            "to force a controller election, kill or pause the controller: {\"kill\": \"controller\"}",
        )
    }
}
