//! `trial new`: a scenario to begin with, and beside it, once, the schema by which editors know what may stand in it.

use super::Outcome;
use super::incident::{Incident, text};
use super::out::Out;
use crate::explore::found::{is_stream, write_whole};
use crate::scenario::file::schema;
use crate::scenario::problem::Problem;
use clap::Args;
use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

/// The file of the schema. Scenarios name it by a relative path, so that editors need no network.
pub const SCHEMA: &str = "scenario.schema.json";

/// A scenario to begin with.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial new my-failover && trial run my-failover
  trial new incidents/friday --brokers 5 --incident rolling-restart
  trial new outage --incident power-failure

The file can be run at once. Change it until it describes your cluster and your incident. `trial help verbs`, \
`trial help conditions` and `trial help settings` list what it may contain. Editors use \
scenario.schema.json to complete and check it. That file is written once, into the current folder; `trial schema` prints it.")]
pub struct New {
    /// The file, with or without `.json`; missing folders are created.
    pub name: PathBuf,
    /// How many brokers.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(3..=50))]
    pub brokers: u32,
    /// What happens to the cluster.
    #[arg(long, value_enum, default_value = "broker-killed")]
    pub incident: Incident,
}

/// A name as a shell takes it.
pub fn quoted(name: &str) -> String {
    let plain =
        |c: char| c.is_alphanumeric() || matches!(c, '/' | '.' | '-' | '_' | '+' | ',' | '=' | ':' | '@');
    match !name.is_empty() && name.chars().all(plain) {
        true => name.to_owned(),
        false => format!("'{}'", name.replace('\'', r"'\''")),
    }
}

/// Where the schema is for a scenario: its file, and how the scenario names it. All that lie below the working directory share one.
fn schema_for(scenario: &Path) -> (PathBuf, String) {
    let parts: Vec<Component> = scenario.components().filter(|part| *part != Component::CurDir).collect();
    match parts.iter().all(|part| matches!(part, Component::Normal(_))) {
        true if parts.len() > 1 => (PathBuf::from(SCHEMA), "../".repeat(parts.len() - 1) + SCHEMA),
        _ => (scenario.with_file_name(SCHEMA), format!("./{SCHEMA}")),
    }
}

/// Writes the scenario.
pub fn new(arguments: &New, out: &mut Out) -> Result<Outcome, Problem> {
    let mut path = arguments.name.clone();
    if path.extension().is_none_or(|extension| extension != "json") {
        path.as_mut_os_string().push(".json");
    }
    let shown = path.display();
    if path.exists() && !is_stream(&path) {
        return Err(Problem::new(format!("{shown} exists already")));
    }
    let (schema_file, schema_name) = schema_for(&path);
    let text = text(arguments.incident, arguments.brokers, &schema_name)?;
    if let Some(directory) = path.parent().filter(|directory| !directory.as_os_str().is_empty()) {
        std::fs::create_dir_all(directory).map_err(|error| {
            let why = match error.kind() {
                ErrorKind::AlreadyExists | ErrorKind::NotADirectory => "a file is in its way".to_owned(),
                _ => error.to_string(),
            };
            Problem::new(format!(
                "{shown} cannot be written: the folder {} cannot be made: {why}",
                directory.display()
            ))
        })?;
    }
    write_whole(&path, &text)?;
    // One that is there may be of another version, and is somebody's file.
    if !schema_file.exists() {
        write_whole(&schema_file, &schema())?;
    }
    let quoted = quoted(&shown.to_string());
    out.line(&format!(
        "{shown} is written. Run it with `trial run {quoted}`; `trial help verbs` has every verb."
    ));
    Ok(Outcome::AsExpected)
}

#[cfg(test)]
mod tests {
    use super::{quoted, schema_for};
    use std::path::Path;

    #[test]
    fn a_name_can_be_pasted_into_a_shell() {
        for (name, wanted) in
            [("a/b-1.json", "a/b-1.json"), ("a b.json", "'a b.json'"), ("it's", r"'it'\''s'")]
        {
            assert_eq!(quoted(name), wanted);
        }
    }

    #[test]
    fn a_scenario_finds_its_schema_from_where_it_lies() {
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
