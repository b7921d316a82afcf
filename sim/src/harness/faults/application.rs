//! The random faults that reach an application's own code: errors, evictions, fencing, transaction timeouts, and the
//! faults of instances. Each is aimed at a request that the real clients have sent before.

use super::steps::{CLIENTS, node, requests, seconds, wait};
use crate::harness::cluster::Requested;
use kafka::messages::ApiKey;
use kafka::messages::ApiKey::{
    AddOffsetsToTxn, AddPartitionsToTxn, ConsumerGroupHeartbeat, EndTxn, Fetch, Heartbeat, JoinGroup,
    OffsetCommit, Produce, ShareAcknowledge, ShareFetch, SyncGroup, TxnOffsetCommit,
};
use kafka::messages::produce::Acks;
use simulator::scenarios::step::{InstanceStep, Messages, Respond, Step, Victim};
use simulator::scenarios::words::Span;
use simulator::search::explore::draw::Draw;
use std::collections::BTreeSet;

/// What the real clients have done so far.
#[derive(Default)]
pub(crate) struct Usage {
    apis: BTreeSet<ApiKey>,
    /// Whether a Produce request had `acks=0` or `acks=1`.
    has_weak_acks: bool,
}

impl Usage {
    pub fn add(&mut self, request: Requested) {
        self.apis.insert(request.api);
        self.has_weak_acks |= request.acks.is_some_and(|acks| acks != Acks::All);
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

impl Moment {
    /// Returns the key `before` of a step.
    fn before(self) -> Option<String> {
        if let Before(api) = self { Some(api.name().to_owned()) } else { None }
    }

    /// Returns the key `after` of a step.
    fn after(self) -> Option<String> {
        if let After(api) = self { Some(api.name().to_owned()) } else { None }
    }
}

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
pub(super) fn steps(draw: Draw, name: &str, usage: &Usage, instances: u16) -> Option<Vec<Step>> {
    let possible: Vec<_> =
        WEIGHTS.iter().copied().filter(|(kind, _)| kind.is_possible(usage, instances > 0)).collect();
    if possible.is_empty() {
        return None;
    }
    let between = |least, most| seconds(draw.between(2, least, most));
    let instance = |moment: Moment| InstanceStep {
        instance: (moment == Now).then(|| draw.between(3, 1, instances.into()) as u16),
        before: moment.before(),
        after: moment.after(),
        ..InstanceStep::default()
    };
    let client = |moment: Moment| Victim {
        of: None,
        from: Some(node(CLIENTS)),
        before: moment.before(),
        after: moment.after(),
        name: None,
    };
    let refuse_some = |api, errors: &[&str]| Respond {
        count: Some(draw.between(4, 1, 3) as u32),
        ..refuse_all(api, draw.of(3, errors))
    };
    let add =
        || Step::AddInstance(InstanceStep { span: Some(Span(between(8, 12))), ..InstanceStep::default() });
    Some(match draw.weighed(1, &possible) {
        Kind::Kill(at) => vec![Step::KillInstance(instance(at)), wait(seconds(2))],
        Kind::KillInRebalance(at) => vec![Step::KillInstance(instance(at)), add(), wait(seconds(4))],
        Kind::Stop(at) => vec![Step::StopInstance(instance(at)), wait(seconds(2))],
        Kind::Pause(at) => {
            let span = between(5, 8);
            let pause = InstanceStep { span: Some(Span(span)), expire: true, ..instance(at) };
            vec![Step::PauseInstance(pause), wait(span)]
        }
        Kind::Add => vec![add(), wait(seconds(2))],
        Kind::Evict(at) => vec![Step::Evict(client(at)), wait(seconds(2))],
        Kind::Fence(at) => vec![Step::FenceProducer(client(at)), wait(seconds(2))],
        Kind::TimeOut(at) => vec![Step::TimeOutTransaction(client(at)), wait(seconds(2))],
        Kind::Refuse(api, errors) => vec![Step::Respond(refuse_some(api, errors)), wait(seconds(1))],
        Kind::FailAfter(api, errors) => {
            vec![Step::Respond(Respond { executed: true, ..refuse_some(api, errors) }), wait(seconds(1))]
        }
        Kind::DropResponse => {
            let response = Messages { response: true, count: Some(1), ..requests(Produce, CLIENTS) };
            vec![Step::Drop(response), wait(seconds(1))]
        }
        Kind::Deny => {
            let denial =
                Respond { name: Some(name.to_owned()), ..refuse_all(Produce, "TOPIC_AUTHORIZATION_FAILED") };
            vec![Step::Respond(denial), wait(between(2, 9)), Step::Release(name.to_owned())]
        }
    })
}

/// Gives all requests of real clients for one API an error, without executing them.
fn refuse_all(api: ApiKey, error: &str) -> Respond {
    Respond {
        api: api.name().to_owned(),
        error: error.to_owned(),
        executed: false,
        from: Some(node(CLIENTS)),
        topic: None,
        count: None,
        name: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::search::explore::draw::{Draws, Purpose};

    fn verbs(apis: &[ApiKey], instances: u16) -> BTreeSet<String> {
        let usage = Usage { apis: apis.iter().copied().collect(), has_weak_acks: false };
        let draws = Draws::new(1);
        let faults = (0..500)
            .filter_map(|number| steps(draws.about(Purpose::Fault, number), "name", &usage, instances));
        faults.map(|steps| steps[0].verb().to_owned()).collect()
    }

    #[test]
    fn a_fault_is_aimed_only_at_what_the_clients_do() {
        assert!(verbs(&[], 0).is_empty());
        assert_eq!(Vec::from_iter(verbs(&[Produce], 0)), ["drop", "respond"]);
        assert_eq!(Vec::from_iter(verbs(&[JoinGroup, Heartbeat, Fetch], 0)), ["evict", "respond"]);
        assert_eq!(verbs(&[JoinGroup, Fetch, Produce, TxnOffsetCommit, EndTxn], 2).len(), 9);
    }
}
