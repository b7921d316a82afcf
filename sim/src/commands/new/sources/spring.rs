//! Reads the configuration of a Spring Boot application: its YAML and properties files, profiles and placeholders.

use super::spring_profiles;
use crate::formats::budget::Budget;
use crate::formats::properties::{self, Property, plain_text};
use crate::formats::variables::{Values, split_at_closing_brace};
use crate::formats::yaml::tree::{Value, Yaml};
use crate::formats::yaml::{self, Repeated};
use kafka::collections::SortedMap;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::path::{Path, PathBuf};

/// The endings of a configuration file. Of two files with one name, the later one takes precedence.
const ENDINGS: [&str; 3] = ["yaml", "yml", "properties"];

/// The directories of a project whose files are packed into its jar, with rising precedence.
const IN_JAR: [&str; 2] = ["src/main/resources", "src/main/resources/config"];

/// The directory whose files take precedence over all in the jar, as do those of the directories in it.
const BESIDE_JAR: &str = "config";

/// How the keys begin with which a document says when it applies, and the one of them that names a platform.
const CONDITIONS: &str = "spring.config.activate.";
const PLATFORM_KEY: &str = "spring.config.activate.on-cloud-platform";

/// The most profiles that can be active.
const MOST_PROFILES: usize = 100;

/// The keys with which a document names its profiles, since Spring Boot 2.4 and before it.
const PROFILE_KEYS: [&str; 2] = ["spring.config.activate.on-profile", "spring.profiles"];

/// The most placeholders that are replaced for one value, and the most bytes that they may give it.
const MOST_REPLACED: usize = 100;
const LONGEST: usize = 10_000;

