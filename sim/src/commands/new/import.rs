//! Selects the settings that `trial new` copies from the user's files.
//!
//! A setting that Trial models is copied, and a harmless one is listed by name, without its value. So is one that Kafka
//! itself ignores. Any other is an error, because the scenario would describe another cluster than the user's.

use super::notes::Notes;
use crate::formats::properties::{Place, Property};
use kafka::config::{self, ConfigError, ConfigKind, ConfigProblem, Definition, LogDirsConfig, SettingClass};
use kafka::era::Era;
use simulator::language::check::eras::{self, can_run};
use simulator::language::check::given::check;
use simulator::language::syntax::problem::Problem;
use std::collections::BTreeMap;

/// Kafka settings, by name.
pub(super) type Settings = BTreeMap<String, String>;

/// The settings that say which nodes the cluster has. They decide the scenario's nodes, and are not copied.
const LAYOUT: [&str; 6] = [
    "broker.id",
    "node.id",
    "process.roles",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "zookeeper.connect",
];

/// The settings that decide the scenario's `advertise`, and are not copied either.
const LISTENERS: [&str; 5] = [
    "listeners",
    "advertised.listeners",
    "advertised.host.name",
    "controller.listener.names",
    "inter.broker.listener.name",
];

/// The client settings that are only names, so that any value gives the same outcome.
const NAMES: [&str; 2] = ["group.id", config::USER_SETTING];

/// The last release that obeys settings which later ones accept and ignore, such as the message format (KIP-724).
const OBEYS_OLD_SETTINGS: &str = "2.8";

const NAME_THE_RELEASE: &str = "name your release, with --era or in the tag of your image";

/// The two ends of the placeholders of common template languages. `$NAME` is recognised separately.
const PLACEHOLDERS: [(&str, &str); 6] =
    [("{", "}"), ("<", ">"), ("%", "%"), ("%(", ")"), ("@", "@"), ("__", "__")];

/// Returns whether a value is, or contains, a placeholder that a deployment tool replaces.
pub(super) fn is_placeholder(value: &str) -> bool {
    let encloses = |(start, end): &(&str, &str)| match *start {
        // These also occur inside values, as in a list of voters.
        "@" | "__" => value.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        _ => value.split_once(start).is_some_and(|(_, rest)| rest.contains(end)),
    };
    value.contains('$') || PLACEHOLDERS.iter().any(encloses)
}

/// Returns the error for a value that Kafka rejects. It does not quote the value, which may hold the rest of a line.
pub(super) fn rejected(property: &Property, by: &str, expected: &str) -> Problem {
    let problem = property.place.problem(format!("{by} rejects the value of `{}`", property.written_name()));
    let problem = problem.help(format!("expected {expected}"));
    if property.value.contains('#') || property.value.contains("//") {
        problem.help("a comment after a value is a part of the value; put it on a line of its own")
    } else if property.value.starts_with(['"', '\'', '“', '„', '‘']) {
        problem.help("the quotes are a part of the value; remove them")
    } else {
        problem
    }
}

/// Returns the error for a placeholder in a setting whose value matters.
pub(super) fn unresolved(property: &Property) -> Problem {
    let what =
        format!("the value of `{}` is a placeholder, and the outcome depends on it", property.written_name());
    property.place.problem(what).help("write the value that it has in your cluster, or remove the setting")
}

/// Checks that a setting which Apache Kafka lacks does not change where Confluent Server keeps records.
fn check_not_of_confluent(property: &Property) -> Result<(), Problem> {
    let Property { name, value, place, .. } = property;
    let feature = match name.strip_prefix("confluent.") {
        Some("tier.enable") if !value.eq_ignore_ascii_case("false") => "tiered storage",
        Some(own) if own.ends_with("placement.constraints") && !value.is_empty() => "replica placement",
        _ => return Ok(()),
    };
    let what = format!(
        "Trial cannot simulate `{}`: it has Apache Kafka, without the {feature} of Confluent Server",
        property.written_name()
    );
    Err(place.problem(what).help("remove the setting"))
}

fn is_harmless(class: &SettingClass) -> bool {
    matches!(class, SettingClass::Harmless { .. })
}

/// Returns whether a setting changes the outcome in the newest release up to `limit` that has it.
fn matters_up_to(limit: &Era, kind: ConfigKind, Property { name, value, .. }: &Property) -> bool {
    let definition = Definition::find(kind, name);
    let mut releases = can_run().filter(|release| !limit.release.is_older_than(*release));
    let release = releases.rfind(|release| definition.is_some_and(|own| own.default_in(*release).is_some()));
    release
        .and_then(|release| config::class_of(kind, &Era::of(release), name, value))
        .is_some_and(|it| !is_harmless(&it))
}

