//! Says on standard error how far a real run has come.

use crate::commands::jobs::Watch;
use crate::harness::real::Progress;
use simulator::base::layout::harmless;
use std::cell::Cell;
use std::io::Write;
use std::time::Duration;

/// Several runs can share standard error, and it may be the log of a CI job, so each report is a line of its own.
const INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct ProgressLines {
    subject: String,
    watch: Watch,
    last_line: Cell<Duration>,
}

impl ProgressLines {
    /// `subject` names the run.
    pub fn new(subject: &str) -> ProgressLines {
        ProgressLines {
            subject: harmless(subject).to_string(),
            watch: Watch::start(),
            last_line: Cell::new(Duration::ZERO),
        }
    }

    pub fn report(&self, progress: Progress) {
        let elapsed = self.watch.elapsed();
        if elapsed < self.last_line.get() + INTERVAL {
            return;
        }
        self.last_line.set(elapsed);
        let state = match progress {
            Progress::Starting => "real Kafka is starting".to_owned(),
            Progress::Step { number, of, at } => {
                format!(
                    "real Kafka is at step {number} of {of}, after {} s of virtual time",
                    at.millis() / 1000
                )
            }
            Progress::Serving { at } => {
                format!("real Kafka has run for {} s of virtual time", at.millis() / 1000)
            }
        };
        // A closed standard error is no reason to end the run.
        _ = writeln!(std::io::stderr(), "{}: {state}", self.subject);
    }
}
