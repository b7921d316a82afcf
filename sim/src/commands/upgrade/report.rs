//! Formats the upgrade report as text or JSON.

use super::changes::{Decision, Setting, Upgrade};
use super::conditions::conditions_in_words;
use super::stories::Seen;
use super::worse::Worse;
use kafka::config::DefaultValue;
use kafka::era::Release;
use kafka::fixes::{Fix, Here, Side, Weight, WhyNot};
use serde_json::{Value as Json, json};
use simulator::base::layout::{counted, page, wrapped};
use std::collections::BTreeMap;

type Stories = BTreeMap<&'static str, Seen>;

/// Formats the report on a Kafka upgrade as text. What gets worse comes before what is fixed, broker changes come
/// before client changes, and the most severe changes come first. For bugs that are rarely encountered
/// (`Weight::Rare`), only their number is printed, unless `all` is set. The scenarios that end `worse` come first.
pub fn text(upgrade: &Upgrade, stories: &Stories, worse: &[Worse], all: bool) -> String {
    let Upgrade { from, to, gone, new, decisions, settings } = upgrade;
    let mut page = Page { from: *from, to: *to, text: String::new(), all };
    if gone.is_empty() && new.is_empty() && decisions.is_empty() && settings.is_empty() {
        page.say(0, &format!("Kafka {to} has no known differences in behaviour from {from}."));
        return page.text;
    }
    let [fixed_bugs, new_bugs] = [gone, new].map(|bugs| counted(bugs.len() as u64, "bug", "bugs"));
    let changed_count = settings.iter().filter(|setting| setting.is_in_both()).count();
    page.say(
        0,
        &format!(
            "Moving from Kafka {from} to {to} fixes {fixed_bugs}, introduces {new_bugs}, and changes \
             {changed_count} default values."
        ),
    );
    page.say(0, "Trial does not simulate the bugs marked with *; `--format json` gives the reasons.");
    if from.has_zookeeper() && !to.has_zookeeper() {
        page.say(
            0,
            &format!(
                "Kafka {to} does not support ZooKeeper: migrate a ZooKeeper cluster to KRaft first, in 3.9 \
             at the latest."
            ),
        );
    }
    if !worse.is_empty() {
        page.heading("Scenarios that end worse");
        worse.iter().for_each(|worse| page.worse(worse));
    }
    let (priced, gone): (Vec<&Fix>, Vec<&Fix>) = gone.iter().partition(|fix| fix.has_price());
    if !priced.is_empty() {
        page.heading("Changes with a downside: check them before you upgrade");
        priced.iter().for_each(|fix| page.flaw(fix, story_of(fix, stories)));
    }
    for (fixes, fixed_or_introduced) in [(new, "introduced"), (&gone, "fixed")] {
        for (side, broker_or_client) in [(Side::Broker, "Broker"), (Side::Client, "Client")] {
            let own: Vec<&Fix> = fixes.iter().copied().filter(|fix| fix.side == side).collect();
            if !own.is_empty() {
                page.heading(&format!("{broker_or_client} bugs that are {fixed_or_introduced}"));
                page.flaws(&own, stories);
            }
        }
    }
    if !decisions.is_empty() {
        page.heading("Other changes in behaviour");
        decisions.iter().for_each(|decision| page.decision(decision));
    }
    page.settings(settings);
    page.text
}

/// Returns the built-in scenario that demonstrates the Kafka bug fix `fix`, if any. Scenarios are looked up by Kafka
/// issue number, which several fixes can share. A scenario is therefore returned only if it demonstrates rules that
/// this particular fix changes.
fn story_of<'a>(fix: &Fix, stories: &'a Stories) -> Option<&'a Seen> {
    stories.get(fix.number.as_str()).filter(|seen| seen.rules.iter().all(|rule| fix.rules().contains(rule)))
}

struct Page {
    from: Release,
    to: Release,
    text: String,
    all: bool,
}

const WEIGHTS: [(Weight, &str); 3] = [
    (Weight::Outcome, "Bugs that can change the outcome of an incident"),
    (Weight::Nuisance, "Bugs that cause a pause, a flood of requests, or a misleading response"),
    (Weight::Rare, "Rare bugs"),
];

impl Page {
    fn say(&mut self, indent: usize, text: &str) {
        let text = format!("{:indent$}{text}", "");
        self.text.extend(wrapped(&text, page()).iter().map(|line| format!("{line}\n")));
    }

    fn heading(&mut self, text: &str) {
        self.text += &format!("\n── {text}\n");
    }

    fn flaws(&mut self, fixes: &[&Fix], stories: &Stories) {
        for (weight, bug_category) in WEIGHTS {
            let own: Vec<&&Fix> = fixes.iter().filter(|fix| fix.weight == weight).collect();
            if own.is_empty() {
                continue;
            }
            if weight == Weight::Rare && !self.all {
                let count = own.len();
                self.text += &format!("\n{bug_category}: {count} not shown; add `--all` to list them.\n");
                continue;
            }
            self.text += &format!("\n{bug_category}: {}\n", own.len());
            for same_part in own.chunk_by(|one, next| one.part == next.part) {
                self.say(1, &format!("{}:", same_part[0].part));
                same_part.iter().for_each(|fix| self.flaw(fix, story_of(fix, stories)));
            }
        }
    }

