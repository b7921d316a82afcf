//! Leads the run of a service through its phases, and decides when it ends.
//!
//! 1. The scenario's steps run. Its `service` step waits until the service has connected, and starts the feed.
//! 2. Random faults are injected until the feed ends.
//! 3. All faults are ended, and the cluster recovers.
//! 4. The service has a limited time to catch up. The run ends earlier if the service has nothing left to do.
//!
//! A command that is a test, or a service without a feed, stays in the second phase.

use super::chaos::{Recovered, Recovery, Wait};
use super::session::service::flow::{Breach, Flows, committing_groups, partitions};
use super::session::{Inspection, Next};
use kafka::time::{Micros, Time};
use simulator::scenarios::observe::ClusterView;
use simulator::scenarios::step::Service;
use simulator::simulation::World;
use simulator::simulation::incidents::What;
use simulator::simulation::instances::{Ending, InstanceId};
use std::collections::BTreeMap;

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

pub(super) struct Conductor {
    service: Service,
    phase: Phase,
    next_inspection: Time,
    /// How the run ends, once that is decided.
    pub ending: Option<Ending>,
    pub warning: Option<String>,
}

enum Phase {
    Steps,
    /// Random faults may begin until this time.
    Faults(Time),
    Recovering(Recovery),
    CatchingUp(CatchUp),
}

struct CatchUp {
    began: Time,
    /// When a client last waited for a broker that had lost its request. The time to catch up counts from then.
    waited_in_vain: Time,
    /// The sum of the end offsets of the output and of all committed offsets, and when it last changed.
    progress: (i128, Time),
    /// How long the service may stay without progress in its current state. `None` if that is not known yet.
    patience: Option<Micros>,
}

/// Returns the instance with the most exits since `since` among those that `counts`, with their number.
fn most_exits(world: &World, since: Time, counts: impl Fn(bool) -> bool) -> Option<(InstanceId, u32)> {
    let mut exits = BTreeMap::new();
    for incident in world.incidents.iter().rev().take_while(|incident| incident.at >= since) {
        if let (What::Exited(exit), Some(instance)) = (&incident.what, incident.instance) {
            *exits.entry(instance).or_insert(0) += u32::from(counts(exit.is_success()));
        }
    }
    exits.into_iter().max_by_key(|(instance, exits)| (*exits, std::cmp::Reverse(*instance)))
}

fn kept_crashing(world: &World, since: Time, least: u32) -> Option<Ending> {
    let (instance, crashes) = most_exits(world, since, |is_success| !is_success)?;
    (crashes >= least).then_some(Ending::KeptCrashing { instance, crashes })
}

impl Conductor {
    pub fn new(service: &Service) -> Conductor {
        Conductor {
            service: service.clone(),
            phase: Phase::Steps,
            next_inspection: Time::ZERO,
            ending: None,
            warning: None,
        }
    }

    pub fn service(&self) -> &Service {
        &self.service
    }

    /// Returns when [`Conductor::next`] next has something to do.
    pub fn due(&self) -> Time {
        self.next_inspection
    }

    /// Returns whether a random fault may begin now.
    pub fn allows_fault(&self, now: Time) -> bool {
        matches!(self.phase, Phase::Faults(until) if now < until)
    }

    /// Returns what the session must do now, if anything. `last_list` is the id of its last list of steps.
    pub fn next(&mut self, now: Time, last_list: &mut u64) -> Option<Next> {
        if let Phase::Recovering(recovery) = &mut self.phase {
            match recovery.next(last_list) {
                Recovered::Waiting => {}
                Recovered::Needs(next) => return Some(next),
                Recovered::Yes(warning) => {
                    self.warning = warning;
                    self.phase = Phase::CatchingUp(CatchUp {
                        began: now,
                        waited_in_vain: now,
                        progress: (0, now),
                        patience: None,
                    });
                }
            }
        }
        (now >= self.next_inspection).then_some(Next::Inspect)
    }

    pub fn on_list_done(&mut self, id: u64) {
        if let Phase::Recovering(recovery) = &mut self.phase {
            recovery.on_list_done(id);
        }
    }

    /// Examines the run. `is_in_fault` says whether a random fault is in progress.
    pub fn inspect(&mut self, run: &Inspection<'_, '_>, is_in_fault: bool) {
        let (world, service) = (run.world(), &self.service);
        let (now, instances) = (world.now(), &world.instances);
        self.next_inspection = now + INTERVAL;
        match (&mut self.phase, run.feed()) {
            (Phase::Steps, None) if service.is_fed() && !instances.is_empty() => {
                self.ending = failed_start(service, world)
            }
            (Phase::Steps, feed)
                if run.file_steps_ended().is_some() && (feed.is_some() || !service.is_fed()) =>
            {
                self.phase = Phase::Faults(
                    feed.map_or(Time::NEVER, |(ends, _)| Time(ends.0.saturating_sub(LAST_FAULT.0))),
                );
            }
            // A step before the `service` step has failed.
            (Phase::Steps, _) if run.file_steps_ended().is_some() => self.ending = Some(Ending::Done),
            (Phase::Faults(_), Some((ends, _)))
                if now >= ends && !is_in_fault && now >= instances.faults_end =>
            {
                self.phase = Phase::Recovering(Recovery::new(Wait::InRealTime));
            }
            (Phase::Recovering(recovery), _) => recovery.inspect(world),
            (Phase::CatchingUp(catch_up), Some((_, is_written))) => {
                self.ending = catch_up.inspect(service, world, is_written);
            }
            _ => {}
        }
    }
}

