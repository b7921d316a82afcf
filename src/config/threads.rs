//! The settings of a broker's socket server and thread pools.
//!
//! A [`Broker`](crate::broker::Broker) handles each request at once and does not read these settings. They are for the
//! code that runs the broker and models its threads.

use super::ConfigError;
use super::values::{Values, settings};
use crate::time::Micros;
use std::sync::Arc;

/// The settings of a broker's socket server and thread pools.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ThreadConfig {
    /// `num.network.threads`: the threads that read requests and write responses.
    pub network_threads: u32,
    /// `num.io.threads`: the request handler threads.
    pub io_threads: u32,
    /// `queued.max.requests`: the capacity of the request queue.
    pub queued_max_requests: u32,
    /// `connections.max.idle.ms`: the time after which the broker closes an unused connection. `None` if it never does.
    pub connections_max_idle: Option<Micros>,
    /// `max.connections`. There is no limit before 2.3.
    pub max_connections: u32,
    /// `max.connections.per.ip`.
    pub max_connections_per_ip: u32,
    /// `max.connection.creation.rate`, in connections per second. There is no limit before 2.7.
    pub max_connection_creation_rate: u32,
    /// `socket.listen.backlog.size`. Before 3.2 the backlog is always 50.
    pub listen_backlog: u32,
    /// `control.plane.listener.name`: the separate listener for the requests of a ZooKeeper-based controller (KIP-291).
    pub control_plane_listener: Option<Arc<str>>,
    /// `num.recovery.threads.per.data.dir`: the threads that load logs at start-up and close them at shutdown.
    pub recovery_threads: u32,
}

settings! {
    THREAD_SETTINGS, fn read(values) -> ThreadConfig {
        network_threads: number("num.network.threads") else 3,
        io_threads: number("num.io.threads") else 8,
        queued_max_requests: number("queued.max.requests") else 500,
        connections_max_idle: span_limit("connections.max.idle.ms") else None,
        max_connections: number("max.connections") else u32::MAX,
        max_connections_per_ip: number("max.connections.per.ip") else u32::MAX,
        max_connection_creation_rate: number("max.connection.creation.rate") else u32::MAX,
        listen_backlog: number("socket.listen.backlog.size") else 50,
        control_plane_listener: text("control.plane.listener.name") else None,
        recovery_threads: number("num.recovery.threads.per.data.dir") else 1,
        ..
    }
}

impl ThreadConfig {
    /// The names of the broker settings that this type holds.
    pub const SETTINGS: &[&str] = THREAD_SETTINGS;

    /// The settings for the sizes of thread pools. They can be changed on a running broker.
    pub const POOLS: &[&str] =
        &["num.network.threads", "num.io.threads", "num.recovery.threads.per.data.dir"];

    /// The settings that limit connections. They can be changed on a running broker.
    pub const CONNECTION_LIMITS: &[&str] =
        &["max.connections", "max.connections.per.ip", "max.connection.creation.rate"];

    /// Reads the thread settings from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<ThreadConfig, ConfigError> {
        read(values)
    }
}
