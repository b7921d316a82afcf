//! Reads Strimzi's resources `Kafka`, `KafkaNodePool` and `KafkaTopic`.
//!
//! Strimzi gives `spec.kafka.config` to all nodes, brokers and controllers alike, except for the options that it
//! manages itself (`KafkaClusterSpec.FORBIDDEN_PREFIXES`).

use super::found::{Input, Kubernetes, Node, Origin, Placement, PodListener, Topic, check_count};
use crate::commands::new::notes::Notes;
use crate::formats::properties::Property;
use crate::formats::yaml::tree::Yaml;
use kafka::collections::SortedSet;
use kafka::era::Era;
use simulator::language::limits::{BROKERS, PARTITIONS};
use simulator::language::syntax::problem::Problem;

/// The prefixes of the Kafka settings that Strimzi ignores in `config`. Those of security settings are left out here,
/// because Trial simulates none of them.
const IGNORED: [&str; 8] = [
    "broker.",
    "controller.",
    "cordoned.log.dirs",
    "log.dir",
    "metadata.log.dir",
    "node.id",
    "process.roles",
    "zookeeper.connect",
];

/// The exceptions to [`IGNORED`].
const PASSED_ON: [&str; 4] = [
    "controller.quorum.election.backoff.max.ms",
    "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.timeout.ms",
    "zookeeper.connection.timeout.ms",
];

/// Further exceptions from Strimzi 0.48 on, which runs only Kafka 4.0 and later. Strimzi 0.47 also runs Kafka 4.0.
const PASSED_ON_SINCE_0_48: [&str; 3] =
    ["broker.heartbeat.interval.ms", "broker.session.timeout.ms", "controller.socket.timeout.ms"];

const NOT_READ: &str = "these keys of the resources are not read";

fn kind(resource: &Yaml) -> &str {
    resource.text_at(&["kind"]).unwrap_or_default()
}

fn name(resource: &Yaml) -> &str {
    resource.text_at(&["metadata", "name"]).unwrap_or_default()
}

fn annotation<'a>(resource: &'a Yaml, key: &str) -> Option<&'a Yaml> {
    resource.at(&["metadata", "annotations", key])
}

fn is_enabled(resource: &Yaml, key: &str) -> bool {
    annotation(resource, key).and_then(Yaml::text) == Some("enabled")
}

/// Returns the name of the `Kafka` resource that a node pool or a topic belongs to.
fn cluster_of(resource: &Yaml) -> Option<&str> {
    resource.text_at(&["metadata", "labels", "strimzi.io/cluster"])
}

fn number(value: &Yaml, least: u64, most: u64) -> Result<u64, Problem> {
    let number = value.text().and_then(|text| text.parse().ok()).filter(|it| (least..=most).contains(it));
    number.ok_or_else(|| value.place.problem(format!("Trial needs a number from {least} to {most} here")))
}

fn settings(config: Option<&Yaml>) -> Vec<Property> {
    let entries = config.into_iter().flat_map(Yaml::entries);
    entries.map(|(name, value)| Property::new(name, &value.as_setting(), &value.place)).collect()
}

/// Names the keys of `value` other than those in `read`.
fn note_unread(value: Option<&Yaml>, read: &[&str], notes: &mut Notes) {
    for (key, value) in value.into_iter().flat_map(Yaml::entries).filter(|(key, _)| !read.contains(key)) {
        notes.list(&value.place, NOT_READ, key);
    }
}

