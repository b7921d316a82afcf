//! Runs the requests of the playground on threads of their own, with limits on their time and memory.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "the limit of a request is real time"
)]

use crate::commands::playground::answer;
use bytes::Bytes;
use hyper::body::{Body, Frame};
use serde_json::{Value, json};
use simulator::runner::budget::ThreadLimits;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// The number of requests that run at once: a click, a judgement, the runs without each fault, and a search of the
/// editor.
const MOST_AT_ONCE: usize = 4;

/// The stack size of a thread that runs scenarios, which is that of a main thread.
const STACK: usize = 8 << 20;

/// The limits of one request.
#[derive(Copy, Clone)]
struct Limits {
    /// After this time, a search ends with the results that it has.
    search_time: Duration,
    /// After this time, a run is stopped.
    time: Duration,
    /// The estimated memory of a run, in bytes.
    bytes: u64,
    /// The events of a run that is drawn.
    drawn_events: u64,
}

const LIMITS: Limits = Limits {
    search_time: Duration::from_secs(60),
    time: Duration::from_secs(75),
    bytes: 1 << 30,
    drawn_events: 500_000,
};

/// The lines of a response, which a thread is still writing. Dropping them ends its run.
pub(super) struct Lines(mpsc::UnboundedReceiver<Bytes>);

impl Body for Lines {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.poll_recv(context).map(|line| line.map(|line| Ok(Frame::data(line))))
    }
}

pub(super) struct Workers(Arc<Semaphore>);

impl Workers {
    pub fn new() -> Workers {
        Workers(Arc::new(Semaphore::new(MOST_AT_ONCE)))
    }

    /// Starts to answer a request.
    pub async fn ask(&self, question: String) -> Lines {
        let (sender, receiver) = mpsc::unbounded_channel();
        self.start(move || answer_within(&question, LIMITS, &sender)).await;
        Lines(receiver)
    }

    /// Returns the result of `work`, which runs only built-in scenarios and so needs no limits.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let (sender, receiver) = oneshot::channel();
        self.start(move || _ = sender.send(work())).await;
        receiver.await.expect("a panic ends the process")
    }

    /// Starts a thread, as soon as few enough others run.
    async fn start(&self, work: impl FnOnce() + Send + 'static) {
        let permit = Arc::clone(&self.0).acquire_owned().await.expect("the semaphore is never closed");
        let thread = std::thread::Builder::new().stack_size(STACK).spawn(move || {
            work();
            drop(permit);
        });
        thread.expect("the system has room for a few threads");
    }
}

/// Answers a request on the calling thread, and sends each line of the response to `lines`.
fn answer_within(question: &str, limits: Limits, lines: &mpsc::UnboundedSender<Bytes>) {
    let began = Instant::now();
    let reader = lines.clone();
    let is_cancelled = move || reader.is_closed() || began.elapsed() >= limits.time;
    let thread_limits = ThreadLimits {
        bytes: limits.bytes,
        timeline_events: limits.drawn_events,
        is_cancelled: Box::new(is_cancelled.clone()),
    };
    thread_limits.apply();
    let send = |key: &str, value: &Value| lines.send(format!("{{\"{key}\":{value}}}\n").into()).is_ok();
    // A search would report a run that was stopped as a failure of the cluster.
    let mut report = |progress: &Value| {
        !is_cancelled() && send("progress", progress) && began.elapsed() < limits.search_time
    };
    let mut ended = answer(question, &mut report);
    if is_cancelled() {
        let what =
            format!("the run was stopped after {} s, the limit of `trial play`", limits.time.as_secs());
        ended = json!({ "problems": [{ "what": what, "help": ["`trial run` has no such limit"] }], "text": what });
    }
    send("ended", &ended);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the error with which a session of `wait` ends under the limits.
    fn error_of(wait: &str, limits: Limits) -> String {
        let text = r#"{ "title": "Busy", "cluster": { "brokers": 1, "topics": { "orders": {} } },
            "steps": [{ "workload": { "to": "orders", "every": "10ms", "size": "1kB", "for": "10m" } }, { "run_for": "1s" }],
            "verdicts": { "4.4": "holds" } }"#;
        let session =
            json!({ "subject": { "name": "busy.json", "text": text }, "steps": [{ "run_for": wait }] });
        let question = json!({ "do": "play", "session": session, "from_us": 0 }).to_string();
        let (sender, mut receiver) = mpsc::unbounded_channel();
        std::thread::scope(|scope| _ = scope.spawn(|| answer_within(&question, limits, &sender)));
        let last = std::iter::from_fn(|| receiver.try_recv().ok()).last().unwrap();
        let last: Value = serde_json::from_slice(&last).unwrap();
        last["ended"]["problems"][0]["what"].as_str().unwrap_or_default().to_owned()
    }

    #[test]
    fn a_run_ends_at_each_limit() {
        assert_eq!(error_of("1s", LIMITS), "");
        assert!(error_of("24h", Limits { time: Duration::ZERO, ..LIMITS }).contains("stopped after 0 s"));
        assert!(error_of("24h", Limits { bytes: 1 << 20, ..LIMITS }).contains("limit of 1 MB of memory"));
        assert!(error_of("24h", Limits { drawn_events: 5_000, ..LIMITS }).contains("limit of 5000 events"));
    }
}
