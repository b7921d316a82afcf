//! The entry of a database that runs on the owner's machine, and the store that reads a database.

use super::containers::{Container, MountSource, Port};
use super::dockerfile::Origin;
use super::entry::{Entry, Field};
use super::members::{Member, make_names_unique};
use super::projects::entries_of;
use super::roles::{DATABASES, Database, Role};
use super::words::{gap, relative};
use crate::commands::new::notes::joined;
use crate::formats::properties::Property;
use crate::formats::shell::{command_of, quoted, words_of};
use regex_lite::Regex;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::LazyLock;

/// Where an image looks for the scripts that fill its database.
const SCRIPTS: &str = "/docker-entrypoint-initdb.d";

/// The variables of the images that have a login or a name, and those that change nothing on the machine.
const USERS: [&str; 4] = ["POSTGRES_USER", "POSTGRESQL_USERNAME", "MYSQL_USER", "MARIADB_USER"];
const NAMES: [&str; 5] =
    ["POSTGRES_DB", "POSTGRESQL_DATABASE", "MYSQL_DATABASE", "MARIADB_DATABASE", "MONGO_INITDB_DATABASE"];
const PASSWORDS: [&str; 2] = ["MYSQL_PASSWORD", "MARIADB_PASSWORD"];
const OF_ROOT: [&str; 2] = ["MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD"];
const WITHOUT_EFFECT: [&str; 5] = ["PASSWORD", "PGDATA", "AUTH_METHOD", "ROOT_HOST", "PGUSER"];

/// Adds the databases that a service expects on the owner's machine, although no Compose file has them.
pub(super) fn add_local(members: &mut Vec<Member>) {
    static URL: LazyLock<Regex> = LazyLock::new(|| {
        let scheme = r"(postgres|mysql|mariadb|redis|mongodb)[\w+]*://";
        let rest = r"(?:([^:@/]*)(?::([^@/]*))?@)?(?:localhost|127\.0\.0\.1)(?::(\d+))?(?:/([\w-]+))?";
        Regex::new(&format!("{scheme}{rest}")).expect("the pattern is valid")
    });
    for index in 0..members.len() {
        if members[index].is_in_compose {
            continue;
        }
        for property in members[index].properties().into_iter().filter(|own| own.value.contains("://")) {
            let Some(url) = URL.captures(&property.value) else { continue };
            let part = |position: usize| {
                url.get(position).map(|own| own.as_str().to_owned()).filter(|own| !own.is_empty())
            };
            let (database, usual, ..) =
                DATABASES.into_iter().find(|(own, ..)| *own.key() == url[1]).expect("a scheme is a key");
            let port = part(4).and_then(|port| port.parse().ok()).unwrap_or(usual);
            if members
                .iter()
                .flat_map(|own| &own.container.ports)
                .any(|own| own.published.unwrap_or(own.inner) == port)
            {
                continue;
            }
            let of_spring =
                |name: &str| members[index].spring.as_ref()?.in_file(&format!("spring.datasource.{name}"));
            let user = part(2).or_else(|| of_spring("username"));
            let password = part(3)
                .map(|_| gap(&format!("the password in {}", property.name)))
                .or_else(|| of_spring("password"));
            // The variables are those that the database's image would have.
            let is_root = user.as_deref().is_none_or(|user| user == "root");
            let variables = match database {
                Database::Postgres => vec![(USERS[0], user), (NAMES[0], part(5))],
                Database::MySql | Database::MariaDb if is_root => {
                    vec![(OF_ROOT[0], password), (NAMES[2], part(5))]
                }
                Database::MySql | Database::MariaDb => {
                    vec![(USERS[2], user), (PASSWORDS[0], password), (NAMES[2], part(5))]
                }
                Database::Redis => vec![("REDIS_PASSWORD", password)],
                Database::MongoDb => Vec::new(),
            };
            let environment = variables
                .into_iter()
                .filter_map(|(name, value)| Some(Property::new(name, &value?, &property.place)));
            let container = Container {
                name: database.key().to_owned(),
                environment: environment.collect(),
                ports: vec![Port { published: Some(port), inner: port }],
                ..Container::default()
            };
            members.push(Member::new(container, Role::Database(database)));
        }
    }
    make_names_unique(members);
}

