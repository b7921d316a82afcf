//! What exists only in clusters with ZooKeeper, or only in those with a quorum of controllers.
//!
//! 1. Steps that cannot be in a release, or in a cluster of its kind, are refused, and the message names what is there instead. What
//!    can be stands with each verb ([`Cluster`]).
//! 2. Only brokers of 3.3.1 and later can be told by a quorum what to do, and only those before 4.0 by way of ZooKeeper.
//! 3. Clients and brokers must have versions of the protocol in common.
//! 4. A setting of the other kind of cluster says nothing if the file has a verdict for a release that knows it
//!    ([`is_of_others`]); without such a verdict it is an error like any unknown setting.

use crate::scenario::eras::{self, has_quorum, of_node};
use crate::scenario::file::Scenario;
use crate::scenario::names::Names;
use crate::scenario::problem::Problem;
use crate::scenario::source::{Found, Path};
use crate::scenario::step::Step;
use crate::scenario::words::Setting;
use kafka::config::{self, ConfigKind};
use kafka::era::Era;
use kafka::messages::ApiKey;
use kafka::metadata::features::{self, KRAFT_FEATURE};
use kafka::metadata::version::MetadataVersion;

/// Which kind of cluster a step, or a condition, is to be in.
#[derive(Copy, Clone)]
pub struct Cluster<'a> {
    /// What it runs.
    pub era: &'a Era,
    /// Whether a quorum of controllers runs it; else ZooKeeper is there.
    pub has_quorum: bool,
    /// The verb, or the condition.
    pub word: &'a str,
}

/// Refuses what speaks of ZooKeeper where there is none.
///
/// # Errors
/// If there is none; `instead` says what is there.
pub fn needs_zookeeper(cluster: &Cluster<'_>, instead: &str) -> Result<(), Problem> {
    let Cluster { era, has_quorum, word } = cluster;
    if !has_quorum {
        return Ok(());
    }
    let problem = Problem::new(format!("`{word}` is about ZooKeeper, and in era {era} there is none"));
    Err(problem.help(instead))
}

/// Refuses what speaks of a quorum of controllers where ZooKeeper is there.
///
/// # Errors
/// If it is; `instead` says what is there.
pub fn needs_quorum(cluster: &Cluster<'_>, instead: &str) -> Result<(), Problem> {
    let Cluster { era, has_quorum, word } = cluster;
    if *has_quorum {
        return Ok(());
    }
    let problem =
        Problem::new(format!("`{word}` is about a quorum of controllers, and in era {era} there is none"));
    Err(problem.help(instead))
}

/// Refuses what tools ask brokers for that do not know such a request, or only an older version of it.
///
/// # Errors
/// If they do not; `instead` says what operators did.
pub fn needs_api(
    (api, version): (ApiKey, i16),
    cluster: &Cluster<'_>,
    cannot: &str,
    instead: &str,
) -> Result<(), Problem> {
    let Cluster { era, word, .. } = cluster;
    if api.newest_version(era.release).is_some_and(|newest| newest >= version) {
        return Ok(());
    }
    Err(Problem::new(format!("`{word}` cannot be in era {era}: there {cannot}")).help(instead))
}

/// Whether all of a scenario can be in this era.
///
/// # Errors
/// The first that cannot.
pub fn check(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    clients(scenario, names, era)?;
    let has_quorum = has_quorum(scenario, era);
    if !has_quorum {
        with_zookeeper(scenario, names, era)?;
    }
    let servers = names.brokers.iter().map(|broker| &broker.name).chain(&names.controllers);
    for server in servers.filter(|_| has_quorum) {
        let own = of_node(scenario, era, server);
        if MetadataVersion::supported_by(own.release).is_none() {
            let what = format!("{server} runs {own}, which cannot do without ZooKeeper");
            let help = format!(
                "in era {era} a quorum of controllers takes its place: releases from 3.3.1 on know it"
            );
            return Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)));
        }
    }
    formatted(scenario, names, era)?;
    initial_controllers(scenario, names)?;
    let why_not = |(path, problem): Found| match eras::why_not(scenario, era) {
        Some(why) => (path, problem.help(why)),
        None => (path, problem),
    };
    steps(&scenario.steps, era, has_quorum, &Path::default().key("steps")).map_err(why_not)
}

/// Whether every node can live with the features that the cluster was formatted with.
fn formatted(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for (feature, Setting(text)) in &scenario.cluster.features.0 {
        let path = Path::default().key("cluster").key("features").name(feature);
        let level = level(feature, text).map_err(|problem| (path.clone(), problem))?;
        let brokers = names.brokers.iter().map(|broker| of_node(scenario, era, &broker.name));
        for release in brokers.map(|era| era.release).chain([era.release]) {
            let supported = features::supported_by(release);
            if !features::allows(&supported, feature, level) {
                let problem = Problem::new(format!("Kafka {release} does not support {feature} {text}"));
                let ranges = supported.iter().map(|it| {
                    format!("{} {} to {}", it.name, it.min_supported_version, it.max_supported_version)
                });
                let known = ranges.collect::<Vec<_>>().join(", ");
                let problem = misspelt(feature).unwrap_or(problem);
                return Err((path, problem.help(format!("it supports {known}"))));
            }
        }
    }
    Ok(())
}

