//! The user's commands as one run has them: their directories, and where their output goes.

use super::directory::{RunDirectory, Template};
use super::marks::Counter;
use super::script::{CAPTURE, Value, command_of, redirection};
use crate::gateway::authentication::Users;
use crate::gateway::{Addresses, Gateway};
use crate::harness::plan::system::{Form, Script, System};
use crate::harness::run_history::{Mark, Printed};
use crate::host::images::RUN_DIRECTORY;
use crate::host::{Capture, Container, InImage, ProcessId};
use kafka::collections::SortedMap;
use kafka::time::Time;
use simulator::base::real_programs::instance::InstanceId;
use simulator::language::syntax::problem::Problem;
use std::borrow::Cow;
use std::cell::RefCell;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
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

/// The file with the output of all processes of an instance, or of another part of a system.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogFile {
    pub instance: Option<InstanceId>,
    /// Whose output it is, as in `the server db`.
    pub owner: String,
    pub name: String,
}

/// What differs between the starts of one script.
#[derive(Default)]
pub(crate) struct Particulars {
    /// The placeholders besides `{dir}` and `{bootstrap}`.
    pub values: Vec<Value>,
    /// Further placeholders, each with the entry of the run's directory for whose path it stands.
    pub entries: Vec<(&'static str, String)>,
    pub capture: Option<Capture>,
    /// A process with the same image, whose processes the script must see.
    pub beside: Option<ProcessId>,
}

/// One start of a script.
pub(crate) struct Launch<'a> {
    pub script: &'a Script,
    pub particulars: Particulars,
    pub addresses: &'a Addresses,
    pub container: Container,
    pub log: &'a LogFile,
}

/// The commands of a run, and its temporary directories.
pub(crate) struct Program {
    pub system: Arc<System>,
    /// Has the output and the recording.
    directory: TempDir,
    /// Has the program's own files, until the run is over.
    data: Option<RunDirectory>,
    /// Whether those began as a copy of what the commands with `once` have left.
    pub is_prepared: bool,
    output: Output,
    /// Who has last run in each container.
    containers: RefCell<SortedMap<u32, String>>,
    logs: RefCell<Vec<LogFile>>,
    counters: RefCell<SortedMap<InstanceId, Counter>>,
}

impl Program {
    /// The beginning of the random name of the directory with the output and the recording.
    pub const PREFIX: &str = "trial-output-";

