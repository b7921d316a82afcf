//! `trial eras 2.8.0..3.9.2`: what an upgrade would fix and what it would make worse, in general or for one scenario.

use super::arguments::ErasArguments;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::commands::jobs;
use crate::commands::upgrade::changes::Upgrade;
use crate::commands::upgrade::{effect, json, stories, text, worse_json, worse_stories};
use crate::input::parse;
use crate::output::{deciding_rule, run_report};
use kafka::era::{Era, RELEASES, Release};
use simulator::base::layout::{page, wrapped};
use simulator::language::builtin;
use simulator::language::check::eras::{self, has_quorum};
use simulator::language::grammar::cluster::ControllerKind;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate_with;
use simulator::runner::{RunResult, first_era, run as run_trial, seed_of};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Parses a first argument such as `2.8.0..3.9.2` as two releases. Returns `None` if the argument is a file name.
pub fn releases(arguments: &[PathBuf]) -> Option<Result<(Release, Release), Problem>> {
    let given = arguments.first()?.to_str()?;
    let located = builtin::locate(Path::new(given));
    if located.exists() || located != Path::new(given) {
        return None;
    }
    let is_version =
        |text: &str| text.starts_with(|first: char| first.is_ascii_digit()) && !text.contains(['/', '\\']);
    if let Some((from, to)) = given.split_once("..").filter(|(from, to)| is_version(from) && is_version(to)) {
        let read = || Ok((eras::read(from)?.release, eras::read(to)?.release));
        return Some(read());
    }
    let mut named = release_names(given)?;
    named.extend(arguments.get(1).and_then(|second| release_names(second.to_str()?)).unwrap_or_default());
    let newest = RELEASES.last()?.line();
    let (from, to) = match named[..] {
        [only] if given.starts_with('.') => ("2.8", only),
        [only] => (only, newest.as_str()),
        [from, to, ..] => (from, to),
        [] => return None,
    };
    Some(Err(Problem::new(format!("`{given}` is neither a file nor a range of releases"))
        .help(format!("write two releases with two dots between them, as in `{from}..{to}`"))))
}

/// Extracts the Kafka release numbers from a mistyped range such as `2.8-3.9`, so that the error message can suggest
/// the correct syntax. Returns `None` if the argument contains anything but release numbers, separators, `latest` or
/// `newest`.
fn release_names(argument: &str) -> Option<Vec<&str>> {
    let words = argument.split("..").flat_map(|part| part.split(['-', ':', ',', '=', '>', ' ']));
    let words =
        words.map(|word| word.trim_matches('.')).filter(|word| !["", "latest", "newest"].contains(word));
    let is_release =
        |word: &str| word.contains('.') && word.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    words.map(|word| is_release(word).then_some(word)).collect()
}

/// Runs `trial eras FROM..TO`.
pub fn upgrade(
    from: Release,
    to: Release,
    arguments: &ErasArguments,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let upgrade = Upgrade::between(from, to);
    let files = &arguments.files[1..];
    if files.is_empty() {
        let find = || (stories(&upgrade), worse_stories(from, to, None, None));
        let (stories, worse) = jobs::with_spinner("finding scenarios that this upgrade affects", find);
        match arguments.format {
            Format::Json => {
                let all = json(&upgrade, &stories).into_iter().chain(worse.iter().map(worse_json));
                all.for_each(|one| out.line(&one.to_string()));
            }
            Format::Text => out.text(&text(&upgrade, &stories, &worse, arguments.all)),
        }
        return Ok(CommandOutcome::AsExpected);
    }
    for file in crate::cli::files::files_of(files, "scenario")? {
        of_scenario(&file, &upgrade, arguments, out)?;
    }
    Ok(CommandOutcome::AsExpected)
}

