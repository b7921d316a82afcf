//! What the steps on a real cluster know of the user's programs. A scenario without them never changes this.

use kafka::collections::SortedMap;
use kafka::command::TransactionCall;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use simulator::base::facts::Side;
use simulator::base::real_programs::incident::Moment;
use simulator::base::real_programs::instance::InstanceId;
use simulator::programs::Programs;
use simulator::programs::request_faults::{ClientFault, Identity};
use simulator::runner::Unmet;
use simulator::runner::feed::Feed;
use std::collections::VecDeque;

/// Something on which the owner of the steps must act.
pub(crate) enum Notice {
    ListDone {
        id: u64,
        failure: Option<Unmet>,
    },
    /// The connections that have had no request for this time must be closed.
    CloseIdle(Micros),
}

/// A fault of a client that its coordinator has not caused yet.
pub(super) struct Awaited {
    pub fault: ClientFault,
    pub victim: Identity,
    pub instance: InstanceId,
    pub moment: Option<Moment>,
    /// The producer id and epoch of the victim when the fault began.
    pub producer: Option<(i64, i16)>,
    pub began: Time,
    /// Whether the coordinator has answered the last question about the victim.
    pub has_coordinator: bool,
}

#[derive(Default)]
pub(crate) struct ServiceState {
    pub programs: Programs,
    pub feed: Option<Feed>,
    pub notices: VecDeque<Notice>,
    /// The brokers that `lose_broker` has killed.
    pub lost_brokers: Vec<NodeId>,
    /// The client that has last used each member id and transactional id.
    pub identities: SortedMap<Identity, NodeId>,
    pub(super) awaited: Vec<Awaited>,
    /// When a coordinator has last caused such a fault for each instance.
    pub last_timeouts: SortedMap<InstanceId, Time>,
    /// The number of steps that wait for the session of a broker to end.
    pub ending_sessions: u32,
    /// The ids of the feed's records that have no result yet.
    pub(super) open_records: Vec<usize>,
    /// The call of the feed's transactional producer that has not returned yet, with the id of its command.
    pub(super) open_call: Option<(NodeId, TransactionCall, u64)>,
}

impl ServiceState {
    /// Returns whether a coordinator has yet to end a session or a transaction of an instance.
    pub fn awaits_coordinator(&self, instance: InstanceId) -> bool {
        self.awaited.iter().any(|one| one.instance == instance)
    }

    /// Returns whether such a fault is aimed before a request, which must wait for it.
    pub fn awaits_fault_before_request(&self, instance: InstanceId) -> bool {
        let is_before = |moment: Moment| moment.side == Side::Request;
        self.awaited.iter().any(|one| one.instance == instance && one.moment.is_some_and(is_before))
    }

    /// Returns whether the steps and the feed wait for a timeout that the simulated cluster causes at once. Without a
    /// coordinator they continue, because only a later step may bring one back.
    pub fn is_suspended(&self) -> bool {
        self.awaited.iter().any(|one| one.has_coordinator)
    }
}
