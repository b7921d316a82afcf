//! Leads the run of a service through its phases, and decides when it ends.
//!
//! 1. The scenario's steps run. Its `service` step waits until the service has connected, and starts the feed.
//! 2. Random faults are injected until the feed ends, which it does early if the output suggests a failure.
//! 3. All faults are ended, and the cluster recovers.
//! 4. The service catches up. The stores of a system are read meanwhile, and once more before the end.
//!
//! A service that is stuck ends the run in any phase. A command that is a test, or a service without a feed, stays in
//! the second phase.

use super::backlog::Backlog;
use super::catch_up::{CatchUp, Situation};
use super::limits::{CRASHES_IN_A_ROW, kept_crashing, longest_stall, most_exits};
use super::probing::Probing;
use super::recovery::{Recovered, Recovery, Wait};
use super::storm::Storm;
use super::suspicion::Suspicion;
use crate::harness::cluster::{Activity, Cluster};
use crate::harness::faults::{Opportunity, Service};
use crate::harness::history::Ending;
use crate::harness::plan::ServicePlan;
use crate::harness::processes::Supervision;
use crate::harness::system::{Probe, Status};
use crate::host::Clock;
use kafka::ids::{Offset, TopicPartition};
use kafka::time::{Micros, Time};
use simulator::base::programs::incident::What;
use simulator::scenarios::step::Step;
use tracing::debug;

/// How often the state of the run is examined.
const INTERVAL: Micros = Micros(250_000);

/// The time before the end of the feed from which no random fault begins, because it would find no traffic.
const LAST_FAULT: Micros = Micros(2_000_000);

/// How long the service counts as disturbed after a fault has hit one of its messages. It may be backing off.
const BACKOFF: Micros = Micros(2_000_000);

/// How long a written fault waits after the feed for a service that has answered all of it. Its last commit may follow.
const LAST_REQUEST: Micros = Micros(10_000_000);

/// The exits of one instance after which a service that has never connected is given up.
const EXITS_WITHOUT_CONNECTION: u32 = 3;

/// How long a record waits before the debug log names it.
const LOGGED_WAIT: Micros = Micros(2_000_000);

pub(crate) struct Conductor {
    service: ServicePlan,
    clock: Clock,
    phase: Phase,
    next_inspection: Time,
    backlog: Backlog,
    /// When the backlog was last updated.
    updated_at: Time,
    /// The last value of [`Activity::disturbed_messages`], and when it has changed.
    disturbed_messages: u64,
    disturbed_at: Option<Time>,
    /// The record that the debug log has last named as awaited.
    logged_wait: Option<(TopicPartition, Offset)>,
    storm: Storm,
    /// `None` if the feed must last for its whole time, or has been ended.
    suspicion: Option<Suspicion>,
    probing: Probing,
    /// The ending of a service that is stuck or keeps crashing, while the stores are read for the last time.
    given_up: Option<Ending>,
}

/// What the server is doing besides the phases.
#[derive(Copy, Clone)]
pub(crate) struct Busy {
    /// Whether the run has random faults.
    pub is_random: bool,
    /// Whether the steps of a random fault are being executed.
    pub with_fault: bool,
    /// Whether the steps of the last [`Action::Recover`] are.
    pub with_recovery: bool,
    pub system: Status,
}

/// What the server must do.
pub(crate) enum Action {
    Recover(Vec<Step>),
    Warn(String),
    Probe(Probe),
    EndFeed,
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

impl Phase {
    fn name(&self) -> &'static str {
        match self {
            Phase::Steps => "steps",
            Phase::Faults { .. } => "faults",
            Phase::Recovering(_) => "recovering",
            Phase::CatchingUp(_) => "catching up",
        }
    }
}

impl Conductor {
    /// `may_end_early` says whether the feed may end as soon as the output suggests a failure.
    pub fn new(service: ServicePlan, clock: Clock, may_end_early: bool) -> Conductor {
        debug!(phase = Phase::Steps.name(), "a phase begins");
        Conductor {
            suspicion: (may_end_early && Suspicion::applies_to(&service)).then(Suspicion::default),
            storm: Storm::default(),
            service,
            clock,
            phase: Phase::Steps,
            next_inspection: Time::ZERO,
            backlog: Backlog::default(),
            updated_at: Time::ZERO,
            disturbed_messages: 0,
            disturbed_at: None,
            logged_wait: None,
            probing: Probing::default(),
            given_up: None,
        }
    }

