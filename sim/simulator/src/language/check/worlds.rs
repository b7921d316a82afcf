//! Checks that a scenario uses only features that its Kafka release and its cluster type (ZooKeeper or KRaft) support.
//!
//! 1. An unsupported scenario step is rejected, and the error message suggests an alternative. Each kind of step has
//!    its own check, which takes a [`Cluster`].
//! 2. KRaft requires brokers of 3.3.1 or later, and ZooKeeper requires brokers before 4.0.
//! 3. Clients and brokers must have protocol versions in common.
//! 4. A scenario file may run with both cluster types. A ZooKeeper setting is then ignored in a KRaft run, and the
//!    reverse (`is_of_others`). The setting must exist in some release that has an expected result in the file.
//!    Otherwise it is rejected as an unknown setting.

use crate::language::check::eras::{self, has_quorum, of_node};
use crate::language::check::names::Names;
use crate::language::grammar::cluster::Controllers;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Setting;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::era::Era;
use kafka::messages::ApiKey;
use kafka::metadata::features::{self, KRAFT_FEATURE};
use kafka::metadata::version::MetadataVersion;

/// The Kafka release and the cluster type (ZooKeeper or KRaft) that must support a scenario step or condition.
#[derive(Copy, Clone)]
pub struct Cluster<'a> {
    /// The Kafka release that must support the scenario step or condition that is being validated.
    pub era: &'a Era,
    /// Whether the cluster uses KRaft instead of ZooKeeper.
    pub has_quorum: bool,
    /// The keyword (such as `kill`) of the scenario step or condition that is being validated. Used in error messages.
    pub word: &'a str,
}

/// Checks that the cluster uses ZooKeeper.
///
/// # Errors
/// If the cluster uses KRaft. The argument `instead` becomes the error's help text, and should suggest an alternative
/// that works with KRaft.
pub fn needs_zookeeper(cluster: &Cluster<'_>, instead: &str) -> Result<(), Problem> {
    let Cluster { era, has_quorum, word: keyword } = cluster;
    if !has_quorum {
        return Ok(());
    }
    let problem =
        Problem::new(format!("`{keyword}` requires ZooKeeper, but the cluster uses KRaft in release {era}"));
    Err(problem.help(instead))
}

/// Checks that the cluster uses KRaft.
///
/// # Errors
/// If the cluster uses ZooKeeper. The argument `instead` becomes the error's help text, and should suggest an
/// alternative that works with ZooKeeper.
pub fn needs_quorum(cluster: &Cluster<'_>, instead: &str) -> Result<(), Problem> {
    let Cluster { era, has_quorum, word: keyword } = cluster;
    if *has_quorum {
        return Ok(());
    }
    let problem =
        Problem::new(format!("`{keyword}` requires KRaft, but the cluster uses ZooKeeper in release {era}"));
    Err(problem.help(instead))
}

/// Checks that the Kafka release supports the protocol API `api` in `version` or a later version.
///
/// # Errors
/// If the release does not support that API version. The argument `reason` becomes the reason in the error message,
/// such as "Kafka has no API to list reassignments". The argument `instead` becomes the help text, and should suggest
/// an alternative.
pub fn needs_api(
    (api, version): (ApiKey, i16),
    cluster: &Cluster<'_>,
    reason: &str,
    instead: &str,
) -> Result<(), Problem> {
    let Cluster { era, word: keyword, .. } = cluster;
    if api.newest_version(era.release).is_some_and(|newest| newest >= version) {
        return Ok(());
    }
    Err(Problem::new(format!("`{keyword}` is not available in release {era}: {reason}")).help(instead))
}

