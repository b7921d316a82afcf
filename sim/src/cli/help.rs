//! `trial help`: shows help for a command, or the reference for scenario files.

use super::Outcome;
use super::out::Out;
use clap::Args;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::reference::{conditions, settings, verbs};

/// Show help for a command or for scenario files.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial help run                 help for a command, like `trial run --help`
  trial help verbs               the steps and conditions that a scenario can contain
  trial help verbs power_off     help for the `power_off` step
  trial help conditions          the conditions for `run_until`, `expect` and `when`
  trial help settings            the settings of topics, clients, brokers and machines
  trial help settings linger     the settings whose names contain `linger`

`trial help settings` shows the defaults of Kafka 3.9.2. A run uses the defaults of the release that it simulates.")]
pub struct Help {
    /// The help topic: a command name, `conditions`, `settings`, or `verbs` for the steps of a scenario. If no topic is
    /// given, a summary is printed.
    pub what: Option<String>,
    /// List only the entries of the help topic whose names contain this text.
    #[arg(value_name = "NAME")]
    pub name: Option<String>,
}

/// Runs `trial help`.
pub fn help(arguments: &Help, out: &mut Out) -> Result<Outcome, Problem> {
    let name = arguments.name.as_deref();
    let (text, kind) = match arguments.what.as_deref() {
        Some("verbs") => (verbs(name.unwrap_or_default()), "step or condition"),
        Some("conditions") => (conditions(name.unwrap_or_default()), "condition"),
        Some("settings") => (settings(name.unwrap_or_default()), "setting"),
        what => return of_command(what, name),
    };
    let name = name.unwrap_or_default();
    let text = text.ok_or_else(|| {
        let topic = arguments.what.as_deref().unwrap_or_default();
        Problem::new(format!("there is no {kind} with `{name}` in its name"))
            .help(format!("`trial help {topic}`, without a name, prints the full list"))
    })?;
    out.text(&text);
    Ok(Outcome::AsExpected)
}

/// Prints the `--help` text of a command.
fn of_command(what: Option<&str>, more: Option<&str>) -> Result<Outcome, Problem> {
    if let (Some(topic), Some(extra_argument)) = (what, more) {
        return Err(Problem::new(format!("unexpected argument `{extra_argument}` after `{topic}`")).help(
            "give only one help topic. To search a topic by name, use `trial help verbs NAME`, \
             `trial help conditions NAME` or `trial help settings NAME`",
        ));
    }
    let command = super::overview::parser();
    let known: Vec<&str> = command.get_subcommands().map(clap::Command::get_name).collect();
    if let Some(what) = what.filter(|what| !known.contains(what)) {
        let problem = Problem::new(format!("there is no command `{what}`"));
        return Err(problem.near_or_list(what, known.into_iter().chain(["verbs", "conditions", "settings"])));
    }
    let words = [super::name::typed()].into_iter().chain(what).chain(["--help"]);
    if let Err(help) = command.try_get_matches_from(words) {
        // If the help cannot be printed, an error message cannot be printed either.
        let _ = help.print();
    }
    Ok(Outcome::AsExpected)
}
