//! The random error responses: for each API, the errors that this cluster could give to these clients.
//!
//! An error that reports a change in the cluster is not injected, because the client would then look for that change in
//! vain. FENCED_LEADER_EPOCH, ILLEGAL_GENERATION, UNKNOWN_TOPIC_ID and PRODUCER_FENCED follow from the faults that make
//! the change. NOT_LEADER_OR_FOLLOWER and NOT_COORDINATOR are injected, because a broker also gives them while it has
//! not yet learned of its role, and the client then finds the same broker again.
//!
//! The table says whether some client could get an error. The step then waits for a request that can.

use super::candidate::{Candidate, Use};
use super::chaos::{Chaos, Omitted, Optional};
use super::circumstances::{Circumstances, recoveries_with};
use super::steps::{CLIENTS, node, seconds, wait};
use super::theme::Theme;
use crate::harness::backend::Replication;
use crate::harness::run_history::coverage::{Cell, Length, Point, Target};
use kafka::ids::Topic;
use kafka::messages::ApiKey;
use kafka::messages::ApiKey::{
    AddOffsetsToTxn, AddPartitionsToTxn, ConsumerGroupHeartbeat, EndTxn, Fetch, FindCoordinator, Heartbeat,
    InitProducerId, JoinGroup, LeaveGroup, ListOffsets, Metadata, OffsetCommit, OffsetFetch,
    OffsetsForLeaderEpoch, Produce, ShareAcknowledge, ShareFetch, ShareGroupHeartbeat, SyncGroup,
    TxnOffsetCommit,
};
use kafka::time::Micros;
use simulator::language::grammar::step::{Respond, Step};
use simulator::language::grammar::words::Span;
use simulator::trials::draw::Draw;

/// The most requests that get a lasting error. Some clients retry without a pause, and each retry costs CPU time.
const MOST_REQUESTS: u32 = 2000;

/// How long an error lasts beyond the clients' timeouts. Java's default `delivery.timeout.ms` is 120 s.
const BEYOND_TIMEOUTS: Micros = Micros(125_000_000);

/// The weight of an error that the user has asked for, which puts it first.
pub(super) const ASKED_FOR: u32 = 20;

/// What must be true of the cluster or its clients for Kafka to give an error.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Needs {
    Nothing,
    /// Some client uses at least this version of the API.
    Version(i16),
    Authorizer,
    /// The leader waits for a follower.
    Followers,
    /// The topic has `min.insync.replicas` above 1.
    MinIsr,
    FetchSession,
    /// The clients also use this API.
    Api(ApiKey),
    /// A consumer waits for stable offsets, and a transaction commits some.
    StableOffsets,
    /// A consumer asks for another offset than the earliest, which a new leader always knows.
    LatestOffset,
}

/// Which partitions of a request can get an error.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Scope {
    All,
    One,
    OneOrAll,
}

/// How clients treat an error.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Severity {
    /// The library retries, and the error may last.
    Retried,
    /// The library recovers, and the error does not come again.
    Passing,
    /// The application gets the error, and is expected to handle it.
    Reported,
    /// A correct service with usual settings may stop working.
    Only(Optional),
}

#[derive(Copy, Clone)]
struct Error {
    apis: &'static [ApiKey],
    name: &'static str,
    /// Whether the broker gives the error after it has executed the request.
    is_executed: bool,
    needs: Needs,
    scope: Scope,
    severity: Severity,
    weight: u32,
}

const fn error(apis: &'static [ApiKey], name: &'static str) -> Error {
    Error {
        apis,
        name,
        is_executed: false,
        needs: Needs::Nothing,
        scope: Scope::All,
        severity: Severity::Retried,
        weight: 1,
    }
}

const fn of_partition(apis: &'static [ApiKey], name: &'static str, needs: Needs) -> Error {
    Error { needs, scope: Scope::OneOrAll, ..error(apis, name) }
}

const fn passing(apis: &'static [ApiKey], name: &'static str, needs: Needs) -> Error {
    Error { needs, severity: Severity::Passing, ..error(apis, name) }
}

