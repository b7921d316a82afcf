//! Starts a process in a process group of its own, and signals it with all its descendants. Unix only.
//!
//! The leader of each group is a shell that waits for the end of a pipe from Trial, and then kills the group. So the
//! processes end however Trial ends, and the id of the group is not reused while Trial still signals it.

use crate::host::interface::Exit;
use nix::sys::signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM, Signal, kill, killpg};
use nix::unistd::Pid;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

/// How often a group that has received SIGTERM is checked for remaining processes.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

const LEADER: &str = "trap '' HUP INT TERM; echo; read line; kill -s KILL 0";

/// A running process and its descendants, which are killed when this value is dropped.
pub(super) struct Process {
    leader: Child,
    id: Pid,
    /// Whether the group has received SIGTERM.
    is_terminating: Arc<AtomicBool>,
    /// The thread that waits for the process.
    waiter: Option<JoinHandle<()>>,
}

impl Process {
    /// Starts `command`. `on_exit` is called on another thread when it has ended. After SIGTERM, that waits for its
    /// whole group, because a shell that has started the service ends at once.
    pub fn start(mut command: Command, on_exit: impl FnOnce(Exit) + Send + 'static) -> io::Result<Process> {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", LEADER]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let leader = shell.process_group(0).spawn()?;
        let mut process = Process { id: pid(&leader), leader, is_terminating: Arc::default(), waiter: None };
        // The leader writes its line once it ignores SIGTERM.
        io::Read::read_exact(process.leader.stdout.as_mut().expect("the output is a pipe"), &mut [0])?;
        let mut child = command.process_group(process.group().as_raw()).spawn()?;
        process.id = pid(&child);
        let group = process.group();
        let is_terminating = Arc::clone(&process.is_terminating);
        let has_members = move || all_processes().iter().any(|one| one.group == group && one.id != group);
        process.waiter = Some(std::thread::Builder::new().spawn(move || {
            if let Ok(status) = child.wait() {
                while is_terminating.load(Ordering::Relaxed) && has_members() {
                    std::thread::sleep(CHECK_INTERVAL);
                }
                on_exit(status.code().map_or_else(|| Exit::Signal(status.signal().unwrap_or(0)), Exit::Code));
            }
        })?);
        Ok(process)
    }

    fn group(&self) -> Pid {
        pid(&self.leader)
    }

    pub fn terminate(&self) {
        self.is_terminating.store(true, Ordering::Relaxed);
        self.signal(SIGTERM);
    }

    pub fn pause(&self) {
        // The group stops before its descendants are listed, which takes a while.
        killpg(self.group(), SIGSTOP).ok();
        self.signal(SIGSTOP);
        kill(self.group(), SIGCONT).ok();
    }

    pub fn resume(&self) {
        self.signal(SIGCONT);
    }

    /// Sends a signal once to each member of the group, and to each of their descendants that has left it.
    fn signal(&self, signal: Signal) {
        let all = all_processes();
        let group = self.group();
        let is_running = self.waiter.as_ref().is_some_and(|waiter| !waiter.is_finished());
        let roots = all.iter().filter(|one| one.group == group || is_running && one.id == self.id);
        for one in
            with_descendants(roots.copied().collect(), all).into_iter().filter(|one| one.group != group)
        {
            kill(one.id, signal).ok();
        }
        killpg(group, signal).ok();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // A process that is stopped cannot start another while its descendants are listed.
        killpg(self.group(), SIGSTOP).ok();
        self.signal(SIGKILL);
        self.leader.wait().ok();
        self.waiter.take().map(JoinHandle::join);
    }
}

fn pid(child: &Child) -> Pid {
    Pid::from_raw(child.id() as i32)
}

#[derive(Copy, Clone)]
struct Listed {
    id: Pid,
    parent: Pid,
    group: Pid,
}

/// Kills the process `id` and its descendants.
pub(crate) fn kill_with_descendants(id: u32) {
    let all = all_processes();
    let id = Pid::from_raw(id as i32);
    let descendants = with_descendants(all.iter().filter(|one| one.parent == id).copied().collect(), all);
    for process in descendants.iter().map(|one| one.id).chain([id]) {
        kill(process, SIGKILL).ok();
    }
}

fn with_descendants(mut found: Vec<Listed>, mut others: Vec<Listed>) -> Vec<Listed> {
    others.retain(|other| found.iter().all(|one| one.id != other.id));
    let mut next = 0;
    while let Some(parent) = found.get(next).map(|one| one.id) {
        found.extend(others.extract_if(.., |other| other.parent == parent));
        next += 1;
    }
    found
}

/// Reads a process from its id, state, parent and group. Returns `None` for a process that has ended.
fn listed<'a>(id: &str, mut words: impl Iterator<Item = &'a str>) -> Option<Listed> {
    words.next().filter(|state| !state.starts_with('Z'))?;
    let number = |word: &str| word.parse().ok().map(Pid::from_raw);
    Some(Listed { id: number(id)?, parent: number(words.next()?)?, group: number(words.next()?)? })
}

#[cfg(target_os = "linux")]
fn all_processes() -> Vec<Listed> {
    let read = |entry: std::fs::DirEntry| {
        let id = entry.file_name().into_string().ok().filter(|name| name.parse::<u32>().is_ok())?;
        // The line is `ID (NAME) STATE PARENT GROUP …`, and the name may have any characters.
        let line = std::fs::read(entry.path().join("stat")).ok()?;
        let line = String::from_utf8_lossy(&line);
        listed(&id, line.rsplit_once(')')?.1.split_whitespace())
    };
    std::fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(read).collect()
}

#[cfg(not(target_os = "linux"))]
fn all_processes() -> Vec<Listed> {
    let output = Command::new("/bin/ps")
        .args(["-A", "-o", "pid=", "-o", "stat=", "-o", "ppid=", "-o", "pgid="])
        .output();
    let text = output.map_or(Vec::new(), |output| output.stdout);
    let read = |line: &str| {
        let mut words = line.split_whitespace();
        listed(words.next()?, words)
    };
    String::from_utf8_lossy(&text).lines().filter_map(read).collect()
}

/// Raises the number of files that this process may have open. Each run has dozens of sockets, and macOS allows 256.
pub(crate) fn allow_more_files() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    // This is the most that macOS accepts.
    const WANTED: nix::sys::resource::rlim_t = 10_240;
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        setrlimit(Resource::RLIMIT_NOFILE, soft.max(WANTED.min(hard)), hard).ok();
    }
}
