//! How a service starts on the owner's machine.

use std::path::PathBuf;

pub(super) struct Launch {
    pub run: String,
    /// The working directory, unless it is that of the system file.
    pub directory: Option<String>,
    /// What the owner must run before Trial, and where.
    pub build: Option<(PathBuf, String)>,
    /// The lines of a set-up command that runs once, with the variables of the service.
    pub set_up: Vec<String>,
}
