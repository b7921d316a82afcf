//! The cluster that `trial new` writes, from its options and from the user's own files.

use super::incident::Incident;
use super::{import, topics};
use crate::cli::cluster_size::{self, ClusterSize};
use crate::cli::options::whole;
use crate::cli::properties::{self, Property};
use crate::scenarios::eras;
use crate::scenarios::limits::{FILE_BYTES, PARTITIONS};
use crate::scenarios::problem::Problem;
use crate::scenarios::source::Source;
use crate::scenarios::words::Span;
use clap::{Args, ValueEnum};
use kafka::config::ConfigKind;
use kafka::era::Era;
use kafka::metadata::version::MetadataVersion;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const CLUSTER: &str = "Your cluster";
const FILES: &str = "Your files";
/// The releases of a new file without `--era`.
const ERAS: [&str; 2] = ["4.4", "3.9"];
const MOST_BROKERS: u64 = 50;

/// The options of `trial new` that describe the cluster.
#[derive(Args, Default, PartialEq, Debug)]
pub(super) struct Options {
    /// The number of brokers [default: 3, or as many as your files name].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(3..=50), help_heading = CLUSTER)]
    pub brokers: Option<u32>,
    /// The Kafka release: `3.7.1`, or `3.7` for the last 3.7.x.
    #[arg(long, visible_alias = "release", help_heading = CLUSTER)]
    era: Option<String>,
    /// Where the metadata is stored [default with --era: kraft, if the release has it].
    #[arg(long, value_enum, help_heading = CLUSTER)]
    control_plane: Option<ControlPlane>,
    /// The number of racks, named a, b, c and so on. The brokers are spread over them in turn.
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 2..=26), help_heading = CLUSTER)]
    racks: Option<u64>,
    /// The number of partitions of the topic `orders` [default: one for each broker]. Unless --server-properties
    /// decides, it has three replicas and min.insync.replicas=2.
    #[arg(long, value_name = "N", conflicts_with = "topics", help_heading = CLUSTER)]
    #[arg(value_parser = |text: &str| whole(text, 1..=PARTITIONS as u64))]
    partitions: Option<u64>,
    /// The records per second that the producer sends [default: 50].
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 1..=2000), help_heading = CLUSTER)]
    rate: Option<u64>,
    /// The size of a record in bytes [default: 100].
    #[arg(long, value_name = "BYTES", value_parser = |text: &str| whole(text, 1..=100_000), help_heading = CLUSTER)]
    record_size: Option<u64>,
    /// The number of consumers in one group [default: 2].
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 0..=200), help_heading = CLUSTER)]
    consumers: Option<u64>,
    /// The time that a consumer needs for one record, such as `5ms` [default: none].
    #[arg(long, value_name = "TIME", value_parser = Span::parse, help_heading = CLUSTER)]
    processing: Option<Span>,
    /// A broker's server.properties. Give one for all brokers, or repeat the option for each broker.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    server_properties: Vec<PathBuf>,
    /// The properties of your producers.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    producer_properties: Option<PathBuf>,
    /// The properties of your consumers.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    consumer_properties: Option<PathBuf>,
    /// The saved output of `kafka-topics.sh --describe`.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    topics: Option<PathBuf>,
}

/// Where a cluster stores its metadata.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub(super) enum ControlPlane {
    /// KRaft, with separate controllers.
    Kraft,
    /// KRaft, with each broker as a controller.
    Combined,
    /// ZooKeeper, up to Kafka 3.9.
    Zookeeper,
}

/// The cluster and the traffic of a new scenario.
pub(super) struct Description {
    /// Whether the user has described more than the number of brokers.
    pub is_given: bool,
    pub eras: Vec<Era>,
    pub control_plane: Option<ControlPlane>,
    /// The rack of each broker, if it has one. The index is the broker id.
    pub racks: Vec<Option<String>>,
    pub consumers: u64,
    /// The records per second, and the size of a record.
    pub traffic: (u64, u64),
    /// The topics that get the traffic.
    pub busy_topics: Vec<String>,
    /// The `cluster` section of the file.
    pub cluster: Value,
    pub notes: Vec<String>,
}

/// One `server.properties` file.
struct Server {
    file: String,
    properties: Vec<Property>,
}

impl Server {
    fn get(&self, name: &str) -> Option<&str> {
        self.properties.iter().find(|it| it.name == name && !it.value.is_empty()).map(|it| it.value.as_str())
    }

    fn id(&self) -> Option<i32> {
        self.get("node.id").or(self.get("broker.id"))?.parse().ok().filter(|id| *id >= 0)
    }

