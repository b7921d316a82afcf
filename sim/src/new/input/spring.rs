//! Reads the configuration of a Spring Boot application: its YAML and properties files, profiles and placeholders.

use crate::formats::properties::{self, Property, plain_text};
use crate::formats::variables::{Values, split_at_closing_brace};
use crate::formats::yaml::tree::{Value, Yaml};
use crate::formats::yaml::{self, Repeated};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::source::Source;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The endings of a configuration file. Of two files with one name, the later one takes precedence.
const ENDINGS: [&str; 3] = ["yaml", "yml", "properties"];

/// The directories of a project in which Spring Boot finds its files, with rising precedence.
const DIRECTORIES: [&str; 3] = ["src/main/resources", "src/main/resources/config", "config"];

/// The keys with which a document names its profiles, since Spring Boot 2.4 and before it.
const PROFILE_KEYS: [&str; 2] = ["spring.config.activate.on-profile", "spring.profiles"];

/// The most placeholders that are replaced for one value, and the most bytes that they may give it.
const MOST_REPLACED: usize = 100;
const LONGEST: usize = 10_000;

/// The properties that apply with the active profiles.
pub struct Configuration {
    /// The properties by the [`relaxed`] form of their names. Their placeholders are not replaced.
    properties: BTreeMap<String, Property>,
    /// The environment variables, by the same form of their names.
    variables: BTreeMap<String, String>,
    /// The profiles of the documents that do not apply.
    pub inactive_profiles: Vec<String>,
}

