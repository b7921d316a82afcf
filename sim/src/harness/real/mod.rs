//! Unmodified Kafka in virtual time, as the harness's second kind of cluster.
//!
//! 1. `support` and `settings` refuse what has no real counterpart. `layout` lists the processes.
//! 2. `java/` fetches a release, and has the commands that start its processes.
//! 3. `running/` has those processes, their network, and what can be observed of them.
//! 4. `playing/` executes the steps and evaluates the conditions. `start` gives it a cluster that is up.
//! 5. `served/` connects the user's programs to that cluster.

mod java;
pub(super) mod layout;
mod playing;
mod running;
mod served;
mod settings;
mod start;
pub(crate) mod support;

pub(crate) use java::installation::{Installation, Installations};
pub(crate) use java::jars::Build;
pub(crate) use playing::player::Progress;
pub(super) use served::RealSession;
pub(crate) use start::RealKafka;
pub(super) use start::{Account, Start};
