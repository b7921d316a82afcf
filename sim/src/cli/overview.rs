//! The list of commands in `trial --help`, grouped by task. clap can only print one flat list.

use super::args::Arguments;
use super::name;
use clap::{Command, CommandFactory};

/// Each task, with the name and a summary of its commands.
const TASKS: &[(&str, &[(&str, &str)])] = &[
    (
        "Test your programs",
        &[
            ("test", "Test a service or a test suite under random faults"),
            ("serve", "Serve a simulated cluster to real Kafka clients"),
        ],
    ),
    (
        "Ask about your cluster",
        &[
            ("new", "Create a scenario with your cluster and an incident"),
            ("report", "Report what incidents and an upgrade cost your clients"),
            ("sweep", "Compare several values of a setting"),
            ("perf", "Estimate the throughput, and name the bottleneck"),
            ("eras", "Compare releases of Kafka"),
        ],
    ),
    (
        "Learn and teach",
        &[
            ("course", "List the built-in stories, or find one for a question"),
            ("run", "Print the story of a scenario, and check its verdicts"),
            ("view", "Write a run as a web page, a trace or a diagram"),
            ("follow", "Trace one record through a run"),
            ("disk", "List the files on the brokers' disks"),
        ],
    ),
    (
        "Understand a failure",
        &[
            ("why", "Explain what led to a failure, and what would prevent it"),
            ("replay", "Repeat a failing trial or a recorded session"),
            ("shrink", "Find a small scenario with the same failure"),
        ],
    ),
    (
        "Find bugs of Kafka",
        &[
            ("explore", "Search with random clusters, workloads and faults"),
            ("sum", "Combine the parts of a search"),
            ("museum", "Show the catalogue of bugs that trials find"),
        ],
    ),
    (
        "Check Trial against real Kafka",
        &[
            ("confirm", "Play a scenario on real brokers, and compare the results"),
            ("compare", "Compare Trial with recordings of real clusters"),
        ],
    ),
    (
        "Get help",
        &[
            ("help", "Show help for a command, or list steps and settings"),
            ("schema", "Print the JSON Schema of scenario files or system files"),
            ("completions", "Print a completion script for a shell"),
        ],
    ),
];

pub(super) fn commands() -> impl Iterator<Item = &'static str> {
    TASKS.iter().flat_map(|(_, commands)| commands.iter().map(|(command, _)| *command))
}

/// Returns the parser of the command line, with its help.
pub(super) fn parser() -> Command {
    let parser = with_typed_name(Arguments::command()).mut_subcommands(with_typed_name);
    let heading = *parser.get_styles().get_header();
    let literal = *parser.get_styles().get_literal();
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for (task, commands) in TASKS {
        template += &format!("\n{heading}{task}:{heading:#}\n");
        for (command, summary) in *commands {
            template += &format!("  {literal}{command:11}{literal:#}  {summary}\n");
        }
    }
    parser.help_template(format!("{template}\n{heading}Options:{heading:#}\n{{options}}{{after-help}}"))
}

fn with_typed_name(command: Command) -> Command {
    let Some(examples) = command.get_after_help().map(ToString::to_string) else { return command };
    command.after_help(name::in_commands(&examples).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_belongs_to_one_task() {
        let parser = parser();
        let mut known = Vec::from_iter(parser.get_subcommands().map(Command::get_name));
        let mut listed = Vec::from_iter(commands());
        known.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, known);
    }
}
