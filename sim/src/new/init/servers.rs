//! Decides what takes the place of each container that is not the owner's own program.

use super::addresses::{Addresses, Known};
use super::containers::{Container, Port};
use super::projects::entries_of;
use super::server::{Database, Kind, Server};
use super::service::Service;
use super::words::part_name;
use regex_lite::Regex;
use std::path::PathBuf;
use std::sync::LazyLock;

/// The key of each database, its usual port, and how the names of its images begin.
const DATABASES: [(&str, u16, &[&str]); 5] = [
    ("postgres", 5432, &["postgres", "postgis", "timescaledb", "pgvector"]),
    ("mysql", 3306, &["mysql", "percona"]),
    ("mariadb", 3306, &["mariadb"]),
    ("redis", 6379, &["redis", "valkey"]),
    ("mongodb", 27017, &["mongo"]),
];

/// Parts of the names of images that only show or export the data of a database.
const TOOLS: [&str; 7] = ["express", "exporter", "commander", "insight", "admin", "-ui", "postgrest"];

const REGISTRY_PORT: u16 = 8081;

fn database_of(container: &Container) -> Option<(Database, u16)> {
    let product = container.product();
    let has_image =
        |images: &[&str]| images.iter().any(|image| product.starts_with(image) || product.ends_with(image));
    let (key, port, _) = DATABASES.into_iter().find(|(.., images)| has_image(images))?;
    if TOOLS.iter().any(|word| product.contains(word)) {
        return None;
    }
    let variable = |names: &[&str]| container.variable(names);
    let is_script = |(path, target): &&(PathBuf, String)| target.contains("initdb.d") && path.exists();
    let mut scripts = Vec::from_iter(container.mounts.iter().filter(is_script));
    scripts.sort_by_key(|(_, target)| target);
    let mut database =
        Database { key, init: scripts.iter().map(|(path, _)| path.clone()).collect(), ..Database::default() };
    let is_for_shell = |path: &PathBuf| path.extension().is_some_and(|ending| ending == "sh");
    if database.init.iter().any(|path| is_for_shell(path) || entries_of(path).iter().any(is_for_shell)) {
        let variables = container.variables.iter().filter(|own| own.name != "PGDATA");
        database.env = variables.map(|own| (own.name.clone(), own.value.clone())).collect();
    }
    match key {
        "postgres" => {
            database.databases.extend(variable(&["POSTGRES_DB", "POSTGRESQL_DATABASE"]));
            database.user = variable(&["POSTGRES_USER", "POSTGRESQL_USERNAME"]);
        }
        "mysql" | "mariadb" => {
            database.databases.extend(variable(&["MYSQL_DATABASE", "MARIADB_DATABASE"]));
            database.user = variable(&["MYSQL_USER", "MARIADB_USER"]).filter(|user| user != "root");
            let of_root = variable(&["MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD"]);
            if database.user.is_some() {
                database.password = variable(&["MYSQL_PASSWORD", "MARIADB_PASSWORD"]);
                database.root_password = of_root;
            } else {
                database.password = of_root;
            }
        }
        "redis" => {
            let mut words = container.command.as_deref().unwrap_or_default().split_whitespace();
            let in_command = words.find(|word| *word == "--requirepass").and_then(|_| words.next());
            let in_command = in_command.map(|word| word.trim_matches(['"', '\'']).to_owned());
            database.password = in_command
                .or_else(|| variable(&["REDIS_PASSWORD"]).filter(|_| container.image.contains("bitnami")));
        }
        _ => database
            .databases
            .extend(variable(&["MONGO_INITDB_DATABASE"]).filter(|_| !database.init.is_empty())),
    }
    Some((database, port))
}

/// Returns what a container is, with the port on which its image listens.
fn kind_of(container: &Container) -> (Kind, u16) {
    let product = container.product();
    if container.is_kafka || product == "redpanda" || product.contains("zookeeper") {
        return (Kind::Kafka, 0);
    }
    let is_registry = ["schema-registry", "karapace", "apicurio"].iter().any(|word| product.contains(word));
    if is_registry && !product.ends_with("ui") {
        return (Kind::Registry, container.ports.first().map_or(REGISTRY_PORT, |port| port.inner));
    }
    match database_of(container) {
        Some((database, port)) => (Kind::Database(database), port),
        None => (
            Kind::Unknown { image: container.image.clone() },
            container.ports.first().map_or(80, |port| port.inner),
        ),
    }
}

