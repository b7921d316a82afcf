//! The specification of a simulated cluster: its nodes, network and disks.

use kafka::config::{BrokerConfig, ConsumerConfig, ProducerConfig};
use kafka::endpoint::Listener;
use kafka::era::Era;
use kafka::ids::BrokerId;
use kafka::metadata::features::Levels;
use kafka::time::{Micros, Time};

/// The specification of a simulated cluster. A node's index is its `NodeId`. Node 0 is ZooKeeper, and never starts in a
/// KRaft cluster.
#[derive(Clone, Debug)]
pub struct WorldSpec {
    /// The nodes of the cluster.
    pub nodes: Vec<NodeSpec>,
    /// The network between the nodes.
    pub network: NetworkSpec,
    /// The names and addresses of the network.
    pub addresses: AddressSpec,
    /// The disk parameters of all nodes.
    pub disks: DiskSpec,
    /// The CPU time that a node needs to handle one input, such as a request.
    pub step_cost: Micros,
    /// The wall clock at time 0, in milliseconds since 1970.
    pub epoch_millis: i64,
    /// The feature levels with which the KRaft controllers' disks are formatted, where they differ from the release's
    /// defaults.
    pub features: Levels,
    /// The initial voters of a dynamic KRaft quorum (`kraft.version=1`). If the list is empty, all controllers are
    /// voters.
    pub initial_controllers: Vec<BrokerId>,
}

/// The specification of one node.
#[derive(Clone, Debug)]
pub struct NodeSpec {
    /// The node's name, such as `broker-1`, `producer-1`, `zookeeper` or `operator`.
    pub name: String,
    /// The Kafka release that the node runs.
    pub era: Era,
    /// The kind of process, with its settings.
    pub kind: NodeKind,
    /// The virtual time at which the process first starts.
    pub starts_at: Time,
}

/// The kind of a process, with its settings.
#[derive(Clone, Debug)]
pub enum NodeKind {
    /// The ZooKeeper server.
    ZooKeeper,
    /// A broker.
    Broker(Box<BrokerConfig>),
    /// A broker and a KRaft controller in one process.
    Combined(Box<BrokerConfig>),
    /// A dedicated KRaft controller, with its `node.id` and its server settings.
    Controller(BrokerId, Box<BrokerConfig>),
    /// A producer.
    Producer(ProducerConfig),
    /// A consumer.
    Consumer(ConsumerConfig),
    /// The operator's admin tools.
    Operator,
    /// The admin client of a Rust test.
    Admin,
}

impl NodeKind {
    /// Returns whether the node is a broker, including a combined broker and controller.
    pub fn is_broker(&self) -> bool {
        matches!(self, NodeKind::Broker(_) | NodeKind::Combined(_))
    }

    /// Returns the listeners of the node's process.
    pub fn listeners(&self) -> &'static [Listener] {
        match self {
            NodeKind::Broker(_) => &[Listener::Clients, Listener::Brokers],
            NodeKind::Combined(_) => &[Listener::Clients, Listener::Brokers, Listener::Controllers],
            NodeKind::ZooKeeper | NodeKind::Controller(..) => &[Listener::Controllers],
            NodeKind::Producer(_) | NodeKind::Consumer(_) | NodeKind::Operator | NodeKind::Admin => &[],
        }
    }
}

/// The parameters of all disks in a simulated cluster.
#[derive(Copy, Clone, Debug)]
pub struct DiskSpec {
    /// The file system's journaling behaviour. It determines which directory operations and file truncations become
    /// durable when a file or directory is flushed.
    pub journal: Journal,
    /// The time that a flush of a file or a directory takes.
    pub flush: Micros,
    /// How long data stays unflushed before the operating system writes it back. `None` disables write-back.
    pub written_back: Option<Micros>,
}

/// The file system's journaling behaviour. It determines which directory operations and file truncations become durable
/// when a file or directory is flushed.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Journal {
    /// Any flush commits all earlier operations, because they share one ordered journal (ext4, XFS).
    #[default]
    InOrder,
    /// A flush commits only the operations on the flushed file or directory, which is all that POSIX guarantees.
    Strict,
}

/// How long data stays dirty before the operating system writes it back (`vm.dirty_expire_centisecs`).
pub const EXPIRES_AFTER: Micros = Micros::from_millis(30_000);

impl Default for DiskSpec {
    fn default() -> Self {
        DiskSpec { journal: Journal::default(), flush: Micros(500), written_back: Some(EXPIRES_AFTER) }
    }
}

/// The initial parameters of all network links.
#[derive(Clone, Debug)]
pub struct NetworkSpec {
    /// The one-way latency of a network link.
    pub latency: Micros,
    /// The maximum random delay (jitter) that is added to a network link's latency. A run with seed 0 has no jitter.
    pub jitter: Micros,
    /// The bandwidth of each direction of a link. `None` means unlimited.
    pub bytes_per_second: Option<u64>,
}

impl Default for NetworkSpec {
    fn default() -> Self {
        NetworkSpec { latency: Micros(1000), jitter: Micros(1000), bytes_per_second: None }
    }
}

/// How names are resolved, what servers advertise, and what happens at an address that no machine has.
#[derive(Copy, Clone, Debug)]
pub struct AddressSpec {
    /// How long a process keeps the addresses of a name (`networkaddress.cache.ttl`).
    pub cache: Micros,
    /// How long a process remembers a failed lookup (`networkaddress.cache.negative.ttl`).
    pub negative_cache: Micros,
    /// The time until DNS has a new address.
    pub dns_delay: Micros,
    /// What a sender gets from an address that no machine has.
    pub vacant: Vacant,
    /// What all servers advertise at first.
    pub advertised: HostKinds,
}

impl Default for AddressSpec {
    fn default() -> Self {
        AddressSpec {
            cache: Micros::from_millis(30_000),
            negative_cache: Micros::from_millis(10_000),
            dns_delay: Micros::ZERO,
            vacant: Vacant::Silent,
            advertised: HostKinds::default(),
        }
    }
}

/// What a sender gets from an address that no machine has.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Vacant {
    /// Nothing.
    Silent,
    /// RST.
    Reset,
    /// ICMP's "unreachable", once ARP has given up.
    Unreachable,
}

/// The kind of host that a server advertises on a listener.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum HostKind {
    /// The DNS name of its machine.
    #[default]
    Name,
    /// The address that its machine has when the process starts.
    Address,
    /// An address that follows the node.
    Stable,
    /// 127.0.0.1.
    Localhost,
}

/// The kind of host for each listener, indexed by [`Listener`].
pub type HostKinds = [HostKind; 3];
