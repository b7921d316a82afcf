//! Writes failing trials as scenario files: the steps that were executed, with the failure as the expected result.
//!
//! A file is written under a temporary name and then renamed, so it is either complete or absent. An existing file with
//! different content, whether from another `trial explore` command or from the user, is never overwritten. The
//! directory is checked for write access before the first trial.

use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::trials::line::Line;
use simulator::trials::trial::{Failure, Outcome};
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{Error, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The directory to which the scenarios of failing trials are written.
#[derive(Clone, Debug)]
pub struct Found {
    directory: PathBuf,
}

impl Found {
    /// Creates the directory if it does not exist, and checks that it is writable.
    ///
    /// # Errors
    /// If the directory cannot be created or written to.
    pub fn open(directory: &Path) -> Result<Found, Problem> {
        let found = Found { directory: directory.to_owned() };
        let path = directory.display();
        let refused = |what: String| {
            Problem::new(what).help(
                "failing scenarios are written to that directory; choose a different directory with `--found DIRECTORY`",
            )
        };
        if directory.is_file() {
            return Err(refused(format!("{path} is a file; expected a directory")));
        }
        std::fs::create_dir_all(directory)
            .map_err(|error| refused(format!("cannot create the directory {path}: {error}")))?;
        let probe = temporary_path(&directory.join("probe"));
        let probed = std::fs::write(&probe, b"").and_then(|()| std::fs::remove_file(&probe));
        let cannot = |error: Error| refused(format!("cannot write to the directory {path}: {error}"));
        probed.map(|()| found).map_err(cannot)
    }

    /// Writes the scenario of a failing trial to a file. Returns the path of the file.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn save_failure(&self, outcome: &Outcome, failure: &Failure) -> Result<PathBuf, Problem> {
        self.save(&name(failure), &titled(outcome, failure))
    }

    /// Writes a scenario as `NAME.json`, or as `NAME-2.json` and so on if that file exists with different content.
    /// Returns the path of the file.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn save(&self, name: &str, scenario: &Scenario) -> Result<PathBuf, Problem> {
        let text = write(scenario);
        let mut path = self.directory.join(format!("{name}.json"));
        let mut number = 1;
        // Try numbered file names until one is unused or already has this content. Also stop at a file that cannot be
        // read: the later attempt to write that file reports the error.
        while !is_stream(&path)
            && let Ok(known) = std::fs::read(&path)
        {
            if known == text.as_bytes() {
                return Ok(path);
            }
            number += 1;
            path = self.directory.join(format!("{name}-{number}.json"));
        }
        write_whole(&path, &text)?;
        Ok(path)
    }
}

/// Returns a unique temporary path next to `path`, since `trial explore` processes on several machines may share one
/// directory. The name is random because processes in containers can all have the same process id.
fn temporary_path(path: &Path) -> PathBuf {
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    path.with_file_name(format!(".{name}.{:016x}.part", RandomState::new().hash_one(std::process::id())))
}

/// Writes a text to a path. Every command writes its output files with this function.
///
/// A regular file is written atomically: to a temporary file next to it, which is then renamed. A symbolic link is
/// followed and stays a link. A pipe or a device is opened and written.
///
/// # Errors
/// If the file cannot be written.
pub fn write_whole(path: &Path, text: &str) -> Result<(), Problem> {
    let target = link_target(path);
    // If the path is a regular file or does not exist yet, write a temporary file and rename it, which is atomic.
    // Otherwise write directly to the path, because a rename may be impossible. For example, `/dev/stdout` may link to
    // an open file that has been deleted.
    let is_replaceable = if path.exists() { target.is_file() } else { !target.is_symlink() };
    let written = if is_replaceable { replace(&target, text) } else { write_in_place(path, text) };
    let file = path.display();
    written.map_err(|error| Problem::new(format!("{file} cannot be written: {error}")))
}

fn replace(file: &Path, text: &str) -> Result<(), Error> {
    let part = temporary_path(file);
    let fill = |mut new: File| {
        if let Ok(old) = file.metadata() {
            new.set_permissions(old.permissions())?;
        }
        new.write_all(text.as_bytes()).and_then(|()| new.sync_data())
    };
    File::create(&part).and_then(fill).and_then(|()| std::fs::rename(&part, file)).inspect_err(|_| {
        let _ = std::fs::remove_file(&part);
    })
}

fn write_in_place(path: &Path, text: &str) -> Result<(), Error> {
    match File::options().write(true).open(path)?.write_all(text.as_bytes()) {
        // A broken pipe is not an error: the process that reads the pipe may exit early.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// Returns the path at the end of a chain of symbolic links. That path need not exist. For a loop of links, returns one
/// of the links.
pub fn link_target(path: &Path) -> PathBuf {
    /// The maximum number of symbolic links that Linux follows.
    const MOST_LINKS: usize = 40;
    let mut target = path.to_owned();
    for _ in 0..MOST_LINKS {
        let Ok(next) = target.read_link() else { break };
        target.pop();
        target.push(next);
    }
    target
}

/// Returns whether a path is a pipe or a device. Such a path has no content that could be overwritten, and reading it
/// may block.
pub fn is_stream(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

/// Returns the name, without the extension, of the file in which the scenario of a failing trial is saved.
pub fn name(failure: &Failure) -> String {
    let Line { era, profile, seed, .. } = &failure.line;
    format!("{era}-{profile}-{seed}")
}

/// Returns the replay line that reproduces a failing trial. The line ends with `fails=` and the first violated
/// property. This lets a later version of Trial check whether it still reproduces the failure.
pub fn replay_line(outcome: &Outcome, failure: &Failure) -> String {
    let fails = outcome.fails_by.first().map(|property| format!(" fails={property}"));
    format!("{}{}", failure.line, fails.unwrap_or_default())
}

/// Returns a scenario with the steps that a failing trial executed. The scenario's title and description (`about`) say
/// how the run was generated and how it fails.
pub fn titled(outcome: &Outcome, failure: &Failure) -> Scenario {
    let mut scenario = failure.scenario.clone();
    scenario.title = format!("Found: {} in {}", outcome.fails_by.join(", "), failure.line.era);
    scenario.about = vec![replay_line(outcome, failure)];
    // Describe the first violation that makes the trial fail. Skip violations of properties that the user did not ask
    // to check, even if they happened earlier.
    let mut violations = failure.violations.iter();
    if let Some(first) = violations.find(|violation| outcome.fails_by.contains(&violation.property)) {
        let at = first.at.millis();
        scenario.about.push(format!("At {at} ms, event {}: {}.", first.event.0, first.property));
        scenario.about.extend_from_slice(&first.report);
    }
    scenario
}
