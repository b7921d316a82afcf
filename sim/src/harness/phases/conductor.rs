//! Leads the run of a service through its phases, and decides when it ends.
//!
//! 1. The scenario's steps run. Its `service` step waits until the service has connected, and starts the feed.
//! 2. Random faults are injected until the feed ends.
//! 3. All faults are ended, and the cluster recovers.
//! 4. The service has a limited time to catch up. The run ends earlier if the service has nothing left to do.
//!
//! A command that is a test, or a service without a feed, stays in the second phase.

use super::recovery::{Recovered, Recovery, Wait};
use crate::harness::checks::flow::{Breach, Flows};
use crate::harness::cluster::{Activity, Cluster};
use crate::harness::history::{Ending, Logs};
use crate::harness::plan::ServicePlan;
use crate::host::{Clock, Host};
use kafka::time::{Micros, Time};
use simulator::scenarios::step::Step;
use simulator::simulation::incidents::{Incident, What};
use simulator::simulation::instances::{Exit, InstanceId};
use std::collections::BTreeMap;
use std::time::Duration;

/// How often the state of the run is examined.
const INTERVAL: Micros = Micros(250_000);

/// The time before the end of the feed from which no random fault begins, because it would find no traffic.
const LAST_FAULT: Micros = Micros(2_000_000);

/// How long the output must be unchanged before a service that has finished its input counts as done.
const SETTLE: Micros = Micros(3_000_000);

/// The exits of one instance after which a service that has never connected is given up.
const EXITS_WITHOUT_CONNECTION: u32 = 3;

/// The crashes of one instance, without a fault and without progress, after which the service is given up.
const CRASHES_IN_A_ROW: u32 = 5;

/// The crashes of one instance since the faults have stopped that explain why a service has not caught up.
const CRASHES_AT_END: u32 = 3;

/// The longest default timeout of a client's request: that of Java's JoinGroup, with a margin.
const LONGEST_REQUEST: Micros = Micros(310_000_000);

/// How long a test may wait without any timeout, and how long it may run. In virtual time it would otherwise keep a
/// processor busy forever.
const LONGEST_STUCK: Duration = Duration::from_secs(3600);
const LONGEST_TEST: Duration = Duration::from_secs(25 * 3600);

pub(crate) struct Conductor {
    service: ServicePlan,
    phase: Phase,
    next_inspection: Time,
}

/// The lists of steps that are being executed.
#[derive(Copy, Clone)]
pub(crate) struct Busy {
    pub with_fault: bool,
    /// Whether the steps of the last [`Action::Recover`] are.
    pub with_recovery: bool,
}

/// What the server must do.
pub(crate) enum Action {
    Recover(Vec<Step>),
    Warn(String),
    End(Ending),
}

enum Phase {
    Steps,
    /// Random faults may begin in this time.
    Faults {
        since: Time,
        until: Time,
    },
    Recovering(Recovery),
    CatchingUp(CatchUp),
}

struct CatchUp {
    began: Time,
    /// When a client last waited for a broker that had lost its request. The time to catch up counts from then.
    counts_from: Time,
    /// The last value of [`Cluster::progress`], and when it changed.
    progress: i128,
    progressed_at: Time,
    /// How long the service may stay without progress in its current state. It is stored, because it needs all logs.
    patience: Option<Micros>,
}

/// Returns why a test is given up, if it is. While `calls` of the control API are open, it may be waiting for those.
pub(crate) fn endless(host: &dyn Host, calls: usize) -> Option<Ending> {
    if host.clock() == Clock::Real {
        return None;
    }
    let is_stuck = calls == 0 && host.stuck_since().is_some_and(|since| host.now() >= since + LONGEST_STUCK);
    (is_stuck || host.now() >= LONGEST_TEST).then_some(Ending::Endless { is_stuck })
}

/// Returns the instance with the most exits since `since` among those that `counts`, with their number.
fn most_exits(incidents: &[Incident], since: Time, counts: fn(Exit) -> bool) -> Option<(InstanceId, u32)> {
    let mut exits = BTreeMap::new();
    for incident in incidents.iter().rev().take_while(|incident| incident.at >= since) {
        if let (What::Exited(exit), Some(instance)) = (&incident.what, incident.instance) {
            *exits.entry(instance).or_insert(0) += u32::from(counts(*exit));
        }
    }
    exits.into_iter().max_by_key(|(instance, exits)| (*exits, std::cmp::Reverse(*instance)))
}

fn kept_crashing(incidents: &[Incident], since: Time, least: u32) -> Option<Ending> {
    let (instance, crashes) = most_exits(incidents, since, |exit| !exit.is_success())?;
    (crashes >= least).then_some(Ending::KeptCrashing { instance, crashes })
}

impl Conductor {
    pub fn new(service: ServicePlan) -> Conductor {
        Conductor { service, phase: Phase::Steps, next_inspection: Time::ZERO }
    }

    /// Returns when [`Conductor::next`] next has something to do.
    pub fn due(&self) -> Time {
        self.next_inspection
    }

    /// Returns since when random faults are allowed, if one may begin now.
    pub fn allows_faults_since(&self, now: Time) -> Option<Time> {
        match self.phase {
            Phase::Faults { since, until } if now < until => Some(since),
            _ => None,
        }
    }

