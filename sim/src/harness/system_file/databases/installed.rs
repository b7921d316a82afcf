//! Finds the programs of a database on this machine.

use crate::harness::plan::system::extended;
use simulator::language::syntax::problem::Problem;
use std::path::{Path, PathBuf};

/// Where packages put servers that are not in a user's PATH.
const DIRECTORIES: [&str; 3] = ["/usr/sbin", "/usr/local/sbin", "/usr/libexec"];

/// Where they put each version of PostgreSQL: a directory, and how the names of its entries begin.
const OF_POSTGRESQL: [(&str, &str); 4] = [
    ("/usr/lib/postgresql", ""),
    ("/usr", "pgsql-"),
    ("/opt/homebrew/opt", "postgresql"),
    ("/usr/local/opt", "postgresql"),
];

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Product {
    PostgreSql,
    MySql,
    MariaDb,
    Redis,
    MongoDb,
}

pub(super) struct Installed {
    /// MySQL and MariaDB stand in for each other, so this may differ from the product that was asked for.
    pub product: Product,
    pub server: PathBuf,
    /// The program that creates the files, unless the server does that.
    pub creator: Option<PathBuf>,
    pub client: Option<PathBuf>,
}

impl Product {
    pub fn name(self) -> &'static str {
        match self {
            Product::PostgreSql => "PostgreSQL",
            Product::MySql => "MySQL",
            Product::MariaDb => "MariaDB",
            Product::Redis => "Redis",
            Product::MongoDb => "MongoDB",
        }
    }

    fn how_to_install(self) -> &'static str {
        match self {
            Product::PostgreSql => {
                "apt-get install postgresql; dnf install postgresql-server; brew install postgresql"
            }
            Product::MySql => {
                "apt-get install default-mysql-server; dnf install mysql-server; brew install mysql"
            }
            Product::MariaDb => {
                "apt-get install mariadb-server; dnf install mariadb-server; brew install mariadb"
            }
            Product::Redis => "apt-get install redis-server; dnf install valkey; brew install redis",
            Product::MongoDb => {
                "conda install -c conda-forge mongodb; MongoDB's own packages mongodb-org-server and mongodb-mongosh"
            }
        }
    }
}

fn version_in(name: &str) -> u32 {
    let mut numbers = name.split(|letter: char| !letter.is_ascii_digit());
    numbers.find_map(|digits| digits.parse().ok()).unwrap_or(0)
}

/// Returns the directories of PATH as the commands have it, and then the usual ones, the newest PostgreSQL first.
fn directories(environment: &[(String, String)]) -> Vec<PathBuf> {
    let mut path = std::env::var("PATH").unwrap_or_default();
    for (name, value) in environment.iter().filter(|(name, _)| name == "PATH") {
        path = extended(name, value, || path.clone());
    }
    let mut versions = Vec::new();
    for (parent, prefix) in OF_POSTGRESQL {
        for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with(prefix) {
                versions.push((version_in(&name), entry.path().join("bin")));
            }
        }
    }
    versions.sort();
    let usual =
        DIRECTORIES.into_iter().map(PathBuf::from).chain(versions.into_iter().rev().map(|(_, own)| own));
    std::env::split_paths(&path).filter(|own| own.is_absolute()).chain(usual).collect()
}

fn first_of(names: &[&str], directories: &[PathBuf]) -> Option<PathBuf> {
    names.iter().find_map(|name| directories.iter().map(|own| own.join(name)).find(|path| path.is_file()))
}

fn is_mariadb(server: &Path) -> bool {
    let real = server.canonicalize().unwrap_or_else(|_| server.to_owned());
    real.with_file_name("mariadbd").is_file()
}

impl Installed {
    /// # Errors
    /// If a program is missing, with the ways to install it.
    pub fn find(
        wanted: Product,
        needs_client: bool,
        environment: &[(String, String)],
    ) -> Result<Installed, Problem> {
        let mut directories = directories(environment);
        let require = |names: &[&str], directories: &[PathBuf]| {
            first_of(names, directories).ok_or_else(|| {
                let what = format!("{} is not installed: there is no `{}` in PATH", wanted.name(), names[0]);
                Problem::new(what)
                    .help(format!("use its `image`, or install it with one of: {}", wanted.how_to_install()))
            })
        };
        let first = match wanted {
            Product::PostgreSql => require(&["initdb"], &directories),
            Product::MySql => require(&["mysqld", "mariadbd"], &directories),
            Product::MariaDb => require(&["mariadbd", "mysqld"], &directories),
            Product::Redis => require(&["redis-server", "valkey-server"], &directories),
            Product::MongoDb => require(&["mongod"], &directories),
        }?;
        // The other programs must be of the same version.
        let own_directory = first.canonicalize().ok().and_then(|real| Some(real.parent()?.to_owned()));
        directories.splice(0..0, own_directory);
        let product = match wanted {
            Product::MySql | Product::MariaDb if is_mariadb(&first) => Product::MariaDb,
            Product::MySql | Product::MariaDb => Product::MySql,
            other => other,
        };
        let (server, creator) = match product {
            Product::PostgreSql => (require(&["postgres"], &directories)?, Some(first)),
            Product::MariaDb => {
                (first, Some(require(&["mariadb-install-db", "mysql_install_db"], &directories)?))
            }
            _ => (first, None),
        };
        let clients: &[&str] = match product {
            Product::PostgreSql => &["psql"],
            Product::MySql => &["mysql", "mariadb"],
            Product::MariaDb => &["mariadb", "mysql"],
            Product::Redis => &["redis-cli", "valkey-cli"],
            Product::MongoDb => &["mongosh", "mongo"],
        };
        // The client of PostgreSQL also shows when its server is ready.
        let client = match require(clients, &directories) {
            // The package that has MongoDB's server often lacks its shell.
            Err(_) if needs_client && product == Product::MongoDb => {
                let problem = Problem::new("`init` needs MongoDB's shell, but there is no `mongosh` in PATH");
                return Err(
                    problem.help("install MongoDB's own package mongodb-mongosh, or use `image: mongo`")
                );
            }
            Err(problem) if needs_client || product == Product::PostgreSql => return Err(problem),
            client => client.ok(),
        };
        Ok(Installed { product, server, creator, client })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_found_in_the_path_of_the_file_or_gets_its_package() {
        let folder = tempfile::tempdir().unwrap();
        let environment = [("PATH".to_owned(), folder.path().display().to_string())];
        let find = |needs_client| Installed::find(Product::MongoDb, needs_client, &environment);
        let problem = find(false).err().unwrap();
        assert!(
            problem.render(false).contains("no `mongod` in PATH")
                && problem.render(false).contains("install")
        );
        std::fs::write(folder.path().join("mongod"), "").unwrap();
        assert_eq!(find(false).unwrap().server, folder.path().join("mongod"));
        assert!(find(true).is_err_and(|problem| problem.what.contains("mongosh")));
    }
}