/// Copies settings for a scenario, and keeps the notes about them.
#[derive(Default)]
pub(super) struct Importer {
    /// The releases of the scenario. A setting is copied only if all of them have it.
    pub eras: Vec<Era>,
    /// Whether neither the user's files nor an option name the release.
    pub is_release_assumed: bool,
    pub uses_kraft: bool,
    /// The same for the control plane.
    pub is_control_plane_assumed: bool,
    pub has_real_clients: bool,
    pub notes: Notes,
    /// For each copied setting and each topic, the first line that has it.
    pub origins: BTreeMap<String, Place>,
}

impl Importer {
    /// Returns the settings that Trial models, and adds notes about the others. It refuses a value that Kafka rejects,
    /// and a setting that changes the outcome and cannot be copied.
    pub fn simulated(&mut self, properties: &[Property], kind: ConfigKind) -> Settings {
        let dirs =
            ["log.dirs", "log.dir"].iter().find_map(|name| properties.iter().find(|it| it.name == *name));
        let has_one_directory =
            kind == ConfigKind::Broker && dirs.is_none_or(|dirs| !dirs.value.contains(','));
        let mut copied = Vec::new();
        for property in properties {
            if has_one_directory && LogDirsConfig::SETTINGS.contains(&property.name.as_str()) {
                let remark = "not copied, because they matter only with several log directories";
                self.notes.list(&property.place, remark, property.written_name());
                continue;
            }
            match self.is_copied(property, kind) {
                Ok(true) => copied.push(property),
                Ok(false) => {}
                Err(problem) => self.notes.refuse(problem),
            }
        }
        let mut settings = Vec::from_iter(copied.iter().map(|it| (it.name.clone(), it.value.clone())));
        for era in &self.eras {
            while let Err(error) = check(kind, era, &settings) {
                self.notes.refuse(refusal(&copied, kind, era, &error));
                copied.retain(|it| it.name != error.name);
                settings.retain(|(name, _)| *name != error.name);
            }
        }
        for property in copied {
            self.origins.entry(property.name.clone()).or_insert_with(|| property.place.clone());
        }
        settings.into_iter().collect()
    }

    /// Returns whether a setting is to be copied. If it is not used in another way either, adds a note.
    fn is_copied(&mut self, property: &Property, kind: ConfigKind) -> Result<bool, Problem> {
        let (Property { name, value, place, .. }, written) = (property, property.written_name());
        let is_of_broker = kind == ConfigKind::Broker;
        let remark = if Definition::find(kind, name).is_none() && !config::is_passed_on(kind, name) {
            check_not_of_confluent(property)?;
            self.note_unknown(property, kind);
            return Ok(false);
        } else if is_of_broker && config::is_of_other_control_plane(name, self.uses_kraft) {
            let own = if self.uses_kraft { "KRaft" } else { "ZooKeeper" };
            if self.is_control_plane_assumed && matters_up_to(&self.eras[0], kind, property) {
                let what = format!(
                    "Kafka ignores `{written}` with {own}, and your files do not say that you use {own}"
                );
                return Err(place.problem(what).help("give --control-plane zookeeper, kraft or combined"));
            }
            format!("ignored by Kafka with {own}")
        } else if is_of_broker && [&LAYOUT[..], &LISTENERS].concat().contains(&name.as_str()) {
            return Ok(false);
        } else if let Some(era) = self.eras.iter().find(|era| config::is_missing_from(kind, era, name)) {
            self.check_missing(property, kind, era)?;
            self.check_assumed_release(property, kind)?;
            format!("not in Kafka {era}, and not copied")
        } else if is_of_broker && !self.has_real_clients && config::affects_only_real_clients(name) {
            "not copied, because they affect only the real clients of `trial serve`".to_owned()
        } else if name == "transactional.id" && !value.is_empty() {
            let what = format!(
                "`{written}` makes the producer transactional, but a new scenario has no transactions"
            );
            return Err(place.problem(what).help(
                "write enable.idempotence=true in its place; for transactions, then add a `transform` step to the new \
                 file (see `trial help steps`)",
            ));
        } else if self.is_modelled(property, kind)? {
            return Ok(true);
        } else {
            self.check_assumed_release(property, kind)?;
            self.notes.harmless(property);
            return Ok(false);
        };
        self.notes.list(place, &remark, written);
        Ok(false)
    }

