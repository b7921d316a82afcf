//! Chooses the random faults of `--chaos` among those that are possible.
//!
//! The faults come in episodes: one fault, and up to three that are armed just before it. A fed service gets those of
//! its seed's theme. Two episodes in three take the next cell of the seed's share that the run has not had, and the
//! third draws a cell by its weight, because a fault shows a bug only at some moments. Other runs always draw.

use super::candidate::{Candidate, Recovery, Use};
use super::chaos::Chaos;
use super::circumstances::Circumstances;
use super::machines::Machines;
use super::operators::Operators;
use super::profile::Profile;
use super::servers::Servers;
use super::steps::{duration, seconds, to_instance, wait};
use super::theme::{Share, Theme};
use super::{errors, messages, outages, processes};
use crate::harness::history::coverage::{Cell, Target};
use crate::harness::plan::{RemarkKind, ServicePlan, Setup};
use crate::host::Clock;
use kafka::ids::Topic;
use kafka::time::Micros;
use simulator::base::part_name::PartName;
use simulator::base::programs::instance::InstanceId;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::step::Step;
use simulator::scenarios::validate::ValidScenario;
use simulator::search::explore::draw::{Draw, Draws, Purpose};
use simulator::search::explore::profile::Profile as ClusterProfile;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The most faults that are armed in addition to the first one of an episode.
const MOST_COMPANIONS: usize = 2;

/// About how many cells of its share a seed tries. The next round begins after those.
const CELLS_OF_SEED: u64 = 7;

/// The shortest feed after which a run may go on for minutes.
const SHORTEST_PATIENT_FEED: Micros = Micros(30_000_000);

/// The time that an episode leaves for the pause before the last one, and for the service's recovery.
const ROOM_FOR_LAST: Micros = Micros(5_000_000);

/// The random faults for one cluster.
#[derive(Clone)]
pub(crate) struct Generator {
    chaos: Chaos,
    draws: Draws,
    share: Share,
    machines: Machines,
    broker_ids: Vec<i32>,
    /// The service, if it is fed and has the faults of an application.
    fed: Option<ServicePlan>,
    /// The topics that a fed service is meant to read.
    pub(super) inputs: Vec<Topic>,
    clock: Clock,
    /// The instances that faults may hit.
    pub(super) instances: Vec<InstanceId>,
    /// The services that have a port of the machine, and therefore only one instance.
    pub(super) single: Vec<PartName>,
    killable: Vec<PartName>,
}

/// Which episode is wanted.
pub(super) struct Turn<'a> {
    pub number: u32,
    /// The cells of the run's earlier faults.
    pub tried: &'a BTreeSet<Cell>,
    /// The time in which faults may still begin.
    pub time_left: Micros,
    /// Whether no fault may restart a process or give its partitions to another.
    pub spares_processes: bool,
}

/// The faults of an episode, in the order of their steps.
pub(super) type Episode = Vec<Candidate>;

impl Generator {
    /// Returns the faults of a profile, or `None` for the profile `none`.
    ///
    /// # Errors
    /// If the profile is about a feature that the cluster lacks.
    pub fn new(
        chaos: &Chaos,
        setup: &Setup,
        ready: &ValidScenario,
        clock: Clock,
    ) -> Result<Option<Generator>, Problem> {
        let machines = match chaos.profile {
            Profile::Cluster(profile) => Machines::new(profile, ready, &setup.era)?,
            Profile::Application | Profile::Services => {
                Machines::new(ClusterProfile::Everything, ready, &setup.era)?.without_blind_faults()
            }
            Profile::None => return Ok(None),
        };
        let service = ServicePlan::of(ready).filter(|service| !service.is_test());
        let system = service.as_ref().and_then(|service| service.system.clone()).unwrap_or_default();
        let listening = system.services.iter().filter(|service| service.listens && clock == Clock::Real);
        let instances = service.iter().flat_map(|service| service.instances.clone()).collect();
        let fed = service.filter(|service| service.is_fed() && chaos.profile.reaches_application());
        Ok(Some(Generator {
            chaos: chaos.clone(),
            draws: Draws::new(setup.seed),
            share: Share::of(setup.seed),
            machines,
            broker_ids: ready.names.brokers.iter().map(|broker| broker.id).collect(),
            instances,
            inputs: fed.as_ref().map_or(Vec::new(), ServicePlan::inputs),
            fed,
            clock,
            single: listening.map(|service| service.name).collect(),
            killable: system
                .servers
                .iter()
                .filter(|server| server.killable)
                .map(|server| server.name)
                .collect(),
        }))
    }

