//! What was found becomes a file: the realised plan, in the style of any scenario, with the verdict that came out.
//!
//! Written beside its place and then renamed, so that a file is whole or not there. A file that is there and says something
//! else, of another search or somebody's own, is left as it is. Whether the directory can be written is asked before the
//! search begins.

use super::line::Line;
use super::trial::{Failure, Outcome};
use crate::scenario::file::Scenario;
use crate::scenario::problem::Problem;
use crate::scenario::write::write;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{Error, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// A directory for what is found.
#[derive(Clone, Debug)]
pub struct Found {
    directory: PathBuf,
}

impl Found {
    /// Makes the directory if it is not there, and tries it.
    ///
    /// # Errors
    /// If nothing can be written there.
    pub fn open(directory: &Path) -> Result<Found, Problem> {
        let found = Found { directory: directory.to_owned() };
        let place = directory.display();
        let refused = |what: String| {
            Problem::new(what).help("what is found goes there; `--found DIRECTORY` names another one")
        };
        if directory.is_file() {
            return Err(refused(format!("{place} is a file; expected a directory")));
        }
        std::fs::create_dir_all(directory)
            .map_err(|error| refused(format!("the directory {place} cannot be made: {error}")))?;
        let probe = aside(&directory.join("probe"));
        let probed = std::fs::write(&probe, b"").and_then(|()| std::fs::remove_file(&probe));
        let cannot = |error: Error| refused(format!("nothing can be written to {place}: {error}"));
        probed.map(|()| found).map_err(cannot)
    }

    /// Writes a failing trial. Returns the file's name.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn keep(&self, outcome: &Outcome, failure: &Failure) -> Result<PathBuf, Problem> {
        self.write(&name(failure), &titled(outcome, failure))
    }

    /// Writes a scenario as `NAME.json`; as `NAME-2.json` and so on, if there is one that says something else. Returns the
    /// file's name.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(&self, name: &str, scenario: &Scenario) -> Result<PathBuf, Problem> {
        let text = write(scenario);
        let mut path = self.directory.join(format!("{name}.json"));
        let mut number = 1;
        // What is there and cannot be read is what `write_whole` complains of.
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

/// A name beside a file's that nobody else writes to: searches on several machines may have one directory. It is random, since
/// processes in containers all have the same id.
fn aside(path: &Path) -> PathBuf {
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    path.with_file_name(format!(".{name}.{:016x}.part", RandomState::new().hash_one(std::process::id())))
}

/// Writes a text to a path. Every command writes its output files with this function.
///
/// A regular file is written whole or not at all: next to its place, and then renamed. A symbolic link is followed and stays a link.
/// A pipe or a device is opened and written.
///
/// # Errors
/// If it cannot be written.
pub fn write_whole(path: &Path, text: &str) -> Result<(), Problem> {
    let target = link_target(path);
    // The link of an open file descriptor leads to no path if the file was deleted.
    let is_replaceable = if path.exists() { target.is_file() } else { !target.is_symlink() };
    let written = if is_replaceable { replace(&target, text) } else { write_in_place(path, text) };
    written.map_err(|error| Problem::new(format!("{} cannot be written: {error}", path.display())))
}

fn replace(file: &Path, text: &str) -> Result<(), Error> {
    let part = aside(file);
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
        // As on standard output, the reader of a pipe may stop early.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// The end of a chain of symbolic links, which need not exist. For a loop of links, one of the links.
pub(crate) fn link_target(path: &Path) -> PathBuf {
    /// The limit of Linux.
    const MOST_LINKS: usize = 40;
    let mut target = path.to_owned();
    for _ in 0..MOST_LINKS {
        let Ok(next) = target.read_link() else { break };
        target.pop();
        target.push(next);
    }
    target
}

/// Whether a path leads to a pipe or a device. It has no content to protect, and reading it may block.
pub(crate) fn is_stream(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

/// What the file of a failing trial is called, without its ending.
pub fn name(failure: &Failure) -> String {
    let Line { era, profile, seed, .. } = &failure.line;
    format!("{era}-{profile}-{seed}")
}

/// The replay line of a failing trial. It ends with `fails=` and the first violated property, so that `trial replay` can tell
/// whether a later version still reproduces this failure.
pub(crate) fn replay_line(outcome: &Outcome, failure: &Failure) -> String {
    let fails = outcome.fails_by.first().map(|property| format!(" fails={property}"));
    format!("{}{}", failure.line, fails.unwrap_or_default())
}

/// The realised plan of a failing trial, which says where it is from and how it fails.
pub fn titled(outcome: &Outcome, failure: &Failure) -> Scenario {
    let mut scenario = failure.scenario.clone();
    let line = &failure.line;
    scenario.title = format!("Found: {} in {}", outcome.fails_by.join(", "), line.era);
    scenario.about = vec![replay_line(outcome, failure)];
    // The first of what was asked for: others may have come before.
    let mut violations = failure.violations.iter();
    if let Some(first) = violations.find(|violation| outcome.fails_by.contains(&violation.property)) {
        let moment = format!("At {} ms, event {}: {}.", first.at.millis(), first.event.0, first.property);
        scenario.about.extend([moment].into_iter().chain(first.report.iter().cloned()));
    }
    scenario
}
