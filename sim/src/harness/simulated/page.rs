//! `GET /view`. The page shows the cluster's state after every event, which is too costly to store while clients are
//! served. The server keeps the session's first inputs instead, and another thread replays them for each page.

use super::journal::Journal;
use super::story;
use crate::gateway::control::{Answer, Caller};
use crate::harness::backend::Input;
use crate::harness::plan::Setup;
use crate::host::Clock;
use hyper::StatusCode;
use kafka::time::Time;
use std::sync::Arc;

/// The most inputs that are kept, and their total size. The page grows with the number of inputs.
const MOST_INPUTS: usize = 10_000;
const MOST_BYTES: usize = 32 << 20;

/// The inputs take at most one part in this many of `--memory`, because deleting a topic does not free them.
const SHARE_OF_MEMORY: u64 = 16;

/// The virtual time at which the page ends at the latest. An idle cluster also has events.
const LATEST: Time = Time(600_000_000);

/// The stack size of the thread that replays, which is that of a main thread.
const STACK: usize = 8 << 20;

/// The first inputs of a session, which `GET /view` replays to build its HTML page.
pub(super) struct Beginning {
    journal: Journal,
    bytes: usize,
    most_bytes: usize,
    /// The limit that the session has exceeded, in words.
    exceeded: Option<String>,
    /// Shared with the thread that builds a page, so a reference count above 1 means that a page is being built.
    builder: Arc<()>,
}

impl Beginning {
    /// `memory` is the memory limit of the server in bytes.
    pub fn new(setup: &Setup, memory: u64) -> Beginning {
        let journal = Journal { setup: setup.clone(), inputs: Vec::new(), end: Time::ZERO };
        let most_bytes = (memory / SHARE_OF_MEMORY).min(MOST_BYTES as u64) as usize;
        Beginning { journal, bytes: 0, most_bytes, exceeded: None, builder: Arc::new(()) }
    }

    /// Extends the page to the time `now`, unless a limit is exceeded.
    pub fn reach(&mut self, now: Time) {
        if self.exceeded.is_some() {
            return;
        }
        if now > LATEST {
            self.exceeded = Some(format!("{} minutes of virtual time", LATEST.millis() / 60_000));
        } else {
            self.journal.end = now;
        }
    }

    /// Stores an input for later replays, unless a limit is exceeded.
    pub fn add(&mut self, now: Time, input: &Input) {
        self.reach(now);
        if self.exceeded.is_some() {
            return;
        }
        let inputs = &mut self.journal.inputs;
        self.bytes += match input {
            Input::Frame { frame, .. } => frame.len(),
            Input::Steps { steps, .. } => steps.text().len(),
            Input::Report { json } => json.len(),
            _ => 0,
        };
        if self.bytes > self.most_bytes || inputs.len() == MOST_INPUTS {
            self.exceeded =
                Some(format!("{MOST_INPUTS} requests or {} MiB of requests", self.most_bytes >> 20));
            return;
        }
        inputs.push((now, input.clone()));
    }

    /// Says which part of the session the page shows, unless it shows all of it.
    fn remark(&self) -> Option<String> {
        let limit = self.exceeded.as_ref()?;
        let end = self.journal.end.millis();
        Some(format!(
            "This page and its verdict cover only the first {end} ms, because a page is limited to {limit}. \
             GET /story and GET /verdict cover the whole session."
        ))
    }

    /// Builds the page on another thread, which sends it to `caller`. In virtual time, returns only when it has.
    pub fn send_page(&self, caller: Caller, clock: Clock) {
        if Arc::strong_count(&self.builder) > 1 {
            let message =
                "the page is still being built for an earlier call; try again when that call has ended";
            return Answer::error(StatusCode::SERVICE_UNAVAILABLE, message).send(caller);
        }
        let journal = self.journal.clone();
        let remark = self.remark();
        let builder = Arc::clone(&self.builder);
        let build = move || {
            let answer = match story::page(&journal, remark.as_deref()) {
                Ok(page) => Answer::of("text/html; charset=utf-8", page),
                Err(problem) => Answer::error(StatusCode::INTERNAL_SERVER_ERROR, &problem.to_string()),
            };
            drop(builder);
            answer.send(caller);
        };
        // If the thread cannot start, `caller` is dropped, and the control API answers with 503.
        let builder = std::thread::Builder::new().stack_size(STACK).spawn(build);
        if let (Ok(builder), Clock::Virtual) = (builder, clock) {
            builder.join().ok();
        }
    }
}
