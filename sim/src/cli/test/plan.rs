//! Reads the options and the file of `trial test` into a [`SeedSearch`].

use super::arguments::TestArguments;
use super::link;
use crate::cli::out::Out;
use crate::cli::served::{ClusterOptions, DATE_IN_REAL_TIME};
use crate::gateway::Listen;
use crate::gateway::authentication::Security;
use crate::harness::plan::system::System;
use crate::harness::plan::{RemarkKind, ServicePlan, TestPlan, date_of, with_service};
use crate::harness::schedules::{Chaos, Generator, Optional, Profile, never_injected};
use crate::harness::seeds::{Certainty, EarlyFinding, SeedSearch, Seeds, Status};
use crate::harness::system_file as system;
use crate::harness::system_file::ReadSystem;
use crate::host::images::Loading;
use crate::host::{Clock, Date, Warn, supervised};
use crate::test_link::Message;
use kafka::time::Micros;
use simulator::base::layout::{counted, harmless};
use simulator::base::part_name::PartName;
use simulator::language::check::eras;
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::grammar::step::expectation::Guarantee;
use simulator::language::grammar::step::service::topic_of_service;
use simulator::language::grammar::step::{Service, Step};
use simulator::language::grammar::words::{Setting, Span};
use simulator::language::syntax::problem::Problem;
use simulator::trials::part::Part;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

const IN_REAL_TIME: &str = "note: in real time, the system has the ports of this machine, so one seed runs at a time. \
    These faults are NOT available: lose_request, lose_reply, answer_503, delay_connection, kill_caller, pause_caller and \
    refuse_connections";

const SYNCS_IN_REAL_TIME: &str = "in real time, Trial does not see which writes a program has synced";

/// The warm-up of a service that is compared with its runs without faults. It always lasts for this whole time.
const FIXED_WARM_UP: Micros = Micros(5_000_000);

