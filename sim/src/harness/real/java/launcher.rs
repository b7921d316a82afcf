//! The directory, the settings and the command of each process of a run.
//!
//! A node's directory has its settings, what it prints, and its disk in `disk/`.

use super::installation::{Installation, Installations};
use super::logins;
use super::tools::{entries, failure, of_file};
use crate::harness::real::layout::{
    DRIVER_PORT, Layout, NodeKind, ZOOKEEPER_PORT, address, bootstrap_servers, broker_port, controller_port,
    login_port,
};
use crate::harness::real::settings::{DIRECTORIES, checked_value, properties};
use kafka::collections::SortedSet;
use kafka::config::USER_SETTING;
use kafka::era::{Era, Release};
use kafka::ids::{DirectoryId, NodeId};
use kafka::metadata::{features, version::MetadataVersion};
use serde_json::{Value, json};
use simulator::language::check::broker_settings::of_broker;
use simulator::language::check::internal_topics::initial_topics;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::words::{Setting, Table};
use simulator::language::syntax::problem::Problem;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

const OUTPUT: &str = "output.log";
const CLASS_LIST: &str = "classes.txt";

/// The logging of the releases that have ZooKeeper.
const LOG4J: &str = "\
log4j.rootLogger=INFO,console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d{ABSOLUTE} %p %m%n
";

const LOG4J_2: &str = "\
rootLogger.level=INFO
rootLogger.appenderRef.console.ref=console
appender.console.type=Console
appender.console.name=console
appender.console.layout.type=PatternLayout
appender.console.layout.pattern=%d{ABSOLUTE} %p %m%n
";

/// The internal topics, each with the setting for its number of partitions.
const PARTITION_COUNTS: [(&str, &str); 3] = [
    ("__consumer_offsets", "offsets.topic.num.partitions"),
    ("__transaction_state", "transaction.state.log.num.partitions"),
    ("__share_group_state", "share.coordinator.state.topic.num.partitions"),
];

type Settings = BTreeMap<String, String>;

/// The release of a node, and the settings that the scenario gives it.
struct Deployment {
    release: Release,
    settings: Settings,
}

impl Deployment {
    fn first(ready: &ValidScenario, era: &Era, layout: &Layout, node: NodeId) -> Deployment {
        let name = layout.name(node);
        let settings = match ready.names.client(name) {
            Some(client) => {
                client.spec.settings.0.iter().map(|(name, value)| (name.clone(), value.0.clone())).collect()
            }
            None => of_broker(ready.scenario(), era, name).into_iter().collect(),
        };
        Deployment { release: layout.first_release(node, ready, era), settings }
    }
}

pub(crate) struct Launcher<'a> {
    installations: &'a Installations,
    /// Steps change these while the cluster has the launcher.
    deployments: RefCell<BTreeMap<NodeId, Deployment>>,
    ready: &'a ValidScenario,
    era: &'a Era,
    pub layout: &'a Layout,
    /// The directory that has those of the nodes.
    pub root: PathBuf,
    /// The formatted storage of each node of a KRaft cluster.
    storage: BTreeMap<NodeId, PathBuf>,
}

