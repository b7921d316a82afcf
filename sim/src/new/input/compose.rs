//! Finds the Kafka servers among the services of a Docker Compose file, and reads their settings.

use super::found::{Node, Origin, check_count, is_only_of_brokers};
use super::images::{self, Image};
use super::variables::{self, Values, substituted};
use crate::formats::properties::{self, Property, last_of_each_name};
use crate::formats::yaml::tree::Yaml;
use crate::formats::yaml::{self, Repeated};
use crate::new::notes::Notes;
use simulator::scenarios::limits::BROKERS;
use simulator::scenarios::problem::Problem;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The longest chain of `extends`.
const MOST_EXTENDED: usize = 10;
/// Kafka's command-line tools. A service that runs one of them uses Kafka's image without being a server.
const TOOLS: [&str; 5] = ["kafka-topics", "kafka-console", "kafka-configs", "kafka-acls", "kafka-ready"];
/// The scripts with which the images start a server.
const STARTERS: [&str; 3] = ["kafka-server-start", "docker/run", "run.sh"];
/// The files that Compose reads without being told, and those of which it merges the first that exists into them.
const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// How sure it is that a service is a Kafka server. Only the surest services of a file are taken.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    None,
    /// The service has a broker setting, as an application might.
    Setting,
    /// The service is a server, but starts only with a Compose profile.
    ServerOfProfile,
    Server,
}

/// The definitions of a service, of which later ones take precedence: those that it extends, its own, and that of the
/// override file.
struct Service(Vec<Yaml>);

/// Returns the path of a file that `value` names, which is relative to the file that has `value`.
fn beside(value: &Yaml, name: &str) -> PathBuf {
    Path::new(&*value.place.file).with_file_name("").join(name)
}

/// Returns the override file that Compose merges into this file.
pub(super) fn override_of(path: &Path) -> Option<PathBuf> {
    let is_default = DEFAULT_FILES.iter().any(|name| path.file_name() == Some(name.as_ref()));
    OVERRIDE_FILES.iter().map(|name| path.with_file_name(name)).find(|other| is_default && other.is_file())
}

/// Reads the override file beside a Compose file, if there is one.
fn read_override(document: &Yaml, notes: &mut Notes) -> Result<Option<Yaml>, Problem> {
    let Some(path) = override_of(Path::new(&*document.place.file)) else { return Ok(None) };
    notes.add(format!("{} is merged into {}, as Compose does", path.display(), document.place.file));
    Ok(yaml::parse(&*properties::source(&path, "Compose")?, Repeated::LastCounts)?.pop())
}

