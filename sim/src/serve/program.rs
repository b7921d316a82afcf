//! The user's command as instances run it: its arguments, its environment, and where its output goes.

use super::security::{Security, Users};
use simulator::scenarios::problem::Problem;
use simulator::simulation::instances::InstanceId;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::{Builder, TempDir};

/// The most bytes at the end of an instance's output that are read for a message.
const TAIL_BYTES: u64 = 16 << 10;

/// The name of the directory in `TRIAL_DIR`.
const DATA: &str = "data";

/// The addresses under which a process reaches the cluster, and what it needs to connect.
pub(super) struct Addresses<'a> {
    pub bootstrap: &'a str,
    pub control: &'a str,
    pub token: Option<&'a str>,
    pub security: &'a Security,
}

impl Addresses<'_> {
    /// Returns the command `words`, with the addresses in its environment.
    pub fn command(&self, words: &[OsString]) -> Command {
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).env("TRIAL_CONTROL", self.control);
        command.envs([("BOOTSTRAP_SERVERS", self.bootstrap), ("KAFKA_BOOTSTRAP_SERVERS", self.bootstrap)]);
        command.envs(self.token.map(|token| ("TRIAL_TOKEN", token)));
        command.envs(self.security.environment.iter().cloned());
        command
    }
}

/// Replaces a placeholder such as `{dir}`, unless it is part of a shell's variable, as in `${dir}`.
fn replaced(word: &OsStr, (placeholder, value): (&str, &str)) -> OsString {
    let Some(text) = word.to_str() else { return word.to_owned() };
    let variable = format!("${placeholder}");
    let parts: Vec<String> = text.split(&variable).map(|part| part.replace(placeholder, value)).collect();
    parts.join(&variable).into()
}

/// Creates a temporary directory. Its name is the same in each run of a seed, unless another run is using it.
fn directory_of(seed: u64) -> io::Result<TempDir> {
    let mut all = (0..)
        .map(|number| Builder::new().prefix(&format!("trial-{seed}-{number:02}")).rand_bytes(0).tempdir());
    all.find(|one| !one.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists))
        .expect("a name is free")
}

/// The command of a service or test, and the temporary directory of one run of it.
pub(crate) struct Program {
    words: Vec<OsString>,
    /// Has the output and the recording.
    directory: TempDir,
    /// Has the program's own directory, until the run is over.
    data: Option<TempDir>,
    /// Whether the output goes to a file for each instance, instead of Trial's own output.
    is_captured: bool,
}

impl Program {
    /// # Errors
    /// If no temporary directory can be created.
    pub fn new(words: &[OsString], seed: u64, is_captured: bool) -> Result<Program, Problem> {
        let create = || {
            let (directory, data) = (Builder::new().prefix("trial-").tempdir()?, directory_of(seed)?);
            std::fs::create_dir(data.path().join(DATA))?;
            Ok(Program { words: words.to_vec(), directory, data: Some(data), is_captured })
        };
        create().map_err(|error: io::Error| {
            Problem::new(format!("no temporary directory can be created: {error}"))
        })
    }

    /// Removes the program's own directory, so that the next run of the seed gets the same path.
    pub fn remove_data(&mut self) {
        self.data = None;
    }

    /// Returns the path of a file that is removed with this value.
    pub fn temporary_file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Returns the file with the output of all processes of an instance.
    pub fn output_of(&self, instance: InstanceId) -> PathBuf {
        self.temporary_file(&format!("instance-{}.log", instance.0))
    }

    /// Returns the instances whose output was captured.
    pub fn instances(&self) -> impl Iterator<Item = InstanceId> {
        (1..).map(InstanceId).take_while(|instance| self.output_of(*instance).exists())
    }

    /// Removes the passwords of `users` from the output of all instances.
    ///
    /// # Errors
    /// If a file cannot be rewritten.
    pub fn hide_passwords(&self, users: &Users) -> Result<(), Problem> {
        let hide = |path: PathBuf| {
            let mut hidden = BufWriter::new(Builder::new().tempfile_in(&self.directory)?);
            for line in BufReader::new(File::open(&path)?).split(b'\n') {
                writeln!(hidden, "{}", users.hidden_in(&String::from_utf8_lossy(&line?)))?;
            }
            hidden.into_inner()?.persist(path).map(drop).map_err(io::Error::from)
        };
        let hidden = self
            .instances()
            .filter(|_| !users.is_empty())
            .try_for_each(|instance| hide(self.output_of(instance)));
        hidden.map_err(|error| {
            Problem::new(format!("the passwords cannot be removed from the command's output: {error}"))
        })
    }

    /// Returns the command for one process of an instance.
    pub(super) fn command(&self, instance: InstanceId, addresses: &Addresses<'_>) -> Command {
        let (number, data) =
            (instance.0.to_string(), self.data.as_ref().expect("the run is not over").path().join(DATA));
        let data = data.to_string_lossy();
        let values = [("{bootstrap}", addresses.bootstrap), ("{instance}", &number), ("{dir}", &data)];
        let own =
            |word: &OsString| values.into_iter().fold(word.clone(), |word, value| replaced(&word, value));
        let mut command = addresses.command(&self.words.iter().map(own).collect::<Vec<_>>());
        command.env("TRIAL_INSTANCE", &number).env("TRIAL_DIR", &*data).stdin(Stdio::null());
        // Python buffers what it prints to a file, and a kill would lose it.
        command.envs(self.is_captured.then_some(("PYTHONUNBUFFERED", "1")));
        // `go test` would otherwise report the result of the first seed for all others.
        let flags = std::env::var("GOFLAGS").unwrap_or_default();
        command.env("GOFLAGS", format!("-count=1 {flags}").trim_end());
        command
    }

    /// Opens the file for the output of an instance, if its output is captured.
    pub(super) fn open_output(&self, instance: InstanceId) -> io::Result<Option<File>> {
        self.is_captured
            .then(|| File::options().create(true).append(true).open(self.output_of(instance)))
            .transpose()
    }

    pub(super) fn name(&self) -> &OsStr {
        &self.words[0]
    }
}

pub(super) fn cannot_start(program: &OsStr, error: &io::Error) -> Problem {
    Problem::new(format!("the command `{}` cannot be started: {error}", program.display()))
}

/// Returns the last `count` lines of a file that are not empty.
pub(crate) fn last_lines(path: &Path, count: usize) -> Vec<String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
        file.take(TAIL_BYTES).read_to_end(&mut bytes)
    });
    let text = String::from_utf8_lossy(if read.is_ok() { &bytes } else { &[] });
    let lines: Vec<&str> = text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
    lines[lines.len().saturating_sub(count)..].iter().map(|line| (*line).to_owned()).collect()
}
