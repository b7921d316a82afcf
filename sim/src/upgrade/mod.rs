//! What an upgrade would fix, and what it would make worse: every behaviour in which two releases differ ([`kafka::fixes`]), and
//! the stories in which it can be seen.
//!
//! 1. [`Upgrade::between`] compares the releases: flaws that go, flaws that come, decisions that no flaw explains, defaults.
//! 2. `seen` looks for a story that ends otherwise because of a change. It runs the story in both releases, and in the newer one
//!    with the old decision: only what makes the difference is named.
//! 3. `told` puts it into words, and into data.

mod seen;
mod told;

pub(crate) use seen::effect;
pub use seen::{Seen, stories};
pub use told::{json, text};

use kafka::config::{ConfigKind, DefaultValue, Definition};
use kafka::era::{Era, Release};
use kafka::fixes::Fix;
use kafka::rules::{RuleValue, Rules, quorum};

/// What is otherwise in the newer of two releases. They may also be given in the other order: then it is what a way back costs.
#[derive(Clone, Debug)]
pub struct Upgrade {
    /// The release that runs today.
    pub from: Release,
    /// The one that may take its place.
    pub to: Release,
    /// Flaws that it has no more.
    pub gone: Vec<&'static Fix>,
    /// Flaws that it brings.
    pub new: Vec<&'static Fix>,
    /// Decisions that differ, and that are no flaw's.
    pub decisions: Vec<Decision>,
    /// Settings whose defaults differ, or that only one of them has.
    pub settings: Vec<Setting>,
}

/// A rule that decides otherwise.
#[derive(Clone, Debug)]
pub struct Decision {
    /// Its name.
    pub rule: &'static str,
    /// What it decides.
    pub about: &'static str,
    /// What it decided before.
    pub before: RuleValue,
    /// What it decides afterwards.
    pub after: RuleValue,
}

/// A setting that is not the same.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Setting {
    /// Whose.
    pub kind: ConfigKind,
    /// Its name.
    pub name: &'static str,
    /// Its default before; none if the release does not know it.
    pub before: Option<DefaultValue>,
    /// Its default afterwards, likewise.
    pub after: Option<DefaultValue>,
}

const KINDS: [ConfigKind; 4] =
    [ConfigKind::Broker, ConfigKind::Topic, ConfigKind::Producer, ConfigKind::Consumer];

impl Upgrade {
    /// Compares two releases.
    pub fn between(from: Release, to: Release) -> Upgrade {
        // Who comes from a release with ZooKeeper alone keeps it as long as there is one.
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
        // A rule whose flaw came and went between the two may have another value, and decides nothing otherwise.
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
                *info.values.iter().find(|value| value.name == name).expect("a rule lists its values")
            };
            let (before, after) = (old[index].1, other[index].1);
            let (before, after) = (value(before), value(after));
            let is_asked = !never_asked.contains(&info.name) && !is_past(info.name, &after);
            if before != after && is_asked && !explained(info.name) {
                decisions.push(Decision { rule: info.name, about: info.about, before, after });
            }
        }
        let defaults = |(kind, definition): (ConfigKind, &'static Definition)| {
            let (before, after) = (definition.default_in(from), definition.default_in(to));
            (before != after).then_some(Setting { kind, name: definition.name, before, after })
        };
        let all = KINDS.into_iter().flat_map(|kind| Definition::all(kind).iter().map(move |one| (kind, one)));
        Upgrade { from, to, gone, new, decisions, settings: all.filter_map(defaults).collect() }
    }

    /// What made a rule decide otherwise: a sentence for each number.
    pub fn because_of(&self, rule: &str) -> Vec<String> {
        let flaws = self.gone.iter().chain(&self.new).filter(|fix| fix.rules().contains(&rule));
        let told: Vec<String> =
            flaws.map(|fix| format!("{}: {} → {}", fix.number, fix.before, fix.after)).collect();
        match self.decisions.iter().find(|decision| decision.rule == rule) {
            Some(Decision { before, after, .. }) if told.is_empty() => {
                vec![format!("{}: {} → {}", after.source, before.about.trim(), after.about.trim())]
            }
            _ => told,
        }
    }

    /// Those of these rules that decide otherwise.
    fn changed(&self, rules: &[&'static str]) -> Vec<&'static str> {
        let (old, other) = (Rules::of(self.from).values(), Rules::of(self.to).values());
        let differs = |rule: &&str| {
            old.iter().zip(&other).any(|(before, after)| before.0 == *rule && before.1 != after.1)
        };
        rules.iter().copied().filter(differs).collect()
    }
}