/// The error does not last, because each failed acknowledgement brings a record closer to its delivery limit.
const fn of_share_partition(apis: &'static [ApiKey], name: &'static str) -> Error {
    Error { scope: Scope::One, ..passing(apis, name, Needs::Nothing) }
}

const fn reported(apis: &'static [ApiKey], name: &'static str, needs: Needs, weight: u32) -> Error {
    Error { needs, severity: Severity::Reported, weight, ..error(apis, name) }
}

const fn fatal(apis: &'static [ApiKey], name: &'static str, needs: Needs) -> Error {
    Error { needs, severity: Severity::Only(Optional::FatalErrors), weight: 5, ..error(apis, name) }
}

const fn executed(error: Error, weight: u32) -> Error {
    Error { is_executed: true, weight, ..error }
}

const TO_LEADER: &[ApiKey] = &[Produce, Fetch, ListOffsets, OffsetsForLeaderEpoch];

/// OffsetFetch is not among these. If a coordinator refuses only that request and stays the coordinator, which is rare,
/// librdkafka never sends it again (its issue 5586). So by default that error comes only with a real move.
const TO_COORDINATOR: &[ApiKey] = &[
    JoinGroup,
    SyncGroup,
    Heartbeat,
    LeaveGroup,
    ConsumerGroupHeartbeat,
    ShareGroupHeartbeat,
    OffsetCommit,
    AddPartitionsToTxn,
    AddOffsetsToTxn,
    TxnOffsetCommit,
    EndTxn,
];

/// The APIs that a loading coordinator answers with COORDINATOR_LOAD_IN_PROGRESS in every version. It answers Heartbeat
/// without an error, and SyncGroup with REBALANCE_IN_PROGRESS.
const WHILE_LOADING: &[ApiKey] = &[
    JoinGroup,
    LeaveGroup,
    ConsumerGroupHeartbeat,
    ShareGroupHeartbeat,
    OffsetCommit,
    OffsetFetch,
    InitProducerId,
    AddPartitionsToTxn,
    AddOffsetsToTxn,
    EndTxn,
];

/// The APIs whose append may fail at the coordinator, and still take effect.
const APPENDING: &[ApiKey] = &[OffsetCommit, TxnOffsetCommit, EndTxn];

const OF_GROUP: &[ApiKey] = &[
    JoinGroup,
    SyncGroup,
    Heartbeat,
    ConsumerGroupHeartbeat,
    ShareGroupHeartbeat,
    OffsetCommit,
    OffsetFetch,
];

const OF_SHARE_SESSION: &[ApiKey] = &[ShareFetch, ShareAcknowledge];

const OF_TRANSACTION: &[ApiKey] = &[AddPartitionsToTxn, AddOffsetsToTxn, EndTxn];