    /// Returns what the server must do now, if anything.
    pub fn next(&mut self, cluster: &dyn Cluster, busy: Busy) -> Option<Action> {
        let now = cluster.now();
        if now >= self.next_inspection {
            self.next_inspection = now + INTERVAL;
            if let Some(ending) = self.inspect(cluster, busy) {
                return Some(Action::End(ending));
            }
        }
        let Phase::Recovering(recovery) = &mut self.phase else { return None };
        if busy.with_recovery {
            return None;
        }
        self.next_inspection = now + INTERVAL;
        let action = match recovery.next(&cluster.health()) {
            Recovered::After(steps) => return Some(Action::Recover(steps)),
            Recovered::Never(warning) => Some(Action::Warn(warning)),
            Recovered::Yes => None,
        };
        self.phase = Phase::CatchingUp(CatchUp {
            began: now,
            counts_from: now,
            progress: 0,
            progressed_at: now,
            patience: None,
        });
        action
    }

    /// Moves on to the next phase if the current one is over. Returns how the run ends, if it ends now.
    fn inspect(&mut self, cluster: &dyn Cluster, busy: Busy) -> Option<Ending> {
        let activity = cluster.activity();
        let now = cluster.now();
        let awaits_feed = self.service.is_fed() && activity.feed_ends.is_none();
        match &mut self.phase {
            Phase::Steps if awaits_feed && activity.has_started => {
                return failed_start(&self.service, &activity, now);
            }
            Phase::Steps => {
                let since = activity.file_steps_ended?;
                // A step before the `service` step has failed.
                if awaits_feed {
                    return Some(Ending::Done);
                }
                let until =
                    activity.feed_ends.map_or(Time::NEVER, |ends| Time(ends.0.saturating_sub(LAST_FAULT.0)));
                self.phase = Phase::Faults { since, until };
            }
            Phase::Faults { .. } => {
                if now >= activity.feed_ends?.max(activity.faults_end) && !busy.with_fault {
                    self.phase = Phase::Recovering(Recovery::new(Wait::Paced));
                }
            }
            Phase::Recovering(_) => {}
            Phase::CatchingUp(catch_up) => return catch_up.inspect(&self.service, cluster, &activity),
        }
        None
    }
}

/// Returns why a service whose feed has not begun is given up, if it is.
fn failed_start(service: &ServicePlan, activity: &Activity<'_>, now: Time) -> Option<Ending> {
    let incidents = activity.incidents;
    if activity.has_connected {
        return kept_crashing(incidents, Time::ZERO, CRASHES_IN_A_ROW);
    }
    let started = incidents.iter().find(|incident| incident.what == What::Started)?.at;
    let keeps_exiting =
        most_exits(incidents, started, |_| true).is_some_and(|(_, exits)| exits >= EXITS_WITHOUT_CONNECTION);
    (keeps_exiting || now >= started + service.catch_up).then_some(Ending::NeverConnected)
}

impl CatchUp {
    /// Returns how the run ends, if it ends now.
    fn inspect(
        &mut self,
        service: &ServicePlan,
        cluster: &dyn Cluster,
        activity: &Activity<'_>,
    ) -> Option<Ending> {
        let now = cluster.now();
        let incidents = activity.incidents;
        let progress = cluster.progress(service);
        if progress != self.progress || !activity.is_feed_written || now < activity.faults_end {
            self.progress = progress;
            self.progressed_at = now;
            self.patience = None;
        }
        let quiet = now.since(self.progressed_at);
        if let Some(ending) = kept_crashing(incidents, self.progressed_at, CRASHES_IN_A_ROW) {
            return Some(ending);
        }
        if now < self.began + LONGEST_REQUEST && cluster.has_half_open_request() {
            self.counts_from = now;
        }
        if now >= self.counts_from + service.catch_up {
            let out_of_time = Ending::OutOfTime { is_progressing: quiet < service.patience };
            return kept_crashing(incidents, self.began, CRASHES_AT_END).or(Some(out_of_time));
        }
        if quiet < SETTLE.min(service.patience) {
            return None;
        }
        let patience = *self.patience.get_or_insert_with(|| patience(service, &cluster.logs(service)));
        if patience >= service.catch_up || quiet < patience {
            return None;
        }
        let has_just_crashed = kept_crashing(incidents, Time(now.0.saturating_sub(SETTLE.0)), 1).is_some();
        if !activity.is_starting && !has_just_crashed {
            return Some(Ending::Done);
        }
        // An instance that is starting may still write, or may turn out to be unable to start.
        if quiet < service.patience {
            return None;
        }
        kept_crashing(incidents, self.progressed_at, CRASHES_AT_END).or(Some(Ending::Done))
    }
}

/// Returns how long a service in its current state may show no progress before it counts as done.
fn patience(service: &ServicePlan, logs: &Logs) -> Micros {
    let flows = Flows::of(service, logs);
    let findings = || flows.all.iter().flat_map(|flow| &flow.findings);
    let is_missing = |is_passed| findings().any(|finding| finding.breach == Breach::Missing { is_passed });
    if is_missing(false) || flows.all.iter().any(|flow| flow.unreadable.is_some()) {
        return service.catch_up;
    }
    match flows.unfinished {
        Some(_) if flows.all.is_empty() => service.catch_up,
        // The output is complete, but the next consumer of the partition may repeat some of it.
        Some(_) => service.patience + service.patience,
        // The service may hold a record that it has committed, or one that it has only fetched.
        None if is_missing(true) || !logs.has_commits => service.patience,
        None => Micros::ZERO,
    }
}
