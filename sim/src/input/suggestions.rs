//! Suggests corrections for invalid JSON, and for unknown keys that no similarly spelled name explains.

use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::slips::snake_case;
use std::ops::Range;

/// Recognises a common JSON syntax mistake in `text`, such as an extra comma. Returns an explanation, and the byte
/// range of `text` to underline in the error message.
///
/// `said` is the JSON parser's error message. `at` is the position of the unexpected character. `place` is the byte
/// range of the token before that character.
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
            "there is an extra comma".to_owned(),
            "JSON allows no comma after the last element of an array or the last member of an object"
                .to_owned(),
        ),
        _ if said.starts_with("control character") => (
            place,
            "a string must end on the line on which it starts".to_owned(),
            "is a closing `\"` missing? Inside a string, write a line break as \\n".to_owned(),
        ),
        _ if said == "invalid escape" => (
            place,
            "this backslash does not start a valid JSON escape sequence".to_owned(),
            "inside a JSON string, write a backslash as \\\\".to_owned(),
        ),
        _ if rest.starts_with("```") => (
            here(3),
            "this is a Markdown code fence".to_owned(),
            "remove the lines that start with ```".to_owned(),
        ),
        Some('/' | '#') if !(before.is_empty() && first == Some('#')) => (
            here(1),
            "this character is not valid JSON, and does not start a valid comment".to_owned(),
            "in a scenario, a comment starts with `//` or is enclosed in `/*` and `*/`; a recording \
                 of a real cluster cannot have comments"
                .to_owned(),
        ),
        Some(quote @ ('\'' | '`' | '´' | '‘' | '’' | '‚' | '“' | '”' | '„' | '«' | '»' | '″')) => {
            (
                here(quote.len_utf8()),
                format!("a string needs straight double quotes, not {quote}"),
                "write strings like \"orders\". Use a code editor, because word processors replace \
                     straight quotes with curly quotes"
                    .to_owned(),
            )
        }
        Some(',') => (
            here(1),
            "there is an extra comma".to_owned(),
            "JSON separates array elements and object members with exactly one comma".to_owned(),
        ),
        Some(odd) if (odd.is_whitespace() && !odd.is_ascii()) || ('\u{200b}'..='\u{200f}').contains(&odd) => {
            (
                here(odd.len_utf8()),
                format!("there is an invisible character here: U+{:04X}", u32::from(odd)),
                "replace the invisible character with a space".to_owned(),
            )
        }
        Some(_) if said.starts_with("expected `,` or") && text[..at].ends_with('"') => (
            here(word.len().max(1)),
            "unexpected text after the end of a string".to_owned(),
            "write a `\"` inside a string as \\\"".to_owned(),
        ),
        Some('"' | '{' | '[') if said.starts_with("expected `,` or") => (
            here(1),
            "a comma is missing before this entry".to_owned(),
            "JSON separates array elements and object members with exactly one comma".to_owned(),
        ),
        Some('=') if said == "expected `:`" => (
            here(1),
            "expected a colon between the key and its value".to_owned(),
            "for example: \"brokers\": 3".to_owned(),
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
                    ("a key needs double quotes".to_owned(), format!("\"{word}\""))
                }
                Some(literal) => (format!("`{word}` is not a JSON value"), literal.to_owned()),
                None => ("a string needs double quotes".to_owned(), format!("\"{word}\"")),
            };
            (here(word.len()), what, format!("did you mean {meant}?"))
        }
        _ => return None,
    };
    Some((Problem::new(what).help(help), range))
}

