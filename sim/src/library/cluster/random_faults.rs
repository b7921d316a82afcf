//! `Cluster::random_faults`: draws faults of the cluster and of the test's applications, and heals them at its end.
//!
//! Each fault has its own stream of random numbers, so it stays the same when shrinking leaves out others.

use super::driver::{Cluster, fail, span_of};
use super::own_code::ProcessFault;
use crate::library::executor::Purpose;
use crate::library::executor::moments::Moment;
use kafka::time::{Micros, Time};
use simulator::base::nodes::Status;
use simulator::language::grammar::cluster::Cluster as Description;
use simulator::language::grammar::step::{Step, Victim};
use simulator::language::grammar::step_words::in_words;
use simulator::language::grammar::words::{Role, Span};
use simulator::runner::driven::DrivenView;
use simulator::trials::draw::{Draws, Random};
use std::time::Duration;

/// On average, a fault starts at most this often.
const INTERVAL: Micros = Micros::from_millis(5_000);

/// The longest wait for the moment at which a fault is to hit an application. The fault then happens in any case.
const LONGEST_WAIT_FOR_MOMENT: Micros = Micros::from_millis(10_000);

/// The longest wait for the recovery. A consumer repeats a lost JoinGroup request after 305 s by default.
const LONGEST_RECOVERY: Micros = Micros::from_millis(360_000);

/// The interval in which the recovery is examined.
const RECOVERY_CHECK: Micros = Micros::from_millis(250);

/// Each moment with its weight.
const MOMENTS: [(Moment, u32); 7] = [
    (Moment::AfterPoll, 1),
    (Moment::BeforeCommit, 4),
    (Moment::AfterCommit, 3),
    (Moment::BeforeNextPoll, 1),
    (Moment::AfterSend, 2),
    (Moment::BeforeEndOfTransaction, 4),
    (Moment::AfterEndOfTransaction, 1),
];

fn millis(count: u64) -> Micros {
    Micros(count * 1_000)
}

/// What a fault does to an application.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Blow {
    Kill,
    Pause,
    /// A pause in which something times out. It stands for a longer delay, which would outlast most tests.
    PauseAndExpire(Expiry),
}

#[derive(Copy, Clone, PartialEq, Eq)]
enum Expiry {
    /// The consumers are removed from their groups, as after a pause of the whole process.
    Sessions,
    /// The open transactions are aborted, as when the application's work is slow while its heartbeats go on.
    Transactions,
}

#[derive(Copy, Clone)]
struct ApplicationFault {
    application: usize,
    blow: Blow,
    lasts: Micros,
}

enum Action {
    /// Draws a fault, for the cluster as it is then.
    Start {
        number: u64,
        random: Random,
    },
    Step(Box<Step>),
    /// Happens earlier if the application reaches the moment that the fault waits for.
    Hit(ApplicationFault),
    Expire {
        application: usize,
        expiry: Expiry,
    },
    Recover {
        application: usize,
        by: ProcessFault,
    },
}

/// The actions of one call of `random_faults` that are still to come.
struct Agenda {
    actions: Vec<(Time, Action)>,
    end: Time,
    /// The time at which the last outage of DNS, late broker and cached address of these faults has ended.
    network_settles: Time,
    /// The nodes that a random fault has stopped or paused. No others are restarted or resumed.
    stopped: Vec<Role>,
}

impl Agenda {
    /// Adds an action after all others of the same time. None is later than the end.
    fn add(&mut self, at: Time, action: Action) {
        let at = at.min(self.end);
        let place = self.actions.partition_point(|(earlier, _)| *earlier <= at);
        self.actions.insert(place, (at, action));
    }

    fn involves(&self, index: usize) -> bool {
        self.actions.iter().any(|(_, action)| match action {
            Action::Hit(ApplicationFault { application, .. }) | Action::Recover { application, .. } => {
                *application == index
            }
            _ => false,
        })
    }
}

