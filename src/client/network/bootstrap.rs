//! How a client uses `bootstrap.servers` after its first Metadata response: rebootstrapping, and bootstrap connections.
//!
//! 1. With `metadata.recovery.strategy=rebootstrap` a client discards its metadata and uses `bootstrap.servers` again
//!    if an update is due while every known broker is in its reconnect back-off (KIP-899).
//! 2. From 4.0 on it also does so if an update has not succeeded for `metadata.recovery.rebootstrap.trigger.ms`, and
//!    closes its connections first (KIP-1102).
//! 3. Kafka's client does not use a bootstrap connection once it knows the brokers. A producer therefore requests
//!    metadata from a broker that it writes to, even if that broker is frozen and the bootstrap broker is not. In the
//!    simulator, bootstrapping and data share one connection per broker. The simulated producer ignores a bootstrap
//!    connection while it has a connection to another broker. Once the producer sends a request on the bootstrap
//!    connection, that connection counts as an ordinary one.

use super::{Loss, NetworkClient};
use crate::client::connections::Connection;
use crate::ids::NodeId;
use crate::node::{Channel, Effect, Env};
use crate::note::{ClientNote, Note};
use crate::time::{Micros, Time};

/// The state of rebootstrapping and of bootstrap connections.
#[derive(Clone, Debug)]
pub(super) struct Bootstrap {
    /// `metadata.recovery.rebootstrap.trigger.ms`, if the client rebootstraps and its release has the setting.
    trigger: Option<Micros>,
    /// The time at which the client rebootstraps, unless the pending metadata update succeeds first.
    pub(super) triggers_at: Time,
    /// The brokers whose connection the client has used only to bootstrap. `None` if this client treats bootstrap
    /// connections like any other connection.
    connections: Option<Vec<NodeId>>,
}

impl Bootstrap {
    pub(super) const UNUSED: Bootstrap =
        Bootstrap { trigger: None, triggers_at: Time::NEVER, connections: None };

    /// Starts the rebootstrap timer, unless it is already running. Called when a metadata update is due.
    pub(super) fn start_timer(&mut self, now: Time) {
        if let Some(trigger) = self.trigger.filter(|_| self.triggers_at == Time::NEVER) {
            // Add 1 ms, because Kafka compares whole milliseconds and rebootstraps only when the elapsed time is
            // greater than `metadata.recovery.rebootstrap.trigger.ms`.
            self.triggers_at = now + trigger + Micros::from_millis(1);
        }
    }

    /// Whether the data connection to this broker was only used to bootstrap.
    pub(super) fn is_connection_to(&self, node: NodeId) -> bool {
        self.connections.as_ref().is_some_and(|nodes| nodes.contains(&node))
    }
}

impl NetworkClient {
    /// Sets `metadata.recovery.rebootstrap.trigger.ms`. It has no effect on a client that does not rebootstrap.
    pub(crate) fn set_rebootstrap_trigger(&mut self, trigger: Option<Micros>) {
        self.bootstrap.trigger = trigger.filter(|_| self.settings.rebootstraps);
    }

    /// Makes the client prefer connections to known brokers over its bootstrap connections.
    pub(crate) fn distinguish_bootstrap_connections(&mut self) {
        self.bootstrap.connections = Some(Vec::new());
    }

    /// Called when a connection is opened or used. Marks it as a bootstrap connection if the client does not know the
    /// cluster's brokers yet, and as an ordinary connection otherwise.
    #[inline]
    pub(super) fn classify_connection(&mut self, index: usize) {
        let route = self.connections[index].route;
        if let Some(nodes) = self.bootstrap.connections.as_mut().filter(|_| route.channel == Channel::Data) {
            nodes.retain(|node| *node != route.node);
            nodes.extend((!self.metadata.knows_brokers()).then_some(route.node));
        }
    }

    /// Whether the client ignores its bootstrap connections. It does so while another connection to a known broker is
    /// usable or being opened.
    pub(super) fn ignores_bootstrap_connections(&self) -> bool {
        let is_preferred = |connection: &Connection| {
            let is_preparing = connection.is_connecting() || connection.checks_versions();
            (is_preparing || connection.can_send(self.settings.max_in_flight))
                && self.is_for_data(&connection.route)
                && !self.bootstrap.is_connection_to(connection.route.node)
        };
        self.metadata.knows_brokers() && self.connections.iter().any(is_preferred)
    }

    /// Discards the metadata and returns to `bootstrap.servers`. Returns whether there was anything to discard.
    pub(super) fn rebootstrap(&mut self, env: &mut Env<'_>) -> bool {
        let has_changed = self.metadata.rebootstrap();
        if has_changed {
            env.note(|| Note::Client(ClientNote::Rebootstraps));
            self.bootstrap.triggers_at = Time::NEVER;
            self.bootstrap.start_timer(env.now);
        }
        has_changed
    }

    /// Closes the connections to all known brokers and rebootstraps, if the timer has expired (`handleRebootstrap`).
    #[inline]
    pub(super) fn rebootstrap_if_triggered(&mut self, env: &mut Env<'_>) {
        if self.bootstrap.triggers_at > env.now {
            return;
        }
        self.bootstrap.triggers_at = Time::NEVER;
        if self.metadata.due_at() == Time::NEVER {
            // The client no longer tracks any topic, so the metadata update is not needed any more and no rebootstrap
            // follows.
            return;
        }
        for index in 0..self.connections.len() {
            let connection = &self.connections[index];
            if connection.is_open() && self.is_for_data(&connection.route) {
                env.push(Effect::Disconnect { to: connection.route.node, channel: Channel::Data });
                self.on_disconnect(index, Loss::Rebootstrap, env);
            }
        }
        self.rebootstrap(env);
        self.bootstrap.start_timer(env.now);
    }
}
