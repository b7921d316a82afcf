//! A [`Host`] in virtual time that runs on a thread of its own. A thread can have only one supervisor, and a service on
//! real Kafka needs two. The caller waits for each call, so the two never run at the same time.

use super::interface::{
    Caveat, Clock, ConnectionId, Container, Event, FileAccess, Host, ProcessId, Reach, Signal, Survivors,
    VirtualTime,
};
use super::supervised;
use bytes::Bytes;
use std::cell::Cell;
use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel, sync_channel};
use std::thread::JoinHandle;
use std::time::Duration;

/// How often a caller that waits looks whether it was cancelled.
const CANCEL_INTERVAL: Duration = Duration::from_millis(200);

type Call = Box<dyn FnOnce(&mut dyn Host) + Send>;

struct OnOtherThread<'a> {
    /// `None` only while this is dropped.
    thread: Option<(Sender<Call>, JoinHandle<()>)>,
    /// The time after the last call.
    now: Cell<Duration>,
    alias: Option<PathBuf>,
    is_cancelled: &'a dyn Fn() -> bool,
    stop: Arc<AtomicBool>,
}

/// Like [`supervised::start`].
pub(crate) fn start(options: VirtualTime<'_>) -> io::Result<Box<dyn Host + '_>> {
    let is_cancelled = options.is_cancelled;
    let stop = Arc::new(AtomicBool::new(false));
    let seen_stop = Arc::clone(&stop);
    let (calls, received) = channel::<Call>();
    let (report, started) = sync_channel(1);
    let thread = std::thread::Builder::new().spawn(move || {
        let is_cancelled = &|| seen_stop.load(Ordering::Relaxed);
        match supervised::start(VirtualTime { is_cancelled, ..options }) {
            Ok(mut host) => {
                report.send(Ok(host.alias_of_directory().map(Path::to_owned))).expect("the caller waits");
                for call in received {
                    call(&mut *host);
                }
            }
            Err(error) => report.send(Err(error)).expect("the caller waits"),
        }
    })?;
    let alias = started.recv().expect("the host's thread does not panic")?;
    Ok(Box::new(OnOtherThread {
        thread: Some((calls, thread)),
        now: Cell::default(),
        alias,
        is_cancelled,
        stop,
    }))
}

impl OnOtherThread<'_> {
    fn call<T: Send + 'static>(&self, call: impl FnOnce(&mut dyn Host) -> T + Send + 'static) -> T {
        let (calls, _) = self.thread.as_ref().expect("the host is not dropped");
        let (report, reported) = sync_channel(1);
        let reporting =
            move |host: &mut dyn Host| report.send((call(host), host.now())).expect("the caller waits");
        calls.send(Box::new(reporting)).expect("the host's thread does not panic");
        loop {
            self.stop.store((self.is_cancelled)(), Ordering::Relaxed);
            match reported.recv_timeout(CANCEL_INTERVAL) {
                Ok((result, now)) => {
                    self.now.set(now);
                    return result;
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => panic!("the host's thread has panicked"),
            }
        }
    }
}

impl Drop for OnOtherThread<'_> {
    /// Waits until the host has killed its processes, which could otherwise still write to their files.
    fn drop(&mut self) {
        if let Some((calls, thread)) = self.thread.take() {
            drop(calls);
            // A panic of the thread has been printed already.
            thread.join().ok();
        }
    }
}

impl Host for OnOtherThread<'_> {
    fn clock(&self) -> Clock {
        Clock::Virtual
    }

    fn now(&self) -> Duration {
        self.now.get()
    }

    fn alias_of_directory(&self) -> Option<&Path> {
        self.alias.as_deref()
    }

    fn date(&self) -> i64 {
        self.call(move |host| host.date())
    }

    fn wait(&mut self, until: Duration) -> Option<Event> {
        self.call(move |host| host.wait(until))
    }

    fn listen(&mut self, address: SocketAddr) -> io::Result<SocketAddr> {
        self.call(move |host| host.listen(address))
    }

    fn set_reach(&mut self, address: SocketAddr, reach: Reach) {
        self.call(move |host| host.set_reach(address, reach));
    }

    fn send(&mut self, connection: ConnectionId, pieces: Vec<Bytes>) {
        self.call(move |host| host.send(connection, pieces));
    }

    fn set_reading(&mut self, connection: ConnectionId, is_read: bool) {
        self.call(move |host| host.set_reading(connection, is_read));
    }

    fn close(&mut self, connection: ConnectionId) {
        self.call(move |host| host.close(connection));
    }

    fn close_when_sent(&mut self, connection: ConnectionId) {
        self.call(move |host| host.close_when_sent(connection));
    }

    fn declare(&mut self, address: SocketAddr) -> io::Result<()> {
        self.call(move |host| host.declare(address))
    }

    fn is_listening(&self, process: ProcessId, port: u16) -> bool {
        self.call(move |host| host.is_listening(process, port))
    }

    fn set_relaying(&mut self, address: SocketAddr, accepts: bool) {
        self.call(move |host| host.set_relaying(address, accepts));
    }

    fn relay_own_connections(&mut self) {
        self.call(move |host| host.relay_own_connections());
    }

    fn set_reach_from(&mut self, from: Container, address: SocketAddr, reach: Reach) {
        self.call(move |host| host.set_reach_from(from, address, reach));
    }

    fn connect(&mut self, process: ProcessId, port: u16) -> Option<ConnectionId> {
        self.call(move |host| host.connect(process, port))
    }

    fn set_disk(&mut self, container: Container, directory: &Path, write_back: Duration) -> io::Result<()> {
        let directory = directory.to_owned();
        self.call(move |host| host.set_disk(container, &directory, write_back))
    }

    fn set_slow_files(
        &mut self,
        container: Container,
        access: FileAccess,
        files: Vec<PathBuf>,
        delay: Duration,
    ) {
        self.call(move |host| host.set_slow_files(container, access, files, delay));
    }

    fn set_clock_offset(&mut self, container: Container, millis: i64) {
        self.call(move |host| host.set_clock_offset(container, millis));
    }

    fn sync_disk(&mut self, container: Container) {
        self.call(move |host| host.sync_disk(container));
    }

    fn lose_unsynced(&mut self, container: Container, survivors: Survivors) -> io::Result<()> {
        self.call(move |host| host.lose_unsynced(container, survivors))
    }

    fn end_output(&mut self, connection: ConnectionId) {
        self.call(move |host| host.end_output(connection));
    }

    fn is_closed(&self, connection: ConnectionId) -> bool {
        self.call(move |host| host.is_closed(connection))
    }

    fn spawn(
        &mut self,
        command: Command,
        output: Option<File>,
        container: Container,
    ) -> io::Result<ProcessId> {
        self.call(move |host| host.spawn(command, output, container))
    }

    fn signal(&mut self, process: ProcessId, signal: Signal) {
        self.call(move |host| host.signal(process, signal));
    }

    fn is_running(&self, process: ProcessId) -> bool {
        self.call(move |host| host.is_running(process))
    }

    fn stuck_since(&self) -> Option<Duration> {
        self.call(move |host| host.stuck_since())
    }

    fn caveats(&self) -> Vec<Caveat> {
        self.call(move |host| host.caveats())
    }
}