/// Returns the scripts that fill a database, in their order.
fn scripts_of(member: &Member) -> Vec<PathBuf> {
    let mut scripts = Vec::new();
    for mount in member.container.mounts.iter().filter(|mount| mount.target.starts_with(SCRIPTS)) {
        if let MountSource::Path(path) = &mount.source {
            scripts.push((PathBuf::from(&mount.target), path.clone()));
        }
    }
    let copies = member.dockerfile.stage.copies.iter();
    for copy in copies.filter(|copy| copy.origin == Origin::Context && copy.target.starts_with(SCRIPTS)) {
        scripts.extend(
            copy.sources
                .iter()
                .map(|source| (copy.target.join(source), member.dockerfile.context.join(source))),
        );
    }
    scripts.sort();
    scripts.into_iter().map(|(_, path)| path).collect()
}

/// Returns the options that a container gives to its server. `None` if it starts that in some other way.
fn options_of(member: &Member, database: Database) -> Option<Vec<String>> {
    let mut words = member.command();
    if let [_, option, script] = &words[..]
        && option == "-c"
        && !script.contains([';', '&', '|', '$'])
        && !database.is_server(&words[0])
    {
        words = words_of(script)?;
    }
    let start = words
        .iter()
        .position(|word| database.is_server(word))
        .filter(|position| *position <= 1 && !words[0].starts_with('-'));
    let options = words.split_off(start.map_or(0, |position| position + 1));
    let is_path = |word: &String| word.starts_with('/') || word.contains("=/");
    (options.first().is_none_or(|first| first.starts_with('-')) && !options.iter().any(is_path))
        .then_some(options)
}

fn add_logins(entry: &mut Entry, member: &mut Member, database: Database, options: &mut Vec<String>) {
    let variable = |names: &[&str]| member.container.variable(names);
    let user = variable(&USERS).filter(|user| user != "root");
    let (password, of_root) = match database {
        Database::MySql | Database::MariaDb if user.is_some() => (variable(&PASSWORDS), variable(&OF_ROOT)),
        Database::MySql | Database::MariaDb => (variable(&OF_ROOT), None),
        Database::Redis => {
            let position =
                options.iter().position(|word| word == "--requirepass").filter(|own| own + 1 < options.len());
            let in_command = position.and_then(|position| options.drain(position..position + 2).next_back());
            let reads_variable = !member.is_in_compose || member.base_image().contains("bitnami");
            (in_command.or_else(|| variable(&["REDIS_PASSWORD"]).filter(|_| reads_variable)), None)
        }
        Database::Postgres | Database::MongoDb => (None, None),
    };
    let user = user.filter(|_| !matches!(database, Database::Redis | Database::MongoDb));
    for (key, value) in [("user", user), ("password", password), ("root_password", of_root)] {
        entry.keys.extend(value.map(|value| (key, Field::Text(value))));
    }
    if database == Database::MongoDb && variable(&["MONGO_INITDB_ROOT_USERNAME"]).is_some() {
        member
            .note("MongoDB on this machine has no users, so remove the login from the URLs of your services");
    }
}

/// Notes what the machine's server lacks. `has_script` is whether a script for a shell gets all variables.
fn note_differences(member: &mut Member, has_script: bool) {
    let mut lacking = Vec::new();
    let is_read = |name: &str| {
        [&USERS[..], &NAMES].concat().contains(&name) || WITHOUT_EFFECT.iter().any(|part| name.contains(part))
    };
    if !has_script {
        lacking.extend(
            member.container.environment.iter().map(|own| own.name.clone()).filter(|name| !is_read(name)),
        );
    }
    for mount in member.container.mounts.iter().filter(|mount| !mount.target.starts_with(SCRIPTS)) {
        if matches!(&mount.source, MountSource::Path(path) if path.is_file() || mount.target.contains("conf") || mount.target.starts_with("/etc"))
        {
            lacking.push(format!("the volume at {}", mount.target));
        }
    }
    lacking.extend((!member.dockerfile.stage.runs.is_empty()).then(|| "what its Dockerfile runs".to_owned()));
    let without = if lacking.is_empty() { String::new() } else { format!(", without {}", joined(lacking)) };
    member.note(&format!("this machine's server runs in place of {}{without}", member.base_image()));
}

