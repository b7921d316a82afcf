//! Runs the tests of a binary that generates them. Adds libtest's `--report-time`, which libtest-mimic lacks.

use libtest_mimic::{Arguments, Failed, Trial};
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::Duration;

const REPORT_TIME: &str = "--report-time";

/// The name and duration of each test that has ended.
static TIMES: Mutex<Vec<(String, Duration)>> = Mutex::new(Vec::new());

/// Returns the arguments of this process.
pub fn arguments() -> Arguments {
    Arguments::from_iter(std::env::args_os().filter(|argument| argument != REPORT_TIME))
}

/// Returns a test that records its duration.
#[allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "the time is only printed")]
pub fn test(name: impl Into<String>, check: impl FnOnce() -> Result<(), Failed> + Send + 'static) -> Trial {
    let name = name.into();
    Trial::test(name.clone(), move || {
        let start = std::time::Instant::now();
        let result = check();
        TIMES.lock().expect("no test panics while holding the lock").push((name, start.elapsed()));
        result
    })
}

/// Runs the tests, and then prints their durations if the arguments ask for them.
pub fn run(tests: Vec<Trial>) -> ExitCode {
    let conclusion = libtest_mimic::run(&arguments(), tests);
    if std::env::args_os().any(|argument| argument == REPORT_TIME) {
        for (name, time) in TIMES.lock().expect("all tests have ended").iter() {
            println!("time {name} <{:.3}s>", time.as_secs_f64());
        }
    }
    conclusion.exit_code()
}
