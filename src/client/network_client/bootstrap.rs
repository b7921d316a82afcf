//! How a client uses `bootstrap.servers` after its first Metadata response.
//!
//! A client with `metadata.recovery.strategy=rebootstrap` discards its metadata and returns to `bootstrap.servers` in
//! two cases:
//!
//! 1. A metadata update is due while every known broker is in its reconnect back-off (KIP-899).
//! 2. From 4.0 on, a metadata update has not succeeded for `metadata.recovery.rebootstrap.trigger.ms`. In this case the
//!    client closes its connections first (KIP-1102).
//!
//! A bootstrap connection is one that the client opened before it knew the cluster's brokers. Kafka's client stops
//! using that connection once it knows the brokers. A producer therefore requests metadata from a broker that it writes
//! to, even if that broker is unresponsive and the bootstrap broker works.
//!
//! The simulator has only one connection per broker for both bootstrapping and data. To behave like Kafka, the
//! simulated producer ignores a bootstrap connection while it is connected to another broker. The bootstrap connection
//! becomes an ordinary one when the producer next sends a request on it.

use super::{Loss, NetworkClient};
use crate::client::connections::Connection;
use crate::ids::NodeId;
use crate::node::{Channel, Effect, Env};
use crate::note::{ClientNote, Note};
use crate::time::{Micros, Time};

/// A client's state for `bootstrap.servers`: the timer that makes the client rebootstrap, and the connections that it
/// has used only to get its first metadata.
#[derive(Clone, Debug)]
pub(super) struct Bootstrap {
    /// `metadata.recovery.rebootstrap.trigger.ms`. `None` if rebootstrapping is disabled, or if the client's Kafka
    /// release does not have the setting.
    trigger: Option<Micros>,
    /// The time at which the client returns to `bootstrap.servers` (rebootstraps), if its pending metadata update has
    /// not succeeded by then.
    pub(super) triggers_at: Time,
    /// The brokers whose connection the client has used only to get its first metadata from `bootstrap.servers`. `None`
    /// if this client does not track bootstrap connections.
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

    /// Returns whether the client's connection to this broker was used only to get the first metadata (to bootstrap).
    pub(super) fn is_connection_to(&self, node: NodeId) -> bool {
        self.connections.as_ref().is_some_and(|nodes| nodes.contains(&node))
    }
}

impl NetworkClient {
    /// Sets `metadata.recovery.rebootstrap.trigger.ms`. It has no effect on a client that does not rebootstrap.
    pub(crate) fn set_rebootstrap_trigger(&mut self, trigger: Option<Micros>) {
        self.bootstrap.trigger = trigger.filter(|_| self.settings.rebootstraps);
    }

    /// Makes the client track its bootstrap connections, so that it can prefer its other connections. A bootstrap
    /// connection is one that the client opened only to get its first metadata.
    pub(crate) fn distinguish_bootstrap_connections(&mut self) {
        self.bootstrap.connections = Some(Vec::new());
    }

    /// Updates whether a connection counts as a bootstrap connection. Called whenever the client opens or uses the
    /// connection. It counts as one if, at that moment, the client has not yet learned the cluster's brokers from a
    /// Metadata response.
    #[inline]
    pub(super) fn classify_connection(&mut self, index: usize) {
        let route = self.connections[index].route;
        if let Some(nodes) = self.bootstrap.connections.as_mut().filter(|_| route.channel == Channel::Data) {
            nodes.retain(|node| *node != route.node);
            nodes.extend((!self.metadata.knows_brokers()).then_some(route.node));
        }
    }

    /// Returns whether the client should skip its bootstrap connections, which are those that it has used only to get
    /// its first metadata. It skips them while any other connection to a known broker is usable or being opened.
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
            // Do not rebootstrap: the client no longer needs metadata for any topic, so no update is overdue.
            return;
        }
        for index in 0..self.connections.len() {
            let connection = &self.connections[index];
            if connection.is_open() && self.is_for_data(&connection.route) {
                env.push(Effect::Disconnect { to: connection.route.node, channel: Channel::Data });
                self.on_disconnect(index, Loss::OnPurpose, env);
            }
        }
        self.rebootstrap(env);
        self.bootstrap.start_timer(env.now);
    }
}
