//! Lets the code of a Rust test run inside the simulation, and saves its calls as steps.
//!
//! The code gets a turn one microsecond after a call of its own has returned, and when one of its timers expires. A
//! turn is thus always scheduled before its time has come, as a `call` step with the key `at` is.

use super::{DrivenRun, DrivenView, INSTANT};
use crate::base::nodes::{Process, Status};
use crate::language::check::next_step::StepValidator;
use crate::language::check::plan::plan_with;
use crate::language::grammar::step::calls::Method;
use crate::language::grammar::step::{Call, Step};
use crate::language::grammar::words::Span;
use crate::language::limits::CALLS;
use crate::language::syntax::problem::Problem;
use crate::runner::Runner;
use crate::runner::own_clients::Outcome;
use kafka::collections::SortedMap;
use kafka::common::calls::CallNumber;
use kafka::consumer::membership::MemberState;
use kafka::ids::TopicPartition;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;
use kafka::time::Time;
use std::rc::Rc;
use std::sync::Mutex;

/// The code of a Rust test that calls clients.
pub trait Callers {
    /// Runs the code until all of it waits. Returns the time of its next timer.
    fn take_turn(&self, turn: &mut Turn<'_, '_>) -> Option<Time>;
}

/// The callers of a run, and what has passed between them and the run.
pub(in crate::runner) struct Calling {
    callers: Rc<dyn Callers>,
    pub turn_at: Time,
    /// The number of turns so far.
    pub(super) turns: u64,
    results: Vec<(CallNumber, Outcome)>,
    /// Each call, with the index of the test's step before or during which it was made.
    pub(super) calls: Vec<(usize, Step)>,
    pub(super) applications: Applications,
}

/// What the callers have said about themselves, for the conditions of the test.
#[derive(Default)]
pub struct Applications {
    pub statuses: SortedMap<String, Status>,
    /// Whether the test has given a producer records that it has yet to send.
    pub is_feeding: bool,
    /// The groups of each application that has not called `poll` again since that has returned records.
    pub working_groups: Vec<String>,
    /// The group for which a condition has last waited, so that a timeout can say what it lacks. It has a lock,
    /// because the released view of a run may be shared between threads.
    pub(super) awaited_group: Mutex<Option<String>>,
}

impl Calling {
    pub fn on_result(&mut self, number: CallNumber, outcome: Outcome, now: Time) {
        self.results.push((number, outcome));
        self.wake(now);
    }

    /// Gives the callers a turn as soon as possible.
    pub fn wake(&mut self, now: Time) {
        self.turn_at = self.turn_at.min(now + INSTANT);
    }
}

/// What `groupMetadata()`, `assignment()` and `paused()` of a consumer return.
#[derive(Default)]
pub struct Membership {
    pub member: Option<ConsumerGroupMetadata>,
    pub assignment: Vec<TopicPartition>,
    pub paused: Vec<TopicPartition>,
}

/// The access of the callers to the run, during one turn.
pub struct Turn<'r, 'a> {
    runner: &'r mut Runner<'a>,
    /// Whether the turn is inside a step of the test, and not between two.
    is_in_step: bool,
}

impl Turn<'_, '_> {
    fn calling(&mut self) -> &mut Calling {
        self.runner.callers.as_mut().expect("a run with a turn has callers")
    }