/// Adds the databases that a service expects on the owner's machine, although no Compose file has them.
fn add_local_databases(service: &Service, servers: &mut Vec<Server>, addresses: &mut Addresses) {
    static URL: LazyLock<Regex> = LazyLock::new(|| {
        let scheme = r"(postgres|mysql|mariadb|redis|mongodb)[\w+]*://";
        let rest = r"(?:([^:@/]*)(?::([^@/]*))?@)?(?:localhost|127\.0\.0\.1)(?::(\d+))?(?:/([\w-]+))?";
        Regex::new(&format!("{scheme}{rest}")).expect("the pattern is valid")
    });
    for property in service.properties() {
        let Some(url) = URL.captures(&property.value) else { continue };
        let part =
            |index: usize| url.get(index).map(|own| own.as_str().to_owned()).filter(|own| !own.is_empty());
        let (key, usual, _) =
            DATABASES.into_iter().find(|(key, ..)| **key == url[1]).expect("a scheme is a key");
        let wanted = part(4).and_then(|port| port.parse().ok()).unwrap_or(usual);
        if addresses.has_local(wanted) {
            continue;
        }
        let is_sql = !matches!(key, "redis" | "mongodb");
        let of_spring =
            |name: &str| service.spring_value(&format!("spring.datasource.{name}")).filter(|_| is_sql);
        let database = Database {
            key,
            databases: Vec::from_iter(part(5).filter(|_| is_sql)),
            user: part(2).filter(|_| is_sql).or_else(|| of_spring("username")),
            password: part(3)
                .or_else(|| of_spring("password"))
                .filter(|_| !matches!(key, "postgres" | "mongodb")),
            ..Database::default()
        };
        let name = if servers.iter().any(|own| own.name == key) {
            format!("{key}-{wanted}")
        } else {
            key.to_owned()
        };
        let ports = vec![Port { published: Some(wanted), inner: wanted }];
        let port = addresses.add(Known { part: Some(name.clone()), hosts: Vec::new(), ports }, wanted);
        servers.push(Server { name, port, kind: Kind::Database(database) });
    }
}

/// Returns a server for each container that is none of the `services`, and adds its addresses.
pub(super) fn find(containers: &[Container], services: &[Service], addresses: &mut Addresses) -> Vec<Server> {
    let is_own = |container: &Container| {
        services.iter().any(|service| service.container.as_ref() == Some(&container.name))
    };
    let mut others: Vec<(&Container, (Kind, u16))> =
        containers.iter().filter(|own| !is_own(own)).map(|own| (own, kind_of(own))).collect();
    // A database keeps its usual port rather than a tool that will be left out.
    others.sort_by_key(|(_, (kind, _))| matches!(kind, Kind::Unknown { .. }));
    // A program that runs outside Compose knows the published ports.
    let runs_outside = services.iter().all(|service| service.container.is_none());
    let mut servers = Vec::new();
    for (container, (kind, usual)) in others {
        let name = part_name(&container.name);
        let mut ports = container.ports.clone();
        ports.sort_by_key(|port| port.inner != usual);
        let hosts = container.hosts.clone();
        let port = if matches!(kind, Kind::Kafka) {
            if !container.product().contains("zookeeper") {
                addresses.add_kafka(Known { part: None, hosts, ports });
            }
            0
        } else {
            if ports.is_empty() {
                ports.push(Port { published: None, inner: usual });
            }
            let wanted = ports[0].published.filter(|_| runs_outside).unwrap_or(ports[0].inner);
            addresses.add(Known { part: Some(name.clone()), hosts, ports }, wanted)
        };
        servers.push(Server { name, port, kind });
    }
    for service in services {
        add_local_databases(service, &mut servers, addresses);
    }
    servers
}

/// Adds the databases that the services name in their URLs, unless a script may create them.
pub(super) fn add_named_databases(servers: &mut [Server], services: &[Service]) {
    let in_env = services.iter().flat_map(|service| &service.env).map(|variable| variable.value.clone());
    let values: Vec<String> = in_env.collect();
    for server in servers {
        let Kind::Database(database) = &mut server.kind else { continue };
        if matches!(database.key, "redis" | "mongodb") || !database.init.is_empty() {
            continue;
        }
        let address = format!("127.0.0.1:{}", server.port);
        for (_, rest) in values.iter().filter_map(|value| value.split_once(&address)) {
            let Some(path) = rest.trim_start_matches(')').strip_prefix('/') else { continue };
            let name = path.split(['?', ';']).next().unwrap_or_default().to_owned();
            if !name.is_empty() && !database.databases.contains(&name) {
                database.databases.push(name);
            }
        }
    }
}

/// Removes the unknown containers that no service names, and returns their names.
pub(super) fn keep_needed(servers: &mut Vec<Server>, services: &[Service]) -> Vec<String> {
    let is_unused = |server: &mut Server| {
        matches!(server.kind, Kind::Unknown { .. })
            && !services.iter().any(|own| own.needs.contains(&server.name))
    };
    servers.extract_if(.., is_unused).map(|server| server.name).collect()
}
