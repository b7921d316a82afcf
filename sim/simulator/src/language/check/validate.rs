//! Validates everything that can be known about a scenario before it runs, so that errors in the file do not surface
//! during the run.
//!
//! 1. Kafka releases, and overrides of their behaviour: they are known, can run, and appear only once.
//! 2. Names: every broker, topic, client, record value, checked property and expected event that is mentioned exists.
//! 3. The cluster: Kafka would accept the replica assignments.
//! 4. Steps (`steps`): the arguments of each step are valid.
//! 5. Settings: they are valid in the requested release, and in every release for which the file gives an expected
//!    result ([`settings`]).
//!
//! Two errors can be detected only during the run: a role such as `leader of orders-0` that no node has when it is
//! used, and a condition that is never met.

pub use super::valid::ValidScenario;

use super::effects::{self, Reproduces};
use super::eras::{self, Override};
use super::given::{self, CAUSED_BY_SET, Given};
use super::members::check_client;
use super::mentions::{broker_at, partition_at, value as produced};
use super::names::{ClientKind, Names};
use super::topics::{check_topic, topic_name};
use super::{destinations, mistakes, node_lists, order, settings, size, steps, undeclared, worlds};
use crate::checkers::PROPERTIES;
use crate::language::grammar::cluster::Controllers;
use crate::language::grammar::file::{Batches, Scenario, Verdict};
use crate::language::grammar::parsed::Parsed;
use crate::language::grammar::step::Step;
use crate::language::grammar::variations::WhatIf;
use crate::language::grammar::words::Setting;
use crate::language::limits::CLIENT_NUMBER;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::collections::{Collect, SortedSet};
use kafka::era::Era;
use kafka::log::batch::MessageFormat;
use kafka::log::log_manager::METADATA_TOPIC;
use kafka::note::{
    BrokerNote, ClientNote, ControllerNote, GroupNote, QuorumNote, ReplicaNote, ZooKeeperNote,
};
use std::sync::Arc;

impl ValidScenario {
    /// Validates a scenario that has no source file. Error messages use `name` as the file name.
    ///
    /// # Errors
    /// The first problem in the scenario.
    pub fn of(scenario: Scenario, name: &str) -> Result<ValidScenario, Problem> {
        // Without source text, no step is rejected for having no effect, so no run is needed to excuse one.
        validate_for(Parsed::generated(name, scenario), None, &[], &[], false, |_| false)
    }

    /// Returns the parsed contents of the scenario file that was validated.
    pub fn scenario(&self) -> &Scenario {
        &self.parsed.scenario
    }

    /// Returns the result that the scenario file expects in a Kafka release, if the file gives one.
    pub fn verdict(&self, era: &Era) -> Option<&Verdict> {
        let index = self.eras.iter().position(|known| known.release == era.release)?;
        Some(&self.scenario().verdicts.0[index].1)
    }

    /// Returns whether the file or its caller gives a value for a rule, even if that is the release's own.
    pub(crate) fn chooses_rule(&self, rule: &str) -> bool {
        let mut chosen =
            self.scenario().rules.names().chain(self.overridden_rules.iter().map(String::as_str));
        chosen.any(|name| name.eq_ignore_ascii_case(rule))
    }

    /// Adds a position in the scenario file to an error that occurred during the run.
    pub fn place(&self, (path, problem): Found) -> Problem {
        place(&self.parsed, (path, problem))
    }
}

fn place(parsed: &Parsed, (path, problem): Found) -> Problem {
    problem.at(&parsed.source, parsed.positions.find(&path))
}

