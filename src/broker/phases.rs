//! Shifts a broker's periodic tasks to different points within their periods ([`crate::phases`]).

use crate::broker::Broker;
use crate::broker::replica::replica_manager::{ReplicaManager, TimerKey};
use crate::phases::{Periodic, Phase};
use crate::time::{Micros, Time};

/// A duration that is longer than any period counted from a broker's start.
const LONG: Micros = Micros::from_millis(24 * 3600 * 1000);

impl Broker {
    /// Simulates a long uptime by shifting each periodic task to the point in its period that `phase` returns.
    pub fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        self.data.replicas.shift_phases(now, phase);
        self.control.shift_phases(now, &self.data, phase);
        self.data.groups.make_mut().shift_phases(now, phase);
    }
}

impl ReplicaManager {
    fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        // Tasks that are scheduled from the start time align with this time, which may be in the past or the future.
        self.started = Time(phase(Periodic::Replicas, LONG).0);
        if self.timers.get(TimerKey::LagCheck).is_some() {
            self.timers.clear(TimerKey::LagCheck);
            self.arm_periodic(TimerKey::LagCheck, self.lag_check_interval(), now);
        }
        for (key, task) in [
            (TimerKey::HighWatermarkCheckpoint, Periodic::HighWatermarkCheckpoint),
            (TimerKey::RecoveryPointCheckpoint, Periodic::RecoveryPointCheckpoint),
            (TimerKey::StartOffsetCheckpoint, Periodic::StartOffsetCheckpoint),
            (TimerKey::FlushLogs, Periodic::FlushLogs),
            (TimerKey::Retention, Periodic::Retention),
        ] {
            if self.timers.get(key).is_some() {
                let period = self.log_period(key);
                self.timers.set(key, now + Micros(period.0 - phase(task, period).0));
            }
        }
    }
}