    fn is_broker(&self) -> bool {
        self.get("process.roles").is_none_or(|roles| roles.contains("broker"))
    }

    fn control_plane(&self) -> Option<ControlPlane> {
        match self.get("process.roles") {
            Some(roles) if roles.contains("broker") && roles.contains("controller") => {
                Some(ControlPlane::Combined)
            }
            Some(_) => Some(ControlPlane::Kraft),
            None => self.get("zookeeper.connect").map(|_| ControlPlane::Zookeeper),
        }
    }
}

fn read(path: &Path) -> Result<Server, Problem> {
    Ok(Server { file: path.display().to_string(), properties: properties::read(path)? })
}

impl Description {
    pub fn of(options: &Options, incident: Incident) -> Result<Description, Problem> {
        let servers: Vec<Server> =
            options.server_properties.iter().map(|path| read(path)).collect::<Result<_, _>>()?;
        if let Some(empty) = servers.iter().find(|server| server.properties.is_empty()) {
            return Err(Problem::new(format!("{} has no settings", empty.file))
                .help("expected a broker's server.properties"));
        }
        let described =
            |path: &Path| topics::parse(&*Source::read_as(path, "topic description", 10 * FILE_BYTES)?);
        let topics = options.topics.as_deref().map(described).transpose()?;
        let is_given = *options != Options { brokers: options.brokers, ..Options::default() };
        let (eras, control_plane) = releases(options, servers.iter().find_map(Server::control_plane))?;
        let mut description = Description {
            is_given,
            eras,
            control_plane,
            racks: Vec::new(),
            // A power failure loses records. If consumers had read them, the run would report further violations.
            consumers: options.consumers.unwrap_or(if incident == Incident::PowerFailure { 0 } else { 2 }),
            traffic: (options.rate.unwrap_or(50), options.record_size.unwrap_or(100)),
            busy_topics: Vec::new(),
            cluster: json!({}),
            notes: Vec::new(),
        };
        let in_topics =
            topics.iter().flat_map(BTreeMap::values).flat_map(|topic| topic.replicas.values().flatten());
        let of_servers = servers.iter().filter(|it| it.is_broker()).filter_map(Server::id);
        let ids: Vec<i32> =
            in_topics.copied().chain(of_servers).collect::<BTreeSet<_>>().into_iter().collect();
        let racks = options.racks.or((incident == Incident::RackFailure && servers.len() < 2).then_some(3));
        description.add_brokers(options.brokers, racks, &ids, &servers)?;
        match topics.zip(options.topics.as_ref()) {
            Some((topics, file)) => description.add_topics(&file.display().to_string(), topics, &ids)?,
            None => description.add_default_topic(options.partitions, !servers.is_empty()),
        }
        description.add_clients(options, incident)?;
        Ok(description)
    }

    fn copy(&mut self, from: &Server, kind: ConfigKind) -> Result<Map<String, Value>, Problem> {
        import::simulated((&from.file, &from.properties), kind, &self.eras, &mut self.notes)
    }

