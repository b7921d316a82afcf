//! A client closes a connection on which nothing was sent or received for `connections.max.idle.ms`
//! (`IdleExpiryManager`).
//!
//! A request in flight does not keep the connection open. The next request opens a new connection.

use super::{Loss, NetworkClient};
use crate::node::{Effect, Env};
use crate::time::{Micros, Time};

impl NetworkClient {
    /// Sets `connections.max.idle.ms`. With `None`, idle connections stay open.
    pub(crate) fn set_max_idle(&mut self, max_idle: Option<Micros>) {
        assert!(self.connections.is_empty(), "the idle timeout must be set before the first connection");
        self.max_idle = max_idle;
    }

    /// Restarts the idle timer of a connection that was established, or has carried a request or a response.
    #[inline]
    pub(super) fn mark_active(&mut self, index: usize, now: Time) {
        if let Some(max_idle) = self.max_idle {
            self.idle_at[index] = now + max_idle;
        }
    }

    /// Returns the earliest time at which a connection reaches `connections.max.idle.ms`.
    #[inline]
    pub(super) fn next_idle(&self) -> Time {
        // A broker's client for the controller has no idle timeout, and is asked after every event.
        if self.max_idle.is_none() {
            return Time::NEVER;
        }
        self.idle_at.iter().copied().min().unwrap_or(Time::NEVER)
    }

    /// Closes a connection if it has been idle for too long.
    #[inline]
    pub(super) fn close_if_idle(&mut self, index: usize, env: &mut Env<'_>) {
        if self.idle_at[index] <= env.now {
            let route = self.connections[index].route;
            env.push(Effect::Disconnect { to: route.node, channel: route.channel });
            self.on_disconnect(index, Loss::Idle, env);
        }
    }
}
