//! The list of commands in `trial --help`, grouped by task. clap can only print one flat list.

use super::args::Arguments;
use super::name;
use super::tasks::TASKS;
use clap::{Command, CommandFactory};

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
    // The examples have no styles. `to_string` would search them for some, which takes milliseconds at each start.
    let Some(examples) = command.get_after_help().map(|text| text.ansi().to_string()) else { return command };
    command.after_help(name::in_commands(&examples).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::tasks::commands;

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
