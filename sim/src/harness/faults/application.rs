//! The random faults that reach an application's own code: errors, evictions, fencing, transaction timeouts, and the
//! faults of instances. Each is aimed at a request that the real clients have sent before.

use super::servers::ServerUsage;
use super::steps::{CLIENTS, node, requests, seconds, to_instance, wait};
use crate::harness::cluster::{Cluster, Replication, Requested};
use kafka::ids::Topic;
use kafka::messages::ApiKey;
use kafka::messages::ApiKey::{
    AddOffsetsToTxn, AddPartitionsToTxn, ConsumerGroupHeartbeat, EndTxn, Fetch, Heartbeat, JoinGroup,
    OffsetCommit, Produce, ShareAcknowledge, ShareFetch, SyncGroup, TxnOffsetCommit,
};
use kafka::messages::produce::Acks;
use kafka::time::{Micros, Time};
use simulator::base::part_name::PartName;
use simulator::scenarios::step::{InstanceStep, Messages, Respond, Step, Victim};
use simulator::scenarios::words::Span;
use simulator::search::explore::draw::Draw;
use simulator::simulation::client_timeouts::ClientTimeouts;
use simulator::simulation::instances::InstanceId;
use std::collections::{BTreeMap, BTreeSet};

/// The first version of TxnOffsetCommit that Kafka answers with COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296).
const KNOWS_LOADING: i16 = 2;

/// What the real clients have done so far.
#[derive(Default)]
pub(crate) struct Usage {
    /// The lowest version of each API that was used.
    apis: BTreeMap<ApiKey, i16>,
    /// The topics of Produce requests, each with those that have been in the same request.
    written: BTreeMap<Topic, BTreeSet<Topic>>,
    /// Whether a Produce request had `acks=0` or `acks=1`.
    has_weak_acks: bool,
    pub servers: ServerUsage,
}

impl Usage {
    pub fn add(&mut self, request: Requested) {
        let lowest = self.apis.entry(request.api).or_insert(request.version);
        *lowest = request.version.min(*lowest);
        for topic in &request.written {
            self.written.entry(*topic).or_default().extend(&request.written);
        }
        self.has_weak_acks |= request.acks.is_some_and(|acks| acks != Acks::All);
    }

    fn has_members(&self) -> bool {
        self.apis.contains_key(&JoinGroup) || self.apis.contains_key(&ConsumerGroupHeartbeat)
    }

    /// Returns the API that the clients use in place of `api`: that of the consumer protocol for Heartbeat.
    pub fn counterpart(&self, api: ApiKey) -> ApiKey {
        if api == Heartbeat && self.apis.contains_key(&ConsumerGroupHeartbeat) {
            ConsumerGroupHeartbeat
        } else {
            api
        }
    }

    /// Returns whether a fault that waits for `api` is likely to find a request.
    fn expects(&self, api: ApiKey) -> bool {
        match api {
            // By default, a consumer first commits after 5 s.
            OffsetCommit if self.has_members() && !self.apis.contains_key(&TxnOffsetCommit) => true,
            _ => self.apis.contains_key(&api),
        }
    }
}

/// What decides which faults can happen to the clients now.
pub(super) struct Circumstances<'a> {
    pub usage: &'a Usage,
    pub timeouts: ClientTimeouts,
    /// The replication of each topic that the clients write to.
    pub written: Vec<(Topic, Replication)>,
    pub has_authorizer: bool,
    /// The instances that faults may hit.
    pub instances: &'a [InstanceId],
    /// The services that can have a further instance.
    pub addable: Vec<Option<PartName>>,
    pub now: Time,
}

