//! Reads the services of a Docker Compose file, with what they extend, their overrides and their variables.

use super::variables::{self, substituted};
use crate::formats::properties::{self, Property, last_of_each_name};
use crate::formats::variables::Values;
use crate::formats::yaml::tree::Yaml;
use crate::formats::yaml::{self, Repeated};
use crate::new::notes::Notes;
use simulator::scenarios::problem::Problem;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The longest chain of `extends`.
const MOST_EXTENDED: usize = 10;
/// The files that Compose reads without being told, and those of which it merges the first that exists into them.
pub const DEFAULT_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// The definitions of a service, of which later ones take precedence: those that it extends, its own, and that of the
/// override file.
pub struct Service(Vec<Yaml>);

/// Returns the path of a file that `value` names, which is relative to the file that has `value`.
pub fn beside(value: &Yaml, name: &str) -> PathBuf {
    Path::new(&*value.place.file).with_file_name("").join(name)
}

/// Returns the override file that Compose merges into this file.
pub fn override_of(path: &Path) -> Option<PathBuf> {
    let is_default = DEFAULT_FILES.iter().any(|name| path.file_name() == Some(name.as_ref()));
    OVERRIDE_FILES.iter().map(|name| path.with_file_name(name)).find(|other| is_default && other.is_file())
}

/// Reads the override file beside a Compose file, if there is one.
pub fn read_override(document: &Yaml, notes: &mut Notes) -> Result<Option<Yaml>, Problem> {
    let Some(path) = override_of(Path::new(&*document.place.file)) else { return Ok(None) };
    notes.add(format!("{} is merged into {}, as Compose does", path.display(), document.place.file));
    Ok(yaml::parse(&*properties::source(&path, "Compose")?, Repeated::LastCounts)?.pop())
}

impl Service {
    fn of(own: &Yaml, document: &Yaml) -> Result<Service, Problem> {
        let (mut chain, mut other_file) = (vec![own.clone()], None);
        while let Some(extends) = chain[0].get("extends") {
            if chain.len() > MOST_EXTENDED {
                return Err(extends.place.problem("the services extend each other in a circle"));
            }
            if let Some(file) = extends.text_at(&["file"]) {
                let source = properties::source(&beside(extends, file), "Compose");
                other_file = yaml::parse(
                    &*source.map_err(|error| extends.place.problem(error))?,
                    Repeated::LastCounts,
                )?
                .pop();
            }
            let name = extends.text().or(extends.text_at(&["service"])).unwrap_or_default();
            let base = other_file.as_ref().unwrap_or(document).at(&["services", name]);
            let base =
                base.ok_or_else(|| extends.place.problem(format!("there is no service `{name}` to extend")))?;
            chain.insert(0, base.clone());
        }
        Ok(Service(chain))
    }

    pub fn at(&self, keys: &[&str]) -> Option<&Yaml> {
        self.definitions_of(keys[0]).iter().rev().find_map(|service| service.at(keys))
    }

    /// Returns the definitions that count for a key, which are those from the last that replaces it.
    fn definitions_of(&self, key: &str) -> &[Yaml] {
        let replaces = |service: &Yaml| {
            service.replaces || service.entries().any(|(name, it)| name == key && it.replaces)
        };
        &self.0[self.0.iter().rposition(replaces).unwrap_or(0)..]
    }

    pub fn items<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a Yaml> {
        self.definitions_of(key).iter().filter_map(move |service| service.get(key)).flat_map(Yaml::items)
    }

    /// Returns the service's `entrypoint` and `command` as one text.
    pub fn command(&self) -> String {
        ["entrypoint", "command"].iter().filter_map(|key| self.at(&[key])).map(Yaml::as_setting).collect()
    }

    /// Returns the service's variables, and the error about the first `env_file` that cannot be read.
    pub fn variables(&self, known: &Values, notes: &mut Notes) -> (Vec<Property>, Option<Problem>) {
        let (mut all, mut unread) = (Vec::new(), None);
        for entry in self.items("env_file") {
            let name = entry.text().or(entry.text_at(&["path"])).unwrap_or_default();
            let name = substituted(Property::new("env_file", name, &entry.place), known, notes).value;
            match properties::source(&beside(entry, &name), "variables") {
                Ok(source) => all.extend(variables::parse(&source, known, notes)),
                Err(error) if entry.text_at(&["required"]) == Some("false") => notes.at(&entry.place, error),
                Err(error) => unread = unread.or(Some(entry.place.problem(error))),
            }
        }
        for item in self.items("environment") {
            let in_list = item.text().map(|text| match text.split_once('=') {
                Some((name, value)) => (name, Some(value.to_owned()), item),
                None => (text, None, item),
            });
            let in_map =
                item.entries().map(|(name, it)| (name, (!it.is_null()).then(|| it.as_setting()), it));
            for (name, value, entry) in in_map.chain(in_list) {
                if entry.replaces && entry.is_null() {
                    all.retain(|earlier| earlier.name != name);
                    continue;
                }
                // A variable without a value takes it from the shell that runs Compose.
                let value = value.unwrap_or_else(|| format!("${{{name}}}"));
                all.push(substituted(Property::new(name.trim(), &value, &entry.place), known, notes));
            }
        }
        (last_of_each_name(all), unread)
    }
}

/// Returns the `services` of a document and those of the files that override it, each with its first definition.
pub fn merged<'a>(
    services: Vec<(&'a str, &'a Yaml)>,
    document: &Yaml,
    overrides: &'a [Yaml],
) -> Result<BTreeMap<&'a str, (&'a Yaml, Service)>, Problem> {
    let mut merged = BTreeMap::new();
    for (name, own) in services {
        merged.insert(name, (own, Service::of(own, document)?));
    }
    for other in overrides {
        for (name, own) in other.get("services").into_iter().flat_map(Yaml::entries) {
            let (_, service) = merged.entry(name).or_insert((own, Service(Vec::new())));
            service.0.extend(Service::of(own, other)?.0);
        }
    }
    Ok(merged)
}

/// Reads the file `.env` beside a Compose file, from which Compose takes the values for `${NAME}`.
pub fn dot_env(document: &Yaml) -> Result<Values, Problem> {
    let path = beside(document, ".env");
    if !path.is_file() {
        return Ok(Values::new());
    }
    let all =
        variables::parse(&*properties::source(&path, "variables")?, &Values::new(), &mut Notes::default());
    Ok(all.into_iter().map(|variable| (variable.name, variable.value)).collect())
}