/// Returns the form in which all spellings of a name are equal, such as `a.b-c`, `a.bC` and `A_B_C`.
pub fn relaxed(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

pub fn is_spring(source: &Source) -> bool {
    plain_text(source).lines().any(|line| line.starts_with("spring:") || line.starts_with("spring.kafka"))
}

/// Returns the main configuration files of a project.
pub fn files_of(project: &Path) -> Vec<PathBuf> {
    let in_directory =
        |directory| ENDINGS.map(|ending| project.join(directory).join(format!("application.{ending}")));
    DIRECTORIES.into_iter().flat_map(in_directory).filter(|path| path.is_file()).collect()
}

fn flatten(name: &str, value: &Yaml, all: &mut Vec<Property>) {
    let Value::Map(entries) = &value.value else {
        return all.push(Property::new(name, &value.as_setting(), &value.place));
    };
    for (key, child) in entries {
        let key = key.trim_matches(['[', ']']);
        flatten(&if name.is_empty() { key.to_owned() } else { format!("{name}.{key}") }, child, all);
    }
}

/// Returns the properties of each document in a file.
fn documents(path: &Path) -> Result<Vec<Vec<Property>>, Problem> {
    let source = properties::source(path, "configuration")?;
    let text = plain_text(&source);
    let is_yaml = path.extension().is_some_and(|ending| ending == "yml" || ending == "yaml")
        || text.lines().any(|line| line.starts_with("spring:"));
    let mut documents = Vec::new();
    if is_yaml {
        // Maven replaces `@name@` before Spring reads the file, and no plain value of YAML can begin so.
        let filtered = Source::of(&source.name, &text.replace(": @", ": _@"));
        for root in yaml::parse(&filtered, Repeated::LastCounts)? {
            let mut own = Vec::new();
            flatten("", &root, &mut own);
            documents.push(own);
        }
        return Ok(documents);
    }
    let separators: Vec<usize> = (1..)
        .zip(text.lines())
        .filter(|(_, line)| matches!(*line, "#---" | "!---"))
        .map(|(line, _)| line)
        .collect();
    documents.resize(separators.len() + 1, Vec::new());
    for mut property in properties::parse(&source)? {
        property.name = property.name.replace(".[", ".").replace('[', ".").replace(']', "");
        documents[separators.partition_point(|line| *line < property.place.line)].push(property);
    }
    Ok(documents)
}

/// Returns whether a condition such as `prod`, `a | b` or `!test & cloud` holds. Parentheses are not supported.
fn is_active(condition: &str, active: &[String]) -> bool {
    let holds = |term: &str| match term.trim().strip_prefix('!') {
        Some(name) => !active.iter().any(|own| own == name.trim()),
        None => active.iter().any(|own| own == term.trim()),
    };
    condition.split([',', '|']).any(|choice| choice.split('&').all(holds))
}

impl Configuration {
    /// Reads these files, and those of the active profiles beside them.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn read(files: &[PathBuf], variables: &Values) -> Result<Configuration, Problem> {
        let mut configuration = Configuration {
            properties: BTreeMap::new(),
            variables: variables.iter().map(|(name, value)| (relaxed(name), value.clone())).collect(),
            inactive_profiles: Vec::new(),
        };
        let mut all = Vec::new();
        for path in files {
            all.extend(documents(path)?);
        }
        configuration.apply(&all, &[]);
        let active = configuration.active_profiles();
        for profile in active.iter().filter(|name| !name.contains(['/', '\\'])) {
            for path in files.iter().filter(|path| path.file_stem() == Some("application".as_ref())) {
                let own =
                    ENDINGS.map(|ending| path.with_file_name(format!("application-{profile}.{ending}")));
                for path in own.iter().filter(|path| path.is_file()) {
                    all.extend(documents(path)?);
                }
            }
        }
        configuration.apply(&all, &active);
        Ok(configuration)
    }

    /// Returns the active profiles with rising precedence, each followed by the members of its group.
    fn active_profiles(&self) -> Vec<String> {
        let list = |name: &str| {
            let text = self.get(&format!("spring.profiles.{name}")).unwrap_or_default();
            Vec::from_iter(text.split(',').map(str::trim).filter(|own| !own.is_empty()).map(str::to_owned))
        };
        let choices =
            [[list("include"), list("active")].concat(), list("default"), vec!["default".to_owned()]];
        let mut all = Vec::new();
        for profile in choices.into_iter().find(|own| !own.is_empty()).expect("the last choice has a profile")
        {
            let members = list(&format!("group.{profile}"));
            all.push(profile);
            all.extend(members);
        }
        all
    }

    fn apply(&mut self, documents: &[Vec<Property>], active: &[String]) {
        self.properties.clear();
        self.inactive_profiles.clear();
        for document in documents {
            let is_condition =
                |own: &&Property| PROFILE_KEYS.iter().any(|key| relaxed(key) == relaxed(&own.name));
            match document.iter().find(is_condition) {
                Some(condition) if !is_active(&condition.value, active) => {
                    self.inactive_profiles.push(condition.value.clone());
                }
                _ => self.properties.extend(document.iter().map(|own| (relaxed(&own.name), own.clone()))),
            }
        }
    }

    fn written(&self, name: &str) -> Option<&str> {
        let name = relaxed(name);
        self.variables.get(&name).or_else(|| Some(&self.properties.get(&name)?.value)).map(String::as_str)
    }

    /// Returns the value of a property or a variable.
    pub fn get(&self, name: &str) -> Option<String> {
        self.written(name).map(|value| self.resolved(value, &mut 0))
    }

    /// Returns the properties in the files that no variable replaces, with their placeholders replaced.
    pub fn in_files(&self) -> impl Iterator<Item = Property> {
        let own = self.properties.iter().filter(|(name, _)| !self.variables.contains_key(*name));
        own.map(|(_, property)| Property {
            value: self.resolved(&property.value, &mut 0),
            ..property.clone()
        })
    }

    /// Replaces each `${name}` and `${name:default}`. One without a value stays as it is. `replaced` counts them.
    fn resolved(&self, mut text: &str, replaced: &mut usize) -> String {
        let mut result = String::new();
        while let Some((before, after)) =
            text.split_once("${").filter(|_| *replaced < MOST_REPLACED && result.len() < LONGEST)
        {
            *replaced += 1;
            let Some((reference, rest)) = split_at_closing_brace(after) else { break };
            let (name, default) =
                reference.split_once(':').map_or((reference, None), |(name, own)| (name, Some(own)));
            // `url: ${URL:a}` refers to a variable, although both names have the same relaxed form.
            let value = self.written(name).filter(|value| !value.contains(&format!("${{{reference}}}")));
            result += before;
            result += &value
                .or(default)
                .map_or(format!("${{{reference}}}"), |value| self.resolved(value, replaced));
            text = rest;
        }
        result + text
    }
}
