//! Shifts the schedules of a broker's periodic tasks, so that the tasks do not all run at the same moment. This
//! simulates a broker that has been running for a long time, whose tasks are not aligned ([`crate::phases`]).

use crate::broker::Broker;
use crate::broker::replica::replica_manager::{ReplicaManager, TimerKey};
use crate::phases::{Periodic, Phase};
use crate::time::{Micros, Time};

/// A duration that is longer than the period of any periodic task of a broker.
const LONG: Micros = Micros::from_millis(24 * 3600 * 1000);

impl Broker {
    /// Shifts the schedules of the broker's periodic tasks, as if the broker had been running for a long time. For each
    /// task, `phase` returns how much of its current period has already elapsed.
    pub fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        self.data.replicas.shift_phases(now, phase);
        self.control.shift_phases(now, &self.data, phase);
        self.data.groups.make_mut().shift_phases(now, phase);
    }
}

impl ReplicaManager {
    fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        // Some periodic tasks run whenever a multiple of their period has passed since the broker's start time. Moving
        // the start time into the past or the future therefore shifts their schedule.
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
