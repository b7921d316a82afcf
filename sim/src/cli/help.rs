//! `trial help`: shows help for a command, or the reference for scenario files.

use super::out::Out;
use super::outcome::CommandOutcome;
use crate::output::reference::{self, conditions, settings, verbs};
use clap::{Args, Command};
use kafka::config::{ConfigKind, Definition, HARMLESS, REFUSED};
use simulator::language::syntax::problem::{Problem, either};

/// The topics that list what a scenario file can contain.
const LISTS: [&str; 3] = ["steps", "conditions", "settings"];

/// Show help for a command or for scenario files.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial help run                 help for a command, like `trial run --help`
  trial help steps               the steps and conditions that a scenario can contain
  trial help power_off           help for a step, a condition or a setting with this name
  trial help steps power         the steps and conditions whose names contain `power`
  trial help conditions          the conditions for `run_until`, `expect` and `when`
  trial help settings            the settings of topics, clients, brokers and machines
  trial help settings linger     the settings whose names contain `linger`

`trial help settings` shows the defaults of Kafka 3.9.2. A run uses the defaults of the release that it simulates.")]
pub struct HelpArguments {
    /// The name of a command, a step, a condition or a setting; or one of the lists `steps` (older name: `verbs`),
    /// `conditions` and `settings`. Without it, a summary is printed.
    pub what: Option<String>,
    /// List only the entries of the help topic whose names contain this text.
    #[arg(value_name = "NAME")]
    pub name: Option<String>,
}

/// Runs `trial help`. The `parser` of the command line has the help of each command.
pub fn help(arguments: &HelpArguments, parser: Command, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let name = arguments.name.as_deref();
    let (text, kind) = match arguments.what.as_deref() {
        Some("steps" | "verbs") => (verbs(name.unwrap_or_default()), "step or condition"),
        Some("conditions") => (conditions(name.unwrap_or_default()), "condition"),
        Some("settings") => (settings(name.unwrap_or_default()), "setting"),
        what => return of_word(what, name, parser, out),
    };
    let name = name.unwrap_or_default();
    let text = text.ok_or_else(|| {
        let topic = arguments.what.as_deref().unwrap_or_default();
        Problem::new(format!("there is no {kind} with `{name}` in its name"))
            .help(format!("`trial help {topic}`, without a name, prints the full list"))
    })?;
    out.text(&text);
    Ok(CommandOutcome::AsExpected)
}

/// Prints the help for a command, or for what a scenario file calls by this name. Without a name, prints the summary.
fn of_word(
    what: Option<&str>,
    more: Option<&str>,
    parser: Command,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    if let (Some(topic), Some(extra_argument)) = (what, more) {
        return Err(Problem::new(format!("unexpected argument `{extra_argument}` after `{topic}`")).help(
            "give only one help topic. To search a topic by name, use `trial help steps NAME`, \
             `trial help conditions NAME` or `trial help settings NAME`",
        ));
    }
    let commands: Vec<&str> = parser.get_subcommands().map(Command::get_name).collect();
    if let Some(word) = what.filter(|word| !commands.contains(word)) {
        let text = reference::of_word(word).or_else(|| of_unmodelled_setting(word));
        out.text(&text.ok_or_else(|| unknown(word, &commands))?);
        return Ok(CommandOutcome::AsExpected);
    }
    let words = [super::name::typed()].into_iter().chain(what).chain(["--help"]);
    if let Err(help) = parser.try_get_matches_from(words) {
        // If the help cannot be printed, an error message cannot be printed either.
        let _ = help.print();
    }
    if let Some(word) = what.filter(|word| reference::names().iter().any(|name| name == word)) {
        out.line(&format!("\n`{word}` also has a meaning in scenario files.\n"));
        out.text(&reference::of_word(word).expect("the help has an entry for each of its names"));
    }
    Ok(CommandOutcome::AsExpected)
}

/// Returns the help for a Kafka setting that the reference omits, or `None` if Kafka has no such setting.
fn of_unmodelled_setting(name: &str) -> Option<String> {
    let kind = ConfigKind::ALL.into_iter().find(|kind| Definition::find(*kind, name).is_some())?;
    let (class, group) = [("is harmless", HARMLESS), ("is refused unless it changes nothing", REFUSED)]
        .into_iter()
        .find_map(|(class, groups)| Some((class, groups.iter().find(|group| group.has(kind, name))?)))?;
    Some(format!("The Kafka setting {name} {class}:\n{}.\n", group.reason))
}

/// Returns the error for a word that has no help.
fn unknown(word: &str, commands: &[&str]) -> Problem {
    let of_files = reference::names();
    let known: Vec<&str> =
        commands.iter().copied().chain(LISTS).chain(of_files.iter().map(String::as_str)).collect();
    let problem = Problem::new(format!("there is no command, step, condition or setting `{word}`"));
    match &reference::meant_by(word, &known)[..] {
        [] => problem
            .help(
                "`trial help` lists the commands; `trial help steps` and `trial help settings` list the rest",
            )
            .help("`trial course QUESTION` finds a story or a guide"),
        meant => problem.help(format!("did you mean {}?", either(meant))),
    }
}
