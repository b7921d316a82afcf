//! Applies `--set` to the cluster's fields `machines` and `application`: `--set cores=2`,
//! `--set broker-0.costs.segment=5ms`, `--set consumer-1.throws_every=10`.
//!
//! A file may describe its machines or applications with steps instead. The value therefore also overrides the steps
//! that run before any time passes. Later steps are changes during the run, and keep their effect.

use crate::language::check::names::Names;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::numbers::in_json_terms;
use crate::language::grammar::step::{AfterExceptionWord, Application, Kind, Machines, Step};
use crate::language::grammar::words::{Many, Role};
use crate::language::syntax::json;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use kafka::collections::Collect;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The type of an entry of the field `machines` or `application`, which is also the argument of a step.
pub(super) trait Entry: Serialize + DeserializeOwned {
    /// The name of the field and of the step.
    const FIELD: &str;
    /// The key that lists the nodes which the entry describes.
    const NODES: &str;
    /// Whether an entry without that key describes all nodes.
    const DEFAULT_IS_ALL: bool;
    /// The other keys. A key whose value is an object is followed by a dot and one of that object's keys.
    const KEYS: &[&str];
    /// The error message for a `--set` that names no node which such an entry can describe.
    const NEEDS: &str;

    /// Returns the nodes that such an entry can describe.
    fn candidates(names: &Names) -> BTreeSet<String>;

    /// Returns the nodes that the entry describes, or `None` if they are known only during the run.
    fn nodes(&self, names: &Names) -> Option<BTreeSet<String>>;

    /// Returns the cluster's field, and the scenario's steps.
    fn field(scenario: &mut Scenario) -> (&mut Vec<Self>, &mut [Step]);

    /// Returns the argument of `step`, if it has this type.
    fn in_step(step: &mut Step) -> Option<&mut Self>;

    /// Removes the keys that no longer apply now that `--set` has changed `setting`.
    fn drop_dependent_keys(&mut self, _setting: &str) {}

    /// Returns whether `setting`, the name in a `--set` argument after any node, is a key of such an entry.
    fn has(setting: &str) -> bool {
        Self::KEYS.contains(&setting)
            || Self::KEYS.iter().any(|key| key.ends_with('.') && setting.starts_with(key))
    }
}

impl Entry for Machines {
    const FIELD: &str = "machines";
    const NODES: &str = "of";
    const DEFAULT_IS_ALL: bool = true;
    const KEYS: &[&str] = &["cores", "network", "disk", "seek", "page_cache", "heap", "tls", "costs."];
    const NEEDS: &str = "this setting describes the machine of a broker, as in broker-0.cores=2";

    fn candidates(names: &Names) -> BTreeSet<String> {
        names.all_brokers().map(|broker| broker.name.clone()).collect_btree_set()
    }

    fn nodes(&self, names: &Names) -> Option<BTreeSet<String>> {
        let Some(Many(roles)) = &self.of else { return Some(Self::candidates(names)) };
        roles.iter().map(|role| matches!(role, Role::Node(_)).then(|| role.to_string())).collect()
    }

    fn field(scenario: &mut Scenario) -> (&mut Vec<Self>, &mut [Step]) {
        (&mut scenario.cluster.machines.0, &mut scenario.steps)
    }

    fn in_step(step: &mut Step) -> Option<&mut Self> {
        if let Step::Machines(machines) = step.bare_mut() { Some(machines) } else { None }
    }
}

impl Entry for Application {
    const FIELD: &str = "application";
    const NODES: &str = "by";
    const DEFAULT_IS_ALL: bool = false;
    const KEYS: &[&str] = &[
        "processing_up_to",
        "throws_on",
        "throws_every",
        "throws_times",
        "after_exception",
        "attempts",
        "commits_last_record",
        "revocation_takes",
        "matches_at_broker",
    ];
    const NEEDS: &str = "this setting requires a consumer that is in a consumer group";

    fn candidates(names: &Names) -> BTreeSet<String> {
        let members = names.clients.iter().filter(|client| client.spec.settings.get("group.id").is_some());
        members.map(|client| client.name.clone()).collect_btree_set()
    }

    fn nodes(&self, _: &Names) -> Option<BTreeSet<String>> {
        Some(self.by.0.iter().cloned().collect_btree_set())
    }

    fn field(scenario: &mut Scenario) -> (&mut Vec<Self>, &mut [Step]) {
        (&mut scenario.cluster.application.0, &mut scenario.steps)
    }

    fn in_step(step: &mut Step) -> Option<&mut Self> {
        if let Step::Application(application) = step.bare_mut() { Some(application) } else { None }
    }

