//! Finds a project's Compose files, and reads what `trial init` needs of each of their services.

use super::projects::{entries_of, name_of, text_of};
use crate::formats::properties::{self, Property};
use crate::formats::shell::quoted;
use crate::formats::variables::Values;
use crate::formats::yaml::tree::{Value, Yaml};
use crate::formats::yaml::{self, Repeated};
use crate::new::input::compose_services::{DEFAULT_FILES, Service, beside, dot_env, merged, read_override};
use crate::new::input::variables::substituted;
use crate::new::notes::{Notes, joined};
use simulator::scenarios::problem::Problem;
use std::path::{Path, PathBuf};

/// The most Compose files that are read, with those that others include.
const MOST_FILES: usize = 30;

/// The most services of those files.
const MOST_SERVICES: usize = 300;

/// One service of a Compose file.
#[derive(Default)]
pub(super) struct Container {
    pub name: String,
    /// The names by which the other containers reach it.
    pub hosts: Vec<String>,
    /// The name of its image, without the tag.
    pub image: String,
    pub is_kafka: bool,
    /// The release of Kafka in its image.
    pub release: Option<String>,
    /// The directory of the build, and its Dockerfile.
    pub build: Option<(PathBuf, PathBuf)>,
    pub entrypoint: Option<String>,
    pub command: Option<String>,
    pub variables: Vec<Property>,
    /// Whether a file of `env_file` cannot be read.
    pub lacks_env_file: bool,
    pub ports: Vec<Port>,
    /// The files and directories that are mounted, each with its path in the container.
    pub mounts: Vec<(PathBuf, String)>,
    /// Whether another container waits for this one to end.
    pub is_set_up: bool,
}

#[derive(Copy, Clone)]
pub(super) struct Port {
    pub published: Option<u16>,
    pub inner: u16,
}

/// Returns a command, which is a text or a list of words, as a text for a shell.
pub(super) fn shell_text(words: Vec<String>) -> String {
    match &words[..] {
        [shell, option, script] if shell.ends_with("sh") && option == "-c" => script.clone(),
        _ => Vec::from_iter(words.iter().map(|word| quoted(word))).join(" "),
    }
}

/// Splits a command at the spaces that have neither quotes nor a backslash.
pub(super) fn words_of(command: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut letters = command.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None, _) if letter.is_whitespace() => words.extend(word.take()),
            (None, '"' | '\'') => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (Some(open), _) if letter == open => quote = None,
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(letters.next()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

/// Reads the values of one service, in which Compose replaces variables.
struct Reader<'a> {
    service: &'a Service,
    known: &'a Values,
}

