//! The account of one failure: where it has shown, and the walks from there back to its causes.
//!
//! | what has shown | a walk begins at |
//! |---|---|
//! | a record is lost or removed | the election of a leader that lacks it, and the removal of each copy |
//! | a safety property is violated | the event of the violation |
//! | a record has failed, or is skipped or repeated | each setback in its life |
//! | a call has thrown, or a node has halted | that event |
//! | a client still waits, or has given up | each large part of the wait |
//! | something has not happened | the last event in which a node has deferred it, or has changed its state |

use super::failing_run::between_markers;
use super::failure::Failure;
use super::harm::{Harm, Record};
use super::longest_waits::{NOTABLE, longest_of_readers};
use super::record_life::{RecordLife, Turn};
use super::scope::Scope;
use super::wait_parts::{DividedWait, NamedSetting};
use crate::base::damage::Damage;
use crate::base::facts::EventId;
use crate::base::nodes::Process;
use crate::history::accounts::audit::{AuditedRecord, RecordFate};
use crate::history::accounts::consumed::Reader;
use crate::history::accounts::ledger::{Outcome, Send};
use crate::history::links::{StepPlace, Trouble};
use crate::history::unmet_steps::Awaited;
use crate::history::waits::Wait;
use crate::history::walk::{Applied, Concern, Origin, Reason, Root, Walk};
use crate::language::grammar::file::DeclaredLoss;
use crate::runner::RunResult;
use crate::simulation::World;
use kafka::collections::SharedSort;
use kafka::ids::{LeaderEpoch, NodeId, TopicPartition};
use kafka::link::{Key, Risk, Role};
use kafka::log::partition_log::BatchInfo;
use kafka::time::{Micros, Time};

/// A decision explains that something has not happened by a time only if it is at most this much older.
const RECENT: Micros = Micros::from_millis(30_000);

/// The sends of a run are explained for at most this many different errors.
const MOST_ERRORS: usize = 3;

/// How a failure has come about.
#[derive(Clone, Debug)]
pub struct Trail {
    pub concern: Concern,
    /// When the failure has shown.
    pub until: Time,
    pub life: Option<RecordLife>,
    /// If sends have failed with other errors than the record of `life`, the first failure with each of those.
    pub other_errors: Vec<Turn>,
    /// The wait that the failure consists of, or that has ended in it.
    pub wait: Option<DividedWait>,
    /// The results of the walks, the most direct first.
    pub origins: Vec<Origin>,
    /// The risk that the failure is, if a setting can make Kafka or an application take it.
    pub risk: Option<Risk>,
    risks: Vec<Applied>,
}