    /// Adds the brokers and the controllers. `ids` are the broker ids in the user's files, in order.
    fn add_brokers(
        &mut self,
        count: Option<u32>,
        racks: Option<u64>,
        ids: &[i32],
        servers: &[Server],
    ) -> Result<(), Problem> {
        let count = count.map_or(ids.len().max(3), |count| count as usize);
        if count < ids.len() || count as u64 > MOST_BROKERS {
            return Err(Problem::new(format!(
                "your files name {} brokers, but the cluster can have {}",
                ids.len(),
                count.min(MOST_BROKERS as usize)
            ))
            .help(format!(
                "`--brokers` must be at least that number, and `trial new` takes up to {MOST_BROKERS}"
            )));
        }
        if racks.is_some_and(|racks| racks > count as u64) {
            return Err(Problem::new(format!(
                "{count} brokers are too few for {} racks",
                racks.unwrap_or(0)
            )));
        }
        if ids.len() > 1 && ids.iter().zip(0..).any(|(id, index)| *id != index) {
            let own: Vec<String> = ids.iter().map(i32::to_string).collect();
            self.notes.push(format!(
                "your brokers {} become broker-0 to broker-{}",
                own.join(", "),
                ids.len() - 1
            ));
        }
        let brokers: Vec<&Server> = servers.iter().filter(|server| server.is_broker()).collect();
        let mut own: Vec<_> =
            brokers.iter().map(|it| self.copy(it, ConfigKind::Broker)).collect::<Result<_, _>>()?;
        let mut shared = own.first().cloned().unwrap_or_default();
        shared.retain(|name, value| own.iter().all(|other| other.get(name) == Some(value)));
        own.iter_mut().for_each(|settings| settings.retain(|name, _| !shared.contains_key(name)));
        // A controller's file adds the settings that only controllers read.
        for controller in servers.iter().filter(|server| !server.is_broker()) {
            for (name, value) in self.copy(controller, ConfigKind::Broker)? {
                shared.entry(name).or_insert(value);
            }
        }
        if let Some(server) = brokers.iter().find(|server| brokers.len() > 1 && server.id().is_none()) {
            return Err(Problem::new(format!("{} has no `node.id` and no `broker.id`", server.file))
                .help("each of several --server-properties files must say which broker it belongs to"));
        }
        let mut entries = Map::new();
        for index in 0..count {
            let place = brokers.iter().position(|it| it.id().is_some() && it.id() == ids.get(index).copied());
            let mut settings = place.map(|place| own[place].clone()).unwrap_or_default();
            let of_file =
                place.filter(|_| brokers.len() > 1).and_then(|place| brokers[place].get("broker.rack"));
            let generated = racks.map(|racks| char::from(b'a' + (index as u64 % racks) as u8).to_string());
            let rack = generated.or(of_file.map(str::to_owned));
            settings.extend(rack.iter().map(|rack| ("broker.rack".to_owned(), json!(rack))));
            self.racks.push(rack);
            entries.insert(format!("broker-{index}"), settings.into());
        }
        if self.racks.contains(&None) && brokers.iter().any(|server| server.get("broker.rack").is_some()) {
            self.notes.push(
                "the racks of some brokers are unknown: give each broker's file, or use --racks".to_owned(),
            );
        }
        self.cluster = json!({ "brokers": entries, "settings": shared });
        let voters = servers.iter().find_map(|server| server.get("controller.quorum.voters"));
        match self.control_plane {
            Some(ControlPlane::Kraft) => {
                self.cluster["controllers"] = json!(voters.map_or(3, |it| it.split(',').count()))
            }
            Some(ControlPlane::Combined) => {
                if voters.is_some_and(|it| it.split(',').count() != count) {
                    self.notes.push(format!(
                        "all {count} brokers are controllers, unlike in controller.quorum.voters"
                    ));
                }
                self.cluster["controllers"] = json!("combined");
            }
            Some(ControlPlane::Zookeeper) | None => return Ok(()),
        }
        self.cluster["controller"] = json!("kraft");
        Ok(())
    }

    /// Adds the topic `orders`. If the user has given broker settings, those decide its durability.
    fn add_default_topic(&mut self, partitions: Option<u64>, has_settings: bool) {
        let mut topic = json!({ "partitions": partitions.unwrap_or(self.racks.len() as u64) });
        if self.cluster["settings"].get("default.replication.factor").is_none() {
            topic["replication-factor"] = json!(3);
            let note = "the topic orders is given 3 replicas; use --topics to describe your own topics";
            self.notes.extend(has_settings.then(|| note.to_owned()));
        }
        if !has_settings {
            topic["min.insync.replicas"] = json!(2);
        }
        self.cluster["topics"] = json!({ "orders": topic });
        self.busy_topics.push("orders".to_owned());
    }

    fn add_topics(
        &mut self,
        file: &str,
        topics: BTreeMap<String, topics::Topic>,
        ids: &[i32],
    ) -> Result<(), Problem> {
        let mut notes = Vec::new();
        for (name, topic) in topics {
            if name.starts_with("__") {
                let factor = topic.replicas.values().next().map_or(1, Vec::len);
                let own = [
                    ("offsets.topic.num.partitions", topic.replicas.len()),
                    ("offsets.topic.replication.factor", factor),
                ];
                for (setting, value) in own.into_iter().filter(|_| name == "__consumer_offsets") {
                    self.cluster["settings"][setting] = json!(value);
                }
                continue;
            }
            let property = |(name, value)| Property { name, value, place: file.to_owned() };
            let settings: Vec<Property> = topic.settings.into_iter().map(property).collect();
            let mut spec = import::simulated((file, &settings), ConfigKind::Topic, &self.eras, &mut notes)?;
            self.busy_topics.push(name.clone());
            let indexes =
                |replicas: &Vec<i32>| replicas.iter().filter_map(|id| ids.binary_search(id).ok()).collect();
            let assignment: Vec<Vec<usize>> = topic.replicas.values().map(indexes).collect();
            spec.insert("assignment".to_owned(), json!(assignment));
            self.cluster["topics"][&name] = spec.into();
        }
        self.notes.extend(BTreeSet::from_iter(notes));
        if self.busy_topics.is_empty() {
            return Err(Problem::new(format!("{file} has only internal topics"))
                .help("describe at least one of your own"));
        }
        Ok(())
    }

