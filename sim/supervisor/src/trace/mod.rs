//! Writes the system calls of a run to the debug log, under the target `trial::supervisor`, and to a file from which
//! two runs can be compared. A trace does not change the run.

mod compare;
mod line;
mod subject;

pub use compare::{Difference, first_difference};

use crate::Supervisor;
use crate::calls::{Buffers, Call};
use crate::linux::tracee::Gone;
use crate::state::{Next, Thread};
use line::Line;
use nix::errno::Errno;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use subject::{Content, Subject};

const TARGET: &str = "trial::supervisor";

/// The calls that the supervisor leaves to the kernel, but whose results may explain why two runs differ.
pub const OBSERVED_CALLS: &[i64] = &[
    libc::SYS_getdents64,
    libc::SYS_faccessat,
    libc::SYS_faccessat2,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_access,
];

/// The size in bytes at which the file is no longer written.
const LARGEST_FILE: usize = 512 << 20;

/// The most bytes of one call that are hashed.
const MOST_HASHED: usize = 1 << 20;

pub struct Trace {
    file: Option<BufWriter<File>>,
    written: usize,
    /// By the number of the thread.
    threads: BTreeMap<u32, TracedThread>,
}

#[derive(Default)]
struct TracedThread {
    name: String,
    calls: u64,
    /// The call whose result is not known yet.
    current: Option<Subject>,
}

impl Trace {
    /// Returns `None` if there is neither a file nor a debug log.
    pub fn new(file: Option<File>) -> Option<Trace> {
        let is_wanted = file.is_some() || tracing::enabled!(target: TARGET, tracing::Level::DEBUG);
        is_wanted.then(|| Trace { file: file.map(BufWriter::new), written: 0, threads: BTreeMap::new() })
    }

    fn write(&mut self, line: &Line) {
        tracing::debug!(target: TARGET, "{}", line.for_log());
        let Some(file) = &mut self.file else { return };
        let text = line.for_file();
        self.written += text.len();
        if self.written > LARGEST_FILE || file.write_all(text.as_bytes()).is_err() {
            // A comparison stops at the end of the shorter file.
            self.file = None;
        }
    }
}

/// Returns a hash of the first `length` bytes in a thread's buffers.
fn hash_of(thread: &Thread, buffers: Buffers, length: usize) -> Result<u32, Errno> {
    let bytes = buffers.bytes(thread.tracee, length.min(MOST_HASHED))?;
    Ok(xxhash_rust::xxh3::xxh3_64(&bytes) as u32)
}

fn result_in_words(result: i64) -> String {
    match result {
        -4095..0 => format!("{:?}", Errno::from_raw(-result as i32)),
        _ => result.to_string(),
    }
}

impl Supervisor {
    /// Notes the call before which a thread has stopped.
    pub(crate) fn trace_start(&mut self, thread: &Thread, call: Option<Call>) {
        if self.trace.is_none() {
            return;
        }
        let subject = self.subject_of(thread, call);
        let traced = self.trace.as_mut().expect("there is a trace").threads.entry(thread.number).or_default();
        traced.calls += 1;
        // A thread is usually named soon after its start, and reading the name takes longer than a call.
        if traced.calls.is_power_of_two() || traced.name.is_empty() {
            traced.name = thread.name();
        }
        traced.current = Some(subject);
    }

    /// Writes the result of the call of a thread that is about to continue, unless the kernel has yet to execute it.
    pub(crate) fn trace_decided_result(&mut self, thread: &Thread) -> Result<(), Gone> {
        if self.current_subject(thread).is_none() {
            return Ok(());
        }
        match thread.next {
            Next::Return(result) => self.trace_result(thread, Some(result)),
            Next::Continue => self.trace_result(thread, Some(thread.tracee.registers()?.result())),
            Next::Restart => self.trace_result(thread, Some(-i64::from(libc::ERESTART))),
            _ => {}
        }
        Ok(())
    }

    fn current_subject(&self, thread: &Thread) -> Option<&Subject> {
        self.trace.as_ref()?.threads.get(&thread.number)?.current.as_ref()
    }

    /// Writes the end of a thread's call. One that ends the thread or its program has no result.
    pub(crate) fn trace_result(&mut self, thread: &Thread, result: Option<i64>) {
        let traced = self.trace.as_mut().and_then(|trace| trace.threads.get_mut(&thread.number));
        let Some(subject) = traced.and_then(|traced| traced.current.take()) else { return };
        let Some(result) = result else {
            self.write_line(
                thread,
                format!("{} ends the thread or replaces its program", subject.text),
                String::new(),
            );
            // The next call is that of another program.
            self.trace.as_mut().expect("there is a trace").threads.remove(&thread.number);
            return;
        };
        let mut outcome = format!("returns {}", result_in_words(result));
        if let (Some(buffers), 1..) = (subject.buffers, result)
            && let Ok(hash) = hash_of(thread, buffers, result as usize)
        {
            outcome += &format!(" bytes with the hash {hash:08x}");
        }
        match subject.content {
            Content::Repeats => self.write_line(thread, format!("{} {outcome}", subject.text), String::new()),
            Content::Varies => self.write_line(thread, subject.text, outcome),
        }
    }

    pub(crate) fn trace_wait(&mut self, thread: &Thread) {
        if let Some(subject) = self.current_subject(thread) {
            self.write_line(thread, format!("{} waits", subject.text), String::new());
        }
    }

    pub(crate) fn trace_signal(&mut self, thread: &Thread, signal: i32) {
        if self.trace.is_some() {
            self.write_line(thread, format!("the signal {signal} arrives"), String::new());
        }
    }

    fn write_line(&mut self, thread: &Thread, event: String, varying: String) {
        let trace = self.trace.as_mut().expect("there is a trace");
        let name =
            trace.threads.get(&thread.number).map_or_else(|| thread.name(), |traced| traced.name.clone());
        trace.write(&Line {
            at: self.now,
            container: thread.container,
            thread: thread.number,
            name,
            event,
            varying,
        });
    }
}