    fn flaw(&mut self, fix: &Fix, seen: Option<&Seen>) {
        let mark = if matches!(fix.here, Here::Left(_)) { "*" } else { "" };
        let only = match fix.here {
            Here::Left(WhyNot::Transactions) => "With transactions: ",
            Here::Left(WhyNot::NewProtocol) => "With group.protocol=consumer: ",
            _ => "",
        };
        self.say(3, &format!("{}{mark}  {only}{}", fix.number, fix.before));
        match self.to.next_of(&fix.first_in) {
            // The upgrade's target release has this bug. Tell the user which later Kafka release fixes it.
            Some(release) if fix.is_flaw_of(self.to) => {
                self.say(5, &format!("→ fixed in {release}: {}", fix.after))
            }
            _ => self.say(5, &format!("→ {}", fix.after)),
        }
        if let Some(conditions) = conditions_in_words(fix, !self.to.has_zookeeper(), None) {
            self.say(5, &conditions);
        }
        if let Some(Seen { story, came: [before, after], .. }) = seen {
            self.say(5, &format!("Result of `trial run {story} --era {}`: {before}", self.from));
            self.say(5, &format!("Result of the same scenario with `--era {}`: {after}", self.to));
        }
    }

    fn worse(
        &mut self,
        Worse { story, lesson, results: [before, after], changes_control_plane, .. }: &Worse,
    ) {
        let name = |release: Release| match (changes_control_plane, release.has_zookeeper()) {
            (false, _) => release.to_string(),
            (true, true) => format!("{release} with ZooKeeper"),
            (true, false) => format!("{release} with KRaft"),
        };
        let (from, to) = (self.from, self.to);
        self.say(3, lesson);
        self.say(5, &format!("{}: {before}", name(from)));
        self.say(5, &format!("{}: {after}", name(to)));
        self.say(5, &format!("trial run {story} --era {to}"));
    }

    fn decision(&mut self, decision: &Decision) {
        let Decision { rule, about, before, after } = decision;
        let source = after.brought_by().or(before.brought_by()).unwrap_or(rule);
        self.say(3, &format!("{source}  {about}"));
        self.say(5, &format!("{} → {}", before.about.trim(), after.about.trim()));
    }

    fn settings(&mut self, settings: &[Setting]) {
        let changed: Vec<&Setting> = settings.iter().filter(|setting| setting.is_in_both()).collect();
        if !changed.is_empty() {
            self.heading("Defaults that change");
        }
        for Setting { kind, name, before, after } in changed {
            let (before, after) = (default_in_words(*before), default_in_words(*after));
            self.say(3, &format!("{} {name}: {before} → {after}", kind.name()));
        }
        let removed = settings.iter().filter(|setting| setting.after.is_none());
        self.setting_names("Removed settings: delete them from your configuration", removed);
        self.setting_names("New settings", settings.iter().filter(|setting| setting.before.is_none()));
    }

    fn setting_names<'a>(&mut self, title: &str, settings: impl Iterator<Item = &'a Setting>) {
        let names =
            Vec::from_iter(settings.map(|setting| format!("{} {}", setting.kind.name(), setting.name)));
        if !names.is_empty() {
            self.heading(title);
            self.say(3, &names.join(", "));
        }
    }
}

pub(crate) fn default_in_words(default: Option<DefaultValue>) -> String {
    match default {
        Some(DefaultValue::Value("")) => "empty".to_owned(),
        Some(DefaultValue::Value(value)) => value.to_owned(),
        Some(_) => "none".to_owned(),
        None => "unknown".to_owned(),
    }
}

/// Describes a scenario that ends worse after an upgrade as JSON.
pub(crate) fn worse_json(worse: &Worse) -> Json {
    json!({
        "ends_worse": worse.story,
        "lesson": worse.lesson,
        "before": worse.results[0],
        "after": worse.results[1],
        "changes_control_plane": worse.changes_control_plane,
    })
}

/// Formats the report on a Kafka upgrade as JSON, with one object for each difference between the two releases.
pub fn json(upgrade: &Upgrade, stories: &Stories) -> Vec<Json> {
    let (from, to) = (upgrade.from.to_string(), upgrade.to.to_string());
    let mut all = Vec::new();
    for (fixes, change) in [(&upgrade.gone, "goes"), (&upgrade.new, "comes")] {
        for fix in fixes {
            let (here, why_not) = match &fix.here {
                Here::Left(why) => (false, Some(why.text())),
                _ => (true, None),
            };
            let seen = story_of(fix, stories);
            all.push(json!({
                "flaw": change,
                "number": fix.number,
                "side": match fix.side { Side::Broker => "broker", Side::Client => "client" },
                "part": fix.part,
                "weight": fix.weight as u8,
                "before": fix.before,
                "after": fix.after,
                "first_in": fix.first_in.iter().map(ToString::to_string).collect::<Vec<_>>(),
                "conditions": conditions_in_words(fix, !upgrade.to.has_zookeeper(), None),
                "has_a_price": fix.has_price(),
                "simulated": here,
                "why_not": why_not,
                "rules": fix.rules(),
                "story": seen.map(|seen| json!({ "name": seen.story, &from: seen.came[0], &to: seen.came[1] })),
            }));
        }
    }
    all.extend(upgrade.decisions.iter().map(|decision| {
        json!({
            "rule": decision.rule,
            "about": decision.about,
            "before": decision.before.about.trim(),
            "after": decision.after.about.trim(),
            "number": decision.after.brought_by(),
        })
    }));
    all.extend(upgrade.settings.iter().map(|setting| {
        json!({
            "setting": setting.name,
            "whose": setting.kind.name(),
            "before": setting.before.map(|default| default_in_words(Some(default))),
            "after": setting.after.map(|default| default_in_words(Some(default))),
        })
    }));
    all
}
