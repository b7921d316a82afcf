//! The shell commands and the variables of each database product.

use super::database::Database;
use super::installed::Product;
use crate::formats::shell::quoted;
use std::path::Path;

/// Sets `$run_as` for PostgreSQL, which refuses to run as root, as CI jobs often do.
const WITHOUT_ROOT: &str = r#"run_as=; [ "$(id -u)" != 0 ] || run_as="setpriv --reuid nobody --regid $(id -g nobody) --clear-groups""#;

/// The options of MySQL and MariaDB. Each ignores those with `loose` that it lacks. Small files make the copy for each
/// seed cheap, and virtual time can follow neither asynchronous I/O nor spinning.
const OPTIONS_OF_MYSQL: &str = "--loose-innodb-log-file-size=8M --loose-innodb-redo-log-capacity=8M \
    --loose-innodb-use-native-aio=0 --innodb-buffer-pool-size=32M --innodb-flush-log-at-trx-commit=2 \
    --innodb-sync-spin-loops=0 --performance-schema=0 --skip-name-resolve";

pub struct Commands {
    /// Creates the files, unless the server does.
    pub create: Option<String>,
    pub serve: String,
    /// Succeeds as soon as the server can be used, unless it can when it listens.
    pub ready: Option<String>,
    /// Runs the scripts of `init`.
    pub fill: Option<String>,
}

