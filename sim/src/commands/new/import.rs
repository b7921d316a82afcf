//! Selects the settings that `trial new` copies from the user's files.
//!
//! A setting is copied only if Trial simulates it. No such setting is a secret, so no password is ever copied. The
//! other settings are listed by name, without their values.

use super::notes::Notes;
use crate::formats::properties::{Place, Property};
use kafka::config::{self, ConfigError, ConfigKind, ConfigProblem, Definition, LogDirsConfig};
use kafka::era::Era;
use simulator::language::check::eras::can_run;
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

/// Client settings that are never copied, each with the value that the simulation uses anyway, and the reason.
const SPECIAL: [(&str, &str, &str); 3] = [
    ("client.id", "", "each simulated client has its own name"),
    ("transactional.id", "", "the traffic uses no transactions; see `transform` in `trial help steps`"),
    ("transaction.two.phase.commit.enable", "false", "Trial does not simulate two-phase commit"),
];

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

/// Copies settings for a scenario, and keeps the notes about them.
pub(super) struct Importer {
    /// The releases of the scenario. A setting is copied only if all of them have it.
    pub eras: Vec<Era>,
    pub uses_kraft: bool,
    pub notes: Notes,
    /// For each copied setting and each topic, the first line that has it.
    pub origins: BTreeMap<String, Place>,
}

impl Importer {
    /// Returns the settings that Trial simulates, and adds notes about the others.
    pub fn simulated(&mut self, properties: &[Property], kind: ConfigKind) -> Result<Settings, Problem> {
        let mut copied: Vec<Property> =
            properties.iter().filter(|it| self.is_copied(it, kind)).cloned().collect();
        let dirs = ["log.dirs", "log.dir"].iter().find_map(|name| copied.iter().find(|it| it.name == *name));
        if dirs.is_none_or(|dirs| !dirs.value.contains(',')) {
            for unused in copied.extract_if(.., |it| LogDirsConfig::SETTINGS.contains(&it.name.as_str())) {
                let remark = "not copied, because they matter only with several log directories";
                self.notes.list(&unused.place, remark, unused.written_name());
            }
        }
        while let Some((era, error)) = self.first_error(&copied, kind) {
            self.drop_or_refuse(&mut copied, (kind, &era), error)?;
        }
        for property in &copied {
            self.origins.entry(property.name.clone()).or_insert_with(|| property.place.clone());
        }
        Ok(copied.into_iter().map(|property| (property.name, property.value)).collect())
    }

    /// Returns whether a setting is to be copied. If it is not used in another way either, adds a note.
    fn is_copied(&mut self, property: &Property, kind: ConfigKind) -> bool {
        let (Property { name, value, place, .. }, written) = (property, property.written_name());
        let is_of_broker = kind == ConfigKind::Broker;
        let remark = if Definition::find(kind, name).is_none() && !config::is_passed_on(kind, name) {
            self.note_unknown(property, kind);
            return false;
        } else if is_of_broker && config::is_of_other_control_plane(name, self.uses_kraft) {
            format!("ignored by Kafka with {}", if self.uses_kraft { "KRaft" } else { "ZooKeeper" })
        } else if is_of_broker && LAYOUT.contains(&name.as_str()) {
            return false;
        } else if let Some(era) = self.eras.iter().find(|era| config::is_missing_from(kind, era, name)) {
            format!("not in Kafka {era}, and not copied")
        } else if let Some((_, used, why)) = SPECIAL.iter().find(|(special, ..)| special == name) {
            if !value.eq_ignore_ascii_case(used) {
                self.notes.at(place, format!("{name} is not copied: {why}"));
            }
            return false;
        } else if is_of_broker && config::affects_only_real_clients(name) {
            "not copied, because they affect only the real clients of `trial serve`".to_owned()
        } else if !config::has_an_effect(kind, name) {
            "not simulated, and not copied".to_owned()
        } else if is_placeholder(value) {
            self.notes.at(place, format!("{written} is not copied, because its value is a placeholder"));
            return false;
        } else {
            return true;
        };
        self.notes.list(place, &remark, written);
        false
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

    fn first_error(&self, copied: &[Property], kind: ConfigKind) -> Option<(Era, ConfigError)> {
        let pairs: Vec<_> = copied.iter().map(|it| (it.name.clone(), it.value.clone())).collect();
        self.eras.iter().find_map(|era| Some((era.clone(), check(kind, era, &pairs).err()?)))
    }

    /// Removes a value that Trial does not simulate. Returns an error if it is Kafka that rejects the value.
    fn drop_or_refuse(
        &mut self,
        copied: &mut Vec<Property>,
        (kind, era): (ConfigKind, &Era),
        error: ConfigError,
    ) -> Result<(), Problem> {
        let index = copied.iter().position(|it| it.name == error.name);
        let index = index.expect("an error names a setting that was given");
        match &error.problem {
            ConfigProblem::NotSimulated { .. } if error.name == "auto.offset.reset" => {
                // The simulated topics are new, so all their records are within the duration of `by_duration`.
                copied[index].value = "earliest".to_owned();
                let note =
                    "Trial does not simulate auto.offset.reset=by_duration, and uses `earliest` instead";
                self.notes.at(&copied[index].place, note);
            }
            ConfigProblem::NotSimulated { expected, .. } => {
                let dropped = copied.remove(index);
                let name = dropped.written_name();
                self.notes
                    .at(&dropped.place, format!("{name} is not copied: Trial simulates only {expected}"));
            }
            ConfigProblem::BadValue { expected, .. } => {
                let problem = rejected(&copied[index], &format!("Kafka {era}"), expected);
                let alone = [(error.name.clone(), copied[index].value.clone())];
                let is_valid = |era: &Era| check(kind, era, &alone).is_ok();
                let depends_on_release =
                    !is_valid(era) && can_run().any(|release| is_valid(&Era::of(release)));
                return Err(match depends_on_release {
                    true => problem.help("other releases accept the value; give yours with --era"),
                    false => problem,
                });
            }
            ConfigProblem::Unknown { .. } | ConfigProblem::NotInThisRelease { .. } => {
                return Err(copied[index].place.problem(error.to_string()));
            }
        }
        Ok(())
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