/// Adds the cluster and the topics of these Kubernetes resources to `input`.
pub(super) fn read(resources: &[Yaml], input: &mut Input, notes: &mut Notes) -> Result<(), Problem> {
    let mut clusters = resources.iter().filter(|resource| kind(resource) == "Kafka");
    let kafka = clusters.next();
    if let Some((first, second)) = kafka.zip(clusters.next()) {
        let what = format!("this is a second `Kafka` resource, after the one at {}", first.place);
        return Err(second
            .place
            .problem(what)
            .help("Trial simulates one cluster: give the resources of one"));
    }
    let mut pools = Vec::new();
    for resource in resources {
        let label = format!("{} {}", kind(resource), name(resource));
        let is_foreign = kafka.zip(cluster_of(resource)).is_some_and(|(kafka, own)| name(kafka) != own);
        match kind(resource) {
            "Kafka" => {}
            _ if is_foreign => {
                notes.list(&resource.place, "not read, because they belong to another cluster", &label)
            }
            "KafkaNodePool" => pools.push(resource),
            "KafkaTopic" => add_topic(resource, input, notes)?,
            _ => notes.list(&resource.place, "these resources are not read", &label),
        }
    }
    match (kafka, pools.first()) {
        (Some(kafka), _) => add_cluster(kafka, pools, input, notes),
        (None, Some(pool)) => Err(pool
            .place
            .problem("the `Kafka` resource of this node pool is missing, and with it the settings")
            .help("give it in the same file, or with another --server-properties")),
        (None, None) => Ok(()),
    }
}

/// Returns whether a resource is one that describes a cluster or a topic.
pub(super) fn is_read(resource: &Yaml) -> bool {
    matches!(kind(resource), "Kafka" | "KafkaNodePool" | "KafkaTopic")
}

fn add_topic(resource: &Yaml, input: &mut Input, notes: &mut Notes) -> Result<(), Problem> {
    let count = |key, most| resource.at(&["spec", key]).map(|value| number(value, 1, most)).transpose();
    let placement = Placement::Counted {
        partitions: count("partitions", PARTITIONS as u64)?,
        replicas: count("replicas", BROKERS)?,
    };
    let topic = Topic {
        place: resource.place.clone(),
        placement,
        settings: settings(resource.at(&["spec", "config"])),
    };
    note_unread(resource.get("spec"), &["topicName", "partitions", "replicas", "config"], notes);
    let name = resource.text_at(&["spec", "topicName"]).unwrap_or(name(resource));
    match input.topics.insert(name.to_owned(), topic) {
        Some(first) => {
            Err(resource.place.problem(format!("the topic `{name}` is already at {}", first.place)))
        }
        None => Ok(()),
    }
}

