//! `trial init`: writes a system file from a project's Compose files, variables and Spring configuration.

use super::out::Out;
use super::outcome::CommandOutcome;
use crate::formats::shell::quoted;
use crate::new::init::{TO_FILL_IN, draft};
use crate::search::explore::found::{is_stream, write_whole};
use clap::Args;
use simulator::observers::trace::layout::{counted, harmless};
use simulator::scenarios::problem::Problem;
use std::path::{Path, PathBuf};

/// Create a system file for `trial test` from your project's Compose files and configuration.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial init
  trial init services/billing --compose deploy/compose.yaml --out billing.yaml

It reads Compose files with their Dockerfiles, .env, and the application.yml or application.properties of Spring Boot, \
and runs nothing. Trial's own cluster and registry replace Kafka, ZooKeeper and the Schema Registry. PostgreSQL, MySQL, \
MariaDB, Redis and MongoDB are run from this machine. The addresses in the services' variables are rewritten.
Each text that you must still replace begins with `<fill in`. The file has the passwords of your Compose files, and \
refers to your env files.")]
pub struct InitArguments {
    /// The directory of the project.
    #[arg(default_value = ".")]
    pub directory: PathBuf,
    /// A Compose file. Each further one overrides the earlier ones. Default: the first in the project that has Kafka.
    #[arg(long, value_name = "FILE")]
    pub compose: Vec<PathBuf>,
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
    let draft = draft(&arguments.directory, &arguments.compose, home)?;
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
    out.line(&format!("Then run: trial test --isolated --system {}", quoted(&file.to_string())));
    Ok(CommandOutcome::AsExpected)
}
