//! Asks Docker or Podman about the images that it has.

use super::config::Config;
use crate::host::unsupervised::spawn_unsupervised;
use serde::Deserialize;
use std::io::{self, Read, Seek};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The time in which an engine answers a question, and in which it saves an image.
const TIME_TO_ANSWER: Duration = Duration::from_secs(20);
const TIME_TO_SAVE: Duration = Duration::from_secs(1800);

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The most bytes of an answer.
const LONGEST_ANSWER: u64 = 10 << 20;

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Engine {
    Docker,
    Podman,
}

/// An image that an engine has.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Inspected {
    /// It changes whenever the image does.
    pub id: String,
    pub config: Option<Config>,
}

fn text_of(mut file: std::fs::File) -> io::Result<String> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.take(LONGEST_ANSWER).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Runs a command, and returns what it has printed.
///
/// # Errors
/// If it cannot be started, takes longer than `limit`, or fails. Then the error has the last line of its errors.
pub(crate) fn answer_of(command: &mut Command, limit: Duration) -> io::Result<String> {
    let output = tempfile::tempfile()?;
    let errors = tempfile::tempfile()?;
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(errors.try_clone()?);
    let mut child = spawn_unsupervised(command)?;
    let deadline = Instant::now() + limit;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if Instant::now() >= deadline {
            child.kill()?;
            child.wait()?;
            return Err(io::Error::new(
                io::ErrorKind::TimedOut,
                format!("it takes over {} s", limit.as_secs()),
            ));
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    if status.success() {
        return text_of(output);
    }
    let errors = text_of(errors)?;
    let last_line = errors.lines().map(str::trim).rfind(|line| !line.is_empty());
    Err(io::Error::other(last_line.map_or_else(|| format!("it ends with {status}"), str::to_owned)))
}

impl Engine {
    pub const ALL: [Engine; 2] = [Engine::Docker, Engine::Podman];

    pub fn program(self) -> &'static str {
        match self {
            Engine::Docker => "docker",
            Engine::Podman => "podman",
        }
    }

    fn ask(self, arguments: &[&str]) -> io::Result<String> {
        answer_of(Command::new(self.program()).args(arguments), TIME_TO_ANSWER)
    }

    /// Checks that the engine is installed and answers. Docker's client is often installed without its daemon.
    ///
    /// # Errors
    /// Why it does not. The kind is [`io::ErrorKind::NotFound`] if it is not installed.
    pub fn check(self) -> io::Result<()> {
        self.ask(&["images", "--quiet"]).map(drop)
    }

    /// Returns `None` unless the engine answers, and has the image.
    pub fn inspect(self, name: &str) -> Option<Inspected> {
        let answer = self.ask(&["image", "inspect", "--", name]).ok()?;
        serde_json::from_str::<Vec<Inspected>>(&answer).ok()?.pop()
    }

    pub(super) fn save(self, image: &Inspected, archive: &Path) -> io::Result<()> {
        let mut command = Command::new(self.program());
        command.args(["save", "--output"]).arg(archive).args(["--", &image.id]);
        answer_of(&mut command, TIME_TO_SAVE).map(drop)
    }
}
