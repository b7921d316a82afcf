//! What people type who mean something else, where no distance between words finds it.
//!
//! 1. Texts that are almost JSON: comments, fences of Markdown, quotes of a word processor, a comma too many.
//! 2. Verbs and conditions by other names.
//! 3. Kafka's settings as Java, a shell or the image of a container spells them.

use crate::scenario::problem::Problem;
use kafka::config::{ConfigKind, Definition};
use std::ops::Range;

/// What a text has that JSON does not know, and where. `said` is what the parser said, `at` the character that it did not expect,
/// `place` the token before that.
pub fn almost_json(
    text: &str,
    said: &str,
    at: usize,
    place: Range<usize>,
) -> Option<(Problem, Range<usize>)> {
    let (before, rest) = (text[..at].trim_end(), &text[at..]);
    let here = |length: usize| at..at + length;
    let last = before.chars().last();
    let first = rest.chars().next();
    let word = &rest[..rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len())];
    let (range, what, help) = match first {
        _ if said == "trailing comma" && last == Some(',') => (
            before.len() - 1..before.len(),
            "there is a comma too many".to_owned(),
            "in JSON a comma stands between two entries, and none behind the last".to_owned(),
        ),
        _ if said.starts_with("control character") => (
            place,
            "a text ends on the line on which it begins".to_owned(),
            "is a `\"` missing? A line break within a text is written \\n".to_owned(),
        ),
        _ if said == "invalid escape" => (
            place,
            "a backslash begins nothing that JSON knows".to_owned(),
            "a backslash in a text is written \\\\".to_owned(),
        ),
        _ if rest.starts_with("```") => (
            here(3),
            "this is a fence of Markdown and no JSON".to_owned(),
            "remove the lines that begin with ```".to_owned(),
        ),
        Some('/' | '#') if !(before.is_empty() && first == Some('#')) => (
            here(1),
            "a comment cannot begin here".to_owned(),
            "in a scenario, a comment begins with `//` or stands between `/*` and `*/`; a recording has none"
                .to_owned(),
        ),
        Some(quote @ ('\'' | '`' | '´' | '‘' | '’' | '‚' | '“' | '”' | '„' | '«' | '»' | '″')) => {
            (
                here(quote.len_utf8()),
                format!("a text stands in straight double quotes, not in {quote}"),
                "as in \"orders\"; word processors change them, editors for code do not".to_owned(),
            )
        }
        Some(',') => (
            here(1),
            "there is a comma too many".to_owned(),
            "in JSON a comma stands between two entries".to_owned(),
        ),
        Some(odd) if (odd.is_whitespace() && !odd.is_ascii()) || ('\u{200b}'..='\u{200f}').contains(&odd) => {
            (
                here(odd.len_utf8()),
                format!("here is a character that nobody sees: U+{:04X}", u32::from(odd)),
                "put a space in its place".to_owned(),
            )
        }
        Some(_) if said.starts_with("expected `,` or") && text[..at].ends_with('"') => (
            here(word.len().max(1)),
            "the text before this has ended".to_owned(),
            "a `\"` within a text is written \\\"".to_owned(),
        ),
        Some('"' | '{' | '[') if said.starts_with("expected `,` or") => (
            here(1),
            "a comma is missing before this".to_owned(),
            "in JSON a comma stands between two entries".to_owned(),
        ),
        Some('=') if said == "expected `:`" => (
            here(1),
            "between a key and its value stands a colon".to_owned(),
            "as in \"brokers\": 3".to_owned(),
        ),
        Some(letter) if letter.is_alphabetic() && !before.is_empty() => {
            let literal = match word.to_ascii_lowercase().as_str() {
                "true" | "yes" | "on" => Some("true"),
                "false" | "no" | "off" => Some("false"),
                "none" | "null" | "nil" | "undefined" | "nan" => Some("null"),
                _ => None,
            };
            let (what, meant) = match literal {
                _ if said == "key must be a string" => {
                    ("a key stands in double quotes".to_owned(), format!("\"{word}\""))
                }
                Some(literal) => (format!("there is no `{word}` in it"), literal.to_owned()),
                None => ("a text stands in double quotes".to_owned(), format!("\"{word}\"")),
            };
            (here(word.len()), what, format!("did you mean {meant}?"))
        }
        _ => return None,
    };
    Some((Problem::new(what).help(help), range))
}

