//! Keeps the demands on each request until its response leaves, and compares the response with them.

use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Process};
use crate::checkers::findings::{Context, breach};
use crate::checkers::properties::demand::{Demand, Required, report_answer};
use crate::checkers::properties::{
    isr_change_conditions, member_fencing, produce_conditions, read_conditions, stable_offsets,
    transaction_requests, vote_conditions,
};
use crate::history::observation::exchange::Exchange;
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
        match (&self.required, outcome.map(|()| response)) {
            (Required::NoneOf(errors), Err(error)) => errors.contains(&error).then(|| format!("{error:?}")),
            (
                Required::Refusal | Required::RefusalWhileUnchanged | Required::RefusalWhilePending(_),
                Ok(_),
            ) => Some("no error".to_owned()),
            (Required::NoVote | Required::NoVoteWhileUnchanged, Ok(Response::Vote(vote))) => {
                vote.granted.then(|| "its vote".to_owned())
            }
            (Required::RefusalOrDivergence, Ok(Response::Fetch(fetch))) => {
                let fetched =
                    fetch.partitions.iter().find(|fetched| Some(fetched.partition) == self.entry)?;
                fetched.diverging_epoch.is_none().then(|| "neither an error nor a diverging epoch".to_owned())
            }
            (Required::Listed(expected), Ok(Response::ListOffsets(list))) => {
                let listed = result_for(self.entry, &list.partitions)?.ok()?.offset;
                (listed != *expected).then(|| format!("offset {listed} instead of {expected}"))
            }
            (Required::DeletedBelow(offset), Ok(Response::DeleteRecords(deleted))) => {
                let low_watermark = result_for(self.entry, &deleted.partitions)?.ok()?;
                (low_watermark < offset).then(|| format!("the low watermark {low_watermark}"))
            }
            (Required::Committed(commit), Ok(Response::OffsetFetch(fetch))) => {
                let fetched = result_for(self.entry, &fetch.partitions)?.ok()?.offset;
                let expected = commit.as_ref().map_or(Offset::NONE, |commit| commit.committed.offset);
                (fetched != expected).then(|| format!("offset {fetched} instead of {expected}"))
            }
            (Required::Successor((former_id, former_epoch)), Ok(Response::InitProducerId(init))) => {
                let (id, epoch) = init.producer.ok()?;
                (id == *former_id && epoch <= *former_epoch).then(|| format!("producer epoch {epoch}"))
            }
            _ => None,
        }
    }
}

/// Returns the result that a response lists for a partition.
fn result_for<T>(
    entry: Option<TopicPartition>,
    results: &[(TopicPartition, Result<T, ErrorCode>)],
) -> Option<Result<&T, ErrorCode>> {
    let (_, result) = results.iter().find(|(partition, _)| Some(*partition) == entry)?;
    Some(result.as_ref().map_err(|error| *error))
}

/// Returns whether a response, or its entry for one partition, is a success. Returns `None` if it has no such entry.
fn outcome(response: &Response, entry: Option<TopicPartition>) -> Option<Result<(), ErrorCode>> {
    if let Some(error) = response.first_error(entry) {
        return Some(Err(error));
    }
    match response {
        // A custom process may wait for the empty response to an `acks=0` request.
        Response::None => None,
        // An incremental or throttled Fetch response omits partitions. A redirect to a follower leaves the read to it.
        Response::Fetch(fetch) => {
            let fetched = fetch.partitions.iter().find(|fetched| Some(fetched.partition) == entry)?;
            fetched.preferred_replica.is_none().then_some(Ok(()))
        }
        Response::DeleteRecords(deleted) => Some(result_for(entry, &deleted.partitions)?.map(drop)),
        Response::AlterPartition(altered) => Some(result_for(entry, &altered.partitions)?.map(drop)),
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
    if !broker.is_serving() {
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
        if exchange.is_held_back(nodes) {
            return;
        }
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
    for demand in waiting.demands.iter().filter(|demand| demand.breach(response).is_some()) {
        let mut current = Vec::new();
        add_demands(&context.nodes.slot(exchange.server).process, (request, *version), &mut current);
        let has_lapsed = demand.required.depends_on_later_state() && !current.contains(demand);
        if !context.excuses(produce_conditions::Exception::ChangedState, has_lapsed) {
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
