//! What the user's cache directory keeps for one build of Kafka: the compiled driver, a class archive, and formatted
//! storage. Each is made under another name and then renamed, so an interrupted command leaves nothing half done.

use super::jars::{Build, fetched};
use super::releases::{
    can_alter_quotas, can_check_logins, can_list_transactions, can_update_features, has_admin_client,
    has_share_consumer,
};
use super::tools::{Jdk, of_file, run};
use crate::host::cache_directory;
use kafka::era::Release;
use simulator::language::syntax::problem::Problem;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use xxhash_rust::xxh3::xxh3_64;

/// The options with which a JVM starts fastest, and wakes up least often.
const JVM_OPTIONS: &[&str] = &[
    "-Xms128m",
    "-Xmx768m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-XX:+ExitOnOutOfMemoryError",
    "-Dfile.encoding=UTF-8",
    "-Duser.timezone=UTC",
    "-Duser.language=en",
    "-Djava.net.preferIPv4Stack=true",
    "-Dlog4j2.disable.jmx=true",
];

/// The exit code of `-XX:+ExitOnOutOfMemoryError`.
pub(crate) const OUT_OF_MEMORY: i32 = 3;

const CLUSTER_ID: &str = "dHJpYWwtY29uZmlybS1pZA";
const ARCHIVE: &str = "classes.jsa";
const DRIVER: &str = "driver.jar";

