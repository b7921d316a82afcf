//! Parses and strictly validates a JSON file with the recording of a real Kafka cluster.
//!
//! The file's `mode` key gives the kind of cluster: ZooKeeper, KRaft with dedicated controllers, or KRaft with combined
//! nodes.

use super::operation::{Done, Operation};
use super::read_operations::Reader;
use super::reader::{At, setting};
use super::seen::Seen;
use super::transaction_facts::Baselines;
use super::{then, then_transactions};
use crate::input::parse::not_json;
use kafka::collections::SortedMap;
use kafka::config::BrokerConfig;
use kafka::era::{Era, Release};
use kafka::ids::BrokerId;
use kafka::metadata::version::MetadataVersion;
use kafka::time::Micros;
use serde_json::Value;
use simulator::language::check::eras;
use simulator::language::syntax::problem::{Found, Problem};
use simulator::language::syntax::source::{Path, Positions, Source};
use std::cell::RefCell;
use std::path::Path as FilePath;
use std::sync::Arc;

/// The maximum size of a recording file, in bytes.
pub const LARGEST: u64 = 50_000_000;
/// The Kafka client release to assume if the recording of a real cluster does not say which clients were used. This
/// default does not depend on the broker release.
const CLIENTS: Release = Release::new(2, 8, 2);

/// A recording of the operations on a real Kafka cluster and of the state observed after each step.
#[derive(Clone, Debug)]
pub struct Recording {
    /// The text of the JSON file that contains the recording of a real cluster.
    pub source: Arc<Source>,
    /// The position of each JSON value in the text of the recording file.
    pub positions: Arc<Positions>,
    /// The Kafka release that the brokers of the recorded real cluster ran.
    pub era: Era,
    /// The Kafka release of the clients that were used on the recorded real cluster.
    pub client_era: Era,
    /// The ids of the brokers in the recorded real cluster.
    pub brokers: Vec<i32>,
    /// The ids of the KRaft controllers. Empty with ZooKeeper.
    pub controllers: Vec<i32>,
    /// The finalized feature levels of a KRaft cluster.
    pub features: SortedMap<String, i16>,
    /// The active controller and the fenced brokers of a real KRaft cluster before the first step, if the recording
    /// gives them.
    pub start: Option<Start>,
    /// The brokers that were the real cluster's transaction coordinator and group coordinator before the first step.
    /// `None` if the steps do not involve transactions.
    pub coordinators: Option<Coordinators>,
    /// The interval between a broker's heartbeats to ZooKeeper.
    pub heartbeat: Micros,
    /// The non-default settings that all brokers of the recorded real cluster had.
    pub settings: Vec<(String, String)>,
    /// The steps of the recording. Each step has the operations that were performed on the real cluster, and the
    /// cluster's state afterwards.
    pub steps: Vec<Step>,
    /// The contents of the real cluster's disks at the end of the recording, after all brokers had been stopped.
    pub last: Option<Seen>,
}

/// The state of a KRaft cluster before the first step.
#[derive(Clone, Debug)]
pub struct Start {
    /// The id of the real cluster's active KRaft controller when the recording started.
    pub active: i32,
    /// The real cluster's fenced brokers before the first step.
    pub fenced: Vec<i32>,
}

/// The leaders of `__transaction_state` and `__consumer_offsets`, which have one partition each.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Coordinators {
    /// The id of the broker that leads the only partition of `__transaction_state`, and so is the transaction
    /// coordinator.
    pub transactions: i32,
    /// The id of the broker that leads the only partition of `__consumer_offsets`, and so is the group coordinator.
    pub groups: i32,
}

/// One step in the recording of a real cluster: some operations, and the state observed afterwards.
#[derive(Clone, Debug)]
pub struct Step {
    /// The description of the step, copied from the recording of the real cluster.
    pub words: String,
    /// The operations that were performed on the real cluster in this step.
    pub operations: Vec<Done>,
    /// The state of the real cluster once it stopped changing. `None` if the state was not recorded for this step.
    pub then: Option<Seen>,
    /// The JSON path at which the step appears in the real cluster's recording file.
    pub path: Path,
}

impl Recording {
    /// Reads a recording of a real cluster from a file.
    ///
    /// # Errors
    /// If the file cannot be read or is not a valid recording. The error reports the first problem.
    pub fn read(path: &FilePath) -> Result<Recording, Problem> {
        Recording::parse(Source::read_as(path, "recording", LARGEST)?)
    }

