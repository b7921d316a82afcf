//! A release of real Kafka on this machine: its jars, what is cached for it, and the commands of its processes.

pub(super) mod installation;
pub(super) mod jars;
pub(super) mod launcher;
mod logins;
pub(super) mod releases;
pub(super) mod tools;