/// Checks that this release supports everything in the scenario.
///
/// # Errors
/// The first node, feature, step or condition that is not supported.
pub fn check(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    clients(scenario, names, era)?;
    let has_quorum = has_quorum(scenario, era);
    if !has_quorum {
        with_zookeeper(scenario, names, era)?;
    }
    let servers = names.brokers.iter().map(|broker| &broker.name).chain(&names.controllers);
    for server in servers.filter(|_| has_quorum) {
        let release = of_node(scenario, era, server);
        if MetadataVersion::supported_by(release.release).is_none() {
            let what = format!("{server} runs {release}, which Trial simulates only with ZooKeeper");
            let help = format!(
                "the cluster uses KRaft in release {era}, so its brokers and controllers need 3.3.1 or later"
            );
            return Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)));
        }
    }
    check_features(scenario, names, era)?;
    initial_controllers(scenario, names)?;
    controller_keys(scenario, names)?;
    for (index, acl) in scenario.cluster.acls.0.iter().enumerate() {
        let path = Path::default().key("cluster").key("acls").index(index);
        acl.exists(&Cluster { era, has_quorum, word: "acls" }).map_err(|problem| (path, problem))?;
    }
    let why_not = |(path, problem): Found| match eras::why_impossible(&scenario.impossible_since, era) {
        Some(why) => (path, problem.help(why)),
        None => (path, problem),
    };
    steps(&scenario.steps, era, has_quorum, &Path::default().key("steps")).map_err(why_not)
}

/// Checks that every broker supports the feature levels that the cluster was formatted with.
fn check_features(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for (feature, Setting(requested_level)) in &scenario.cluster.features.0 {
        let path = Path::default().key("cluster").key("features").name(feature);
        let level = level(feature, requested_level).map_err(|problem| (path.clone(), problem))?;
        let brokers = names.brokers.iter().map(|broker| of_node(scenario, era, &broker.name));
        for release in brokers.map(|era| era.release).chain([era.release]) {
            let supported = features::supported_by(release);
            if !features::allows(&supported, feature, level) {
                let problem =
                    Problem::new(format!("Kafka {release} does not support {feature} {requested_level}"));
                let ranges = supported.iter().map(|it| {
                    let (feature, min, max) = (&it.name, it.min_supported_version, it.max_supported_version);
                    format!("{feature} from level {min} to level {max}")
                });
                let feature_levels = ranges.collect::<Vec<_>>().join(", ");
                let problem = misspelt(feature).unwrap_or(problem);
                return Err((path, problem.help(format!("this Kafka release supports {feature_levels}"))));
            }
        }
    }
    Ok(())
}

