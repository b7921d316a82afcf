//! Reads the output of `kafka-topics.sh --describe`, of any release, with tabs or with spaces between the fields.

use super::found::{Input, Placement, Topic};
use crate::commands::new::notes::Notes;
use crate::formats::properties::{Place, Property, plain_text};
use kafka::collections::{SortedMap, SortedSet};
use simulator::language::limits::PARTITIONS;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::sync::Arc;

/// The lines of one topic.
struct Described {
    place: Place,
    /// The number of partitions that the topic's first line states.
    count: Option<usize>,
    replicas: SortedMap<usize, Vec<i32>>,
    settings: Vec<Property>,
}

/// Returns the text after a label such as `Replicas:`.
fn after<'a>(line: &'a str, label: &str) -> Option<&'a str> {
    Some(line.split_once(label)?.1.trim_start_matches(' '))
}

/// Returns the word after a label, which is empty if the field is.
fn field<'a>(line: &'a str, label: &str) -> Option<&'a str> {
    after(line, label)?.split(char::is_whitespace).next()
}

fn ids(line: &str, label: &str) -> Option<Vec<i32>> {
    field(line, label)?.split(',').map(|id| id.parse().ok().filter(|id| *id >= 0)).collect()
}

/// Splits `a=1,b=x,y` into its settings. A value can contain commas.
fn settings(list: &str, place: &Place) -> Vec<Property> {
    let mut all: Vec<Property> = Vec::new();
    for part in list.split(',').map(str::trim) {
        match (part.split_once('='), all.last_mut()) {
            (Some((name, value)), _) => all.push(Property::new(name, value, place)),
            (None, Some(last)) => last.value += &format!(",{part}"),
            (None, None) => {}
        }
    }
    all
}