fn add_cluster(
    kafka: &Yaml,
    mut pools: Vec<&Yaml>,
    input: &mut Input,
    notes: &mut Notes,
) -> Result<(), Problem> {
    let spec = kafka
        .at(&["spec", "kafka"])
        .ok_or_else(|| kafka.place.problem("this resource has no `spec.kafka`"))?;
    note_unread(kafka.get("spec"), &["kafka"], notes);
    note_unread(
        Some(spec),
        &["version", "metadataVersion", "replicas", "config", "storage", "rack", "listeners"],
        notes,
    );
    let zookeeper = kafka.at(&["spec", "zookeeper"]).filter(|_| !is_enabled(kafka, "strimzi.io/kraft"));
    if let Some(zookeeper) = zookeeper {
        note_zookeeper(zookeeper, notes);
    }
    let version = spec.get("version").or(kafka.at(&["status", "kafkaVersion"]));
    let release = version.map(|version| (version.as_setting(), version.place.clone()));
    let mut common = config(spec, release.as_ref().and_then(|(release, _)| Era::parse(release).ok()), notes);
    common.extend(zookeeper.map(|it| Property::new("zookeeper.connect", name(kafka), &it.place)));
    input.metadata_version = spec.get("metadataVersion").map(|it| (it.as_setting(), it.place.clone()));
    input.racks_from_kubernetes = spec.get("rack").map(|rack| rack.place.clone());
    input.kubernetes = Some(Kubernetes { place: kafka.place.clone(), listeners: listeners(spec) });
    if zookeeper.is_some() && !is_enabled(kafka, "strimzi.io/node-pools") {
        for pool in pools.drain(..) {
            notes.at(&pool.place, "Strimzi ignores this node pool without `strimzi.io/node-pools: enabled`");
        }
    }
    let node = |of: &Yaml, id: Option<u64>, own: &[Property]| {
        let id = id.map(|id| Property::new("node.id", &id.to_string(), &of.place));
        let properties = common.iter().chain(own).cloned().chain(id).collect();
        Node {
            place: of.place.clone(),
            origin: Origin::Pod,
            properties,
            release: release.clone(),
            is_isolated: true,
        }
    };
    if pools.is_empty() {
        let replicas = spec.get("replicas").filter(|_| zookeeper.is_some()).ok_or_else(|| {
            kafka
                .place
                .problem("the `KafkaNodePool` resources of this cluster are missing, and with them its nodes")
                .help(
                    "give those whose label strimzi.io/cluster has this cluster's name, in this file or another: \
                 `kubectl get kafka,kafkanodepool -o yaml` prints both",
                )
        })?;
        note_storage(spec.get("storage"), notes);
        let own = log_directories(spec.get("storage"), false);
        input.nodes.extend((0..number(replicas, 1, BROKERS)?).map(|id| node(kafka, Some(id), &own)));
        return Ok(());
    }
    if let Some(replicas) = spec.get("replicas") {
        notes.at(&replicas.place, "Strimzi ignores these `replicas`, because the node pools decide");
    }
    pools.sort_by_key(|pool| name(pool));
    let mut taken: SortedSet<u64> = pools.iter().flat_map(|pool| current_ids(pool)).collect();
    for pool in pools {
        note_unread(pool.get("spec"), &["replicas", "roles", "storage"], notes);
        let [replicas, roles] = ["replicas", "roles"].map(|key| {
            pool.at(&["spec", key])
                .ok_or_else(|| pool.place.problem(format!("this node pool has no `spec.{key}`")))
        });
        let (count, roles) = (number(replicas?, 0, BROKERS)? as usize, roles?);
        let mut own = log_directories(pool.at(&["spec", "storage"]), zookeeper.is_none());
        // With ZooKeeper, a pool of controllers is part of a migration.
        if zookeeper.is_none() || roles.as_setting() != "broker" {
            own.push(Property::new("process.roles", &roles.as_setting(), &roles.place));
        }
        if count == 0 {
            notes.at(&pool.place, format!("the node pool {} has no nodes", name(pool)));
        } else {
            note_storage(pool.at(&["spec", "storage"]), notes);
        }
        check_count(input.nodes.len() + count, &pool.place)?;
        let next = next_ids(pool).into_iter().flatten().filter(|id| taken.insert(*id));
        let ids = current_ids(pool).chain(next).map(Some).chain(std::iter::repeat(None));
        input.nodes.extend(ids.take(count).map(|id| node(pool, id, &own)));
    }
    Ok(())
}

/// Returns the listeners for clients. Before Strimzi 0.20, they were a map with three fixed keys.
fn listeners(spec: &Yaml) -> Vec<PodListener> {
    let Some(all) = spec.get("listeners") else { return Vec::new() };
    let listener = |own: &Yaml, port: Option<u16>| PodListener {
        place: own.place.clone(),
        port,
        has_services: own.text_at(&["type"]).is_some_and(|kind| kind != "internal"),
    };
    let of_list =
        all.items().iter().filter_map(|own| Some(listener(own, own.text_at(&["port"])?.parse().ok())));
    let keys = [("plain", 9092), ("tls", 9093), ("external", 9094)].into_iter();
    of_list.chain(keys.filter_map(|(key, port)| Some(listener(all.get(key)?, Some(port))))).collect()
}