/// Returns the entry of a database that runs on the machine.
pub(super) fn entry(member: &mut Member, database: Database, home: &Path) -> Entry {
    let values = Rc::new(member.container.values.with(&member.container.in_files));
    let mut entry = Entry { is_short: true, values, ..Entry::of(member) };
    entry.add(database.key(), member.place.port.expect("a database has a port"));
    let (scripts, missing): (Vec<PathBuf>, Vec<PathBuf>) =
        scripts_of(member).into_iter().partition(|path| path.exists());
    if !missing.is_empty() {
        member.note(&format!(
            "these scripts do not exist: {}",
            joined(missing.iter().map(|path| path.display()))
        ));
    }
    let mut names = Vec::from_iter(member.container.variable(&NAMES));
    if names.is_empty() && scripts.is_empty() && database != Database::MongoDb {
        names.extend(member.calls.called_databases.first().cloned());
    }
    if let Some(name) = names.first().filter(|_| database != Database::Redis) {
        entry.add("database", name);
    }
    let mut options = options_of(member, database).unwrap_or_else(|| {
        member.note("its command is not carried over; give its options with `options`");
        Vec::new()
    });
    add_logins(&mut entry, member, database, &mut options);
    entry.add_list("init", scripts.iter().map(|path| relative(path, home)).collect());
    if !options.is_empty() {
        entry.add("options", command_of(&options));
    }
    entry.add_place(member);
    let is_for_shell = |path: &PathBuf| path.extension().is_some_and(|ending| ending == "sh");
    let has_script =
        scripts.iter().any(|path| is_for_shell(path) || entries_of(path).iter().any(is_for_shell));
    if has_script {
        let variables = member.container.environment.iter().filter(|own| own.name != "PGDATA");
        let variables = variables.map(|own| (own.name.clone(), own.value.clone())).collect();
        entry.add_variables(member, variables, home);
    }
    if member.is_in_compose {
        note_differences(member, has_script);
    }
    entry
}

/// Returns the store `rows`, whose query the owner must still write.
pub(super) fn store(member: &Member, database: Database) -> Entry {
    let container = &member.container;
    let query = gap("a query that prints the id of each row");
    let port = member.place.port.expect("a database has a port");
    let option = |name: &str, value: Option<String>| {
        value.map(|value| format!(" {name} {}", quoted(&value))).unwrap_or_default()
    };
    // A command in the image reaches the server as `docker compose exec` would, and has its variables.
    let is_inside = member.image.is_some();
    let host = (!is_inside && member.place.published.is_some()).then_some(member.name.clone());
    let own_port = (port != database.usual_port()).then_some(port.to_string());
    let name = container.variable(&NAMES);
    let run = match database {
        Database::Postgres if !is_inside && host.is_none() => format!("psql -Atc '{query}'"),
        Database::Postgres => {
            let user = container.variable(&USERS).or(Some("postgres".to_owned()));
            format!(
                "psql{}{}{}{} -Atc '{query}'",
                option("-h", host),
                option("-p", own_port),
                option("-U", user),
                option("-d", name)
            )
        }
        Database::MySql | Database::MariaDb => {
            let login =
                if is_inside { r#"MYSQL_PWD="${MYSQL_ROOT_PASSWORD:-$MARIADB_ROOT_PASSWORD}" "# } else { "" };
            let user = container.variable(&USERS).filter(|_| !is_inside).or(Some("root".to_owned()));
            let name = name.or_else(|| Some(gap("the database")));
            format!(
                "{login}{}{}{}{} -Ne '{query}'",
                database.key(),
                option("-h", host),
                option("-u", user),
                option("-D", name)
            )
        }
        Database::Redis => format!(
            "redis-cli{}{} {}",
            option("-h", host),
            option("-p", own_port),
            gap("a command that prints the ids")
        ),
        Database::MongoDb => {
            let has_login = is_inside && container.variable(&["MONGO_INITDB_ROOT_USERNAME"]).is_some();
            let login = if has_login {
                r#" -u "$MONGO_INITDB_ROOT_USERNAME" -p "$MONGO_INITDB_ROOT_PASSWORD""#
            } else {
                ""
            };
            format!(
                "mongosh --quiet{}{}{login} --eval '{query}'",
                option("--host", host),
                option("--port", own_port)
            )
        }
    };
    let values = Rc::new(container.values.with(&container.in_files));
    let mut entry = Entry { name: "rows".to_owned(), is_short: true, values, ..Entry::of(member) };
    if is_inside {
        entry.add("in", &member.name);
    }
    entry.add("run", run);
    entry
}