    /// Returns whether a setting that all releases have is modelled, or else harmless.
    fn is_modelled(&self, property: &Property, kind: ConfigKind) -> Result<bool, Problem> {
        let Property { name, value, place, .. } = property;
        // Each simulated client has its own name.
        let is_own_name = matches!(name.as_str(), "client.id" | "transactional.id");
        let classes =
            Vec::from_iter(self.eras.iter().filter_map(|era| config::class_of(kind, era, name, value)));
        if is_own_name
            || classes.iter().all(is_harmless)
            || is_placeholder(value) && NAMES.contains(&name.as_str())
        {
            return Ok(false);
        }
        if is_placeholder(value) {
            return Err(unresolved(property));
        }
        for class in classes {
            if let SettingClass::Refused(refusal) = class {
                let what = format!("Trial cannot simulate `{}`: {}", property.written_name(), refusal.reason);
                return Err(place.problem(what).help(refusal.instead));
            }
        }
        Ok(true)
    }

    /// Checks that a setting which the assumed release ignores is not one that an older cluster would obey.
    fn check_assumed_release(&self, property: &Property, kind: ConfigKind) -> Result<(), Problem> {
        let is_of_servers = matches!(kind, ConfigKind::Broker | ConfigKind::Topic);
        let (era, name) = (&self.eras[0], property.name.as_str());
        if !self.is_release_assumed || !is_of_servers {
            return Ok(());
        }
        let older = eras::read(OBEYS_OLD_SETTINGS)?;
        if !matches!(config::class_of(kind, &older, name, &property.value), Some(SettingClass::Refused(_))) {
            return Ok(());
        }
        let what =
            format!("`{}` changes the outcome in Kafka {older}, but not in {era}", property.written_name());
        Err(property.place.problem(what).help(NAME_THE_RELEASE))
    }

    /// Checks that a setting which `era` lacks is also ignored by the user's own node.
    fn check_missing(&self, property: &Property, kind: ConfigKind, era: &Era) -> Result<(), Problem> {
        let newest = Era::of(can_run().next_back().expect("there are releases"));
        let is_of_client = matches!(kind, ConfigKind::Producer | ConfigKind::Consumer);
        let is_of_newer_client = is_of_client && !config::is_missing_from(kind, &newest, &property.name);
        let help = if self.is_release_assumed && matters_up_to(&self.eras[0], kind, property) {
            NAME_THE_RELEASE
        } else if is_of_newer_client && matters_up_to(&newest, kind, property) {
            "remove the setting; if your client is newer than your brokers, then add it to the new file, with the \
             client's release in `cluster.eras`"
        } else {
            return Ok(());
        };
        let what = format!(
            "Kafka {era} has no `{}`, which changes the outcome in other releases",
            property.written_name()
        );
        Err(property.place.problem(what).help(help))
    }

    fn note_unknown(&mut self, property: &Property, kind: ConfigKind) {
        let Property { name, value, place, variable } = property;
        if variable.is_none() && (value.is_empty() || !property.has_plain_name()) {
            return self.notes.skip(place);
        }
        let hint = match check(kind, &self.eras[0], &[(name.clone(), String::new())]) {
            Err(ConfigError { problem: ConfigProblem::Unknown { near: Some(near) }, .. })
                if name.len() > 10 =>
            {
                format!(" (did you mean {near}?)")
            }
            _ => String::new(),
        };
        let remark = format!("not {} settings, and not copied", kind.name());
        self.notes.list(place, &remark, &format!("{}{hint}", property.written_name()));
    }
}

/// Returns the error for a value that Kafka rejects, or that Trial does not simulate.
fn refusal(copied: &[&Property], kind: ConfigKind, era: &Era, error: &ConfigError) -> Problem {
    let property =
        copied.iter().find(|it| it.name == error.name).expect("an error names a setting that was given");
    match &error.problem {
        ConfigProblem::NotSimulated { expected, .. } => {
            let what = format!("Trial cannot simulate the value of `{}`", property.written_name());
            property.place.problem(what).help(format!("expected {expected}"))
        }
        ConfigProblem::BadValue { expected, .. } => {
            let problem = rejected(property, &format!("Kafka {era}"), expected);
            let alone = [(error.name.clone(), property.value.clone())];
            let is_valid = |era: &Era| check(kind, era, &alone).is_ok();
            match !is_valid(era) && can_run().any(|release| is_valid(&Era::of(release))) {
                true => problem.help("other releases accept the value; give yours with --era"),
                false => problem,
            }
        }
        ConfigProblem::Unknown { .. } | ConfigProblem::NotInThisRelease { .. } => {
            property.place.problem(error)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::is_placeholder;

    #[test]
    fn the_placeholders_of_common_tools_are_recognised() {
        for value in
            ["${X}", "$X", "a-$(id)", "{{ x }}", "<x>", "<%= x %>", "%X%", "%(x)s", "@X@", "__X__", "#{x}"]
        {
            assert!(is_placeholder(value), "{value}");
        }
        for value in ["2", "1@a:9093,2@b:9093", "eu__west__1", "0:1,0:2", "*", "50%"] {
            assert!(!is_placeholder(value), "{value}");
        }
    }
}
