//! Searches the built-in scenarios for those that answer a user's question.
//!
//! 1. Words are normalised: converted to lower case, stripped of endings, and dropped if they are stop words. A setting
//!    counts as a word, and so does a setting with its value: `acks=1`.
//! 2. A scenario's words are weighted by their source: search keywords (`KEYWORDS`), name and title, lesson, settings,
//!    and other text.
//! 3. Rare words count more. A scenario that has a word only in its other text does not match.
//! 4. A KIP or KAFKA number in the question must match exactly.

use crate::scenarios::builtin;
use crate::scenarios::course::{FIRST, chapter_of, place};
use crate::scenarios::problem::near;
use kafka::rules::original_name;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Keywords for the search of built-in scenarios. Each keyword is listed with the scenarios that a search for it should
/// find, best match first. The commas only group the words for the reader: each word is indexed separately.
const KEYWORDS: &[(&str, &[&str])] = &[
    ("begin, beginner, first, start here, introduction", FIRST),
    (
        "rolling restart, upgrade, deploy, bounce brokers one after another, maintenance",
        &[
            "failover/controlled-shutdown",
            "failover/preferred-leader",
            "groups/static-membership",
            "durability/acks",
        ],
    ),
    (
        "acks=1, acks=0, acks=all, lose, lost, losing, data loss",
        &["durability/acks", "election/isr-of-one", "durability/page-cache"],
    ),
    (
        "consumer does nothing, idle, not consuming, receives nothing, stuck, hangs",
        &[
            "groups/idle-member",
            "groups/stuck-member-blocks-rebalance",
            "groups/never-rejoins",
            "groups/topic-found-late",
        ],
    ),
    (
        "duplicate, duplicates, twice, again, repeated, double processed",
        &[
            "clients/retry-duplicates",
            "producer/idempotent-retry",
            "consumer/work-before-commit",
            "consumer/dedup-by-key",
        ],
    ),
    ("exactly once, idempotent, idempotence", &["producer/idempotent-retry", "consumer/dedup-by-key"]),
    (
        "consume-transform-produce",
        &[
            "transactions/exactly-once-after-crash",
            "transactions/zombie-duplicates-result",
            "transactions/abort-does-not-rewind",
            "transactions/zombie-commits-offsets",
        ],
    ),
    (
        "rebalance loop, constantly keeps rebalancing, CommitFailedException, max.poll.interval.ms, \
         too slow processing",
        &[
            "groups/slow-record-rebalance-loop",
            "groups/rebalance-storm",
            "groups/cooperative-livelock",
            "groups/eager",
        ],
    ),
    ("rebalance, stop the world pause, cooperative sticky", &["groups/cooperative", "groups/eager"]),
    (
        "power failure, data center outage, blackout, electricity, fsync, flush",
        &["durability/page-cache", "truncation/divergence"],
    ),
    ("split brain, two controllers, zombie", &["failover/zombie-controller", "replication/stale-leader"]),
    (
        "network partition, cut, isolated, unreachable, disconnected",
        &["replication/stale-leader", "failover/zombie-controller"],
    ),
    (
        "lag behind, slow consumer",
        &["consumer/lag", "groups/slow-record-rebalance-loop", "consumer/slow-link"],
    ),
    (
        "order, key ordering, reordered, out of sequence",
        &["clients/reorder-in-flight", "producer/partitioner-and-key-order", "producer/five-in-flight"],
    ),
    (
        "NotEnoughReplicasException, NOT_ENOUGH_REPLICAS, min.insync.replicas",
        &["replication/min-isr", "election/isr-of-one"],
    ),
    (
        "OffsetOutOfRangeException, retention, deleted before read",
        &["consumer/offset-out-of-range", "log/retention-overtakes-consumer"],
    ),
    (
        "records gone, disappeared, vanished, missing, deleted early, empty topic, retention, retention.ms",
        &["log/records-stamped-yesterday", "log/timestamps-in-seconds", "log/state-topic-not-compacted"],
    ),
    (
        "retention not working, never deleted, old records stay, log grows",
        &["log/timestamp-blocks-retention", "log/retention-by-size", "log/compaction-needs-new-records"],
    ),
    ("segment, segment.bytes, retention.bytes", &["log/retention-by-size"]),
    (
        "compaction, compacted, compact, cleaner, cleanup.policy",
        &["log/compaction", "log/compaction-needs-new-records", "log/cleaner-died-long-ago"],
    ),
    (
        "tombstone, null value, delete key, delete.retention.ms",
        &["log/slow-reader-misses-tombstone", "log/compaction-needs-new-records"],
    ),
    ("too many open files, descriptors, handles, segments", &["log/segment-for-each-append"]),
    (
        "UNKNOWN_PRODUCER_ID UnknownProducerIdException",
        &["log/quiet-producer-forgotten", "producer/unknown-producer"],
    ),
    (
        "offset reset, committed offsets gone, lost, lose, reads everything again from the beginning",
        &["groups/offsets-expire", "groups/stale-offsets-after-failover", "consumer/offset-out-of-range"],
    ),
    (
        "under replicated partitions, URP, out of sync, follower behind",
        &["replication/isr-shrink-expand", "replication/slow-follower", "isr/isr-write-retry-fails"],
    ),
    (
        "TimeoutException, buffer.memory, send blocks, hangs, slow producer",
        &["producer/buffer-full", "producer/linger-and-batch"],
    ),
    (
        "dead letter queue, DLQ, retry topic, poison pill, bad message",
        &["patterns/retry-and-dead-letter", "groups/slow-record-rebalance-loop"],
    ),
    (
        "disk broken, corrupt, corrupted, damaged, full",
        &["log/corrupt-segment", "log/leader-disk-fails", "log/torn-write"],
    ),
    (
        "broker down, node dies, died, dead, crash, crashes, crashed, killed, failover",
        &["failover/broker-killed", "durability/acks"],
    ),
    (
        "consumer dies, died, crash, crashes, crashed, killed",
        &["consumer/work-before-commit", "consumer/commit-before-work"],
    ),
    ("controller down, dies, died, crash, killed", &["failover/controller-killed"]),
    ("delete topic, marked for deletion, stays", &["failover/topic-deletion-blocked"]),
    (
        "unclean leader election, no leader, offline partition, LEADER_NOT_AVAILABLE",
        &["election/unclean", "election/unclean-diverges"],
    ),
    ("add more partitions, scale", &["producer/partitioner-and-key-order", "groups/idle-member"]),
    (
        "read from follower, nearest replica, rack",
        &["replication/fetch-from-follower", "consumer/read-replica-unreachable"],
    ),
    ("hanging", &["transactions/abort-hanging-transaction", "transactions/late-produce-hangs"]),
    ("delayed delivery, schedule later", &["patterns/delay-queue"]),
    ("leader skew, imbalance, unbalanced", &["failover/preferred-leader"]),
    ("throughput, latency, performance, batch", &["producer/linger-and-batch", "producer/compression"]),
    (
        "enable.auto.commit, commit manually, commitSync",
        &["consumer/auto-commit", "consumer/commit-before-work", "consumer/worker-threads"],
    ),
];

