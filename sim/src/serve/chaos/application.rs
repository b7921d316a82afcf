//! The random faults that reach an application's own code: errors, evictions, fencing, transaction timeouts, and the
//! faults of instances. Each is aimed at a request that the real clients have sent before.

use kafka::messages::ApiKey::{
    AddOffsetsToTxn, AddPartitionsToTxn, ConsumerGroupHeartbeat, EndTxn, Fetch, Heartbeat, JoinGroup,
    OffsetCommit, Produce, ShareAcknowledge, ShareFetch, SyncGroup, TxnOffsetCommit,
};
use kafka::messages::produce::Acks;
use kafka::messages::{ApiKey, Request};
use serde_json::{Value, json};
use simulator::search::explore::draw::Draw;
use std::collections::BTreeSet;

/// What the real clients have done so far.
#[derive(Default)]
pub(super) struct Usage {
    apis: BTreeSet<ApiKey>,
    /// Whether a Produce request had `acks=0` or `acks=1`.
    has_weak_acks: bool,
}

impl Usage {
    pub fn add(&mut self, request: &Request) {
        self.apis.insert(request.api());
        self.has_weak_acks |= matches!(request, Request::Produce(produce) if produce.acks != Acks::All);
    }

    fn has_members(&self) -> bool {
        self.apis.contains(&JoinGroup) || self.apis.contains(&ConsumerGroupHeartbeat)
    }

    /// Returns the API that the clients use in place of `api`: that of the consumer protocol for Heartbeat.
    pub fn counterpart(&self, api: ApiKey) -> ApiKey {
        if api == Heartbeat && self.apis.contains(&ConsumerGroupHeartbeat) {
            ConsumerGroupHeartbeat
        } else {
            api
        }
    }

    /// Returns whether a fault that waits for `api` is likely to find a request.
    fn expects(&self, api: ApiKey) -> bool {
        match api {
            // By default, a consumer first commits after 5 s.
            OffsetCommit if self.has_members() && !self.apis.contains(&TxnOffsetCommit) => true,
            _ => self.apis.contains(&api),
        }
    }
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Moment {
    Before(ApiKey),
    After(ApiKey),
    Now,
}

use Moment::{After, Before, Now};

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Kind {
    Kill(Moment),
    /// An instance is added, and one is killed in the rebalance that follows.
    KillInRebalance(Moment),
    Stop(Moment),
    /// A pause that outlasts the instance's sessions and transactions, so that it continues as a zombie.
    Pause(Moment),
    Add,
    Evict(Moment),
    Fence(Moment),
    TimeOut(Moment),
    /// A few requests get an error without being executed.
    Refuse(ApiKey, &'static [&'static str]),
    /// A few requests are executed, but get an error that leaves this open.
    FailAfter(ApiKey, &'static [&'static str]),
    /// All Produce requests fail for a while, as after a wrong change of an ACL.
    Deny,
    /// The response to a Produce request is lost with its connection.
    DropResponse,
}

/// The errors with which a coordinator that is moving refuses a request.
const MOVING: &[&str] = &["NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE"];

/// The errors of a coordinator whose append has failed. The append may still take effect.
const NOT_REPLICATED: &[&str] = &["NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"];

/// The error of an unexpected exception in the broker, which clients do not retry.
const UNEXPECTED: &[&str] = &["UNKNOWN_SERVER_ERROR"];

const TOO_FEW_REPLICAS: &[&str] = &["NOT_ENOUGH_REPLICAS"];

