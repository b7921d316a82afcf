//! `trial eras`: compares Kafka releases. The command prints one of these:
//!
//! - The result of one scenario in each release that its file lists.
//! - A table of the results of many scenarios.
//! - The changes of the rules from release to release.

pub mod arguments;
pub mod upgrade;

use super::eras::arguments::ErasArguments;
use super::files::read_all;
use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use super::run::verdicts::outcome;
use crate::commands::jobs;
use crate::commands::variants::Variants;
use crate::output::era_table::era_table;
use crate::output::matrix::{self, Cell};
use kafka::era::{Era, RELEASES, Release};
use kafka::rules::{Rules, plain_name};
use simulator::base::layout::{PAGE, wrapped};
use simulator::causes::flaws::KNOWN;
use simulator::language::builtin;
use simulator::language::check::eras::rule_names;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::{run as run_trial, seed_of};

/// Runs `trial eras`.
pub fn eras(arguments: &ErasArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    if let Some(rule) = &arguments.list {
        let is_rule = rule_names().any(|name| name.contains(rule));
        let flaws: Vec<_> =
            KNOWN.iter().filter(|known| !rule.is_empty() && known.name.contains(rule)).collect();
        if !is_rule && flaws.is_empty() {
            let problem = Problem::new(format!("there is no rule with `{rule}` in its name"));
            let names = rule_names().chain(KNOWN.iter().map(|known| known.name));
            return Err(problem.near_or_list(rule, names));
        }
        let mut parts = Vec::from_iter(is_rule.then(|| rule_changes(rule)));
        for known in flaws {
            let sentences = [known.sentences(), known.detailed_sentences()].concat();
            let lines: Vec<String> = sentences.iter().flat_map(|sentence| wrapped(sentence, PAGE)).collect();
            parts.push(lines.join("\n") + "\n");
        }
        out.text(&parts.join("\n"));
        return Ok(CommandOutcome::AsExpected);
    }
    if arguments.files.is_empty() {
        return Err(Problem::new("`trial eras` needs a scenario file, or a directory of scenario files")
            .help("`trial eras --list` prints what changed from release to release"));
    }
    if let Some(releases) = upgrade::releases(&arguments.files) {
        let (from, to) = releases?;
        return upgrade::upgrade(from, to, arguments, out);
    }
    if arguments.format == Format::Json || arguments.all {
        return Err(Problem::new("`--format json` and `--all` apply only to an upgrade report").help(
            "use `trial eras 2.8.0..3.9.2 --format json` to compare two releases, or `trial run FILE \
                 --format json` to run a scenario",
        ));
    }
    let all = read_all(&arguments.files, None, &[], &arguments.settings.set)?;
    all.iter().for_each(|ready| out.warnings(&ready.warnings()));
    match &all[..] {
        [one] => single(one, out),
        many => matrix(arguments, many, out),
    }
}

/// Runs one scenario in each of its releases, and prints a line for each release.
fn single(ready: &ValidScenario, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let seed = seed_of(ready, None);
    let results = Variants::new(&ready.eras, None).try_map(|era| run_trial(ready, era, seed, true))?;
    out.notes(ready);
    out.warnings(&results[0].warnings());
    out.possible_cause(ready, results.iter().find_map(|result| possible_cause(ready, result)));
    let table = jobs::with_spinner("finding the Kafka changes that affect the scenario's result", || {
        era_table(ready, &results)
    });
    out.text(&table);
    if table.contains(" – ") {
        out.text(&releases_that_were_run(ready));
    }
    let mut total = CommandOutcome::AsExpected;
    for result in &results {
        // If the user overrode a Kafka setting with `--set`, the verdicts in the scenario file do not apply.
        let demanded = ready.verdict(&result.era).filter(|_| ready.set.is_empty());
        let is = outcome(demanded, result);
        total = total.max(is);
        if demanded.is_some() && is == CommandOutcome::Differs {
            let (file, era) = (&ready.parsed.source.name, &result.era);
            out.line(&format!(
                "the result in Kafka {era} is not what the scenario file expects: see `trial run \
                 {file} --era {era}`"
            ));
        }
    }
    Ok(total)
}

/// Returns a footnote that lists the Kafka releases in which the scenario was run. The results table above the footnote
/// shows ranges of releases, and a range can include releases that were not run.
fn releases_that_were_run(ready: &ValidScenario) -> String {
    let mut eras: Vec<_> = ready.eras.iter().collect();
    eras.sort_by_key(|era| era.release);
    let names: Vec<String> = eras.iter().map(ToString::to_string).collect();
    let text = format!(
        "Only the releases in the file's `verdicts` were run: {releases}. Releases between them were not run.",
        releases = names.join(", ")
    );
    let file = &ready.parsed.source.name;
    wrapped(&text, PAGE).join("\n") + &format!("\nTo run another release: `trial run {file} --era RELEASE`\n")
}