/// Returns the search for the program `name`, and prints the warnings about its options.
pub(super) fn search<'a>(
    arguments: &TestArguments,
    name: String,
    interrupted: &'a AtomicBool,
    out: &Out,
) -> Result<SeedSearch<'a>, Problem> {
    if arguments.command.is_empty() && arguments.system.is_none() {
        let help = "give it after `--`, as in: trial test --feed orders -- python billing.py; or give `--system FILE`";
        return Err(Problem::new("there is no command to test").help(help));
    }
    if let Some(word) = arguments.stray.first() {
        return Err(
            Problem::new(format!("`{}` is a second file", word.display())).help("give only one before `--`")
        );
    }
    let clock = clock(arguments, out)?;
    let system = read_system(arguments, clock, interrupted, out)?;
    let era_of_system = system.as_ref().and_then(|system| system.era.clone());
    let cluster = ClusterOptions {
        file: arguments.file.as_deref(),
        era: arguments.which.era.as_deref().or(era_of_system.as_deref().filter(|_| arguments.file.is_none())),
        brokers: arguments.brokers,
        set: &arguments.settings.set,
    };
    let mut file = cluster.read()?;
    if let Some(system) = &system {
        file = with_settings(&file, &system.settings);
        if arguments.file.is_none() {
            let mut scenario = Scenario::clone(&file.scenario);
            scenario.cluster.controller = system.controller;
            file = file.changed(&file.source.name, scenario);
        }
    }
    if system.is_none() && file.scenario.service().is_some_and(|step| step.system.is_some()) {
        let problem = Problem::new("the scenario is about a system, and has none of its commands");
        return Err(problem.help("give the system file with `--system`, in place of the command"));
    }
    let mut step = arguments.service(file.scenario.service().cloned(), system.as_ref())?;
    if !step.asserted && file.scenario.service().is_some_and(|saved| saved.asserted) {
        let problem = Problem::new("a Rust test judges this scenario with assertions of its own");
        return Err(problem.help("run that test with TRIAL_SHRUNK=FILE, or remove the key `asserted`"));
    }
    step.warm_up = step.warm_up.or_else(|| warm_up(&step, &file, arguments));
    let (mut setup, mut ready) = cluster.setup(with_service(&file, step.clone()), out)?;
    if let Some(partitions) = system.as_ref().map(ReadSystem::partitions).filter(|all| !all.is_empty()) {
        setup.scenario = with_topics(&setup.scenario, &partitions, ready.names.brokers.len());
        ready = setup.validate()?;
    }
    if let Some(era) = era_of_system.as_deref().filter(|_| cluster.era.is_none())
        && eras::read(era)?.release != setup.era.release
    {
        out.warnings(&[format!(
            "warning: `era: {era}` has no effect, because the scenario file decides; use `--era`"
        )]);
    }
    let mut security = arguments.security.apply(&mut setup, &ready, &Listen::default().host(), out)?;
    let service = ServicePlan::of(&ready).expect("the scenario has been given a service");
    let mut inherited = Vec::from_iter(
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok())),
    );
    inherited.extend(system.iter().flat_map(|read| read.interpolated.clone()));
    let of_command = System::of_command(&arguments.command);
    for secret in system::secrets_of(system.as_ref().map_or(&of_command, |read| &read.system), &inherited) {
        security.users.hide_too(&secret);
    }
    check_fail_on(&service)?;
    let fed = step.feed.0.join(", ");
    for expectation in service.without_input() {
        let input = expectation.input;
        out.warnings(&[format!(
            "warning: `{expectation}` has the input `{input}`, but Trial feeds only {fed}"
        )]);
    }
    let profile = step.chaos.as_deref().map_or(Ok(Profile::Services), Profile::read);
    let profile =
        profile.map_err(|expected| Problem::new(format!("`chaos` in the `service` step: {expected}")))?;
    if clock == Clock::Real {
        check_steps_in_real_time(&ready)?;
    } else if let Some(system) = &system {
        system.check_virtual_ports(ready.names.brokers.len())?;
    }
    let jobs = match system {
        Some(ref system) if clock == Clock::Real && !system.system.ports().is_empty() => 1,
        _ => arguments.workers.jobs.unwrap_or_else(|| default_jobs(clock)),
    };
    let mut date = date_of(&ready)?.unwrap_or(Date::DEFAULT);
    if clock == Clock::Real && step.date.is_some() {
        out.warnings(&[DATE_IN_REAL_TIME.to_owned()]);
    }
    if clock == Clock::Virtual
        && let Some(valid) = first_valid_date(date, &security, out)
    {
        date = valid;
        // A saved failure keeps the date.
        step.date = Some(valid.to_string());
        setup.scenario = with_service(&setup.scenario, step.clone());
    }
    let chaos = Chaos {
        profile,
        with: arguments.with.iter().copied().collect(),
        without: arguments.without.iter().copied().collect(),
    };
    chaos.check(&Vec::from_iter(service.system.iter().flat_map(|outline| outline.with_ports())))?;
    out.warnings(&chaos.warnings(service.is_fed()));
    out.warnings(&never_injected(&chaos));
    // A profile that does not fit the cluster is refused before any seed runs.
    Generator::new(&chaos, &setup, &ready, clock)?;
    let mut plan = TestPlan {
        setup,
        security,
        service,
        system: Arc::new(system.map_or(of_command, |read| read.system)),
        clock,
        date,
        is_isolated: arguments.isolated,
        warn: warn_once(out),
        assertions: arguments.link.assertions(),
        memory: arguments.memory << 20,
    };
    if let Some(wanted) = wanted_services(arguments, &file, &plan.system)? {
        plan = plan.with_only(&wanted)?;
        out.warnings(&Vec::from_iter(note_about_left_out(&plan.system)));
    }
    let is_all_in_file = file.scenario.service() == plan.setup.scenario.scenario.service()
        && cluster.era.is_none()
        && cluster.set.is_empty()
        && profile == Profile::None;
    Ok(SeedSearch {
        plan,
        chaos,
        seeds: seeds(arguments, file.scenario.seed),
        budget: arguments.budget,
        jobs,
        twice: arguments.twice,
        keep_going: arguments.keep_going,
        shrinks: !arguments.no_shrink,
        saves_passing: arguments.save_passing,
        found: arguments.found.clone(),
        name,
        own_scenario: arguments.file.clone().filter(|_| is_all_in_file),
        on_status: print_status(arguments.link.is_linked(), out),
        // The report of a Rust test has the same explanation.
        on_finding: if arguments.link.is_linked() { Box::new(|_| ()) } else { print_finding(out) },
        interrupted,
    })
}

