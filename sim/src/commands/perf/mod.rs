//! `trial perf`: Kafka's producer and consumer performance tests on a simulated cluster.
//!
//! 1. [`file`](mod@file) can fill a test from a scenario file, and [`setup`] validates it.
//!    Its cluster starts like that of a scenario, but without checkers.
//! 2. [`mod@run`] runs the test. The brokers have the threads and machines of [`simulator::engine::load`].
//! 3. [`producer`] and [`consumer`] are the applications of Kafka's tools. They wrap the simulated Kafka clients, and
//!    add the CPU time of the client's machine ([`network_thread`], [`cpu`], [`costs`]).
//! 4. [`bottleneck`] finds what limits the throughput, and [`restart`] measures failover and start-up times.
//! 5. [`report`] prints the results.
//!
//! Memory use does not grow with the number of records. Latencies are kept in a histogram, a full `buffer.memory`
//! blocks the application, the records in the logs are zeros that share one buffer, and old segments are deleted.

mod bottleneck;
mod consumer;
mod costs;
mod cpu;
mod file;
mod latency;
mod network_thread;
mod producer;
mod report;
mod restart;
mod run;
mod setup;

pub use costs::CpuSpeed;
pub use report::{Row, sweep_text};
pub use run::run;
pub use setup::{Test, ValidTest};