/// Stop words, which are ignored when the built-in scenarios are searched for a user's question.
const STOP_WORDS: &str = " a after all am an and any are as at be been but by can cannot could did do does either for from get gets go \
    had happen happens has have how i if in into is it its kafka me message messages my no not of on one or our should so some that the their \
    them then there they this time to us use was we what when where whether which who why will with would you your ";

/// The search score of a word in a built-in scenario's name, title or list of further reading.
const TITLE: f64 = 3.0;
/// The search score of a word in a scenario's `lesson`, the sentence that says what the scenario teaches.
const LESSON: f64 = 2.0;
/// The search score of a word in a scenario's settings.
const SETTING: f64 = 1.5;
/// The search score of a word in any other text of a scenario.
const OTHER_TEXT: f64 = 0.5;
/// The search score of a word in `KEYWORDS`, which lists the best scenarios for each keyword. The first scenario in a
/// keyword's list gets this score, and each later scenario gets slightly less.
const TOPIC: f64 = 5.0;
/// Scenarios that score less than this fraction of the best score are omitted from the search results.
const MIN_RELATIVE_SCORE: f64 = 0.45;
/// The maximum number of built-in scenarios that are returned for a user's question.
const MAX_RESULTS: usize = 7;

/// A built-in scenario, with the text that is indexed so that users can find it by keyword.
#[derive(Clone, Debug)]
pub struct Story {
    /// The name of the scenario, such as `truncation/high-watermark`.
    pub name: &'static str,
    /// The title of the scenario.
    pub title: String,
    /// The sentence that says what the scenario teaches, or an empty string if it has none.
    pub lesson: String,
    /// The KIPs, issues and files that the scenario lists as further reading.
    pub read: Vec<String>,
    words: BTreeMap<String, f64>,
}