impl Trail {
    /// Explains a failure of a run that has recorded its story.
    pub fn of(result: &RunResult, failure: &Failure) -> Trail {
        let world = &result.world;
        let (harm, violation) = (Harm::of(result, failure), failure.first_violation(result));
        let record = harm.as_ref().map_or_else(|| record_of_verdict(result, failure), |it| it.record.clone());
        let wait = harm.as_ref().map_or_else(|| wait_of_violation(result, failure), |it| it.wait.clone());
        let wait = wait.filter(|wait| wait.lasted >= NOTABLE).map(|wait| DividedWait::of(&wait, world));
        let concern = match &wait {
            Some(wait) => wait.concern.clone(),
            None => concern_of(result, failure, harm.as_ref(), record.as_ref()),
        };
        let walk = world.walk(&concern).expect("the run has recorded its links");
        let until = violation.map(|it| it.at).or(harm.as_ref().map(|it| it.at)).unwrap_or(result.ended);
        let removed = failure.about(result);
        let life = record.map(|record| RecordLife::of(&record, removed.is_none(), world, walk));

        let mut origins = Vec::new();
        if let Some((partition, batch)) = &removed {
            let is_of_power = *failure == Failure::Loses(DeclaredLoss::PowerLoss);
            origins.extend(of_removal(result, is_of_power, (*partition, batch), until, walk));
        }
        let setbacks = life.iter().flat_map(|life| &life.turns).filter(|turn| turn.at <= until);
        let setbacks = setbacks.filter_map(|turn| turn.origin.clone());
        if removed.is_none() {
            origins.extend(setbacks);
        }
        // The checks at the end of the run have no event.
        let event = violation.filter(|_| !failure.is_of_liveness()).map(|it| it.event);
        let event = event.filter(|id| id.0 < world.events() && (origins.is_empty() || removed.is_some()));
        if let Some(id) = event.or(harm.as_ref().and_then(|it| it.event)) {
            origins.insert(0, walk.origin_of_change(id));
        }
        // The marker after a transactional record has decided what becomes of it.
        if let Some([.., Some((_, marker))]) = violation.map(|it| between_markers(result, it)) {
            origins.push(walk.origin_of_event(marker.event));
        }
        origins.extend(of_ended_process(result, failure, until, walk));
        origins.extend(wait.iter().flat_map(DividedWait::large_parts).map(|part| part.origin.clone()));
        let awaited = failure.unmet_step(result).map(|unmet| &unmet.awaited);
        match awaited {
            Some(Awaited::Replicas(partition)) => origins.extend(of_replicas(*partition, until, walk)),
            Some(Awaited::Assignment(member)) => {
                let last = walk.links.events.last_until(until);
                origins.extend(
                    concern.group.clone().map(|it| walk.origin_of_state(*member, &Key::Group(it), last)),
                );
            }
            _ => {}
        }
        let damage = Harm::damage_of(result, failure).map(Failure::Damage);
        let risk = damage.as_ref().unwrap_or(failure).risk().or(match awaited {
            Some(Awaited::Read(..)) => Some(Risk::Loss),
            Some(Awaited::Unread(_)) => Some(Risk::Uncommitted),
            Some(Awaited::Assignment(_)) => Some(Risk::Imbalance),
            _ => None,
        });
        let has_subject =
            harm.is_none() || !concern.partitions.is_empty() || matches!(failure, Failure::Damage(_));
        if has_subject && origins.iter().all(|origin| origin.root == Root::Unknown) {
            let stuck = world.checks.findings().iter().find(|it| it.property == failure.name());
            origins.extend(of_standstill(failure, stuck.and_then(|it| it.subject.node), until, walk));
        }
        if failure.is_of_liveness() && world.nodes.active_controller().is_none() {
            let change =
                walk.links.state.last_change_anywhere(&Key::Controller, walk.links.events.last_until(until));
            origins.extend(change.map(|id| walk.origin_of_event(id)));
        }
        let other_errors = other_errors(result, failure);
        origins.extend(other_errors.iter().filter_map(|turn| turn.origin.clone()));
        // Without a record, nothing says which node had it. A client that has just taken the risk is then a suspect.
        let since =
            if risk == Some(Risk::Imbalance) { Time::ZERO } else { Time(until.0.saturating_sub(RECENT.0)) };
        let recent = walk.links.events.first_from(since);
        let is_risk_of_client = |it: &Applied| {
            life.is_none()
                && risk.map(Role::Permits) == Some(it.role)
                && walk.nodes.slot(walk.event(it.event).node).process.is_client()
        };
        let risks = Vec::from_iter(
            walk.settings_within(recent, walk.links.events.last_until(until)).rfind(is_risk_of_client),
        );
        Trail { concern: concern.clone(), until, life, other_errors, wait, origins, risk, risks }
    }

    /// Returns the steps with which the failure has begun, in the order in which they have acted.
    pub fn steps(&self) -> Vec<(&StepPlace, Time)> {
        steps_of(&self.origins)
    }

    /// Returns when the first event on the way has happened.
    pub(super) fn began(&self, result: &RunResult) -> Time {
        let walk = result.world.walk(&self.concern).expect("the run has recorded its links");
        let events = self.origins.iter().flat_map(|origin| &origin.path).map(|id| walk.event(*id).at);
        let steps = self.steps().into_iter().map(|(_, at)| at);
        events.chain(steps).chain(self.wait.as_ref().map(|it| it.wait.began)).min().unwrap_or(self.until)
    }