impl Cluster<'_> {
    /// Lets virtual time pass with random faults, heals them, and waits up to six more minutes until the cluster and
    /// its groups have recovered.
    ///
    /// The faults are those of `trial explore` after which Kafka still has every acknowledged record: brokers and
    /// controllers are killed, paused or shut down, brokers return late or at new addresses, links are cut or lose
    /// packets, and messages are held, delayed or lost. DNS fails only in a test without clients of its own. Half of
    /// the faults kill or pause an application instead, at a moment such as just before its commit. They are more
    /// frequent at the start, when the most records are in flight.
    ///
    /// If the test fails, it is called again with fewer of these faults, and the report lists those that it needs.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// trial::cluster().era("4.4").topic("orders", 3, 3).set("min.insync.replicas", "2").seeds(0..3).check(|cluster| {
    ///     cluster.workload("orders", 100, Duration::from_millis(100));
    ///     cluster.random_faults(Duration::from_secs(10));
    ///     cluster.expect_no_send_failed();
    /// });
    /// ```
    #[track_caller]
    pub fn random_faults(&mut self, duration: Duration) {
        let duration = span_of(duration).0;
        if duration == Micros::ZERO {
            fail("random faults need a duration above zero");
        }
        let mut agenda = self.draw_agenda(duration);
        while !agenda.actions.is_empty() {
            let action = self.wait_for_action(&mut agenda);
            self.take_action(action, &mut agenda);
        }
        self.wait_until_time(agenda.end.max(agenda.network_settles));
        self.wait_for_recovery(&mut agenda);
    }

    fn time(&self) -> Time {
        self.run.view().world.now()
    }

    fn draw_agenda(&mut self, duration: Micros) -> Agenda {
        let start = self.time();
        let mut agenda = Agenda {
            actions: Vec::new(),
            end: start + duration,
            network_settles: start,
            stopped: Vec::new(),
        };
        let draws = Draws::new(self.seed());
        let mut chooser = self.chooser.borrow_mut();
        let most = (duration.0 / INTERVAL.0).max(3);
        let count = draws.stream(&format!("number of faults from {}", chooser.faults_drawn)).between(2, most);
        for _ in 0..count {
            let Some(number) = chooser.next_fault() else { continue };
            let random = draws.stream(&format!("fault {number}"));
            let latest = duration.millis() * 9 / 10;
            let delay = millis(random.up_to(latest).min(random.up_to(latest)));
            agenda.add(start + delay, Action::Start { number, random });
        }
        agenda
    }

    /// Waits until the next action is due, or until an application has reached the moment of its fault.
    #[track_caller]
    fn wait_for_action(&mut self, agenda: &mut Agenda) -> Action {
        let executor = self.executor.clone();
        let stopped = || executor.as_ref()?.state().applications.iter().position(|it| it.watch.has_stopped());
        let (due, _) = agenda.actions[0];
        if due > self.time() {
            self.wait(due.since(self.time()), &mut |_| stopped().is_some());
        }
        let index = stopped().map_or(0, |application| {
            let is_its_fault =
                |action: &Action| matches!(action, Action::Hit(it) if it.application == application);
            let found = agenda.actions.iter().position(|(_, action)| is_its_fault(action));
            found.expect("an application stops only for a fault")
        });
        agenda.actions.remove(index).1
    }

    #[track_caller]
    fn wait_until_time(&mut self, time: Time) {
        if time > self.time() {
            self.run_for(Duration::from_micros(time.since(self.time()).0));
        }
    }

    #[track_caller]
    fn take_action(&mut self, action: Action, agenda: &mut Agenda) {
        match action {
            Action::Start { number, random } => self.start_fault(number, &random, agenda),
            Action::Step(step) => self.take_fault_step(*step, agenda),
            Action::Hit(fault) => self.hit(fault, agenda),
            Action::Expire { application, expiry } => self.expire_clients_of(application, expiry),
            Action::Recover { application, by } => {
                if self.hit_application(application, by).is_ok() {
                    let verb = if by == ProcessFault::Restart { "restart" } else { "resume" };
                    self.log_fault(format!("{verb} {}", self.name_of_application(application)));
                }
            }
        }
    }

    fn start_fault(&mut self, number: u64, random: &Random, agenda: &mut Agenda) {
        let now = self.time();
        let hits_application = random.one_in(2);
        // Both kinds use a stream of their own, so that neither depends on whether the other is possible.
        let of_application = random.fork();
        if hits_application && let Some(fault) = self.aim_at_application(&of_application, agenda) {
            return agenda.add(now + LONGEST_WAIT_FOR_MOMENT, Action::Hit(fault));
        }
        let cluster = &self.start.ready.scenario().cluster;
        let name = format!("random-{number}");
        let of_network = Draws::new(self.seed()).stream(&format!("network of fault {number}"));
        let streams = (random, &of_network);
        for (delay, step) in self.cluster_faults.draw(self.run.view(), cluster, self.run.era(), streams, name)
        {
            // Java's constructor throws during an outage of DNS, but an application's call of `create` cannot.
            if self.executor.is_none() || !matches!(step, Step::DnsOutage(_)) {
                agenda.add(now + delay, Action::Step(Box::new(step)));
            }
        }
    }

    /// Draws a fault for a running application that has no other, and makes the application stop at its moment.
    fn aim_at_application(&self, random: &Random, agenda: &Agenda) -> Option<ApplicationFault> {
        let mut state = self.executor.as_ref()?.state();
        let mut candidates = Vec::new();
        for (index, application) in state.applications.iter().enumerate() {
            if application.purpose == Purpose::UnderTest && application.is_running() && !application.is_paused
            {
                candidates.push(index);
            }
        }
        if candidates.is_empty() {
            return None;
        }
        let application = Some(random.of(&candidates)).filter(|index| !agenda.involves(*index))?;
        let target = &mut state.applications[application];
        let mut blows = vec![(Blow::Kill, 5), (Blow::Pause, 1)];
        if target.settings_of_clients("group.id").next().is_some() {
            blows.push((Blow::PauseAndExpire(Expiry::Sessions), 3));
        }
        if target.settings_of_clients("transactional.id").next().is_some() {
            blows.push((Blow::PauseAndExpire(Expiry::Transactions), 6));
        }
        let blow = random.weighed(&blows);
        let lasts = millis(random.between(100, 3_000));
        let mut moments = MOMENTS.to_vec();
        moments.retain(|(moment, _)| target.may_reach(*moment));
        if blow == Blow::PauseAndExpire(Expiry::Transactions) {
            moments = vec![(Moment::BeforeEndOfTransaction, 1)];
        }
        if !moments.is_empty() {
            target.watch.wait_for(random.weighed(&moments));
        }
        Some(ApplicationFault { application, blow, lasts })
    }

    #[track_caller]
    fn hit(&mut self, fault: ApplicationFault, agenda: &mut Agenda) {
        let ApplicationFault { application, blow, lasts } = fault;
        let executor = self.executor.clone().expect("the test has an application");
        let moment = executor.state().applications[application].watch.release();
        let (verb, start, end) = match blow {
            Blow::Kill => ("kill", ProcessFault::Kill, ProcessFault::Restart),
            Blow::Pause | Blow::PauseAndExpire(_) => ("pause", ProcessFault::Pause, ProcessFault::Resume),
        };
        if self.hit_application(application, start).is_err() {
            return;
        }
        let name = self.name_of_application(application);
        self.log_fault(moment.map_or(format!("{verb} {name}"), |moment| format!("{verb} {name} {moment}")));
        let now = self.time();
        if let Blow::PauseAndExpire(expiry) = blow {
            agenda.add(now + Micros(lasts.0 / 2), Action::Expire { application, expiry });
        }
        agenda.add(now + lasts, Action::Recover { application, by: end });
    }

    /// Times out the sessions or the open transactions of an application's clients.
    #[track_caller]
    fn expire_clients_of(&mut self, application: usize, expiry: Expiry) {
        let executor = self.executor.clone().expect("the test has an application");
        let clients = executor.state().applications[application].clients.clone();
        for (client, description) in clients {
            let setting = |name: &str| description.settings.get(name).map(|value| value.0.clone());
            let victim = |of, from| Victim { of: Some(of), from, before: None, after: None, name: None };
            let (step, what) = match (expiry, setting("group.id"), setting("transactional.id")) {
                (Expiry::Sessions, Some(group), _) => {
                    (Step::Evict(victim(group, Some(Role::Node(client.clone())))), "session")
                }
                (Expiry::Transactions, _, Some(id)) => {
                    (Step::TimeOutTransaction(victim(id, None)), "transaction")
                }
                _ => continue,
            };
            if self.perform(|run| run.execute_if_possible(step)) {
                self.log_fault(format!("the {what} of {client} times out, as after a longer delay"));
            }
        }
    }

    /// Executes a step of a fault of the cluster, if that is possible now.
    #[track_caller]
    fn take_fault_step(&mut self, mut step: Step, agenda: &mut Agenda) {
        let mut stops = None;
        match &mut step {
            Step::Kill(node) | Step::Pause(node) => stops = Some(self.resolve(node)),
            Step::Shutdown(shutdown) => stops = Some(self.resolve(&mut shutdown.node)),
            Step::PowerOff(power_off) => stops = Some(self.resolve(&mut power_off.node)),
            Step::Restart(restart) if !agenda.stopped.contains(&restart.node) => return,
            Step::Resume(node) if !agenda.stopped.contains(node) => return,
            _ => {}
        }
        let words = in_words(&step);
        let lingers = self.lingering_time(&step);
        if self.perform(|run| run.execute_if_possible(step)) {
            agenda.network_settles = agenda.network_settles.max(self.time() + lingers);
            agenda.stopped.extend(stops.filter(|node| !agenda.stopped.contains(node)));
            self.log_fault(words.replace('`', ""));
        }
    }

    /// Returns for how long after a step a node may not find another. No later step ends that.
    fn lingering_time(&self, step: &Step) -> Micros {
        let Description { network, advertise, .. } = &self.start.ready.scenario().cluster;
        let addresses = network.addresses(advertise);
        match step {
            Step::DnsOutage(outage) => outage.span.0 + addresses.negative_cache,
            Step::Restart(restart) => {
                let stale = restart.address.as_ref().map(|_| addresses.dns_delay + addresses.cache);
                stale.max(restart.ready_after.map(|span| span.0)).unwrap_or(Micros::ZERO)
            }
            _ => Micros::ZERO,
        }
    }

    /// Replaces a role such as a partition's leader by the node that has it now, and returns the result.
    fn resolve(&self, role: &mut Role) -> Role {
        let view = self.run.view();
        if let Ok(node) = view.cluster().find(role) {
            *role = Role::Node(view.world.nodes.name(node).to_owned());
        }
        role.clone()
    }

    /// Starts the nodes that are still down, such as one whose shutdown has outlasted its fault, until all is well.
    #[track_caller]
    fn wait_for_recovery(&mut self, agenda: &mut Agenda) {
        let deadline = self.time() + LONGEST_RECOVERY;
        while self.time() < deadline {
            let mut next_check = self.time();
            let mut remedy = None;
            let has_news = self.wait(deadline.since(self.time()), &mut |view| {
                if view.world.now() < next_check {
                    return false;
                }
                next_check = view.world.now() + RECOVERY_CHECK;
                remedy = agenda.stopped.iter().find_map(|node| remedy_for(node, view));
                remedy.is_some() || view.has_recovered()
            });
            match remedy {
                Some(step) => {
                    self.take_fault_step(step, agenda);
                    self.wait_until_time(self.time() + RECOVERY_CHECK);
                }
                None if has_news => return,
                None => {}
            }
        }
        self.remarks.push(format!(
            "the cluster had not recovered {} after the random faults had ended",
            Span(LONGEST_RECOVERY)
        ));
    }

    fn name_of_application(&self, index: usize) -> String {
        self.executor.as_ref().expect("the test has an application").state().applications[index].name.clone()
    }

    fn log_fault(&mut self, text: String) {
        // A broker exits again and again while ZooKeeper has its former session.
        if self.fault_log.last().is_none_or(|(_, last)| *last != text) {
            self.fault_log.push((self.time(), text));
        }
    }
}

/// Returns the step that puts a node back into service, unless it is running.
fn remedy_for(node: &Role, view: DrivenView<'_>) -> Option<Step> {
    match view.world.nodes.slot(view.cluster().find(node).ok()?).status {
        Status::Down => Some(Step::restart(node.clone())),
        Status::Paused => Some(Step::Resume(node.clone())),
        Status::Up => None,
    }
}
