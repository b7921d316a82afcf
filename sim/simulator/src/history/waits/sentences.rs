//! Describes each cause of a wait.

use super::cause::{Cause, CauseKind};
use super::scene::Scene;
use crate::base::nodes::Status;
use crate::engine::net::connection::Flow;
use crate::engine::packet::Direction;
use crate::history::observation::empty_isr::EmptyIsr;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{NodeId, TopicPartition};
use kafka::transaction::TRANSACTION_STATE_TOPIC;

impl Scene<'_> {
    /// Returns a clause that describes a cause which holds at present.
    pub(super) fn sentence(self, cause: Cause) -> String {
        use CauseKind::*;
        let awaited = cause.awaited.map_or("a broker", |node| self.nodes.name(node));
        let waiting = cause.waiting.map_or("the client", |node| self.nodes.name(node));
        let partition = cause.partition.map_or_else(|| "the partition".to_owned(), partition_in_words);
        let absence = cause.awaited.map_or("lost", |node| self.absence(node));
        let keeper = if self.nodes.has_zookeeper() { "ZooKeeper" } else { "the controller" };
        match cause.kind {
            LeaderSession => {
                format!("{awaited} is {absence}, and leads {partition} until {keeper} ends its session")
            }
            FollowerSession => {
                format!(
                    "{awaited} is {absence}, and is in the ISR of {partition} until {keeper} ends its session"
                )
            }
            FormerSession => {
                format!("{awaited} has restarted, and cannot register until its old session ends")
            }
            ControllerSession => {
                format!("{awaited} is {absence}, and is the controller until its session ends")
            }
            ControllerFailover => "another broker takes over as the controller".to_owned(),
            QuorumElection => "the voters wait for the lost active controller, and elect another".to_owned(),
            NoMajority => "the metadata quorum has no majority, so no leader or ISR can change".to_owned(),
            NoZookeeper => "ZooKeeper does not answer, so no leader or ISR can change".to_owned(),
            PartitionChange => {
                format!("the controller changes the leader or ISR of {partition}, and the brokers learn that")
            }
            MissingElection => {
                format!("{partition} has a replica that could lead it, but the controller elects none")
            }
            InactiveLeader => {
                format!("{awaited} is the elected leader of {partition}, but does not act as the leader")
            }
            UninformedLeader => format!(
                "{waiting} waits for {awaited}, and does not know that it has left the ISR of {partition}"
            ),
            MissingController => "no broker tries to become the controller".to_owned(),
            StuckHighWatermark => format!(
                "the ISR of {partition} has the records, but {awaited} does not advance the high watermark"
            ),
            NoEligibleReplica => self.without_candidate(cause.partition, &partition),
            SingleReplica => format!("{awaited} is {absence}, and {partition} has no other replica"),
            UncleanElection => format!("{partition} waits for the controller's next unclean election"),
            MissingPartition => format!("{partition} does not exist"),
            LogLoading => format!("{awaited} loads its logs"),
            BrokerStart if self.nodes.has_zookeeper() => {
                format!("{awaited} has not registered in ZooKeeper yet")
            }
            BrokerStart => {
                format!("{awaited} is fenced until it has registered and caught up with the metadata log")
            }
            BrokerShutdown => format!("{awaited} shuts down"),
            FailedDirectory => {
                format!("{awaited} remains the leader of {partition}, whose log directory has failed")
            }
            SmallIsr => {
                format!("the ISR of {partition} is too small, and too few other replicas are available")
            }
            CatchUp => {
                format!("the ISR of {partition} is too small until {awaited} has caught up and joined it")
            }
            ReplicationThrottle => {
                format!("a replication throttle slows down {awaited}, which {partition} needs")
            }
            LaggingFollower => {
                format!("{awaited} does not catch up, and {waiting} still keeps it in the ISR of {partition}")
            }
            FetcherBackoff => format!("{awaited} waits after an error before it fetches {partition} again"),
            FollowerFetchWait => format!(
                "{waiting} holds an earlier Fetch request of {awaited}, which is needed for {partition}"
            ),
            Replication | SilentFollower => {
                format!("{awaited} fetches the records of {partition} from {waiting}")
            }
            SlowDisk => format!("{awaited} waits for its disk"),
            BusyBroker => format!("the request waits for the threads of {awaited}"),
            Network => format!("messages travel between {waiting} and the brokers"),
            HeldMessage => format!("a step holds back a message between {waiting} and {awaited}"),
            Quota => format!("{awaited} throttles {waiting}, which is above its quota"),
            RequestTimeout if self.has_dropped_connection(cause) => {
                format!("{waiting} waits for {awaited} on a connection that the network has dropped")
            }
            RequestTimeout if absence == RUNNING => {
                format!("{waiting} waits for a response that {awaited} does not send")
            }
            RequestTimeout => format!("{waiting} waits for a response from {awaited}, which is {absence}"),
            FormerLeader => {
                format!("{waiting} waits for {awaited}, which does not know that it is no longer the leader")
            }
            ConnectionSetup => format!("{waiting} tries to connect to {awaited}, which is {absence}"),
            ReconnectBackoff => format!("{waiting} waits before it connects again"),
            Unreachable => format!("the network between {waiting} and {awaited} is cut"),
            Retransmission | PacketLoss | BlockedListener | WrongListener | CachedAddress | VacantAddress
            | WrongBroker | DnsOutage | NotReady => self.network_sentence(cause),
            MetadataBackoff => format!("{waiting} waits before it asks for metadata again"),
            MetadataAge => format!("{waiting} does not refresh its metadata yet"),
            OutdatedBroker => format!("{waiting} keeps asking {awaited}, whose metadata is out of date"),
            NoKnownBroker => format!("{waiting} reaches none of the brokers that it knows"),
            OlderEpoch => {
                format!("{waiting} ignores the leader of {partition}, because it has seen a higher epoch")
            }
            RetryBackoff => format!("{waiting} waits before it retries"),
            RepeatedError => {
                let clients = Vec::from_iter(cause.waiting);
                let error = self.outages.errors.persistent(&clients, cause.partition, self.nodes);
                error.unwrap_or_else(|| format!("{waiting} keeps receiving an error"))
            }
            Linger => format!("{waiting} waits for more records for the batch"),
            PausedClient => format!("{awaited} is {absence}"),
            CoordinatorRequest if cause.waiting.is_some_and(|node| self.is_plain_producer(node)) => {
                format!("{waiting} waits for its producer id")
            }
            CoordinatorRequest => format!("{waiting} finds its coordinator, or waits for its response"),
            CoordinatorLoading => format!("{awaited} loads {partition}"),
            FormerCoordinator => {
                format!("{waiting} waits for its former coordinator {awaited}, which is {absence}")
            }
            Markers => format!("{waiting} writes the transaction's marker to {partition}"),
            OpenTransaction => format!("{awaited} has not ended its transaction in {partition}"),
            AbandonedTransaction => {
                format!("a lost producer's transaction in {partition} is open until it times out")
            }
            TimedOutTransaction => {
                format!("a transaction in {partition} has timed out, and {waiting} has not checked that yet")
            }
            HangingTransaction => {
                format!("{partition} has a hanging transaction, which no coordinator will end")
            }
            NoConsumer => format!("no running consumer reads {partition}"),
            NoMember => format!("no member has {partition} until a consumer calls `poll` again, and rejoins"),
            FailedMember => {
                format!("{awaited} has received a fatal error, and does not join its group again")
            }
            MemberSession => match cause.awaited {
                Some(node) if self.nodes.member(node).is_some_and(|member| member.is_closed()) => {
                    format!("{awaited} has closed without leaving, and is a member until its session ends")
                }
                Some(node) if self.absence(node) == RUNNING => {
                    format!(
                        "the coordinator waits for the end of the session of {awaited}'s former member id"
                    )
                }
                Some(_) => {
                    format!("{awaited} is {absence}, and is a member until the coordinator ends its session")
                }
                None => "the coordinator waits for the end of a lost member's session".to_owned(),
            },
            InitialDelay => "the coordinator waits for more members of the empty group".to_owned(),
            HeartbeatInterval => format!("{awaited} learns of the rebalance with its next heartbeat"),
            LateMember if cause.awaited.is_some_and(|node| self.is_in_listener(node)) => {
                format!("the rebalance waits until the rebalance listener of {awaited} returns")
            }
            LateMember => format!("the rebalance waits until {awaited} calls `poll` again"),
            Rebalance => "the members rejoin, and receive their assignments".to_owned(),
            Unassigned => format!("the group has not assigned {partition} to any member"),
            Processing => format!("the application of {awaited} processes records"),
            NotPolling => format!("the application of {awaited} does not call `poll`"),
            PausedPartition => format!("the application of {awaited} has paused the partition"),
            NoPosition => format!("{awaited} has no position in the partition, or one behind the record"),
            FetchWait => format!("{awaited} holds a Fetch request of {waiting} until it has enough data"),
            Unknown => "no cause was found".to_owned(),
        }
    }

    /// Returns whether a middlebox has dropped a connection of the waiting node, or a link has reset its other end.
    fn has_dropped_connection(self, cause: Cause) -> bool {
        let network = &self.kernel.network;
        let mut own = network.connections.all().filter(|it| {
            (Some(it.opener), Some(it.wanted)) == (cause.waiting, cause.awaited) && !it.outstanding.is_empty()
        });
        own.any(|it| {
            let is_reset =
                it.lanes[Direction::Backward as usize].flow == Flow::Aborted && self.runs(it.wanted);
            is_reset || network.idle.is_silent(it.id)
        })
    }

    fn is_plain_producer(self, node: NodeId) -> bool {
        self.producer(node).is_some_and(|producer| producer.config().transactional_id.is_none())
    }

    /// Says in a word or two why a node does not take part.
    pub(super) fn absence(self, node: NodeId) -> &'static str {
        match self.nodes.slot(node).status {
            Status::Down if self.halted.contains(&node) => "halted",
            Status::Down if !self.machine(node).powered => "off",
            Status::Down => "down",
            Status::Paused => "paused",
            Status::Up if self.all_nodes().any(|other| self.is_cut(node, other)) => "cut off",
            Status::Up if self.nodes.broker(node).is_some() && self.is_isolated(node) => {
                if self.nodes.has_zookeeper() {
                    "unable to reach ZooKeeper"
                } else {
                    "unable to reach the controller"
                }
            }
            Status::Up => RUNNING,
        }
    }

    fn without_candidate(self, partition: Option<TopicPartition>, name: &str) -> String {
        let is_running = |broker: &_| self.nodes.broker_node(*broker).is_some_and(|node| self.runs(node));
        let partition = partition.expect("the cause names its partition");
        if let Some(reason) = EmptyIsr::of(partition, self.nodes, &is_running) {
            return format!("{name} can have no leader: {reason}");
        }
        let isr =
            self.nodes.control_plane().partition_state(partition).map_or(&[][..], |(state, _)| &state.isr);
        match Vec::from_iter(isr.iter().filter_map(|member| self.nodes.broker_node(*member)))[..] {
            [only] if self.absence(only) != RUNNING => {
                format!(
                    "{}, the only in-sync replica of {name}, is {}",
                    self.nodes.name(only),
                    self.absence(only)
                )
            }
            _ => format!("no in-sync replica of {name} is available"),
        }
    }
}

const RUNNING: &str = "restarting";

/// Names a partition. That of an internal topic is named by its purpose, too.
fn partition_in_words(partition: TopicPartition) -> String {
    match partition.topic.name() {
        OFFSETS_TOPIC => format!("the group's {partition}"),
        TRANSACTION_STATE_TOPIC => format!("the transaction's {partition}"),
        _ => partition.to_string(),
    }
}