    /// Returns the settings that have decided something on the way, or while a node had the record.
    pub fn settings(&self) -> impl Iterator<Item = &Applied> {
        let of_life = self.life.iter().flat_map(|life| &life.settings);
        self.origins
            .iter()
            .flat_map(|origin| &origin.settings)
            .chain(of_life)
            .chain(&self.risks)
            .chain(self.wait.iter().flat_map(|it| &it.limits))
    }

    /// Describes the first setting at which a walk has ended, because it has made a node refuse, fail or give up.
    pub fn limit_in_words(&self, result: &RunResult) -> Option<String> {
        let ends = self.origins.iter().filter(|origin| origin.root == Root::SetUp);
        let limit = ends.filter_map(|origin| origin.settings.iter().rfind(|it| it.is_limit())).next()?;
        let setting = NamedSetting::of_applied(result.world.walk(&self.concern)?, limit);
        Some(format!("{} ({setting})", limit.setting.effect))
    }

    /// Returns the names of the known flaws that nodes have performed on the way.
    pub fn flaws(&self, result: &RunResult) -> Vec<&'static str> {
        let is_on_way = |event: &EventId| self.origins.iter().any(|origin| origin.path.contains(event));
        let mut names =
            Vec::from_iter(result.world.marks.all().filter(|(_, it)| is_on_way(&it.event)).map(|it| it.0));
        names.dedup();
        names
    }

    /// Returns whether a walk has reached a step, a setting, a rule or a known flaw.
    pub fn has_root(&self, result: &RunResult) -> bool {
        self.origins.iter().any(|origin| origin.root != Root::Unknown) || !self.flaws(result).is_empty()
    }

    /// Returns the events that may have decided the failure, the most likely first.
    pub(super) fn deciding_events(&self, failure: &Failure) -> Vec<EventId> {
        let Some(origin) = self.origins.first() else { return Vec::new() };
        let destruction = origin.troubles().find(|spell| spell.trouble.destroys_data());
        let mut events = Vec::new();
        if matches!(failure, Failure::Loses(_)) {
            // A leader passes from the controller through several nodes.
            let handed_on = origin.reasons.iter().map_while(|reason| match reason {
                Reason::Change(id, Key::Leader(_)) => Some(*id),
                _ => None,
            });
            events.extend(handed_on);
            events.reverse();
        }
        events.extend(destruction.and_then(|spell| spell.caused_by));
        if !failure.is_of_verdict() || failure.is_of_liveness() || failure.risk().is_some() {
            let limits =
                origin.settings.iter().filter(|applied| applied.is_limit() && failure.is_of_liveness());
            events.extend(limits.chain(&origin.settings).map(|applied| applied.event));
        }
        events.extend(&origin.path);
        events.extend(origin.troubles().filter_map(|spell| spell.caused_by));
        events
    }
}

/// Explains the loss of one record, or else the setbacks in its life.
pub fn origins_of_record(result: &RunResult, record: &Record) -> Vec<Origin> {
    let (world, send) = (&result.world, record.send(&result.world));
    let concern = concern_of_record(record, world);
    let walk = world.walk(&concern).expect("the run has recorded its links");
    let mut records = result.audit.records.ids().zip(result.audit.records.all());
    if let Some((_, own)) = records.find(|(id, _)| Some(*id) == send.map(|send| send.id))
        && let (RecordFate::Lost { declared, .. }, Some(batch)) = (&own.fate, &own.batch)
    {
        let is_of_power = declared.and_then(DeclaredLoss::parse) == Some(DeclaredLoss::PowerLoss);
        return of_removal(result, is_of_power, (own.partition, batch), result.ended, walk);
    }
    RecordLife::of(record, true, world, walk).turns.into_iter().filter_map(|turn| turn.origin).collect()
}