/// Runs many scenarios, and prints the distinct results of each scenario with the releases that produce them.
fn matrix(
    arguments: &ErasArguments,
    all: &[ValidScenario],
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let directory = match &arguments.files[..] {
        // This function is called only when there are several scenarios to run. A single path on the command line must
        // therefore be a directory.
        [one] => builtin::locate(one).display().to_string(),
        _ => String::new(),
    };
    let runs = all.iter().enumerate();
    let runs = Vec::from_iter(runs.flat_map(|(row, ready)| ready.eras.iter().map(move |era| (row, era))));
    let mut came: Vec<Vec<(Release, Cell)>> = vec![Vec::new(); all.len()];
    let mut differing = Vec::new();
    Variants::new(&runs, None).try_each(
        |&(row, era)| cell(&all[row], era),
        |&(row, era), (cell, is)| {
            came[row].push((era.release, cell));
            if is == CommandOutcome::Differs {
                let file = &all[row].parsed.source.name;
                differing.push(format!(
                    "the result is not what the scenario file expects: see `trial run {file} --era {era}`"
                ));
            }
        },
    )?;
    out.text(&matrix::matrix(&matrix::rows(all, &directory, came)));
    differing.iter().for_each(|line| out.line(line));
    Ok(if differing.is_empty() { CommandOutcome::AsExpected } else { CommandOutcome::Differs })
}

/// Formats the output of `trial eras --list`: the rules that changed in each release, with the old value, the new
/// value, and the KIP or KAFKA number. Lists only rules with a name that contains `wanted`. If a rule has a second,
/// more descriptive name, that name follows in parentheses.
fn rule_changes(wanted: &str) -> String {
    let rules = Rules::list();
    let mut text = String::from(
        "A rule is a Kafka behaviour that differs between releases. Under the first release, every rule is listed.\n\
         Under each later release, the rules that changed are listed, with old value, new value and meaning.\n\
         A release that is not listed behaves like the previous release in its release series.\n",
    );
    let mut before: Option<Vec<(&str, &str)>> = None;
    for release in RELEASES {
        let values = Rules::of(*release).values();
        let mut lines = Vec::new();
        for (index, (rule, value)) in values.iter().enumerate() {
            let old = before.as_ref().map(|before| before[index].1);
            let plain = plain_name(rule);
            let is_wanted = rule.contains(wanted) || plain.is_some_and(|plain| plain.contains(wanted));
            if old == Some(*value) || !is_wanted {
                continue;
            }
            let name = plain.map_or_else(|| (*rule).to_owned(), |plain| format!("{rule} ({plain})"));
            let info = &rules[index];
            let known = info.values.iter().find(|known| known.name == *value);
            let known = known.expect("a release rule's value is in its list of values");
            let about = known.about.trim();
            let about = match old {
                None => {
                    lines.push(format!("  {name}: {value}"));
                    format!("{} {about}", info.about)
                }
                Some(old_value) => {
                    lines.push(format!("  {name}: {old_value} → {value}  ({})", known.source));
                    about.to_owned()
                }
            };
            lines.extend(wrapped(&about, PAGE - 6).iter().map(|line| format!("      {line}")));
        }
        if !lines.is_empty() {
            text += &format!("\n{release}\n{}\n", lines.join("\n"));
        }
        before = Some(values);
    }
    text
}

/// Runs a scenario in one release. Returns its cell of the table, and whether the file expects that result.
fn cell(ready: &ValidScenario, era: &Era) -> Result<(Cell, CommandOutcome), Problem> {
    let record = !ready.scenario().expect_notes.is_empty();
    let result = run_trial(ready, era, seed_of(ready, None), record)?;
    // With `--set`, a run continues after a state that it has missed, and the verdicts of the file do not apply.
    let is_reached = result.unmet.is_none() && result.missed.is_empty();
    let cell = if is_reached { Cell::Came(result.verdict.clone()) } else { Cell::NotReached };
    let demanded = ready.verdict(&result.era);
    Ok((cell, if ready.set.is_empty() { outcome(demanded, &result) } else { CommandOutcome::AsExpected }))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_list_of_rule_changes_names_each_release_once() {
        let rule_changes = super::rule_changes("");
        assert!(
            rule_changes.contains("\n0.11.0.0\n  truncation: to-high-watermark → to-epoch-end  (KIP-101)\n"),
            "{rule_changes}"
        );
        assert!(rule_changes.contains("\n2.8.0\n"));
        assert_eq!(rule_changes.matches("\n0.10.2.0\n").count(), 1);
        let one = super::rule_changes("broker-epoch");
        assert!(one.matches("\n  broker-epoch: ").count() > 1 && !one.contains("  truncation"), "{one}");
        let wide = rule_changes.lines().find(|line| line.chars().count() > super::PAGE);
        assert_eq!(wide, None);
        for rule in super::Rules::list() {
            assert!(
                !rule.about.is_empty() && rule.about.ends_with('.'),
                "the description of {} must be a sentence",
                rule.name
            );
            let silent = rule.values.iter().find(|value| !value.about.trim().ends_with('.'));
            assert!(
                silent.is_none(),
                "{}: the description of each value must be a sentence: {silent:?}",
                rule.name
            );
        }
    }
}