/// Returns the services under test, if `--only` names them, or has named them for a saved failure.
fn wanted_services(
    arguments: &TestArguments,
    file: &Parsed,
    system: &System,
) -> Result<Option<Vec<PartName>>, Problem> {
    if arguments.only.is_empty() {
        let Some(saved) = file.scenario.service().and_then(|step| step.system.as_ref()) else {
            return Ok(None);
        };
        let wanted = Vec::from_iter(system.service_names().filter(|name| !saved.left_out.contains(name)));
        return Ok(Some(wanted).filter(|wanted| !wanted.is_empty()));
    }
    let named = |text: &String| {
        system.service_names().find(|name| name.text() == text.trim()).ok_or_else(|| {
            let problem = Problem::new(format!("`--only`: the system has no service `{text}`"));
            problem.near_or_list(text, system.service_names().map(PartName::text))
        })
    };
    arguments.only.iter().map(named).collect::<Result<_, _>>().map(Some)
}

fn note_about_left_out(system: &System) -> Option<String> {
    let names = Vec::from_iter(system.left_out.iter().filter_map(|service| Some(service.name?.text())));
    (!names.is_empty()).then(|| format!("note: this test leaves out {}", names.join(", ")))
}

/// Adds the settings of the brokers to a scenario, unless it has them.
fn with_settings(parsed: &Parsed, settings: &[Given]) -> Parsed {
    let mut missing =
        settings.iter().filter(|(name, _)| parsed.scenario.cluster.settings.get(name).is_none()).peekable();
    // An unchanged scenario keeps its text, so that errors show the user's own lines.
    if missing.peek().is_none() {
        return parsed.clone();
    }
    let mut scenario = Scenario::clone(&parsed.scenario);
    for (name, value) in missing {
        scenario.cluster.settings.put(name, Setting(value.clone()));
    }
    parsed.changed(&parsed.source.name, scenario)
}

/// Adds topics with their numbers of partitions to a scenario, unless it declares them.
fn with_topics(parsed: &Parsed, topics: &[(String, u16)], brokers: usize) -> Parsed {
    let mut scenario = Scenario::clone(&parsed.scenario);
    for (name, partitions) in topics {
        if scenario.cluster.topics.get(name).is_none() {
            scenario.cluster.topics.put(name, topic_of_service(*partitions, brokers));
        }
    }
    parsed.changed(&parsed.source.name, scenario)
}

/// Returns the longest warm-up of a search with random faults. Steps that the user has written keep their timing, so
/// they get none.
fn warm_up(step: &Service, file: &Parsed, arguments: &TestArguments) -> Option<Span> {
    let has_faults = step.chaos.as_deref().map(Profile::read) != Some(Ok(Profile::None));
    let steps = with_service(file, step.clone()).scenario.steps.clone();
    let is_last = steps.last().is_some_and(|last| matches!(last.bare(), Step::Service(_)));
    if !step.is_fed() || !has_faults || !is_last || arguments.with.contains(&Optional::FirstStart) {
        return None;
    }
    let mut longest = step.span();
    if step.expectations().any(|expectation| expectation.guarantee.needs_baseline()) {
        longest = longest.min(FIXED_WARM_UP);
    }
    // Half of the feed is always within the limits, if the whole feed is.
    let fits = |span: &Span| Service { warm_up: Some(*span), ..step.clone() }.check().is_ok();
    [longest, Micros(longest.0 / 2)].map(Span).into_iter().find(fits)
}