const ERRORS: &[Error] = &[
    reported(&[Produce], "TOPIC_AUTHORIZATION_FAILED", Needs::Authorizer, 9),
    reported(&[Produce], "UNKNOWN_SERVER_ERROR", Needs::Nothing, 9),
    reported(&[OffsetCommit], "UNKNOWN_SERVER_ERROR", Needs::Nothing, 3),
    reported(&[TxnOffsetCommit], "GROUP_AUTHORIZATION_FAILED", Needs::Authorizer, 6),
    executed(of_partition(&[Produce], "REQUEST_TIMED_OUT", Needs::Followers), 4),
    executed(of_partition(&[Produce], "NOT_ENOUGH_REPLICAS_AFTER_APPEND", Needs::MinIsr), 2),
    executed(of_partition(&[Produce], "NOT_LEADER_OR_FOLLOWER", Needs::Followers), 2),
    of_partition(&[Produce], "NOT_ENOUGH_REPLICAS", Needs::MinIsr),
    Error { scope: Scope::OneOrAll, ..reported(&[Produce], "CORRUPT_MESSAGE", Needs::Nothing, 1) },
    of_partition(TO_LEADER, "NOT_LEADER_OR_FOLLOWER", Needs::Nothing),
    of_partition(&[Produce], "KAFKA_STORAGE_ERROR", Needs::Version(4)),
    of_partition(&[Fetch], "KAFKA_STORAGE_ERROR", Needs::Version(6)),
    of_partition(&[ListOffsets, OffsetsForLeaderEpoch], "KAFKA_STORAGE_ERROR", Needs::Nothing),
    of_partition(&[ListOffsets], "OFFSET_NOT_AVAILABLE", Needs::LatestOffset),
    passing(&[Fetch], "FETCH_SESSION_ID_NOT_FOUND", Needs::FetchSession),
    passing(&[Fetch], "INVALID_FETCH_SESSION_EPOCH", Needs::FetchSession),
    passing(OF_SHARE_SESSION, "SHARE_SESSION_NOT_FOUND", Needs::Nothing),
    passing(OF_SHARE_SESSION, "INVALID_SHARE_SESSION_EPOCH", Needs::Nothing),
    of_share_partition(OF_SHARE_SESSION, "NOT_LEADER_OR_FOLLOWER"),
    of_share_partition(&[ShareFetch], "KAFKA_STORAGE_ERROR"),
    of_share_partition(&[ShareAcknowledge], "COORDINATOR_NOT_AVAILABLE"),
    Error { scope: Scope::One, ..error(&[Metadata], "LEADER_NOT_AVAILABLE") },
    error(&[FindCoordinator], "COORDINATOR_NOT_AVAILABLE"),
    error(TO_COORDINATOR, "NOT_COORDINATOR"),
    error(TO_COORDINATOR, "COORDINATOR_NOT_AVAILABLE"),
    error(WHILE_LOADING, "COORDINATOR_LOAD_IN_PROGRESS"),
    // Older versions get COORDINATOR_NOT_AVAILABLE instead (KAFKA-7296).
    Error { needs: Needs::Version(2), ..error(&[TxnOffsetCommit], "COORDINATOR_LOAD_IN_PROGRESS") },
    executed(error(APPENDING, "NOT_COORDINATOR"), 2),
    executed(error(APPENDING, "COORDINATOR_NOT_AVAILABLE"), 1),
    // A producer without a transactional id can get its producer id from any broker.
    Error { needs: Needs::Api(EndTxn), ..error(&[InitProducerId], "NOT_COORDINATOR") },
    Error { needs: Needs::Api(EndTxn), ..error(&[InitProducerId], "CONCURRENT_TRANSACTIONS") },
    Error { needs: Needs::Api(EndTxn), ..executed(error(&[InitProducerId], "COORDINATOR_NOT_AVAILABLE"), 1) },
    Error { needs: Needs::Api(EndTxn), ..error(OF_TRANSACTION, "CONCURRENT_TRANSACTIONS") },
    Error {
        scope: Scope::One,
        severity: Severity::Only(Optional::OffsetOutOfRange),
        weight: ASKED_FOR,
        ..error(&[Fetch], "OFFSET_OUT_OF_RANGE")
    },
    fatal(&[Fetch, ListOffsets], "TOPIC_AUTHORIZATION_FAILED", Needs::Authorizer),
    fatal(&[Metadata], "UNKNOWN_TOPIC_OR_PARTITION", Needs::Nothing),
    fatal(&[OffsetFetch], "NOT_COORDINATOR", Needs::Nothing),
    // If this meets a rebalance, librdkafka may reset its offset. By default it comes only from an open transaction.
    Error { scope: Scope::One, ..fatal(&[OffsetFetch], "UNSTABLE_OFFSET_COMMIT", Needs::StableOffsets) },
    fatal(OF_GROUP, "GROUP_AUTHORIZATION_FAILED", Needs::Authorizer),
    fatal(OF_TRANSACTION, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", Needs::Authorizer),
    fatal(&[Fetch, ListOffsets, JoinGroup, SyncGroup, OffsetFetch], "UNKNOWN_SERVER_ERROR", Needs::Nothing),
    fatal(&[InitProducerId, TxnOffsetCommit, EndTxn], "UNKNOWN_SERVER_ERROR", Needs::Nothing),
    fatal(&[Produce], "OUT_OF_ORDER_SEQUENCE_NUMBER", Needs::Api(InitProducerId)),
    fatal(&[Produce], "UNKNOWN_PRODUCER_ID", Needs::Api(InitProducerId)),
    fatal(&[AddPartitionsToTxn, AddOffsetsToTxn], "INVALID_PRODUCER_ID_MAPPING", Needs::Nothing),
];

/// The first version of OffsetFetch that can ask for stable offsets (KIP-447).
const STABLE_SINCE: i16 = 7;

/// The first version of ListOffsets that can get OFFSET_NOT_AVAILABLE (KIP-207).
const NOT_AVAILABLE_SINCE: i16 = 5;

impl Error {
    fn is_possible(&self, api: ApiKey, chaos: &Chaos, circumstances: &Circumstances<'_>) -> bool {
        let usage = circumstances.usage;
        let has_version = |least: i16| usage.apis.get(&api).is_some_and(|version| *version >= least);
        let is_wanted = !matches!(self.severity, Severity::Only(option) if !chaos.with.contains(&option))
            && !chaos.without.contains(&Omitted::Error(self.name));
        let is_given = match self.needs {
            Needs::Nothing => true,
            Needs::Version(least) => has_version(least),
            Needs::Authorizer => circumstances.has_authorizer,
            // Only a request with `acks=all` depends on the followers.
            Needs::Followers | Needs::MinIsr => usage.has_full_acks && !self.topics(circumstances).is_empty(),
            Needs::FetchSession => usage.has_fetch_session,
            Needs::Api(other) => usage.has(other),
            Needs::StableOffsets => has_version(STABLE_SINCE) && usage.has(TxnOffsetCommit),
            Needs::LatestOffset => has_version(NOT_AVAILABLE_SINCE) && !usage.asked_for_other.is_empty(),
        };
        is_wanted && is_given && usage.expects(api)
    }

    /// Returns the written topics for which a leader can give the error.
    fn topics(&self, circumstances: &Circumstances<'_>) -> Vec<Topic> {
        let allows_it = |topic: &Topic| {
            let Replication { replicas, min_insync_replicas, .. } = &circumstances.topics[topic];
            match self.needs {
                Needs::Followers => replicas.len() > 1,
                Needs::MinIsr => *min_insync_replicas > 1,
                _ => true,
            }
        };
        let (mut allowed, others): (Vec<Topic>, Vec<Topic>) =
            circumstances.written().into_iter().partition(allows_it);
        // All partitions of a request may get an injected error.
        for other in others {
            allowed.retain(|topic| !circumstances.usage.written[&other].contains(topic));
        }
        allowed
    }

    /// Returns the step that gives the error to a few requests.
    fn respond(&self, api: ApiKey, draw: Draw, circumstances: &Circumstances<'_>) -> Respond {
        // An error that only some of the written topics can have is aimed at one of those.
        let topics =
            Some(self.topics(circumstances)).filter(|topics| topics.len() < circumstances.written().len());
        let is_for_one = self.scope == Scope::One || self.scope == Scope::OneOrAll && draw.one_in(7, 2);
        let used = if api == Produce { circumstances.written() } else { circumstances.fetched() };
        let partitions = used.iter().map(|topic| circumstances.topics[topic].partitions).min().unwrap_or(1);
        let is_repeated = matches!(self.severity, Severity::Retried | Severity::Reported);
        Respond {
            api: api.name().to_owned(),
            error: self.name.to_owned(),
            executed: self.is_executed,
            if_possible: true,
            from: Some(node(CLIENTS)),
            topic: topics.map(|topics| draw.of(5, &topics).to_string()),
            partition: is_for_one.then(|| draw.up_to(8, partitions.min(u16::MAX.into()) as u64 - 1) as u16),
            span: None,
            count: Some(if is_repeated { draw.between(4, 1, 3) as u32 } else { 1 }),
            name: None,
        }
    }

    fn cell(&self, api: ApiKey) -> Cell {
        let point = if self.is_executed { Point::WithoutResponse } else { Point::Before };
        Cell { error: Some(self.name), ..Cell::at("respond", point, Target::Api(api)) }
    }
}

/// Returns a warning for each error of `--without` that no random fault injects.
pub(crate) fn never_injected(chaos: &Chaos) -> Vec<String> {
    let mut warnings = Vec::new();
    for omitted in &chaos.without {
        if matches!(omitted, Omitted::Error(name) if ERRORS.iter().all(|error| error.name != *name)) {
            warnings.push(format!(
                "warning: `--without {omitted}` has no effect, because Trial never injects it"
            ));
        }
    }
    warnings
}

/// Returns an error that any request of an API can get without being executed, and that clients retry.
pub(super) fn retried_error(api: ApiKey) -> Option<&'static str> {
    let is_plain = |error: &&Error| {
        error.severity == Severity::Retried && error.needs == Needs::Nothing && !error.is_executed
    };
    ERRORS.iter().filter(is_plain).find(|error| error.apis.contains(&api)).map(|error| error.name)
}