impl Reader<'_> {
    fn text(&self, value: &Yaml) -> Option<String> {
        let property = Property::new("", value.text()?, &value.place);
        Some(substituted(property, self.known, &mut Notes::default()).value)
    }

    fn text_at(&self, keys: &[&str]) -> Option<String> {
        self.text(self.service.at(keys)?)
    }

    fn command(&self, key: &str) -> Option<String> {
        let value = self.service.at(&[key])?;
        // Compose splits a text into words, and runs no shell.
        let Value::List(words) = &value.value else { return Some(shell_text(words_of(&self.text(value)?))) };
        Some(shell_text(words.iter().filter_map(|word| self.text(word)).collect()))
    }

    fn port(&self, entry: &Yaml) -> Option<Port> {
        let number = |text: &str| text.split('/').next()?.parse().ok().filter(|port| *port > 0);
        if let Some(inner) = entry.get("target") {
            let published = entry.get("published").and_then(|own| number(&self.text(own)?));
            return Some(Port { published, inner: number(&self.text(inner)?)? });
        }
        let text = self.text(entry)?;
        let mut parts = text.rsplit(':');
        Some(Port { inner: number(parts.next()?)?, published: parts.next().and_then(number) })
    }

    fn mount(&self, entry: &Yaml) -> Option<(PathBuf, String)> {
        let (source, target) = match self.text(entry) {
            Some(text) => {
                let mut parts = text.split(':').map(str::to_owned);
                (parts.next()?, parts.next()?)
            }
            None => (self.text(entry.get("source")?)?, self.text(entry.get("target")?)?),
        };
        // The directory in which Compose runs is usually that of its file.
        let source = source.replace("${PWD}", ".").replace("$PWD", ".");
        source.starts_with(['.', '/']).then(|| (beside(entry, &source), target))
    }

    fn build(&self) -> Option<(PathBuf, PathBuf)> {
        let build = self.service.at(&["build"])?;
        let context = self.text(build).or_else(|| self.text_at(&["build", "context"]));
        let directory = beside(build, context.as_deref().unwrap_or("."));
        let dockerfile = self.text_at(&["build", "dockerfile"]).unwrap_or_else(|| "Dockerfile".to_owned());
        Some((directory.clone(), directory.join(dockerfile)))
    }

    fn container(&self, name: &str, notes: &mut Notes) -> Container {
        let service = self.service;
        let (variables, unread) = service.variables(self.known, &mut Notes::default());
        if let Some(file) = service.at(&["env_file"]).filter(|_| unread.is_some()) {
            notes.list(
                &file.place,
                "an `env_file` cannot be read, so only an example of it is used, if there is one",
                name,
            );
        }
        let image = self.text_at(&["image"]);
        let networks = service.items("networks").flat_map(Yaml::entries);
        let aliases = networks.filter_map(|(_, network)| network.get("aliases")).flat_map(Yaml::items);
        let mut hosts = vec![name.to_owned()];
        hosts.extend(["hostname", "container_name"].into_iter().filter_map(|key| self.text_at(&[key])));
        hosts.extend(aliases.filter_map(|alias| self.text(alias)));
        let untagged = |image: &str| {
            let start = image.rfind('/').map_or(0, |slash| slash + 1);
            image[..image[start..].find([':', '@']).map_or(image.len(), |end| start + end)].to_owned()
        };
        Container {
            name: name.to_owned(),
            hosts,
            image: image.as_deref().map(untagged).unwrap_or_default(),
            is_kafka: service.is_kafka_server(image.as_deref(), variables.clone()),
            release: image.as_deref().and_then(Service::release_of),
            build: self.build(),
            entrypoint: self.command("entrypoint"),
            command: self.command("command"),
            variables,
            lacks_env_file: unread.is_some(),
            ports: service
                .items("ports")
                .chain(service.items("expose"))
                .filter_map(|entry| self.port(entry))
                .collect(),
            mounts: service.items("volumes").filter_map(|entry| self.mount(entry)).collect(),
            is_set_up: false,
        }
    }
}

impl Container {
    /// Returns the value of the first of these variables that the container has.
    pub fn variable(&self, names: &[&str]) -> Option<String> {
        let value =
            |name: &&str| self.variables.iter().find(|own| own.name == *name).map(|own| own.value.clone());
        names.iter().filter_map(value).find(|value| !value.is_empty() && !value.contains("${"))
    }

    /// Returns the last part of the image's name, such as `postgresql` for `bitnami/postgresql`.
    pub fn product(&self) -> &str {
        self.image.rsplit('/').next().unwrap_or_default()
    }
}