fn has_environment(value: &Yaml) -> bool {
    value.get("environment").or(value.get("env_file")).is_some()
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

    fn at(&self, keys: &[&str]) -> Option<&Yaml> {
        self.definitions_of(keys[0]).iter().rev().find_map(|service| service.at(keys))
    }

    /// Returns the definitions that count for a key, which are those from the last that replaces it.
    fn definitions_of(&self, key: &str) -> &[Yaml] {
        let replaces = |service: &Yaml| {
            service.replaces || service.entries().any(|(name, it)| name == key && it.replaces)
        };
        &self.0[self.0.iter().rposition(replaces).unwrap_or(0)..]
    }

    fn items<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a Yaml> {
        self.definitions_of(key).iter().filter_map(move |service| service.get(key)).flat_map(Yaml::items)
    }

    /// Returns the service's `entrypoint` and `command` as one text.
    fn command(&self) -> String {
        ["entrypoint", "command"].iter().filter_map(|key| self.at(&[key])).map(Yaml::as_setting).collect()
    }

    /// Returns the service's variables, and the error about the first `env_file` that cannot be read.
    fn variables(&self, known: &Values, notes: &mut Notes) -> (Vec<Property>, Option<Problem>) {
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

    fn evidence(&self, image: Option<Image<'_>>, settings: &[Property]) -> Evidence {
        // Confluent's examples set the mandatory variables to `ignored` in services that only run a tool.
        let has = |name: &str| settings.iter().any(|it| it.name == name && it.value != "ignored");
        let (command, is_kafka) = (self.command(), image.is_some_and(Image::is_kafka));
        let runs = |programs: &[&str]| programs.iter().any(|program| command.contains(program));
        let has_id = has("node.id") || has("broker.id");
        let is_reachable = has("listeners") || has("advertised.listeners");
        let is_server = has("process.roles")
            || (has("zookeeper.connect") && (has_id || is_reachable))
            || (is_kafka && (command.is_empty() || has_id || is_reachable || runs(&STARTERS)));
        match is_server {
            _ if runs(&TOOLS) && !runs(&STARTERS) => Evidence::None,
            true if self.at(&["profiles"]).is_some() => Evidence::ServerOfProfile,
            true => Evidence::Server,
            false if settings.iter().any(|it| has(&it.name) && is_only_of_brokers(&it.name)) => {
                Evidence::Setting
            }
            false => Evidence::None,
        }
    }

    /// Names the parts of a server's service that may change its settings, but that are not read.
    ///
    /// # Errors
    /// If the image ignores the service's variables because of a mounted file.
    fn note_unread(&self, notes: &mut Notes) -> Result<(), Problem> {
        if let Some(command) = self.at(&["command"]).or(self.at(&["entrypoint"])) {
            notes.at(&command.place, "settings that this command passes to Kafka are not read");
        }
        let target = |volume: &Yaml| volume.get("target").unwrap_or(volume).as_setting();
        for volume in self.items("volumes") {
            if target(volume).contains("/bitnami/kafka/config/server.properties") {
                let problem =
                    volume.place.problem("Bitnami's image ignores the variables if this file is mounted");
                return Err(problem
                    .help("give the mounted file with --server-properties, instead of the Compose file"));
            }
            let of_settings = ["server.properties", "/mnt/shared/config", "/bitnami/kafka/config"];
            if of_settings.iter().any(|name| target(volume).contains(name)) {
                notes.at(
                    &volume.place,
                    "the settings in this volume are not read; give them with --server-properties",
                );
            }
        }
        Ok(())
    }

    /// Adds the risk that the logs of the service, which is `node`, are only in memory.
    fn note_tmpfs(&self, node: &Node, notes: &mut Notes) {
        let volumes = self.items("volumes").filter(|volume| volume.text_at(&["type"]) == Some("tmpfs"));
        for mount in self.items("tmpfs").chain(volumes.filter_map(|volume| volume.get("target"))) {
            // The options of a mount follow a colon.
            let directory = mount.text().and_then(|text| text.split(':').next()).filter(|it| !it.is_empty());
            if directory.is_some_and(|directory| node.log_directory_below(directory).is_some()) {
                notes.risk(
                    &mount.place,
                    "With its logs on a tmpfs, a container that stops loses all its data",
                );
            }
        }
    }

    /// Returns the number of containers of the service.
    fn replicas(&self, known: &Values, notes: &mut Notes) -> Result<usize, Problem> {
        let Some(given) = self.at(&["deploy", "replicas"]).or(self.at(&["scale"])) else { return Ok(1) };
        let count = substituted(Property::new("replicas", &given.as_setting(), &given.place), known, notes);
        let count = count.value.parse().ok().filter(|count| *count <= BROKERS as usize);
        count.ok_or_else(|| given.place.problem(format!("expected a number of containers up to {BROKERS}")))
    }
}

/// Returns the Kafka servers of a Compose file. It may also be a part of one: services without the key `services`, or
/// the keys of one service, which then describe all brokers as a `server.properties` does.
pub(super) fn nodes(document: &Yaml, notes: &mut Notes) -> Result<Vec<Node>, Problem> {
    let (services, origin): (Vec<(&str, &Yaml)>, _) = match document.get("services") {
        Some(services) => (services.entries().collect(), Origin::Service),
        None if has_environment(document) => (vec![("", document)], Origin::File),
        None => (document.entries().filter(|(_, value)| has_environment(value)).collect(), Origin::Service),
    };
    if let Some(include) = document.get("include") {
        notes.at(&include.place, "included files are not read; give each with --server-properties");
    }
    let known = dot_env(document)?;
    let overrides = read_override(document, notes)?;
    let mut merged = BTreeMap::new();
    for (name, own) in services {
        merged.insert(name, (own, Service::of(own, document)?));
    }
    if let Some(overrides) = &overrides {
        for (name, own) in overrides.get("services").into_iter().flat_map(Yaml::entries) {
            let (_, service) = merged.entry(name).or_insert((own, Service(Vec::new())));
            service.0.extend(Service::of(own, overrides)?.0);
        }
    }
    let mut candidates = Vec::new();
    for (name, (own, service)) in merged {
        let mut own_notes = Notes::default();
        let (variables, unread) = service.variables(&known, &mut own_notes);
        let named = service.at(&["image"]).map(|it| Property::new("image", &it.as_setting(), &it.place));
        let named = named.map(|image| substituted(image, &known, &mut own_notes));
        let image = named.as_ref().map(|image| Image::parse(&image.value));
        let mut settings = images::settings(variables, image, &mut own_notes);
        let evidence = service.evidence(image, &settings);
        if let Some(image) = image {
            images::add_single_node(&mut settings, image, &own.place, &mut own_notes);
        }
        let release =
            image.and_then(Image::release).zip(named.as_ref()).map(|(it, image)| (it, image.place.clone()));
        let node = Node { place: own.place.clone(), origin, properties: settings, release };
        candidates.push((evidence, name, service, node, own_notes, unread));
    }
    let surest = candidates.iter().map(|(evidence, ..)| *evidence).fold(Evidence::Setting, Ord::max);
    let mut nodes = Vec::new();
    for (evidence, name, service, node, own_notes, unread) in candidates {
        // Without its variables, a service may be a server although nothing shows it.
        if let Some(problem) = unread.filter(|_| evidence == surest || surest == Evidence::Setting) {
            return Err(problem);
        }
        let count = if evidence == surest { service.replicas(&known, notes)? } else { 0 };
        if count > 0 {
            notes.append(own_notes);
            service.note_unread(notes)?;
            service.note_tmpfs(&node, notes);
            check_count(nodes.len() + count, &node.place)?;
            nodes.extend(std::iter::repeat_n(node, count));
        } else if evidence >= Evidence::ServerOfProfile {
            notes.list(&node.place, "left out, because these services do not start by default", name);
        } else {
            notes.list(&node.place, "not read, because these services are not Kafka servers", name);
        }
    }
    Ok(nodes)
}

/// Reads the file `.env` beside a Compose file, from which Compose takes the values for `${NAME}`.
fn dot_env(document: &Yaml) -> Result<Values, Problem> {
    let path = beside(document, ".env");
    if !path.is_file() {
        return Ok(Values::new());
    }
    let all =
        variables::parse(&*properties::source(&path, "variables")?, &Values::new(), &mut Notes::default());
    Ok(all.into_iter().map(|variable| (variable.name, variable.value)).collect())
}
