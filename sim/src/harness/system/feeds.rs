//! The feeds that run a command for each id.

use super::turn::{Halt, Turn};
use crate::harness::backend::SystemEvent;
use crate::harness::checks::after::is_accepted_again;
use crate::harness::plan::system::{Script, System};
use crate::harness::plan::{ServicePlan, longest_stall};
use crate::harness::processes::{Job, Particulars, Role};
use crate::host::{Capture, Stream};
use kafka::time::{Micros, Time, Timestamp};
use simulator::base::iso_date;
use simulator::base::real_programs::system::Round;
use simulator::language::grammar::step::expectation::{Dataset, Guarantee};
use simulator::language::grammar::step::outline::FeedOutline;
use simulator::language::syntax::problem::Problem;
use std::fs::File;
use std::io::Read;

/// The time that the command has for one id.
const LONGEST_CALL: Micros = Micros(60_000_000);

/// The most commands of one feed that run at once.
const MOST_AT_ONCE: usize = 32;

/// The number of last lines that are kept of a command that has failed.
const LAST_LINES: usize = 3;

/// The most bytes of a call's output in which its id is looked for.
const LONGEST_RESPONSE: u64 = 1 << 20;

/// The time in which a consumer that has connected asks to join its group, and the longest wait for its partitions.
const TIME_TO_ASK: Micros = Micros(2_000_000);
const LONGEST_JOIN: Micros = Micros(30_000_000);

/// The shortest and the longest pause after a call of the last round, unless refusals make it longer.
const PAUSES: (Micros, Micros) = (Micros(250_000), Micros(1_000_000));

/// The least number of calls in a repetition of the last round.
const CALLS_OF_REPETITION: usize = 5;

pub(super) struct Feed<'a> {
    outline: FeedOutline,
    /// The position among all feeds of the system.
    position: usize,
    script: &'a Script,
    sending: Sending,
    /// The number of the next id.
    next: u64,
    most_at_once: usize,
    running: Vec<(Box<str>, Job)>,
}

/// How the ids of the current round are sent.
enum Sending {
    Nothing,
    /// A warm-up of this `span` waits for the consumers. One that begins at `latest` would skip the first ids.
    AfterConsumers {
        began: Time,
        span: Micros,
    },
    /// At the rate of the feed, from the id `first` on. Those that are still waiting after `span` are left out.
    AtRate {
        began: Time,
        span: Micros,
        first: u64,
    },
    /// One at a time, until the service accepts them again. It may first have to find its dead connections.
    UntilAccepted {
        began: Time,
        next_call: Time,
    },
}

/// Returns whether some service is joining a group, and none of its instances has begun to read.
fn has_joining_service(turn: &Turn<'_, '_>) -> bool {
    let work = &turn.observed.conduct.work;
    let is_reading =
        |service| work.iter().any(|(instance, own)| instance.service == service && own.has_fetched);
    work.iter().any(|(instance, own)| own.is_member && !is_reading(instance.service))
}

/// Returns the entry of the run's directory with the standard output of one call.
fn response_file(id: &str) -> String {
    format!("response-{id}")
}

