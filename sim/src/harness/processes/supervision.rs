//! Decides when each instance starts and which signals it gets, as a process supervisor would.
//!
//! The decisions depend only on faults, exits and the cluster's time. So a recording needs only the exits, and its
//! replay makes the same decisions.

use crate::harness::cluster::Order;
use crate::harness::plan::Role;
use crate::host::Signal;
use kafka::time::{Micros, Time};
use simulator::simulation::incidents::What;
use simulator::simulation::instances::{Change, Exit, InstanceFault, InstanceId, RESTART_DELAY};
use std::collections::{BTreeMap, VecDeque};

/// The time that an instance has to exit after SIGTERM, which is the default of `docker stop`.
const GRACE: Micros = Micros(10_000_000);

/// A decision about one instance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Decision {
    /// The host must do this.
    Order(Order),
    /// The cluster must record this. It has recorded the direct effect of a step by itself.
    Record(What),
    /// The instance is not started again.
    Retire,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum State {
    Running,
    Paused {
        until: Time,
    },
    /// The instance has received SIGTERM. After its exit it is down for `down_for`, or else for good.
    Stopping {
        kill_at: Time,
        down_for: Option<Micros>,
    },
    Down {
        until: Time,
    },
}

struct Instance {
    state: State,
    /// When an added instance is stopped for good.
    retires_at: Time,
}

impl Instance {
    fn due(&self) -> Time {
        match self.state {
            State::Running => self.retires_at,
            State::Paused { until } | State::Down { until } | State::Stopping { kill_at: until, .. } => until,
        }
    }
}

pub(crate) struct Supervision {
    /// The time after which an instance that exits by itself is started again. A test never is.
    restart_delay: Option<Micros>,
    /// The instances that are not retired.
    instances: BTreeMap<InstanceId, Instance>,
    decisions: VecDeque<(InstanceId, Decision)>,
    /// The earliest [`Instance::due`]. It is stored, because the cluster asks for it after each of its events.
    due: Time,
    faults_end: Time,
}

impl Supervision {
    pub fn new(role: Role) -> Supervision {
        Supervision {
            restart_delay: (role != Role::Test).then_some(RESTART_DELAY),
            instances: BTreeMap::new(),
            decisions: VecDeque::new(),
            due: Time::NEVER,
            faults_end: Time::ZERO,
        }
    }

    /// Returns when there is another decision, unless a fault or an exit comes first.
    pub fn due(&self) -> Time {
        self.due
    }

    /// Returns the time by which all faults of instances so far will have ended.
    pub fn faults_end(&self) -> Time {
        self.faults_end
    }

    /// Takes the oldest decision that is due.
    pub fn next_decision(&mut self, now: Time) -> Option<(InstanceId, Decision)> {
        if self.due <= now {
            self.on_due(now);
        }
        self.decisions.pop_front()
    }

    /// Handles what a step has done to an instance.
    pub fn on_change(&mut self, id: InstanceId, change: Change, now: Time) {
        let Change::Fault(fault) = change else { return self.add(id, Time::NEVER) };
        let lasts = match fault {
            InstanceFault::Kill { down_for } => {
                self.signal(id, Signal::Kill);
                self.on_end(id, Some(down_for), now);
                down_for
            }
            InstanceFault::Stop { down_for } => {
                self.terminate(id, Some(down_for), now);
                down_for
            }
            InstanceFault::Pause { span, .. } => {
                self.signal(id, Signal::Pause);
                self.transition(id, State::Paused { until: now + span });
                span
            }
            InstanceFault::Add { lifetime } => {
                self.add(id, lifetime.map_or(Time::NEVER, |span| now + span));
                lifetime.unwrap_or(Micros::ZERO)
            }
        };
        self.faults_end = self.faults_end.max(now + lasts);
    }

    /// Handles the exit of a process that was not killed.
    pub fn on_exit(&mut self, id: InstanceId, exit: Exit, now: Time) {
        match self.instances.get(&id).map(|instance| instance.state) {
            Some(State::Stopping { down_for, .. }) => {
                self.record(id, What::Stopped(exit));
                self.on_end(id, down_for, now);
            }
            Some(State::Running | State::Paused { .. }) => {
                self.record(id, What::Exited(exit));
                self.on_end(id, self.restart_delay, now);
            }
            // `trial shrink` has removed the step that added the instance, or has changed when it runs.
            Some(State::Down { .. }) | None => {}
        }
    }

