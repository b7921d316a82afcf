//! Writes a draft as YAML with comments.

use super::launch::{self, Launch};
use super::server::{Database, Kind, Server};
use super::service::Service;
use super::topics::Topics;
use super::words::{gap, in_comment, relative, scalar};
use crate::formats::shell::quoted;
use crate::new::notes::joined;
use std::collections::BTreeSet;
use std::path::Path;

const HEADING: &str = "\
# A system for `trial test --system`. `trial schema --system` describes all keys.
# Replace each text in angle brackets. Trial provides Kafka, and {bootstrap} stands for the list of its brokers.";

pub(super) struct Plan<'a> {
    /// The release of the project's own Kafka.
    pub era: Option<String>,
    pub servers: Vec<Server>,
    pub services: Vec<Service>,
    pub topics: Topics,
    pub left_out: Vec<String>,
    /// The directory of the system file.
    pub home: &'a Path,
}

fn list<'a>(items: impl IntoIterator<Item = &'a String>) -> String {
    format!("[{}]", joined(items.into_iter().map(|item| scalar(item))))
}

/// Returns the key of the map with a service's variables, for a service whose set-up needs them too.
fn anchor_of(service: &Service) -> String {
    format!("{}-env", service.name.replace('.', "-"))
}

fn variable_lines(service: &Service, indentation: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for variable in &service.env {
        let comment =
            variable.comment.as_ref().map_or(String::new(), |comment| format!("  # {}", in_comment(comment)));
        lines.push(format!("{indentation}{}: {}{comment}", scalar(&variable.name), scalar(&variable.value)));
    }
    lines
}

/// Returns the command of a store that reads a database.
fn store_of(server: &Server, database: &Database) -> String {
    let query = gap("a query that prints the id of each row");
    let port = server.port;
    match database.key {
        "postgres" => format!("psql -Atc '{query}'"),
        "redis" => format!("redis-cli -p {port} {}", gap("a command that prints the ids")),
        "mongodb" => format!("mongosh --quiet --port {port} --eval '{query}'"),
        _ => {
            let user = quoted(database.user.as_deref().unwrap_or("root"));
            format!(
                "mysql -u {user} {} -Ne '{query}'",
                database.databases.first().map_or_else(|| gap("the database"), |name| quoted(name))
            )
        }
    }
}

