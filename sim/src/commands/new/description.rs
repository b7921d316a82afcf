//! The cluster and the traffic that `trial new` writes, from its options and from the user's own files.

use super::brokers::{Brokers, USUAL};
use super::clients::{self, Client, INSTANCE_ID};
use super::cluster_size::{self, ClusterSize};
use super::import::Importer;
use super::network::{Addresses, BOOTSTRAP};
use super::options::{ControlPlane, Options, Template};
use super::servers::Servers;
use super::sources::found::Input;
use super::{controllers, release, topics};
use crate::formats::budget::Budget;
use crate::formats::properties::{Place, Property};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use serde_json::{Map, Value, json};
use simulator::language::syntax::problem::Problem;
use std::collections::BTreeMap;

/// The internal topics, each with the setting for its replicas.
const INTERNAL_TOPICS: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic.replication.factor"),
    (TRANSACTION_STATE_TOPIC, "transaction.state.log.replication.factor"),
    (SHARE_STATE_TOPIC, "share.coordinator.state.topic.replication.factor"),
];
/// Kafka's default for each of those settings.
const DEFAULT_FACTOR: usize = 3;

/// The cluster and the traffic of a new scenario.
pub struct Description {
    /// Whether the cluster differs from the default one in more than having further brokers.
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
    /// Whether the user's files say that the nodes are pods.
    pub runs_on_kubernetes: bool,
    /// The `cluster` section of the file.
    pub cluster: Value,
    pub notes: Vec<String>,
    /// The risks in the user's files that the scenario does not simulate.
    pub risks: Vec<String>,
    /// For each setting and each topic from the user's files, the first line that has it.
    origins: BTreeMap<String, Place>,
}

impl Description {
    pub fn of(options: &Options, incident: Template) -> Result<Description, Problem> {
        let mut importer = Importer::default();
        let description = Description::imported(options, incident, &mut importer);
        let description = importer.notes.unless_refused(description)?;
        Ok(Description { notes: importer.notes.into_sentences(), origins: importer.origins, ..description })
    }

    /// Leaves the notes, the refusals and the origins in `importer`.
    fn imported(
        options: &Options,
        incident: Template,
        importer: &mut Importer,
    ) -> Result<Description, Problem> {
        let notes = &mut importer.notes;
        let budget = Budget::default();
        let input = Input::read(&options.server_properties, options.topics.as_deref(), &budget, notes)?;
        let servers = Servers::of(&input.nodes, notes)?;
        let (eras, control_plane) = release::choose(options, &servers, notes)?;
        let uses_kraft = control_plane != Some(ControlPlane::Zookeeper);
        let is_release_assumed =
            options.era.is_none() && input.nodes.iter().all(|node| node.release.is_none());
        *importer = Importer {
            is_release_assumed,
            uses_kraft,
            is_control_plane_assumed: uses_kraft
                && options.control_plane.is_none()
                && matches!(servers.control_plane(), Ok(None))
                && (eras[0].has_zookeeper() || is_release_assumed),
            eras,
            notes: std::mem::take(notes),
            ..Importer::default()
        };
        let brokers = Brokers::of(options, (&input, &servers), incident == Template::RackFailure, importer)?;
        let entries = brokers.all.iter().enumerate().map(|(id, it)| (format!("broker-{id}"), json!(it.own)));
        let mut cluster = json!({ "brokers": Map::from_iter(entries), "settings": brokers.shared });
        controllers::add(&mut cluster, control_plane, (&input, &servers, &brokers), importer)?;
        let topics = topics::all(options, &input, &brokers, importer)?;
        let busy_topics = topics.keys().filter(|name| !topics::is_reserved(name)).cloned().collect();
        // A scenario without these settings gets lower ones that fit its brokers, but the user's cluster does not.
        if !options.server_properties.is_empty() && brokers.all.len() < DEFAULT_FACTOR {
            for (topic, factor) in INTERNAL_TOPICS {
                let is_given = topics.contains_key(topic)
                    || brokers.shared.contains_key(factor)
                    || brokers.all.iter().any(|broker| broker.own.contains_key(factor));
                let exists =
                    importer.eras.iter().all(|era| default_of(ConfigKind::Broker, era, factor).is_some());
                if exists && !is_given {
                    cluster["settings"][factor] = json!(DEFAULT_FACTOR);
                }
            }
        }
        cluster["topics"] = topics.into();
        let mut description = Description {
            is_given: brokers.all.len() < USUAL
                || *options != Options { brokers: options.brokers, ..Options::default() },
            eras: importer.eras.clone(),
            control_plane,
            racks: brokers.racks(),
            // A power failure loses records. If consumers had read them, the run would report further violations.
            consumers: options.consumers.unwrap_or(if incident == Template::PowerFailure { 0 } else { 2 }),
            traffic: (options.rate.unwrap_or(50), options.record_size.unwrap_or(100)),
            busy_topics,
            runs_on_kubernetes: input.kubernetes.is_some(),
            cluster,
            notes: Vec::new(),
            risks: importer.notes.risks(),
            origins: BTreeMap::new(),
        };
        let bootstrap = description.add_clients(options, incident, &budget, importer)?;
        let addresses = Addresses::of(&brokers, input.kubernetes.as_ref(), &mut importer.notes);
        let lists = Vec::from_iter(bootstrap.iter().map(|(_, setting)| setting));
        addresses.describe(&mut description.cluster, &lists, uses_kraft, &mut importer.notes);
        for (kind, setting) in &bootstrap {
            let client = match kind {
                ConfigKind::Producer => &mut description.cluster["clients"]["producer-1"],
                _ => &mut description.cluster["consumers"],
            };
            if let Some(servers) = addresses.bootstrap_servers(setting, incident, &mut importer.notes) {
                client[BOOTSTRAP] = json!(servers);
            }
        }
        Ok(description)
    }

