//! The current sizes of a broker's thread pools and its connection limits, which dynamic broker settings can change
//! (`DynamicThreadPool`, `SocketServer.reconfigure`, `LogCleaner.reconfigure`).
//!
//! The broker that receives a request to resize a pool validates it. Every broker then applies the stored settings.
//!
//! Left out: a second validation when a broker applies the settings; the settings of a single listener.

use super::Broker;
use super::control_plane::ControlPlane;
use super::data_plane::DataPlane;
use crate::command::{OperatorError, refuse};
use crate::config::ThreadConfig;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::quota::ConnectionRate;
use crate::time::Time;
use std::collections::BTreeMap;

impl DataPlane {
    /// Applies the dynamic settings of the thread pools and the log cleaner. `setting` looks up a dynamic setting of
    /// one broker, or with `None`, the cluster-wide default.
    pub(super) fn set_threads<'a>(
        &mut self,
        setting: impl Fn(Option<BrokerId>, &str) -> Option<&'a str>,
        now: Time,
    ) {
        self.threads = self.config.threads.with_dynamic(self.config.id, &setting);
        self.replicas.reconfigure_cleaner(self.config.cleaner.with_dynamic(self.config.id, setting), now);
    }
}

impl Broker {
    /// Returns the current settings of the broker's socket server and thread pools.
    pub fn threads(&self) -> &ThreadConfig {
        &self.data.threads
    }

    /// Tells a KRaft broker whether its Raft thread is blocked in a flush. A blocked Raft client ignores its timers.
    pub fn set_raft_blocked(&mut self, is_blocked: bool) {
        if let ControlPlane::KRaft(control) = &mut self.control {
            control.set_raft_blocked(is_blocked);
        }
    }

    /// Returns a new measurement of the rate of connections, with this broker's quota window.
    pub fn connection_rate(&self) -> ConnectionRate {
        ConnectionRate::new(self.data.config.quotas.client_window(), self.data.era.rules.rate_samples)
    }

    /// Checks whether this broker accepts changes to the dynamic settings of the broker `of`, or with `None`, to the
    /// cluster-wide defaults. A value of `None` removes a setting. `stored` looks up the dynamic settings before the
    /// changes.
    ///
    /// # Errors
    /// If the changes would more than halve or more than double one of this broker's thread pools.
    pub fn validate_resize<'a>(
        &self,
        of: Option<BrokerId>,
        changes: &'a BTreeMap<String, Option<String>>,
        stored: impl Fn(Option<BrokerId>, &str) -> Option<&'a str>,
    ) -> Result<(), OperatorError> {
        let changed = |broker: Option<BrokerId>, name: &str| match changes.get(name) {
            Some(value) if broker == of => value.as_deref(),
            _ => stored(broker, name),
        };
        let threads = &self.data.config.threads;
        let (old, new) = (threads.with_dynamic(self.id(), &stored), threads.with_dynamic(self.id(), changed));
        let cleaner = &self.data.config.cleaner;
        let of_cleaner = cleaner
            .with_dynamic(self.id(), &stored)
            .validate_resize(&cleaner.with_dynamic(self.id(), changed));
        old.validate_resize(&new)
            .and(of_cleaner)
            .or_else(|message| refuse(ErrorCode::INVALID_REQUEST, message))
    }
}