/// Refuses a value of `--fail-on` that cannot work for some expectation.
fn check_fail_on(service: &ServicePlan) -> Result<(), Problem> {
    if !service.strictness.remarks.contains(&RemarkKind::Delay) {
        return Ok(());
    }
    let mut timed = service.expectations.iter().filter(|one| one.guarantee != Guarantee::Never).peekable();
    if timed.peek().is_none() {
        let problem = Problem::new("`--fail-on delay` has nothing to measure");
        return Err(
            problem.help("it needs an expectation whose ids arrive, such as orders:invoices:at-least-once")
        );
    }
    for expectation in timed {
        if let Some(store) = expectation.datasets().find(|dataset| service.is_printed(*dataset)) {
            let what = format!(
                "`--fail-on delay` cannot judge `{expectation}`: Trial does not see when {store} gets a line"
            );
            let help =
                "select the expectations without a store with `--expect`, or compare timestamps in `check`";
            return Err(Problem::new(what).help(help));
        }
    }
    Ok(())
}

/// Reads the file of `--system`, and says what of it the clock does not allow.
fn read_system(
    arguments: &TestArguments,
    clock: Clock,
    interrupted: &AtomicBool,
    out: &Out,
) -> Result<Option<ReadSystem>, Problem> {
    let Some(path) = &arguments.system else { return Ok(None) };
    let loading = Loading {
        say: &|line| out.error(&format!("{}\n", harmless(line))),
        is_cancelled: &|| interrupted.load(Ordering::Relaxed),
    };
    let mut read = system::read(path, arguments.rate, clock, loading)?;
    if !arguments.expect.is_empty() {
        read.replace_expectations(&arguments.expect)?;
    }
    if read.expect.is_empty() && read.system.check.is_none() {
        let problem = Problem::new(format!(
            "{} has neither `expect` nor `check`, so nothing would be judged",
            path.display()
        ));
        return Err(problem.help("add a line such as: expect: [orders:invoices:at-least-once]"));
    }
    out.warnings(&read.warnings());
    if clock == Clock::Virtual || read.system.ports().is_empty() {
        return Ok(Some(read));
    }
    out.warnings(&[IN_REAL_TIME.to_owned()]);
    for service in read.outline.services.iter_mut().filter(|service| service.listens && service.instances > 1)
    {
        out.warnings(&[format!(
            "warning: in real time, instances cannot share a port, so {} has only one",
            service.name
        )]);
        service.instances = 1;
    }
    Ok(Some(read))
}

/// Refuses a scenario with a fault that only virtual time has.
fn check_steps_in_real_time(ready: &ValidScenario) -> Result<(), Problem> {
    for step in &ready.scenario().steps {
        let why = match step.bare() {
            Step::PowerOffInstance(_) => SYNCS_IN_REAL_TIME,
            Step::KillServer(_) => continue,
            _ if step.at_server().is_some() => {
                "in real time, Trial does not see the connections between programs"
            }
            _ => continue,
        };
        return Err(Problem::new(format!("the step `{}` needs the virtual clock", step.verb())).help(why));
    }
    Ok(())
}

fn seeds(arguments: &TestArguments, of_file: Option<u64>) -> Seeds {
    let part = arguments.part.unwrap_or(Part::WHOLE);
    match (arguments.which.seed, &arguments.seeds, of_file) {
        (None, None, _) if arguments.budget.is_some() => Seeds { first: 0, count: None, part },
        (Some(seed), ..) | (None, None, Some(seed)) => Seeds { first: seed, count: Some(1), part },
        (None, Some(range), _) => Seeds { first: range.start, count: Some(range.end - range.start), part },
        (None, None, None) => Seeds { first: 0, count: Some(10), part },
    }
}

/// Returns a function that says how far a long run has come.
fn print_status(is_linked: bool, out: &Out) -> Box<dyn Fn(Status) + Sync> {
    let out = out.for_warnings();
    Box::new(move |Status { seed, is_repeated, reached }| {
        let again = if is_repeated { " runs again, and" } else { "" };
        let mut line = format!("seed {seed}{again} is at {} s", reached.time.millis() / 1000);
        if reached.random_faults > 0 {
            line += &format!(
                ", after {}",
                counted(reached.random_faults as u64, "random fault", "random faults")
            );
        }
        if reached.is_catching_up {
            line += "; it waits for the service's remaining output (`--catch-up` limits that wait)";
        }
        if is_linked {
            // If the test has ended, the next message that matters fails too.
            link::send(&Message::Status(line)).ok();
        } else {
            out.error(&format!("{line}\n"));
        }
    })
}