    /// Parses the text of a recording of a real cluster.
    ///
    /// # Errors
    /// If the text is not a valid recording. The error reports the first problem.
    pub fn parse(source: Arc<Source>) -> Result<Recording, Problem> {
        if source.text.trim().is_empty() {
            let file_name = &source.name;
            return Err(Problem::new(format!(
                "{file_name} is empty; expected a recording of a real cluster"
            )));
        }
        let value: Value = serde_json::from_str(&source.text).map_err(|error| not_json(&source, &error))?;
        let positions = Arc::new(Positions::of(&source.text));
        let read = recording(&At::whole(&value), &source, &positions);
        read.map_err(|(path, problem)| problem.at(&source, positions.find(&path)))
    }

    /// Returns the operations of all steps.
    pub(super) fn operations(&self) -> impl Iterator<Item = &Done> {
        self.steps.iter().flat_map(|step| &step.operations)
    }

    /// Returns the location of a JSON value as `file:line`.
    pub fn place(&self, path: &Path) -> String {
        let (line, _) = self.source.line_and_column(self.positions.find(path).start);
        format!("{}:{line}", self.source.name)
    }
}

fn recording(at: &At<'_>, source: &Arc<Source>, positions: &Arc<Positions>) -> Result<Recording, Found> {
    at.only(&[
        "story",
        "kafka",
        "mode",
        "client",
        "brokers",
        "controllers",
        "settings",
        "features",
        "start",
        "steps",
        "final",
        "ends_before",
        "note",
        "notes",
    ])?;
    let kafka = at.need("kafka")?;
    let era = eras::read(kafka.text()?).map_err(|problem| (kafka.path.clone(), problem))?;
    let ids = at.need("brokers")?;
    let brokers = ids.ids()?;
    if brokers.is_empty() || has_duplicates(&brokers) {
        return Err(ids.bad("expected a non-empty list of broker ids without duplicates"));
    }
    let controllers = controllers(at, &era)?;
    let settings = at.get("settings").map_or(Ok(Vec::new()), |settings| settings.settings())?;
    let mut heartbeat = Micros::ZERO;
    for broker in &brokers {
        let config = BrokerConfig::new(&era, BrokerId(*broker), &settings)
            .map_err(|error| setting(&error, &at.path.key("settings")))?;
        heartbeat = Micros(config.zookeeper_session_timeout.0 / 3);
    }
    let client_era = match at.get("client") {
        None => Era::of(CLIENTS),
        Some(client) => {
            let release = client.text()?.trim_start_matches("kafka-clients ");
            eras::read(release).map_err(|problem| (client.path.clone(), problem))?
        }
    };
    let reader = Reader {
        era: &era,
        client_era: &client_era,
        brokers: &brokers,
        controllers: &controllers,
        group: RefCell::default(),
        producers: RefCell::default(),
        late: RefCell::default(),
    };
    let start = at.get("start");
    let coordinators = start.as_ref().map_or(Ok(None), |start| self::coordinators(start, &brokers))?;
    let mut baselines = Baselines::default();
    let steps = at.need("steps")?;
    let mut topic = None;
    let mut read = Vec::new();
    for one in steps.list()? {
        one.only(&["words", "do", "then", "note"])?;
        let words = one.get("words").map_or(Ok(""), |words| words.text())?.to_owned();
        let mut operations = Vec::new();
        let late = reader.late.take();
        for operation in one.need("do")?.list()? {
            let done = reader.operation(&operation)?;
            if let Operation::CreateTopic { topic: created, .. } = &done.operation {
                topic.get_or_insert(*created);
            }
            operations.push(done);
        }
        operations.extend(late);
        let then = one.get("then").map(|then| match coordinators {
            Some(_) => then_transactions::then(&then, &mut baselines),
            None => then::then(&then, topic),
        });
        let then = then.transpose()?;
        read.push(Step { words, operations, then, path: one.path.clone() });
    }
    if read.is_empty() {
        return Err(steps.bad("a recording must have at least one step"));
    }
    let last = at.get("final").map(|last| then::last(&last)).transpose()?;
    Ok(Recording {
        source: source.clone(),
        positions: positions.clone(),
        features: at.get("features").map_or(Ok(SortedMap::new()), |features| self::features(&features))?,
        start: start.map_or(Ok(None), |start| self::start(&start))?,
        coordinators,
        client_era: client_era.clone(),
        era: era.clone(),
        brokers: brokers.clone(),
        controllers: controllers.clone(),
        heartbeat,
        settings,
        steps: read,
        last,
    })
}