impl<'a> Circumstances<'a> {
    /// The services in `single` cannot run twice, because they would need the same port of the machine.
    pub fn of(
        usage: &'a Usage,
        cluster: &dyn Cluster,
        instances: &'a [InstanceId],
        single: &[PartName],
    ) -> Circumstances<'a> {
        let mut addable: Vec<Option<PartName>> = instances.iter().map(|instance| instance.service).collect();
        addable.dedup();
        // A further copy of a service outside any group would repeat all its work.
        let is_member = |service: PartName| {
            cluster
                .observations()
                .conduct
                .work
                .iter()
                .any(|(id, work)| id.service == Some(service) && work.is_member)
        };
        addable
            .retain(|service| service.is_none_or(|service| is_member(service) && !single.contains(&service)));
        Circumstances {
            usage,
            timeouts: cluster.activity().timeouts,
            written: usage
                .written
                .keys()
                .filter_map(|topic| Some((*topic, cluster.replication(*topic)?)))
                .collect(),
            has_authorizer: cluster.has_authorizer(),
            instances,
            addable,
            now: cluster.now(),
        }
    }

    /// Returns whether a member may be evicted before its session has timed out.
    fn may_end_session(&self) -> bool {
        !self.timeouts.relies_on_sessions()
    }

    /// Returns whether a transaction may be aborted before it has timed out. Only a restarted service can resume one.
    fn may_end_transaction(&self) -> bool {
        let timeouts = &self.timeouts;
        if self.instances.is_empty() {
            !timeouts.has_raised_transaction_timeout()
        } else {
            !timeouts.relies_on_transactions()
        }
    }

    /// Returns whether the sessions and transactions of a paused instance may time out at once.
    pub fn may_expire(&self) -> bool {
        self.may_end_session() && (self.timeouts.transaction == Micros::ZERO || self.may_end_transaction())
    }

    /// Returns the written topics for which a leader can give an error, or `None` if that does not depend on the topic.
    fn topics_with(&self, error: &str) -> Option<Vec<Topic>> {
        let allows_it: fn(&Replication) -> bool = match error {
            "NOT_ENOUGH_REPLICAS" | "NOT_ENOUGH_REPLICAS_AFTER_APPEND" => {
                |topic| topic.min_insync_replicas > 1
            }
            "REQUEST_TIMED_OUT" => |topic| topic.replicas > 1,
            _ => return None,
        };
        let mut allowed: Vec<Topic> =
            self.written.iter().filter(|(_, topic)| allows_it(topic)).map(|(name, _)| *name).collect();
        // All partitions of a request get an injected error.
        for (name, _) in self.written.iter().filter(|(_, topic)| !allows_it(topic)) {
            allowed.retain(|other| {
                self.usage.written.get(name).is_none_or(|together| !together.contains(other))
            });
        }
        Some(allowed)
    }

    /// Returns those of `errors` that this cluster can give for the clients' requests of an API.
    fn possible(&self, api: ApiKey, errors: &[&'static str]) -> Vec<&'static str> {
        let is_possible = |error: &&str| match *error {
            "TOPIC_AUTHORIZATION_FAILED" | "GROUP_AUTHORIZATION_FAILED" => self.has_authorizer,
            "COORDINATOR_LOAD_IN_PROGRESS" if api == TxnOffsetCommit => {
                self.usage.apis.get(&api).is_some_and(|version| *version >= KNOWS_LOADING)
            }
            _ => self.topics_with(error).is_none_or(|topics| !topics.is_empty()),
        };
        errors.iter().copied().filter(is_possible).collect()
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
    /// A pause in which the instance's sessions and transactions time out, so that it continues as a zombie. Those on
    /// whose timeouts the service relies do not.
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

/// Each kind of fault with its weight. [`Circumstances::possible`] says where Kafka can give its errors.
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
    fn is_possible(self, circumstances: &Circumstances<'_>) -> bool {
        let usage = circumstances.usage;
        let has_instances = !circumstances.instances.is_empty();
        let can_add = !circumstances.addable.is_empty();
        let occurs = |moment| match moment {
            Before(api) | After(api) => usage.expects(api),
            Now => true,
        };
        match self {
            Kind::Kill(at) | Kind::Stop(at) | Kind::Pause(at) => has_instances && occurs(at),
            Kind::KillInRebalance(at) => can_add && occurs(at),
            // Without a group, a further copy would not take over partitions, but repeat all the work.
            Kind::Add => can_add && circumstances.timeouts.has_member,
            Kind::Evict(at) => occurs(at) && usage.has_members() && circumstances.may_end_session(),
            Kind::Fence(at) | Kind::TimeOut(at) => {
                occurs(at) && usage.expects(EndTxn) && circumstances.may_end_transaction()
            }
            // Only a request with `acks=all` depends on the followers.
            Kind::Refuse(Produce, TOO_FEW_REPLICAS) | Kind::FailAfter(Produce, _) if usage.has_weak_acks => {
                false
            }
            Kind::FailAfter(Produce, _)
                if circumstances.written.iter().all(|(_, topic)| topic.replicas == 1) =>
            {
                false
            }
            Kind::Refuse(api, errors) | Kind::FailAfter(api, errors) => {
                usage.expects(api) && !circumstances.possible(api, errors).is_empty()
            }
            Kind::Deny => usage.expects(Produce) && circumstances.has_authorizer,
            Kind::DropResponse => usage.expects(Produce),
        }
    }
}

/// Returns the steps of a fault, unless the clients have done nothing that one could be aimed at. `name` is a name
/// for its steps.
pub(super) fn steps(draw: Draw, name: &str, circumstances: &Circumstances<'_>) -> Option<Vec<Step>> {
    let instances = circumstances.instances;
    let possible: Vec<_> =
        WEIGHTS.iter().copied().filter(|(kind, _)| kind.is_possible(circumstances)).collect();
    if possible.is_empty() {
        return None;
    }
    let between = |least, most| seconds(draw.between(2, least, most));
    let instance = |moment: Moment| match moment {
        Now => to_instance(draw.of(3, instances)),
        _ => InstanceStep { before: moment.before(), after: moment.after(), ..InstanceStep::default() },
    };
    let client = |moment: Moment| Victim {
        of: None,
        from: Some(node(CLIENTS)),
        before: moment.before(),
        after: moment.after(),
        name: None,
    };
    let refuse_some = |api, errors| {
        let error = draw.of(3, &circumstances.possible(api, errors));
        // An error that only some of the written topics can have is aimed at one of those.
        let topics =
            circumstances.topics_with(error).filter(|topics| topics.len() < circumstances.written.len());
        Respond {
            count: Some(draw.between(4, 1, 3) as u32),
            topic: topics.map(|topics| draw.of(5, &topics).to_string()),
            ..refuse_all(api, error)
        }
    };
    let add = || {
        let service = draw.of(6, &circumstances.addable);
        Step::AddInstance(InstanceStep {
            service,
            span: Some(Span(between(8, 12))),
            ..InstanceStep::default()
        })
    };
    Some(match draw.weighed(1, &possible) {
        Kind::Kill(at) => vec![Step::KillInstance(instance(at)), wait(seconds(2))],
        Kind::KillInRebalance(at) => vec![Step::KillInstance(instance(at)), add(), wait(seconds(4))],
        Kind::Stop(at) => vec![Step::StopInstance(instance(at)), wait(seconds(2))],
        Kind::Pause(at) => {
            let span = between(5, 8);
            let expire = circumstances.may_expire();
            let pause = InstanceStep { span: Some(Span(span)), expire, ..instance(at) };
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

    fn usage(apis: &[ApiKey]) -> Usage {
        Usage { apis: apis.iter().map(|api| (*api, 3)).collect(), ..Usage::default() }
    }

    /// Returns the circumstances of a group's members that write to one topic, in a cluster that allows every error.
    fn of_members(usage: &Usage, count: usize) -> Circumstances<'_> {
        const INSTANCES: &[InstanceId] = &[InstanceId::of_command(1), InstanceId::of_command(2)];
        Circumstances {
            usage,
            timeouts: ClientTimeouts {
                has_member: true,
                transaction: seconds(60),
                ..ClientTimeouts::default()
            },
            written: vec![(Topic::new("out"), Replication { replicas: 3, min_insync_replicas: 2 })],
            has_authorizer: true,
            instances: &INSTANCES[..count],
            addable: vec![None; count.min(1)],
            now: Time::ZERO,
        }
    }

    fn faults(circumstances: &Circumstances<'_>) -> Vec<Step> {
        let draws = Draws::new(1);
        let all =
            (0..1500).filter_map(|number| steps(draws.about(Purpose::Fault, number), "name", circumstances));
        all.map(|mut steps| steps.remove(0)).collect()
    }

    fn verbs(circumstances: &Circumstances<'_>) -> Vec<&'static str> {
        Vec::from_iter(BTreeSet::from_iter(faults(circumstances).iter().map(Step::verb)))
    }

    const TRANSFORM: [ApiKey; 6] = [JoinGroup, Heartbeat, Fetch, Produce, TxnOffsetCommit, EndTxn];

    #[test]
    fn a_fault_is_aimed_only_at_what_the_clients_do() {
        assert!(verbs(&of_members(&usage(&[]), 0)).is_empty());
        assert_eq!(verbs(&of_members(&usage(&[Produce]), 0)), ["drop", "respond"]);
        assert_eq!(verbs(&of_members(&usage(&[JoinGroup, Heartbeat, Fetch]), 0)), ["evict", "respond"]);
        assert_eq!(verbs(&of_members(&usage(&TRANSFORM), 2)).len(), 9);
    }

    #[test]
    fn no_timeout_is_shortened_on_which_the_service_relies() {
        let usage = usage(&TRANSFORM);
        let usual = of_members(&usage, 2).timeouts;
        let cases = [
            (
                ClientTimeouts { transaction: seconds(900), ..usual },
                &["fence_producer", "time_out_transaction"][..],
            ),
            (
                ClientTimeouts { has_member: false, ..usual },
                &["add_instance", "fence_producer", "time_out_transaction"],
            ),
            (ClientTimeouts { has_static_member: true, ..usual }, &["evict"]),
            (ClientTimeouts { session: seconds(300), ..usual }, &["evict"]),
        ];
        let expires = |step: &Step| matches!(step, Step::PauseInstance(pause) if pause.expire);
        assert!(faults(&of_members(&usage, 2)).iter().any(expires));
        for (timeouts, left_out) in cases {
            let circumstances = Circumstances { timeouts, ..of_members(&usage, 2) };
            let mut missing = verbs(&of_members(&usage, 2));
            missing.retain(|verb| !verbs(&circumstances).contains(verb));
            assert_eq!(missing, left_out, "{timeouts:?}");
            assert!(!faults(&circumstances).iter().any(expires), "{timeouts:?}");
        }
    }

    #[test]
    fn an_error_is_injected_only_where_the_cluster_can_give_it() {
        let errors = |circumstances: &Circumstances<'_>| -> BTreeSet<String> {
            let refusals = faults(circumstances).into_iter().filter_map(|step| match step {
                Step::Respond(respond) => Some(format!("{} {}", respond.api, respond.error)),
                _ => None,
            });
            refusals.collect()
        };
        let modern = usage(&TRANSFORM);
        let mut old = usage(&TRANSFORM);
        old.apis.insert(TxnOffsetCommit, 1);
        let plain = Circumstances {
            written: vec![(Topic::new("out"), Replication { replicas: 1, min_insync_replicas: 1 })],
            has_authorizer: false,
            ..of_members(&old, 2)
        };
        let impossible = [
            "Produce NOT_ENOUGH_REPLICAS",
            "Produce NOT_ENOUGH_REPLICAS_AFTER_APPEND",
            "Produce REQUEST_TIMED_OUT",
            "Produce TOPIC_AUTHORIZATION_FAILED",
            "TxnOffsetCommit COORDINATOR_LOAD_IN_PROGRESS",
            "TxnOffsetCommit GROUP_AUTHORIZATION_FAILED",
        ];
        assert_eq!(Vec::from_iter(&errors(&of_members(&modern, 2)) - &errors(&plain)), impossible);
    }
}
