//! Starts a command as a traced process. If the system allows it, the process has its own namespaces for process ids,
//! mounts and IPC.

use crate::files::walk::{Visited, follow, follow_program};
use crate::launch::steps::{OnFailure, Script, Step, Strings, c_path};
use crate::launch::{Init, Launch};
use crate::linux::tracee::{Stop, Tracee, field};
use crate::linux::waiter::Waiter;
use crate::start::filter;
use crate::state::caveat::Caveat;
use crate::state::descriptors::{FILE_LIMITS, STARTING};
use crate::state::random::Seed;
use crate::state::stalls;
use crate::state::{ContainerId, FileId, Group, GroupId};
use crate::{Command, Exit, NEVER, Supervisor, arch};
use nix::errno::Errno;
use nix::unistd::{AccessFlags, access, getegid, geteuid};
use std::collections::BTreeMap;
use std::ffi::{CString, OsStr};
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;

/// The process ids in a namespace start at a random number in this range. Programs use theirs as a unique name.
const FIRST_IDS: std::ops::Range<u64> = 1_000..30_000;

pub struct Spawner {
    filter: seccompiler::BpfProgram,
    pub has_namespaces: bool,
    /// Whether the machine can hide the processor's instructions for random numbers.
    pub hides_entropy: bool,
    /// The number of groups that were started in each container.
    starts: BTreeMap<ContainerId, u32>,
}

impl Spawner {
    pub fn new(has_namespaces: bool, is_traced: bool, is_crowded: bool) -> io::Result<Spawner> {
        crate::start::exec::vdso_functions()?;
        let hides_entropy = arch::can_hide_entropy();
        Ok(Spawner {
            hides_entropy,
            filter: filter::program(is_traced, is_crowded, hides_entropy).map_err(io::Error::other)?,
            has_namespaces,
            starts: BTreeMap::new(),
        })
    }
}

fn namespace_flags() -> i32 {
    // Root needs no user namespace, in which it could not change to another user.
    let user = if geteuid().is_root() { 0 } else { libc::CLONE_NEWUSER };
    user | libc::CLONE_NEWPID | libc::CLONE_NEWNS | libc::CLONE_NEWIPC
}

/// Returns the steps of the first process in new namespaces. Its child gets the id after `last_id`.
fn namespace_steps(last_id: u64) -> Script {
    let mut steps = Vec::new();
    if !geteuid().is_root() {
        steps.push(Step::WriteFile { path: c"/proc/self/setgroups", content: "deny".to_owned() });
        steps.push(Step::WriteFile { path: c"/proc/self/uid_map", content: format!("{0} {0} 1", geteuid()) });
        steps.push(Step::WriteFile { path: c"/proc/self/gid_map", content: format!("{0} {0} 1", getegid()) });
    }
    // No mount of this namespace may appear in the machine's.
    let flags = libc::MS_REC | libc::MS_SLAVE;
    steps.push(Step::Mount { source: c"none".into(), target: c"/".into(), kind: c"", flags });
    let flags = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC;
    steps.push(Step::Mount { source: c"proc".into(), target: c"/proc".into(), kind: c"proc", flags });
    steps.push(Step::WriteFile { path: c"/proc/sys/kernel/ns_last_pid", content: last_id.to_string() });
    steps.into_iter().map(|step| (step, OnFailure::End("a namespace"))).collect()
}

/// Returns whether a process can set up its namespaces, and mount a file system on `directory` in them.
pub fn allows_namespaces(waiter: &mut Waiter, directory: &Path) -> bool {
    let mut steps = namespace_steps(FIRST_IDS.start);
    let mount = Step::Mount { source: c"tmpfs".into(), target: c_path(directory), kind: c"tmpfs", flags: 0 };
    steps.push((mount, OnFailure::End("a mount")));
    let launch = Launch::new(namespace_flags(), steps, Vec::new());
    let _starting = STARTING.write().unwrap_or_else(PoisonError::into_inner);
    // SAFETY: the process has ended before `launch` is dropped.
    unsafe { launch.start() }.is_ok_and(|child| waiter.reap(child) == Some(Exit::Code(0)))
}