/// Returns the distinct steps that are the roots of some origins, in the order in which they have acted.
pub fn steps_of<'a>(origins: impl IntoIterator<Item = &'a Origin>) -> Vec<(&'a StepPlace, Time)> {
    let mut steps: Vec<(&StepPlace, Time)> = Vec::new();
    for origin in origins {
        if let Root::Step(place, at) = &origin.root
            && steps.iter().all(|(known, _)| *known != place)
        {
            steps.push((place, *at));
        }
    }
    steps.shared_sort_by_key(|(place, at)| (*at, *place));
    steps
}

impl Failure {
    /// Returns whether the failure is a damage, or a violation that the applications see as one.
    pub fn is_of_applications(&self) -> bool {
        matches!(self, Failure::Damage(_)) || matches!(self, Failure::Violates(_)) && self.risk().is_some()
    }

    /// Returns the risk that the failure is, if a setting can make Kafka or an application take it.
    pub(super) fn risk(&self) -> Option<Risk> {
        match self {
            Failure::Loses(_)
            | Failure::Violates("at-least-once" | "exactly-one-result")
            | Failure::Damage(Damage::Skipped | Damage::KeptKeys | Damage::PollThrew) => Some(Risk::Loss),
            Failure::Violates("exactly-once-append" | "single-owner" | "consumer-progress")
            | Failure::Damage(Damage::Duplicated | Damage::ProcessedAgain) => Some(Risk::Repeat),
            Failure::Violates("producer-order") | Failure::Damage(Damage::OutOfOrder) => Some(Risk::Disorder),
            Failure::Violates(_) | Failure::Damage(_) | Failure::Expects(_) | Failure::NotReached(_) => None,
        }
    }
}

/// Returns the record that a loss or a violation is about. The offset of many violations is no record's.
fn record_of_verdict(result: &RunResult, failure: &Failure) -> Option<Record> {
    if let Failure::Loses(loss) = failure {
        let mut records = result.audit.records.ids().zip(result.audit.records.all());
        let (lost, _) = result.audit.losses().find(|(_, allowed_by)| *allowed_by == Some(loss.name()))?;
        let is_it = |it: &AuditedRecord| {
            (it.partition, it.batch, &it.fate) == (lost.partition, lost.batch, &lost.fate)
        };
        return records.find(|(_, record)| is_it(record)).map(|(send, _)| Record::Sent(send));
    }
    let violation = failure.first_violation(result)?;
    let is_about_record = failure.risk().is_some() && Scope::of(violation.property) != Scope::Groups;
    is_about_record.then_some(Record::Stored {
        partition: violation.partition,
        offset: violation.offset,
        reader: None,
    })
}

/// Returns the end of the first send with each error, apart from the earliest of all. Each error can have its own
/// cause.
fn other_errors(result: &RunResult, failure: &Failure) -> Vec<Turn> {
    let (world, mut firsts) = (&result.world, Vec::new());
    let sends = world.checks.ledger.sends().filter(|_| *failure == Failure::Damage(Damage::FailedSends));
    let mut failed = Vec::from_iter(sends.filter_map(|send| match send.outcome {
        Outcome::Failed(_, error, _) => Some((error, send)),
        _ => None,
    }));
    failed.shared_sort_by_key(|(_, send)| send.at + send.waited(result.ended));
    for (error, send) in failed {
        if firsts.len() < MOST_ERRORS && firsts.iter().all(|(known, _)| *known != error) {
            firsts.push((error, send));
        }
    }
    let end = |(_, send): (_, &Send)| {
        let concern = Concern::of_client(send.producer, Some(send.partition), &world.nodes);
        RecordLife::result_of(send, world, world.walk(&concern)?)
    };
    firsts.into_iter().skip(1).filter_map(end).collect()
}

/// Returns the wait of a reader that has not got on, if that is the violation.
fn wait_of_violation(result: &RunResult, failure: &Failure) -> Option<Wait> {
    let violation = failure
        .first_violation(result)
        .filter(|it| matches!(it.property, "consumer-progress" | "fetch-progress"))?;
    longest_of_readers(result, |reader| reader.oldest_unprocessed)
        .filter(|wait| wait.partition == violation.partition)
}

