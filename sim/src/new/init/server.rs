//! One entry of `with` in a draft.

use std::path::PathBuf;

pub(super) struct Server {
    pub name: String,
    pub port: u16,
    pub kind: Kind,
}

pub(super) enum Kind {
    /// Trial's own cluster takes the place of the container.
    Kafka,
    Registry,
    Database(Database),
    /// Trial does not know this image, so its owner must give a command or a stub.
    Unknown {
        image: String,
    },
}

#[derive(Default)]
pub(super) struct Database {
    /// The key of the entry, such as `postgres`.
    pub key: &'static str,
    pub databases: Vec<String>,
    pub user: Option<String>,
    pub password: Option<String>,
    pub root_password: Option<String>,
    pub init: Vec<PathBuf>,
    /// The variables of the container, if a script for a shell may read them.
    pub env: Vec<(String, String)>,
}