    fn add_clients(&mut self, options: &Options, incident: Incident) -> Result<(), Problem> {
        self.cluster["clients"]["producer-1"] = match &options.producer_properties {
            Some(path) => self.copy(&read(path)?, ConfigKind::Producer)?.into(),
            None => json!({ "acks": "all" }),
        };
        if self.consumers == 0 {
            let is_needed = matches!(incident, Incident::SlowConsumer | Incident::ConsumerKilled);
            return match is_needed || options.consumer_properties.is_some() || options.processing.is_some() {
                true => {
                    Err(Problem::new("the cluster has no consumers").help("set --consumers to 1 or more"))
                }
                false => Ok(()),
            };
        }
        let mut all = match &options.consumer_properties {
            Some(path) => self.copy(&read(path)?, ConfigKind::Consumer)?.into(),
            None => json!({ "auto.offset.reset": "earliest", "enable.auto.commit": false }),
        };
        if all
            .get("enable.auto.commit")
            .is_some_and(|value| value.to_string().to_lowercase().contains("false"))
        {
            all["commits"] = json!("after-work");
        }
        if options.consumer_properties.is_none() && (!self.is_given || incident == Incident::SlowConsumer) {
            all["max.poll.interval.ms"] = json!(60_000);
        }
        if !self.is_given {
            self.cluster["settings"]["offsets.topic.num.partitions"] = json!(1);
        }
        let settings = all.as_object_mut().expect("the settings are an object");
        settings.entry("group.id").or_insert(json!("billing"));
        settings.insert("subscribe".to_owned(), json!(self.busy_topics));
        settings.extend(options.processing.map(|span| ("processing".to_owned(), json!(span))));
        let is_static = settings.remove("group.instance.id").is_some();
        for name in (1..=self.consumers).map(|number| format!("consumer-{number}")) {
            self.cluster["clients"][&name] =
                if is_static { json!({ "group.instance.id": name }) } else { json!({}) };
        }
        self.cluster["consumers"] = all;
        Ok(())
    }

    /// Describes the cluster in one sentence.
    pub fn in_words(&self) -> String {
        let release = |era: &Era| {
            let has_zookeeper =
                era.has_zookeeper() && self.control_plane.is_none_or(|it| it == ControlPlane::Zookeeper);
            cluster_size::release(era, !has_zookeeper)
        };
        let topics = self.cluster["topics"].as_object().into_iter().flat_map(Map::values);
        let count = |topic: &Value| {
            topic["partitions"].as_u64().or(topic["assignment"].as_array().map(|it| it.len() as u64))
        };
        let size = ClusterSize {
            brokers: self.racks.len(),
            racks: self.racks.iter().flatten().collect(),
            partitions: topics.filter_map(count).sum(),
            records_per_second: self.traffic.0,
            consumers: self.consumers,
        };
        format!("{}: {size}.", self.eras.iter().map(release).collect::<Vec<_>>().join(" and "))
    }
}

/// Returns the releases of the new file and its control plane. `of_files` is the control plane in the user's files.
fn releases(
    options: &Options,
    of_files: Option<ControlPlane>,
) -> Result<(Vec<Era>, Option<ControlPlane>), Problem> {
    let given = options.control_plane.or(of_files);
    let has_files = !options.server_properties.is_empty() || options.topics.is_some();
    let name = match (&options.era, given) {
        (Some(name), _) => name.as_str(),
        (None, Some(ControlPlane::Zookeeper)) => ERAS[1],
        (None, _) if has_files => ERAS[0],
        (None, _) => return Ok((ERAS.map(eras::read).into_iter().collect::<Result<_, _>>()?, given)),
    };
    let era = eras::read(name)?;
    let has_kraft = MetadataVersion::supported_by(era.release).is_some();
    let control_plane =
        given.unwrap_or(if has_kraft { ControlPlane::Kraft } else { ControlPlane::Zookeeper });
    match control_plane {
        ControlPlane::Zookeeper if !era.has_zookeeper() => {
            Err(Problem::new(format!("Kafka {era} does not support ZooKeeper"))
                .help("give an --era up to 3.9"))
        }
        ControlPlane::Kraft | ControlPlane::Combined if !has_kraft => {
            Err(Problem::new(format!("Trial does not simulate KRaft in Kafka {era}"))
                .help("give an --era from 3.3.1 on"))
        }
        _ => Ok((vec![era], Some(control_plane))),
    }
}