    /// Returns when [`Conductor::next`] next has something to do.
    pub fn due(&self) -> Time {
        self.next_inspection
    }

    /// Returns whether the run only waits for a fed service to finish its input.
    pub fn is_catching_up(&self) -> bool {
        self.service.is_fed() && matches!(self.phase, Phase::CatchingUp(_))
    }

    /// Returns `None` unless a random fault may begin now.
    pub fn opportunity(&self, now: Time) -> Option<Opportunity> {
        let Phase::Faults { since, until } = self.phase else { return None };
        let service = if !self.backlog.is_stalled() {
            Service::Working
        } else if self.backlog.advanced_at == Time::ZERO {
            Service::WithoutProgress
        } else {
            Service::Stalled
        };
        (now < until).then_some(Opportunity { since, until, service })
    }

    /// Returns what the server must do now, if anything.
    pub fn next(&mut self, cluster: &dyn Cluster, supervision: &Supervision, busy: Busy) -> Option<Action> {
        let now = cluster.now();
        if now >= self.next_inspection {
            self.next_inspection = now + INTERVAL;
            if busy.system.is_probing {
                return None;
            }
            self.probing.on_idle(now);
            if let Some(ending) = self.given_up.take() {
                return Some(Action::End(ending));
            }
            let activity = cluster.activity();
            let ending = self.follow_backlog(cluster, supervision, &activity, busy.system);
            if let Some(ending) = ending.or_else(|| self.inspect(cluster, supervision, &activity, busy)) {
                return Some(self.end(ending, &activity, now));
            }
            if let Phase::Faults { since, until } = &mut self.phase
                && now < *until
                && self.suspicion.take_if(|suspicion| suspicion.inspect(cluster, *since)).is_some()
            {
                debug!("the feed ends early, because the output suggests a failure");
                *until = now;
                return Some(Action::EndFeed);
            }
            if let Phase::CatchingUp(catch_up) = &self.phase
                && let Some(probe) =
                    self.probing.periodic(&self.service, cluster.observations(), catch_up.quiet(now), now)
            {
                return Some(Action::Probe(probe));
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
        self.enter(Phase::CatchingUp(CatchUp::new(now)));
        action
    }

    fn enter(&mut self, next: Phase) {
        let is_in_order = matches!(
            (&self.phase, &next),
            (Phase::Steps, Phase::Faults { .. })
                | (Phase::Faults { .. }, Phase::Recovering(_))
                | (Phase::Recovering(_), Phase::CatchingUp(_))
        );
        assert!(is_in_order, "the phase `{}` cannot follow `{}`", next.name(), self.phase.name());
        debug!(phase = next.name(), "a phase begins");
        self.phase = next;
    }

    /// Returns the ending, or the round of commands that must precede it.
    fn end(&mut self, ending: Ending, activity: &Activity<'_>, now: Time) -> Action {
        let probe = activity.feed_ends.and_then(|_| self.probing.before(&ending, &self.service, now));
        let Some(probe) = probe else { return Action::End(ending) };
        debug!(?ending, "the stores are read before the end");
        // The other endings are decided anew, because the stores may show progress.
        if matches!(ending, Ending::Stuck { .. } | Ending::KeptCrashing { .. }) {
            assert!(self.given_up.is_none(), "a service is given up once");
            self.given_up = Some(ending);
        }
        Action::Probe(probe)
    }

    /// Returns how the run ends if a server or a store has failed. A store may fail only because of its service.
    pub fn instead_of(&mut self, broken: Ending) -> Ending {
        self.given_up.take().unwrap_or(broken)
    }

    /// Updates the backlog of a fed service. Returns the ending of a service that is stuck.
    fn follow_backlog(
        &mut self,
        cluster: &dyn Cluster,
        supervision: &Supervision,
        activity: &Activity<'_>,
        system: Status,
    ) -> Option<Ending> {
        activity.feed_ends?;
        let now = cluster.now();
        // A longer time since the last update is a `skip` step, in which the service could do nothing.
        let elapsed = now.since(self.updated_at).min(INTERVAL + INTERVAL);
        self.updated_at = now;
        if std::mem::replace(&mut self.disturbed_messages, activity.disturbed_messages)
            != activity.disturbed_messages
        {
            self.disturbed_at = Some(now);
        }
        let was_waiting = self.backlog.is_waiting();
        self.backlog.update(&self.service, cluster.observations(), &cluster.positions(&self.service), now);
        let can_work = supervision.are_all_running() && cluster.can_serve() && !system.lacks_server;
        if !can_work || self.disturbed_at == Some(now) {
            self.backlog.hindered_at = now;
            self.storm.on_hindered();
        }
        let is_backing_off = self.disturbed_at.is_some_and(|at| now < at + BACKOFF);
        if was_waiting && self.backlog.is_waiting() && can_work && !is_backing_off {
            self.backlog.wait(elapsed);
        }
        let longest = longest_stall(&self.service, &activity.timeouts, self.clock);
        let stall = self.backlog.longest_stall()?;
        let awaited = Some((stall.partition, stall.offset));
        if stall.waited >= LOGGED_WAIT && awaited != self.logged_wait {
            debug!(partition = %stall.partition, offset = %stall.offset, "the run waits for the service to pass a record");
            self.logged_wait = awaited;
        }
        let stuck = |waited: Micros, storm| Ending::Stuck {
            partition: stall.partition.to_string(),
            offset: stall.offset.0,
            waited_ms: waited.millis(),
            storm,
        };
        if let Some((span, errors)) =
            self.storm.inspect(now, cluster.observations().conduct.errors, stall.waited)
        {
            return Some(stuck(span, Some(errors)));
        }
        // A slow service may first work through all that it has fetched from its other partitions.
        if stall.waited < longest || !self.service.has_deadline && now < self.backlog.advanced_at + longest {
            return None;
        }
        // Crashes explain a stall better than the partition does.
        kept_crashing(activity.incidents, now - longest, CRASHES_IN_A_ROW)
            .or_else(|| Some(stuck(longest, None)))
    }

    /// Moves on to the next phase if the current one is over. Returns how the run ends, if it ends now.
    fn inspect(
        &mut self,
        cluster: &dyn Cluster,
        supervision: &Supervision,
        activity: &Activity<'_>,
        busy: Busy,
    ) -> Option<Ending> {
        let now = cluster.now();
        let awaits_feed = self.service.is_fed() && activity.feed_ends.is_none();
        match &mut self.phase {
            Phase::Steps if awaits_feed && activity.has_started => {
                return failed_start(&self.service, activity, now);
            }
            Phase::Steps => {
                let since = activity.file_steps_ended?;
                // A step before the `service` step has failed.
                if awaits_feed {
                    return Some(Ending::Done);
                }
                let until = activity.feed_ends.map_or(Time::NEVER, |ends| ends - LAST_FAULT);
                self.enter(Phase::Faults { since, until });
            }
            Phase::Faults { since, .. } => {
                let mut ends = activity.feed_ends?.max(*since);
                // A changed program may send the request that a saved fault is aimed at much later.
                if activity.has_waiting_fault && !busy.is_random {
                    let is_due = self.backlog.has_unanswered();
                    ends +=
                        if is_due { self.service.catch_up } else { LAST_REQUEST.min(self.service.catch_up) };
                }
                let faults_end = supervision.faults_end().max(activity.server_faults_end);
                if now >= ends.max(faults_end) && !busy.with_fault && !busy.system.lacks_server {
                    self.enter(Phase::Recovering(Recovery::new(Wait::Paced)));
                }
            }
            Phase::Recovering(_) => {}
            Phase::CatchingUp(catch_up) => {
                return catch_up.inspect(&Situation {
                    service: &self.service,
                    cluster,
                    activity,
                    faults_end: supervision.faults_end().max(activity.server_faults_end),
                    is_feeding: !activity.is_feed_written || busy.system.is_feeding,
                    advanced_at: self.backlog.advanced_at,
                    longest_stall: longest_stall(&self.service, &activity.timeouts, self.clock),
                });
            }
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