/// Whether the first voters are controllers, and can be chosen at all.
fn initial_controllers(scenario: &Scenario, names: &Names) -> Result<(), Found> {
    let path = Path::default().key("cluster").key("initial_controllers");
    let Some(initial) = &scenario.cluster.initial_controllers else { return Ok(()) };
    let kraft = scenario.cluster.features.0.iter().find(|(name, _)| name == KRAFT_FEATURE);
    if kraft.is_none_or(|(_, Setting(level))| level == "0") {
        let problem = Problem::new("all controllers vote: voters that change need `kraft.version` 1");
        return Err((path, problem.help("write \"features\": { \"kraft.version\": 1 }")));
    }
    if initial.is_empty() {
        return Err((path, Problem::new("a quorum has at least one voter")));
    }
    for (index, name) in initial.iter().enumerate() {
        if !names.controllers.contains(name) {
            let problem = Problem::new(format!("there is no controller `{name}`"));
            let known = names.controllers.iter().map(String::as_str);
            return Err((path.index(index), problem.near_or_list(name, known)));
        }
    }
    Ok(())
}

/// The level of a feature, as a file gives it.
pub fn level(feature: &str, text: &str) -> Result<i16, Problem> {
    features::parse(feature, text).ok_or_else(|| {
        if let Some(problem) = misspelt(feature) {
            return problem;
        }
        let problem = Problem::new(format!("`{text}` is not a level of {feature}"));
        match feature == MetadataVersion::FEATURE_NAME {
            true => problem.help("expected a release line or a level: `3.7`, `3.7-IV4`, or its number"),
            false => problem.help("expected a number: 0 is off"),
        }
    })
}

/// The problem with the name of a feature that no release has.
fn misspelt(feature: &str) -> Option<Problem> {
    let known = features::supported_by(eras::can_run().next_back()?);
    let known = || known.iter().map(|supported| &*supported.name);
    let is_unknown = known().all(|name| name != feature);
    is_unknown
        .then(|| Problem::new(format!("Kafka has no feature `{feature}`")).near_or_list(feature, known()))
}

fn with_zookeeper(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for broker in &names.brokers {
        let own = of_node(scenario, era, &broker.name);
        if !own.has_zookeeper() {
            let what = format!("{} runs {own}, which does not know ZooKeeper", broker.name);
            let help =
                format!("in era {era} this cluster has it, unless `controller` is `kraft` (3.3.1 and later)");
            return Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)));
        }
    }
    Ok(())
}

/// Whether each client can speak with each broker.
fn clients(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for client in &names.clients {
        let own = of_node(scenario, era, &client.name);
        let peers = names.brokers.iter().map(|broker| (broker, of_node(scenario, era, &broker.name)));
        let stranger = |(_, peer): &(_, Era)| {
            [ApiKey::Produce, ApiKey::Fetch].iter().any(|api| api.version(&own, peer).is_none())
        };
        if let Some((broker, peer)) = peers.into_iter().find(stranger) {
            let (client, broker) = (&client.name, &broker.name);
            let what = format!("{client} runs {own}, and cannot speak with {broker}, which runs {peer}");
            let help = "4.0 and later have no version of Produce and Fetch in common with 0.10.2 (KIP-896)";
            return Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)));
        }
    }
    Ok(())
}

fn steps(all: &[Step], era: &Era, has_quorum: bool, path: &Path) -> Result<(), Found> {
    for (index, step) in all.iter().enumerate() {
        let (path, word) = (path.index(index), step.verb());
        let (cluster, place) = (Cluster { era, has_quorum, word }, path.key(word));
        step.exists(&cluster).map_err(|problem| (place.clone(), problem))?;
        for (index, condition) in step.conditions().iter().enumerate() {
            let place = if let Step::Expect(_) = step.bare() { place.index(index) } else { place.clone() };
            condition.exists(&cluster, &place)?;
        }
        if let Step::When(when) = step.bare() {
            steps(&when.steps, era, has_quorum, &path.key("when").key("do"))?;
        }
    }
    Ok(())
}

/// Whether a broker's setting is unknown in this era, and known in one for which the file has a verdict: there the cluster is of
/// the other kind.
pub fn is_of_others(scenario: &Scenario, era: &Era, name: &str) -> bool {
    let is_known = |era: &Era| config::default_of(ConfigKind::Broker, era, name).is_some();
    config::counterpart(name).is_some()
        && !is_known(era)
        && scenario.verdicts.names().filter_map(|verdict| eras::read(verdict).ok()).any(|era| is_known(&era))
}
