//! Applies one definition of a Compose project or service to an earlier one. Both have the long syntax.

use crate::formats::yaml::tree::{Value, Yaml};

/// The lists that replace an earlier one.
const REPLACED: [&str; 3] = ["command", "entrypoint", "test"];

/// The lists in which an item replaces the earlier one with the same `target`.
const BY_TARGET: [&str; 3] = ["volumes", "secrets", "configs"];

/// `key` is that of both values. A value with `!reset` is removed.
pub(super) fn merge(key: &str, earlier: &mut Yaml, later: Yaml) {
    if later.replaces || REPLACED.contains(&key) && matches!(later.value, Value::List(_)) {
        *earlier = later;
        return;
    }
    match (&mut earlier.value, later.value) {
        (Value::Map(entries), Value::Map(further)) => {
            for (name, value) in further {
                match entries.get_mut(&name) {
                    Some(own) => merge(&name, own, value),
                    None => _ = entries.insert(name, value),
                }
            }
        }
        (Value::List(items), Value::List(further)) => {
            if BY_TARGET.contains(&key) {
                let targets = std::collections::BTreeSet::from_iter(
                    further.iter().map(|item| item.text_at(&["target"])),
                );
                items.retain(|item| !targets.contains(&item.text_at(&["target"])));
            }
            items.extend(further);
        }
        (Value::Map(_) | Value::List(_), Value::Null) => {}
        (_, value) => *earlier = Yaml { value, ..later },
    }
}

/// Removes each key whose value is `!reset null`.
pub(super) fn remove_resets(value: &mut Yaml) {
    if let Value::Map(entries) = &mut value.value {
        entries.retain(|_, own| !(own.replaces && own.is_null()));
        entries.values_mut().for_each(remove_resets);
    }
}
