//! Explains a failure of the service by the life of one record: who fetched it, what that instance wrote, committed
//! or aborted, and which faults hit it.

use super::flow::Finding;
use super::traffic::{About, Exchange, Traffic};
use super::{ServiceEvent, ServiceFailure, named, stall};
use crate::serve::session::Input;
use crate::serve::session::journal::Journal;
use kafka::era::Era;
use kafka::messages::produce::Acks;
use kafka::share::StateCause;
use kafka::time::{Micros, Time};
use serde::Serialize;
use simulator::observers::trace::layout::offset_range;
use simulator::scenarios::problem::Problem;
use simulator::simulation::World;
use simulator::simulation::incidents::{Incident, What};
use simulator::simulation::instances::InstanceId;

/// The most incidents, and the most faults of the cluster, in an explanation.
const MOST_INCIDENTS: usize = 6;
const MOST_FAULTS: usize = 2;

/// How long before a failed request a fault of the cluster may have begun, to be listed.
const FAULT_WINDOW: Micros = Micros(15_000_000);

/// How long after the last listed request an instance may have been hit, to be listed.
pub(super) const AFTERMATH: Micros = Micros(10_000_000);

/// The events behind a failure, and what follows from them.
#[derive(Clone, Default, Debug, Serialize)]
pub(crate) struct Explanation {
    events: Vec<Event>,
    /// What did not happen.
    remark: Option<String>,
    /// The request that was the mistake.
    mistake: Option<String>,
}

#[derive(Clone, Debug, Serialize)]
struct Event {
    at_ms: u64,
    text: String,
    #[serde(skip)]
    at: Time,
}

/// Returns a virtual time in seconds, as in `12.4 s`.
pub(super) fn seconds(at: Time) -> String {
    format!("{}.{} s", at.millis() / 1000, at.millis() / 100 % 10)
}

impl Explanation {
    /// Explains a failure of the session `journal`, which has ended in the state `end`.
    ///
    /// # Errors
    /// If the session cannot be replayed.
    pub fn of(failure: &ServiceFailure, journal: &Journal, end: &World) -> Result<Explanation, Problem> {
        let (era, mut explanation) = (&journal.setup.era, Explanation::default());
        let (Some(finding), Some(record_id)) = (&failure.finding, &journal.setup.record_id) else {
            let is_own = |one: &&Incident| failure.instance.is_none() || one.instance == failure.instance;
            let own = end.incidents.iter().filter(|one| one.what != What::Started).filter(is_own).rev();
            let (exits, faults): (Vec<_>, Vec<_>) = own.partition(|one| matches!(one.what, What::Exited(_)));
            // The message has the only exit of a test.
            let exits = exits.into_iter().take(MOST_INCIDENTS / 2).filter(|_| end.instances.are_of_service());
            for incident in exits.chain(faults.into_iter().take(MOST_FAULTS)) {
                explanation.add(incident.at, text_of(incident, end, era));
            }
            explanation.events.reverse();
            explanation.events.sort_by_key(|event| event.at);
            return Ok(explanation);
        };
        let mut traffic = Traffic::new(finding, record_id.clone(), end);
        journal.replay_observed(&|_| (), &mut |world, observed| traffic.observe(world, observed))?;
        let account = traffic.account(end, era);
        let shown: Vec<&Exchange> = account.shown.iter().map(|index| &traffic.exchanges[*index]).collect();
        for (index, exchange) in account.shown.iter().zip(&shown) {
            explanation
                .add(exchange.at, text(exchange, finding, traffic.passing_commit() == Some(*index), era));
        }
        for incident in incidents_around(&shown, end) {
            // A request is listed when it is sent, and an error is injected when it arrives.
            let is_refused = |one: &&&Exchange| matches!((&incident.what, one.result), (What::Refused { error, .. }, Some(Err(own))) if *error == own);
            let before = shown.iter().find(is_refused).map_or(Time::NEVER, |one| Time(one.at.0 - 1));
            explanation.add(incident.at.min(before), text_of(incident, end, era));
        }
        for (at, instance, millis) in stalls_between(&shown, journal).take(MOST_FAULTS) {
            explanation.add(at, format!("{instance} {}", stall(millis)));
        }
        let is_injected = |error| {
            end.incidents
                .iter()
                .any(|one| matches!(one.what, What::Refused { error: own, .. } if own == error))
        };
        let is_disturbed = |one: &&&Exchange| match (&one.about, one.result) {
            (About::Produced(produced), Some(Ok(()))) => {
                produced.acks != Acks::All && failure.kind == super::Kind::Lost
            }
            (_, Some(result)) => result.is_err_and(|error| !is_injected(error)),
            (_, None) => !end.incidents.iter().any(|it| {
                it.instance == one.instance
                    && it.moment.is_some()
                    && it.at >= one.at
                    && it.at < one.at + Micros(1_000_000)
            }),
        };
        if let Some(first) = shown.iter().find(is_disturbed) {
            let near = traffic
                .faults
                .iter()
                .filter(|(at, _)| *at + FAULT_WINDOW >= first.at && *at <= first.at + Micros(1_000_000));
            near.rev()
                .take(MOST_FAULTS)
                .for_each(|(at, step)| explanation.add(*at, format!("the fault {step} begins")));
        }
        explanation.events.sort_by_key(|event| event.at);
        let is_established = !failure.has_no_output || account.remark.is_none();
        explanation.remark = account.remark;
        explanation.mistake = account.mistake.filter(|_| is_established).map(|(index, what)| {
            let Exchange { at, who, api, .. } = &traffic.exchanges[index];
            format!("{who}'s {api} request at {at} {what}", api = api.name_in(era), at = seconds(*at))
        });
        Ok(explanation)
    }