/// Returns what a call has printed, and moves that into the log of its feed.
fn take_response(id: &str, job: &Job, turn: &Turn<'_, '_>) -> Result<String, Problem> {
    let path = turn.jobs.program.data().path().join(response_file(id));
    // A shell that cannot parse its first line creates no file.
    let Ok(file) = File::open(&path) else { return Ok(String::new()) };
    let mut bytes = Vec::new();
    let taken = file
        .take(LONGEST_RESPONSE)
        .read_to_end(&mut bytes)
        .and_then(|_| turn.jobs.add_output(job, &path, turn.gateway))
        .and_then(|_| std::fs::remove_file(&path));
    taken.map_err(|error| Problem::new(format!("the output of a feed's command cannot be read: {error}")))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

impl<'a> Feed<'a> {
    /// Returns all feeds of a system that have a command.
    pub fn all(system: &'a System, plan: &ServicePlan) -> Vec<Feed<'a>> {
        let mut all = Vec::new();
        for (position, outline) in plan.system.iter().flat_map(|system| &system.feeds).enumerate() {
            let Some(script) = system.feeds.get(&outline.name) else { continue };
            // Two ids have an order only if the command for the first has ended before that for the second begins.
            let mut own = plan.expectations.iter().filter(|one| one.input == Dataset::Calls(outline.name));
            let is_ordered = own.any(|one| one.guarantee == Guarantee::InOrder);
            all.push(Feed {
                outline: outline.clone(),
                position,
                script,
                sending: Sending::Nothing,
                next: 0,
                most_at_once: if is_ordered { 1 } else { MOST_AT_ONCE },
                running: Vec::new(),
            });
        }
        all
    }

    pub fn begin(&mut self, round: Round, plan: &ServicePlan, now: Time) {
        let at_rate = |span| Sending::AtRate { began: now, span, first: self.next };
        self.sending = match round {
            // The runs that are compared need the same ids.
            Round::WarmUp if plan.needing_baseline().next().is_none() => {
                Sending::AfterConsumers { began: now, span: plan.warm_up.unwrap_or(plan.span) }
            }
            Round::WarmUp => at_rate(plan.warm_up.unwrap_or(plan.span)),
            Round::Main => at_rate(plan.span),
            Round::Last => Sending::UntilAccepted { began: now, next_call: now },
        };
    }

    pub fn postpone(&mut self, span: Micros) {
        if let Sending::AtRate { began, .. } = &mut self.sending {
            *began += span;
        }
    }

    pub fn is_done(&self) -> bool {
        matches!(self.sending, Sending::Nothing) && self.running.is_empty()
    }

    pub fn proceed(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        let feed = self.outline.name;
        let was_running = !self.running.is_empty();
        for (id, job) in std::mem::take(&mut self.running) {
            let Some(mut result) = turn.result(&job) else {
                self.running.push((id, job));
                continue;
            };
            let mut given_id = None;
            if let Some(place) = turn.plan.place_of_ids(feed) {
                let printed = take_response(&id, &job, turn)?;
                given_id = place.read(printed.trim()).filter(|_| result.is_ok());
                if result.is_ok() && given_id.is_none() {
                    let predicate = "has printed no id in the place that `ids` names";
                    result = Err(turn.jobs.failure(&job, predicate, turn.gateway));
                }
            }
            let mut failure = result.err();
            if let Some(failure) = &mut failure {
                failure.output.drain(..failure.output.len().saturating_sub(LAST_LINES));
            }
            turn.events.push(SystemEvent::Called { feed, id, failure, given_id });
        }
        match self.sending {
            Sending::Nothing => Ok(()),
            Sending::AfterConsumers { began, span } => {
                let waited = turn.now.since(began);
                if waited < LONGEST_JOIN.min(Micros(span.0 / 2))
                    && (waited < TIME_TO_ASK || has_joining_service(turn))
                {
                    turn.has_reached(turn.now + PAUSES.0);
                    return Ok(());
                }
                let span = Micros(span.0.saturating_sub(waited.0));
                self.sending = Sending::AtRate { began: turn.now, span, first: self.next };
                self.send_at_rate(turn.now, span, self.next, turn)
            }
            Sending::AtRate { began, span, first } => self.send_at_rate(began, span, first, turn),
            Sending::UntilAccepted { .. } if !self.running.is_empty() => Ok(()),
            Sending::UntilAccepted { began, .. } if was_running => {
                // Each call costs a process, so they become rarer.
                let usual = self.outline.pace().time_of(1).clamp(PAUSES.0, PAUSES.1);
                let next_call = turn.now + usual.max(Micros(turn.now.since(began).0 / 4));
                self.sending = Sending::UntilAccepted { began, next_call };
                // The next turn finds the result in the observations.
                turn.due = turn.now;
                Ok(())
            }
            Sending::UntilAccepted { began, next_call } => self.send_until_accepted(began, next_call, turn),
        }
    }

    fn send_at_rate(
        &mut self,
        began: Time,
        span: Micros,
        first: u64,
        turn: &mut Turn<'_, '_>,
    ) -> Result<(), Halt> {
        let pace = self.outline.pace();
        while turn.now < began + span && self.next - first < pace.count_in(span) {
            let is_due = turn.has_reached(began + pace.time_of(self.next - first));
            if !is_due || self.running.len() >= self.most_at_once {
                return Ok(());
            }
            self.call(turn)?;
        }
        self.sending = Sending::Nothing;
        Ok(())
    }

    fn send_until_accepted(
        &mut self,
        began: Time,
        next_call: Time,
        turn: &mut Turn<'_, '_>,
    ) -> Result<(), Halt> {
        let ends = began + longest_stall(turn.plan, &turn.timeouts, turn.gateway.host.clock());
        let calls = &turn.observed.logs[&Dataset::Calls(self.outline.name)].entries;
        let last = calls.last().filter(|call| call.at >= began);
        let is_repeated =
            turn.observed.controls.last_round.as_ref().is_some_and(|it| !it.repetitions.is_empty());
        let sent = calls.iter().rev().take_while(|call| call.at >= began).count();
        let has_enough = !is_repeated || sent >= CALLS_OF_REPETITION;
        // A service that has just recovered gets the calls that show it, also after its time.
        let is_too_late = last.is_some_and(|call| call.at >= ends && !call.is_committed());
        if is_too_late || has_enough && is_accepted_again(self.outline.name, turn.plan, turn.observed) {
            self.sending = Sending::Nothing;
        } else if turn.has_reached(next_call.min(ends)) {
            self.call(turn)?;
        }
        Ok(())
    }

    fn call(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        let feed = self.outline.name;
        let id = self.outline.id(self.position, self.next);
        let mut values = vec![("{id}", id.clone()), ("{number}", self.next.to_string())];
        values.extend(iso_date::placeholders(Timestamp(turn.gateway.host.date())));
        // Several calls run at once, so their common log would not show which has printed an id.
        let capture = Capture { stream: Stream::Output, entry: response_file(&id), most_bytes: None };
        let capture = turn.plan.place_of_ids(feed).map(|_| capture);
        let particulars = Particulars { values, capture, ..Particulars::default() };
        let job = turn.start(Role::Feed(feed), self.script, particulars, Some(LONGEST_CALL))?;
        turn.events.push(SystemEvent::Calls { feed, id: id.as_str().into() });
        self.running.push((id.into(), job));
        self.next += 1;
        Ok(())
    }
}