fn concern_of_record(record: &Record, world: &World) -> Concern {
    match record {
        Record::Stored { partition, reader, .. } => {
            let group = if let Some(Reader::Group(group)) = reader { Some(group.clone()) } else { None };
            Concern { partitions: vec![*partition], group, ..Concern::default() }
                .with_coordinators(&world.nodes)
        }
        Record::Sent(_) => record.send(world).map_or_else(Concern::default, |send| {
            Concern::of_client(send.producer, Some(send.partition), &world.nodes)
        }),
    }
}

fn concern_of(
    result: &RunResult,
    failure: &Failure,
    harm: Option<&Harm>,
    record: Option<&Record>,
) -> Concern {
    let world = &result.world;
    let of_partition = |partition| Concern { partitions: vec![partition], ..Concern::default() };
    let everything = Concern::default();
    let walk = world.walk(&everything).expect("the run has recorded its links");
    let awaited = failure.unmet_step(result).map(|unmet| &unmet.awaited);
    match (record, harm.and_then(|it| it.event), failure.first_violation(result), awaited) {
        (Some(record), ..) => concern_of_record(record, world),
        (None, Some(event), ..) => Concern::of_client(walk.event(event).node, None, &world.nodes),
        (None, None, Some(violation), _) => match Scope::of(violation.property) {
            Scope::Quorum | Scope::Groups => Concern::default(),
            _ => of_partition(violation.partition),
        },
        (
            None,
            None,
            None,
            Some(Awaited::Leader(partition) | Awaited::QuickWrites(partition) | Awaited::Replicas(partition)),
        ) => of_partition(*partition),
        (None, None, None, Some(Awaited::Assignment(member))) => {
            Concern::of_client(*member, None, &world.nodes)
        }
        (None, None, None, _) => Concern::default(),
    }
}

/// Explains why a leader lacks a batch, and why its copies have gone.
fn of_removal(
    result: &RunResult,
    is_of_power_loss: bool,
    (partition, batch): (TopicPartition, &BatchInfo),
    until: Time,
    walk: Walk<'_>,
) -> Vec<Origin> {
    let terms = walk.links.records.terms_of(partition).iter();
    let later = terms.filter(|term| term.epoch > batch.epoch && walk.event(term.event).at <= until);
    let mut leaders = Vec::from_iter(later.map(|term| (term.event, term.log_end)));
    // A batch of the oldest message formats has no leader epoch, so only the time tells the later leaders.
    if batch.epoch == LeaderEpoch::NONE {
        let sent =
            result.world.checks.ledger.send_of_any_copy(partition, batch).map_or(Time::ZERO, |send| send.at);
        let earlier = leaders.partition_point(|(id, _)| walk.event(*id).at < sent);
        leaders.drain(..earlier.min(leaders.len().saturating_sub(1)));
    }
    // A leader whose log is long enough may have other records at the offsets of the batch.
    let leader = leaders.into_iter().min_by_key(|(_, log_end)| *log_end > batch.last_offset);
    let election =
        leader.map(|(id, _)| walk.origin_of_state(walk.event(id).node, &Key::Leader(partition), id));

    let drops = result.world.checks.history.get(partition).into_iter().flat_map(|log| log.drops.iter());
    let mut removals = Vec::new();
    for drop in drops.filter(|drop| drop.batch == *batch && drop.at <= until) {
        let blows = walk.links.troubles.during(Time::ZERO, drop.at).filter(|it| it.trouble.destroys_data());
        removals.push(match blows.filter(|it| drop.by_loss && it.trouble.is_at(drop.node)).last() {
            Some(blow) => walk.origin_of_trouble(blow),
            None => {
                walk.origin_of_state(drop.node, &Key::Log(partition), walk.links.events.last_until(drop.at))
            }
        });
    }
    removals.reverse();
    if !is_of_power_loss {
        return election.into_iter().chain(removals).collect();
    }
    // The checkers notice the loss of a copy only when its broker restarts, which may never happen.
    if !removals.iter().any(|origin| origin.troubles().any(|spell| spell.trouble.destroys_data())) {
        let last =
            walk.links.troubles.during(Time::ZERO, until).filter(|it| it.trouble.destroys_data()).last();
        removals.splice(..0, last.map(|blow| walk.origin_of_trouble(blow)));
    }
    removals.shared_sort_by_key(|origin| origin.troubles().all(|spell| !spell.trouble.destroys_data()));
    removals.into_iter().chain(election).collect()
}

