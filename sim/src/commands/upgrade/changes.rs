//! The rules, fixes and defaults in which two releases differ.

use kafka::config::{ConfigKind, DefaultValue, Definition};
use kafka::era::{Era, Release};
use kafka::fixes::Fix;
use kafka::rules::{RuleValue, Rules, is_minor, quorum};

/// The differences between two releases. If `to` is older than `from`, they describe a downgrade.
#[derive(Clone, Debug)]
pub struct Upgrade {
    /// The release before the upgrade.
    pub from: Release,
    /// The release after the upgrade.
    pub to: Release,
    /// The bugs that the upgrade fixes.
    pub gone: Vec<&'static Fix>,
    /// The bugs that the upgrade introduces.
    pub new: Vec<&'static Fix>,
    /// The rules that change in the upgrade for a reason other than a fixed bug or a new bug.
    pub decisions: Vec<Decision>,
    /// The settings whose defaults differ, or that only one of the releases has.
    pub settings: Vec<Setting>,
}

/// A rule that differs between the two Kafka releases of an upgrade.
#[derive(Clone, Debug)]
pub struct Decision {
    /// The name of the rule.
    pub rule: &'static str,
    /// A description of the rule.
    pub about: &'static str,
    /// How Kafka behaves before the upgrade.
    pub before: RuleValue,
    /// How Kafka behaves after the upgrade.
    pub after: RuleValue,
}

/// A setting that an upgrade adds, removes, or gives another default.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Setting {
    /// Whether the setting belongs to a broker, topic, producer or consumer.
    pub kind: ConfigKind,
    /// The name of the setting.
    pub name: &'static str,
    /// The default before the upgrade; `None` if that release does not have the setting.
    pub before: Option<DefaultValue>,
    /// The default after the upgrade; `None` if that release does not have the setting.
    pub after: Option<DefaultValue>,
}

impl Setting {
    /// Returns whether both releases have the setting, so that only its default changes.
    pub(crate) fn is_in_both(&self) -> bool {
        self.before.is_some() && self.after.is_some()
    }
}

/// Returns the entries of a default value, without what is only notation: the brackets of a list, the order of a map,
/// and whether an assignor is named by its class.
fn meaning(name: &str, default: DefaultValue) -> Option<Vec<String>> {
    let DefaultValue::Value(value) = default else { return None };
    let entry = |text: &str| {
        let text = text.trim_matches(['[', ']', '\'']);
        match text.strip_prefix("org.apache.kafka.coordinator.group.assignor.") {
            Some(class) => class.trim_end_matches("Assignor").to_lowercase(),
            None => text.to_owned(),
        }
    };
    let mut entries: Vec<String> = value.split(',').map(entry).collect();
    if name.ends_with(".map") {
        entries.sort();
    }
    Some(entries)
}

impl Upgrade {
    /// Compares two Kafka releases, and returns what changes in an upgrade from `from` to `to`: bugs, other behaviour
    /// and default settings.
    pub fn between(from: Release, to: Release) -> Upgrade {
        // If the older release has no KRaft, assume that the cluster stays on ZooKeeper, provided that both releases
        // support it.
        let keeps_zookeeper =
            from.has_zookeeper() && to.has_zookeeper() && !Era::of(from.min(to)).has_quorum();
        let flaws = |had: Release, has: Release| {
            let goes = |fix: &&Fix| fix.is_flaw_of(had) && !fix.is_flaw_of(has);
            let mut flaws: Vec<&Fix> = Fix::all().iter().filter(goes).collect();
            flaws.retain(|fix| !(keeps_zookeeper && fix.is_of_quorum()));
            flaws.sort_by_key(|fix| (fix.side, fix.weight, fix.part));
            flaws
        };
        let (gone, new) = (flaws(from, to), flaws(to, from));
        let explained = |rule: &str| gone.iter().chain(&new).any(|fix| fix.rules().contains(&rule));
        // Skip a bug that was both introduced and fixed between the two releases, because neither release has it. The
        // simulator's switch for the fix, `rule`, still differs between them. Without this check, that difference would
        // be listed as a change of behaviour.
        let is_past = |rule: &str, value: &RuleValue| {
            let came_later =
                |fix: &&Fix| !fix.introduced.is_empty() && !from.min(to).has_change(&fix.introduced);
            Fix::all()
                .iter()
                .filter(came_later)
                .any(|fix| fix.number == value.source && fix.rules().contains(&rule))
        };
        let never_asked = if keeps_zookeeper { quorum::names() } else { Vec::new() };
        let (old, other) = (Rules::of(from).values(), Rules::of(to).values());
        let mut decisions = Vec::new();
        for (index, info) in Rules::list().iter().enumerate() {
            let value = |name: &str| {
                *info
                    .values
                    .iter()
                    .find(|value| value.name == name)
                    .expect("a release rule's value is in its list of values")
            };
            let (before, after) = (value(old[index].1), value(other[index].1));
            let is_asked = !never_asked.contains(&info.name) && !is_past(info.name, &after);
            // Minor rules would bury the changes that matter. `trial eras --list` shows them.
            if before != after && is_asked && !explained(info.name) && !is_minor(info.name) {
                decisions.push(Decision { rule: info.name, about: info.about, before, after });
            }
        }
        let defaults = |(kind, definition): (ConfigKind, &'static Definition)| {
            let (before, after) = (definition.default_in(from), definition.default_in(to));
            let [old, new] = [before, after].map(|default| meaning(definition.name, default?));
            let is_only_notation = old.is_some() && old == new;
            (before != after && !is_only_notation).then_some(Setting {
                kind,
                name: definition.name,
                before,
                after,
            })
        };
        let all = ConfigKind::ALL
            .into_iter()
            .flat_map(|kind| Definition::all(kind).iter().map(move |one| (kind, one)));
        Upgrade { from, to, gone, new, decisions, settings: all.filter_map(defaults).collect() }
    }

    /// Explains why `rule` differs between the two releases of this upgrade. Returns one sentence for each KIP or Kafka
    /// issue that changed the rule.
    pub fn because_of(&self, rule: &str) -> Vec<String> {
        let flaws = self.gone.iter().chain(&self.new).filter(|fix| fix.rules().contains(&rule));
        let describe = |source: &str, before: &str, after: &str| format!("{source}: {before} → {after}");
        let descriptions: Vec<String> =
            flaws.map(|fix| describe(&fix.number, fix.before, fix.after)).collect();
        match self.decisions.iter().find(|decision| decision.rule == rule) {
            Some(Decision { before, after, .. }) if descriptions.is_empty() => {
                vec![describe(after.source, before.about.trim(), after.about.trim())]
            }
            _ => descriptions,
        }
    }

    /// Takes the names of rules, and returns those that differ between the two releases of this upgrade.
    pub fn changed(&self, rules: &[&'static str]) -> Vec<&'static str> {
        let (old, other) = (Rules::of(self.from).values(), Rules::of(self.to).values());
        let differs = |rule: &&str| {
            old.iter().zip(&other).any(|(before, after)| before.0 == *rule && before.1 != after.1)
        };
        rules.iter().copied().filter(differs).collect()
    }
}
