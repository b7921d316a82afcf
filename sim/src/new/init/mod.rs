//! Makes the system file of `trial init` from a project's own files. It runs nothing.
//!
//! 1. `containers` reads the Compose files, and `projects` finds the directories with source code.
//! 2. `servers` says which containers Trial provides, and `services` which projects are under test.
//! 3. `addresses` points the variables of the services at those servers, and `topics` collects the topics in them.
//! 4. `launch` finds each command, with `dockerfile`. `text` writes the file.

mod addresses;
mod containers;
mod dockerfile;
mod launch;
mod projects;
mod server;
mod servers;
mod service;
mod services;
mod text;
mod topics;
mod words;

pub use words::TO_FILL_IN;

use super::notes::Notes;
use addresses::Addresses;
use simulator::scenarios::problem::Problem;
use std::path::{Path, PathBuf};

/// A system file that its owner must complete.
pub struct Draft {
    pub text: String,
    /// What was read, replaced and left out, in sentences.
    pub summary: Vec<String>,
    pub notes: Vec<String>,
}

/// Describes the project in `root`, for a system file in `home`. Without `compose`, the Compose files are looked for.
///
/// # Errors
/// If a file cannot be read, or the directory has no project.
pub fn draft(root: &Path, compose: &[PathBuf], home: &Path) -> Result<Draft, Problem> {
    if !root.is_dir() {
        return Err(Problem::new(format!("{} is not a directory", root.display()))
            .help("give the directory of your project, and a Compose file with --compose"));
    }
    let mut notes = Notes::default();
    let directories = projects::directories_below(root);
    let containers = containers::read(compose, &directories, &mut notes)?;
    let mut services = services::find(&containers, &directories, &mut notes)?;
    if services.is_empty() && containers.is_empty() {
        return Err(Problem::new(format!("{} has neither a Compose file nor a project", root.display()))
            .help(format!("expected a compose.yaml, or one of {}", projects::MANIFESTS.join(", "))));
    }
    let mut addresses = Addresses::default();
    let mut servers = servers::find(&containers, &services, &mut addresses);
    // A service that has chosen its port keeps it rather than one that has only a default.
    for has_chosen in [true, false] {
        for service in services.iter_mut().filter(|service| service.has_chosen_port() == has_chosen) {
            service.take_port(&mut addresses);
        }
    }
    for service in &mut services {
        service.connect(&addresses, &servers);
    }
    let mut left_out = services::keep_needed(&mut services);
    left_out.extend(servers::keep_needed(&mut servers, &services));
    servers::add_named_databases(&mut servers, &services);
    for service in services.iter().filter(|service| service.lacks_kafka_address()) {
        notes.add(format!(
            "{} has no variable with Kafka's address; it needs BOOTSTRAP_SERVERS or localhost:9092, because the names of \
             containers do not resolve",
            service.name
        ));
    }
    let topics = topics::find(&containers, &services);
    let era = containers.iter().filter(|own| own.is_kafka).find_map(|own| own.release.clone());
    let plan = text::Plan { era, servers, services, topics, left_out, home };
    Ok(Draft { text: plan.text(), summary: plan.summary(), notes: notes.into_sentences() })
}
