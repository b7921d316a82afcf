//! Finds the Kafka servers among the services of a Docker Compose file, and reads their settings.

use super::compose_services::{Service, dot_env, merged, read_override};
use super::found::{Node, Origin, check_count, is_only_of_brokers};
use super::images::{self, Image};
use super::variables::substituted;
use crate::formats::properties::Property;
use crate::formats::variables::Values;
use crate::formats::yaml::tree::Yaml;
use crate::new::notes::Notes;
use simulator::scenarios::eras;
use simulator::scenarios::limits::BROKERS;
use simulator::scenarios::problem::Problem;

/// Kafka's command-line tools. A service that runs one of them uses Kafka's image without being a server.
const TOOLS: [&str; 5] = ["kafka-topics", "kafka-console", "kafka-configs", "kafka-acls", "kafka-ready"];
/// The scripts with which the images start a server.
const STARTERS: [&str; 3] = ["kafka-server-start", "docker/run", "run.sh"];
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

fn has_environment(value: &Yaml) -> bool {
    value.get("environment").or(value.get("env_file")).is_some()
}

impl Service {
    /// Returns whether the service runs a Kafka server.
    pub fn is_kafka_server(&self, image: Option<&str>, variables: Vec<Property>) -> bool {
        let image = image.map(Image::parse);
        let settings = images::settings(variables, image, &mut Notes::default());
        self.evidence(image, &settings) >= Evidence::ServerOfProfile
    }

    /// Returns the release of Kafka that an image's tag stands for, if Trial simulates it.
    pub fn release_of(image: &str) -> Option<String> {
        Image::parse(image).release().filter(|release| eras::read(release).is_ok())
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
    let overrides = Vec::from_iter(read_override(document, notes)?);
    let mut candidates = Vec::new();
    for (name, (own, service)) in merged(services, document, &overrides)? {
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
