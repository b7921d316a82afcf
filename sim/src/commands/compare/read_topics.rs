//! Parses the topic operations in a recording of a real cluster: creating topics, changing their settings and
//! reassigning partitions.

use super::operation::Operation;
use super::read_operations::Reader;
use super::reader::{At, setting};
use kafka::collections::SortedMap;
use kafka::config::BrokerConfig;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use simulator::language::syntax::problem::Found;
use simulator::language::syntax::source::Path;

impl Reader<'_> {
    /// Parses `create_topic`: the name, the assignment or the partition and replica counts, and the settings.
    pub(super) fn create_topic(&self, at: &At<'_>) -> Result<Operation, Found> {
        at.only(&["name", "assignment", "partitions", "replication_factor", "settings"])?;
        let topic = Topic::new(at.need("name")?.text()?);
        let assignment = match at.get("assignment") {
            Some(assignment) => Ok(assignment.each(|one| {
                let replicas = one.ids()?;
                self.all_known(&replicas, one)?;
                Ok(replicas)
            })?),
            None => {
                let number = |key| at.get(key).map_or(Ok(1), |number| number.id());
                let factor = i16::try_from(number("replication_factor")?);
                Err((number("partitions")?, factor.map_err(|_| at.bad("`replication_factor` is too large"))?))
            }
        };
        let settings = at.get("settings").map_or(Ok(Vec::new()), |settings| settings.settings())?;
        self.topic_settings(&settings, &at.path.key("settings"))?;
        Ok(Operation::CreateTopic { topic, assignment, settings })
    }

    fn topic_settings(&self, settings: &[(String, String)], path: &Path) -> Result<(), Found> {
        let defaults = BrokerConfig::new(self.era, BrokerId(0), &[]).map(|broker| broker.topic_defaults);
        let checked = defaults.and_then(|defaults| defaults.with(self.era, settings));
        checked.map(drop).map_err(|error| setting(&error, path))
    }

    /// Parses a recorded operation that changes a topic's configuration. A null value removes the setting.
    pub(super) fn set(&self, at: &At<'_>) -> Result<Operation, Found> {
        let topic = Topic::new(at.need("topic")?.text()?);
        let mut settings = Vec::new();
        for (name, value) in at.entries()? {
            match name {
                "topic" => {}
                "settings" => settings.extend(value.entries()?),
                _ => settings.push((name, value)),
            }
        }
        let pair = |(name, at): (&str, At<'_>)| {
            let value = (!at.value.is_null()).then(|| at.setting()).transpose()?;
            Ok((name.to_owned(), value))
        };
        let settings = settings.into_iter().map(pair).collect::<Result<Vec<_>, Found>>()?;
        let given = settings.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
        self.topic_settings(&given.collect::<Vec<_>>(), &at.path)?;
        Ok(Operation::Set(topic, settings))
    }

    /// Parses a `reassign` operation. Its JSON is either a map such as `{"t-0": [2, 3]}`, or one partition with its
    /// target replicas under `to` or `replicas`. A null target cancels the reassignment.
    pub(super) fn reassign(&self, of: &At<'_>, beside: &At<'_>) -> Result<Operation, Found> {
        let mut targets = SortedMap::new();
        let mut add = |partition: TopicPartition, to: &At<'_>| {
            let replicas = (!to.value.is_null()).then(|| to.ids()).transpose()?;
            self.all_known(replicas.as_deref().unwrap_or_default(), to)?;
            targets.insert(partition, replicas);
            Ok(())
        };
        if of.value.is_string() {
            add(of.partition()?, &target(beside)?)?;
        } else if let Some(partition) = of.get("partition").or_else(|| of.get("of")) {
            of.only(&["partition", "of", "to", "replicas"])?;
            add(partition.partition()?, &target(of)?)?;
        } else {
            for (name, to) in of.entries()? {
                add(to.partition_called(name)?, &to)?;
            }
        }
        Ok(Operation::Reassign(targets))
    }
}

/// Returns the target replicas of a reassignment, from `to` or `replicas`.
fn target<'a>(at: &At<'a>) -> Result<At<'a>, Found> {
    let found = at.entries()?.into_iter().find(|(name, _)| ["to", "replicas"].contains(name));
    found.map(|(_, to)| to).ok_or_else(|| at.bad("the reassignment's target list `replicas` is missing"))
}
