//! The signals that stop a command of Trial: SIGINT, SIGTERM and SIGHUP, or Ctrl-C on Windows.
//!
//! The first signal asks for a clean end, and the second ends the process at once. Two signals in quick succession
//! count as one, because some tools signal both a process and its group.

use std::io;
use std::time::{Duration, Instant};

/// The exit code after a second signal.
const INTERRUPTED: i32 = 130;

/// A signal that asks the process to end.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[cfg_attr(windows, expect(dead_code, reason = "Windows has only Ctrl-C"))]
pub(crate) enum Signal {
    Interrupt,
    Terminate,
    Hangup,
}

impl Signal {
    /// Returns the name of the signal in messages.
    pub fn name(self) -> &'static str {
        match self {
            Signal::Interrupt => "Ctrl-C",
            Signal::Terminate => "SIGTERM",
            Signal::Hangup => "SIGHUP",
        }
    }
}

/// The signals that this process receives.
pub(super) struct Signals {
    handlers: Handlers,
    /// The time after the first signal within which the same signal is a duplicate.
    together: Duration,
    first: Option<(Signal, Instant)>,
}

impl Signals {
    /// Installs the signal handlers in the current tokio runtime.
    pub fn install(together: Duration) -> io::Result<Signals> {
        Ok(Signals { handlers: Handlers::install()?, together, first: None })
    }

    /// Returns the first signal, and waits for it if it has not arrived yet.
    pub async fn first(&mut self) -> Signal {
        match self.first {
            Some((signal, _)) => signal,
            None => self.first.insert((self.handlers.next().await, Instant::now())).0,
        }
    }

    /// Waits for the second signal. Then calls `last_action`, and ends the process.
    pub async fn exit_at_second(&mut self, last_action: impl FnOnce()) -> ! {
        self.first().await;
        loop {
            let signal = self.handlers.next().await;
            if !self.first.is_some_and(|(first, at)| first == signal && at.elapsed() < self.together) {
                last_action();
                std::process::exit(INTERRUPTED);
            }
        }
    }
}

/// Handles the signals on a thread of its own, which calls `on_first` with the first one. `together` is the time within
/// which a repetition of that signal is ignored.
pub(crate) fn watch(together: Duration, on_first: fn(Signal)) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut signals = runtime.block_on(async { Signals::install(together) })?;
    let watch = move || {
        on_first(runtime.block_on(signals.first()));
        runtime.block_on(signals.exit_at_second(|| ()));
    };
    std::thread::Builder::new().spawn(watch).map(drop)
}

#[cfg(unix)]
struct Handlers {
    interrupt: tokio::signal::unix::Signal,
    terminate: tokio::signal::unix::Signal,
    hangup: Option<tokio::signal::unix::Signal>,
}

#[cfg(unix)]
impl Handlers {
    /// SIGINT is handled even if the process was started with it ignored, as a shell starts its background jobs. An
    /// ignored SIGHUP stays ignored, so that `nohup` works.
    fn install() -> io::Result<Handlers> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Handlers {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: (!is_hangup_ignored()).then(|| signal(SignalKind::hangup())).transpose()?,
        })
    }

    async fn next(&mut self) -> Signal {
        let hangup = async { self.hangup.as_mut()?.recv().await };
        tokio::select! {
            _ = self.interrupt.recv() => Signal::Interrupt,
            _ = self.terminate.recv() => Signal::Terminate,
            Some(()) = hangup => Signal::Hangup,
        }
    }
}

#[cfg(unix)]
#[allow(unsafe_code, reason = "only `sigaction` tells whether a signal is ignored")]
fn is_hangup_ignored() -> bool {
    use nix::libc;
    // SAFETY: a `sigaction` of zeros is valid, and without a new action the call only writes to `current`.
    unsafe {
        let mut current: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGHUP, std::ptr::null(), &raw mut current) == 0
            && current.sa_sigaction == libc::SIG_IGN
    }
}

#[cfg(windows)]
struct Handlers(tokio::signal::windows::CtrlC);

#[cfg(windows)]
impl Handlers {
    fn install() -> io::Result<Handlers> {
        tokio::signal::windows::ctrl_c().map(Handlers)
    }

    async fn next(&mut self) -> Signal {
        self.0.recv().await;
        Signal::Interrupt
    }
}
