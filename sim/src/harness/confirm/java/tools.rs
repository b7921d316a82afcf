//! Finds the JDK, and runs it and Maven in real time.

use simulator::scenarios::problem::Problem;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Later versions of Java lack methods that Kafka before 4.0 calls, and earlier ones cannot run 4.0.
const JAVA_VERSION: &str = "17";

/// The variables from which a JVM would take further options or classes.
const JAVA_VARIABLES: [&str; 4] = ["CLASSPATH", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];

pub(super) struct Jdk {
    home: PathBuf,
    /// The file `release`, which names the exact build.
    pub description: String,
}

impl Jdk {
    /// Takes the first JDK 17 of `JAVA_HOME` and `PATH`.
    pub fn find() -> Result<Jdk, Problem> {
        let mut homes = Vec::from_iter(std::env::var_os("JAVA_HOME").map(PathBuf::from));
        for directory in std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()) {
            if let Ok(compiler) = directory.join("javac").canonicalize() {
                homes.extend(compiler.ancestors().nth(2).map(Path::to_owned));
            }
        }
        for home in homes.into_iter().filter_map(|home| home.canonicalize().ok()) {
            let description = std::fs::read_to_string(home.join("release")).unwrap_or_default();
            if description.contains(&format!("JAVA_VERSION=\"{JAVA_VERSION}"))
                && home.join("bin/javac").is_file()
            {
                return Ok(Jdk { home, description });
            }
        }
        Err(Problem::new(
            "the JDK of Java 17 is missing: run `apt install openjdk-17-jdk-headless`, or set JAVA_HOME",
        ))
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