    fn drop_dependent_keys(&mut self, setting: &str) {
        if setting == "after_exception" && self.after_exception != Some(AfterExceptionWord::Retry) {
            self.attempts = None;
        }
    }
}

/// Sets the key `setting` to `value` for `node`, or for all nodes that can have it. `name` is the whole name in the
/// `--set` argument.
///
/// # Errors
/// If the setting applies to no node, or the value has the wrong form. The caller validates its range.
pub(super) fn set<E: Entry>(
    scenario: &mut Scenario,
    names: &Names,
    (name, node, setting): (&str, Option<&str>, &str),
    value: &str,
) -> Result<(), Problem> {
    let mut meant = E::candidates(names);
    meant.retain(|candidate| node.is_none_or(|node| node == candidate));
    if meant.is_empty() {
        return Err(Problem::new(format!("`--set {name}`: {}", E::NEEDS)));
    }
    let read = |entry: Value| {
        json::from_value::<E>(&entry).map_err(|error| {
            let path = setting
                .split('.')
                .fold(Path::default().key("cluster").key(E::FIELD), |path, key| path.key(key));
            let why = in_json_terms(&error.to_string(), &path);
            Problem::new(format!("`--set {name}={value}` is not valid: {why}"))
        })
    };
    let with = |mut entry: Value, value: Value| {
        *setting.split('.').fold(&mut entry, |object, key| &mut object[key]) = value;
        entry
    };
    let written = |entry: &E| serde_json::to_value(entry).expect("an entry serializes to JSON");
    let alone = |nodes: &BTreeSet<String>, value: &Value| {
        let is_default = E::DEFAULT_IS_ALL && node.is_none() && *nodes == meant;
        read(with(if is_default { json!({}) } else { json!({ E::NODES: nodes }) }, value.clone()))
    };
    // A value such as `5` is a number if the key takes one, and otherwise text.
    let parsed =
        serde_json::from_str(value).ok().filter(|it: &Value| !it.is_null() && alone(&meant, it).is_ok());
    let given = parsed.unwrap_or_else(|| Value::from(value));
    // Check the key and the form of the value before the file's own entries are changed.
    alone(&meant, &given)?;

    let (field, steps) = E::field(scenario);
    let start = first_wait(steps);
    let steps = steps[..start].iter_mut().filter_map(E::in_step);
    let (mut left, mut moved) = (meant.clone(), Vec::new());
    let entries = field.iter_mut().map(|entry| (entry, false)).chain(steps.map(|entry| (entry, true)));
    for (entry, is_step) in entries {
        let mut json = written(entry);
        match entry.nodes(names) {
            nodes if node.is_none() || nodes.as_ref() == Some(&meant) => {
                *entry = read(with(json, given.clone()))?;
                entry.drop_dependent_keys(setting);
                left = &left - &nodes.unwrap_or_default();
            }
            Some(nodes) if nodes.is_disjoint(&meant) => {}
            // The entry also describes other nodes, so the value needs an entry of its own that takes effect later. A
            // step would take effect later still, so its own value moves to the cluster's field.
            _ => {
                left.clone_from(&meant);
                let nodes = json!({ E::NODES: json[E::NODES] });
                if let Some(own) = take(&mut json, setting).filter(|_| is_step) {
                    moved.push(read(with(nodes, own))?);
                    *entry = read(json)?;
                }
            }
        }
    }
    field.extend(moved);
    if !left.is_empty() {
        field.push(alone(&left, &given)?);
    }
    Ok(())
}

/// Returns the index of the first step that lets time pass, or the number of steps.
fn first_wait(steps: &[Step]) -> usize {
    steps.iter().take_while(|step| step.kind() != Kind::Time && !step.waits()).count()
}

/// Returns the index of the first step that sets the key `setting` after time has passed, for `node` or for any node.
pub(super) fn changed_later<E: Entry>(
    scenario: &Scenario,
    names: &Names,
    node: Option<&str>,
    setting: &str,
) -> Option<usize> {
    let sets_it = |entry: &mut E| {
        let mut json = serde_json::to_value(&*entry).expect("an entry serializes to JSON");
        let is_meant = node.zip(entry.nodes(names)).is_none_or(|(node, nodes)| nodes.contains(node));
        is_meant && take(&mut json, setting).is_some()
    };
    let mut later = first_wait(&scenario.steps)..scenario.steps.len();
    later.find(|index| E::in_step(&mut scenario.steps[*index].clone()).is_some_and(sets_it))
}

/// Removes the value at the dotted path `setting` from `entry`, and returns it.
fn take(entry: &mut Value, setting: &str) -> Option<Value> {
    match setting.split_once('.') {
        Some((key, rest)) => take(entry.get_mut(key)?, rest),
        None => entry.as_object_mut()?.remove(setting),
    }
}
