//! One program under test in a draft, and the variables with which it finds the other parts.

use super::addresses::{Addresses, Known, Rewritten};
use super::containers::Port;
use super::dockerfile::Dockerfile;
use super::projects::{Project, text_of};
use super::server::{Kind, Server};
use super::words::gap;
use crate::formats::properties::Property;
use crate::new::input::spring::Configuration;
use regex_lite::Regex;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The ports of the debuggers of Java, Node, Python and Go.
const DEBUGGERS: [u16; 4] = [5005, 9229, 5678, 2345];

const SPRING_PORT: u16 = 8080;

pub(super) struct Service {
    pub name: String,
    /// The name of its service in Compose, if it has one.
    pub container: Option<String>,
    pub hosts: Vec<String>,
    pub project: Project,
    /// How its container starts. Compose has overridden what it may.
    pub start: Dockerfile,
    /// All its variables, with those of `env_files`.
    pub variables: Vec<Property>,
    pub env_files: Vec<PathBuf>,
    pub spring: Option<Configuration>,
    pub ports: Vec<Port>,
    pub is_set_up: bool,
    pub port: Option<u16>,
    /// The variables for the system file.
    pub env: Vec<Variable>,
    pub uses_kafka: bool,
    /// The other parts whose addresses it has.
    pub needs: BTreeSet<String>,
    /// The hosts in its configuration that are no part of the system.
    pub foreign_hosts: BTreeSet<String>,
}

pub(super) struct Variable {
    pub name: String,
    pub value: String,
    pub comment: Option<String>,
}

/// Returns the variable that replaces a property of Spring.
fn variable_for(property: &str) -> String {
    property.replace(['.', '-'], "_").to_ascii_uppercase()
}

/// Marks the references to variables that only the owner's shell has. One to the variable itself stays valid.
fn with_gaps(name: &str, value: &str) -> String {
    static REFERENCE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\$\{([A-Z][A-Z0-9_]*)(?::?\?[^}]*)?\}").expect("the pattern is valid"));
    let marked = |found: &regex_lite::Captures<'_>| {
        if found[1] == *name { format!("${{{name}}}") } else { gap(&format!("the value of {}", &found[1])) }
    };
    REFERENCE.replace_all(value, marked).into_owned()
}

/// MongoDB refuses a user that does not exist, and Trial's server has none.
fn without_mongodb_user(value: &str) -> String {
    static USER: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"mongodb://[^/@\s]*@").expect("the pattern is valid"));
    USER.replace(value, "mongodb://").into_owned()
}

impl Service {
    /// Returns the variables, and the properties of Spring that no variable replaces.
    pub fn properties(&self) -> Vec<Property> {
        self.variables.iter().cloned().chain(self.spring.iter().flat_map(Configuration::in_files)).collect()
    }

    pub fn spring_value(&self, name: &str) -> Option<String> {
        self.spring.as_ref()?.get(name).filter(|value| !value.is_empty())
    }

    fn set(&mut self, name: &str, value: String, comment: Option<String>) {
        self.env.retain(|own| own.name != name);
        self.env.push(Variable { name: name.to_owned(), value, comment });
    }

    /// Returns the port on which the program listens by its own files.
    fn own_port(&self) -> Option<u16> {
        if self.spring.is_none() {
            return self.ports.iter().map(|port| port.inner).find(|port| !DEBUGGERS.contains(port));
        }
        let has_server =
            ["starter-web", "starter-data-rest"].iter().any(|starter| self.project.mentions(starter))
                && self
                    .spring_value("spring.main.web-application-type")
                    .is_none_or(|kind| !kind.eq_ignore_ascii_case("none"));
        let port = self.spring_value("server.port").map_or(Some(SPRING_PORT), |port| port.parse().ok());
        port.filter(|port| has_server && *port > 0)
    }

    pub fn has_chosen_port(&self) -> bool {
        self.spring.is_none() || self.spring_value("server.port").is_some()
    }

    /// Returns whether the service has a Kafka client whose address may be in its source code.
    pub fn lacks_kafka_address(&self) -> bool {
        let mut texts = self.env.iter().map(|own| own.value.clone()).chain(self.start.whole_command());
        self.uses_kafka && !self.is_set_up && !texts.any(|text| text.contains("{bootstrap") || text == "9092")
    }

    /// Gives the service a port if it listens. All containers could have the same, but programs cannot.
    pub fn take_port(&mut self, addresses: &mut Addresses) {
        let Some(own) = self.own_port().filter(|_| !self.is_set_up) else { return };
        let published = self.ports.iter().find(|port| port.inner == own).and_then(|port| port.published);
        let ports = vec![Port { published, inner: own }];
        self.port = Some(
            addresses.add(Known { part: Some(self.name.clone()), hosts: self.hosts.clone(), ports }, own),
        );
    }