/// Returns the steps with which a new process waits until it is traced, and then keeps only the standard descriptors.
fn descriptor_steps(
    start: (&io::PipeReader, &io::PipeWriter),
    input: &File,
    output: &File,
) -> io::Result<Script> {
    let (reader, writer) = start;
    let status = std::fs::read_to_string("/proc/self/status")?;
    let table_size = field(&status, "FDSize").and_then(|size| size.parse().ok()).unwrap_or(1024);
    let steps = [
        Step::Close(writer.as_raw_fd()),
        Step::AwaitByte(reader.as_raw_fd()),
        Step::Duplicate { from: input.as_raw_fd(), to: libc::STDIN_FILENO },
        Step::Duplicate { from: output.as_raw_fd(), to: libc::STDOUT_FILENO },
        Step::Duplicate { from: output.as_raw_fd(), to: libc::STDERR_FILENO },
        // Other threads may still open descriptors.
        Step::CloseOthers { bound: table_size + 256 },
        Step::DefaultSignalActions,
    ];
    Ok(steps.into_iter().map(|step| (step, OnFailure::End("its descriptors"))).collect())
}

/// Returns the steps of the process that becomes the command.
fn command_steps(command: &Command, filter: &seccompiler::BpfProgram) -> io::Result<Script> {
    let mut arguments = Vec::new();
    for word in &command.words {
        arguments.push(CString::new(word.as_bytes())?);
    }
    let mut environment = Vec::new();
    for (name, value) in &command.environment {
        environment.push(CString::new([name.as_bytes(), b"=", value.as_bytes()].concat())?);
    }
    let mut steps = vec![
        // In a session of its own, the process gets no signal from the terminal.
        (Step::NewSession, OnFailure::Continue),
        (Step::LimitFiles(*FILE_LIMITS), OnFailure::Continue),
        (Step::UnblockSignals, OnFailure::Continue),
        (Step::FixAddresses, OnFailure::Report),
    ];
    if let Some(directory) = &command.directory {
        steps.push((Step::ChangeDirectory(c_path(directory)), OnFailure::End("its working directory")));
    }
    if let Some([option, value]) = arch::TRAP_COUNTER {
        steps.push((Step::Control { option, value }, OnFailure::End("a trap for the cycle counter")));
    }
    steps.push((
        Step::Control { option: libc::PR_SET_NO_NEW_PRIVS, value: 1 },
        OnFailure::End("a seccomp filter"),
    ));
    steps.push((Step::Filter(filter.clone()), OnFailure::End("a seccomp filter")));
    let execute = Step::Execute {
        path: CString::new(locate(command)?.as_os_str().as_bytes())?,
        arguments: Strings::new(arguments),
        environment: Strings::new(environment),
    };
    steps.push((execute, OnFailure::End("execve")));
    Ok(steps)
}

/// Returns the file of a program, as a shell finds it.
fn locate(command: &Command) -> io::Result<PathBuf> {
    let program = command.words.first().ok_or(Errno::ENOENT)?;
    if program.as_bytes().contains(&b'/') {
        return Ok(program.into());
    }
    let path = command.environment.get(OsStr::new("PATH")).map_or(OsStr::new("/usr/bin:/bin"), |path| path);
    let mut candidates = std::env::split_paths(path).map(|directory| directory.join(program));
    Ok(candidates
        .find(|file| file.is_file() && access(file, AccessFlags::X_OK).is_ok())
        .ok_or(Errno::ENOENT)?)
}

/// Returns the entries that are looked up before a command runs.
fn needed_entries(command: &Command) -> io::Result<Visited> {
    let mut visited = Visited::default();
    let mut working = std::env::current_dir().unwrap_or_default();
    follow(&mut visited, &working);
    if let Some(directory) = &command.directory {
        working.push(directory);
        follow(&mut visited, &working);
    }
    follow_program(&mut visited, &working.join(locate(command)?), &working);
    Ok(visited)
}

impl Supervisor {
    /// Lets a new process take steps among the mounts of a running group.
    pub(crate) fn take_steps_in(&mut self, group: GroupId, steps: Script) {
        if steps.is_empty() {
            return;
        }
        let init = self.groups[&group].init.as_ref().expect("only a group with namespaces has mounts");
        let enter = |name| (Step::Enter(c_path(init.tracee.in_procfs(name))), OnFailure::End("a namespace"));
        let mut script = Vec::new();
        if namespace_flags() & libc::CLONE_NEWUSER != 0 {
            script.push(enter("ns/user"));
        }
        script.push(enter("ns/mnt"));
        script.extend(steps);
        let launch = Launch::new(0, script, Vec::new());
        let _starting = STARTING.write().unwrap_or_else(PoisonError::into_inner);
        // SAFETY: the process has ended before `launch` is dropped.
        if let Ok(child) = unsafe { launch.start() } {
            self.waiter.reap(child);
        }
    }