macro_rules! source {
    ($name:literal) => {
        ($name, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/driver/", $name)))
    };
}

/// Returns the names and the texts of the driver's files that compile against a release.
fn sources(release: Release) -> Vec<(&'static str, &'static str)> {
    let mut all = vec![
        source!("Driver.java"),
        source!("ProducerDriver.java"),
        source!("ConsumerDriver.java"),
        source!("Behaviour.java"),
        source!("Workers.java"),
        source!("Transform.java"),
        source!("OperatorDriver.java"),
    ];
    if can_check_logins(release) {
        all.push(source!("Accounts.java"));
    }
    if has_admin_client(release) {
        all.extend([source!("AdminTool.java"), source!("AclTool.java")]);
    }
    if can_alter_quotas(release) {
        all.push(source!("QuotaTool.java"));
    }
    if can_list_transactions(release) {
        all.push(source!("TransactionTool.java"));
    }
    if can_update_features(release) {
        all.push(source!("FeatureTool.java"));
    }
    if release.has_zookeeper() {
        all.push(source!("ZooKeeperTool.java"));
    }
    if has_share_consumer(release) {
        all.push(source!("ShareDriver.java"));
    }
    all
}

pub(crate) type Installations = BTreeMap<Release, Installation>;

pub(crate) struct Installation {
    /// The version, with its directory if it is the user's own build.
    pub name: String,
    jdk: Jdk,
    /// Kafka's jars, and then the driver.
    jars: Vec<PathBuf>,
    /// The directory of what depends on Kafka's jars and on the JDK.
    directory: PathBuf,
}

/// Creates a directory, and waits until no other process or thread has locked it.
fn lock(directory: &Path) -> Result<File, Problem> {
    fs::create_dir_all(directory).map_err(of_file(directory))?;
    let file = File::create(directory.join("lock")).map_err(of_file(directory))?;
    fs4::FileExt::lock(&file).map_err(of_file(directory))?;
    Ok(file)
}

fn class_path(jars: &[PathBuf]) -> OsString {
    std::env::join_paths(jars).expect("the paths were checked")
}

impl Installation {
    /// Fetches the release unless there is a `build`, and compiles the driver.
    pub(crate) fn open(
        release: Release,
        build: Option<&Build>,
        progress: &dyn Fn(&str),
    ) -> Result<Installation, Problem> {
        let jdk = Jdk::find(release)?;
        let cache = cache_directory()
            .map_err(|error| Problem::new(error.to_string()))?
            .join(format!("kafka-{release}"));
        let _lock = lock(&cache)?;
        let mut jars = match build {
            Some(build) => build.jars.clone(),
            None => fetched(release, &cache, progress)?,
        };
        if std::env::join_paths(jars.iter().chain([&cache])).is_err() {
            return Err(Problem::new(
                "Java cannot use a path with a colon: move Kafka's directory, or the cache",
            ));
        }
        let mut identity = format!("{} {JVM_OPTIONS:?}", jdk.description);
        for jar in &jars {
            let metadata = jar.metadata().map_err(of_file(jar))?;
            identity += &format!("{jar:?} {} {:?}", metadata.len(), metadata.modified().ok());
        }
        let directory = cache.join(format!("{:016x}", xxh3_64(identity.as_bytes())));
        fs::create_dir_all(&directory).map_err(of_file(&directory))?;
        let sources = sources(release);
        let driver = directory.join(format!("{:016x}-{DRIVER}", xxh3_64(format!("{sources:?}").as_bytes())));
        if !driver.exists() {
            let work = tempfile::tempdir_in(&directory).map_err(of_file(&directory))?;
            compile(&jdk, &sources, &jars, work.path())?;
            fs::rename(work.path().join(DRIVER), &driver).map_err(of_file(&driver))?;
        }
        jars.push(driver);
        let name = build.map_or(release.to_string(), |build| {
            format!("{} in {}", build.version, build.directory.display())
        });
        Ok(Installation { name, jdk, jars, directory })
    }

    /// Returns the command for a JVM, to which further options and the main class can be added.
    pub(super) fn java(&self) -> Command {
        let mut command = self.jdk.command("java");
        command.args(JVM_OPTIONS).arg("-cp").arg(class_path(&self.jars));
        if self.has_archive() {
            let mut option = OsString::from("-XX:SharedArchiveFile=");
            option.push(self.directory.join(ARCHIVE));
            command.arg(option);
        }
        command
    }

    pub(super) fn has_archive(&self) -> bool {
        self.directory.join(ARCHIVE).exists()
    }

    /// Makes the class archive if it is missing. `train` runs some JVMs, and returns their lists of loaded classes.
    pub(crate) fn ensure_archive(
        &self,
        train: impl FnOnce() -> Result<String, Problem>,
    ) -> Result<(), Problem> {
        let _lock = lock(&self.directory)?;
        if self.has_archive() {
            return Ok(());
        }
        let lists = train()?;
        let mut seen = BTreeSet::new();
        let mut merged = String::new();
        for line in lists.lines() {
            // The ids of different JVMs collide, and the classes of the class path need none.
            let entry = line.split(" id: ").next().unwrap_or(line);
            if seen.insert(entry) {
                merged += entry;
                merged.push('\n');
            }
        }
        let work = tempfile::tempdir_in(&self.directory).map_err(of_file(&self.directory))?;
        fs::write(work.path().join("classes"), merged).map_err(of_file(work.path()))?;
        // An archive stays valid if jars are appended to its class path, so another driver needs no new one.
        let (_, of_kafka) = self.jars.split_last().expect("the driver is the last jar");
        let mut dump = self.jdk.command("java");
        dump.args(JVM_OPTIONS).arg("-cp").arg(class_path(of_kafka)).current_dir(work.path());
        dump.args([
            "-Xshare:dump",
            "-XX:SharedClassListFile=classes",
            &format!("-XX:SharedArchiveFile={ARCHIVE}"),
        ]);
        run(&mut dump, "making the class archive")?;
        fs::rename(work.path().join(ARCHIVE), self.directory.join(ARCHIVE)).map_err(of_file(&self.directory))
    }

    /// Returns the directory that Kafka's storage tool formats with `options`, for a node with the `properties`. These
    /// must have `log.dirs=log`.
    pub(super) fn formatted(&self, properties: &str, options: &[String]) -> Result<PathBuf, Problem> {
        let all = self.directory.join("storage");
        let _lock = lock(&all)?;
        let storage = all.join(format!("{:016x}", xxh3_64(format!("{properties} {options:?}").as_bytes())));
        if !storage.exists() {
            let work = tempfile::tempdir_in(&all).map_err(of_file(&all))?;
            fs::write(work.path().join("node.properties"), properties).map_err(of_file(&all))?;
            let mut format = self.java();
            format.args([
                "kafka.tools.StorageTool",
                "format",
                "--cluster-id",
                CLUSTER_ID,
                "--config",
                "node.properties",
            ]);
            run(format.args(options).current_dir(work.path()), "formatting the storage")?;
            fs::rename(work.path().join("log"), &storage).map_err(of_file(&storage))?;
        }
        Ok(storage)
    }
}

fn compile(jdk: &Jdk, sources: &[(&str, &str)], jars: &[PathBuf], work: &Path) -> Result<(), Problem> {
    let mut javac = jdk.command("javac");
    javac
        .args(["-J-XX:TieredStopAtLevel=1", "-proc:none", "-nowarn", "-d", "classes", "-cp"])
        .arg(class_path(jars));
    for (name, text) in sources {
        fs::write(work.join(name), text).map_err(of_file(work))?;
        javac.arg(name);
    }
    run(javac.current_dir(work), "compiling the driver for this Kafka")?;
    run(jdk.command("jar").args(["cf", DRIVER, "-C", "classes", "."]).current_dir(work), "packing the driver")
}
