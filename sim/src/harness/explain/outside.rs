//! Explains a record that is read from Kafka, and whose way to its output leads through other parts of a system.
//!
//! The consumer's own mistakes are the same as with a topic as output. But a record that the consumer has handed on may
//! be lost anywhere later, so a request is named only if the id has got no further than that consumer.

use super::account::Account;
use super::mistake;
use super::route::Route;
use super::wording::seconds;
use crate::harness::checks::finding::{Breach, Finding};
use crate::harness::checks::named;
use crate::harness::run_history::system::ServerExchange;
use crate::harness::run_history::traffic::{About, Traffic};
use crate::harness::run_history::{ClusterHistory, Place};
use simulator::base::real_programs::system::{Caller, Direction, ExchangeFault, Hit};

/// Returns what the requests to Kafka show about a finding whose record is at `input`.
pub(super) fn account(
    finding: &Finding,
    input: Place,
    route: &Route<'_>,
    traffic: &Traffic,
    cluster: &ClusterHistory,
) -> Account {
    let is_output = |write: &usize| {
        let topic = traffic.produced(*write).partition.topic;
        finding.outputs.iter().any(|output| output.topic() == Some(topic))
    };
    // Another service reads what is written to a topic that is no output.
    let has_next_stage = !traffic.writes(&finding.id).iter().all(is_output);
    let sends = route.sends();
    match finding.breach {
        Breach::Aborted => mistake::account(finding, input, traffic, cluster),
        _ if has_next_stage => Account::default(),
        Breach::Missing { .. } if sends.is_empty() => {
            let mut account = mistake::account(finding, input, traffic, cluster);
            if route.may_hide_next_stage() && !traffic.fetches().is_empty() {
                account.mistake.take_if(|(request, _)| Some(*request) == traffic.passing_commit());
            }
            account
        }
        Breach::Missing { is_passed: true } => {
            Account { mistake: commit_after_failure(finding, route, traffic), ..Account::default() }
        }
        Breach::Duplicated(_) => {
            Account { mistake: second_reading(finding, input, &sends, traffic), ..Account::default() }
        }
        _ => Account::default(),
    }
}

/// Says what has kept an exchange from taking effect, as far as its caller could tell.
fn failure_of(exchange: &ServerExchange) -> Option<String> {
    match exchange.hit {
        Some(Hit::Exchange(ExchangeFault::Answer503)) => Some("had got 503".to_owned()),
        Some(Hit::Exchange(ExchangeFault::Lose(Direction::Request))) => Some("had got no reply".to_owned()),
        _ if exchange.has_http_error() => Some(format!("had got {}", exchange.status.as_ref()?)),
        _ => None,
    }
}

/// Returns the commit that has moved past a record although the last attempt to hand it on had failed.
fn commit_after_failure(finding: &Finding, route: &Route<'_>, traffic: &Traffic) -> Option<(usize, String)> {
    let commit = traffic.passing_commit()?;
    let committed_at = traffic.exchanges[commit].at;
    let committer = Caller::Instance(traffic.exchanges[commit].instance?);
    let sends = route.sends();
    // An id that has reached one server before another has failed may be waiting there for a retry.
    let server = sends.first()?.server;
    if sends.iter().any(|send| send.caller != committer || send.server != server) {
        return None;
    }
    let last_send = sends.last()?;
    let mut attempt =
        route.exchanges().iter().filter(|one| one.caller == committer && one.at >= last_send.at);
    let (failed, how) = attempt.find_map(|one| Some((one, failure_of(one)?)))?;
    let id = named(&finding.id);
    if committed_at < failed.at {
        return Some((commit, format!("moved past {id} before its output was written")));
    }
    let request = format!("its request to {} at {}", failed.server, seconds(failed.at));
    Some((commit, format!("moved past {id} although {request} {how}")))
}

/// Returns the Fetch request after which a record was handed on for the second time.
fn second_reading(
    finding: &Finding,
    (_, offset): Place,
    sends: &[&ServerExchange],
    traffic: &Traffic,
) -> Option<(usize, String)> {
    let arrived = || sends.iter().filter(|send| failure_of(send).is_none());
    let is_between_sends = |fetch: &usize| {
        let fetch = &traffic.exchanges[*fetch];
        let is_its_send = |send: &&&ServerExchange| fetch.instance.map(Caller::Instance) == Some(send.caller);
        arrived().any(|send| send.at < fetch.at)
            && arrived().filter(is_its_send).any(|send| send.at >= fetch.at)
    };
    let fetches = traffic.fetches();
    let fetch = *fetches.iter().skip(1).rfind(|fetch| is_between_sends(fetch))?;
    let has_commit = |index: usize| matches!(traffic.exchanges[index].about, About::Committed { .. });
    let why = match traffic.exchanges[fetch].about {
        About::Acquired(_) => "as a share group allows",
        About::Fetched { was_committed: true, .. } => "although its offset was committed",
        _ if traffic.stored.iter().any(|one| one.offset > offset && one.at < traffic.exchanges[fetch].at) => {
            "because its committed offset was moved back"
        }
        _ if !(0..traffic.exchanges.len()).any(has_commit) => {
            "because no offset of its partition was ever committed"
        }
        _ => "because its offset was not committed yet",
    };
    Some((
        fetch,
        format!("read {} again, {why}, and the service did not detect the repetition", named(&finding.id)),
    ))
}

/// Returns the mistake of an instance that has repeated a request whose reply it had not got in time.
pub(super) fn repeated_request(finding: &Finding, route: &Route<'_>) -> Option<String> {
    let sends = route.sends();
    let lacks_reply = |send: &ServerExchange| {
        matches!(
            send.hit,
            Some(Hit::Exchange(ExchangeFault::Lose(Direction::Reply) | ExchangeFault::Delay(..)))
        )
    };
    let position = sends.iter().position(|send| lacks_reply(send))?;
    let first = sends[position];
    let is_same = |send: &&&ServerExchange| {
        (send.caller, send.server, &send.subject) == (first.caller, first.server, &first.subject)
    };
    let second = sends[position + 1..].iter().find(is_same)?;
    matches!(finding.breach, Breach::Duplicated(_)).then(|| {
        format!(
            "{caller}'s request to {server} at {again} sent {id} again, and nothing marked it as a retry of that at {once}",
            caller = second.caller,
            server = second.server,
            again = seconds(second.at),
            id = named(&finding.id),
            once = seconds(first.at)
        )
    })
}
