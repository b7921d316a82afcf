//! `trial init`: writes a system file from a project's Compose files, variables and Spring configuration.

use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::new::init::{Request, TO_FILL_IN, draft};
use crate::commands::search::found::{is_stream, write_whole};
use crate::formats::shell::quoted;
use clap::Args;
use simulator::base::layout::{counted, harmless};
use simulator::language::syntax::problem::Problem;
use std::path::{Path, PathBuf};

/// Create a system file for `trial test` from your project's Compose files and configuration.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial init
  trial init services/billing --compose deploy/compose.yaml --out billing.yaml

Run `docker compose build` first. If Docker or Podman answers, or the project has saved images, each container runs \
from its image. Otherwise the services and the databases run on this machine, and a note names what they lack there. \
Trial's own cluster and registry replace Kafka, ZooKeeper and the Schema Registry.
It asks `docker compose config` if that is installed, and starts no container. Each text that you must still replace \
begins with `<fill in`. The file has no password of a Kafka client. It has the other passwords of your Compose \
files, and only refers to those in env files.")]
pub struct InitArguments {
    /// The directory of the project.
    #[arg(default_value = ".")]
    pub directory: PathBuf,
    /// A Compose file. Each further one overrides the earlier ones. Default: the first in the project that has Kafka.
    #[arg(long, value_name = "FILE")]
    pub compose: Vec<PathBuf>,
    /// A profile of Compose whose services are started too.
    #[arg(long, value_name = "NAME")]
    pub profile: Vec<String>,
    /// A saved image, an OCI layout, or a directory with some. Those in the project that are not compressed are found
    /// anyway.
    #[arg(long, value_name = "PATH")]
    pub images: Vec<PathBuf>,
    /// Run the services on this machine, even if their images are there.
    #[arg(long, conflicts_with = "images")]
    pub host: bool,
    /// The file to create.
    #[arg(long, value_name = "FILE", default_value = "system.yaml")]
    pub out: PathBuf,
}

/// Runs `trial init`.
pub fn init(arguments: &InitArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let path = &arguments.out;
    let file = path.display();
    if path.exists() && !is_stream(path) {
        return Err(
            Problem::new(format!("{file} already exists")).help("remove it, or give another with --out")
        );
    }
    let home = path.parent().filter(|_| !is_stream(path)).unwrap_or(Path::new(""));
    let draft = draft(&Request {
        root: &arguments.directory,
        home,
        compose: &arguments.compose,
        profiles: &arguments.profile,
        images: &arguments.images,
        is_for_host: arguments.host,
    })?;
    write_whole(path, &draft.text)?;
    for note in &draft.notes {
        out.error(&format!("note: {}\n", harmless(note)));
    }
    for sentence in &draft.summary {
        out.line(&harmless(sentence));
    }
    let has_gap = |line: &str| line.contains(TO_FILL_IN) && !line.trim_start().starts_with('#');
    let gaps: Vec<(usize, &str)> = (1..).zip(draft.text.lines()).filter(|(_, line)| has_gap(line)).collect();
    out.line(&format!("Created {file}. Fill in {}:", counted(gaps.len() as u64, "line", "lines")));
    for (number, line) in gaps {
        out.line(&harmless(&format!("  {number:3}  {}", line.trim())));
    }
    for command in &draft.for_images {
        out.line(&harmless(&format!("Get the missing images with: {command}")));
    }
    out.line(&format!("Then run: trial test --isolated --system {}", quoted(&file.to_string())));
    Ok(CommandOutcome::AsExpected)
}
