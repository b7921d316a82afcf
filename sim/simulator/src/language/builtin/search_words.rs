//! Reduces a text to the words by which `trial course` compares a question with the stories.
//!
//! Words are converted to lower case and stripped of their endings. Stop words are dropped, an abbreviation is
//! spelled out, and a synonym is replaced by the word that the stories use.
//!
//! No trial needs this file. It is in the optimized package because each question indexes the text of all stories,
//! which takes more than a second without optimization.

use kafka::collections::{Collect, SortedMap, SortedSet};
use std::sync::LazyLock;

const STOP_WORDS: &str = "\
    a about actually after all also always am an and any anyone are as at be because been before being best but by \
    can cannot could did didn do does doesn doing don each either even every exactly explain for from get gets \
    getting go got had happen happens has have help how i if in into is isn it its just kafka ll make me mean \
    means my need no not of on one only or other our out over really s set should so some still t than that the \
    their them then there these they this those to too up us use used using ve very vs want was way we were what \
    when where whether which while who why will with without won work works would you your";

/// Each word that the stories use, with the words that people use for the same thing.
const SYNONYMS: &[(&str, &str)] = &[
    ("record", "message event data msg"),
    ("crash", "die dies died dead dying kill down"),
    ("lose", "lost loss losing"),
    ("broker", "node server"),
    ("twice", "duplicate duplicated duplication double"),
    ("stuck", "hang hanging hangs hung frozen freeze stall"),
    ("delete", "deletion purge"),
    ("rebalance", "rebalancing"),
    ("compact", "compaction"),
    ("transaction", "transactional"),
    ("replica", "replicate replication"),
    ("reassign", "reassignment"),
    ("elect", "election"),
    ("fail", "failure"),
    ("slow", "slowly slower"),
    ("large", "big huge"),
    ("write", "written writing wrote publish"),
];

/// Each term that the stories use, with its abbreviations. `ISR` is not here, because the stories use it themselves.
const ABBREVIATIONS: &[(&str, &str)] = &[
    ("high watermark", "hw hwm highwatermark"),
    ("log end offset", "leo"),
    ("last stable offset", "lso"),
    ("replication factor", "rf"),
    ("min.insync.replicas", "minisr misr mininsync"),
    ("under-replicated partitions", "urp"),
    ("out of sync replicas", "osr oos"),
    ("eligible leader replicas", "elr"),
    ("unclean leader election", "ule"),
    ("preferred leader election", "ple"),
    ("exactly-once", "eos eo"),
    ("at-least-once", "alo alos"),
    ("at-most-once", "amo"),
    ("transaction", "txn tx trx"),
    ("transactional.id", "tid txid txnid"),
    ("transaction coordinator", "tc"),
    ("two phase commit", "2pc"),
    ("producer id", "pid"),
    ("sequence", "seq"),
    ("consumer group", "cg"),
    ("dead letter queue", "dlq"),
    ("dead letter topic", "dlt"),
    ("ZooKeeper", "zk"),
    ("garbage collection", "gc stw"),
    ("out of memory", "oom oome"),
    ("availability zone", "az"),
    ("data center", "dc"),
    ("high availability", "ha"),
    ("fetch from follower", "fff"),
    ("retention", "ttl"),
    ("file descriptor", "fd"),
    ("database", "db"),
    ("configuration", "config conf cfg"),
];

/// The words of one story, each with how much it counts for that story.
pub type Index = SortedMap<String, f64>;

/// Adds the words of a text to an index. A word that is already there keeps the higher worth.
pub fn add_to_index(index: &mut Index, text: &str, worth: f64) {
    for word in words(text) {
        let known = index.entry(word).or_insert(worth);
        *known = known.max(worth);
    }
}