/// Adds the topics and the broker ids in a description to `input`. A partition that is being reassigned gets its target
/// replicas.
pub(super) fn read(source: &Source, input: &mut Input, notes: &mut Notes) -> Result<(), Problem> {
    let mut topics: SortedMap<&str, Described> = SortedMap::new();
    let (text, file) = (plain_text(source), Arc::from(source.name.as_str()));
    for (number, line) in (1..).zip(text.lines().map(str::trim)).filter(|(_, line)| !line.is_empty()) {
        let place = Place { file: Arc::clone(&file), line: number };
        let Some(name) = field(line, "Topic:").filter(|_| line.starts_with("Topic:")) else {
            notes.skip(&place);
            continue;
        };
        let invalid = || {
            place
                .problem("this line describes neither a topic nor a partition")
                .help("expected a line such as `Topic: orders  Partition: 0  Leader: 1  Replicas: 1,2,3  Isr: 1,2,3`")
        };
        let count = |label| match field(line, label).and_then(|count| count.parse::<usize>().ok()) {
            Some(count) if count <= PARTITIONS as usize => Ok(count),
            Some(_) => Err(place.problem(format!("Trial simulates at most {PARTITIONS} partitions"))),
            None => Err(invalid()),
        };
        let new = || Described {
            place: place.clone(),
            count: None,
            replicas: SortedMap::new(),
            settings: Vec::new(),
        };
        let topic = topics.entry(name).or_insert_with(new);
        if line.contains("PartitionCount:") {
            topic.count = Some(count("PartitionCount:")?);
            let list = after(line, "Configs:").unwrap_or_default();
            topic.settings = settings(list.split("MarkedForDeletion").next().unwrap_or(list), &place);
            continue;
        }
        let mut replicas = ids(line, "Replicas:").ok_or_else(invalid)?;
        if SortedSet::from_iter(&replicas).len() < replicas.len() {
            return Err(place.problem("a broker is listed twice among the replicas"));
        }
        for id in &replicas {
            input.brokers_with_replicas.entry(*id).or_insert_with(|| place.clone());
        }
        let is_leader_preferred = ids(line, "Leader:").is_some_and(|leader| leader[0] == replicas[0]);
        if !is_leader_preferred || ids(line, "Isr:").is_none_or(|isr| isr.len() < replicas.len()) {
            notes.list(
                &place,
                "unlike in the file, these topics start with preferred leaders and full ISRs",
                name,
            );
        }
        if let Some(removing) = ids(line, "Removing Replicas:") {
            notes.list(
                &place,
                "these topics start with the replicas that they have after their reassignment",
                name,
            );
            replicas.retain(|id| !removing.contains(id));
        }
        let partition = count("Partition:")?;
        if topic.replicas.insert(partition, replicas.clone()).is_some_and(|earlier| earlier != replicas) {
            return Err(place.problem(format!(
                "partition {partition} of `{name}` has other replicas in an earlier line"
            )));
        }
    }
    if topics.is_empty() {
        return Err(Problem::new(format!("{} describes no topic", source.name))
            .help("expected the output of `kafka-topics.sh --bootstrap-server HOST:PORT --describe`"));
    }
    for (name, Described { place, count, replicas, settings }) in topics {
        let count = count.unwrap_or(0).max(replicas.keys().last().map_or(1, |last| last + 1));
        if let Some(missing) = (0..count).find(|number| !replicas.contains_key(number)) {
            return Err(place
                .problem(format!("the file has no line for partition {missing} of `{name}`"))
                .help("save the whole output of `kafka-topics.sh --describe`, without a filter"));
        }
        if replicas.values().map(Vec::len).collect::<SortedSet<_>>().len() > 1 {
            return Err(place
                .problem(format!("the partitions of `{name}` differ in their number of replicas"))
                .help(
                    "Trial creates a topic with one replication factor; edit the lines, or remove the topic",
                ));
        }
        let placement = Placement::Assigned(replicas.into_values().collect());
        if let Some(resource) = input.topics.insert(name.to_owned(), Topic { place, placement, settings }) {
            notes.list(&resource.place, "not read, because --topics describes these topics too", name);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW: &str = "$ kafka-topics.sh --describe\nTopic: orders\tTopicId: x\tPartitionCount: 2\tReplicationFactor: 2\t\
        Configs: cleanup.policy=compact,delete,min.insync.replicas=2\n\
        \tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\tElr: \tLastKnownElr: \n\
        \tTopic: orders\tPartition: 1\tLeader: none\tReplicas: 3,2,1\tIsr: \tAdding Replicas: 3\tRemoving Replicas: 1\n";

    fn topics(text: &str) -> Result<SortedMap<String, Topic>, String> {
        let mut input = Input::default();
        read(&Source::of("t", text), &mut input, &mut Notes::default()).map_err(|problem| problem.what)?;
        Ok(input.topics)
    }

    #[test]
    fn old_new_and_pasted_output_mean_the_same() {
        let all = topics(NEW).unwrap();
        assert_eq!(all["orders"].placement, Placement::Assigned(vec![vec![1, 2], vec![3, 2]]));
        assert_eq!(all["orders"].settings[0].value, "compact,delete");
        let old = NEW
            .replacen("Topic: ", "Topic:", 1)
            .replace("Count: ", "Count:")
            .replace("Configs: ", "Configs:");
        for text in [old, NEW.replace('\t', "    "), NEW.replace('\n', "\r\n")] {
            assert_eq!(topics(&text).unwrap(), all, "{text}");
        }
    }

    #[test]
    fn incomplete_or_contradictory_output_is_refused() {
        let problem = |text: &str| topics(text).unwrap_err();
        assert_eq!(
            problem(&NEW.replace("Count: 2", "Count: 3")),
            "t:2: the file has no line for partition 2 of `orders`"
        );
        assert!(problem(&NEW.replace("1,2\tIsr", "1,\tIsr")).starts_with("t:3: "));
        assert!(problem(&NEW.replace("1,2\tIsr", "1,1\tIsr")).starts_with("t:3: a broker is listed twice"));
        assert!(problem(&NEW.replace("Partition: 1", "Partition: 0")).starts_with("t:4: partition 0"));
        assert_eq!(problem("orders\nbills"), "t describes no topic");
    }
}