/// Runs all checks. The callers that read a file are in `run::validation`, because they must provide `reproduces`.
pub(crate) fn validate_for(
    mut parsed: Parsed,
    asked: Option<&Era>,
    overrides: &[Override],
    given: &[Given],
    has_real_clients: bool,
    reproduces: Reproduces,
) -> Result<ValidScenario, Problem> {
    let mut scenario = Arc::unwrap_or_clone(parsed.scenario);
    scenario.declare_service(asked);
    order::normalize(&mut scenario);
    let names = resolve_names(&mut scenario, asked, has_real_clients);
    let scenario = Arc::new(scenario);
    parsed.scenario = scenario.clone();
    let fail = |found| place(&parsed, found);
    let mut known = eras::of(&scenario).map_err(fail)?;
    let mut asked = asked.cloned();
    for era in known.iter_mut().chain(&mut asked) {
        eras::apply(era, &scenario.rules).map_err(fail)?;
        eras::override_rules(era, overrides).map_err(|(_, problem)| problem)?;
    }
    let (mut names, are_mentions_valid) = names.map_err(fail)?;
    node_ids(&parsed, &names).map_err(fail)?;
    words(&scenario, &names, &known).map_err(fail)?;
    if !are_mentions_valid {
        cluster(&scenario, &names).map_err(fail)?;
        scenario.cluster.check_initial(&names).map_err(fail)?;
        steps::check(&scenario, &names).map_err(|first| {
            let all = mistakes::all((*scenario).clone(), first, |others| steps::check(others, &names));
            Problem::first_of(all.into_iter().map(fail))
        })?;
    }
    size::totals(&scenario, &names).map_err(fail)?;
    // Reject a scenario file with a step that cannot have an effect on the cluster. Skip this check for scenarios that
    // a program generated, which are recognised by their empty source text.
    if !parsed.source.text.is_empty() {
        effects::check(&scenario, &names, &known, reproduces)
            .map_err(|found| parsed.with_possible_cause(fail(found)))?;
    }
    let mut findings = settings::Findings::default();
    for era in known.iter().chain(&asked) {
        one_message_format(&scenario, &names, era).map_err(fail)?;
        worlds::check(&scenario, &names, era).map_err(fail)?;
        undeclared::check_release(&scenario, &names, era).map_err(fail)?;
        settings::check(&scenario, &names, era, &mut findings).map_err(fail)?;
    }
    let of_file = std::mem::take(&mut findings.unmodelled).into_iter().next();
    let mut unmodelled = of_file.map(|found| parsed.unmodelled(fail(found))).transpose()?;
    for (index, change) in scenario.what_if.iter().enumerate() {
        let path = Path::default().key("what_if").index(index);
        validate_variation(&parsed, change, reproduces).map_err(|problem| place(&parsed, (path, problem)))?;
    }
    super::challenge::check(&parsed, &names, &|parsed, change| {
        validate_variation(parsed, change, reproduces)
    })
    .map_err(fail)?;
    if !given.is_empty() {
        let mut changed = (*scenario).clone();
        let run: Vec<&Era> = asked.as_ref().map_or(known.iter().collect(), |era| vec![era]);
        given::apply(&mut changed, &mut names, given, &run)?;
        check_changed(&changed, &mut names).map_err(|(_, problem)| problem.help(CAUSED_BY_SET))?;
        size::totals(&changed, &names).map_err(|(_, problem)| problem.help(CAUSED_BY_SET))?;
        for era in run {
            // The file's own settings have already passed this check, so an error here is caused by `--set` on the
            // command line. Report the error without a position in the scenario file.
            let checked = settings::check(&changed, &names, era, &mut findings);
            checked.map_err(|(_, problem)| problem.help(CAUSED_BY_SET))?;
        }
        if unmodelled.is_none()
            && let Some((_, problem)) = findings.unmodelled.drain(..).next()
        {
            unmodelled = Some(parsed.unmodelled(problem.help(CAUSED_BY_SET))?);
        }
        parsed.scenario = Arc::new(changed);
    }
    let mut unused = findings.unused;
    let set = given.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let is_changed = !given.is_empty() || !overrides.is_empty();
    // Tell the user which ZooKeeper settings a KRaft run ignores, or which KRaft settings a ZooKeeper run ignores.
    // Consider only one Kafka release: the requested one, or else the file's default. Otherwise, a file that runs in
    // both modes would have both its ZooKeeper and its KRaft settings reported as ignored.
    if let Some(told) = asked.as_ref().or(known.first()) {
        unused.extend(settings::of_others(&parsed.scenario, &names, told));
    }
    unused.extend(super::threads::without_machine(&parsed.scenario, &names));
    let unused = unused.into_iter().collect();
    let overridden_rules = overrides.iter().map(|(rule, _)| rule.clone()).collect();
    Ok(ValidScenario {
        parsed,
        names,
        eras: known,
        asked,
        set,
        overridden_rules,
        is_changed,
        unused,
        unmodelled,
    })
}

