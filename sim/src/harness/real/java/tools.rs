//! Finds the JDK, and runs it and Maven in real time.

use super::releases::runs_on_java;
use kafka::era::Release;
use simulator::language::syntax::problem::Problem;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The directories in which package managers put JDKs, absolute or below the user's home.
const USUAL_PLACES: [&str; 6] =
    ["/usr/lib/jvm", "/usr/lib64/jvm", "/usr/java", "/opt/java", ".sdkman/candidates/java", ".jdks"];

/// The variables from which a JVM would take further options or classes.
const JAVA_VARIABLES: [&str; 4] = ["CLASSPATH", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];

pub(super) struct Jdk {
    home: PathBuf,
    /// The file `release`, which names the exact build.
    pub description: String,
}

impl Jdk {
    /// Searches `JAVA_HOME`, `PATH` and the usual directories for a JDK that can run a release.
    pub fn find(release: Release) -> Result<Jdk, Problem> {
        let mut homes = Vec::from_iter(std::env::var_os("JAVA_HOME").map(PathBuf::from));
        for directory in std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()) {
            if let Ok(compiler) = directory.join("javac").canonicalize() {
                homes.extend(compiler.ancestors().nth(2).map(Path::to_owned));
            }
        }
        let user = std::env::home_dir().unwrap_or_else(|| "/".into());
        homes.extend(USUAL_PLACES.iter().flat_map(|place| entries(&user.join(place))));
        Jdk::choose(&homes, release)
    }

    /// Takes the first of the oldest fitting JDKs, so that installing a newer one changes no run.
    fn choose(homes: &[PathBuf], release: Release) -> Result<Jdk, Problem> {
        let mut fitting = Vec::new();
        for home in homes.iter().filter_map(|home| home.canonicalize().ok()) {
            let description = std::fs::read_to_string(home.join("release")).unwrap_or_default();
            let version = description.lines().find_map(|line| {
                line.strip_prefix("JAVA_VERSION=\"")?
                    .split(|letter: char| !letter.is_ascii_digit())
                    .next()?
                    .parse()
                    .ok()
            });
            if version.is_some_and(|version| runs_on_java(release, version))
                && home.join("bin/javac").is_file()
            {
                fitting.push((version, Jdk { home, description }));
            }
        }
        fitting.into_iter().min_by_key(|(version, _)| *version).map(|(_, jdk)| jdk).ok_or_else(|| {
            Problem::new(format!(
                "a JDK for Kafka {release} is missing: run `apt install openjdk-17-jdk-headless`, or set JAVA_HOME"
            ))
        })
    }

    pub fn command(&self, tool: &str) -> Command {
        let mut command = Command::new(self.home.join("bin").join(tool));
        for variable in JAVA_VARIABLES {
            command.env_remove(variable);
        }
        command
    }
}

/// Runs a command to its end. An error says that `purpose` has failed, and quotes the output.
pub(super) fn run(command: &mut Command, purpose: &str) -> Result<(), Problem> {
    let output = command
        .stdin(Stdio::null())
        .output()
        .map_err(|error| Problem::new(format!("{purpose} has failed: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    Err(failure(
        format!("{purpose} has failed"),
        &String::from_utf8_lossy(&[output.stderr, output.stdout].concat()),
    ))
}

/// Returns an error with the lines of a program's output that most likely say why it has failed.
pub(super) fn failure(what: String, output: &str) -> Problem {
    const SIGNS: [&str; 5] = ["ERROR", "FATAL", "Exception", "Error", "error:"];
    let mut lines =
        Vec::from_iter(output.lines().filter(|line| SIGNS.iter().any(|sign| line.contains(sign))));
    if lines.is_empty() {
        lines.extend(output.lines().next_back());
    }
    let mut problem = Problem::new(what);
    for line in lines.into_iter().take(2) {
        problem = problem.help(String::from_iter(line.chars().take(400)));
    }
    problem
}

/// Returns the function that turns an error of a file into a problem.
pub(super) fn of_file(path: &Path) -> impl Fn(io::Error) -> Problem {
    move |error| Problem::new(format!("{} cannot be used: {error}", path.display()))
}

/// Returns the entries of a directory in order, and none if it does not exist.
pub(crate) fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut all = Vec::from_iter(
        std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()),
    );
    all.sort();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_jdk_serves_only_new_releases_and_only_without_an_older_one() {
        let top = tempfile::tempdir().unwrap();
        let homes = ["11.0.2", "25", "17.0.9"].map(|version| {
            let home = top.path().join(version);
            std::fs::create_dir_all(home.join("bin")).unwrap();
            std::fs::write(home.join("bin/javac"), "").unwrap();
            std::fs::write(home.join("release"), format!("JAVA_VERSION=\"{version}\"")).unwrap();
            home
        });
        assert!(Jdk::choose(&homes, Release::new(4, 4, 0)).unwrap().home.ends_with("17.0.9"));
        assert!(Jdk::choose(&homes[..2], Release::new(4, 4, 0)).unwrap().home.ends_with("25"));
        assert!(Jdk::choose(&homes[..2], Release::new(2, 8, 2)).is_err());
    }
}