fn word(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

/// Returns a name or a text for SQL, between these quotes.
fn within(quote: char, text: &str) -> String {
    format!("{quote}{}{quote}", text.replace(quote, &format!("{quote}{quote}")))
}

impl Database {
    pub fn commands(&self) -> Commands {
        let mut commands = match self.installed.product {
            Product::PostgreSql => self.of_postgresql(),
            Product::MySql | Product::MariaDb => self.of_mysql(),
            Product::Redis => self.of_redis(),
            Product::MongoDb => self.of_mongodb(),
        };
        commands.serve += &format!(" {}", self.options);
        commands.fill = (!self.scripts.is_empty()).then_some(self.fill());
        commands
    }

    fn directory(&self) -> String {
        format!("{{dir}}/{}", self.name)
    }

    fn user(&self) -> &str {
        let usual = if self.installed.product == Product::PostgreSql { "postgres" } else { "root" };
        self.user.as_deref().unwrap_or(usual)
    }

    /// Without a name, the image of PostgreSQL calls the database after its user.
    fn database_of_postgresql(&self) -> &str {
        self.databases.first().map_or(self.user(), String::as_str)
    }

    fn creator(&self) -> String {
        word(self.installed.creator.as_deref().expect("the product has a program that creates its files"))
    }

    /// Returns the product's client, with the options that connect it to this server.
    fn client(&self) -> String {
        let client = word(self.installed.client.as_deref().expect("a needed client was found"));
        let port = self.port;
        let user = quoted(self.user());
        let database = self.databases.first().map(|name| quoted(name)).unwrap_or_default();
        match self.installed.product {
            Product::PostgreSql => {
                format!(
                    "{client} -X -q -h 127.0.0.1 -p {port} -U {user} -d {}",
                    quoted(self.database_of_postgresql())
                )
            }
            Product::MySql | Product::MariaDb => {
                format!("{client} --no-defaults -h 127.0.0.1 -P {port} -u {user} {database}")
            }
            Product::MongoDb => format!("{client} --quiet --host 127.0.0.1 --port {port} {database}"),
            Product::Redis => unreachable!("Redis has no scripts"),
        }
    }

    fn of_postgresql(&self) -> Commands {
        let directory = self.directory();
        let server = word(&self.installed.server);
        let mut create = vec![
            format!("set -e; {WITHOUT_ROOT}; mkdir {directory}; cd /"),
            format!(r#"[ -z "$run_as" ] || chown nobody {directory}"#),
            format!(
                "$run_as {} -D {directory} -U {} -A trust -E UTF8 --no-locale --no-sync --wal-segsize 1",
                self.creator(),
                quoted(self.user())
            ),
        ];
        let further = self.databases.iter().skip(1).map(String::as_str);
        for name in
            [self.database_of_postgresql()].into_iter().chain(further).filter(|name| *name != "postgres")
        {
            let statement = quoted(&format!("CREATE DATABASE {}", within('"', name)));
            create.push(format!(
                "printf '%s\\n' {statement} | $run_as {server} --single -F -D {directory} -c exit_on_error=on postgres"
            ));
        }
        let serve = format!(
            "{WITHOUT_ROOT}; cd /; exec $run_as {server} -D {directory} -h 127.0.0.1 -p {} -k '' -F -c shared_buffers=16MB",
            self.port
        );
        Commands {
            create: Some(create.join("\n")),
            serve,
            ready: Some(format!("{} -c ''", self.client())),
            fill: None,
        }
    }

    fn of_mysql(&self) -> Commands {
        let directory = self.directory();
        let server = word(&self.installed.server);
        let common = format!(
            r#"--no-defaults --datadir={directory} $([ "$(id -u)" != 0 ] || echo --user=root) {OPTIONS_OF_MYSQL}"#
        );
        let create = match self.installed.product {
            Product::MariaDb => {
                format!("{} {common} --auth-root-authentication-method=normal --skip-test-db", self.creator())
            }
            _ => format!("{server} {common} --initialize-insecure"),
        };
        let text = |text: &str| within('\'', &text.replace('\\', "\\\\"));
        let mut accounts = vec![(self.user(), self.password.as_deref().unwrap_or_default())];
        accounts.extend(self.root_password.as_deref().map(|password| ("root", password)));
        let mut statements = Vec::new();
        for (user, password) in accounts {
            let account = format!("{}@'127.0.0.1'", text(user));
            statements.push(format!("CREATE USER IF NOT EXISTS {account};"));
            statements.push(format!("ALTER USER {account} IDENTIFIED BY {};", text(password)));
            statements.push(format!("GRANT ALL ON *.* TO {account} WITH GRANT OPTION;"));
        }
        statements.extend(
            self.databases.iter().map(|name| format!("CREATE DATABASE IF NOT EXISTS {};", within('`', name))),
        );
        let statements = Vec::from_iter(statements.iter().map(|statement| quoted(statement))).join(" ");
        let serve = format!(
            "exec {server} {common} --bind-address=127.0.0.1 --port={} --socket=socket --loose-mysqlx=0 --skip-log-bin \
             --init-file={directory}/accounts.sql",
            self.port
        );
        let create = format!("set -e; {create}\nprintf '%s\\n' {statements} > {directory}/accounts.sql");
        Commands { create: Some(create), serve, ready: None, fill: None }
    }

    fn of_redis(&self) -> Commands {
        let directory = self.directory();
        // With its log, a server that is killed keeps what it has confirmed.
        let serve = format!(
            "mkdir -p {directory} && exec {} --bind 127.0.0.1 --port {} --dir {directory} --save '' --appendonly yes \
             --appendfsync no --requirepass {}",
            word(&self.installed.server),
            self.port,
            quoted(self.password.as_deref().unwrap_or_default())
        );
        Commands { create: None, serve, ready: None, fill: None }
    }

    fn of_mongodb(&self) -> Commands {
        let directory = self.directory();
        let serve = format!(
            "mkdir -p {directory} && exec {} --bind_ip 127.0.0.1 --port {} --dbpath {directory} --nounixsocket --quiet \
             --wiredTigerCacheSizeGB 0.25 --setParameter diagnosticDataCollectionEnabled=false \
             --wiredTigerEngineConfigString 'log=(prealloc=false,file_max=4MB)'",
            word(&self.installed.server),
            self.port
        );
        Commands { create: None, serve, ready: None, fill: None }
    }

    /// Returns the command that runs the scripts. Those for a shell get the user and the database as in the images.
    fn fill(&self) -> String {
        let mut variables = self.variables();
        let user = self.user().to_owned();
        match self.installed.product {
            Product::PostgreSql => variables
                .extend([("POSTGRES_USER", user), ("POSTGRES_DB", self.database_of_postgresql().to_owned())]),
            Product::MySql | Product::MariaDb => {
                variables.extend([
                    ("MYSQL_USER", user),
                    ("MYSQL_DATABASE", self.databases.first().cloned().unwrap_or_default()),
                ]);
            }
            Product::Redis | Product::MongoDb => {}
        }
        let mut lines = vec!["set -e".to_owned()];
        for (name, value) in variables.iter().filter(|(name, _)| *name != "PATH") {
            lines.push(format!("export {name}={}", quoted(value)));
        }
        for path in &self.scripts {
            let script = word(path);
            lines.push(match self.installed.product {
                _ if path.extension().is_some_and(|ending| ending == "sh") => format!("bash -e {script}"),
                _ if path.extension().is_some_and(|ending| ending == "gz") => {
                    let strict = if self.installed.product == Product::PostgreSql {
                        " -v ON_ERROR_STOP=1"
                    } else {
                        ""
                    };
                    format!("gzip -t {script}; gzip -dc {script} | {}{strict}", self.client())
                }
                Product::PostgreSql => format!("{} -v ON_ERROR_STOP=1 -f {script}", self.client()),
                Product::MongoDb => format!("{} {script}", self.client()),
                _ => format!("{} < {script}", self.client()),
            });
        }
        lines.join("\n")
    }

    /// Returns the variables that the product's client reads.
    pub(super) fn variables(&self) -> Vec<(&'static str, String)> {
        let host = "127.0.0.1".to_owned();
        let port = self.port.to_string();
        let mut all = match self.installed.product {
            Product::PostgreSql => vec![
                ("PGHOST", host),
                ("PGPORT", port),
                ("PGUSER", self.user().to_owned()),
                ("PGDATABASE", self.database_of_postgresql().to_owned()),
            ],
            Product::MySql | Product::MariaDb => {
                vec![
                    ("MYSQL_HOST", host),
                    ("MYSQL_TCP_PORT", port),
                    ("MYSQL_PWD", self.password.clone().unwrap_or_default()),
                ]
            }
            Product::Redis => {
                Vec::from_iter(self.password.clone().map(|password| ("REDISCLI_AUTH", password)))
            }
            Product::MongoDb => Vec::new(),
        };
        // Several packages of PostgreSQL keep its programs out of PATH.
        if let (Product::PostgreSql, Some(programs)) =
            (self.installed.product, self.installed.server.parent())
        {
            all.push(("PATH", format!("$PATH:{}", programs.display())));
        }
        all
    }
}