    /// Starts a command in a new group. It runs in the next call of [`Supervisor::run`].
    ///
    /// # Errors
    /// If the command cannot be executed, or the system refuses to let it be traced.
    pub fn spawn(&mut self, mut command: Command) -> io::Result<GroupId> {
        let container = command.container;
        assert!(
            self.groups.values().all(|group| group.container != container),
            "a container has one group at a time"
        );
        for (name, value) in arch::NO_HARDWARE_ENTROPY {
            command.environment.entry(name.into()).or_insert_with(|| value.into());
        }
        self.caveats.extend(self.temporary.private_paths_in(&command.words).into_iter().map(Caveat::Private));
        let starts = self.spawner.starts.entry(container).or_default();
        let seed = Seed::of_group(self.config.seed, container, *starts);
        *starts += 1;
        let mut timing = seed.timing();
        let output = FileId::of(&command.output.metadata()?);
        let (tracee, init) = self.launch(&mut command, timing.within(FIRST_IDS))?;
        if init.is_none() {
            self.caveats.insert(Caveat::RealProcessIds);
        }
        self.created += 1;
        let id = GroupId(self.created);
        let process = self.add_process(tracee, id, None, seed.of_child(0));
        let next_stall =
            if self.config.has_stalls { self.now + stalls::group_interval(&mut timing) } else { NEVER };
        let group = Group {
            container,
            is_relayed: command.is_relayed,
            first: Some(process),
            exit: None,
            init,
            output,
            is_paused: false,
            is_terminating: false,
            has_signal_driven_io: false,
            timing,
            stalled_until: None,
            next_stall,
        };
        self.groups.insert(id, group);
        let Ok(page) = self.prepare_program(process) else {
            self.kill(id);
            return Err(io::Error::other(
                "its clock cannot be replaced: it is not a 64-bit program, or its memory cannot be accessed",
            ));
        };
        let thread = self.new_thread(process, tracee, self.processes[&process].own_id, page);
        self.threads.push(thread);
        self.scheduler.touch();
        Ok(id)
    }

    /// Starts a command, up to the moment after `execve`.
    fn launch(&mut self, command: &mut Command, last_id: u64) -> io::Result<(Tracee, Option<Init>)> {
        let input = File::open("/dev/null")?;
        let (reader, mut writer) = io::pipe()?;
        let mut setup = descriptor_steps((&reader, &writer), &input, &command.output)?;
        let mut flags = 0;
        if self.spawner.has_namespaces {
            flags = namespace_flags();
            setup.extend(namespace_steps(last_id));
        }
        let needed = if self.temporary.has_crowded_directory() {
            needed_entries(command)?
        } else {
            Visited::default()
        };
        setup.extend(self.temporary.prepare(command.container, &mut command.environment, needed)?);
        let launch = Launch::new(flags, setup, command_steps(command, &self.spawner.filter)?);
        let _starting = STARTING.write().unwrap_or_else(PoisonError::into_inner);
        // SAFETY: below, the child either executes the command, or keeps `launch` as an `Init`, or is awaited.
        let child = unsafe { launch.start() }?;
        let seized =
            child.seize().map_err(|error| io::Error::other(format!("the system refuses ptrace: {error}")));
        let started = seized.and_then(|()| writer.write_all(&[0])).map(|()| self.follow_launch(child));
        if launch.has_reported() {
            self.caveats.insert(Caveat::RandomAddresses);
        }
        match started {
            Ok(Some(tracee)) if tracee == child => return Ok((tracee, None)),
            Ok(Some(tracee)) => return Ok((tracee, Some(Init { tracee: child, _launch: launch }))),
            Ok(None) | Err(_) => {}
        }
        if child.state().is_some() {
            child.kill(libc::SIGKILL);
            self.waiter.reap(child);
        }
        started?;
        Err(launch.failure())
    }

    /// Lets a new child, and its own child in a namespace, run until one has executed the command. Returns that one.
    fn follow_launch(&mut self, mut tracee: Tracee) -> Option<Tracee> {
        loop {
            match self.waiter.wait(tracee, None) {
                Stop::Executed => return Some(tracee),
                Stop::Ended(_) => return None,
                Stop::Created { .. } => {
                    let child = tracee.created().ok()?;
                    tracee.resume(0).ok()?;
                    tracee = child;
                }
                _ => tracee.resume(0).ok()?,
            }
        }
    }
}