    pub fn view(&self) -> DrivenView<'_> {
        DrivenView::of(self.runner)
    }

    pub fn applications(&mut self) -> &mut Applications {
        &mut self.calling().applications
    }

    /// Removes the results that have arrived since the last turn.
    pub fn take_results(&mut self) -> Vec<(CallNumber, Outcome)> {
        std::mem::take(&mut self.calling().results)
    }

    pub fn membership(&self, consumer: &str) -> Membership {
        let Some(node) = self.runner.world.nodes.find(consumer) else { return Membership::default() };
        let Process::Consumer(process) = &*self.runner.world.nodes.slot(node).process else {
            return Membership::default();
        };
        let assigned = process.assigned();
        let member = self.runner.to_commit(node).map(|(metadata, _)| metadata);
        // Unlike the classic consumer, this one has no member id before it has joined, and none after it has left.
        let is_outside = process.config().group.has_consumer_protocol
            && (member.as_ref().is_some_and(|member| member.generation < 0)
                || process.member().is_none_or(|member| {
                    matches!(member.membership.member_state(), None | Some(MemberState::Unsubscribed))
                }));
        Membership {
            member: member.filter(|_| !is_outside),
            assignment: assigned.iter().map(|it| it.partition).collect(),
            paused: assigned.iter().filter(|it| it.is_paused).map(|it| it.partition).collect(),
        }
    }

    /// Returns whether a `send` of a producer waits for metadata or memory. Its return brings another turn.
    pub fn is_blocked_in_send(&self, producer: &str) -> bool {
        self.runner.world.nodes.find(producer).is_some_and(|node| self.runner.is_blocked_in_send(node))
    }

    /// Checks that the run can take another call.
    pub fn check_limit(&mut self) -> Result<(), Problem> {
        if self.calling().calls.len() >= CALLS {
            let problem =
                Problem::new(format!("the test has made {CALLS} calls, which is the limit of a run"));
            return Err(problem.help("look for a loop that repeats a call without a pause"));
        }
        Ok(())
    }

    /// Validates a call, and makes it.
    pub fn call(&mut self, by: &str, method: Method) -> Result<CallNumber, Problem> {
        let runner = &mut *self.runner;
        let at = self.is_in_step.then(|| Span(runner.world.now().since(Time::ZERO)));
        let step = Step::Call(Call { at, by: by.to_owned(), method });
        let names = runner.extended_names.as_mut().expect("a driven run has its own names");
        let known_nodes = names.added_nodes.len();
        StepValidator::check_call(&step, runner.ready, names).map_err(|(_, problem)| problem)?;
        if names.added_nodes.len() > known_nodes {
            let plan = plan_with(runner.ready.scenario(), names, runner.era);
            runner.world.add_client(&plan.spec, plan.operator);
        }
        let Step::Call(call) = &step else { unreachable!("the step was just made") };
        let number = runner.make_call(call);
        let index = runner.at_step;
        self.calling().calls.push((index, step));
        Ok(number)
    }
}

impl Runner<'_> {
    pub(in crate::runner) fn give_turn_to_callers(&mut self, is_in_step: bool) {
        let Some(calling) = &mut self.callers else { return };
        calling.turn_at = Time::NEVER;
        calling.turns += 1;
        let callers = Rc::clone(&calling.callers);
        let timer = callers.take_turn(&mut Turn { runner: self, is_in_step });
        let soonest = self.world.now() + INSTANT;
        let calling = self.callers.as_mut().expect("the callers stay");
        calling.turn_at = calling.turn_at.min(timer.map_or(Time::NEVER, |timer| timer.max(soonest)));
    }
}

impl DrivenRun<'_> {
    /// Lets this code call clients from now on.
    pub fn set_callers(&mut self, callers: Rc<dyn Callers>) {
        assert!(self.runner.callers.is_none(), "a run has its callers once");
        self.runner.callers = Some(Calling {
            callers,
            turn_at: Time::NEVER,
            turns: 0,
            results: Vec::new(),
            calls: Vec::new(),
            applications: Applications::default(),
        });
    }

    /// Gives the callers a turn between two steps, because the test may have changed what they wait for.
    pub fn give_turn_to_callers(&mut self) {
        self.runner.at_step = self.steps.len();
        self.runner.give_turn_to_callers(false);
    }

    /// Returns whether the callers have made a call.
    pub fn has_calls(&self) -> bool {
        self.runner.callers.as_ref().is_some_and(|calling| !calling.calls.is_empty())
    }

    /// Returns the test's steps, each with its index, and before each the calls that were made before or during it.
    pub(super) fn steps_with_calls(&self) -> Vec<(Option<usize>, &Step)> {
        let mut calls = self.runner.callers.iter().flat_map(|calling| &calling.calls).peekable();
        let mut all = Vec::new();
        for (index, step) in self.steps.iter().enumerate() {
            while let Some((_, call)) = calls.next_if(|(before, _)| *before <= index) {
                all.push((None, call));
            }
            all.push((Some(index), step));
        }
        all.extend(calls.map(|(_, call)| (None, call)));
        all
    }
}