    fn draw(&self, number: u32) -> Draw {
        self.draws.about(Purpose::Fault, number)
    }

    /// Returns the time between the end of the previous episode and the start of episode `number`.
    pub(super) fn pause_before(&self, number: u32) -> Micros {
        let (least, most) =
            if self.chaos.profile.reaches_application() { (1_000, 3_000) } else { (1_500, 4_500) };
        Micros(self.draw(number).between(0, least, most) * 1000)
    }

    /// Returns a random part of [`Generator::pause_before`].
    pub(super) fn rest_of_pause_before(&self, number: u32) -> Micros {
        Micros(self.draw(number).between(12, 1, self.pause_before(number).millis()) * 1000)
    }

    /// Returns whether the run may go on for minutes after its feed. Those cost almost nothing in virtual time, unless
    /// the user has set a limit that the service would then miss.
    fn is_patient(&self) -> bool {
        let has_limit = |service: &ServicePlan| {
            service.has_deadline || service.strictness.remarks.contains(&RemarkKind::Delay)
        };
        let is_long = |service: &ServicePlan| service.span >= SHORTEST_PATIENT_FEED;
        self.clock == Clock::Virtual
            && self.fed.as_ref().is_some_and(|service| is_long(service) && !has_limit(service))
    }

    /// Returns all faults that the options allow now, with the details that they would have in episode `number`.
    pub(super) fn candidates(&self, number: u32, circumstances: &Circumstances<'_>) -> Vec<Candidate> {
        let draw = self.draw(number);
        let name = format!("chaos-{}", number + 1);
        let mut all = Vec::new();
        if self.chaos.profile.reaches_application() {
            let servers = Servers {
                usage: &circumstances.usage.servers,
                killable: &self.killable,
                may_expire: circumstances.may_expire(),
                now: circumstances.now,
            };
            all.extend(processes::candidates(draw, &self.chaos, circumstances));
            all.extend(errors::candidates(draw, &self.chaos, circumstances));
            all.extend(messages::candidates(draw, circumstances));
            all.extend(servers.candidates(draw));
        }
        if let Some(service) = &self.fed {
            all.extend(self.of_fed_service(service, draw, &name, circumstances));
        }
        all.extend(self.machines.candidates(draw, &name, circumstances.usage));
        all.retain(|one| self.chaos.allows(&one.steps) && (!one.usage.is_last() || self.is_patient()));
        if self.chaos.profile == Profile::Application {
            all.retain(|one| one.theme != Theme::Cluster);
        }
        let causes: Vec<Use> = all.iter().map(|one| one.usage).collect();
        all.retain(
            |one| !matches!(one.usage, Use::Disturbs(recovery) if !causes.contains(&Use::Causes(recovery))),
        );
        all
    }