/// Prints how an upgrade changes the result of one scenario.
fn of_scenario(
    file: &Path,
    upgrade: &Upgrade,
    arguments: &ErasArguments,
    out: &mut Out,
) -> Result<(), Problem> {
    // Read the scenario file only once for both releases: it may be a pipe, which cannot be read a second time.
    let parsed = parse::to_run(Source::read(file)?)?;
    let in_release = |parsed: &Parsed, release: Release| -> Result<_, Problem> {
        let ready = validate_with(parsed.clone(), Some(&Era::of(release)), &[], &arguments.settings.set)?;
        let result = run_trial(&ready, first_era(&ready), seed_of(&ready, None), true)?;
        Ok((ready, result))
    };
    let ((old, before), (ready, after)) =
        (in_release(&parsed, upgrade.from)?, in_release(&parsed, upgrade.to)?);
    // If only one release uses ZooKeeper, run that release with KRaft too, to separate the effect of the migration.
    let uses_kraft = |result: &RunResult| has_quorum(&parsed.scenario, &result.era);
    let migrates = uses_kraft(&before) != uses_kraft(&after);
    let with_kraft = migrates.then(|| {
        let mut kraft = parsed.clone();
        Arc::make_mut(&mut kraft.scenario).cluster.controller = ControllerKind::KRaft;
        in_release(&kraft, upgrade.from.min(upgrade.to)).ok().map(|(_, result)| result)
    });
    let with_kraft = with_kraft.flatten().filter(|result| result.unmet.is_none());
    let control_plane = |result: &RunResult| if uses_kraft(result) { "KRaft" } else { "ZooKeeper" };
    out.notes(&ready);
    out.warnings(&ready.warnings());
    let both = [before, after];
    let found = jobs::with_spinner("finding the Kafka changes that affect the scenario's result", || {
        deciding_rule::differences(&ready, &both)
    });
    // The two releases may differ in their client statistics too. Compare those only if no Kafka change was found that
    // affects violations or data loss.
    let events = both[0].events.max(both[1].events);
    let of_clients = || {
        jobs::with_spinner("finding the Kafka changes that affect producers and consumers", || {
            effect(upgrade, [&old, &ready], events)
        })
    };
    let effect = found.is_empty().then(of_clients).flatten();
    let deciding =
        found.iter().map(|(.., deciding)| &deciding.rules).chain(effect.iter().map(|effect| &effect.rules));
    let deciding: Vec<&'static str> = deciding.flatten().copied().collect();
    if arguments.format == Format::Json {
        let numbers = |rule: &&str| upgrade.because_of(rule);
        out.line(&serde_json::json!({
            "scenario": ready.parsed.source.name,
            "runs": both.iter().map(|result| run_report::json(&ready, result, None)).collect::<Vec<_>>(),
            "control_planes": both.iter().map(control_plane).collect::<Vec<_>>(),
            "run_with_kraft": with_kraft.as_ref().map(|result| run_report::json(&ready, result, None)),
            "because_of": deciding.iter().map(|rule| serde_json::json!({ "rule": rule, "numbers": numbers(rule) })).collect::<Vec<_>>(),
        }).to_string());
        return Ok(());
    }
    let mut say = |indent: usize, text: &str| {
        wrapped(&format!("{:indent$}{text}", ""), page()).iter().for_each(|line| out.line(line));
    };
    say(0, &format!("{}: {}", ready.parsed.source.name, ready.scenario().title));
    let came = |result: &RunResult| (run_report::judged(result), result.clients_in_words());
    let runs = both.iter().map(|result| (result, control_plane(result)));
    for (result, control_plane) in runs.chain(with_kraft.iter().map(|result| (result, "KRaft"))) {
        say(2, &format!("{} with {control_plane}  {}", result.era, run_report::judged(result)));
        run_report::of_clients(result).iter().for_each(|line| say(4, line));
    }
    if migrates {
        let advice = match with_kraft {
            Some(_) => {
                "If your cluster already uses KRaft, compare the two runs with KRaft, and add \
                 `\"controller\": \"kraft\"` to the file's `cluster`"
            }
            None => "The scenario does not run with KRaft in the older release",
        };
        say(
            2,
            &format!(
                "This compares ZooKeeper with KRaft, so a difference may come from the migration and not from the release. {advice}."
            ),
        );
    }
    match (found.first(), effect) {
        (Some((.., deciding)), _) => say(2, &deciding.explain_between(&ready, &both[0].era, &both[1].era)),
        (None, Some(effect)) => {
            let better_or_worse = if effect.is_worse { "WORSE" } else { "better" };
            let explanation = match &effect.rules[..] {
                [] => "No single rule explains the difference: settings or \
                     protocol messages also changed between the releases"
                    .to_owned(),
                rules => {
                    format!("With this seed, the difference is caused by the rule {}", rules.join(" or "))
                }
            };
            say(2, &format!("The result for clients is {better_or_worse} in {}. {explanation}.", upgrade.to));
        }
        (None, None) if both.iter().any(|result| result.unmet.is_some()) => {
            say(2, "The results cannot be compared, because a run did not go as the scenario file describes.")
        }
        (None, None) if came(&both[0]) == came(&both[1]) => {
            say(2, "The result is the same in both releases.")
        }
        (None, None) => {
            say(2, "Both releases have the same violations, and the same lost, failed and unread records.")
        }
    }
    deciding.iter().flat_map(|rule| upgrade.because_of(rule)).for_each(|why| say(4, &why));
    Ok(())
}