/// Validates `initial_controllers`, the scenario's list of initial KRaft voters. Each listed controller must exist.
/// `kraft.version` must not be 0, because with version 0 all controllers are voters.
fn initial_controllers(scenario: &Scenario, names: &Names) -> Result<(), Found> {
    let path = Path::default().key("cluster").key("initial_controllers");
    let Some(initial) = &scenario.cluster.initial_controllers else { return Ok(()) };
    let kraft = scenario.cluster.features.0.iter().find(|(name, _)| name == KRAFT_FEATURE);
    if kraft.is_none_or(|(_, Setting(level))| level == "0") {
        let problem = Problem::new(
            "`initial_controllers` (the initial voters of the KRaft quorum) requires \
                 `kraft.version` 1; with version 0, all controllers are voters",
        );
        return Err((
            path,
            problem.help("to enable dynamic KRaft quorums, write \"features\": { \"kraft.version\": 1 }"),
        ));
    }
    if initial.is_empty() {
        return Err((path, Problem::new("a quorum must have at least one voter")));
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

/// Checks that `combined_brokers` and `controller_settings` fit the cluster's controllers, and name existing nodes.
fn controller_keys(scenario: &Scenario, names: &Names) -> Result<(), Found> {
    let (cluster, path) = (&scenario.cluster, Path::default().key("cluster"));
    let is_combined = cluster.controllers == Some(Controllers::Combined);
    if !is_combined && !cluster.combined_brokers.is_empty() {
        let problem = Problem::new("`combined_brokers` is given, but the controllers are separate nodes");
        return Err((path.name("combined_brokers"), problem.help("write \"controllers\": \"combined\"")));
    }
    if is_combined && !cluster.controller_settings.0.is_empty() {
        let problem = Problem::new("`controller_settings` is given, but the controllers run in the brokers");
        let help = "a combined node has one set of settings: use `settings`, or the broker's own entry";
        return Err((path.name("controller_settings"), problem.help(help)));
    }
    for (index, name) in cluster.combined_brokers.iter().enumerate() {
        if cluster.brokers.0.get(name).is_none() {
            let problem = Problem::new(format!("there is no broker `{name}`"));
            let place = path.key("combined_brokers").index(index);
            return Err((place, problem.near_or_list(name, cluster.brokers.0.names())));
        }
    }
    for (index, entry) in cluster.controller_settings.0.iter().enumerate() {
        if let Some(name) = entry.of.as_ref().filter(|name| !names.controllers.contains(name)) {
            let problem = Problem::new(format!("there is no controller `{name}`"));
            let place = controller_entry(scenario, index).key("of");
            return Err((place, problem.near_or_list(name, names.controllers.iter().map(String::as_str))));
        }
    }
    Ok(())
}

/// Returns the path of an entry of `controller_settings`. A single entry is usually not written as a list.
pub(super) fn controller_entry(scenario: &Scenario, index: usize) -> Path {
    let path = Path::default().key("cluster").key("controller_settings");
    if scenario.cluster.controller_settings.0.len() > 1 { path.index(index) } else { path }
}

/// Parses the level of a KRaft feature, such as `metadata.version`, from its text in a scenario file.
pub fn level(feature: &str, text: &str) -> Result<i16, Problem> {
    features::parse(feature, text).ok_or_else(|| {
        if let Some(problem) = misspelt(feature) {
            return problem;
        }
        let problem = Problem::new(format!("`{text}` is not a level of {feature}"));
        match feature == MetadataVersion::FEATURE_NAME {
            true => {
                problem.help("expected a release line (`3.7`), a level name (`3.7-IV4`), or a level number")
            }
            false => problem.help("expected a number as the feature level; level 0 disables the feature"),
        }
    })
}

/// Returns an error for the user if the newest Kafka release has no KRaft feature with this name.
fn misspelt(feature: &str) -> Option<Problem> {
    let known = features::supported_by(eras::can_run().next_back()?);
    let known = || known.iter().map(|supported| &*supported.name);
    let is_unknown = known().all(|name| name != feature);
    is_unknown
        .then(|| Problem::new(format!("Kafka has no feature `{feature}`")).near_or_list(feature, known()))
}

fn with_zookeeper(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for broker in &names.brokers {
        let release = of_node(scenario, era, &broker.name);
        if !release.has_zookeeper() {
            let what =
                format!("{broker} runs {release}, which does not support ZooKeeper", broker = broker.name);
            let help = format!(
                "the cluster uses ZooKeeper in release {era}; to use KRaft (3.3.1 and later), set \
                     `controller` to `kraft`"
            );
            return Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)));
        }
    }
    Ok(())
}

/// Checks that each client has Produce and Fetch versions in common with each broker.
fn clients(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for client in &names.clients {
        let own = of_node(scenario, era, &client.name);
        let peers = names.brokers.iter().map(|broker| (broker, of_node(scenario, era, &broker.name)));
        let is_incompatible = |(_, peer): &(_, Era)| {
            [ApiKey::Produce, ApiKey::Fetch].iter().any(|api| api.version(&own, peer).is_none())
        };
        if let Some((broker, peer)) = peers.into_iter().find(is_incompatible) {
            let (client, broker) = (&client.name, &broker.name);
            let (client_release, broker_release) = (&own, &peer);
            let what = format!(
                "{client} runs {client_release}, which is not compatible with {broker}, which runs {broker_release}"
            );
            let help =
                "Kafka 4.0 and later share no version of the Produce and Fetch APIs with 0.10.2 (KIP-896)";
            return Err((Path::default().key("cluster").key("eras"), Problem::new(what).help(help)));
        }
    }
    Ok(())
}

pub(super) fn steps(all: &[Step], era: &Era, has_quorum: bool, path: &Path) -> Result<(), Found> {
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