/// Words that users may write by mistake for an action or a condition in a scenario file, such as `crash` for `kill`.
/// Each word is listed with the valid names that the error message suggests.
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
    ("repair", &["heal"]),
    ("recover", &["restart", "heal"]),
    ("clog", &["cut"]),
    ("unclog", &["heal"]),
    ("firewall", &["cut"]),
    ("blackhole", &["cut"]),
    ("block_listener", &["cut"]),
    ("packet_loss", &["slow_link"]),
    ("lose_packets", &["slow_link"]),
    ("loss", &["slow_link"]),
    ("new_address", &["restart"]),
    ("change_address", &["restart"]),
    ("change_ip", &["restart"]),
    ("reschedule", &["shutdown", "restart"]),
    ("delete_pod", &["shutdown", "restart"]),
    ("rollout", &["rolling_restart"]),
    ("listener", &["advertise"]),
    ("listeners", &["advertise"]),
    ("advertised_listener", &["advertise"]),
    ("advertised_listeners", &["advertise"]),
    ("dns", &["dns_outage"]),
    ("dns_failure", &["dns_outage"]),
    ("fail_dns", &["dns_outage"]),
    ("stop_dns", &["dns_outage"]),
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
    ("log_start", &["replica"]),
    ("log_start_offset", &["replica"]),
    ("latest_value", &["latest"]),
    ("written", &["acked"]),
    ("in_sync", &["isr"]),
    ("leads", &["leader"]),
    ("up", &["alive"]),
    ("running", &["alive"]),
    ("down", &["not"]),
    ("dead", &["not"]),
    ("stable", &["group"]),
    ("rebalanced", &["group"]),
    ("rebalancing", &["group"]),
    ("joined", &["group"]),
    ("members", &["group"]),
    ("generation", &["group"]),
    ("assigned", &["owns"]),
    ("assignment", &["owns"]),
    ("processed", &["results"]),
    ("twice", &["results"]),
    ("duplicate", &["results"]),
    ("duplicated", &["results"]),
    ("duplicates", &["results"]),
    ("consumed", &["read"]),
    ("received", &["read"]),
    ("delivered", &["acked", "read"]),
    ("acknowledged", &["acked"]),
    ("produced", &["acked"]),
    ("sent", &["acked"]),
    ("rejected", &["failed"]),
    ("elected", &["leader", "controller"]),
    ("high_watermark", &["replica"]),
    ("hw", &["replica"]),
    ("log_end_offset", &["replica"]),
    ("leo", &["replica"]),
    ("truncated", &["replica"]),
    ("replicated", &["replica", "isr"]),
    ("lso", &["last_stable_offset"]),
    ("aborted", &["transaction"]),
    ("latency", &["waited"]),
    ("errors", &["metric"]),
    ("no_send_failed", &["expect_clients"]),
    ("read_once", &["expect_clients"]),
    ("groups_progress", &["expect_clients"]),
    ("clients", &["expect_clients"]),
    ("no_damage", &["expect_clients"]),
    ("available", &["expect_clients"]),
    ("healthy", &["expect_clients"]),
    ("progress", &["expect_clients"]),
];

/// Suffixes that users mistakenly append to the action of a scenario step, as in `kill_broker`. The target belongs in
/// the action's argument.
const ARGUMENT_SUFFIXES: [&str; 6] = ["_broker", "_brokers", "_node", "_leader", "_consumer", "_network"];

/// Returns the names in `known` for which the unknown name `given` is a common synonym.
pub fn by_other_name<'a>(given: &str, known: &[&'a str]) -> Vec<&'a str> {
    let lower = snake_case(given);
    let verb = ARGUMENT_SUFFIXES.iter().find_map(|what| lower.strip_suffix(what)).unwrap_or(&lower);
    let own = known.iter().copied().filter(|name| *name == verb);
    let meant = OTHER_NAMES.iter().find(|(other, _)| *other == verb).map_or(&[][..], |(_, meant)| meant);
    own.chain(meant.iter().filter_map(|meant| known.iter().copied().find(|name| name == meant))).collect()
}

/// The hint for a user who has written a part of the step `expect_clients` as a condition.
pub const EXPECT_CLIENTS: &str = "this is a step of its own: {\"expect_clients\": \"ok\"}, or with one of \
    `no-send-failed`, `read-once` and `groups-progress`";

/// Returns whether an unknown condition stands for the step `expect_clients`.
pub fn means_expect_clients(given: &str) -> bool {
    !by_other_name(given, &["expect_clients"]).is_empty()
}

/// Returns the names in `known` that a word of the unknown name `given` stands for, such as `group` for `is_stable`.
pub fn by_its_words<'a>(given: &str, known: &[&'a str]) -> Vec<&'a str> {
    let mut meant = Vec::new();
    for name in snake_case(given).split('_').flat_map(|word| by_other_name(word, known)) {
        if !meant.contains(&name) {
            meant.push(name);
        }
    }
    meant
}

/// The hint for a user who wrote a key such as `timestamp` in a `produce` or `workload` step. The key belongs in a
/// `records` step, which configures the records that later steps send.
pub const RECORDS_STEP: &str = "set timestamps, generated keys and tombstones in a `records` step before this step: \
    {\"records\": {\"timestamp\": \"-24h\", \"keys\": {\"count\": 10}, \"tombstones\": \"10%\"}}";