fn print_finding(out: &Out) -> Box<dyn Fn(EarlyFinding<'_>) + Sync> {
    let out = out.for_warnings();
    Box::new(move |EarlyFinding { seed, report, certainty, is_explained }| {
        let (verb, next) = match certainty {
            Certainty::Suspected => (
                "may fail",
                "a client can recover minutes late, so Trial goes on waiting (`--catch-up` limits that wait)",
            ),
            Certainty::Certain => ("has failed", "further runs now examine it; Ctrl-C saves it as it is"),
        };
        let explanation = if is_explained { &[] } else { report.split_lines().0 };
        let mut text = format!("{}\n", harmless(&format!("seed {seed} {verb}: {}", report.headline)));
        for line in explanation.iter().map(String::as_str).chain([next]) {
            text += &format!("  {}\n", harmless(line));
        }
        out.error(&text);
    })
}

fn default_jobs(clock: Clock) -> usize {
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    match clock {
        Clock::Virtual => processors,
        // In real time, a run mostly waits.
        Clock::Real => 2 * processors,
    }
}

/// Returns another date for the runs, if the certificates of `--tls` are not valid at `date`.
fn first_valid_date(date: Date, security: &Security, out: &Out) -> Option<Date> {
    let validity = security.validity.filter(|validity| !validity.includes(date))?;
    let problem = format!("the certificates of `--tls` are not valid at the virtual date {date}");
    let first = validity.from.max(Date::EARLIEST_START);
    if !validity.includes(first) || !first.can_begin_a_run() {
        out.warnings(&[format!(
            "warning: {problem}, nor are server.pem and its issuer together at any other at which a run could begin"
        )]);
        return None;
    }
    out.warnings(&[format!("note: {problem}, but only {validity}, so the runs begin at {first}")]);
    Some(first)
}

/// Returns a function that prints each warning once, however many runs have it.
fn warn_once(out: &Out) -> Warn {
    let out = out.for_warnings();
    let printed = Mutex::new(BTreeSet::new());
    Arc::new(move |warning: &str| {
        if printed.lock().expect("printing does not panic").insert(warning.to_owned()) {
            out.warnings(&[harmless(warning).into()]);
        }
    })
}

/// Returns the clock that the options ask for, or else the virtual one if it works.
fn clock(arguments: &TestArguments, out: &Out) -> Result<Clock, Problem> {
    let only_virtual = [
        ("--twice", arguments.twice, "in real time, no run repeats exactly"),
        ("--date", arguments.date.is_some(), "in real time, the command sees the machine's date"),
        ("--isolated", arguments.isolated, "in real time, Trial does not see where the command connects"),
        (
            "--with power_off_instance",
            arguments.with.contains(&Optional::PowerOffInstance),
            SYNCS_IN_REAL_TIME,
        ),
        ("--clock virtual", arguments.clock == Some(Clock::Virtual), ""),
    ];
    let given = only_virtual.into_iter().find(|(_, is_given, _)| *is_given);
    if arguments.clock == Some(Clock::Real) {
        return match given {
            Some((option, _, why)) => {
                Err(Problem::new(format!("`{option}` needs the virtual clock")).help(why))
            }
            None => Ok(Clock::Real),
        };
    }
    let Err(why) = supervised::check() else { return Ok(Clock::Virtual) };
    if let Some((option, ..)) = given {
        return Err(Problem::new(format!("`{option}` needs virtual time, which does not work here: {why}"))
            .help("without the option, the command runs in real time"));
    }
    out.error(&format!("note: using `--clock real`, because virtual time does not work here: {why}\n"));
    Ok(Clock::Real)
}
