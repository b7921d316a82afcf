//! The inputs of a session, and their replay without clients.

use super::session::Session;
use super::snapshot::Snapshot;
use crate::harness::backend::{Input, Output, Stepped};
use crate::harness::plan::{ServicePlan, Setup};
use crate::harness::processes::Supervision;
use kafka::collections::SortedSet;
use kafka::time::Time;
use simulator::language::syntax::problem::Problem;
use simulator::runner::live::Observed;
use simulator::simulation::World;
use std::cell::RefCell;

/// Everything that determines a session.
#[derive(Clone, Debug)]
pub(crate) struct Journal {
    pub setup: Setup,
    /// Each input with the virtual time at which it was applied, in that order.
    pub inputs: Vec<(Time, Input)>,
    /// The virtual time at which the session ends.
    pub end: Time,
}

/// A callback for each event, request and step of a replay.
pub(crate) type Observer<'a> = &'a mut dyn FnMut(&World, Observed<'_>);

/// Sees the inputs and outputs of a replay.
pub(super) trait Tap {
    fn on_input(&mut self, _now: Time, _: &Input) {}

    fn on_output(&mut self, _: &Output) {}

    /// Called when all outputs were taken, after the journal's first `played` inputs. Returns a time at which it must
    /// be called again before the next input.
    fn on_pause(&mut self, _: &World, _played: usize) -> Option<Time> {
        None
    }
}

impl Tap for () {}

impl Journal {
    /// Repeats the session. `prepare` is called on the cluster before it starts, and must not change its hash.
    ///
    /// # Errors
    /// If the scenario is invalid, or its cluster does not start.
    pub fn replay(&self, prepare: &dyn Fn(&mut World)) -> Result<Snapshot, Problem> {
        self.play(prepare, &mut |_, _| (), &mut ())
    }

    /// Repeats the session, and shows `observer` what happens in it.
    pub fn replay_observed(&self, observer: Observer<'_>) -> Result<Snapshot, Problem> {
        self.play(&|_| (), observer, &mut ())
    }

    pub(super) fn play(
        &self,
        prepare: &dyn Fn(&mut World),
        observer: Observer<'_>,
        tap: &mut dyn Tap,
    ) -> Result<Snapshot, Problem> {
        let ready = self.setup.validate()?;
        let observer = RefCell::new(observer);
        let observe = |world: &World, observed: Observed<'_>| observer.borrow_mut()(world, observed);
        let mut session = Session::start(&self.setup, &ready, prepare, &observe)?;
        let mut supervision = Supervision::start(ServicePlan::of(&ready).as_ref(), &mut session);
        // A journal can have frames for a connection that the cluster has closed, if `trial shrink` has changed it or
        // another version of Trial has recorded it.
        let mut closed = SortedSet::new();
        let mut played = 0;
        loop {
            while let Some(output) = session.next_output() {
                tap.on_output(&output);
                if let Output::Close { connection, .. } = output {
                    closed.insert(connection);
                }
            }
            let next = self.inputs.get(played);
            let due = tap.on_pause(session.world(), played).unwrap_or(next.map_or(self.end, |(at, _)| *at));
            if session.now() < due {
                supervision.advance(&mut session, due);
                continue;
            }
            let Some((_, input)) = next else { return Ok(session.finish()) };
            played += 1;
            if let Input::Frame { connection, .. } | Input::Login { connection, .. } = input
                && closed.contains(connection)
            {
                continue;
            }
            tap.on_input(session.now(), input);
            supervision.apply(&mut session, input.clone());
        }
    }
}