/// Collects the names of a scenario, and makes its steps refer to them. Also returns whether the cluster and the steps
/// have already passed their checks.
fn resolve_names(
    scenario: &mut Scenario,
    asked: Option<&Era>,
    has_real_clients: bool,
) -> Result<(Names, bool), Found> {
    client_names(scenario)?;
    let releases = eras::of(scenario)?;
    let has_quorum = releases.iter().chain(asked).any(|era| eras::has_quorum(scenario, era));
    let names_of = |scenario: &Scenario| -> Result<Names, Found> {
        let mut names = Names::declared_in(scenario)?;
        names.has_quorum = has_quorum;
        names.has_real_clients = has_real_clients;
        Ok(names)
    };
    let mut names = names_of(scenario)?;
    if node_lists::spell_out_scenario(scenario, &names) {
        names = names_of(scenario)?;
    }
    destinations::resolve(&mut scenario.steps, &names);
    // Most scenarios, and all generated ones, declare every topic. They are checked only once.
    if has_valid_mentions(scenario, &names) {
        return Ok((names, true));
    }
    undeclared::find(scenario, &mut names, &|names| has_valid_mentions(scenario, names));
    destinations::resolve(&mut scenario.steps, &names);
    Ok((names, false))
}

fn has_valid_mentions(scenario: &Scenario, names: &Names) -> bool {
    cluster(scenario, names).is_ok()
        && scenario.cluster.check_initial(names).is_ok()
        && steps::check(scenario, names).is_ok()
}

/// Updates `names` for a scenario that `--set` has changed, and validates its topics and its steps again.
fn check_changed(changed: &Scenario, names: &mut Names) -> Result<(), Found> {
    let Names { racks, with_machine, topic_defaults, internal_defaults, topics, .. } =
        Names::declared_in(changed)?;
    (names.racks, names.with_machine) = (racks, with_machine);
    let has_other_topics = topic_defaults != names.topic_defaults || topics != names.topics;
    names.internal_defaults = internal_defaults;
    (names.topic_defaults, names.topics) = (topic_defaults, topics);
    let has_undeclared_topics = !names.undeclared_topics.is_empty();
    if has_undeclared_topics {
        undeclared::find(changed, names, &|names| has_valid_mentions(changed, names));
    }
    if has_other_topics || has_undeclared_topics {
        cluster(changed, names)?;
        return steps::check(changed, names);
    }
    let mut steps =
        changed.steps.iter().filter(|step| matches!(step.bare(), Step::Machines(_) | Step::Application(_)));
    steps.try_for_each(|step| step.check(names, &Path::default()))
}

/// Checks that no controller has the id of a broker. In KRaft both use `node.id`.
fn node_ids(parsed: &Parsed, names: &Names) -> Result<(), Found> {
    let Some(controllers) = parsed.scenario.cluster.controllers.as_ref().filter(|_| names.has_quorum) else {
        return Ok(());
    };
    let path = Path::default().key("cluster").key("controllers");
    // Find out from the source text whether the user listed the controllers by name or gave only their number. The
    // parsed value does not show this: `"controllers": 3` parses to the same value as a list of the three default
    // controller names.
    let is_list =
        parsed.source.text.get(parsed.positions.find(&path)).is_some_and(|text| text.starts_with('['));
    let named = if is_list { controllers.apart() } else { &names.controllers };
    for (index, name) in named.iter().enumerate() {
        if let Some(broker) = names.brokers.iter().find(|broker| Some(broker.id) == Controllers::id(name)) {
            let problem = Problem::new(format!(
                "KRaft controller {name} and {broker} have the same `node.id`",
                broker = broker.name
            ))
            .help("give the controllers ids that no broker has, or give only the number of controllers")
            .help("for nodes that are both broker and controller, write \"controllers\": \"combined\"");
            return Err((path.index(index), problem));
        }
    }
    Ok(())
}

/// Checks that the number in each client name, such as the 2 in `producer-2`, is not too large. `Names::declared_in`
/// validates the rest of the name.
fn client_names(scenario: &Scenario) -> Result<(), Found> {
    for name in scenario.cluster.clients.names() {
        let number = name.strip_prefix("producer-").or_else(|| name.strip_prefix("consumer-"));
        let digits = number.filter(|number| number.bytes().all(|byte| byte.is_ascii_digit()));
        if digits.is_some_and(|digits| digits.trim_start_matches('0').len() > CLIENT_NUMBER.to_string().len())
        {
            let problem = Problem::new(format!("the number in the client name `{name}` is too large"));
            let path = Path::default().key("cluster").key("clients").name(name);
            return Err((path, problem.help(format!("client numbers go from 1 to {CLIENT_NUMBER}"))));
        }
    }
    Ok(())
}