/// Returns why a service whose feed has not begun is given up, if it is.
fn failed_start(service: &Service, world: &World) -> Option<Ending> {
    if world.instances.first_request.is_some() {
        return kept_crashing(world, Time::ZERO, CRASHES_IN_A_ROW);
    }
    let started = world.incidents.iter().find(|incident| incident.what == What::Started)?.at;
    let keeps_exiting =
        most_exits(world, started, |_| true).is_some_and(|(_, exits)| exits >= EXITS_WITHOUT_CONNECTION);
    (keeps_exiting || world.now() >= started + service.catch_up()).then_some(Ending::NeverConnected)
}

impl CatchUp {
    /// Returns how the run ends, if it ends now. `is_written` says whether the feed's producers have finished.
    fn inspect(&mut self, service: &Service, world: &World, is_written: bool) -> Option<Ending> {
        let (now, progress) = (world.now(), progress(service, world));
        if progress != self.progress.0 || !is_written || now < world.instances.faults_end {
            (self.progress, self.patience) = ((progress, now), None);
        }
        let quiet = now.since(self.progress.1);
        if let Some(ending) = kept_crashing(world, self.progress.1, CRASHES_IN_A_ROW) {
            return Some(ending);
        }
        if now < self.began + LONGEST_REQUEST && world.has_half_open_request() {
            self.waited_in_vain = now;
        }
        if now >= self.waited_in_vain + service.catch_up() {
            let out_of_time = Ending::OutOfTime { is_progressing: quiet < service.patience() };
            return kept_crashing(world, self.began, CRASHES_AT_END).or(Some(out_of_time));
        }
        if quiet < SETTLE.min(service.patience()) {
            return None;
        }
        let patience = *self.patience.get_or_insert_with(|| patience(service, world));
        if patience >= service.catch_up() && now < self.waited_in_vain + patience {
            return None;
        }
        // An instance that is starting may still write, or may turn out to be unable to start.
        let is_starting = world.instances.unconnected().next().is_some()
            || kept_crashing(world, Time(now.0.saturating_sub(SETTLE.0)), 1).is_some();
        match is_starting {
            true if quiet < patience.max(service.patience()) => None,
            true => kept_crashing(world, self.progress.1, CRASHES_AT_END).or(Some(Ending::Done)),
            false => (quiet >= patience).then_some(Ending::Done),
        }
    }
}

/// Returns a number that changes when the service writes output, commits a new offset or moves a start offset.
fn progress(service: &Service, world: &World) -> i128 {
    let outputs =
        service.expectations().flat_map(|one| one.outputs).flat_map(|topic| partitions(topic, world));
    let ends = outputs.filter_map(|of| Some(ClusterView(world).leader_replica(of)?.1.high_watermark));
    let committed =
        committing_groups(world).flat_map(|group| group.offsets.values().map(|it| it.committed.offset));
    let fetched = service
        .fed()
        .flat_map(|topic| partitions(topic, world))
        .filter_map(|of| world.instances.fetch_offset(of));
    // The fetch offsets of a service that keeps crashing change without progress.
    let fetched = fetched.filter(|_| committing_groups(world).next().is_none());
    let started = world.checks.shared_partitions().map(|(_, start)| start);
    ends.chain(committed).chain(started).chain(fetched).map(|offset| i128::from(offset.0)).sum()
}

/// Returns how long a service in its current state may show no progress before it counts as done.
fn patience(service: &Service, world: &World) -> Micros {
    let flows = Flows::of(service, world);
    let findings = || flows.all.iter().flat_map(|flow| &flow.findings);
    let is_missing = |is_passed| findings().any(|finding| finding.breach == Breach::Missing { is_passed });
    if is_missing(false) || flows.all.iter().any(|flow| flow.unreadable.is_some()) {
        return service.catch_up();
    }
    match flows.unfinished {
        Some(_) if flows.all.is_empty() => service.catch_up(),
        // The output is complete, but the next consumer of the partition may repeat some of it.
        Some(_) => service.patience() + service.patience(),
        // The service may hold a record that it has committed, or one that it has only fetched.
        None if is_missing(true) || !flows.has_commits => service.patience(),
        None => Micros::ZERO,
    }
}
