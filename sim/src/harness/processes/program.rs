//! The user's command as instances run it: its arguments, its environment, and where its output goes.

use super::directory::RunDirectory;
use crate::gateway::Addresses;
use crate::gateway::security::{Security, Users};
use crate::harness::history::Printed;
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

/// The number of lines at the end of an instance's output that a history keeps.
const LAST_LINES: usize = 12;

/// Where the instances print.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Output {
    /// Into a file for each instance.
    Captured,
    /// Where Trial itself prints.
    Shared,
}

/// Returns the command `words`, with all that it needs to connect in its environment.
pub(crate) fn command_for(words: &[OsString], addresses: &Addresses, security: &Security) -> Command {
    let (program, arguments) = words.split_first().expect("a command has a program");
    let mut command = Command::new(program);
    command.args(arguments).env("TRIAL_CONTROL", &addresses.control);
    for name in ["BOOTSTRAP_SERVERS", "KAFKA_BOOTSTRAP_SERVERS"] {
        command.env(name, addresses.bootstrap());
    }
    if let Some(token) = &addresses.token {
        command.env("TRIAL_TOKEN", token);
    }
    command.envs(security.environment.iter().cloned());
    command
}

/// Replaces a placeholder such as `{dir}`, unless it is part of a shell's variable, as in `${dir}`.
fn replaced(word: &OsStr, placeholder: &str, value: &str) -> OsString {
    let Some(text) = word.to_str() else { return word.to_owned() };
    let variable = format!("${placeholder}");
    let parts: Vec<String> = text.split(&variable).map(|part| part.replace(placeholder, value)).collect();
    parts.join(&variable).into()
}

/// The command of a service or test, and the temporary directory of one run of it.
pub(crate) struct Program {
    words: Vec<OsString>,
    /// Has the output and the recording.
    directory: TempDir,
    /// Has the program's own files, until the run is over.
    data: Option<RunDirectory>,
    output: Output,
}

impl Program {
    /// The beginning of the random name of the directory with the output and the recording.
    pub const PREFIX: &str = "trial-output-";

    /// # Errors
    /// If no temporary directory can be created.
    pub fn new(words: &[OsString], seed: u64, output: Output) -> Result<Program, Problem> {
        let create = || {
            let directory = Builder::new().prefix(Program::PREFIX).tempdir()?;
            let data = RunDirectory::create(seed)?;
            Ok(Program { words: words.to_vec(), directory, data: Some(data), output })
        };
        create().map_err(|error: io::Error| {
            Problem::new(format!("no temporary directory can be created: {error}"))
        })
    }

    pub fn data(&self) -> &RunDirectory {
        self.data.as_ref().expect("the run is not over")
    }

    /// Removes the program's own directory, so that the next run of the seed gets the same path.
    pub fn remove_data(&mut self) {
        self.data = None;
    }

    /// Returns the path for the recording of the run, which is removed with this value.
    pub fn session_file(&self) -> PathBuf {
        self.directory.path().join("session")
    }

    /// Returns the path for the system calls of the run, which is removed with this value.
    pub fn trace_file(&self) -> PathBuf {
        self.directory.path().join("calls")
    }

    /// Returns the file with the output of all processes of an instance.
    pub fn output_of(&self, instance: InstanceId) -> PathBuf {
        self.directory.path().join(format!("instance-{}.log", instance.0))
    }

    /// Returns the instances whose output was captured.
    pub fn instances(&self) -> impl Iterator<Item = InstanceId> {
        (1..).map(InstanceId).take_while(|instance| self.output_of(*instance).exists())
    }

    /// Returns the end of each instance's output.
    pub fn printed(&self) -> Vec<Printed> {
        self.instances()
            .map(|instance| Printed { instance, last_lines: last_lines(&self.output_of(instance)) })
            .collect()
    }

    /// Removes the passwords of `users` from the output of all instances.
    ///
    /// # Errors
    /// If a file cannot be rewritten.
    pub fn hide_passwords(&self, users: &Users) -> Result<(), Problem> {
        if users.is_empty() {
            return Ok(());
        }
        let hide = |path: PathBuf| {
            let mut hidden = BufWriter::new(Builder::new().tempfile_in(&self.directory)?);
            for line in BufReader::new(File::open(&path)?).split(b'\n') {
                writeln!(hidden, "{}", users.hidden_in(&String::from_utf8_lossy(&line?)))?;
            }
            hidden.into_inner()?.persist(path).map(drop).map_err(io::Error::from)
        };
        let hidden = self.instances().try_for_each(|instance| hide(self.output_of(instance)));
        hidden.map_err(|error| {
            Problem::new(format!("the passwords cannot be removed from the command's output: {error}"))
        })
    }

    /// Returns the command for one process of an instance. `alias` is the path at which it sees the run's directory.
    pub(super) fn command(
        &self,
        instance: InstanceId,
        addresses: &Addresses,
        security: &Security,
        alias: Option<&Path>,
    ) -> io::Result<Command> {
        let number = instance.0.to_string();
        let seen = alias.unwrap_or(self.data().path());
        let shared = seen.join(RunDirectory::SHARED);
        let own = seen.join(self.data().of_instance(instance)?);
        let values = [
            ("{bootstrap}", addresses.bootstrap()),
            ("{instance}", number.clone()),
            ("{dir}", shared.to_string_lossy().into_owned()),
            ("{instance-dir}", own.to_string_lossy().into_owned()),
        ];
        let mut words = self.words.clone();
        for word in &mut words {
            for (placeholder, value) in &values {
                *word = replaced(word, placeholder, value);
            }
        }
        let mut command = command_for(&words, addresses, security);
        command.env("TRIAL_INSTANCE", &number).env("TRIAL_DIR", shared).env("TRIAL_INSTANCE_DIR", own);
        command.stdin(Stdio::null());
        // Python buffers what it prints to a file, and a kill would lose it.
        if self.output == Output::Captured {
            command.env("PYTHONUNBUFFERED", "1");
        }
        // `go test` would otherwise report the result of the first seed for all others.
        let flags = std::env::var("GOFLAGS").unwrap_or_default();
        command.env("GOFLAGS", format!("-count=1 {flags}").trim_end());
        Ok(command)
    }

    /// Opens the file for the output of an instance, if its output is captured.
    pub(super) fn open_output(&self, instance: InstanceId) -> io::Result<Option<File>> {
        match self.output {
            Output::Captured => {
                File::options().create(true).append(true).open(self.output_of(instance)).map(Some)
            }
            Output::Shared => Ok(None),
        }
    }

    pub(super) fn name(&self) -> &OsStr {
        &self.words[0]
    }
}

/// Returns the last lines of a file that are not empty.
fn last_lines(path: &Path) -> Vec<String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
        file.take(TAIL_BYTES).read_to_end(&mut bytes)
    });
    let text = String::from_utf8_lossy(if read.is_ok() { &bytes } else { &[] });
    let lines: Vec<&str> = text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
    lines[lines.len().saturating_sub(LAST_LINES)..].iter().map(|line| (*line).to_owned()).collect()
}