/// Returns whether the unknown key `given` is misplaced: the user wrote it in a `produce` or `workload` step, but it
/// belongs in a `records` step, as `timestamp` does. The kind of step is recognised from `known`, the step's valid
/// keys.
pub fn belongs_in_records(given: &str, known: &[&str]) -> bool {
    let keys = ["timestamp", "timestamps", "key", "keys", "distribution", "tombstone", "tombstones"];
    keys.contains(&given) && ["to", "every", "size"].iter().all(|key| known.contains(key))
}

/// Returns whether the unknown key `given` belongs in `cluster.machines`, but is in `cluster` or at the top level of
/// the file. The place is recognised from `known`, the keys that are valid there.
pub fn belongs_in_machines(given: &str, known: &[&str]) -> bool {
    ["machines", "machine", "cores", "page_cache", "heap", "costs"].contains(&given)
        && ["brokers", "verdicts"].iter().any(|key| known.contains(key))
}

/// The hint for a user who wrote `refused` inside the argument of a step.
pub const REFUSED: &str = "an admin step takes `refused` next to its name: \
    {\"reassign\": {\"orders-0\": [1, 2]}, \"refused\": \"INVALID_REPLICA_ASSIGNMENT\"}";

/// Keys that users write in `cluster` or at the top of a file, each with the hint that names the right place.
const MISPLACED_KEYS: [(&[&str], &str); 8] = [
    (
        &["rack", "racks", "zone", "zones", "availability_zones"],
        "a rack is the setting `broker.rack` of each broker: \
         \"brokers\": {\"broker-0\": {\"broker.rack\": \"a\"}, \"broker-1\": {\"broker.rack\": \"b\"}}",
    ),
    (
        &["release", "releases", "version", "versions", "kafka_version", "era"],
        "the keys of `verdicts` are the releases that the file runs in: \"verdicts\": {\"3.9\": \"holds\"}. \
         `cluster.eras` gives single nodes another release",
    ),
    (
        &["partitions", "replication_factor", "replicas"],
        "this belongs to a topic: \"topics\": {\"orders\": {\"partitions\": 3, \"replication-factor\": 3}}",
    ),
    (
        &["producer", "producers", "groups"],
        "producers and group members are entries of `cluster.clients`: \
         \"clients\": {\"producer-1\": {\"acks\": \"all\"}, \"consumer-1\": {\"group.id\": \"billing\"}}",
    ),
    (
        &["dns", "vacant"],
        "this belongs in `cluster.network`: \"network\": {\"dns\": {\"delay\": \"5s\"}, \"vacant\": \"reset\"}",
    ),
    (
        &["listeners", "advertised_listeners", "advertised"],
        "`cluster.advertise` has the host of each listener: \"advertise\": {\"clients\": \"address\"}",
    ),
    (
        &["bootstrap", "bootstrap_servers"],
        "this is a setting of a client: \"clients\": {\"producer-1\": {\"bootstrap.servers\": \"broker-0\"}}",
    ),
    (&["kraft", "zookeeper", "mode"], "`cluster.controller` is \"kraft\" or \"zookeeper\""),
];

/// Returns the hint that names the right place for the unknown key `given`, if it has one elsewhere. The place at
/// which the user wrote it is recognised from `known`, the keys that are valid there.
pub fn right_place(given: &str, known: &[&str]) -> Option<&'static str> {
    // The user may mean the word `reset`, with which a connection is refused.
    if given == "refused" && !known.contains(&"unreachable") {
        return Some(REFUSED);
    }
    if !known.contains(&"brokers") && !known.contains(&"verdicts") {
        return None;
    }
    let given = snake_case(given);
    MISPLACED_KEYS.iter().find(|(keys, _)| keys.contains(&given.as_str())).map(|(_, hint)| *hint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn synonyms_suggest_only_known_names() {
        assert_eq!(by_other_name("stop", &["kill", "pause", "shutdown"]), ["shutdown", "kill", "pause"]);
        assert_eq!(by_other_name("wait-until", &["run_until"]), ["run_until"]);
        assert!(by_other_name("stop", &["holds"]).is_empty());
        assert_eq!(by_other_name("killBroker", &["kill"]), ["kill"]);
        assert_eq!(by_other_name("kill_broker", &["kill"]), ["kill"]);
        assert_eq!(by_other_name("stop-broker", &["shutdown"]), ["shutdown"]);
        assert!(by_other_name("weather", &["kill"]).is_empty());
        assert_eq!(by_other_name("packetLoss", &["cut", "slow_link"]), ["slow_link"]);
        assert_eq!(by_other_name("dns-failure", &["dns_outage"]), ["dns_outage"]);
    }
}
