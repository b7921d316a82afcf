//! Runs the user's command, and decides when the server ends: after the command, or after a signal if none runs.
//!
//! The command stays in the server's process group, so that it can read the terminal. A signal to that group, such as a
//! terminal's Ctrl-C, therefore reaches the command by itself. Only a signal to the server alone is passed on.

use super::interface::{Event, Stop};
use super::real_time::Mailbox;
use super::real_time::processes::kill_with_descendants;
use super::signals::{Signal, Signals};
use std::io;
use std::process::Stdio;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::process::{Child, Command};
use tokio::sync::oneshot;

/// The longest time between a tool's signal to the server and its signal to the server's process group. `timeout`
/// sends both.
const TOGETHER: Duration = Duration::from_millis(100);

/// A thread that handles the signals of this process, and runs at most one command. Dropping it kills the command.
pub(crate) struct Foreground {
    start: Option<oneshot::Sender<Command>>,
    /// The thread ends when this is dropped.
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Foreground {
    /// `host` gets an [`Event::Stop`] when the server must end.
    pub fn new(host: Mailbox) -> io::Result<Foreground> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let signals = {
            let _context = runtime.enter();
            Signals::install(TOGETHER)?
        };
        let (start, started) = oneshot::channel();
        let (stop, stopped) = oneshot::channel();
        let work = async {
            tokio::select! {
                () = supervise(signals, started, host) => {}
                _ = stopped => {}
            }
        };
        let thread = std::thread::Builder::new().spawn(move || runtime.block_on(work))?;
        Ok(Foreground { start: Some(start), stop: Some(stop), thread: Some(thread) })
    }

    /// Starts the command, unless a signal has arrived.
    pub fn start(&mut self, command: std::process::Command) {
        self.start.take().expect("there is one foreground command").send(command.into()).ok();
    }
}

impl Drop for Foreground {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
    }
}

/// Runs the command that arrives on `start`, if any does, and tells `host` when to end. A second signal ends the
/// process from here, whatever the thread of the host is doing.
async fn supervise(mut signals: Signals, start: oneshot::Receiver<Command>, host: Mailbox) {
    let stop = tokio::select! {
        biased;
        _ = signals.first() => Stop::Interrupted,
        Ok(command) = start => run(command, &mut signals).await,
    };
    host.post(Event::Stop(stop));
    signals.exit_at_second(|| ()).await
}

/// Runs the command to its end.
async fn run(mut command: Command, signals: &mut Signals) -> Stop {
    let mut witness = Witness::start();
    let mut child = match command.kill_on_drop(true).spawn() {
        Ok(child) => child,
        Err(error) => {
            let program = command.as_std().get_program().display();
            return Stop::Command(Err(io::Error::other(format!(
                "the command `{program}` cannot be started: {error}"
            ))));
        }
    };
    witness.forget_earlier_signal();
    let id = child.id().expect("nobody has waited for the command yet");
    let signal = tokio::select! {
        biased;
        signal = signals.first() => signal,
        // A signal to the group can end the command before this process has handled it.
        status = child.wait() => {
            return if witness.has_seen_signal().await { Stop::Interrupted } else { Stop::Command(status) };
        }
    };
    let clean_up = async {
        tokio::time::sleep(TOGETHER).await;
        pass_on(signal, id, witness.has_seen_signal().await);
        child.wait().await.ok();
    };
    tokio::select! {
        () = clean_up => {}
        _ = signals.exit_at_second(|| kill_with_descendants(id)) => {}
    }
    Stop::Interrupted
}

/// An idle process in the server's process group, which any signal to that group ends. The system does not tell a
/// process whether a signal was sent to it alone, so the server asks whether this process has received one too.
struct Witness(Option<Child>);

impl Witness {
    /// Starts `cat`, which also ends if the server is killed. Without `cat`, every signal is passed on.
    fn start() -> Witness {
        let mut cat = Command::new("cat");
        cat.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
        Witness(cfg!(unix).then(|| cat.spawn().ok()).flatten())
    }

    /// Disregards a signal from before the start of the command, which the command has not received.
    fn forget_earlier_signal(&mut self) {
        self.0.take_if(|cat| !matches!(cat.try_wait(), Ok(None)));
    }

    /// Closes the input of the process, and returns whether a signal has ended it before that.
    async fn has_seen_signal(self) -> bool {
        let Witness(Some(mut cat)) = self else { return false };
        cat.wait().await.is_ok_and(|status| status.code().is_none())
    }
}

/// Sends a signal to the process `id`, unless it has received the signal as a member of the server's process group.
#[cfg(unix)]
fn pass_on(signal: Signal, id: u32, was_sent_to_group: bool) {
    use nix::sys::signal::{SIGHUP, SIGINT, SIGTERM, kill};
    use nix::unistd::{Pid, getpgid, getpgrp};
    let process = Pid::from_raw(id as i32);
    let signal = match signal {
        Signal::Interrupt => SIGINT,
        Signal::Terminate => SIGTERM,
        Signal::Hangup => SIGHUP,
    };
    if !was_sent_to_group || getpgid(Some(process)) != Ok(getpgrp()) {
        kill(process, signal).ok();
    }
}

/// Does nothing, because a console sends Ctrl-C to all its processes.
#[cfg(windows)]
fn pass_on(_: Signal, _: u32, _: bool) {}