impl Story {
    /// Returns all built-in scenarios, in reading order.
    ///
    /// # Panics
    /// If a built-in scenario is not valid JSON. A test reads them all.
    pub fn all() -> Vec<Story> {
        let mut all: Vec<Story> = builtin::scenarios().map(Story::of).collect();
        all.sort_by_cached_key(|story| place(story.name));
        all
    }

    /// Returns the chapter of the Kafka course (`docs/course.md`) that the scenario belongs to, or an empty string if
    /// it has none.
    pub fn chapter(&self) -> &'static str {
        chapter_of(self.name)
    }

    /// Returns a built-in scenario's name, file, title and other descriptive fields as JSON.
    pub fn json(&self) -> Value {
        let Story { name, title, lesson, read, .. } = self;
        let file = format!("{}/{name}.json", builtin::SCENARIOS);
        let first = FIRST.contains(name);
        let chapter = self.chapter();
        json!({
            "story": name, "file": file, "chapter": chapter, "title": title, "lesson": lesson, "read": read, "first": first
        })
    }

    fn of((name, text): (&'static str, &str)) -> Story {
        let value: Value = serde_json::from_str(text).unwrap_or_else(|error| panic!("{name}: {error}"));
        let text = |key: &str| value[key].as_str().unwrap_or_default().to_owned();
        let read = value["read"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let mut story = Story {
            name,
            title: text("title"),
            lesson: text("lesson"),
            read: read.map(str::to_owned).collect(),
            words: BTreeMap::new(),
        };
        for (topic, stories) in KEYWORDS {
            if let Some(place) = stories.iter().position(|known| *known == name) {
                story.index(topic, TOPIC - place as f64 / 2.0);
            }
        }
        let name_title_and_reading = [name, story.title.as_str(), story.read.join(" ").as_str()].join(" ");
        story.index(&name_title_and_reading, TITLE);
        story.index(&story.lesson.clone(), LESSON);
        story.index_value("", &value);
        story
    }

    fn index(&mut self, text: &str, worth: f64) {
        for word in words(text) {
            let known = self.words.entry(word).or_insert(worth);
            *known = known.max(worth);
        }
    }

    /// Adds the contents of a JSON value to the search index of the built-in scenarios. The index gets all text, and
    /// every setting with its value.
    fn index_value(&mut self, key: &str, value: &Value) {
        match value {
            Value::Object(entries) => entries.iter().for_each(|(key, value)| self.index_value(key, value)),
            Value::Array(all) => all.iter().for_each(|value| self.index_value(key, value)),
            Value::String(text) if text.contains(' ') => self.index(text, OTHER_TEXT),
            value => {
                let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                self.index(&format!("{key}={value}"), SETTING);
            }
        }
    }
}

/// Normalises an entry in a scenario's `read` key, which lists further reading.
///
/// An entry can refer to a Kafka behaviour that differs between releases. The behaviour's alias or source file, such as
/// `src/rules/truncation.rs`, is converted to the behaviour's name. Other entries, such as KIP numbers, are returned
/// unchanged.
pub fn what_is_read(read: &str) -> String {
    let file = read.strip_prefix("src/rules/").and_then(|path| path.strip_suffix(".rs"));
    file.map_or(original_name(read).to_owned(), |path| {
        path.rsplit('/').next().unwrap_or(path).replace('_', "-")
    })
}

/// Returns the built-in scenarios that match a user's question, best match first. If the question has KIP or KAFKA
/// numbers, only scenarios that mention one of those numbers match.
pub fn find<'a>(all: &'a [Story], question: &str) -> Vec<&'a Story> {
    let known: BTreeSet<&str> = all.iter().flat_map(|story| story.words.keys().map(String::as_str)).collect();
    // Tolerate typos in the user's question: replace an unknown word with the most similar word in the search index.
    let meant = |word: String| match known.contains(word.as_str()) {
        true => Some(word),
        false => near(&word, known.iter().copied().filter(|_| word.len() > 4)).map(str::to_owned),
    };
    // A Kafka behaviour that differs between releases has a name, and may also have an alias. The search index contains
    // only the names, so replace each alias in the user's question with the name.
    let question = &question.split_whitespace().map(original_name).collect::<Vec<_>>().join(" ");
    let numbers = issue_numbers(question);
    let asked: BTreeSet<String> =
        words(question).into_iter().chain(numbers.iter().cloned()).filter_map(meant).collect();
    let rare = |word: &String| {
        let having = all.iter().filter(|story| story.words.contains_key(word)).count();
        (all.len() as f64 / having as f64).ln() + 0.1
    };
    let asked: Vec<(String, f64)> = asked.into_iter().map(|word| (word.clone(), rare(&word))).collect();
    let mut found: Vec<(f64, &Story)> = Vec::new();
    for story in all {
        let worth = |(word, rare): &(String, f64)| story.words.get(word).map(|worth| (*worth, worth * rare));
        let own: Vec<(f64, f64)> = asked.iter().filter_map(worth).collect();
        let is_match = match numbers.is_empty() {
            true => own.iter().any(|(worth, _)| *worth > OTHER_TEXT),
            false => numbers.iter().any(|number| story.words.contains_key(number)),
        };
        if is_match {
            found.push((own.iter().map(|(_, counts)| counts).sum(), story));
        }
    }
    found.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    let best = found.first().map_or(0.0, |(best, _)| *best);
    found
        .into_iter()
        .take_while(|(own, _)| *own >= best * MIN_RELATIVE_SCORE)
        .take(MAX_RESULTS)
        .map(|(_, story)| story)
        .collect()
}

