//! Keeps the demands on each request until its response leaves, and compares the response with them.

use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Process};
use crate::observers::checkers::findings::{Context, breach};
use crate::observers::checkers::observation::exchange::Exchange;
use crate::observers::checkers::properties::demand::{Demand, Required, report_answer};
use crate::observers::checkers::properties::{
    isr_change_conditions, member_fencing, produce_conditions, read_conditions, stable_offsets,
    transaction_requests, vote_conditions,
};
use kafka::error::ErrorCode;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::{Request, Response};
use kafka::node::ReplyTo;

/// The number of unanswered requests whose demands are kept. Beyond it, the oldest request is not checked.
const MOST_WAITING: usize = 16;

impl Demand {
    /// Returns what the server has done, if the response does not meet the demand.
    fn breach(&self, response: &Response) -> Option<String> {
        let outcome = outcome(response, self.entry)?;
        match (&self.required, outcome) {
            (
                Required::Refusal | Required::RefusalWhileUnchanged | Required::RefusalWhilePending(_),
                Ok(()),
            ) => Some("no error".to_owned()),
            (Required::NoneOf(errors), Err(error)) => errors.contains(&error).then(|| format!("{error:?}")),
            (_, Err(_)) | (Required::NoneOf(_), Ok(())) => None,
            (Required::NoVote | Required::NoVoteWhileUnchanged, Ok(())) => {
                let is_granted = matches!(response.parts().0, Response::Vote(vote) if vote.granted);
                is_granted.then(|| "its vote".to_owned())
            }
            (Required::RefusalOrDivergence, Ok(())) => {
                let Response::Fetch(fetch) = response.parts().0 else { return None };
                let fetched = fetch.partitions.iter().find(|it| Some(it.partition) == self.entry)?;
                fetched.diverging_epoch.is_none().then(|| "neither an error nor a diverging epoch".to_owned())
            }
            (Required::Listed(expected), Ok(())) => {
                let listed = read_conditions::listed_offset(response, self.entry?)?;
                (listed != *expected).then(|| format!("offset {listed} instead of {expected}"))
            }
            (Required::DeletedBelow(offset), Ok(())) => {
                let low_watermark = produce_conditions::low_watermark(response, self.entry?)?.ok()?;
                (low_watermark < *offset).then(|| format!("the low watermark {low_watermark}"))
            }
            (Required::Committed(commit), Ok(())) => {
                let fetched = stable_offsets::fetched_offset(response, self.entry?)?;
                let expected = commit.as_ref().map_or(Offset::NONE, |commit| commit.committed.offset);
                (fetched != expected).then(|| format!("offset {fetched} instead of {expected}"))
            }
            (Required::Successor((former_id, former_epoch)), Ok(())) => {
                let Response::InitProducerId(response) = response.parts().0 else { return None };
                let (id, epoch) = response.producer.ok()?;
                (id == *former_id && epoch <= *former_epoch).then(|| format!("producer epoch {epoch}"))
            }
        }
    }
}

/// Returns whether a response, or its entry for one partition, is a success. Returns `None` if it has no such entry.
fn outcome(response: &Response, entry: Option<TopicPartition>) -> Option<Result<(), ErrorCode>> {
    if let Some(error) = response.first_error(entry) {
        return Some(Err(error));
    }
    match response.parts().0 {
        // A custom process may wait for the empty response to an `acks=0` request.
        Response::None => None,
        // An incremental or throttled Fetch response omits partitions. A redirect to a follower leaves the read to it.
        Response::Fetch(fetch) => {
            let fetched = fetch.partitions.iter().find(|it| Some(it.partition) == entry)?;
            fetched.preferred_replica.is_none().then_some(Ok(()))
        }
        Response::DeleteRecords(_) => Some(produce_conditions::low_watermark(response, entry?)?.map(drop)),
        Response::AlterPartition(altered) => isr_change_conditions::outcome(altered, entry?),
        _ => Some(Ok(())),
    }
}

