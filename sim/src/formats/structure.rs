//! Recognizes a file with a structure. Almost any text is a valid properties file, so the settings of all its sections
//! would be read as one list, in which the last of each name wins.

use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;

/// Returns the lines that are neither empty nor comments, with their numbers.
fn lines_of(source: &Source) -> Vec<(usize, &str)> {
    let lines = (1..).zip(source.text.lines().map(str::trim_end));
    lines.filter(|(_, line)| !line.is_empty() && !line.trim_start().starts_with(['#', '!'])).collect()
}

fn refusal(source: &Source, line: usize, format: &str) -> Problem {
    Problem::new(format!(
        "{}:{line}: this file is {format}, and Trial cannot tell which settings in it apply",
        source.name
    ))
}

/// Refuses nested YAML, such as the values of a Helm chart. One key with nothing but settings below it is accepted.
///
/// # Errors
/// With the line of the first nested key.
pub fn check_not_nested(source: &Source) -> Result<(), Problem> {
    let lines = lines_of(source);
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let mut parents = Vec::new();
    for pair in lines.windows(2) {
        let [(number, line), (_, next)] = *pair else { unreachable!("a window has two lines") };
        let key =
            line.split(" #").next().unwrap_or(line).trim_end_matches([' ', '|', '>', '-']).strip_suffix(':');
        let is_parent = key.is_some_and(|key| !key.contains('='));
        if is_parent && (indentation(next) > indentation(line) || next.trim_start().starts_with("- ")) {
            parents.push(number);
        }
    }
    // Kafka's names have dots, and variables have underscores.
    let is_other_key =
        |line: &str| line.split_once(": ").is_some_and(|(key, _)| !key.contains(['.', '_', '=']));
    let is_client_setting =
        |line: &str| ["acks:", "retries:", "listeners:"].iter().any(|own| line.trim().starts_with(own));
    let has_other_key = lines.iter().any(|(_, line)| is_other_key(line) && !is_client_setting(line));
    match parents[..] {
        [first, _, ..] => Err(refusal(source, first, "nested YAML")),
        [only] if has_other_key => Err(refusal(source, only, "nested YAML")),
        _ => Ok(()),
    }
}

/// # Errors
/// If the file is nested YAML, or has the blocks or sections of another format.
pub fn check_flat(source: &Source) -> Result<(), Problem> {
    check_not_nested(source)?;
    let lines = lines_of(source);
    let is_block = |line: &str| line.ends_with('{') && !line.ends_with("${") && !line.ends_with("{{");
    if let Some((number, _)) = lines.iter().find(|(_, line)| is_block(line)) {
        return Err(refusal(source, *number, "JSON or has blocks"));
    }
    if let Some((number, _)) = lines.first().filter(|(_, line)| line.starts_with("<?xml")) {
        return Err(refusal(source, *number, "XML"));
    }
    let mut sections = lines.iter().filter(|(_, line)| line.starts_with('[') && line.ends_with(']'));
    sections.nth(1).map_or(Ok(()), |(number, _)| Err(refusal(source, *number, "divided into sections")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_with_one_list_of_settings_is_flat() {
        let cases = [
            ("acks=all\n  retries: 3\nlisteners:\nlog.dirs=/a", true),
            ("config:\n  min.insync.replicas: 2\n  acks: all", true),
            ("[kafka]\nacks=all", true),
            ("replicaCount: 5\nconfig: |-\n  min.insync.replicas=2", false),
            ("broker: # nodes\n  config:\n    min.insync.replicas: 2", false),
            ("[prod]\nacks=all\n[test]\nacks=0", false),
            ("producer {\n  acks = all\n}", false),
        ];
        for (text, is_flat) in cases {
            assert_eq!(check_flat(&Source::of("file", text)).is_ok(), is_flat, "{text}");
        }
    }
}