/// Other names of verbs and conditions, and which of ours may be meant.
const OTHER_NAMES: &[(&str, &[&str])] = &[
    ("stop", &["shutdown", "kill", "pause"]),
    ("terminate", &["shutdown", "kill"]),
    ("crash", &["kill", "power_off"]),
    ("fail", &["kill", "disk"]),
    ("halt", &["kill", "pause"]),
    ("bounce", &["shutdown", "restart"]),
    ("reboot", &["power_off", "restart"]),
    ("start", &["restart"]),
    ("boot", &["restart"]),
    ("wait", &["run_for", "run_until"]),
    ("sleep", &["run_for"]),
    ("advance", &["run_for"]),
    ("wait_for", &["run_until", "run_for"]),
    ("wait_until", &["run_until"]),
    ("until", &["run_until"]),
    ("isolate", &["cut"]),
    ("partition", &["cut"]),
    ("network_partition", &["cut"]),
    ("disconnect", &["cut", "reset"]),
    ("block", &["cut", "hold"]),
    ("unblock", &["heal", "release"]),
    ("connect", &["heal"]),
    ("reconnect", &["heal"]),
    ("unpartition", &["heal"]),
    ("freeze", &["pause"]),
    ("suspend", &["pause"]),
    ("unfreeze", &["resume"]),
    ("unpause", &["resume"]),
    ("continue", &["resume"]),
    ("send", &["produce"]),
    ("write", &["produce"]),
    ("publish", &["produce"]),
    ("read", &["consume", "subscribe"]),
    ("poll", &["consume", "subscribe"]),
    ("assert", &["expect"]),
    ("check", &["expect"]),
    ("verify", &["expect"]),
    ("log", &["say"]),
    ("comment", &["say"]),
    ("note", &["say"]),
    ("print", &["say"]),
    ("slow", &["slow_cpu", "slow_link"]),
    ("lose", &["drop"]),
    ("elect", &["elect_preferred", "elect_unclean"]),
    ("move", &["reassign"]),
    ("create", &["create_topic"]),
    ("delete", &["delete_topic", "delete_records"]),
    ("init_transactions", &["init"]),
    ("init_transaction", &["init"]),
    ("begin_transaction", &["begin"]),
    ("start_transaction", &["begin"]),
    ("send_offsets_to_transaction", &["send_offsets"]),
    ("commit_transaction", &["commit"]),
    ("end_transaction", &["commit", "abort"]),
    ("abort_transaction", &["abort"]),
    ("rollback", &["abort"]),
    ("written", &["acked"]),
    ("in_sync", &["isr"]),
    ("leads", &["leader"]),
    ("up", &["alive"]),
    ("running", &["alive"]),
    ("down", &["not"]),
];

/// What people name behind a verb, where it is its argument here: `kill_broker`.
const WHAT_IT_IS_DONE_TO: [&str; 6] = ["_broker", "_brokers", "_node", "_leader", "_consumer", "_network"];

/// The names that are meant by one that nobody here has, if it is a usual word for them.
pub fn by_other_name<'a>(given: &str, known: &[&'a str]) -> Vec<&'a str> {
    let lower = snake_case(given);
    let verb = WHAT_IT_IS_DONE_TO.iter().find_map(|what| lower.strip_suffix(what)).unwrap_or(&lower);
    let own = known.iter().copied().filter(|name| *name == verb);
    let meant = OTHER_NAMES.iter().find(|(other, _)| *other == verb).map_or(&[][..], |(_, meant)| meant);
    own.chain(meant.iter().filter_map(|meant| known.iter().copied().find(|name| name == meant))).collect()
}

/// `beginTransaction` and `begin-transaction` as `begin_transaction`.
fn snake_case(name: &str) -> String {
    let (mut snake, mut follows_lowercase) = (String::new(), false);
    for c in name.chars() {
        if follows_lowercase && c.is_uppercase() {
            snake.push('_');
        }
        snake.push(if c == '-' { '_' } else { c.to_ascii_lowercase() });
        follows_lowercase = c.is_lowercase();
    }
    snake
}

/// The words of ours that stand among Kafka's settings of a topic.
const OF_TOPICS: [&str; 3] = ["assignment", "partitions", "replication-factor"];

/// The setting that is meant by a name which Kafka does not know: `minInsyncReplicas`, `KAFKA_MIN_INSYNC_REPLICAS`.
pub fn setting(kind: ConfigKind, given: &str) -> Option<&'static str> {
    let letters = |name: &str| name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let bare = letters(given);
    let bare = ["kafkacfg", "kafka"].iter().find_map(|prefix| bare.strip_prefix(prefix)).unwrap_or(&bare);
    let ours = OF_TOPICS.into_iter().filter(|_| kind == ConfigKind::Topic);
    let known = || Definition::all(kind).iter().map(|definition| definition.name);
    let same = ours.chain(known()).find(|name| letters(name) == bare);
    // A topic's setting has a longer name where it is the default of all topics.
    let longer = || {
        known().filter(|name| bare.len() > 8 && letters(name).ends_with(bare)).min_by_key(|name| name.len())
    };
    same.or_else(longer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_known_by_the_names_of_other_tools() {
        for (kind, given, meant) in [
            (ConfigKind::Topic, "minInsyncReplicas", Some("min.insync.replicas")),
            (ConfigKind::Topic, "replication.factor", Some("replication-factor")),
            (ConfigKind::Topic, "replicationFactor", Some("replication-factor")),
            (ConfigKind::Broker, "KAFKA_MIN_INSYNC_REPLICAS", Some("min.insync.replicas")),
            (ConfigKind::Broker, "KAFKA_CFG_NUM_PARTITIONS", Some("num.partitions")),
            (ConfigKind::Broker, "replication.factor", Some("default.replication.factor")),
            (ConfigKind::Broker, "retention.ms", Some("log.retention.ms")),
            (ConfigKind::Producer, "batchSize", Some("batch.size")),
            (ConfigKind::Producer, "the weather", None),
        ] {
            assert_eq!(setting(kind, given), meant, "{given}");
        }
    }

    #[test]
    fn a_usual_word_names_what_is_there() {
        assert_eq!(by_other_name("stop", &["kill", "pause", "shutdown"]), ["shutdown", "kill", "pause"]);
        assert_eq!(by_other_name("wait-until", &["run_until"]), ["run_until"]);
        assert!(by_other_name("stop", &["holds"]).is_empty());
        assert_eq!(by_other_name("killBroker", &["kill"]), ["kill"]);
        assert_eq!(by_other_name("kill_broker", &["kill"]), ["kill"]);
        assert_eq!(by_other_name("stop-broker", &["shutdown"]), ["shutdown"]);
        assert!(by_other_name("weather", &["kill"]).is_empty());
    }
}