    fn of_fed_service(
        &self,
        service: &ServicePlan,
        draw: Draw,
        name: &str,
        circumstances: &Circumstances<'_>,
    ) -> Vec<Candidate> {
        let operators = Operators {
            service,
            chaos: &self.chaos,
            circumstances,
            brokers: &self.broker_ids,
            machines: &self.machines,
            name,
            is_patient: self.is_patient(),
            draw,
        };
        let cause = |recovery| match recovery {
            Recovery::Start => processes::add_instance(draw, circumstances),
            _ if self.chaos.profile == Profile::Application => None,
            Recovery::Leaders => operators.move_inputs(),
            Recovery::Coordinator => operators.move_groups(),
        };
        let mut all = messages::overtaken_recoveries(name, &cause, circumstances);
        all.extend(operators.candidates());
        all.extend(operators.rejection());
        if self.clock == Clock::Virtual {
            let outages =
                |longest| outages::candidates(draw, longest, &self.machines.brokers, &self.instances);
            all.extend(outages(Micros(service.span.0 / 2)));
            all.extend(
                outages(Micros(u64::MAX)).into_iter().map(|one| Candidate { usage: Use::LastOutage, ..one }),
            );
        }
        all
    }

    /// Chooses an episode among `all` candidates. Returns `None` if none of them fits the turn.
    pub(super) fn episode(&self, all: &[Candidate], turn: &Turn<'_>) -> Option<Episode> {
        let draw = self.draw(turn.number);
        let mut all: Vec<&Candidate> = all.iter().collect();
        if turn.spares_processes {
            all.retain(|one| {
                matches!(one.usage, Use::Alone | Use::Causes(_)) && !one.steps.iter().any(may_end_stall)
            });
        } else if let Some(last) = self.last_episode(&all, turn) {
            return Some(last);
        }
        all.retain(|one| !one.usage.is_last());
        if self.is_patient() && matches!(self.share.theme, Theme::Errors | Theme::Cluster) {
            all.retain(|one| duration(&one.steps) + ROOM_FOR_LAST <= turn.time_left);
        }
        let pool = self.pool(&all, turn);
        let is_drawn = self.fed.is_none() || turn.number % 3 == 2;
        let untried = untried(&pool, self.share, CELLS_OF_SEED, turn);
        let first = untried.first().copied().filter(|_| !is_drawn).or_else(|| weighed(draw, 1, &pool))?;
        let armed = |one: &Candidate| Candidate { steps: one.steps[..1].to_vec(), ..one.clone() };
        match first.usage {
            Use::Disturbs(recovery) => {
                let mut episode = vec![armed(first)];
                episode.extend(companions(first, first.usage, &untried).into_iter().map(armed));
                all.retain(|one| one.usage == Use::Causes(recovery));
                episode.push(weighed(draw, 20, &all)?.clone());
                Some(episode)
            }
            _ if first.theme == Theme::Errors && self.fed.is_some() => {
                let companions = companions(first, Use::Mild, &untried).into_iter().map(armed);
                Some(companions.chain([first.clone()]).collect())
            }
            _ => Some(vec![first.clone()]),
        }
    }

