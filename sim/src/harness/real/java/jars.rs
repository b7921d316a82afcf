//! The jars of a release: those that Maven fetches, or those of the user's own distribution or build.

use super::releases::artifacts;
use super::tools::{entries, failure, of_file};
use kafka::collections::SortedMap;
use kafka::era::Release;
use simulator::language::syntax::problem::Problem;
use std::fs;
use std::io::{BufRead, BufReader, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const COPY_DEPENDENCIES: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";

/// The file that lists the fetched jars, so that the loss of one is noticed.
const INVENTORY: &str = "inventory.txt";

/// The number of downloaded files between two reports of progress.
const FILES_PER_REPORT: u32 = 50;

/// The Kafka of `--kafka`.
pub(crate) struct Build {
    /// The version in the name of its client jar, without a suffix such as `-SNAPSHOT`.
    pub version: String,
    pub(super) directory: PathBuf,
    pub(super) jars: Vec<PathBuf>,
}

impl Build {
    /// Takes a distribution, a source tree after `./gradlew jar`, or a directory of jars.
    pub fn find(given: &Path) -> Result<Build, Problem> {
        if !given.is_dir() {
            let problem = Problem::new(format!("`--kafka {}` is not a directory", given.display()));
            return Err(problem
                .help("expected an unpacked distribution, a built source tree, or a directory of jars"));
        }
        let directory = given.canonicalize().map_err(of_file(given))?;
        let mut folders = vec![directory.clone(), directory.join("libs")];
        let modules = entries(&directory);
        let submodules = Vec::from_iter(modules.iter().flat_map(|module| entries(module)));
        folders.extend(modules.iter().chain(&submodules).map(|module| module.join("build/libs")));
        folders.extend(
            entries(&directory.join("core/build"))
                .into_iter()
                .filter(|it| name(it).starts_with("dependant-libs")),
        );
        let mut by_name = SortedMap::new();
        for jar in folders.iter().flat_map(|folder| jars_in(folder)) {
            by_name.entry(name(&jar)).or_insert(jar);
        }
        let version = by_name
            .keys()
            .find_map(|name| name.strip_prefix("kafka-clients-")?.strip_suffix(".jar")?.split('-').next());
        let Some(version) = version.filter(|_| by_name.keys().any(|name| name.starts_with("kafka_"))) else {
            return Err(Problem::new(format!(
                "{} lacks the jars of Kafka's broker and clients",
                given.display()
            ))
            .help(
                "--kafka takes a distribution, a source tree after `./gradlew jar`, or a directory of jars",
            ));
        };
        Ok(Build {
            version: version.to_owned(),
            directory: given.to_owned(),
            jars: by_name.into_values().collect(),
        })
    }
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn jars_in(directory: &Path) -> Vec<PathBuf> {
    const OTHERS: [&str; 4] = ["-test.jar", "-sources.jar", "-javadoc.jar", "-scaladoc.jar"];
    let mut jars = entries(directory);
    jars.retain(|jar| {
        name(jar).ends_with(".jar") && !OTHERS.iter().any(|suffix| name(jar).ends_with(suffix))
    });
    jars
}

/// Returns the jars of a release in `cache`, which Maven fetches unless all are there.
/// The caller has locked the cache.
pub(super) fn fetched(
    release: Release,
    cache: &Path,
    progress: &dyn Fn(&str),
) -> Result<Vec<PathBuf>, Problem> {
    let libs = cache.join("libs");
    if !is_complete(&libs) {
        let work = tempfile::tempdir_in(cache).map_err(of_file(cache))?;
        fs::write(work.path().join("pom.xml"), pom(release)).map_err(of_file(cache))?;
        run_maven(release, work.path(), &|more| {
            progress(&format!("fetching Kafka {release} into {}{more}", cache.display()))
        })?;
        let new = work.path().join("libs");
        fs::write(new.join(INVENTORY), inventory(&new)).map_err(of_file(&new))?;
        if libs.exists() {
            fs::remove_dir_all(&libs).map_err(of_file(&libs))?;
        }
        fs::rename(new, &libs).map_err(of_file(&libs))?;
    }
    Ok(jars_in(&libs))
}

/// Returns the name and the size of each jar in a directory.
fn inventory(directory: &Path) -> String {
    let line = |jar: &PathBuf| format!("{} {}\n", name(jar), jar.metadata().map_or(0, |file| file.len()));
    jars_in(directory).iter().map(line).collect()
}

fn is_complete(directory: &Path) -> bool {
    fs::read_to_string(directory.join(INVENTORY)).is_ok_and(|stored| stored == inventory(directory))
}

fn pom(release: Release) -> String {
    let mut dependencies = String::new();
    for [group, name, version] in artifacts(release) {
        dependencies += &format!(
            "<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId>\
             <version>{version}</version></dependency>"
        );
    }
    format!(
        "<project><modelVersion>4.0.0</modelVersion><groupId>trial</groupId><artifactId>kafka</artifactId>\
         <version>1</version><packaging>pom</packaging><dependencies>{dependencies}</dependencies></project>"
    )
}

fn run_maven(release: Release, directory: &Path, progress: &dyn Fn(&str)) -> Result<(), Problem> {
    let mut command = Command::new("mvn");
    command.args(["--batch-mode", COPY_DEPENDENCIES, "-DoutputDirectory=libs"]).current_dir(directory);
    if std::env::var_os("MAVEN_OPTS").is_none() {
        command.env("MAVEN_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC");
    }
    let errors = directory.join("errors");
    command.stderr(fs::File::create(&errors).map_err(of_file(&errors))?);
    let mut maven =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().map_err(|error| match error.kind() {
            ErrorKind::NotFound => {
                Problem::new("Maven is missing: run `apt install maven`, or pass `--kafka DIRECTORY`")
            }
            _ => Problem::new(format!("Maven cannot be started: {error}")),
        })?;
    progress("");
    let mut output = String::new();
    let mut files = 0;
    for line in
        BufReader::new(maven.stdout.take().expect("the output is piped")).lines().map_while(Result::ok)
    {
        if line.contains("Downloaded from") {
            files += 1;
            if files % FILES_PER_REPORT == 0 {
                progress(&format!(": {files} files"));
            }
        }
        output += &line;
        output.push('\n');
    }
    if maven.wait().is_ok_and(|status| status.success()) {
        return Ok(());
    }
    output += &fs::read_to_string(errors).unwrap_or_default();
    Err(failure(format!("Maven cannot fetch Kafka {release}"), &output))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cache_with_a_missing_or_shortened_jar_is_incomplete() {
        let libs = tempfile::tempdir().unwrap();
        let jar = libs.path().join("a.jar");
        assert!(!is_complete(libs.path()));
        fs::write(&jar, "whole").unwrap();
        fs::write(libs.path().join(INVENTORY), inventory(libs.path())).unwrap();
        assert!(is_complete(libs.path()));
        fs::write(&jar, "cut").unwrap();
        assert!(!is_complete(libs.path()));
        fs::remove_file(&jar).unwrap();
        assert!(!is_complete(libs.path()));
    }
}
