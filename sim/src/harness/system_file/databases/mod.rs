//! The entries of `with` that name a database. Each stands for the commands that create, run and fill the real server.
//!
//! `installed` finds the programs on this machine, and `commands` has what each product needs. A server listens only on
//! loopback, keeps its files in `{dir}`, and does not sync them, because no fault takes its machine's power.

mod commands;
mod database;
mod installed;

pub(super) use database::Database;

use super::file::{Companion, TextOr};
use super::node::Node;
use installed::{Installed, Product};
use simulator::base::part_name::PartName;
use simulator::language::grammar::words::Table;
use simulator::language::syntax::problem::Problem;
use std::path::PathBuf;

pub(super) struct Databases(Vec<Database>);

/// Returns the key with which an entry names a database, with its product and its port.
fn product_of(entry: &Companion) -> Option<(&'static str, Product, u16)> {
    let keys = [
        ("postgres", Product::PostgreSql, entry.postgres),
        ("mysql", Product::MySql, entry.mysql),
        ("mariadb", Product::MariaDb, entry.mariadb),
        ("redis", Product::Redis, entry.redis),
        ("mongodb", Product::MongoDb, entry.mongodb),
    ];
    keys.into_iter().find_map(|(key, product, port)| Some((key, product, port?)))
}

/// Returns the files of `init`. A directory stands for its scripts in the order of their names, as in the images.
fn scripts(entry: &Companion, product: Product, node: Node<'_>) -> Result<Vec<PathBuf>, Problem> {
    let endings = [if product == Product::MongoDb { "js" } else { "sql" }, "sh"];
    let endings_of_files = [format!(".{}", endings[0]), ".sh".to_owned(), ".sql.gz".to_owned()];
    let is_script = |path: &PathBuf| {
        path.is_file() && endings_of_files.iter().any(|own| path.to_string_lossy().ends_with(own))
    };
    let mut all = Vec::new();
    for name in &entry.init {
        let path = std::path::absolute(node.path(name)).map_err(|error| node.problem(error))?;
        let mut own: Vec<PathBuf> = match std::fs::read_dir(&path) {
            Ok(entries) => entries.flatten().map(|entry| entry.path()).collect(),
            Err(_) => vec![path],
        };
        own.retain(is_script);
        own.sort();
        if own.is_empty() {
            let what = format!(
                "{} is neither a .{} or .sh file, nor a directory with one",
                node.path(name).display(),
                endings[0]
            );
            return Err(node.problem(what));
        }
        all.extend(own);
    }
    Ok(all)
}

impl Databases {
    /// # Errors
    /// If an entry has a wrong key, or its server is not installed.
    pub fn read(with: &Table<TextOr<Companion>>, all: Node<'_>) -> Result<Databases, Problem> {
        let mut databases = Vec::new();
        for (name, TextOr(entry)) in &with.0 {
            let Some((key, product, port)) = product_of(entry) else { continue };
            let node = all.at(name);
            let own_keys: &[&str] = match product {
                Product::PostgreSql => &["database", "user", "init"],
                Product::MySql | Product::MariaDb => {
                    &["database", "user", "password", "root_password", "init"]
                }
                Product::Redis => &["password"],
                Product::MongoDb => &["database", "init"],
            };
            node.allow(
                product.name(),
                &[
                    &[key],
                    own_keys,
                    &["options", "env", "env_file", "interpolate", "killable", "names", "publish"],
                ]
                .concat(),
            )?;
            let scripts = scripts(entry, product, node.at("init"))?;
            let installed = Installed::find(product, !scripts.is_empty(), node.environment);
            databases.push(Database {
                name: node.name(name)?,
                port: node.port(key, port)?,
                wanted: product,
                installed: installed.map_err(|problem| node.locate(problem))?,
                databases: entry.database.clone(),
                root_password: entry.root_password.as_ref().map(|password| password.0.clone()),
                user: node.yaml.text_at(&["user"]).map(str::to_owned),
                password: entry.password.as_ref().map(|password| password.0.clone()),
                scripts,
                options: entry.options.clone().unwrap_or_default(),
            });
        }
        Ok(Databases(databases))
    }

    /// Returns a warning for each entry whose server is another product than it names.
    pub fn stand_ins(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for Database { name, wanted, installed, .. } in
            self.0.iter().filter(|own| own.wanted != own.installed.product)
        {
            let [wanted, found] = [*wanted, installed.product].map(Product::name);
            warnings.push(format!(
                "warning: `{name}` is {found} in place of {wanted}: {}",
                installed.server.display()
            ));
        }
        warnings
    }

    pub fn named(&self, name: PartName) -> Option<&Database> {
        self.0.iter().find(|database| database.name == name)
    }

    /// Returns the variables with which a product's client reaches the first of its servers without options.
    pub fn variables(&self) -> Vec<(String, String)> {
        let mut all = Vec::new();
        // A later variable replaces an earlier one.
        for database in self.0.iter().rev() {
            all.extend(database.variables().into_iter().map(|(name, value)| (name.to_owned(), value)));
        }
        all
    }
}