/// Adds what the contracts require of the response of `server` to a request.
pub fn add_demands(server: &Process, (request, version): (&Request, i16), demands: &mut Vec<Demand>) {
    if let Some((controller, raft)) = server.as_controller() {
        match request {
            Request::Vote(vote) => return vote_conditions::on_request(raft, vote, demands),
            Request::AlterPartition(change) => {
                return isr_change_conditions::on_request(controller, change, demands);
            }
            _ => {}
        }
    }
    let Process::Broker(broker) = server else { return };
    if !broker.handles_requests_at_once() {
        return;
    }
    match request {
        Request::Produce(produce) => produce_conditions::on_request(broker, produce, demands),
        Request::DeleteRecords(deletion) => produce_conditions::on_deletion(broker, deletion, demands),
        Request::Fetch(_) | Request::ListOffsets(_) | Request::OffsetsForLeaderEpoch(_) => {
            read_conditions::on_request(broker, request, demands);
        }
        Request::OffsetFetch(fetch) => stable_offsets::on_request(broker.groups(), fetch, demands),
        _ => {
            member_fencing::on_request(broker.groups(), request, demands);
            transaction_requests::on_request(broker, (request, version), demands);
        }
    }
}

/// A request that has no response yet, and whose demands apply however late the response is.
#[derive(Clone)]
struct Waiting {
    exchange: Exchange,
    /// The incarnation of the server's process.
    life: u32,
    request: (Request, i16),
    demands: Vec<Demand>,
}

/// The demands on the responses that have not been sent.
#[derive(Clone, Default)]
pub(crate) struct Exchanges {
    /// The latest request, and the event in which it arrived.
    latest: Option<(ReplyTo, EventId)>,
    /// The demands that apply to the latest request only if it is answered in that event.
    immediate: Vec<Demand>,
    waiting: Vec<Waiting>,
}

impl Exchanges {
    /// Called just before a server handles a request.
    #[inline]
    pub fn on_request(
        &mut self,
        event: EventId,
        exchange: Exchange,
        request: (&Request, i16),
        nodes: &Nodes,
    ) {
        let server = nodes.slot(exchange.server);
        self.latest = Some((exchange.reply_to, event));
        self.immediate.clear();
        add_demands(&server.process, request, &mut self.immediate);
        if self.immediate.iter().all(|demand| demand.required.is_only_for_immediate_response()) {
            return;
        }
        let lasting =
            self.immediate.extract_if(.., |demand| !demand.required.is_only_for_immediate_response());
        let demands = lasting.collect();
        // A request gets no response if its connection is closed first, or if it has `acks=0`.
        if self.waiting.len() == MOST_WAITING {
            self.waiting.remove(0);
        }
        let request = (request.0.clone(), request.1);
        self.waiting.push(Waiting { exchange, life: server.life, request, demands });
    }

    /// Compares a response that a server sends with the demands on it.
    #[inline]
    pub fn on_response(&mut self, exchange: Exchange, response: &Response, context: &mut Context<'_>) {
        if self.latest == Some((exchange.reply_to, context.event)) {
            self.immediate.iter().for_each(|demand| judge(demand, exchange, response, context));
        }
        let life = context.nodes.slot(exchange.server).life;
        let is_answered = |waiting: &Waiting| waiting.exchange == exchange && waiting.life == life;
        if let Some(index) = self.waiting.iter().position(is_answered) {
            judge_waiting(&self.waiting.remove(index), response, context);
        }
    }
}

#[cold]
fn judge_waiting(waiting: &Waiting, response: &Response, context: &mut Context<'_>) {
    let Waiting { exchange, request: (request, version), .. } = waiting;
    let mut current = Vec::new();
    add_demands(&context.nodes.slot(exchange.server).process, (request, *version), &mut current);
    for demand in &waiting.demands {
        let still_holds = || {
            current.iter().any(|it| {
                (it.entry, &it.required, it.because) == (demand.entry, &demand.required, demand.because)
            })
        };
        if !demand.required.depends_on_later_state() || still_holds() {
            judge(demand, *exchange, response, context);
        }
    }
}

#[inline]
fn judge(demand: &Demand, exchange: Exchange, response: &Response, context: &mut Context<'_>) {
    if let Some(answer) = demand.breach(response) {
        let Demand { property, partition, entry, because, .. } = *demand;
        let answer = breach!({ partition }, "{answer}, although {because}");
        report_answer(property, exchange, response, entry, answer, context);
    }
}