/// The properties that apply with the active profiles.
pub struct Configuration {
    /// The properties by the [`relaxed`] form of their names. Their placeholders are not replaced.
    properties: SortedMap<String, Property>,
    /// The environment variables, by the same form of their names.
    variables: SortedMap<String, String>,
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

/// Returns the main configuration files of a project: those in its jar, and those beside it.
pub fn files_of(project: &Path) -> [Vec<PathBuf>; 2] {
    let beside = project.join(BESIDE_JAR);
    let mut below =
        Vec::from_iter(std::fs::read_dir(&beside).into_iter().flatten().flatten().map(|entry| entry.path()));
    below.sort();
    [IN_JAR.map(|directory| project.join(directory)).into(), [vec![beside], below].concat()].map(
        |directories| {
            let in_directory =
                |directory: &PathBuf| ENDINGS.map(|ending| directory.join(format!("application.{ending}")));
            directories.iter().filter(|directory| directory.is_dir()).flat_map(in_directory).collect()
        },
    )
}

fn flatten(name: &str, value: &Yaml, all: &mut Vec<Property>) {
    let below = |key: &str| if name.is_empty() { key.to_owned() } else { format!("{name}.{key}") };
    match &value.value {
        Value::Map(entries) => {
            for (key, child) in entries {
                flatten(&below(key.trim_matches(['[', ']'])), child, all);
            }
        }
        Value::List(items) if items.iter().any(|item| item.text().is_none()) => {
            for (index, item) in items.iter().enumerate() {
                flatten(&below(&index.to_string()), item, all);
            }
        }
        _ => all.push(Property::new(name, &value.as_setting(), &value.place)),
    }
}

/// Returns the properties of each document in a file.
fn documents(path: &Path, budget: &Budget) -> Result<Vec<Vec<Property>>, Problem> {
    let source = budget.source(path, "configuration")?;
    let text = plain_text(&source);
    let is_yaml = path.extension().is_some_and(|ending| ending == "yml" || ending == "yaml")
        || text.lines().any(|line| line.starts_with("spring:"));
    let mut documents = Vec::new();
    if is_yaml {
        // Maven replaces `@name@` before Spring reads the file, and no plain value of YAML can begin so.
        let filtered = Source::of(&source.name, &text.replace(": @", ": _@"));
        for root in yaml::parse(&filtered, Repeated::LastCounts, budget)? {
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

/// Returns the profiles on which a document depends, unless it applies with the `active` ones.
///
/// # Errors
/// If a condition is not understood.
fn unmet_condition(document: &[Property], active: &[String]) -> Result<Option<String>, Problem> {
    let mut expressions = Vec::new();
    let mut is_met = false;
    for property in document {
        // The items of a list have their positions as a further part of the name.
        let name = relaxed(property.name.trim_end_matches(|letter: char| letter.is_ascii_digit()));
        if PROFILE_KEYS.iter().any(|key| relaxed(key) == name) {
            expressions.push(property.value.as_str());
            is_met |= spring_profiles::holds(&property.value, active).ok_or_else(|| {
                let problem = property.place.problem("this expression of profiles is not valid");
                problem.help(
                    "expected names with `!`, `&`, `|` and parentheses; `&` beside `|` needs parentheses",
                )
            })?;
        } else if name == relaxed(PLATFORM_KEY) {
            // Neither Compose nor a user's machine is a cloud platform.
            if !property.value.eq_ignore_ascii_case("none") {
                return Ok(Some(format!("the platform {}", property.value)));
            }
        } else if name.starts_with(&relaxed(CONDITIONS)) {
            return Err(property
                .place
                .problem(format!("the condition `{}` is not understood", property.name)));
        }
    }
    Ok((!is_met && !expressions.is_empty()).then(|| expressions.join(", ")))
}

/// Returns the documents of those of some files that exist.
fn documents_in(
    files: impl IntoIterator<Item = PathBuf>,
    budget: &Budget,
) -> Result<Vec<Vec<Property>>, Problem> {
    let mut all = Vec::new();
    for path in files.into_iter().filter(|path| path.is_file()) {
        all.extend(documents(&path, budget)?);
    }
    Ok(all)
}

/// Returns the files of a profile that can be beside some main files.
fn files_of_profile(profile: &str, main: &[PathBuf]) -> Vec<PathBuf> {
    let mut directories = Vec::from_iter(
        main.iter()
            .filter(|path| path.file_stem() == Some("application".as_ref()))
            .map(|path| path.with_file_name("")),
    );
    directories.dedup();
    directories.retain(|_| !profile.contains(['/', '\\']));
    directories
        .iter()
        .flat_map(|own| ENDINGS.map(|ending| own.join(format!("application-{profile}.{ending}"))))
        .collect()
}

impl Configuration {
    /// Reads those of these files that exist, and those of the active profiles beside them. All files of a later group
    /// take precedence over all of an earlier one.
    ///
    /// # Errors
    /// If a file cannot be read, or has a condition that is not understood.
    pub fn read(
        groups: &[Vec<PathBuf>],
        variables: &Values,
        budget: &Budget,
    ) -> Result<Configuration, Problem> {
        let mut configuration = Configuration {
            properties: SortedMap::new(),
            variables: variables.iter().map(|(name, value)| (relaxed(name), value.clone())).collect(),
            inactive_profiles: Vec::new(),
        };
        let main = groups.iter().map(|files| documents_in(files.iter().cloned(), budget));
        let main = main.collect::<Result<Vec<_>, _>>()?;
        configuration.apply(main.iter().flatten(), &[])?;
        let active = configuration.active_profiles();
        let mut all = Vec::new();
        for (files, documents) in groups.iter().zip(main) {
            all.extend(documents);
            all.extend(documents_in(
                active.iter().flat_map(|profile| files_of_profile(profile, files)),
                budget,
            )?);
        }
        configuration.apply(all.iter(), &active)?;
        Ok(configuration)
    }

    /// Returns the active profiles with rising precedence, each followed by the members of its group.
    fn active_profiles(&self) -> Vec<String> {
        let list = |name: &str| {
            let name = format!("spring.profiles.{name}");
            let items = (0..MOST_PROFILES).map_while(|index| self.get(&format!("{name}.{index}")));
            let text = self.get(&name).unwrap_or_else(|| Vec::from_iter(items).join(","));
            Vec::from_iter(text.split(',').map(str::trim).filter(|own| !own.is_empty()).map(str::to_owned))
        };
        let choices =
            [[list("include"), list("active")].concat(), list("default"), vec!["default".to_owned()]];
        let mut waiting =
            choices.into_iter().find(|own| !own.is_empty()).expect("the last choice has a profile");
        waiting.reverse();
        let mut all = Vec::new();
        while let Some(profile) = waiting.pop().filter(|_| all.len() < MOST_PROFILES) {
            if !all.contains(&profile) {
                waiting.extend(list(&format!("group.{profile}")).into_iter().rev());
                all.push(profile);
            }
        }
        all
    }

    fn apply<'a>(
        &mut self,
        documents: impl Iterator<Item = &'a Vec<Property>>,
        active: &[String],
    ) -> Result<(), Problem> {
        self.properties.clear();
        self.inactive_profiles.clear();
        for document in documents {
            match unmet_condition(document, active)? {
                Some(condition) => self.inactive_profiles.push(condition),
                None => self.properties.extend(document.iter().map(|own| (relaxed(&own.name), own.clone()))),
            }
        }
        Ok(())
    }

    fn written(&self, name: &str) -> Option<&str> {
        let name = relaxed(name);
        self.variables.get(&name).or_else(|| Some(&self.properties.get(&name)?.value)).map(String::as_str)
    }

    /// Returns the value of a property or a variable.
    pub fn get(&self, name: &str) -> Option<String> {
        self.written(name).map(|value| self.resolved(value, &mut 0))
    }

    /// Returns the value of a property if a file has it, without any part from a variable, which may be a secret.
    pub fn in_file(&self, name: &str) -> Option<String> {
        let name = relaxed(name);
        let property = self.properties.get(&name).filter(|_| !self.variables.contains_key(&name))?;
        let without_variables = Configuration {
            properties: self.properties.clone(),
            variables: SortedMap::new(),
            inactive_profiles: Vec::new(),
        };
        let value = without_variables.resolved(&property.value, &mut 0);
        (value == self.resolved(&property.value, &mut 0)).then_some(value)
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