/// Returns the KIP numbers and Kafka JIRA issue numbers in a user's search query. They are written as in the search
/// index of the built-in scenarios: `kip-101`, `kafka-13141`.
fn issue_numbers(question: &str) -> Vec<String> {
    let question = question.to_lowercase();
    let parts: Vec<&str> =
        question.split(|c: char| !c.is_alphanumeric()).filter(|part| !part.is_empty()).collect();
    let mut numbers = Vec::new();
    for pair in parts.windows(2) {
        let (prefix, digits) = (pair[0], pair[1]);
        // A number after "kafka" is a JIRA issue only if it has three or more digits. In "Kafka 4.1" the number is a
        // release.
        let is_issue = prefix == "kip" || (prefix == "kafka" && digits.len() > 2);
        if is_issue && digits.bytes().all(|byte| byte.is_ascii_digit()) {
            numbers.push(format!("{prefix}-{digits}"));
        }
    }
    numbers
}

/// Splits a text into normalised words, for the keyword search over the built-in scenarios. A compound word, such as
/// `min.insync.replicas` or `acks=1`, yields both the whole word and its parts.
fn words(text: &str) -> Vec<String> {
    let inside = |c: char| matches!(c, '=' | '.' | '-' | '_');
    let says_something = |word: &str| {
        let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
        !is_number && !STOP_WORDS.contains(&format!(" {word} "))
    };
    let mut found = Vec::new();
    for word in text.split(|c: char| !c.is_alphanumeric() && !inside(c)) {
        let word = word.trim_matches(inside).to_lowercase();
        found.extend(word.split(inside).filter(|part| says_something(part)).map(root));
        if word.contains(inside) {
            found.push(word);
        }
    }
    found
}

