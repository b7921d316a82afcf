//! Suggests the most similar Kafka setting name for a misspelt one.

use super::definition::Definition;
use super::{ConfigKind, is_passed_on};

/// Returns whether a name is neither a setting of this kind in any release, nor an evident typo of one. Java's clients
/// ignore such a name, or hand it to a plugin such as a serializer.
pub fn is_foreign(kind: ConfigKind, name: &str) -> bool {
    let is_of_any_kind = ConfigKind::ALL.iter().any(|other| Definition::find(*other, name).is_some());
    Definition::find(kind, name).is_none()
        && !is_passed_on(kind, name)
        && (is_of_any_kind || nearest(kind, name).is_none())
}

/// Returns the setting that the user probably meant by the unknown name `name`.
pub(super) fn nearest(kind: ConfigKind, name: &str) -> Option<&'static str> {
    with_other_prefix_or_unit(kind, name).or_else(|| with_few_edits(kind, name))
}

/// Finds the setting that the user meant if `name` wrongly includes or omits the prefix `log.`, or ends in a time unit
/// other than `.ms`. Broker and topic settings often differ in this way, such as `log.retention.hours` and
/// `retention.ms`.
fn with_other_prefix_or_unit(kind: ConfigKind, name: &str) -> Option<&'static str> {
    let bare = name.strip_prefix("log.").unwrap_or(name);
    let stem = [".hours", ".minutes", ".seconds"].iter().find_map(|unit| bare.strip_suffix(unit));
    let find = |wanted: &str| {
        let mut known = Definition::all(kind).iter().map(|definition| definition.name);
        known.find(|known| known.strip_prefix("log.").unwrap_or(known) == wanted)
    };
    find(bare).or_else(|| find(&format!("{}.ms", stem?)))
}

/// Returns the setting whose name is most similar to `name`, if it differs by at most three edits.
fn with_few_edits(kind: ConfigKind, name: &str) -> Option<&'static str> {
    let known = Definition::all(kind).iter().map(|definition| definition.name);
    // Skip setting names whose length differs from that of `name` by more than three: their edit distance is too large
    // for a suggestion. This also avoids computing the edit distance for a very long `name`.
    let near = known.filter(|known| known.len().abs_diff(name.len()) <= 3);
    near.map(|known| (edits(known, name), known)).min().filter(|(edits, _)| *edits <= 3).map(|(_, name)| name)
}

/// Returns the Levenshtein distance: the number of byte insertions, deletions and replacements between two strings.
fn edits(one: &str, other: &str) -> usize {
    let mut row: Vec<usize> = (0..=other.len()).collect();
    for (index, byte) in one.bytes().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], index + 1);
        for (column, other_byte) in other.bytes().enumerate() {
            let replaced = diagonal + usize::from(byte != other_byte);
            diagonal = row[column + 1];
            row[column + 1] = replaced.min(diagonal + 1).min(row[column] + 1);
        }
    }
    row[other.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_plugins_and_of_other_clients_are_foreign() {
        let is_foreign = |name| is_foreign(ConfigKind::Producer, name);
        assert!(["schema.registry.url", "group.id", "fetch.max.bytes"].into_iter().all(is_foreign));
        assert!(!["acks", "ack", "linger.msec", "timeout.ms", "sasl.username"].into_iter().any(is_foreign));
    }

    #[test]
    fn a_typo_gets_a_suggestion_and_an_unrelated_name_does_not() {
        assert_eq!(edits("kitten", "sitting"), 3);
        assert_eq!(edits("", "abc"), 3);
        assert_eq!(edits("abc", "abc"), 0);
        for (kind, given, near) in [
            (ConfigKind::Topic, "min.insync.replica", Some("min.insync.replicas")),
            (ConfigKind::Broker, "replica.lag.time.max.msec", Some("replica.lag.time.max.ms")),
            (ConfigKind::Topic, "retention.hours", Some("retention.ms")),
            (ConfigKind::Topic, "log.retention.bytes", Some("retention.bytes")),
            (ConfigKind::Broker, "retention.hours", Some("log.retention.hours")),
            (ConfigKind::Producer, "akcs", Some("acks")),
            (ConfigKind::Producer, "the weather", None),
            (ConfigKind::Consumer, "", None),
        ] {
            assert_eq!(nearest(kind, given), near, "{given}");
        }
    }
}
