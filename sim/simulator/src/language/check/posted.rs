//! Validates a list of steps that is sent to a running cluster of `trial serve`.

use super::names::Names;
use super::{destinations, node_lists, settings, size, steps, worlds};
use crate::base::control_plane::ControlPlane;
use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::parsed::Parsed;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Table;
use crate::language::syntax::encoding::decode;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::{Path, Source};
use kafka::collections::Collect;
use kafka::era::Era;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// A JSON prefix. With a list of steps and `}` appended, it forms a scenario file that the parser accepts.
pub const BEFORE: &str =
    r#"{"format": 4, "title": "steps", "cluster": {"brokers": 1}, "verdicts": {}, "steps": "#;

/// A list of steps for a running cluster.
#[derive(Clone, PartialEq, Debug)]
pub enum Steps {
    /// JSON text from a user or a recording, which may be invalid.
    Written(String),
    /// Steps that Trial has generated.
    Built(Vec<Step>),
}

impl Steps {
    /// Returns the list as a recording stores it.
    pub fn text(&self) -> Cow<'_, str> {
        match self {
            Steps::Written(json) => json.into(),
            Steps::Built(steps) => serde_json::to_string(steps).expect("steps serialize to JSON").into(),
        }
    }
}

/// Parses a list of steps as the steps of a scenario file that begins with [`BEFORE`].
pub type ParseList = fn(&str) -> Result<Parsed, Problem>;

/// A validated list of steps.
pub(crate) struct Posted {
    pub steps: Vec<Step>,
    /// The settings that Kafka ignores once the steps have changed the release of a node.
    pub unused: BTreeSet<String>,
}

/// Validates a list of steps for the running cluster of `scenario`. `names` has the names that earlier steps
/// have defined. The topics are those in the cluster's `metadata` now. A step that follows a wait may name others,
/// which [`missing_topic`] checks when the step is due.
pub(crate) fn read(
    steps: &Steps,
    parse_list: ParseList,
    scenario: &Scenario,
    era: &Era,
    names: &mut Names,
    metadata: &dyn ControlPlane,
) -> Result<Posted, Problem> {
    let mut validate = |steps: &[Step]| -> Result<Posted, Found> {
        let mut scenario = Scenario { steps: steps.to_vec(), ..scenario.clone() };
        scenario.cluster.topics = topics(metadata);
        let all = scenario.cluster.topics.0.iter();
        names.topics = all.map(|(topic, spec)| (topic.clone(), spec.partition_count())).collect_btree_map();
        names.deleted = BTreeSet::new();
        names.undeclared_topics.clear();
        let unused = check(&mut scenario, era, names.clone())?;
        Ok(Posted { steps: scenario.steps, unused })
    };
    match steps {
        Steps::Built(steps) => validate(steps).map_err(|(_, problem)| problem),
        Steps::Written(json) => {
            let json: &str = &decode(json.as_bytes()).text;
            let Parsed { scenario, source, positions, .. } = parse_list(json)?;
            validate(&scenario.steps)
                .map_err(|(path, problem)| in_list(problem.at(&source, positions.find(&path)), json))
        }
    }
}

/// Moves the position of a problem from the file that a [`ParseList`] reads to the list `json` itself.
pub fn in_list(problem: Problem, json: &str) -> Problem {
    let bytes = problem.place.as_ref().map_or(0..0, |place| place.bytes.clone());
    let [start, end] = [bytes.start, bytes.end].map(|at| at.saturating_sub(BEFORE.len()).min(json.len()));
    Problem { more: Box::default(), ..problem }.at(&Source::of("steps", json), start..end)
}

fn check(scenario: &mut Scenario, era: &Era, mut names: Names) -> Result<BTreeSet<String>, Found> {
    let (path, clients) = (Path::default().key("steps"), names.clients.len());
    names.steps(&scenario.steps, &path)?;
    if let Some(new) = names.clients.get(clients) {
        let problem =
            Problem::new(format!("these steps need the built-in client {}, which is not running", new.name))
                .help(
                    "declare it under `cluster.clients` in the scenario file that `trial serve` starts with",
                );
        return Err((path, problem));
    }
    node_lists::spell_out(&mut scenario.steps, &names);
    destinations::resolve(&mut scenario.steps, &names);
    steps::check(scenario, &names)?;
    size::totals(scenario, &names)?;
    worlds::check(scenario, &names, era)?;
    let (mut all, mut known) = (settings::Findings::default(), settings::Findings::default());
    settings::check(scenario, &names, era, &mut all)?;
    settings::check(&Scenario { steps: Vec::new(), ..scenario.clone() }, &names, era, &mut known)?;
    if let Some(refused) =
        all.unmodelled.into_iter().find(|(path, _)| known.unmodelled.iter().all(|it| it.0 != *path))
    {
        return Err(refused);
    }
    Ok(&all.unused - &known.unused)
}

/// Returns the error of a step that names a topic which neither a step has declared nor the cluster's `metadata` has.
pub(crate) fn missing_topic(step: &Step, names: &Names, metadata: &dyn ControlPlane) -> Option<Problem> {
    let check = |names: &Names| steps::steps(names, std::slice::from_ref(step), &Path::default(), false);
    check(names).err()?;
    let mut names = names.clone();
    names.topics.extend(topics(metadata).0.into_iter().map(|(topic, spec)| (topic, spec.partition_count())));
    let (_, problem) = check(&names).err()?;
    // Other errors were looked for when the list arrived, and later lists may have changed `names` since.
    check(&Names { topics: BTreeMap::new(), allows_later_topics: true, ..names }).is_ok().then_some(problem)
}

/// Returns the topics that exist in the cluster.
fn topics(metadata: &dyn ControlPlane) -> Table<TopicSpec> {
    let mut topics: BTreeMap<String, TopicSpec> = BTreeMap::new();
    for partition in metadata.partitions() {
        let spec = topics.entry(partition.topic.to_string()).or_default();
        spec.partitions = spec.partitions.max(Some(partition.partition + 1));
        spec.replication_factor = Some(metadata.assignment(partition).len() as i16);
    }
    Table(topics.into_iter().collect())
}