    /// Returns the `bootstrap.servers` of each kind of client whose file has it.
    fn add_clients(
        &mut self,
        options: &Options,
        incident: Template,
        budget: &Budget,
        importer: &mut Importer,
    ) -> Result<Vec<(ConfigKind, Property)>, Problem> {
        let mut bootstrap = Vec::new();
        let has_files = !options.server_properties.is_empty() || options.topics.is_some();
        let producer = match &options.producer_properties {
            Some(path) => {
                let client = clients::read((path, ConfigKind::Producer), options, budget, importer)?;
                bootstrap.extend(client.bootstrap.clone().map(|setting| (ConfigKind::Producer, setting)));
                self.settings_of(client, ["producer-1".to_owned()])
            }
            None => {
                if has_files {
                    importer
                        .notes
                        .add("the producer is given acks=all; use --producer-properties for your own");
                }
                json!({ "acks": "all" })
            }
        };
        self.cluster["clients"]["producer-1"] = producer;
        if self.consumers == 0 {
            let is_needed = matches!(incident, Template::SlowConsumer | Template::ConsumerKilled);
            return match is_needed || options.consumer_properties.is_some() || options.processing.is_some() {
                true => {
                    Err(Problem::new("the cluster has no consumers").help("set --consumers to 1 or more"))
                }
                false => Ok(bootstrap),
            };
        }
        let names = Vec::from_iter((1..=self.consumers).map(|number| format!("consumer-{number}")));
        let mut all = match &options.consumer_properties {
            Some(path) => {
                let client = clients::read((path, ConfigKind::Consumer), options, budget, importer)?;
                bootstrap.extend(client.bootstrap.clone().map(|setting| (ConfigKind::Consumer, setting)));
                self.settings_of(client, names.clone())
            }
            None => {
                if has_files {
                    importer.notes.add(
                        "the consumers are given auto.offset.reset=earliest and commit after processing, which is safer \
                         than Kafka's defaults; use --consumer-properties for your own",
                    );
                }
                json!({ "auto.offset.reset": "earliest", "enable.auto.commit": false })
            }
        };
        if all
            .get("enable.auto.commit")
            .is_some_and(|value| value.to_string().to_lowercase().contains("false"))
        {
            all["commits"] = json!("after-work");
        }
        if options.consumer_properties.is_none() && (!self.is_given || incident == Template::SlowConsumer) {
            all["max.poll.interval.ms"] = json!(60_000);
        }
        if !self.is_given {
            self.cluster["settings"]["offsets.topic.num.partitions"] = json!(1);
        }
        let settings = all.as_object_mut().expect("the settings are an object");
        settings.entry("group.id").or_insert(json!("billing"));
        settings.insert("subscribe".to_owned(), json!(self.busy_topics));
        settings.extend(options.processing.map(|span| ("processing".to_owned(), json!(span))));
        let is_static = settings.shift_remove(INSTANCE_ID).is_some();
        for name in names {
            self.cluster["clients"][&name] = if is_static { json!({ INSTANCE_ID: name }) } else { json!({}) };
        }
        self.cluster["consumers"] = all;
        Ok(bootstrap)
    }

    /// Gives the clients with these names the release of `client`, and returns its settings.
    fn settings_of(&mut self, client: Client, names: impl IntoIterator<Item = String>) -> Value {
        if let Some(era) = client.era {
            names.into_iter().for_each(|name| self.cluster["eras"][name] = json!(era.to_string()));
        }
        json!(client.settings)
    }

    /// Rewords an error in the generated scenario, which the user never sees, as one about the user's files or options.
    pub fn in_users_terms(&self, problem: Problem) -> Problem {
        let what = format!("Trial cannot simulate this cluster: {}", problem.what);
        let named = what.split('`').skip(1).step_by(2).find_map(|name| self.origins.get(name));
        let reworded = named.map_or_else(|| Problem::new(&what), |place| place.problem(&what));
        Problem { help: problem.help, ..reworded }
    }

    /// Describes the cluster in one sentence.
    pub fn in_words(&self) -> String {
        let release = |era: &Era| {
            let has_zookeeper =
                era.has_zookeeper() && self.control_plane.is_none_or(|it| it == ControlPlane::Zookeeper);
            cluster_size::release(era, !has_zookeeper)
        };
        let topics = self.busy_topics.iter().map(|name| &self.cluster["topics"][name]);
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