/// Checks that all brokers write the same message format in a run of the release `era`. This is required because Trial
/// compares the logs of replicas byte by byte. Clients may use another message format, because their records are
/// converted.
fn one_message_format(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    let format = |name: &str| MessageFormat::of(&eras::of_node(scenario, era, name));
    let nodes: Vec<&str> = names.brokers.iter().map(|broker| broker.name.as_str()).collect();
    let other = nodes.iter().find(|name| format(name) != format(nodes[0]));
    let Some(other) = other else { return Ok(()) };
    let release = |name: &str| eras::of_node(scenario, era, name).release;
    let what = format!(
        "{broker} runs {broker_release} and {other_broker} runs {other_release}, so their message formats \
         differ: releases before 0.11 write message format v1, later ones v2",
        broker = nodes[0],
        broker_release = release(nodes[0]),
        other_broker = other,
        other_release = release(other)
    );
    let help = "Trial requires replicas to be byte-identical: run either all brokers on releases before 0.11, \
         or all on 0.11 or later";
    Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)))
}

/// Returns all event names that are valid in a scenario's `expect_notes` key, which lists the events that must occur in
/// the run.
pub fn note_names() -> impl Iterator<Item = &'static str> {
    let all = [
        ReplicaNote::NAMES,
        BrokerNote::NAMES,
        ControllerNote::NAMES,
        QuorumNote::NAMES,
        ZooKeeperNote::NAMES,
        GroupNote::NAMES,
        ClientNote::NAMES,
        kafka::note::TransactionNote::NAMES,
    ];
    all.into_iter().flatten().copied()
}

fn words(scenario: &Scenario, names: &Names, known: &[Era]) -> Result<(), Found> {
    let root = Path::default();
    for (index, name) in scenario.also_check.iter().enumerate() {
        property(name, root.key("also_check").index(index))?;
    }
    for (index, name) in scenario.expect_notes.iter().enumerate() {
        if !note_names().any(|note| note == name) {
            let problem = Problem::new(format!(
                "`{name}` is not the name of an event; `expect_notes` lists the events that must occur in the run"
            ));
            let problem = problem.near_or_list(name, note_names().collect_set());
            return Err((root.key("expect_notes").index(index), problem));
        }
    }
    let story_release = scenario
        .story_release
        .iter()
        .map(|name| (name, "the scenario key `story_release`", root.key("story_release")));
    let traced = scenario.trace.iter().flatten().enumerate();
    let traced = traced.map(|(index, name)| (name, "`trace`", root.key("trace").index(index)));
    for (name, key, path) in story_release.chain(traced) {
        let era = eras::read(name).map_err(|problem| (path.clone(), problem))?;
        if !known.iter().any(|known| known.release == era.release) {
            let problem = Problem::new(format!(
                "{key} refers to release {era}, but the file's `verdicts` has no expected result for it"
            ));
            return Err((path, problem.near_or_list(name, scenario.verdicts.names())));
        }
    }
    for (era, why) in &scenario.impossible_since.0 {
        let path = root.key("impossible_since");
        eras::read(era).map_err(|problem| (path.name(era), problem))?;
        if why.trim().is_empty() {
            return Err((
                path.key(era),
                Problem::new(
                    "the reason is empty: `impossible_since` must say why the scenario \
                     cannot happen from this Kafka release on",
                ),
            ));
        }
    }
    for (era, verdict) in &scenario.verdicts.0 {
        let path = root.key("verdicts").key(era);
        let mut seen = SortedSet::new();
        for (index, name) in verdict.violates.iter().enumerate() {
            property(name, path.key("violates").index(index))?;
            if !seen.insert(name) {
                let problem = Problem::new(format!("`{name}` appears twice"));
                return Err((path.key("violates").index(index), problem));
            }
        }
        let mut lost = SortedSet::new();
        for (index, value) in verdict.loses.iter().enumerate() {
            let path = path.key("loses").index(index);
            let batches = Batches::parse(value);
            match batches {
                None => produced(names, value, &path)?,
                Some(_) if !names.sends_nameless => {
                    let problem = Problem::new(format!(
                        "`loses` expects `{batch_count}` to be lost, but every record in this scenario has its own \
                         value. List the values of the lost records instead",
                        batch_count = value
                    ));
                    return Err((
                        path,
                        problem.help(
                            "batches are counted only for a `workload` step, or a `produce` step with `count`",
                        ),
                    ));
                }
                Some(_) => {}
            }
            // Reject duplicates in `loses`, the list of records that the scenario expects to lose. Each entry is a
            // record value or a count, such as "19 batches". Two counts are duplicates even if their numbers differ.
            if !lost.insert(if batches.is_some() { "batches" } else { value }) {
                return Err((path, Problem::new(format!("`{value}` appears twice"))));
            }
        }
    }
    Ok(())
}