/// Strips a word's ending: `restarted` and `restarts` become `restart`.
fn root(word: &str) -> String {
    if let Some(root) = word.strip_suffix("ies").filter(|root| root.len() > 2) {
        return format!("{root}y");
    }
    let without = |ending: &&str| word.strip_suffix(ending).filter(|root| root.len() > 2);
    ["ing", "ed", "es", "s", "e"].iter().find_map(without).unwrap_or(word).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_in_plain_words_find_their_story() {
        let all = Story::all();
        for (question, wanted) in [
            ("rolling restart", "failover/controlled-shutdown"),
            ("acks=1", "durability/acks"),
            ("my consumers do nothing", "groups/idle-member"),
            ("Why do I get duplicates?", "clients/retry-duplicates"),
            ("what happens if a broker dies", "failover/broker-killed"),
            ("min.insync.replicas", "replication/min-isr"),
            ("NotEnoughReplicasException", "replication/min-isr"),
            ("KIP-101", "truncation/high-watermark"),
            ("KAFKA-13141", "truncation/diverging-fetch"),
            ("power failure", "durability/page-cache"),
            ("the group rebalances all the time", "groups/slow-record-rebalance-loop"),
            ("split brain", "failover/zombie-controller"),
            ("consumer lag", "consumer/lag"),
            ("dead letter queue", "patterns/retry-and-dead-letter"),
            ("we lost our offsets", "groups/offsets-expire"),
            ("can I read from a follower?", "replication/fetch-from-follower"),
            ("unclean.leader.election.enable=true", "election/unclean"),
            ("linger.ms", "producer/linger-and-batch"),
            ("rebalence storm", "groups/rebalance-storm"),
            ("split-brain", "failover/zombie-controller"),
            ("where do I start", "failover/broker-killed"),
            ("my records disappeared", "log/records-stamped-yesterday"),
            ("compaction", "log/compaction"),
            ("too many open files", "log/segment-for-each-append"),
        ] {
            let found: Vec<&str> = find(&all, question).iter().map(|story| story.name).collect();
            assert!(found.iter().take(2).any(|name| *name == wanted), "{question}: {found:?}");
            assert!(found.len() <= MAX_RESULTS);
        }
        for question in ["kubernetes", "", "???", "what is it", "the weather in Prague"] {
            let found: Vec<&str> = find(&all, question).iter().map(|story| story.name).collect();
            assert!(found.is_empty(), "{question}: {found:?}");
        }
    }

    #[test]
    fn kip_and_issue_numbers_must_match_exactly() {
        let all = Story::all();
        for question in ["KIP-405", "kip 405", "what is KIP-405?", "KAFKA-13149"] {
            let found: Vec<&str> = find(&all, question).iter().map(|story| story.name).collect();
            assert!(found.is_empty(), "{question}: {found:?}");
        }
        for question in ["KIP-101", "kip 101"] {
            let found = find(&all, question);
            assert!(!found.is_empty(), "{question}");
            assert!(found.iter().all(|story| story.words.contains_key("kip-101")), "{question}");
        }
        assert!(issue_numbers("Kafka 4.1").is_empty());
    }

    #[test]
    fn consume_transform_produce_finds_transactions() {
        let all = Story::all();
        let found = find(&all, "consume transform produce");
        let chapters: Vec<&str> = found.iter().take(3).map(|story| story.chapter()).collect();
        assert_eq!(chapters, ["transactions"; 3]);
    }

    #[test]
    fn hanging_transaction_finds_its_story_first() {
        let all = Story::all();
        assert_eq!(find(&all, "hanging transaction")[0].name, "transactions/abort-hanging-transaction");
    }

    #[test]
    fn keywords_name_existing_stories() {
        let all: Vec<&str> = builtin::scenarios().map(|(name, _)| name).collect();
        let named = KEYWORDS.iter().flat_map(|(_, stories)| *stories);
        assert_eq!(named.filter(|name| !all.contains(name)).collect::<Vec<_>>(), Vec::<&&str>::new());
    }
}