/// Splits a text into normalised words. A compound word, such as `min.insync.replicas` or `acks=1`, yields both the
/// whole word and its parts. An error code and its exception are the same whole word.
pub fn words(text: &str) -> Vec<String> {
    static IGNORED: LazyLock<SortedSet<&str>> = LazyLock::new(|| STOP_WORDS.split(' ').collect_set());
    let says_something = |word: &str| {
        let is_number = word.bytes().all(|byte| byte.is_ascii_digit());
        !is_number && !IGNORED.contains(word)
    };
    let mut found = Vec::new();
    let typed = text.split(|c: char| !c.is_alphanumeric() && !joins_words(c));
    let mut typed = typed.map(|word| snake_case(word.trim_matches(joins_words))).peekable();
    while let Some(mut word) = typed.next() {
        if matches!(word.as_str(), "min" | "minimum")
            && typed.next_if(|next| abbreviation_in(next).trim_end_matches('s') == "isr").is_some()
        {
            word = "minisr".to_owned();
        }
        if let Some(term) = spelled_out(&word).filter(|_| says_something(&word)) {
            found.extend(words(term));
            continue;
        }
        for part in word.split(joins_words).filter(|part| says_something(part)) {
            match spelled_out(part) {
                Some(term) => found.extend(words(term)),
                None => found.push(usual(part)),
            }
        }
        if word.contains(joins_words) && word.contains(char::is_alphabetic) {
            found.push(word.trim_end_matches("_exception").to_owned());
        }
    }
    found
}

/// Returns whether a character joins the parts of a compound word.
fn joins_words(character: char) -> bool {
    matches!(character, '=' | '.' | '-' | '_')
}

/// Returns a word without its separators and without a number at its end: `rf` for `rf=2`, `minisr` for `min.isr`.
fn abbreviation_in(word: &str) -> String {
    word.replace(joins_words, "").trim_end_matches(|c: char| c.is_ascii_digit()).to_owned()
}

/// Returns the term that a word in lower case abbreviates. The word may be a plural, or have a value.
fn spelled_out(word: &str) -> Option<&'static str> {
    static TERMS: LazyLock<SortedMap<&str, &str>> = LazyLock::new(|| {
        ABBREVIATIONS.iter().flat_map(|(term, all)| all.split(' ').map(|short| (short, *term))).collect_map()
    });
    let short = abbreviation_in(word);
    TERMS.get(short.as_str()).or_else(|| TERMS.get(short.strip_suffix('s')?)).copied()
}

/// Converts a word to lower case, with an underscore where a capital letter has followed a small one.
fn snake_case(word: &str) -> String {
    let mut converted = String::new();
    let mut follows_small_letter = false;
    for letter in word.replace("ZooKeeper", "zookeeper").chars() {
        if follows_small_letter && letter.is_uppercase() {
            converted.push('_');
        }
        converted.extend(letter.to_lowercase());
        follows_small_letter = letter.is_lowercase();
    }
    converted
}

/// Returns the root of a word, or of the usual word for it.
fn usual(word: &str) -> String {
    static USUAL_ROOTS: LazyLock<SortedMap<String, String>> = LazyLock::new(|| {
        let mut roots = SortedMap::new();
        for (usual, others) in SYNONYMS {
            for other in others.split(' ') {
                roots.insert(root(other), root(usual));
            }
        }
        roots
    });
    let own = root(word);
    USUAL_ROOTS.get(&own).cloned().unwrap_or(own)
}

/// Strips a word's ending: `restarted` and `restarts` become `restart`.
fn root(word: &str) -> String {
    if let Some(root) = word.strip_suffix("ies").filter(|root| root.len() > 2) {
        return format!("{root}y");
    }
    let without =
        |ending: &&str| word.strip_suffix(ending).filter(|root| root.len() > 2 && !word.ends_with("ss"));
    let root = ["ing", "ed", "es", "s", "e"].iter().find_map(without).unwrap_or(word);
    let has_doubled_letter = ["gg", "nn", "pp", "tt"].iter().any(|letters| root.ends_with(letters));
    root[..root.len() - usize::from(has_doubled_letter)].to_owned()
}

/// Returns the KIP numbers and Kafka JIRA issue numbers in a question, as `kip-101` and `kafka-13141`.
pub fn issue_numbers(question: &str) -> Vec<String> {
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