    /// Returns the candidates among which an episode's first fault is chosen.
    fn pool<'a>(&self, all: &[&'a Candidate], turn: &Turn<'_>) -> Vec<&'a Candidate> {
        let select = |is_wanted: &dyn Fn(&Candidate) -> bool| {
            let some: Vec<&Candidate> = all.iter().copied().filter(|one| is_wanted(one)).collect();
            (!some.is_empty()).then_some(some)
        };
        let theme = self.share.theme;
        let pool = if self.fed.is_none() {
            let is_of_cluster = !self.draw(turn.number).in_ten(9, 8);
            select(&|one| (one.theme == Theme::Cluster) == is_of_cluster)
        } else {
            // Every second episode of a system is at one of its servers.
            let has_kills = matches!(theme, Theme::Crashes | Theme::Starts);
            let is_at_server = |one: &Candidate| matches!(one.cell.target(), Some(Target::Server(_)));
            select(&|one| {
                turn.number.is_multiple_of(2)
                    && is_at_server(one)
                    && (one.theme == Theme::Crashes) == has_kills
            })
            .or_else(|| select(&|one| one.theme == theme && !is_at_server(one)))
        };
        pool.unwrap_or_else(|| all.to_vec())
    }

    /// Returns the episode that outlasts the feed, if it is time for that and the seed has one.
    fn last_episode(&self, all: &[&Candidate], turn: &Turn<'_>) -> Option<Episode> {
        let theme = self.share.theme;
        // Records must still be fed when a broker's session has expired, and others have taken over its partitions.
        let begins_within = seconds(if theme == Theme::Cluster { 14 } else { 7 });
        if turn.time_left > begins_within {
            return None;
        }
        let ends_with_outage = self.share.ends_with_outage();
        let usage = if ends_with_outage { Use::LastOutage } else { Use::Last };
        let is_wanted = |one: &&Candidate| one.usage == usage && one.theme == theme;
        let pool: Vec<&Candidate> = all.iter().copied().filter(is_wanted).collect();
        if !ends_with_outage {
            // The seed that ends with an outage takes no share of these faults.
            let share =
                Share { count: self.share.count - usize::from(theme == Theme::Cluster), ..self.share };
            return Some(vec![(*untried(&pool, share, 1, turn).first()?).clone()]);
        }
        // Only here must a group wait for the real session timeout of a killed member.
        let draw = self.draw(turn.number);
        let kill = vec![Step::KillInstance(to_instance(draw.of(3, &self.instances))), wait(seconds(3))];
        let kill = self.chaos.allows(&kill).then(|| Candidate::at_any_time(theme, 1, kill));
        Some(kill.into_iter().chain([weighed(draw, 1, &pool)?.clone()]).collect())
    }
}

/// Returns the candidates that the run has not had, in the order in which a seed tries them: its own share of the pool
/// first. Each round begins `cells_of_seed` further.
fn untried<'a>(
    pool: &[&'a Candidate],
    share: Share,
    cells_of_seed: u64,
    turn: &Turn<'_>,
) -> Vec<&'a Candidate> {
    let Share { count, position, round, .. } = share;
    let mut sorted = pool.to_vec();
    sorted.sort_by_key(|one| Reverse(one.weight));
    let mut order = Vec::new();
    for offset in 0..count {
        let mut part: Vec<_> =
            sorted.iter().copied().skip((position + offset) % count).step_by(count).collect();
        let begins_at = round.wrapping_mul(cells_of_seed).checked_rem(part.len() as u64).unwrap_or(0);
        part.rotate_left(begins_at as usize);
        order.append(&mut part);
    }
    order.retain(|one| !turn.tried.contains(&one.cell));
    order
}

fn weighed<'a>(draw: Draw, place: usize, pool: &[&'a Candidate]) -> Option<&'a Candidate> {
    let weights: Vec<(&Candidate, u32)> = pool.iter().map(|one| (*one, one.weight)).collect();
    (!weights.is_empty()).then(|| draw.weighed(place, &weights))
}

/// Returns the first of the `untried` faults with a `usage` that are aimed at other requests than `first` and each
/// other.
fn companions<'a>(first: &Candidate, usage: Use, untried: &[&'a Candidate]) -> Vec<&'a Candidate> {
    let mut chosen: Vec<&Candidate> = Vec::new();
    for one in untried.iter().filter(|one| one.usage == usage) {
        let is_taken = chosen.iter().chain([&first]).any(|other| other.cell.target() == one.cell.target());
        if !is_taken && chosen.len() < MOST_COMPANIONS {
            chosen.push(one);
        }
    }
    chosen
}

/// Returns whether a step may restart a process that hangs, or give its partitions to another. An error may do that
/// too, because a service may exit after it.
fn may_end_stall(step: &Step) -> bool {
    use Step::{Evict, FenceProducer, RejectRecord, Respond, TimeOutTransaction};
    step.is_of_service()
        || matches!(step, Evict(_) | FenceProducer(_) | TimeOutTransaction(_) | Respond(_) | RejectRecord(_))
}