    /// # Errors
    /// If no temporary directory can be created.
    pub fn new(
        system: &Arc<System>,
        template: Option<&Template>,
        seed: u64,
        output: Output,
    ) -> Result<Program, Problem> {
        let create = || {
            let data = RunDirectory::create(seed)?;
            if let Some(template) = template {
                template.copy_to(&data)?;
            }
            Ok(Program {
                system: Arc::clone(system),
                directory: Builder::new().prefix(Program::PREFIX).tempdir()?,
                data: Some(data),
                is_prepared: template.is_some(),
                output,
                containers: RefCell::default(),
                logs: RefCell::default(),
                counters: RefCell::default(),
            })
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

    pub fn path_of(&self, log: &LogFile) -> PathBuf {
        self.directory.path().join(&log.name)
    }

    /// Returns the logs that were captured, those of instances first.
    pub fn logs(&self) -> Vec<LogFile> {
        let mut logs = self.logs.borrow().clone();
        logs.sort_by_key(|log| (log.instance.is_none(), log.instance));
        logs
    }

    /// Notes how far the log of an instance has come at the cluster's time `now`.
    pub(super) fn note_output(&self, instance: InstanceId, now: Time) {
        if let Some(counter) = self.counters.borrow_mut().get_mut(&instance) {
            counter.update(now);
        }
    }

    /// Copies a log. That of an instance gets the `marks`, which are in the order of time.
    ///
    /// # Errors
    /// If a file cannot be read or written.
    pub fn copy_log(&self, log: &LogFile, marks: &[Mark], to: &Path) -> io::Result<()> {
        let counters = self.counters.borrow();
        let Some(counter) = log.instance.and_then(|instance| counters.get(&instance)) else {
            return std::fs::copy(self.path_of(log), to).map(drop);
        };
        let mut copy = BufWriter::new(File::create(to)?);
        counter.growth.copy_with(marks, BufReader::new(File::open(self.path_of(log))?), &mut copy)?;
        copy.flush()
    }

    /// Returns who has last run in a container.
    pub fn owner_of(&self, container: u32) -> String {
        self.containers.borrow().get(&container).map_or("a process".to_owned(), String::clone)
    }

    /// Returns the end of each instance's output.
    pub fn printed(&self) -> Vec<Printed> {
        let of_instance = |log: LogFile| {
            let instance = log.instance?;
            let at = self.counters.borrow().get(&instance).and_then(|counter| counter.growth.last_line_at());
            Some(Printed { instance, last_lines: last_lines(&self.path_of(&log), 0), at })
        };
        self.logs().into_iter().filter_map(of_instance).collect()
    }

    /// Removes the secrets that `users` knows, and the passwords in URLs, from all logs.
    ///
    /// # Errors
    /// If a file cannot be rewritten.
    pub fn hide_passwords(&self, users: &Users) -> Result<(), Problem> {
        let hide = |path: PathBuf| {
            let mut hidden = BufWriter::new(Builder::new().tempfile_in(&self.directory)?);
            for line in BufReader::new(File::open(&path)?).split(b'\n') {
                let line = line?;
                match users.hidden_in(&String::from_utf8_lossy(&line)) {
                    Cow::Borrowed(_) => hidden.write_all(&line)?,
                    Cow::Owned(text) => hidden.write_all(text.as_bytes())?,
                }
                hidden.write_all(b"\n")?;
            }
            hidden.into_inner()?.persist(path).map(drop).map_err(io::Error::from)
        };
        let hidden = self.logs().iter().try_for_each(|log| hide(self.path_of(log)));
        hidden.map_err(|error| {
            Problem::new(format!("the passwords cannot be removed from the command's output: {error}"))
        })
    }

    /// Returns the container with a number, for a script.
    pub fn container(&self, number: u32, script: &Script, is_relayed: bool) -> Container {
        Container {
            number,
            is_relayed,
            address: script.part.and_then(|part| self.system.names.address_of(part)),
        }
    }

    /// # Errors
    /// If the command cannot be started.
    pub fn start(&self, launch: Launch<'_>, gateway: &mut Gateway<'_>) -> Result<ProcessId, Problem> {
        let Launch { script, particulars, addresses, container, log } = launch;
        let Particulars { mut values, mut entries, capture, beside } = particulars;
        let mut script = Cow::Borrowed(script);
        entries.push(("{dir}", RunDirectory::SHARED.to_owned()));
        // An image may have no shell, so the host redirects its command.
        if let Some(capture) = capture.as_ref().filter(|_| script.container.is_none()) {
            entries.push((CAPTURE, capture.entry.clone()));
            script = Cow::Owned(script.after(&redirection(capture)));
        }
        let seen = match script.container {
            Some(_) => Path::new(RUN_DIRECTORY),
            None => gateway.host.alias_of_directory().unwrap_or(self.data().path()),
        };
        for (placeholder, entry) in entries {
            values.push((placeholder, seen.join(entry).to_string_lossy().into_owned()));
        }
        let mut command = command_of(&script, &values, addresses, gateway.security);
        command.stdin(Stdio::null());
        // Python buffers what it prints to a file, and a kill would lose it.
        if self.output == Output::Captured {
            command.env("PYTHONUNBUFFERED", "1");
        }
        self.containers.borrow_mut().insert(container.number, log.owner.clone());
        let name = command.get_program().to_owned();
        let Some(contained) = &script.container else {
            self.prepare_for_machine(&mut command);
            let started = self.open(log).and_then(|output| gateway.host.spawn(command, output, container));
            return started.map_err(|error| {
                Problem::new(format!("the command `{}` cannot be started: {error}", name.display()))
            });
        };
        command.current_dir(&contained.directory);
        let values = gateway.security.environment.iter().map(|(_, value)| PathBuf::from(value));
        let start = InImage {
            contained,
            instance: log.instance.map_or(1, |instance| instance.number),
            beside,
            capture: capture.as_ref(),
            shown_files: values.filter(|path| path.is_absolute() && path.is_file()).collect(),
        };
        let started = self.open(log).and_then(|output| {
            gateway.host.spawn_in_image(
                command,
                output.expect("a system's output is captured"),
                container,
                start,
            )
        });
        started.map_err(|error| {
            let problem = Problem::new(format!(
                "{}: `{}` cannot be started in its image: {error}",
                log.owner,
                name.display()
            ));
            match (&script.form, error.kind()) {
                (Form::Shell(_), io::ErrorKind::NotFound) => {
                    problem.help("a text needs `sh`; give a list of words as `command` or `ready`")
                }
                (Form::Words(_), io::ErrorKind::NotFound) => problem
                    .help("the image lacks that file, or the interpreter or loader that the file names"),
                _ => problem,
            }
        })
    }

    fn prepare_for_machine(&self, command: &mut Command) {
        if let Some(directory) = &self.system.directory {
            command.current_dir(directory).env("PWD", directory);
        }
        // `go test` would otherwise report the result of the first seed for all others.
        let own_flags = command.get_envs().find(|(name, _)| *name == "GOFLAGS").and_then(|(_, flags)| flags);
        let flags = own_flags.map(Into::into).or_else(|| std::env::var_os("GOFLAGS")).unwrap_or_default();
        command.env("GOFLAGS", format!("-count=1 {}", flags.display()).trim_end());
    }

    /// Opens a log, if the output is captured.
    fn open(&self, log: &LogFile) -> io::Result<Option<File>> {
        if self.output == Output::Shared {
            return Ok(None);
        }
        let file = File::options().create(true).append(true).open(self.path_of(log))?;
        let mut logs = self.logs.borrow_mut();
        if logs.iter().all(|known| known.name != log.name) {
            logs.push(log.clone());
            if let Some(instance) = log.instance {
                self.counters.borrow_mut().insert(instance, Counter::new(File::open(self.path_of(log))?));
            }
        }
        Ok(Some(file))
    }
}

/// Returns the last lines of a file that are not empty, from the byte `start` on.
pub(super) fn last_lines(path: &Path, start: u64) -> Vec<String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES).max(start)))?;
        file.take(TAIL_BYTES).read_to_end(&mut bytes)
    });
    let text = String::from_utf8_lossy(if read.is_ok() { &bytes } else { &[] });
    let lines: Vec<&str> = text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
    lines[lines.len().saturating_sub(LAST_LINES)..].iter().map(|line| (*line).to_owned()).collect()
}