/// Each kind of fault with its weight. Every release from 0.10.2 on can return these errors for these APIs.
const WEIGHTS: &[(Kind, u32)] = &[
    (Kind::Kill(After(OffsetCommit)), 10),
    (Kind::Kill(Before(OffsetCommit)), 4),
    (Kind::Kill(Before(Produce)), 6),
    (Kind::Kill(After(Produce)), 4),
    (Kind::Kill(Before(TxnOffsetCommit)), 2),
    (Kind::Kill(Before(EndTxn)), 3),
    (Kind::Kill(After(EndTxn)), 4),
    (Kind::Kill(Now), 2),
    (Kind::KillInRebalance(After(JoinGroup)), 1),
    (Kind::KillInRebalance(After(SyncGroup)), 1),
    (Kind::KillInRebalance(After(ConsumerGroupHeartbeat)), 2),
    (Kind::Stop(After(Fetch)), 4),
    (Kind::Stop(Before(Produce)), 4),
    (Kind::Pause(After(Fetch)), 4),
    (Kind::Pause(Before(Produce)), 3),
    (Kind::Pause(Before(OffsetCommit)), 2),
    (Kind::Pause(Before(TxnOffsetCommit)), 2),
    (Kind::Pause(After(EndTxn)), 1),
    (Kind::Add, 5),
    (Kind::Evict(Before(OffsetCommit)), 3),
    (Kind::Evict(Before(TxnOffsetCommit)), 5),
    (Kind::Evict(Before(Heartbeat)), 2),
    (Kind::Evict(Before(ConsumerGroupHeartbeat)), 2),
    (Kind::Fence(Before(Produce)), 2),
    (Kind::Fence(Before(EndTxn)), 2),
    (Kind::TimeOut(After(Produce)), 3),
    (Kind::TimeOut(Before(EndTxn)), 3),
    (Kind::Deny, 9),
    (Kind::DropResponse, 4),
    (Kind::Refuse(Produce, UNEXPECTED), 8),
    (Kind::Refuse(Produce, &["NOT_LEADER_OR_FOLLOWER"]), 2),
    (Kind::Refuse(Produce, TOO_FEW_REPLICAS), 2),
    (
        Kind::FailAfter(
            Produce,
            &["REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "NOT_LEADER_OR_FOLLOWER"],
        ),
        6,
    ),
    (Kind::Refuse(Fetch, &["NOT_LEADER_OR_FOLLOWER"]), 1),
    (Kind::Refuse(OffsetCommit, MOVING), 2),
    (Kind::Refuse(OffsetCommit, UNEXPECTED), 2),
    (Kind::FailAfter(OffsetCommit, NOT_REPLICATED), 1),
    (Kind::Refuse(AddPartitionsToTxn, MOVING), 1),
    (Kind::Refuse(AddOffsetsToTxn, MOVING), 1),
    (Kind::Refuse(TxnOffsetCommit, MOVING), 1),
    (Kind::Refuse(TxnOffsetCommit, &["GROUP_AUTHORIZATION_FAILED"]), 5),
    (Kind::Refuse(EndTxn, MOVING), 1),
    (Kind::FailAfter(EndTxn, NOT_REPLICATED), 2),
    (Kind::Kill(After(ShareAcknowledge)), 10),
    (Kind::Kill(Before(ShareAcknowledge)), 4),
    (Kind::Kill(After(ShareFetch)), 4),
    (Kind::Stop(After(ShareFetch)), 4),
    (Kind::Pause(After(ShareFetch)), 4),
];

impl Kind {
    fn is_possible(self, usage: &Usage, has_instances: bool) -> bool {
        let occurs = |moment| match moment {
            Before(api) | After(api) => usage.expects(api),
            Now => true,
        };
        match self {
            Kind::Kill(at) | Kind::KillInRebalance(at) | Kind::Stop(at) | Kind::Pause(at) => {
                has_instances && occurs(at)
            }
            Kind::Add => has_instances,
            Kind::Evict(at) => occurs(at) && usage.has_members(),
            Kind::Fence(at) | Kind::TimeOut(at) => occurs(at) && usage.expects(EndTxn),
            // Only a request with `acks=all` depends on the followers.
            Kind::Refuse(Produce, TOO_FEW_REPLICAS) | Kind::FailAfter(Produce, _) if usage.has_weak_acks => {
                false
            }
            Kind::Refuse(api, _) | Kind::FailAfter(api, _) => usage.expects(api),
            Kind::Deny | Kind::DropResponse => usage.expects(Produce),
        }
    }
}

/// Returns the steps of a fault, unless the clients have done nothing that one could be aimed at. `name` is a name
/// for its steps, and `instances` the number of instances.
pub(super) fn steps(draw: Draw, name: &str, usage: &Usage, instances: u16) -> Option<Vec<Value>> {
    let possible: Vec<_> =
        WEIGHTS.iter().copied().filter(|(kind, _)| kind.is_possible(usage, instances > 0)).collect();
    let kind = (!possible.is_empty()).then(|| draw.weighed(1, &possible))?;
    let seconds = |least, most| format!("{}s", draw.between(2, least, most));
    let aimed = |verb: &str, moment, mut keys: Value| {
        match moment {
            Before(api) => keys["before"] = api.name().into(),
            After(api) => keys["after"] = api.name().into(),
            Now => keys["instance"] = draw.between(3, 1, instances.into()).into(),
        }
        json!({ verb: keys })
    };
    let wait = |span: &str| json!({ "run_for": span });
    let of_clients = || json!({ "from": "clients" });
    let respond = |api: ApiKey, errors: &[&str], is_executed: bool| {
        let mut keys = json!({ "api": api.name(), "error": draw.of(3, errors), "from": "clients", "count": draw.between(4, 1, 3) });
        if is_executed {
            keys["executed"] = true.into();
        }
        vec![json!({ "respond": keys }), wait("1s")]
    };
    let add = || json!({ "add_instance": { "for": seconds(8, 12) } });
    Some(match kind {
        Kind::Kill(at) => vec![aimed("kill_instance", at, json!({})), wait("2s")],
        Kind::KillInRebalance(at) => vec![aimed("kill_instance", at, json!({})), add(), wait("4s")],
        Kind::Stop(at) => vec![aimed("stop_instance", at, json!({})), wait("2s")],
        Kind::Pause(at) => {
            let span = seconds(5, 8);
            vec![aimed("pause_instance", at, json!({ "for": span, "expire": true })), wait(&span)]
        }
        Kind::Add => vec![add(), wait("2s")],
        Kind::Evict(at) => vec![aimed("evict", at, of_clients()), wait("2s")],
        Kind::Fence(at) => vec![aimed("fence_producer", at, of_clients()), wait("2s")],
        Kind::TimeOut(at) => vec![aimed("time_out_transaction", at, of_clients()), wait("2s")],
        Kind::Refuse(api, errors) => respond(api, errors, false),
        Kind::FailAfter(api, errors) => respond(api, errors, true),
        Kind::DropResponse => vec![
            json!({ "drop": { "api": "Produce", "from": "clients", "response": true, "count": 1 } }),
            wait("1s"),
        ],
        Kind::Deny => vec![
            json!({ "respond": { "api": "Produce", "error": "TOPIC_AUTHORIZATION_FAILED", "from": "clients", "as": name } }),
            wait(&seconds(2, 9)),
            json!({ "release": name }),
        ],
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::search::explore::draw::{Draws, Purpose};

    fn verbs(apis: &[ApiKey], instances: u16) -> BTreeSet<String> {
        let (usage, draws) =
            (Usage { apis: apis.iter().copied().collect(), has_weak_acks: false }, Draws::new(1));
        let faults = (0..500)
            .filter_map(|number| steps(draws.about(Purpose::Fault, number), "name", &usage, instances));
        faults.map(|steps| steps[0].as_object().unwrap().keys().next().unwrap().clone()).collect()
    }

    #[test]
    fn a_fault_is_aimed_only_at_what_the_clients_do() {
        assert!(verbs(&[], 0).is_empty());
        assert_eq!(Vec::from_iter(verbs(&[Produce], 0)), ["drop", "respond"]);
        assert_eq!(Vec::from_iter(verbs(&[JoinGroup, Heartbeat, Fetch], 0)), ["evict", "respond"]);
        assert_eq!(verbs(&[JoinGroup, Fetch, Produce, TxnOffsetCommit, EndTxn], 2).len(), 9);
    }
}
