//! One entry of `with` that names a database.

use super::installed::{Installed, Product};
use simulator::base::part_name::PartName;
use std::path::PathBuf;

pub struct Database {
    pub name: PartName,
    pub port: u16,
    /// The product that the entry names.
    pub(super) wanted: Product,
    pub(super) installed: Installed,
    pub(super) databases: Vec<String>,
    pub(super) user: Option<String>,
    pub(super) password: Option<String>,
    pub(super) root_password: Option<String>,
    /// The scripts that fill the database, in their order.
    pub(super) scripts: Vec<PathBuf>,
    pub(super) options: String,
}
