//! Executes lists of steps side by side, and lets virtual time pass.

use super::player::{AnyRule, List, Origin, Owner, Player, Progress, Stage, Stop, Trigger};
use super::service_state::Notice;
use crate::harness::real::layout::only_prints;
use kafka::time::{Micros, Time};
use simulator::engine::net::rules::Effects;
use simulator::language::check::several::one_for_each_node;
use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::step::{Kind, PATIENCE, Step};
use simulator::language::grammar::words::Role;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::Unmet;
use simulator::runner::step_effects::StepPlace;
use simulator::runner::steps::program_faults::ProgramFault;
use std::collections::VecDeque;

impl List {
    fn new(owner: Owner) -> List {
        List { owner, steps: VecDeque::new(), origin: None, stages: VecDeque::new(), wait_ends: None }
    }
}

impl Player<'_> {
    /// Plays all steps of the file. Returns the step that was not reached, or has had no effect.
    pub fn play(&mut self) -> Result<Option<Unmet>, Problem> {
        self.proceed()?;
        while self.file_steps_ended.is_none() && self.not_reached.is_none() {
            self.pass_time(Time::NEVER)?;
            self.proceed()?;
        }
        Ok(self.not_reached.take().or_else(|| self.step_without_effect()))
    }

    /// Adds a list of the harness, whose end is a [`Notice::ListDone`].
    pub fn post(&mut self, id: u64, steps: &[Step]) {
        self.add_list(Owner::Harness(id), steps, &Path::default().key("posted").index(id as usize));
    }

    pub(super) fn add_list(&mut self, owner: Owner, steps: &[Step], path: &Path) {
        let mut list = List::new(owner);
        for (index, step) in steps.iter().enumerate().filter(|(_, step)| !only_prints(step.bare())) {
            let posted =
                if let Owner::Harness(id) = list.owner { Some(StepPlace { list: id, index }) } else { None };
            let origin = Origin {
                path: path.index(index),
                allow_no_effect: matches!(step, Step::AllowNoEffect(_)),
                posted,
            };
            list.steps.push_back((step.clone(), origin));
        }
        // The steps of a `when` come before those that have waited for the same condition.
        let is_of_when = |list: &List| matches!(list.owner, Owner::When(_));
        let position =
            if is_of_when(&list) { self.lists.partition_point(is_of_when) } else { self.lists.len() };
        self.lists.insert(position, list);
    }

    /// Continues each list until it must wait.
    pub fn proceed(&mut self) -> Result<(), Problem> {
        self.end_grace_periods();
        self.fire_triggers();
        for mut list in std::mem::take(&mut self.lists) {
            self.firing = if let Owner::When(origin) = &list.owner { Some(origin.clone()) } else { None };
            let failure = match self.continue_list(&mut list) {
                Ok(false) => {
                    self.lists.push(list);
                    continue;
                }
                Ok(true) => None,
                Err(Stop::NotReached(unmet)) => Some(unmet),
                Err(Stop::Failed(problem)) => return Err(problem),
            };
            if matches!(list.owner, Owner::File) {
                self.file_steps_ended = Some(self.cluster.now());
            }
            match list.owner {
                Owner::Harness(id) => self.service.notices.push_back(Notice::ListDone { id, failure }),
                Owner::File | Owner::When(_) => self.not_reached = self.not_reached.take().or(failure),
            }
        }
        let mut faults = std::mem::take(&mut self.faults);
        faults.on_event(self, self.cluster.now());
        self.faults = faults;
        Ok(())
    }

    /// Returns whether the list is complete.
    fn continue_list(&mut self, list: &mut List) -> Result<bool, Stop> {
        loop {
            match self.continue_stages(list) {
                Ok(true) => {}
                Err(Stop::NotReached(unmet)) => {
                    let origin = list.origin.as_ref().expect("a stage belongs to a step");
                    let unmet = Unmet { place: self.place(origin), ..unmet };
                    self.added_stages.clear();
                    self.executed.retain(|step| Some(*step) != origin.posted);
                    if !origin.allow_no_effect {
                        return Err(Stop::NotReached(unmet));
                    }
                    if origin.posted.is_none() {
                        self.service.programs.missed_steps.push(unmet.place.clone());
                        self.tolerated.push(unmet);
                    }
                    list.stages.clear();
                    list.wait_ends = None;
                }
                other => return other,
            }
            let Some((step, origin)) = list.steps.pop_front() else { return Ok(true) };
            if let Some(each) = one_for_each_node(&step, &|role| self.each_node(role))? {
                for single in each.into_iter().rev() {
                    list.steps.push_front((single, origin.clone()));
                }
                continue;
            }
            list.origin = Some(origin.clone());
            self.then(move |player| player.begin_step(step.bare(), &origin));
        }
    }

    /// Returns whether the current step of a list is complete.
    fn continue_stages(&mut self, list: &mut List) -> Result<bool, Stop> {
        loop {
            for stage in self.added_stages.drain(..).rev() {
                list.stages.push_front(stage);
            }
            let now = self.cluster.now();
            match list.stages.front_mut() {
                None => return Ok(true),
                Some(Stage::Sleep(span)) => {
                    if now < *list.wait_ends.get_or_insert(now + *span) {
                        return Ok(false);
                    }
                }
                Some(Stage::Until { goal, within, complaint }) => {
                    let ends = *list.wait_ends.get_or_insert(now + *within);
                    match goal(self) {
                        Ok(()) => {}
                        Err(_) if self.cluster.now() < ends => return Ok(false),
                        Err(actual) => {
                            let instead = Vec::from_iter(Some(actual).filter(|text| !text.is_empty()));
                            return Err(Stop::NotReached(Unmet {
                                what: complaint.clone(),
                                instead,
                                place: String::new(),
                            }));
                        }
                    }
                }
                Some(Stage::Then(_)) => {}
            }
            list.wait_ends = None;
            if let Some(Stage::Then(work)) = list.stages.pop_front() {
                work(self)?;
            }
        }
    }

    /// Completes the stages that were added outside any list, while the cluster starts.
    pub(super) fn complete_stages(&mut self) -> Result<(), Stop> {
        let mut list = List::new(Owner::File);
        while !self.continue_stages(&mut list)? {
            self.pass_time(list.wait_ends.unwrap_or(Time::NEVER))?;
        }
        Ok(())
    }

    /// Returns the nodes of a rack or a list by their names, because a fault of one can change the roles of the others.
    pub(super) fn each_node(&self, several: &Role) -> Result<Vec<Role>, Problem> {
        let mut nodes = Vec::new();
        for role in self.ready.names.each_node(several)? {
            let named =
                self.find(&role).map_or(role, |node| Role::Node(self.cluster.layout.name(node).to_owned()));
            if !nodes.contains(&named) {
                nodes.push(named);
            }
        }
        Ok(nodes)
    }

    fn begin_step(&mut self, step: &Step, origin: &Origin) -> Result<(), Stop> {
        use Step::{Close, PauseReading, PollAgain, ResumeReading, StopPolling, Unsubscribe};
        let now = self.cluster.now();
        self.cluster.log(format_args!("── {}", serde_json::to_string(step).expect("a step can be written")));
        self.executed.extend(origin.posted);
        let mut faults = std::mem::take(&mut self.faults);
        faults.on_step(self, step, now);
        self.faults = faults;
        if let Some(fault) = ProgramFault::of(step, &self.ready.names, &self.service.programs) {
            return self.disturb_program(fault, origin);
        }
        match step {
            Step::RunFor(span) => self.then_sleep(span.0),
            Step::Skip(skip) => self.then_sleep(skip.span.0),
            Step::RunUntil(until) => {
                let within = until.within.map_or(PATIENCE, |span| span.0);
                self.unchanged.1 = now;
                self.require(
                    &until.condition,
                    within,
                    &format!("timed out after {} ms waiting until", within.millis()),
                );
            }
            Step::Expect(all) => {
                self.require(&Condition::All(all.0.clone()), Micros::ZERO, "expectation not met:")
            }
            Step::ExpectClients(expected) => self.expect_of_clients(&expected.0),
            Step::When(when) => {
                let expires = when.within.map_or(Time::NEVER, |span| now + span.0);
                self.triggers.push(Trigger {
                    when: when.clone(),
                    origin: origin.clone(),
                    expires,
                    due: Time::NEVER,
                });
            }
            Step::Service(service) => self.start_service(service),
            Step::PauseFeed(span) => self.pause_feed(span.0)?,
            Step::CloseIdle(span) => self.service.notices.push_back(Notice::CloseIdle(span.0)),
            Step::RestartWith(restart) => {
                self.restart_with(self.node(&restart.node)?, restart.release.as_deref(), &restart.settings)?
            }
            Step::RollingRestart(roll) => self.begin_rolling_restart(roll)?,
            Step::Fence(role) | Step::ExpireSession(role) => self.end_session(role)?,
            Step::InvalidatePassword(user) => self.set_password(user, false)?,
            Step::RestorePassword(user) => self.set_password(user, true)?,
            Step::ExpireUserSessions(user) => self.expire_sessions(user)?,
            Step::GrantAcl(acl) => self.change_acls(std::slice::from_ref(acl), true)?,
            Step::RevokeAcl(acl) => self.change_acls(std::slice::from_ref(acl), false)?,
            Step::Machines(machines) => self.set_segment_cost(machines)?,
            StopPolling(_) | PollAgain(_) | PauseReading(_) | ResumeReading(_) | Close(_)
            | Unsubscribe(_) => self.use_client(step, &origin.path)?,
            _ => match step.kind() {
                Kind::Application => self.use_client(step, &origin.path)?,
                Kind::Operator => self.operate(step)?,
                _ => self.inject(step, origin)?,
            },
        }
        Ok(())
    }

    fn require(&mut self, condition: &Condition, within: Micros, complaint: &str) {
        let condition = Condition::All(condition.in_era(self.era));
        let complaint = format!("{complaint} {condition}");
        let goal = Box::new(move |player: &mut Player<'_>| {
            player.evaluate(&condition).inspect(|()| player.conditions_met += 1)
        });
        self.added_stages.push(Stage::Until { goal, within, complaint });
    }

    fn fire_triggers(&mut self) {
        for mut trigger in std::mem::take(&mut self.triggers) {
            let is_waiting = trigger.due == Time::NEVER && self.cluster.now() <= trigger.expires;
            if is_waiting && self.evaluate(&trigger.when.condition).is_ok() {
                trigger.due = self.cluster.now() + trigger.when.after.map_or(Micros::ZERO, |span| span.0);
            }
            if trigger.due > self.cluster.now() {
                self.triggers.push(trigger);
                continue;
            }
            let Trigger { when, mut origin, .. } = trigger;
            origin.allow_no_effect |= when.steps.iter().any(|step| matches!(step, Step::AllowNoEffect(_)));
            let path = origin.path.key("when").key("do");
            self.add_list(Owner::When(origin), &when.steps, &path);
        }
    }

    /// Lets time pass until a condition may have changed or a wait ends, but at most until `until`.
    pub fn pass_time(&mut self, until: Time) -> Result<(), Problem> {
        (self.on_progress)(self.progress());
        self.send_due_records();
        self.continue_transforms();
        self.restart_dead_consumers()
            .map_err(|error| Problem::new(format!("a consumer cannot start: {error}")))?;
        let now = self.cluster.now();
        let timers =
            self.sources.iter().map(|source| source.next).chain(self.triggers.iter().map(|it| it.due));
        let timers = timers.chain(self.lists.iter().filter_map(|list| list.wait_ends));
        let timers = timers.chain(self.grace_periods.values().copied());
        // A probe takes time, so a wait may have ended since its list was continued.
        self.cluster.advance(timers.map(|due| due.max(now + Micros(1))).fold(until, Time::min))
    }

    fn progress(&self) -> Progress {
        let at = self.cluster.now();
        if !self.has_booted {
            return Progress::Starting;
        }
        match self.lists.iter().find(|list| matches!(list.owner, Owner::File)) {
            Some(list) if self.ready.scenario().service().is_none() => {
                let of = self.ready.scenario().steps.iter().filter(|step| !only_prints(step.bare())).count();
                Progress::Step { number: of.saturating_sub(list.steps.len()), of, at }
            }
            _ => Progress::Serving { at },
        }
    }

    pub(super) fn run_until(&mut self, until: Time) -> Result<(), Stop> {
        self.wait(until, &mut |_| false).map(drop)
    }

    /// Lets time pass until `goal` holds, but at most until `until`, and continues no list. Returns whether it holds.
    pub(super) fn wait(
        &mut self,
        until: Time,
        goal: &mut dyn FnMut(&mut Self) -> bool,
    ) -> Result<bool, Stop> {
        while !goal(self) {
            if self.cluster.now() >= until {
                return Ok(false);
            }
            self.pass_time(until)?;
        }
        Ok(true)
    }

    fn send_due_records(&mut self) {
        for source in &mut self.sources {
            while source.turns_left > 0 && source.next <= self.cluster.now() {
                source.take_turn(&mut self.cluster, &mut self.generator);
            }
        }
        self.sources.retain(|source| source.turns_left > 0);
    }

    fn place(&self, origin: &Origin) -> String {
        if let Some(StepPlace { index, .. }) = origin.posted {
            return format!("step {} of a list of the harness", index + 1);
        }
        let parsed = &self.ready.parsed;
        let (line, column) = parsed.source.line_and_column(parsed.positions.find(&origin.path).start);
        format!("{}:{line}:{column}", parsed.source.name)
    }

    fn has_matched(&self, rule: AnyRule) -> bool {
        match rule {
            AnyRule::OfNetwork(rule) => self.cluster.network.has_matched(rule),
            AnyRule::OfPrograms(rule) => self.service.programs.has_applied(rule),
        }
    }

    pub fn has_taken_effect(&self, step: StepPlace) -> bool {
        let mut own = self.message_steps.iter().filter(|one| one.origin.posted == Some(step));
        self.executed.contains(&step) && own.all(|one| self.has_matched(one.rule))
    }

    /// Returns what has become of the steps that wait for messages.
    pub fn effects(&self) -> Effects {
        let mut of_network = Vec::new();
        for step in &self.message_steps {
            if let AnyRule::OfNetwork(rule) = step.rule {
                of_network.push(rule);
            }
        }
        self.service.programs.effects(self.cluster.network.effects(&of_network))
    }

    /// Returns a step that must have an effect, and has had one only in the simulation.
    pub fn step_without_effect(&mut self) -> Option<Unmet> {
        let mut idle = Vec::new();
        // A step for several nodes has one rule for each.
        for rules in self.message_steps.chunk_by(|one, next| one.origin.path == next.origin.path) {
            if !rules.iter().any(|step| self.has_matched(step.rule)) {
                idle.push((&rules[0].origin, "no message has matched the step".to_owned()));
            }
        }
        for trigger in &self.triggers {
            idle.push((&trigger.origin, "the steps of `when` have never run".to_owned()));
        }
        for command in &self.background_commands {
            let complaint = match self.cluster.clients.returned.get(&command.id) {
                Some(returned) => returned.complaint(command.refused.as_deref()),
                None => Some("the admin command has not returned".to_owned()),
            };
            idle.extend(complaint.map(|what| (&command.origin, what)));
        }
        for (origin, what) in idle {
            let unmet = Unmet { what, instead: Vec::new(), place: self.place(origin) };
            if origin.allow_no_effect || self.ready.scenario().allow_no_effect {
                self.tolerated.push(unmet);
            } else if !self.simulation.without_effect.contains(&unmet.place) {
                return Some(unmet);
            }
        }
        None
    }
}
