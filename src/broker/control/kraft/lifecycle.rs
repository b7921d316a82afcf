//! The lifecycle of a broker in a KRaft cluster (`BrokerLifecycleManager`).
//!
//! ```text
//!   Starting --> Recovery --> Running --> PendingControlledShutdown --> ShuttingDown
//! ```
//!
//! 1. The broker registers with the active controller. Every `broker.heartbeat.interval.ms` it sends a heartbeat with
//!    its offset in the metadata log.
//! 2. When the broker has read its own registration record, it publishes the metadata image and asks to be unfenced.
//! 3. Once unfenced, the broker opens its ports. If it is fenced later it keeps serving, and its next heartbeat
//!    unfences it.
//! 4. To shut down, the broker sets `want_shut_down` in each heartbeat until the controller approves: its leaderships
//!    have moved, and every broker has read those changes. The second heartbeat follows soon after the first response,
//!    later ones at the normal interval. A controlled shutdown therefore takes about 0.1 s or about 2 s.
//!
//! A broker in any phase can go directly to `ShuttingDown`.

use crate::ids::{BrokerEpoch, IncarnationId};
use crate::messages::broker_heartbeat::BrokerState;
use crate::time::{Micros, Time};

/// The delay from a heartbeat response to the next heartbeat while the broker is starting.
const WHILE_STARTING: Micros = Micros::from_millis(10);
/// The delay from the first heartbeat response of a controlled shutdown to the next heartbeat.
const WHILE_STOPPING: Micros = Micros::from_millis(50);
/// How long a broker in controlled shutdown waits for its leaderships to move.
const CONTROLLED_SHUTDOWN: Micros = Micros::from_millis(300_000);

/// The lifecycle phase of a KRaft broker (`BrokerState`).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    /// The broker registers and catches up with the metadata log.
    Starting,
    /// The broker has published the metadata image and is waiting to be unfenced.
    Recovery,
    /// The broker serves requests.
    Running,
    /// The broker has requested a controlled shutdown and still serves requests.
    PendingControlledShutdown,
    /// The broker is shutting down and serves no requests.
    ShuttingDown,
}

/// The registration and heartbeat state of one broker incarnation.
#[derive(Clone, Debug)]
pub(super) struct Lifecycle {
    pub phase: Phase,
    /// The incarnation id, generated at start-up.
    pub incarnation: IncarnationId,
    /// The broker epoch, once the broker is registered.
    pub epoch: Option<BrokerEpoch>,
    /// The time of the next registration request or heartbeat.
    pub speaks_at: Time,
    /// The number of consecutive registrations or heartbeats that failed or timed out.
    pub failures: u32,
    /// The time at which the broker exits if it is still not registered.
    pub must_register_by: Time,
    /// The time at which the broker shuts down without the controller's approval.
    stops_by: Time,
    /// Whether a heartbeat response has arrived since the controlled shutdown started.
    is_heard: bool,
}

/// What the broker must do after a heartbeat response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Next {
    /// No action is needed.
    GoOn,
    /// The broker has read its own registration record and may publish the metadata image.
    CaughtUp,
    /// The broker is unfenced for the first time.
    Unfenced,
    /// The controller has approved the shutdown.
    Stop,
}

impl Lifecycle {
    /// Creates the lifecycle of a broker that has not started.
    pub fn new() -> Lifecycle {
        Lifecycle {
            phase: Phase::Starting,
            incarnation: IncarnationId::default(),
            epoch: None,
            speaks_at: Time::NEVER,
            failures: 0,
            must_register_by: Time::NEVER,
            stops_by: Time::NEVER,
            is_heard: false,
        }
    }

    /// Schedules the first registration request. The broker must be registered within `patience`.
    pub fn start(&mut self, incarnation: IncarnationId, now: Time, patience: Micros) {
        self.incarnation = incarnation;
        (self.speaks_at, self.must_register_by) = (now, now + patience);
    }

    /// Records the broker epoch from a successful registration, and schedules the first heartbeat.
    pub fn on_registered(&mut self, epoch: BrokerEpoch, now: Time) {
        (self.epoch, self.failures) = (Some(epoch), 0);
        (self.speaks_at, self.must_register_by) = (now, Time::NEVER);
    }

    /// Handles a successful heartbeat response: schedules the next heartbeat, and advances the phase if possible.
    pub fn on_heartbeat(&mut self, state: BrokerState, now: Time, interval: Micros) -> Next {
        self.failures = 0;
        self.speaks_at = now
            + match self.phase {
                Phase::Starting => WHILE_STARTING,
                Phase::PendingControlledShutdown if !std::mem::replace(&mut self.is_heard, true) => {
                    WHILE_STOPPING
                }
                _ => interval,
            };
        match self.phase {
            Phase::Starting if state.is_caught_up => {
                (self.phase, self.speaks_at) = (Phase::Recovery, now);
                Next::CaughtUp
            }
            Phase::Recovery if !state.is_fenced => {
                self.phase = Phase::Running;
                Next::Unfenced
            }
            Phase::PendingControlledShutdown if state.should_shut_down => Next::Stop,
            _ => Next::GoOn,
        }
    }

    /// Starts a controlled shutdown on SIGTERM. Returns false if the broker is not running yet and can stop
    /// immediately.
    pub fn begin_shutdown(&mut self, now: Time) -> bool {
        let runs = self.phase == Phase::Running;
        if runs {
            self.phase = Phase::PendingControlledShutdown;
            (self.speaks_at, self.stops_by) = (now, now + CONTROLLED_SHUTDOWN);
        }
        runs
    }

    /// Returns whether the controlled shutdown has timed out.
    pub fn has_waited_enough(&self, now: Time) -> bool {
        self.stops_by <= now
    }

    /// Returns the next time at which a heartbeat or a timeout is due. Heartbeats count only if `speaks` is true.
    pub fn deadline(&self, speaks: bool) -> Time {
        let speaks_at = if speaks { self.speaks_at } else { Time::NEVER };
        speaks_at.min(self.must_register_by).min(self.stops_by)
    }
}
