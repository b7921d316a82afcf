//! Writes a session to a file while it runs.
//!
//! Each input is written before it is applied, without a buffer. If the process is killed or panics, the file
//! therefore has every input that the cluster has seen.

use super::file::{self, Entry, HEADER, Hashes};
use super::journal::{Journal, Tap};
use super::snapshot::Snapshot;
use crate::harness::backend::{Input, Output};
use crate::harness::plan::Setup;
use kafka::time::{Micros, Time};
use simulator::language::syntax::problem::Problem;
use simulator::simulation::World;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::Xxh3;

/// The virtual time between two checkpoints if a client or a test is active.
const BUSY_INTERVAL: Micros = Micros(100_000);

/// The virtual time between two checkpoints if there is no input and no output.
const IDLE_INTERVAL: Micros = Micros(1_000_000);

/// The hash of what real clients have received.
#[derive(Default)]
pub(super) struct ResponseHash(Xxh3);

impl ResponseHash {
    pub fn add(&mut self, output: &Output) {
        match output {
            Output::Response { connection, pieces } => {
                self.0.update(&connection.to_be_bytes());
                for piece in pieces {
                    self.0.update(piece);
                }
            }
            Output::Login { connection, outcome } => {
                self.0.update(&connection.to_be_bytes());
                self.0.update(format!("{outcome:?}").as_bytes());
            }
            Output::Close { connection, .. } => self.0.update(&(!connection).to_be_bytes()),
            _ => {}
        }
    }

    /// Combines this hash of the responses and the hash of the cluster's events into [`Hashes`].
    pub fn with_events(&self, events: u64) -> Hashes {
        Hashes { events, responses: self.0.digest() }
    }
}

/// A session file that is being written.
pub(crate) struct Writer {
    path: PathBuf,
    /// The file to which `trial serve --record` writes. `None` after the recording has stopped.
    file: Option<File>,
    size: u64,
    /// The largest size of the file, in bytes.
    limit: u64,
    /// Why recording has stopped, until that is reported to the user.
    warning: Option<String>,
    entry: Vec<u8>,
}

impl Writer {
    /// Creates a session file that only its owner can read, and that grows to at most `limit` bytes.
    ///
    /// # Errors
    /// If the file cannot be written, or if `path` exists and is neither an empty file nor a session file.
    pub fn create(path: &Path, limit: u64) -> Result<Writer, Problem> {
        let name = path.display();
        let is_empty = |known: &std::fs::Metadata| known.is_file() && known.len() == 0;
        if path.metadata().is_ok_and(|known| !is_empty(&known)) && !file::is_session(path) {
            return Err(Problem::new(format!("{name} already exists, and is not a session file"))
                .help("Trial overwrites only session files; choose another name"));
        }
        let first_line = file::first_line();
        let created =
            create_private(path).and_then(|mut file| file.write_all(first_line.as_bytes()).map(|()| file));
        let file = created.map_err(|error| Problem::new(format!("{name} cannot be written: {error}")))?;
        let size = first_line.len() as u64;
        Ok(Writer { path: path.to_owned(), file: Some(file), size, limit, warning: None, entry: Vec::new() })
    }

    /// Replays a session, and appends it with the hashes of this replay.
    ///
    /// # Errors
    /// If the session does not start, or the file cannot be written.
    pub fn append(&mut self, journal: &Journal) -> Result<Snapshot, Problem> {
        let mut recorder = Recorder::begin(self, &journal.setup);
        let snapshot = journal.play(&|_| (), &mut |_, _| (), &mut recorder)?;
        recorder.end(snapshot.result.hash);
        self.take_warning().map_or(Ok(snapshot), |warning| Err(Problem::new(warning)))
    }

    /// Returns why recording has stopped, once. The session itself continues.
    pub fn take_warning(&mut self) -> Option<String> {
        self.warning.take()
    }

    /// Returns whether the file has every entry so far.
    fn is_recording(&self) -> bool {
        self.file.is_some()
    }

    fn write(&mut self, at: Time, entry: &Entry) {
        let Some(file) = &mut self.file else { return };
        entry.encode(at, &mut self.entry);
        self.size += self.entry.len() as u64;
        // Leave room for the `Entry::Limit` that ends a full file.
        let is_full = self.size + HEADER as u64 > self.limit;
        if is_full {
            Entry::Limit.encode(at, &mut self.entry);
        }
        let written = match entry {
            Entry::Setup(_) if is_full => Ok(()),
            _ => file.write_all(&self.entry),
        };
        let reason = match written {
            Err(error) => format!("cannot be written: {error}"),
            Ok(()) if is_full => {
                format!("has reached its limit of {} MiB (`--record-limit`)", self.limit >> 20)
            }
            Ok(()) => return,
        };
        self.file = None;
        self.warning = Some(format!("recording has stopped, because {} {reason}", self.path.display()));
    }
}

#[cfg(unix)]
fn create_private(path: &Path) -> std::io::Result<File> {
    use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
    let file = File::options().write(true).create(true).truncate(false).mode(0o600).open(path)?;
    // `mode(0o600)` applies only to a new file, so set the permissions of an existing file too.
    file.set_permissions(std::fs::Permissions::from_mode(0o600))?;
    file.set_len(0)?;
    Ok(file)
}

#[cfg(not(unix))]
fn create_private(path: &Path) -> std::io::Result<File> {
    File::create(path)
}

/// Writes the inputs of one cluster, and periodic checkpoints, to a session file.
pub(super) struct Recorder<'a> {
    pub writer: &'a mut Writer,
    responses: ResponseHash,
    now: Time,
    last_checkpoint: Time,
    /// The time from the last checkpoint to the next.
    interval: Micros,
}

impl<'a> Recorder<'a> {
    pub fn begin(writer: &'a mut Writer, setup: &Setup) -> Recorder<'a> {
        writer.write(Time::ZERO, &Entry::Setup(Box::new(setup.clone())));
        Recorder {
            writer,
            responses: ResponseHash::default(),
            now: Time::ZERO,
            last_checkpoint: Time::ZERO,
            interval: Micros::ZERO,
        }
    }

    /// Writes a checkpoint if one is due. Call this whenever all outputs were taken.
    pub fn checkpoint(&mut self, world: &World) {
        self.now = world.now();
        if self.writer.is_recording() && self.now >= self.last_checkpoint + self.interval {
            self.last_checkpoint = self.now;
            self.interval = IDLE_INTERVAL;
            self.writer.write(self.now, &Entry::Checkpoint(self.responses.with_events(world.hash())));
        }
    }

    /// `events` is the final hash of the cluster.
    pub fn end(self, events: u64) {
        self.writer.write(self.now, &Entry::End(self.responses.with_events(events)));
    }
}

impl Tap for Recorder<'_> {
    fn on_input(&mut self, now: Time, input: &Input) {
        self.interval = self.interval.min(BUSY_INTERVAL);
        self.writer.write(now, &Entry::Input(input.clone()));
    }

    fn on_output(&mut self, output: &Output) {
        if self.writer.is_recording() {
            self.responses.add(output);
        }
        // If `trial serve` is killed, its recording replays only up to the time of the last entry. Write an entry with
        // the current hashes as soon as the steps of a control request are done, so that the replay completes them.
        let is_list_done = matches!(output, Output::StepsDone { .. });
        self.interval = self.interval.min(if is_list_done { Micros::ZERO } else { BUSY_INTERVAL });
    }

    fn on_pause(&mut self, world: &World, _: usize) -> Option<Time> {
        self.checkpoint(world);
        None
    }
}
