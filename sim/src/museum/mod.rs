//! The bug catalogue (`trial museum`): the Kafka bugs that have a scenario, and how quickly random trials find each of
//! them without hints.
//!
//! 1. [`flaws`] lists the bugs. A bug is identified by the rule of a later release that fixes it, or it is a known flaw
//!    that no rule fixes.
//! 2. [`work`] numbers the random test runs (trials) of a Kafka release. A trial's number determines its fault profile
//!    and its seed. A single count therefore records the progress, and running 500 trials twice equals running 1000
//!    once. A bug counts as found when it is identified as the cause of a failing trial ([`crate::why::causes`]).
//! 3. [`mod@book`] stores the results in a file, to which later runs add. Counts from another simulator version or plan
//!    generator are stale ([`mod@fingerprint`]).
//! 4. [`planted`] searches for bugs planted in Trial's own rules. A checker must find each of them.
//! 5. [`table`] formats the results as tables.
//!
//! The command line, not this module, runs the trials in parallel and measures their time.

pub mod book;
pub mod fingerprint;
pub mod flaws;
pub mod planted;
pub mod table;
pub mod wing;
pub mod work;
