//! `trial replay`: reruns a failing trial and prints the events before the violation. The input is the trial's scenario
//! file, or the line that `trial explore` printed for it. The rerun has the same hash and the same violation as the
//! original run. If the failure does not occur, the module `reproduce` reports that and tries other seeds.

use super::Outcome;
use super::args::{Format, Replay};
use super::disks::Disks;
use super::out::Out;
use super::reproduce::{Recorded, with_seed};
use super::run::identity;
use super::session::{Session, only_for_sessions};
use simulator::observers::checkers::Violation;
use simulator::observers::trace::Zoom;
use simulator::scenarios::parse;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::report;
use simulator::scenarios::run::{RunResult, first_era, run_watched, seed_of};
use simulator::scenarios::validate::ValidScenario;
use simulator::search::explore::line::{self, Asked};
use simulator::search::explore::plan;
use simulator::search::explore::trial::{check_properties, realise_to_its_end};
use simulator::simulation::World;
use std::path::Path;

/// How many of the last lines of a run's timeline `trial replay` prints if `--last` is not given. Three times as many
/// are printed if `--zoom` asks for more detail.
const LAST: usize = 60;

/// Runs `trial replay`.
pub fn replay(arguments: &Replay, out: &mut Out) -> Result<Outcome, Problem> {
    let others = [
        ("--seed", arguments.seed.is_some()),
        ("--until", arguments.until.is_some()),
        ("--property", !arguments.property.is_empty()),
    ];
    if let Some(session) = Session::open(&arguments.what, arguments.cluster, &others)? {
        return session.replay(arguments, out);
    }
    if arguments.format == Format::Json {
        return Err(only_for_sessions("--format json", &arguments.what));
    }
    check_properties(&arguments.property)?;
    let mut properties = arguments.property.clone();
    let (validated, expected, recorded) = if line::is_line(&arguments.what) {
        let mut asked = line::read(&arguments.what)?;
        let recorded = Recorded::of_line(&asked, &arguments.what);
        properties.append(&mut asked.question.properties);
        let (validated, expected) = from_line(&asked)?;
        (validated, expected, recorded)
    } else {
        let validated = parse::read(Path::new(&arguments.what[0]), None, &[])?;
        out.notes(&validated);
        let recorded = Recorded::of_file(&validated);
        (validated, None, recorded)
    };
    out.warnings(&validated.warnings());
    let (validated, expected, recorded) = match arguments
        .seed
        .filter(|seed| *seed != seed_of(&validated, None))
    {
        Some(seed) => {
            (ValidScenario::of(with_seed(&validated, seed)?.1, &validated.parsed.source.name)?, None, None)
        }
        None => (validated, expected, recorded),
    };
    let (era, seed) = (first_era(&validated), seed_of(&validated, None));
    let run = |record: bool, until: Option<u64>| -> Result<RunResult, Problem> {
        // If `until` is given, stop the simulation after the event with that number, once the correctness checks for
        // that event have run.
        let mut onlooker = |world: &World| until.is_none_or(|event| world.events() <= event);
        Ok(run_watched(&validated, era, seed, record, &mut onlooker)?)
    };
    let result = run(false, None)?;
    if let Some(hash) = expected {
        assert_eq!(
            result.hash, hash,
            "rerunning the executed steps must give the same run hash as the generated scenario"
        );
    }
    if arguments.until.is_some_and(|event| event > result.events) {
        return Err(Problem::new(format!(
            "`--until` is past the end of the run, whose last event is number {last_event}",
            last_event = result.events
        )));
    }
    // By default, `trial replay` stops at the first violation of a property. If the user named specific properties,
    // only their violations count.
    let is_asked = |violation: &&Violation| {
        properties.is_empty() || properties.iter().any(|name| name == violation.property)
    };
    let first = result.violations.iter().find(is_asked);
    out.line(&identity(&validated, era, seed));
    let until = arguments.until.or_else(|| first.map(|violation| violation.event.0));
    let recorded_run = run(true, until)?;
    if let Some(folder) = &arguments.disks {
        Disks::prepare(folder, false, out)?.write(&validated, era, seed, &recorded_run.world)?;
    }
    let color = out.color();
    let story = if until.is_some() { report::story_until } else { report::story };
    print_story(&story(&validated, &recorded_run, arguments.zoom, color), arguments, out);
    out.line("");
    // If the user asked with `--until` to stop the run at an event, leave out the property violations that come after
    // that event. Otherwise print all violations.
    let is_printed = |violation: &&Violation| arguments.until.is_none_or(|event| violation.event.0 <= event);
    for violation in result.violations.iter().filter(is_printed) {
        let is_first =
            result.violations.iter().find(|other| other.property == violation.property) == Some(violation);
        if is_first {
            out.line(&format!(
                "{property} was violated at {millis} ms, event {event_number}:",
                property = violation.property,
                millis = violation.at.millis(),
                event_number = violation.event.0
            ));
            violation.report.iter().for_each(|line| out.line(&format!("  {line}")));
        }
    }
    if let Some(unmet) = &result.unmet {
        out.line(&unmet.to_string());
    }
    out.line(&format!(
        "era {kafka_release}  seed {seed}  hash {run_hash:016x}  {event_count} events  \
         {millis} ms of virtual time  {run_result}",
        kafka_release = era,
        run_hash = result.hash,
        event_count = result.events,
        millis = result.virtual_millis(),
        run_result = report::in_full(&result),
    ));
    let is_lost =
        recorded.is_some_and(|recorded| recorded.report_if_lost(&validated, &result, &arguments.what, out));
    Ok(if is_lost || report::is_broken(&result) { Outcome::Differs } else { Outcome::AsExpected })
}

/// Regenerates the random scenario that the arguments of `trial replay` identify, and runs it once. Returns a scenario
/// with only the steps that were executed. Also returns the run's hash, for checking that the returned scenario repeats
/// the run exactly.
pub fn from_line(asked: &Asked) -> Result<(ValidScenario, Option<u64>), Problem> {
    let (generated, validated) = asked.generate();
    asked.check_plan(plan::hash(&generated.scenario))?;
    let (result, realised) = realise_to_its_end(&validated, asked.seed, &mut || (), &mut |_: &World| true);
    // Return no hash if the run was cut off for being too long. A run of the returned scenario is not cut off, so it
    // would last longer and have a different hash.
    let expected = result.unmet.is_none().then_some(result.hash);
    let name = format!("{}-{}-{}", asked.question.era, asked.question.profile, asked.seed);
    Ok((ValidScenario::of(realised, &name)?, expected))
}

/// Prints the last lines of a run's timeline of events, or the whole timeline if it is short enough.
pub fn print_story(story: &str, arguments: &Replay, out: &mut Out) {
    let lines: Vec<&str> = story.lines().collect();
    let most = match arguments.zoom {
        Zoom::Story => LAST,
        _ => 3 * LAST,
    };
    let most = arguments.last.unwrap_or(most);
    if lines.len() > most {
        out.line(&format!("… {} earlier lines are not shown (`--last N` shows more)", lines.len() - most));
    }
    lines[lines.len().saturating_sub(most)..].iter().for_each(|line| out.line(line));
}
