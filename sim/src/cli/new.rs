//! `trial new`: writes a scenario file from a template, and the JSON Schema for editors if it does not exist yet.

use super::files::SCHEMA;
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::new::description::Description;
use crate::commands::new::options::{Options, Template};
use crate::commands::new::template::text;
use crate::commands::search::found::{is_stream, write_whole};
use crate::formats::shell::quoted;
use crate::input::schema::schema;
use clap::Args;
use simulator::base::layout::{page, wrapped};
use simulator::language::syntax::problem::Problem;
use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

/// Create a scenario file with your cluster and a common incident.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial new my-failover && trial run my-failover
  trial new incidents/friday --brokers 5 --incident rolling-restart
  trial new prod --era 3.7 --brokers 6 --racks 3 --partitions 200 --consumers 4
  trial new outage --incident power-failure

With your own files:
  trial new prod --server-properties broker.properties --server-properties controller.properties
  trial new local --server-properties compose.yaml --topics topics.txt

The new scenario file is ready to run, and `trial report` takes it. Without --era and files, it simulates Kafka 4.4 \
with KRaft and 3.9 with ZooKeeper. `trial help steps`, `trial help conditions` and `trial help settings` list what the \
file can contain.
From your own files, the settings that Trial models are copied, so no password is. Notes name the harmless ones, and \
each assumption. Any other setting is an error. The settings of librdkafka are translated, with its defaults, but the \
simulated client is Java's. Options on the command line take precedence over the files.
`trial new` also writes the JSON Schema scenario.schema.json, unless that file exists. Editors use the schema for \
completion and validation. `trial schema` prints it.")]
pub struct NewArguments {
    /// The file to create, with or without `.json`. Missing directories are created.
    pub name: PathBuf,
    /// The incident to simulate.
    #[arg(long, value_enum, default_value = "broker-killed")]
    pub incident: Template,
    #[command(flatten)]
    cluster: Options,
}

/// Returns two paths to the JSON Schema of a new scenario file. The first is where `trial new` writes the schema. The
/// second is the relative path for the scenario's `$schema` field.
///
/// Scenarios with a relative path below the working directory share one schema file in that directory.
pub(super) fn schema_for(scenario: &Path) -> (PathBuf, String) {
    let parts: Vec<Component> = scenario.components().filter(|part| *part != Component::CurDir).collect();
    match parts.iter().all(|part| matches!(part, Component::Normal(_))) {
        true if parts.len() > 1 => (PathBuf::from(SCHEMA), "../".repeat(parts.len() - 1) + SCHEMA),
        _ => (scenario.with_file_name(SCHEMA), format!("./{SCHEMA}")),
    }
}

/// Runs `trial new`, which writes a new scenario file from a template.
pub fn new(arguments: &NewArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let mut path = arguments.name.clone();
    if path.extension().is_none_or(|extension| extension != "json") {
        path.as_mut_os_string().push(".json");
    }
    let file = path.display();
    if path.exists() && !is_stream(&path) {
        return Err(Problem::new(format!("{file} already exists")));
    }
    let (schema_file, schema_name) = schema_for(&path);
    let description = Description::of(&arguments.cluster, arguments.incident)?;
    let (text, notes_of_run) = crate::commands::jobs::with_spinner("running the new scenario", || {
        text(arguments.incident, &description, &schema_name)
    })?;
    if let Some(directory) = path.parent().filter(|directory| !directory.as_os_str().is_empty()) {
        std::fs::create_dir_all(directory).map_err(|error| {
            let why = match error.kind() {
                ErrorKind::AlreadyExists | ErrorKind::NotADirectory => {
                    "a component of the path is a file, not a directory".to_owned()
                }
                _ => error.to_string(),
            };
            Problem::new(format!(
                "{file} cannot be written: the directory {directory} cannot be created: {why}",
                directory = directory.display()
            ))
        })?;
    }
    write_whole(&path, &text)?;
    // Never overwrite an existing schema file, even if it is from another version: it belongs to the user.
    if !schema_file.exists() {
        write_whole(&schema_file, &schema())?;
    }
    let notes_of_run = notes_of_run.iter().filter(|_| description.is_given);
    for note in description.notes.iter().chain(notes_of_run).chain(&description.risks) {
        out.error(&format!("note: {}\n", wrapped(note, page() - 6).join("\n      ")));
    }
    if description.is_given {
        wrapped(&description.in_words(), page()).iter().for_each(|line| out.line(line));
    }
    let quoted_file = quoted(&file.to_string());
    out.line(&format!(
        "Created {file}. Run it with `trial run {quoted_file}`; `trial help steps` lists the possible steps."
    ));
    Ok(CommandOutcome::AsExpected)
}

#[cfg(test)]
mod tests {
    use super::schema_for;
    use std::path::Path;

    #[test]
    fn a_scenario_refers_to_its_schema_by_a_relative_path() {
        for (scenario, file, name) in [
            ("x.json", "scenario.schema.json", "./scenario.schema.json"),
            ("./a/b/x.json", "scenario.schema.json", "../../scenario.schema.json"),
            ("../x.json", "../scenario.schema.json", "./scenario.schema.json"),
            ("/a/x.json", "/a/scenario.schema.json", "./scenario.schema.json"),
        ] {
            assert_eq!(schema_for(Path::new(scenario)), (file.into(), name.to_owned()));
        }
    }
}