/// Returns the Compose file of a project. That which Compose itself would take is preferred, if it has Kafka.
fn main_file(directories: &[PathBuf], notes: &mut Notes) -> Option<PathBuf> {
    let is_compose = |path: &PathBuf| {
        let name = name_of(path);
        name.contains("compose")
            && !name.contains("override")
            && (name.ends_with(".yml") || name.ends_with(".yaml"))
    };
    let mut found = Vec::new();
    for directory in directories {
        let mut own: Vec<PathBuf> = entries_of(directory).into_iter().filter(is_compose).collect();
        own.sort_by_key(|path| !DEFAULT_FILES.contains(&name_of(path).as_str()));
        found.extend(own);
    }
    let has_kafka = |path: &PathBuf| {
        let text = text_of(path).to_ascii_lowercase();
        ["kafka", "redpanda", "include:"].iter().any(|word| text.contains(word))
    };
    let chosen = found.iter().position(has_kafka).or((!found.is_empty()).then_some(0))?;
    let main = found.remove(chosen);
    if !found.is_empty() {
        let others = joined(found.iter().take(5).map(|path| path.display()));
        notes.add(format!(
            "{} is read; for other Compose files, such as {others}, use --compose",
            main.display()
        ));
    }
    Some(main)
}

fn document(path: &Path) -> Result<Yaml, Problem> {
    let document = yaml::parse(&*properties::source(path, "Compose")?, Repeated::LastCounts)?.pop();
    let is_compose = |own: &Yaml| own.get("services").or(own.get("include")).is_some();
    document.filter(is_compose).ok_or_else(|| {
        Problem::new(format!("{} is not a Compose file", path.display())).help("expected the key `services`")
    })
}

/// Returns the files that a Compose file includes. Those of a repository or a registry are not fetched.
fn included(document: &Yaml, notes: &mut Notes) -> Vec<PathBuf> {
    let mut all = Vec::new();
    for entry in document.get("include").into_iter().flat_map(Yaml::items) {
        for name in entry.get("path").unwrap_or(entry).items() {
            match beside(name, name.text().unwrap_or_default()) {
                path if path.is_file() => all.push(path),
                _ => notes.at(&name.place, "this included file does not exist here, and is not read"),
            }
        }
    }
    all
}

/// Reads the given Compose files, of which each overrides the earlier ones, or else those in the `directories`.
///
/// # Errors
/// If a file cannot be read.
pub(super) fn read(
    given: &[PathBuf],
    directories: &[PathBuf],
    notes: &mut Notes,
) -> Result<Vec<Container>, Problem> {
    let Some(main) = given.first().cloned().or_else(|| main_file(directories, notes)) else {
        return Ok(Vec::new());
    };
    let main = document(&main)?;
    let mut others = given.iter().skip(1).map(|path| document(path)).collect::<Result<Vec<_>, _>>()?;
    if given.is_empty() {
        others.extend(read_override(&main, notes)?);
    }
    let mut waiting = included(&main, notes);
    while let Some(path) = waiting.pop() {
        if others.len() == MOST_FILES {
            return Err(main
                .place
                .problem(format!("more than {MOST_FILES} files are included, or they include each other")));
        }
        let other = document(&path)?;
        waiting.extend(included(&other, notes));
        others.push(other);
    }
    let known = dot_env(&main)?;
    let services =
        merged(main.get("services").into_iter().flat_map(Yaml::entries).collect(), &main, &others)?;
    if services.len() > MOST_SERVICES {
        return Err(main.place.problem(format!("there are more than {MOST_SERVICES} services")));
    }
    let awaits_end = |service: &Service, name: &str| {
        service.at(&["depends_on", name, "condition"]).and_then(Yaml::text)
            == Some("service_completed_successfully")
    };
    let mut containers = Vec::new();
    for (name, (_, service)) in &services {
        let is_set_up = services.values().any(|(_, other)| awaits_end(other, name));
        containers.push(Container { is_set_up, ..Reader { service, known: &known }.container(name, notes) });
    }
    // A container follows those that it depends on, because set-up commands run in their order.
    let mut ordered: Vec<Container> = Vec::new();
    while !containers.is_empty() {
        let waits = |own: &Container| {
            let (_, service) = &services[own.name.as_str()];
            own.is_set_up
                && containers.iter().any(|other| other.is_set_up && awaits_end(service, &other.name))
        };
        let next = containers.iter().position(|own| !waits(own)).unwrap_or(0);
        ordered.push(containers.remove(next));
    }
    Ok(ordered)
}
