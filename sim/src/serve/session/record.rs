//! Writes a session to a file while it runs.
//!
//! Each input is written before it is applied, without a buffer. If the process is killed or panics, the file
//! therefore has every input that the cluster has seen.

use super::file::{self, Entry, HEADER, Hashes};
use super::{Inspection, Next, Observed, Output, Outside, Setup, Snapshot};
use kafka::time::{Micros, Time};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::validate::ValidScenario;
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
                pieces.iter().for_each(|piece| self.0.update(piece));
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

    /// Runs a session like [`super::run`], and appends it to the file. If recording stops, `outside` receives an
    /// [`Output::RecordingStopped`], and the session continues.
    ///
    /// # Errors
    /// If the scenario is invalid, or its cluster does not start.
    pub fn record(
        &mut self,
        setup: &Setup,
        prepare: &dyn Fn(&mut World),
        outside: &mut dyn Outside,
    ) -> Result<Snapshot, Problem> {
        self.write(Time::ZERO, &Entry::Setup(Box::new(setup.clone())));
        let mut recorder = Recorder {
            writer: self,
            outside,
            responses: ResponseHash::default(),
            now: Time::ZERO,
            last_checkpoint: Time::ZERO,
            interval: Micros::ZERO,
            is_at_checkpoint: false,
        };
        let snapshot = super::run(setup, prepare, &mut recorder)?;
        recorder.write(&Entry::End(recorder.responses.with_events(snapshot.result.hash)));
        Ok(snapshot)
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

/// Wraps another [`Outside`], and writes its inputs and periodic checkpoints to the session file.
struct Recorder<'a> {
    writer: &'a mut Writer,
    outside: &'a mut dyn Outside,
    responses: ResponseHash,
    now: Time,
    last_checkpoint: Time,
    /// The time from the last checkpoint to the next.
    interval: Micros,
    /// Whether the recorder itself has requested the next [`Outside::inspect`] call, to write a checkpoint.
    is_at_checkpoint: bool,
}

impl Recorder<'_> {
    fn write(&mut self, entry: &Entry) {
        self.writer.write(self.now, entry);
        self.pass_on_warning();
    }

    fn pass_on_warning(&mut self) {
        if let Some(warning) = self.writer.warning.take() {
            self.outside.output(Output::RecordingStopped(warning));
        }
    }
}

impl Outside for Recorder<'_> {
    fn next(&mut self, now: Time, due: Time) -> Next {
        self.now = now;
        self.pass_on_warning();
        if self.writer.is_recording() && now >= self.last_checkpoint + self.interval {
            self.is_at_checkpoint = true;
            return Next::Inspect;
        }
        let next = self.outside.next(now, due);
        if let Next::Input(input) = &next {
            self.interval = self.interval.min(BUSY_INTERVAL);
            self.write(&Entry::Input(input.clone()));
        }
        next
    }

    fn output(&mut self, output: Output) {
        if self.writer.is_recording() {
            self.responses.add(&output);
        }
        // If `trial serve` is killed, its recording replays only up to the time of the last entry. Write an entry with
        // the current hashes as soon as the steps of a control request are done, so that the replay completes them.
        let is_list_done = matches!(output, Output::StepsDone { .. });
        self.interval = self.interval.min(if is_list_done { Micros::ZERO } else { BUSY_INTERVAL });
        self.outside.output(output);
    }

    fn inspect(&mut self, ready: &ValidScenario, run: &Inspection<'_, '_>) {
        if !std::mem::take(&mut self.is_at_checkpoint) {
            return self.outside.inspect(ready, run);
        }
        (self.last_checkpoint, self.interval) = (self.now, IDLE_INTERVAL);
        self.write(&Entry::Checkpoint(self.responses.with_events(run.world().hash())));
    }

    fn observe(&mut self, world: &World, observed: Observed<'_>) {
        self.outside.observe(world, observed);
    }
}