impl<'a> Launcher<'a> {
    /// Creates the directories of all nodes. It may run Java, so this thread must not have a supervisor yet.
    pub fn new(
        installations: &'a Installations,
        ready: &'a ValidScenario,
        era: &'a Era,
        layout: &'a Layout,
        root: PathBuf,
    ) -> Result<Launcher<'a>, Problem> {
        let deployments = RefCell::new(
            layout
                .processes()
                .into_iter()
                .map(|node| (node, Deployment::first(ready, era, layout, node)))
                .collect(),
        );
        let mut launcher =
            Launcher { installations, deployments, ready, era, layout, root, storage: BTreeMap::new() };
        for node in layout.processes() {
            let kind = layout.kind(node);
            if layout.has_quorum && kind.id().is_some() {
                launcher.storage.insert(node, launcher.format(node)?);
            }
            launcher
                .write_settings(node)
                .and_then(|()| launcher.replace_disk(node, 0))
                .map_err(of_file(&launcher.root))?;
        }
        if layout.has_logins {
            launcher.write_invalid_users(&SortedSet::new()).map_err(of_file(&launcher.root))?;
        }
        Ok(launcher)
    }

    /// Formats the storage once for all voters and once for all other brokers of a release, whatever their ids are.
    fn format(&self, node: NodeId) -> Result<PathBuf, Problem> {
        let own = match self.layout.kind(node).is_voter() {
            true => "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:1",
            false => "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://127.0.0.1:2",
        };
        let common =
            "log.dirs=log\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:1";
        let mut options = Vec::new();
        for (feature, level) in &self.ready.scenario().cluster.features.0 {
            let level = features::parse(feature, &level.0).expect("the features were validated");
            match MetadataVersion::from_feature_level(level)
                .filter(|_| feature == MetadataVersion::FEATURE_NAME)
            {
                Some(version) => options.push(format!("--release-version={version}")),
                None => options.push(format!("--feature={feature}={level}")),
            }
        }
        self.installation(node).formatted(&format!("{own}\n{common}\n"), &options)
    }

    pub fn release(&self, node: NodeId) -> Release {
        self.deployments.borrow()[&node].release
    }

    fn installation(&self, node: NodeId) -> &'a Installation {
        &self.installations[&self.release(node)]
    }

    /// Changes the release and the settings with which a node starts next.
    pub fn deploy(
        &self,
        node: NodeId,
        release: Option<Release>,
        changes: &Table<Option<Setting>>,
    ) -> io::Result<()> {
        let mut settings = self.given_settings(node);
        for (name, value) in &changes.0 {
            match value {
                Some(Setting(value)) => settings.insert(name.clone(), value.clone()),
                None => settings.remove(name),
            };
        }
        let release = release.unwrap_or(self.release(node));
        self.deployments.borrow_mut().insert(node, Deployment { release, settings });
        self.write_settings(node)
    }

    fn write_settings(&self, node: NodeId) -> io::Result<()> {
        let directory = self.directory(node);
        fs::create_dir_all(self.disk(node))?;
        fs::write(
            directory.join("logging.properties"),
            if self.release(node).has_zookeeper() { LOG4J } else { LOG4J_2 },
        )?;
        // Java looks up the name of its machine, and must not ask a name server.
        let machine = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        // On Java 17, the ZooKeeper client of Kafka 2.0 to 2.3 looks up this text for its server (ZOOKEEPER-3779).
        let zookeeper = "127.0.0.1/<unresolved>";
        fs::write(directory.join("hosts"), format!("127.0.0.1 localhost {zookeeper} {machine}"))?;
        if !self.layout.kind(node).is_client() {
            fs::write(directory.join("server.properties"), properties(&self.server_settings(node)))?;
        }
        Ok(())
    }

    /// Gives a node an empty disk, formatted if it needs that. `generation` makes the ids of its directories new.
    pub fn replace_disk(&self, node: NodeId, generation: u64) -> io::Result<()> {
        for entry in entries(&self.disk(node)) {
            fs::remove_dir_all(entry)?;
        }
        let (Some(storage), Some(id)) = (self.storage.get(&node), self.layout.kind(node).id()) else {
            return Ok(());
        };
        for (index, directory) in self.log_directories(node).into_iter().enumerate() {
            fs::create_dir(&directory)?;
            if index == 0 {
                copy_tree(storage, &directory)?;
            }
            let directory_id =
                DirectoryId((1 + u128::from(node.0)) << 96 | (index as u128) << 64 | u128::from(generation));
            let mut text = String::new();
            for line in fs::read_to_string(storage.join("meta.properties"))?.lines() {
                match line.split_once('=') {
                    Some(("node.id", _)) => text += &format!("node.id={id}\n"),
                    Some(("directory.id", _)) => text += &format!("directory.id={}\n", directory_id.text()),
                    Some(_) => text += &format!("{line}\n"),
                    None => {}
                }
            }
            fs::write(directory.join("meta.properties"), text)?;
        }
        Ok(())
    }

    /// Returns the name of a node's directory. A client's name is the user's text, so only a plain one is used.
    fn folder(&self, node: NodeId) -> String {
        let name = self.layout.name(node);
        let is_plain =
            name.len() < 64 && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-');
        if is_plain { name.to_owned() } else { format!("client.{}", node.0) }
    }

    fn directory(&self, node: NodeId) -> PathBuf {
        self.root.join(self.folder(node))
    }

    pub fn disk(&self, node: NodeId) -> PathBuf {
        self.directory(node).join("disk")
    }

    pub fn given_settings(&self, node: NodeId) -> Settings {
        self.deployments.borrow()[&node].settings.clone()
    }

    /// Returns the user as which a client logs in.
    pub fn user(&self, node: NodeId) -> Option<String> {
        let given = self.given_settings(node).remove(USER_SETTING)?;
        Some(checked_value(USER_SETTING, &given)).filter(|user| !user.is_empty())
    }

    /// Tells the brokers whose logins they must refuse from now on.
    pub fn write_invalid_users(&self, users: &SortedSet<String>) -> io::Result<()> {
        fs::write(self.root.join(logins::INVALID_USERS), json!(Vec::from_iter(users.iter())).to_string())
    }

    /// Returns as many directories as the scenario's `log.dirs` has, relative to the node's directory.
    fn relative_log_directories(&self, node: NodeId) -> Vec<String> {
        let given = self.given_settings(node);
        let count =
            DIRECTORIES.iter().find_map(|name| given.get(*name)).map_or(1, |list| list.split(',').count());
        (0..count).map(|index| format!("disk/log-{index}")).collect()
    }

    /// The first one also has the metadata log.
    pub fn log_directories(&self, node: NodeId) -> Vec<PathBuf> {
        self.relative_log_directories(node).iter().map(|path| self.directory(node).join(path)).collect()
    }

    fn server_settings(&self, node: NodeId) -> Settings {
        let mut settings = Settings::new();
        let mut set = |name: &str, value: &str| _ = settings.insert(name.to_owned(), value.to_owned());
        let kind = self.layout.kind(node);
        let Some(id) = kind.id() else {
            set("dataDir", "disk/log-0");
            set("clientPortAddress", "127.0.0.1");
            set("clientPort", &ZOOKEEPER_PORT.to_string());
            set("admin.enableServer", "false");
            set("maxClientCnxns", "0");
            set("tickTime", "2000");
            return settings;
        };
        // The default buffer has 128 MiB. This one still holds the keys of the largest run.
        set("log.cleaner.dedupe.buffer.size", "8388608");
        for (name, value) in self.given_settings(node) {
            if !DIRECTORIES.contains(&name.as_str()) {
                set(&name, &checked_value(&name, &value));
            }
        }
        // A broker that starts before an internal topic exists keeps the number of partitions from its settings.
        for (topic, spec) in initial_topics(self.ready, self.era) {
            if let Some((_, setting)) = PARTITION_COUNTS.iter().find(|(internal, _)| *internal == topic) {
                set(setting, &spec.partition_count().to_string());
            }
        }
        set("log.dirs", &self.relative_log_directories(node).join(","));
        let mut roles = Vec::new();
        let mut listeners = Vec::new();
        if kind.is_broker() {
            roles.push("broker");
            listeners.push(format!("PLAINTEXT://{}", address(broker_port(node))));
        }
        if kind.is_broker() && self.layout.has_logins {
            listeners.push(format!("{}://{}", logins::LISTENER, address(login_port(node))));
            for (name, value) in logins::of_broker() {
                set(name, &value);
            }
        }
        if kind.is_voter() {
            roles.push("controller");
            listeners.push(format!("CONTROLLER://{}", address(controller_port(node))));
        }
        set("listeners", &listeners.join(","));
        if self.layout.has_quorum {
            let mut voters = Vec::new();
            for voter in self.layout.select(NodeKind::is_voter) {
                let id = self.layout.kind(voter).id().expect("a voter has an id");
                voters.push(format!("{id}@{}", address(controller_port(voter))));
            }
            set("node.id", &id.to_string());
            set("process.roles", &roles.join(","));
            set("controller.listener.names", "CONTROLLER");
            set("controller.quorum.voters", &voters.join(","));
        } else {
            set("broker.id", &id.to_string());
            set("zookeeper.connect", &address(ZOOKEEPER_PORT));
        }
        logins::trust_others(&mut settings);
        settings
    }

    /// Returns the first line for the driver of a client.
    pub fn first_command(&self, node: NodeId) -> Value {
        let kind = self.layout.kind(node);
        let mut settings = Settings::new();
        if kind != NodeKind::Operator {
            settings.insert("client.id".to_owned(), self.folder(node));
            for (name, value) in &self.given_settings(node) {
                settings.insert(name.clone(), checked_value(name, value));
            }
            settings.remove(USER_SETTING);
            let user = self.user(node);
            let port = if user.is_some() { login_port } else { broker_port };
            settings.extend(user.iter().flat_map(|user| logins::of_client(user)));
            settings.insert(
                "bootstrap.servers".to_owned(),
                bootstrap_servers(&self.layout.select(NodeKind::is_broker), port),
            );
        }
        // Before 2.2, a consumer without a group would commit for the group with the empty name.
        if kind == NodeKind::Consumer && !settings.contains_key("group.id") {
            settings.insert("enable.auto.commit".to_owned(), "false".to_owned());
        }
        // A consumer that never joins a share group may have its settings, which `KafkaConsumer` rejects.
        if kind == NodeKind::Consumer {
            settings.retain(|name, _| !name.starts_with("share."));
        }
        let class = match kind {
            NodeKind::Producer => "ProducerDriver",
            NodeKind::Consumer => "ConsumerDriver",
            NodeKind::ShareConsumer => "ShareDriver",
            NodeKind::Operator => "OperatorDriver",
            _ => unreachable!("only a client has a driver"),
        };
        json!({ "class": class, "settings": settings })
    }

    /// Returns the command of a node, and the file for its output. The processes see [`Launcher::root`] as `seen_root`.
    pub fn command(&self, node: NodeId, seen_root: &Path) -> io::Result<(Command, File)> {
        let mut command = self.installation(node).java();
        // The environment of the user must not change the run.
        for (name, _) in std::env::vars_os() {
            command.env_remove(name);
        }
        command.env("LC_ALL", "C.UTF-8").current_dir(seen_root.join(self.folder(node)));
        command.args([
            "-Djdk.net.hosts.file=hosts",
            "-Djava.io.tmpdir=.",
            "-Dlog4j.configurationFile=logging.properties",
            "-Dzookeeper.jmx.log4j.disable=true",
            "-Dzookeeper.preAllocSize=16",
        ]);
        if self.release(node).has_zookeeper() {
            command.arg("-Dlog4j.configuration=file:logging.properties");
        }
        if !self.installation(node).has_archive() {
            command.arg(format!("-XX:DumpLoadedClassList={CLASS_LIST}"));
        }
        match self.layout.kind(node) {
            NodeKind::ZooKeeper => {
                command.args(["org.apache.zookeeper.server.ZooKeeperServerMain", "server.properties"])
            }
            kind if kind.is_client() => command.args(["Driver", &DRIVER_PORT.to_string()]),
            _ => command.args(["kafka.Kafka", "server.properties"]),
        };
        Ok((command, File::options().create(true).append(true).open(self.directory(node).join(OUTPUT))?))
    }

    /// Returns the classes that the processes have loaded, if they have run without an archive.
    pub fn loaded_classes(&self) -> String {
        self.layout
            .all()
            .filter_map(|node| fs::read_to_string(self.directory(node).join(CLASS_LIST)).ok())
            .collect()
    }

    /// Returns the error for a node that `what`, with the errors that it has printed.
    pub fn failure(&self, node: NodeId, what: &str) -> Problem {
        let output = fs::read(self.directory(node).join(OUTPUT)).unwrap_or_default();
        failure(
            format!("on real Kafka, {} {what}", self.layout.name(node)),
            &String::from_utf8_lossy(&output),
        )
    }
}

fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            copy_tree(&entry.path(), &to.join(entry.file_name()))?;
        } else {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}
