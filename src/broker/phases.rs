//! Shifts the schedules of a broker's periodic tasks, so that the tasks do not all run at the same moment. This
//! simulates a broker that has been running for a long time, whose tasks are not aligned ([`crate::phases`]).

use crate::broker::Broker;
use crate::broker::replica::replica_manager::{ReplicaManager, TimerKey};
use crate::phases::{Periodic, Phase};
use crate::time::{Micros, Time};

/// The range within which the broker's start time is shifted, to stagger its periodic tasks. One day is assumed to
/// cover the interval of any of these tasks.
const LONG: Micros = Micros::from_millis(24 * 3600 * 1000);

impl Broker {
    /// Staggers the broker's periodic tasks, such as checkpoints, as if the broker had been running for a long time.
    /// The function `phase` returns how far each task already is into its interval.
    pub fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        self.data.replicas.shift_phases(now, phase);
        self.control.shift_phases(now, &self.data, phase);
        self.data.groups.make_mut().shift_phases(now, phase);
    }
}

impl ReplicaManager {
    fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        // Some periodic tasks run at `started + n * period`, where `started` is the broker's start time. Change that
        // start time to shift all of these tasks.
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