    fn add(&mut self, at: Time, text: String) {
        self.events.push(Event { at_ms: at.millis(), text, at });
    }

    /// Returns the time of the last event.
    pub fn focus(&self) -> Option<Time> {
        self.events.last().map(|event| event.at)
    }

    /// Returns the explanation as lines.
    pub fn lines(&self) -> Vec<String> {
        let width = self.events.last().map_or(0, |event| seconds(event.at).len());
        let events = self.events.iter().map(|event| format!("{:>width$}  {}", seconds(event.at), event.text));
        let mistake = self.mistake.iter().map(|mistake| format!("the mistake: {mistake}"));
        events.chain(self.remark.clone()).chain(mistake).collect()
    }
}

/// Returns what happened to the senders of the requests `shown` from the first of them on, up to the end or pause of
/// a process that follows the last. Without requests, returns the last incidents of the run.
fn incidents_around<'a>(shown: &[&Exchange], end: &'a World) -> Vec<&'a Incident> {
    let notable = end.incidents.iter().filter(|one| !matches!(one.what, What::Started | What::Added));
    let (Some(first), Some(last)) = (shown.first(), shown.last()) else {
        let mut last: Vec<&Incident> = notable.rev().take(MOST_INCIDENTS / 2).collect();
        last.reverse();
        return last;
    };
    let mut own: Vec<&Incident> =
        notable.filter(|one| shown.iter().any(|it| it.instance == one.instance)).collect();
    // Only the first of the requests that a step refuses is an incident, and it may precede the record.
    let errors: Vec<_> = shown.iter().filter_map(|one| Some((one.api, one.result?.err()?))).collect();
    let refusal = end.incidents.iter().rfind(|one| {
        one.at <= last.at + Micros(1_000_000)
            && matches!(one.what, What::Refused { api, error, .. } if errors.contains(&(api, error)))
    });
    own.retain(|one| one.at >= first.at && one.at <= last.at + AFTERMATH && Some(*one) != refusal);
    let during = own.partition_point(|one| one.at <= last.at);
    let is_settled = shown.iter().any(|one| matches!(one.about, About::Produced(_)) && one.result.is_some());
    let ending = own[during..].iter().copied().find(|one| one.what.is_ending()).filter(|_| !is_settled);
    // The sessions and transactions of an instance that has ended would have timed out in any case.
    let follows_ending =
        |one: &Incident| own.iter().any(|it| it.at == one.at && it.what.is_ending()) && !one.what.is_ending();
    let during = own[..during].iter().copied().filter(|one| !follows_ending(one)).take(MOST_INCIDENTS);
    refusal.into_iter().chain(during).chain(ending).collect()
}

/// Returns the stalls that lie between two of the requests `shown` of their instance, each with its length.
fn stalls_between(shown: &[&Exchange], journal: &Journal) -> impl Iterator<Item = (Time, InstanceId, u64)> {
    journal.inputs.iter().filter_map(|(at, input)| {
        let &Input::Service(ServiceEvent::Stalls { instance, millis }) = input else { return None };
        let own = || shown.iter().filter(|one| one.instance == Some(instance));
        (own().any(|one| one.at <= *at) && own().any(|one| one.at > *at)).then_some((*at, instance, millis))
    })
}

/// Returns an incident in words. A test is not called an instance.
fn text_of(incident: &Incident, world: &World, era: &Era) -> String {
    let instance = incident.instance.filter(|_| world.instances.are_of_service());
    Incident { instance, ..incident.clone() }.text("a client", era)
}

/// Returns a request and its result in words. `has_passed` is true for the commit that moved past the record.
fn text(exchange: &Exchange, finding: &Finding, has_passed: bool, era: &Era) -> String {
    let (who, input) = (&exchange.who, finding.input.0);
    let action = match &exchange.about {
        About::Fetched { first, last, .. } => format!("fetches {input}, {}", offset_range(first.0, last.0)),
        About::FetchedBeyond(from) => format!("fetches {input} from offset {from}"),
        About::Acquired(count) => {
            format!("acquires offset {} of {input}, with delivery count {count}", finding.input.1)
        }
        About::Acknowledged(kind) => {
            format!("acknowledges {} as {}", named(&finding.id), StateCause::Acknowledged(*kind).name())
        }
        About::Produced(produced) => {
            let how = match produced.acks {
                _ if produced.is_transactional => " in a transaction",
                Acks::None => " with acks=0",
                Acks::Leader => " with acks=1",
                Acks::All => "",
            };
            format!("sends {} to {}{how}", named(&produced.id), produced.partition)
        }
        About::Committed { offset, producer: None, .. } => format!("commits offset {offset}"),
        About::Committed { offset, .. } => format!("adds offset {offset} to its transaction"),
        About::Ended { is_commit: true, .. } => "commits its transaction".to_owned(),
        About::Ended { is_commit: false, .. } => "ABORTS its transaction".to_owned(),
    };
    match (exchange.result, &exchange.about) {
        (Some(Err(error)), _) => format!("{who} {action}, and gets {}", error.name(era)),
        (None, _) if !has_passed => format!("{who} {action}, and gets no response"),
        (Some(Ok(())), About::Produced(produced)) if produced.base_offset.is_some() => {
            format!("{who} {action}, which is acknowledged")
        }
        _ => format!("{who} {action}"),
    }
}