impl Plan<'_> {
    fn databases(&self) -> impl Iterator<Item = (&Server, &Database)> {
        self.servers.iter().filter_map(|server| match &server.kind {
            Kind::Database(database) => Some((server, database)),
            _ => None,
        })
    }

    fn server_line(&self, server: &Server) -> Option<String> {
        let port = server.port;
        let keys = match &server.kind {
            Kind::Kafka => return None,
            Kind::Registry => vec![format!("registry: {port}")],
            Kind::Database(own) => {
                let mut keys = vec![format!("{}: {port}", own.key)];
                match &own.databases[..] {
                    [] => {}
                    [only] => keys.push(format!("database: {}", scalar(only))),
                    several => keys.push(format!("database: {}", list(several))),
                }
                for (key, value) in
                    [("user", &own.user), ("password", &own.password), ("root_password", &own.root_password)]
                {
                    keys.extend(value.as_ref().map(|value| format!("{key}: {}", scalar(value))));
                }
                let scripts: Vec<String> = own.init.iter().map(|path| relative(path, self.home)).collect();
                keys.extend((!scripts.is_empty()).then(|| format!("init: {}", list(&scripts))));
                let env = own.env.iter().map(|(name, value)| format!("{}: {}", scalar(name), scalar(value)));
                keys.extend((!own.env.is_empty()).then(|| format!("env: {{ {} }}", joined(env))));
                keys
            }
            Kind::Unknown { image } => {
                let run = scalar(&gap(&format!("the command that starts {image}")));
                return Some(format!(
                    "  {}: {{ run: {run}, port: {port} }}  # or {{ stub: {port} }}, if it is HTTP",
                    server.name
                ));
            }
        };
        Some(format!("  {}: {{ {} }}", server.name, keys.join(", ")))
    }

    /// Returns the lines with the variables of an entry.
    fn environment(&self, service: &Service, launch: &Launch) -> Vec<String> {
        let mut lines = Vec::new();
        let files: Vec<String> = service.env_files.iter().map(|path| relative(path, self.home)).collect();
        if !files.is_empty() {
            lines.push(format!("    env_file: {}", list(&files)));
        }
        if service.env.is_empty() {
            return lines;
        }
        if launch.set_up.is_empty() {
            lines.push("    env:".to_owned());
            lines.extend(variable_lines(service, "      "));
        } else {
            lines.push(format!("    env: *{}", anchor_of(service)));
        }
        lines
    }

    fn service_lines(&self, service: &Service, launch: &Launch) -> Vec<String> {
        let mut heading = format!("  {}:", service.name);
        if let Some(build) = &launch.build {
            let directory = relative(&service.project.directory, self.home);
            let place = if directory == "." { String::new() } else { format!(" in {directory}") };
            heading += &in_comment(&format!("  # first run{place}: {build}"));
        }
        let mut lines = vec![heading, format!("    run: {}", scalar(&launch.run))];
        lines.extend(
            launch.directory.as_ref().map(|directory| format!("    directory: {}", scalar(directory))),
        );
        lines.extend(service.port.map(|port| format!("    port: {port}")));
        lines.extend(service.is_set_up.then(|| "    once: true".to_owned()));
        lines.extend(self.environment(service, launch));
        lines
    }

    fn set_up_lines(&self, service: &Service, launch: &Launch) -> Vec<String> {
        let mut lines = vec![
            format!(
                "  {}-archive:  # starts the jar once, and archives its classes for all later starts",
                service.name
            ),
            "    once: true".to_owned(),
        ];
        lines.extend(self.environment(service, launch));
        lines.push("    run: |".to_owned());
        lines.extend(launch.set_up.iter().flat_map(|line| line.lines()).map(|line| format!("      {line}")));
        lines
    }

    fn judgement_lines(&self) -> Vec<String> {
        let Topics { all, input, output } = &self.topics;
        let topic = input.clone().unwrap_or_else(|| gap("a topic that a service reads"));
        let mut lines = vec![
            "feed:  # Trial puts an id of its own in place of {id}".to_owned(),
            "  input:".to_owned(),
            format!("    topic: {}", scalar(&topic)),
            format!("    value: {}", scalar(&gap("a record, with {id} in a field that reaches the output"))),
            "    # numeric: true  # if that field must have a number".to_owned(),
        ];
        if let Some(port) = self.services.iter().find_map(|service| service.port) {
            lines.push("  # For a service that gets its input over HTTP, write this instead:".to_owned());
            lines.push(format!(
                r#"  # input: {{ run: 'curl -sf 127.0.0.1:{port}/orders --json "{{\"id\": \"{{id}}\"}}"' }}"#
            ));
        }
        let mut output = output.clone();
        if let Some((server, database)) = self.databases().min_by_key(|(_, database)| database.key == "redis")
        {
            let prefix = if output.is_some() { "# " } else { "" };
            lines.push(format!("{prefix}stores:"));
            lines.push(format!("{prefix}  rows: {}", scalar(&store_of(server, database))));
            output.get_or_insert_with(|| "rows".to_owned());
        }
        let output = output.unwrap_or_else(|| gap("the topic with the output"));
        lines.push(
            "expect:  # IN:OUT:GUARANTEE; the others include exactly-once, in-order and never".to_owned(),
        );
        lines.push(format!("  - {}", scalar(&format!("input:{output}:at-least-once"))));
        lines.extend((!all.is_empty()).then(|| format!("topics: {}", list(all))));
        lines
    }

    pub fn text(&self) -> String {
        let launches: Vec<(&Service, Launch)> =
            self.services.iter().map(|own| (own, launch::of(own, self.home))).collect();
        let mut lines = vec![HEADING.to_owned()];
        lines.extend(self.summary().iter().map(|sentence| format!("# {}", in_comment(sentence))));
        lines.extend(
            self.era.as_ref().map(|era| format!("era: {}  # the release in your Kafka's image", scalar(era))),
        );
        let mut with: Vec<String> =
            self.servers.iter().filter_map(|server| self.server_line(server)).collect();
        let mut services = Vec::new();
        for (service, launch) in &launches {
            let section = if service.is_set_up { &mut with } else { &mut services };
            section.extend(self.service_lines(service, launch));
        }
        for (service, launch) in launches.iter().filter(|(_, launch)| !launch.set_up.is_empty()) {
            if !service.env.is_empty() {
                lines.push(format!("x-{0}: &{0}", anchor_of(service)));
                lines.extend(variable_lines(service, "  "));
            }
            with.extend(self.set_up_lines(service, launch));
        }
        if services.is_empty() {
            services.push(format!("  service: {}", scalar(&gap("the command that starts your service"))));
        }
        lines.extend((!with.is_empty()).then(|| "with:".to_owned()));
        lines.extend(with);
        lines.push("services:".to_owned());
        lines.extend(services);
        lines.extend(self.judgement_lines());
        lines.join("\n") + "\n"
    }

    /// Returns what has become of the containers that are not in the file as they were, and which hosts remain.
    pub fn summary(&self) -> Vec<String> {
        let is_replaced = |server: &&Server| matches!(server.kind, Kind::Kafka | Kind::Registry);
        let replaced: Vec<&String> =
            self.servers.iter().filter(is_replaced).map(|server| &server.name).collect();
        let mut sentences = Vec::new();
        if !replaced.is_empty() {
            sentences.push(format!("Replaced by Trial's own: {}.", joined(replaced)));
        }
        if !self.left_out.is_empty() {
            sentences.push(format!(
                "Left out, because no user of Kafka has their address: {}.",
                joined(&self.left_out)
            ));
        }
        let foreign = BTreeSet::from_iter(self.services.iter().flat_map(|service| &service.foreign_hosts));
        if !foreign.is_empty() {
            sentences.push(format!(
                "The services name these other hosts, which `--isolated` refuses: {}.",
                joined(foreign)
            ));
        }
        sentences
    }
}
