//! Reads the output of `kafka-topics.sh --describe`, of any release, with tabs or with spaces between the fields.

use crate::scenarios::limits::PARTITIONS;
use crate::scenarios::problem::Problem;
use crate::scenarios::source::Source;
use std::collections::{BTreeMap, BTreeSet};

/// A described topic.
#[derive(Default, PartialEq, Debug)]
pub(super) struct Topic {
    /// The number of partitions that the topic's first line states.
    count: Option<usize>,
    pub replicas: BTreeMap<usize, Vec<i32>>,
    pub settings: Vec<(String, String)>,
}

/// Returns the text after a label such as `Replicas:`.
fn after<'a>(line: &'a str, label: &str) -> Option<&'a str> {
    Some(line.split_once(label)?.1.trim_start_matches(' '))
}

/// Returns the word after a label, which is empty if the field is.
fn field<'a>(line: &'a str, label: &str) -> Option<&'a str> {
    after(line, label)?.split(char::is_whitespace).next()
}

fn ids(list: &str) -> Option<Vec<i32>> {
    list.split(',').map(|id| id.parse().ok()).collect()
}

/// Splits `a=1,b=x,y` into its settings. A value can contain commas.
fn settings(list: &str) -> Vec<(String, String)> {
    let mut all: Vec<(String, String)> = Vec::new();
    for part in list.split(',').map(str::trim) {
        match (part.split_once('='), all.last_mut()) {
            (Some((name, value)), _) => all.push((name.to_owned(), value.to_owned())),
            (None, Some((_, value))) => *value += &format!(",{part}"),
            (None, None) => {}
        }
    }
    all
}

/// Parses the topics by name. Lines that do not start with `Topic:`, such as a shell prompt, are skipped. A partition
/// that is being reassigned gets its target replicas.
pub(super) fn parse(source: &Source) -> Result<BTreeMap<String, Topic>, Problem> {
    let mut topics: BTreeMap<String, Topic> = BTreeMap::new();
    let text = source.text.replace("\r\n", "\n").replace('\r', "\n").replace('\u{a0}', " ");
    for (number, line) in
        (1..).zip(text.lines().map(str::trim)).filter(|(_, line)| line.starts_with("Topic:"))
    {
        let invalid = || {
            Problem::new(format!("{}:{number}: this line describes neither a topic nor a partition", source.name))
                .help("expected a line such as `Topic: orders  Partition: 0  Leader: 1  Replicas: 1,2,3  Isr: 1,2,3`")
        };
        let count =
            |label| field(line, label)?.parse::<usize>().ok().filter(|count| *count <= PARTITIONS as usize);
        let topic = topics.entry(field(line, "Topic:").ok_or_else(invalid)?.to_owned()).or_default();
        if line.contains("PartitionCount:") {
            topic.count = Some(count("PartitionCount:").ok_or_else(|| {
                invalid().help(format!("a topic can have at most {PARTITIONS} partitions"))
            })?);
            let list = after(line, "Configs:").unwrap_or_default();
            topic.settings = settings(list.split("MarkedForDeletion").next().unwrap_or(list));
            continue;
        }
        let mut replicas = field(line, "Replicas:").and_then(ids).ok_or_else(invalid)?;
        let removing = field(line, "Removing Replicas:").and_then(ids).unwrap_or_default();
        replicas.retain(|id| !removing.contains(id));
        topic.replicas.insert(count("Partition:").ok_or_else(invalid)?, replicas);
    }
    if topics.is_empty() {
        return Err(Problem::new(format!("{} describes no topic", source.name))
            .help("expected the output of `kafka-topics.sh --bootstrap-server HOST:PORT --describe`"));
    }
    for (name, topic) in &topics {
        let count = topic.count.unwrap_or(0).max(topic.replicas.keys().last().map_or(1, |last| last + 1));
        if let Some(missing) = (0..count).find(|number| !topic.replicas.contains_key(number)) {
            return Err(Problem::new(format!(
                "{} has no line for partition {missing} of `{name}`",
                source.name
            ))
            .help("save the whole output of `kafka-topics.sh --describe`, without a filter"));
        }
        if topic.replicas.values().map(Vec::len).collect::<BTreeSet<_>>().len() > 1 {
            return Err(Problem::new(format!(
                "{}: the partitions of `{name}` differ in their number of replicas",
                source.name
            ))
            .help("Trial creates a topic with one replication factor; edit the lines, or remove the topic"));
        }
    }
    Ok(topics)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW: &str = "$ kafka-topics.sh --describe\nTopic: orders\tTopicId: x\tPartitionCount: 2\tReplicationFactor: 2\t\
        Configs: cleanup.policy=compact,delete,min.insync.replicas=2\n\
        \tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\tElr: \tLastKnownElr: \n\
        \tTopic: orders\tPartition: 1\tLeader: none\tReplicas: 3,2,1\tIsr: \tAdding Replicas: 3\tRemoving Replicas: 1\n";

    #[test]
    fn old_new_and_pasted_output_mean_the_same() {
        let topics = parse(&Source::of("t", NEW)).unwrap();
        assert_eq!(Vec::from_iter(topics["orders"].replicas.values().cloned()), [[1, 2], [3, 2]]);
        assert_eq!(topics["orders"].settings[0], ("cleanup.policy".to_owned(), "compact,delete".to_owned()));
        let old = NEW
            .replacen("Topic: ", "Topic:", 1)
            .replace("Count: ", "Count:")
            .replace("Configs: ", "Configs:");
        for text in [old, NEW.replace('\t', "    "), NEW.replace('\n', "\r\n")] {
            assert_eq!(parse(&Source::of("t", &text)).unwrap(), topics, "{text}");
        }
    }

    #[test]
    fn incomplete_output_is_refused() {
        let problem = |text: &str| parse(&Source::of("t", text)).unwrap_err().what;
        assert_eq!(
            problem(&NEW.replace("Count: 2", "Count: 3")),
            "t has no line for partition 2 of `orders`"
        );
        assert!(problem(&NEW.replace("1,2\tIsr", "1,\tIsr")).starts_with("t:3: "));
        assert_eq!(problem("orders\nbills"), "t describes no topic");
    }
}