    fn on_due(&mut self, now: Time) {
        let first = self.instances.iter().find(|(_, instance)| instance.due() <= now);
        let (&id, instance) = first.expect("`due` is that of an instance");
        match instance.state {
            State::Running => {
                self.record(id, What::Terminated);
                self.terminate(id, None, now);
            }
            State::Paused { .. } => {
                self.record(id, What::Resumed);
                self.signal(id, Signal::Resume);
                self.transition(id, State::Running);
            }
            State::Stopping { down_for, .. } => {
                self.record(id, What::KilledAfterGrace);
                self.signal(id, Signal::Kill);
                self.on_end(id, down_for, now);
            }
            State::Down { .. } => {
                self.record(id, What::Started);
                self.decisions.push_back((id, Decision::Order(Order::Start)));
                self.transition(id, State::Running);
            }
        }
    }

    fn add(&mut self, id: InstanceId, retires_at: Time) {
        let earlier = self.instances.insert(id, Instance { state: State::Running, retires_at });
        assert!(earlier.is_none(), "{id} is new or retired");
        self.decisions.push_back((id, Decision::Order(Order::Start)));
        self.update_due();
    }

    fn terminate(&mut self, id: InstanceId, down_for: Option<Micros>, now: Time) {
        self.signal(id, Signal::Terminate);
        self.transition(id, State::Stopping { kill_at: now + GRACE, down_for });
    }

    fn on_end(&mut self, id: InstanceId, down_for: Option<Micros>, now: Time) {
        match down_for.map(|span| now + span) {
            Some(until) if until < self.instances[&id].retires_at => {
                self.transition(id, State::Down { until })
            }
            _ => {
                self.instances.remove(&id);
                self.decisions.push_back((id, Decision::Retire));
                self.update_due();
            }
        }
    }

    fn transition(&mut self, id: InstanceId, to: State) {
        let instance = self.instances.get_mut(&id).expect("the instance is not retired");
        let from = instance.state;
        let is_valid = match to {
            State::Running => matches!(from, State::Paused { .. } | State::Down { .. }),
            State::Paused { .. } | State::Stopping { .. } => from == State::Running,
            State::Down { .. } => !matches!(from, State::Down { .. }),
        };
        assert!(is_valid, "{id} cannot go from {from:?} to {to:?}");
        instance.state = to;
        self.update_due();
    }

    fn update_due(&mut self) {
        self.due = self.instances.values().map(Instance::due).min().unwrap_or(Time::NEVER);
    }

    fn signal(&mut self, id: InstanceId, signal: Signal) {
        self.decisions.push_back((id, Decision::Order(Order::Signal(signal))));
    }

    fn record(&mut self, id: InstanceId, what: What) {
        self.decisions.push_back((id, Decision::Record(what)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: InstanceId = InstanceId(1);
    const SERVICE: Role = Role::Service { instances: 1 };

    /// Returns all orders until nothing is due, each with its second.
    fn orders(mut supervision: Supervision) -> String {
        let mut all = Vec::new();
        let mut now = Time::ZERO;
        while now != Time::NEVER {
            match supervision.next_decision(now) {
                Some((_, Decision::Order(order))) => all.push(format!("{} {order:?}", now.millis() / 1000)),
                Some(_) => {}
                None => now = supervision.due(),
            }
        }
        all.join(", ")
    }

    #[test]
    fn a_service_is_restarted_after_an_exit_and_a_test_is_not() {
        for (role, expected) in [(SERVICE, "0 Start, 1 Start"), (Role::Test, "0 Start")] {
            let mut supervision = Supervision::new(role);
            supervision.on_change(ID, Change::Started, Time::ZERO);
            supervision.on_exit(ID, Exit::Code(1), Time::ZERO);
            assert_eq!(orders(supervision), expected);
        }
    }

    #[test]
    fn an_instance_that_ignores_sigterm_is_killed() {
        let mut supervision = Supervision::new(SERVICE);
        supervision.on_change(ID, Change::Started, Time::ZERO);
        supervision.on_change(
            ID,
            Change::Fault(InstanceFault::Stop { down_for: Micros(2_000_000) }),
            Time::ZERO,
        );
        assert_eq!(orders(supervision), "0 Start, 0 Signal(Terminate), 10 Signal(Kill), 12 Start");
    }

    #[test]
    fn an_added_instance_is_not_restarted_after_its_lifetime() {
        let mut supervision = Supervision::new(SERVICE);
        let span = Micros(5_000_000);
        for fault in [InstanceFault::Add { lifetime: Some(span) }, InstanceFault::Kill { down_for: span }] {
            supervision.on_change(ID, Change::Fault(fault), Time::ZERO);
        }
        assert_eq!(orders(supervision), "0 Start, 0 Signal(Kill)");
    }
}