pub(super) fn lasting(respond: Respond, span: Micros) -> Vec<Step> {
    vec![Step::Respond(Respond { span: Some(Span(span)), count: Some(MOST_REQUESTS), ..respond }), wait(span)]
}

/// Adds a fault for a running instance, or else for each recovery in which clients send the requests of `api`.
pub(super) fn add_for(api: ApiKey, candidate: Candidate, all: &mut Vec<Candidate>) {
    let recoveries = recoveries_with(api);
    for recovery in recoveries {
        all.push(Candidate { theme: recovery.theme(), usage: Use::Disturbs(*recovery), ..candidate.clone() });
    }
    if recoveries.is_empty() {
        all.push(candidate);
    }
}

pub(super) fn candidates(draw: Draw, chaos: &Chaos, circumstances: &Circumstances<'_>) -> Vec<Candidate> {
    let mut all = Vec::new();
    for &api in ApiKey::ALL.iter() {
        let is_possible =
            |error: &&Error| error.apis.contains(&api) && error.is_possible(api, chaos, circumstances);
        let errors: Vec<&Error> = ERRORS.iter().filter(is_possible).collect();
        for error in &errors {
            let respond = error.respond(api, draw, circumstances);
            // A wrong ACL stays until an operator corrects it.
            let steps = if api == Produce && error.needs == Needs::Authorizer {
                lasting(respond, seconds(draw.between(2, 2, 9)))
            } else {
                vec![Step::Respond(respond), wait(seconds(1))]
            };
            let usage = match error.severity {
                Severity::Retried | Severity::Passing => Use::Mild,
                Severity::Reported | Severity::Only(_) => Use::Alone,
            };
            let cell = error.cell(api);
            add_for(
                api,
                Candidate { cell, theme: Theme::Errors, weight: error.weight, usage, steps },
                &mut all,
            );
        }
        for is_executed in [false, true] {
            let mut retried = errors.clone();
            retried.retain(|error| error.severity == Severity::Retried && error.is_executed == is_executed);
            if !retried.is_empty() {
                add_lasting(api, draw.of(9, &retried), draw, circumstances, &mut all);
            }
        }
    }
    all
}

/// Adds the faults in which an error lasts until the client gives up.
fn add_lasting(
    api: ApiKey,
    error: &Error,
    draw: Draw,
    circumstances: &Circumstances<'_>,
    all: &mut Vec<Candidate>,
) {
    let respond = error.respond(api, draw, circumstances);
    let cell = |length| Cell { error: None, length, ..error.cell(api) };
    // What a client does with a write that it has given up decides whether records are lost.
    let (weight, span) = if api == Produce { (8, 12) } else { (2, draw.between(2, 5, 9)) };
    let candidate = Candidate {
        cell: cell(Length::BeyondRetries),
        theme: Theme::Errors,
        weight,
        usage: Use::Alone,
        steps: lasting(respond.clone(), seconds(span)),
    };
    if matches!(api, Produce | OffsetCommit | EndTxn) {
        let steps = lasting(respond, BEYOND_TIMEOUTS);
        all.push(Candidate { cell: cell(Length::BeyondTimeouts), usage: Use::Last, steps, ..candidate });
    }
    add_for(api, candidate, all);
}
