//! The bug catalogue, `trial museum`. It lists the Kafka bugs that a scenario file reproduces. It also measures how
//! quickly trials find each bug without that file.
//!
//! 1. [`flaws`] lists the bugs. Each entry names the rule change that fixes the bug. If there is no such change, the
//!    entry refers to Trial's list of known Kafka bugs instead.
//! 2. [`work`] numbers the trials of a Kafka release. A run's number determines its seed and the set of faults to
//!    inject. Running 500 trials twice therefore equals running 1000 once. A bug counts as found when
//!    [`simulator::causes::attribution`] identifies it as the cause of a failing run.
//! 3. [`results_file`] accumulates the results in a file. [`mod@fingerprint`] detects results that are outdated because
//!    the simulator or the scenario generator has changed.
//! 4. [`planted`] tests Trial's correctness checks. It deliberately adds bugs to the simulated Kafka, and the checks
//!    must find each one.
//! 5. [`table`] formats the results as tables, and `summary` as one screen.
//!
//! The command-line code, not this module, runs the trials in parallel and measures their time.

pub mod category;
pub mod fingerprint;
pub mod flaws;
pub mod planted;
pub mod results_file;
mod summary;
pub mod table;
pub mod work;