/// Explains why a partition has the replicas that it has at a time, and what keeps any of them from its leader.
fn of_replicas(partition: TopicPartition, at: Time, walk: Walk<'_>) -> Vec<Origin> {
    let Some(term) = walk.links.records.terms_of(partition).last() else { return Vec::new() };
    let leader = walk.event(term.event).node;
    let replicas = walk.nodes.control_plane().assignment(partition);
    let hindered =
        replicas.iter().filter_map(|id| walk.hindrance((leader, walk.nodes.broker_node(*id)?), at, at));
    let assigned = walk.origin_of_state(leader, &Key::Replicas(partition), walk.links.events.last_until(at));
    hindered.map(|spell| walk.origin_of_trouble(spell)).chain([assigned]).collect()
}

/// Explains the end of a process, if that is the damage.
fn of_ended_process(result: &RunResult, failure: &Failure, at: Time, walk: Walk<'_>) -> Option<Origin> {
    let damage = Harm::damage_of(result, failure)?;
    let spell = walk.links.troubles.during(Time::ZERO, at).find(|spell| match (spell.trouble, damage) {
        (Trouble::Down(_), Damage::Halted) => spell.began == at,
        (Trouble::Down(node), Damage::NeverSent) => {
            matches!(*walk.nodes.slot(node).process, Process::Producer(_))
        }
        _ => false,
    })?;
    Some(walk.origin_of_trouble(spell))
}

/// Explains why something has not happened by a time. `stuck` is the node that a violation names.
fn of_standstill(failure: &Failure, stuck: Option<NodeId>, until: Time, walk: Walk<'_>) -> Vec<Origin> {
    let (events, state) = (&walk.links.events, &walk.links.state);
    let is_about = |key: &Key| match Scope::of(failure.name()) {
        Scope::Quorum => *key == Key::Controller,
        Scope::Groups => key.group().is_some(),
        _ if walk.concern.partitions.is_empty() => key.partition().is_some() && walk.concern.admits(key),
        _ => walk.concern.is_about(key),
    };
    let (recent, last) =
        (events.first_from(Time(until.0.saturating_sub(RECENT.0))), events.last_until(until));
    let limit = walk.settings_within(recent, last).rfind(|applied| applied.is_limit());
    let deferral = state.reasons_within(recent, last).rfind(|(_, key)| is_about(key));
    let change = state.changes_within(EventId(0), last).rfind(|(_, key)| is_about(key));
    let of_limit = limit.map(|applied| walk.origin_of_event(applied.event));
    // The cluster may have gone on long after that node has given up. One that is still troubled has not.
    let troubled = || walk.links.troubles.during(until, until).map(|spell| spell.trouble.ends());
    let stuck = stuck.filter(|node| !troubled().any(|(one, other)| one == *node || other == Some(*node)));
    let is_own = |id: EventId| Some(walk.event(id).node) == stuck;
    let own_change = state.changes_within(EventId(0), last).rfind(|(id, key)| is_own(*id) && is_about(key));
    let of_keys = deferral.into_iter().chain(own_change).chain(change);
    let of_keys = of_keys.map(|(id, key)| walk.origin_of_state(walk.event(id).node, key, id));
    Vec::from_iter(of_limit.into_iter().chain(of_keys).find(|origin| origin.root != Root::Unknown))
}