/// Returns the options of `spec.kafka.config` that reach Kafka.
fn config(spec: &Yaml, era: Option<Era>, notes: &mut Notes) -> Vec<Property> {
    let mut all = settings(spec.get("config"));
    all.retain(|Property { name, place, .. }| {
        if PASSED_ON_SINCE_0_48.contains(&name.as_str()) && !era.as_ref().is_some_and(Era::has_zookeeper) {
            notes.list(
                place,
                "taken to reach Kafka, although Strimzi ignores them before its version 0.48",
                name,
            );
            return true;
        }
        let is_ignored =
            IGNORED.iter().any(|prefix| name.starts_with(prefix)) && !PASSED_ON.contains(&name.as_str());
        if is_ignored {
            notes.list(place, "ignored by Strimzi, and not copied", name);
        }
        !is_ignored
    });
    all
}

/// Returns the ids that Strimzi has given to the nodes of a pool.
fn current_ids(pool: &Yaml) -> impl Iterator<Item = u64> {
    pool.at(&["status", "nodeIds"]).into_iter().flat_map(Yaml::items).filter_map(|id| id.text()?.parse().ok())
}

/// Returns the ids that a pool asks for, as in `[3, 10-19]`.
fn next_ids(pool: &Yaml) -> Vec<std::ops::RangeInclusive<u64>> {
    let text = annotation(pool, "strimzi.io/next-node-ids").map(Yaml::as_setting).unwrap_or_default();
    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.trim().parse().ok()?..=last.trim().parse().ok()?)
    };
    text.trim().trim_matches(['[', ']']).split(',').filter_map(range).collect()
}

/// Returns the first volume of a `storage` that has the type `ephemeral`.
fn ephemeral(storage: Option<&Yaml>) -> Option<&Yaml> {
    let of_jbod = storage.and_then(|storage| storage.get("volumes")).into_iter().flat_map(Yaml::items);
    storage.into_iter().chain(of_jbod).find(|it| it.text_at(&["type"]) == Some("ephemeral"))
}

/// Adds the risk of a broker's or a controller's `storage`.
fn note_storage(storage: Option<&Yaml>, notes: &mut Notes) {
    if let Some(volume) = ephemeral(storage) {
        notes.risk(
            &volume.place,
            "With ephemeral storage, a pod that is replaced, as in a rolling restart, loses all data on it",
        );
    }
}

/// Adds the risks of the ZooKeeper ensemble, which a scenario has as a single node.
fn note_zookeeper(zookeeper: &Yaml, notes: &mut Notes) {
    if let Some(volume) = ephemeral(zookeeper.get("storage")) {
        notes.risk(
            &volume.place,
            "With ephemeral storage, ZooKeeper loses the cluster's metadata if all its pods are replaced at once",
        );
    }
    if let Some(replicas) = zookeeper.get("replicas").filter(|it| matches!(it.text(), Some("1" | "2"))) {
        notes.risk(
            &replicas.place,
            "With fewer than three servers, ZooKeeper is unavailable while one is down, and no partition gets a new \
             leader",
        );
    }
}

/// Returns the settings for storage of the type `jbod` with several volumes.
fn log_directories(storage: Option<&Yaml>, uses_kraft: bool) -> Vec<Property> {
    let volumes =
        storage.and_then(|storage| storage.get("volumes")).filter(|volumes| volumes.items().len() > 1);
    let Some(volumes) = volumes else { return Vec::new() };
    let id = |volume: &Yaml| volume.text_at(&["id"]).and_then(|id| id.parse::<u32>().ok()).unwrap_or(0);
    let path = |volume: &Yaml| format!("/var/lib/kafka/data-{}", id(volume));
    let paths: Vec<String> = volumes.items().iter().map(path).collect();
    let metadata =
        volumes.items().iter().min_by_key(|it| (it.text_at(&["kraftMetadata"]) != Some("shared"), id(it)));
    let metadata =
        metadata.filter(|_| uses_kraft).map(|it| Property::new("metadata.log.dir", &path(it), &it.place));
    [Property::new("log.dirs", &paths.join(","), &volumes.place)].into_iter().chain(metadata).collect()
}