fn has_duplicates(ids: &[i32]) -> bool {
    (1..ids.len()).any(|index| ids[..index].contains(&ids[index]))
}

/// Reads the ids of the KRaft controllers from the `controllers` or `mode` key of a recording file. Returns an empty
/// list for a ZooKeeper cluster.
fn controllers(at: &At<'_>, era: &Era) -> Result<Vec<i32>, Found> {
    let mode = at.need("mode")?;
    let text = mode.text()?.to_ascii_lowercase();
    if text == "zookeeper" {
        if !era.has_zookeeper() {
            return Err(mode.bad(format!("Kafka {era} does not support ZooKeeper")));
        }
        return Ok(Vec::new());
    }
    if !text.starts_with("kraft") {
        return Err(mode.bad("expected `ZooKeeper` or `KRaft`"));
    }
    if MetadataVersion::latest_production(era.release).is_none() {
        return Err(mode.bad(format!("in Trial, Kafka {era} requires ZooKeeper")));
    }
    // A recording file may list the controller ids inside the value of its `mode` key, as in `KRaft, controllers
    // [100]`.
    let (ids, controllers) = match (at.get("controllers"), text.split_once('[')) {
        (None, Some((_, list))) => {
            let ids = list.trim_end_matches(']').split(',').map(|id| id.trim().parse().ok());
            let invalid = || {
                mode.bad("expected `mode` to list the ids of controllers, as in `KRaft, controllers [100]`")
            };
            (mode.clone(), ids.collect::<Option<Vec<i32>>>().ok_or_else(invalid)?)
        }
        _ => {
            let ids = at.need("controllers")?;
            (ids.clone(), ids.ids()?)
        }
    };
    if controllers.is_empty() || has_duplicates(&controllers) {
        return Err(ids.bad("expected a non-empty list of controller ids without duplicates"));
    }
    Ok(controllers)
}

/// Parses feature levels as `describeFeatures` prints them: `{NAME=FinalizedVersionRange[min_version_level:1,
/// max_version_level:1], …}`.
fn features(at: &At<'_>) -> Result<SortedMap<String, i16>, Found> {
    let text = at.text()?.trim_start_matches('{').trim_end_matches('}');
    let one = |text: &str| {
        let (name, range) = text.split_once('=')?;
        let (_, level) = range.trim_end_matches(']').rsplit_once(':')?;
        Some((name.trim_start_matches([',', ' ']).to_owned(), level.trim().parse().ok()?))
    };
    let ranges = text.split_inclusive(']').map(one).collect::<Option<_>>();
    ranges.ok_or_else(|| at.bad("expected finalized feature levels as `describeFeatures` prints them"))
}

/// Reads the initial state of a real KRaft cluster from the `start` key of a recording file. Returns `None` if `start`
/// does not name an active controller.
fn start(at: &At<'_>) -> Result<Option<Start>, Found> {
    at.only(&[
        "activeController",
        "quorumEpoch",
        "registrations",
        "transactionCoordinator",
        "groupCoordinator",
        "note",
    ])?;
    let Some(active) = at.get("activeController") else { return Ok(None) };
    let mut fenced = Vec::new();
    for (id, registration) in at.get("registrations").map_or(Ok(Vec::new()), |all| all.entries())? {
        let id = id.parse().map_err(|_| registration.bad(format!("`{id}` is not a broker id")))?;
        let is = |key: &str| registration.get(key).map_or(Ok(false), |yes| yes.yes_or_no());
        if is("fenced")? {
            fenced.push(id);
        } else if is("inControlledShutdown")? {
            return Err(registration.bad(format!(
                "Trial cannot simulate a cluster that starts with broker {id} in controlled shutdown. \
                 Record the real cluster again, starting when no broker is shutting down"
            )));
        }
    }
    Ok(Some(Start { active: active.id()?, fenced }))
}

/// Reads the initial transaction coordinator and group coordinator from the recording of a real cluster. Returns `None`
/// if the recording does not involve transactions.
fn coordinators(at: &At<'_>, brokers: &[i32]) -> Result<Option<Coordinators>, Found> {
    if at.get("transactionCoordinator").is_none() && at.get("groupCoordinator").is_none() {
        return Ok(None);
    }
    let one = |key: &str| {
        let id = at.need(key)?;
        match id.id()? {
            known if brokers.contains(&known) => Ok(known),
            other => Err(id.bad(format!("there is no broker {other} in this recording"))),
        }
    };
    let (transactions, groups) = (one("transactionCoordinator")?, one("groupCoordinator")?);
    Ok(Some(Coordinators { transactions, groups }))
}