    fn set_port(&mut self) {
        let Some((port, own)) = self.port.zip(self.own_port()).filter(|(port, own)| port != own) else {
            return;
        };
        let is_own_port =
            |variable: &&Property| variable.name.ends_with("PORT") && variable.value == own.to_string();
        match self.variables.iter().find(is_own_port).map(|variable| variable.name.clone()) {
            _ if self.spring.is_some() => self.set("SERVER_PORT", port.to_string(), None),
            Some(name) => self.set(&name, port.to_string(), None),
            None => self.set(
                "PORT",
                port.to_string(),
                Some(format!("check that it reads this; it cannot have {own}")),
            ),
        }
    }

    /// Spring Boot finds the only database of a Compose file by itself, so its configuration may have no address.
    fn set_datasource(&mut self, servers: &[Server]) {
        let has_jdbc = ["data-jpa", "jdbc", "jooq"].iter().any(|starter| self.project.mentions(starter));
        if self.spring.is_none() || !has_jdbc || self.spring_value("spring.datasource.url").is_some() {
            return;
        }
        for server in servers {
            let Kind::Database(database) = &server.kind else { continue };
            let (driver, usual_user) =
                if database.key == "postgres" { ("postgresql", "postgres") } else { (database.key, "root") };
            if matches!(database.key, "redis" | "mongodb") || !self.project.mentions(driver) {
                continue;
            }
            let user = database.user.as_deref().unwrap_or(usual_user);
            let name = database.databases.first().map_or(user, String::as_str);
            self.set(
                "SPRING_DATASOURCE_URL",
                format!("jdbc:{driver}://127.0.0.1:{}/{name}", server.port),
                None,
            );
            self.set("SPRING_DATASOURCE_USERNAME", user.to_owned(), None);
            self.set("SPRING_DATASOURCE_PASSWORD", database.password.clone().unwrap_or_default(), None);
            return;
        }
    }

    /// Returns a value with the addresses of the system, and notes which parts it names.
    fn rewrite(&mut self, name: &str, value: &str, addresses: &Addresses) -> Rewritten {
        let mut rewritten = addresses.rewrite(name, value);
        if !rewritten.parts.is_empty() {
            rewritten.value = without_mongodb_user(&rewritten.value);
        }
        self.uses_kafka |= rewritten.has_kafka;
        self.needs.extend(rewritten.parts.iter().cloned());
        self.foreign_hosts.extend(rewritten.foreign_host.clone());
        rewritten
    }

    fn rewrite_command(&mut self, command: &str, addresses: &Addresses) -> String {
        let mut words = Vec::new();
        for word in command.split(' ') {
            let option = word.find('=').filter(|_| word.starts_with('-')).map_or(0, |sign| sign + 1);
            let (name, value) = word.split_at(option);
            words.push(format!("{name}{}", self.rewrite(name, value, addresses).value));
        }
        words.join(" ")
    }

    /// Returns whether `trial test` finds the same value of a variable in one of the `env_files`. Compose replaces
    /// references there with values from other files too.
    fn is_in_env_file(&self, variable: &Property) -> bool {
        let path = Path::new(&*variable.place.file);
        self.env_files.iter().any(|own| own == path)
            && text_of(path).lines().nth(variable.place.line - 1).is_some_and(|line| !line.contains('$'))
    }

    /// Fills `env` with the variables that no file has, and with those whose addresses change.
    pub fn connect(&mut self, addresses: &Addresses, servers: &[Server]) {
        let count = self.variables.len();
        let mut moved = Vec::new();
        for (index, property) in self.properties().into_iter().enumerate() {
            let Rewritten { value, new_port, .. } = self.rewrite(&property.name, &property.value, addresses);
            let is_variable = index < count;
            // A shell drops a variable with a dot in its name, and Spring accepts each property in capitals.
            let keeps_name = is_variable && (self.spring.is_none() || !property.name.contains(['.', '-']));
            let name = if keeps_name { property.name.clone() } else { variable_for(&property.name) };
            let comment = new_port.map(|port| format!("its port is now {port}"));
            if value != property.value || is_variable && !(keeps_name && self.is_in_env_file(&property)) {
                self.set(&name, with_gaps(&name, &value), comment);
            }
            moved.extend(name.rfind("HOST").map(|start| format!("{}PORT", &name[..start])).zip(new_port));
        }
        for (name, port) in moved {
            self.set(&name, port.to_string(), None);
        }
        self.start.entrypoint =
            self.start.entrypoint.clone().map(|own| self.rewrite_command(&own, addresses));
        self.start.command = self.start.command.clone().map(|own| self.rewrite_command(&own, addresses));
        self.uses_kafka |= self.project.has_kafka_client();
        if self.uses_kafka
            && self.spring.is_some()
            && self.spring_value("spring.kafka.bootstrap-servers").is_none()
        {
            self.set("SPRING_KAFKA_BOOTSTRAP_SERVERS", "{bootstrap}".to_owned(), None);
        }
        if self.project.mentions("spring-boot-docker-compose") {
            self.set("SPRING_DOCKER_COMPOSE_ENABLED", "false".to_owned(), None);
        }
        self.set_datasource(servers);
        self.set_port();
    }
}