fn property(name: &str, path: Path) -> Result<(), Found> {
    if PROPERTIES.iter().any(|property| property.name == name) {
        return Ok(());
    }
    let problem = Problem::new(format!("there is no property `{invariant_name}`", invariant_name = name));
    Err((path, problem.near_or_list(name, PROPERTIES.iter().map(|property| property.name))))
}

fn cluster(scenario: &Scenario, names: &Names) -> Result<(), Found> {
    // The cluster starts without the brokers that steps add.
    let initial = (!names.added_brokers.is_empty()).then(|| {
        let mut initial = names.clone();
        initial.added_brokers.clear();
        initial
    });
    let names = initial.as_ref().unwrap_or(names);
    let path = Path::default().key("cluster");
    if scenario.cluster.network.bandwidth == Some(0) {
        let problem = Problem::new("`bandwidth` must be at least 1 byte per second");
        return Err((path.key("network").key("bandwidth"), problem));
    }
    if let Some(at) = &scenario.cluster.controller_at {
        broker_at(names, at, &path.key("controller_at"))?;
    }
    for (topic, spec) in &scenario.cluster.topics.0 {
        topic_name(topic).map_err(|problem| (path.key("topics").name(topic), problem))?;
        if topic == METADATA_TOPIC {
            let problem = Problem::new(format!(
                "`{topic}` is reserved for the metadata log, and cannot be a topic name"
            ));
            return Err((path.key("topics").name(topic), problem.help("give the topic a different name")));
        }
        check_topic(names, spec, &path.key("topics").key(topic))?;
    }
    for client in &names.clients {
        let path = path.key("clients").key(&client.name);
        if client.kind == ClientKind::Producer {
            for (key, given) in
                [("assign", client.spec.assign.is_some()), ("from", client.spec.from.is_some())]
            {
                if given {
                    let problem = Problem::new(format!(
                        "`{key}` is only for consumers, but {client} is a producer",
                        client = client.name
                    ));
                    return Err((path.name(key), problem));
                }
            }
        }
        check_client(names, &client.name, &client.spec, &path)?;
        if client.spec.from.is_some() && client.spec.assign.is_none() {
            let problem = Problem::new(
                "`from` sets a consumer's start position, but this consumer has no assigned partitions",
            );
            return Err((
                path.name("from"),
                problem.help("give the consumer partitions to read with the `assign` key"),
            ));
        }
        let assigned = client.spec.assign.iter().flat_map(|many| &many.0);
        for (index, partition) in assigned.enumerate() {
            partition_at(names, partition.0, &path.key("assign").index(index))?;
        }
    }
    for (name, release) in &scenario.cluster.eras.0 {
        let path = path.key("eras");
        let nodes = names.brokers.iter().map(|broker| broker.name.as_str());
        let nodes = nodes.chain(names.clients.iter().map(|client| client.name.as_str()));
        let nodes: Vec<&str> = nodes.chain(names.controllers.iter().map(String::as_str)).collect();
        let groups = ["brokers", "clients", "controllers"];
        if !groups.contains(&name.as_str()) && !nodes.contains(&name.as_str()) {
            let problem = Problem::new(format!("there is no node `{name}`"));
            let known = groups.into_iter().chain(nodes);
            return Err((path.name(name), problem.near_or_list(name, known)));
        }
        eras::read(release).map_err(|problem| (path.key(name), problem))?;
    }
    Ok(())
}

/// Validates a copy of the scenario with one variation, for that variation's Kafka release.
pub(crate) fn validate_variation(
    parsed: &Parsed,
    change: &WhatIf,
    reproduces: Reproduces,
) -> Result<ValidScenario, Problem> {
    let first = parsed
        .scenario
        .verdicts
        .names()
        .next()
        .expect("a valid scenario lists at least one release in `verdicts`");
    let era = eras::read(change.era.as_deref().unwrap_or(first))?;
    let given: Vec<(String, String)> =
        change.set.0.iter().map(|(name, Setting(value))| (name.clone(), value.clone())).collect();
    let scenario = Arc::new(Scenario { what_if: Vec::new(), challenge: None, ..(*parsed.scenario).clone() });
    validate_for(
        Parsed { scenario, ..parsed.clone() },
        Some(&era),
        &change.rules.0,
        &given,
        false,
        reproduces,
    )
}
