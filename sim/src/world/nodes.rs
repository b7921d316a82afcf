//! The processes of a world, as others may see them.

use super::control_plane::{Agreed, ControlPlane};
use kafka::admin::Operator;
use kafka::broker::Broker;
use kafka::broker::view::{ReplicaView, Role};
use kafka::consumer::Consumer;
use kafka::era::Era;
use kafka::ids::{BrokerId, ControllerEpoch, NodeId, TopicPartition};
use kafka::node::{Channel, Node};
use kafka::producer::Producer;
use kafka::quorum::QuorumController;
use kafka::quorum::server::ControllerServer;
use kafka::raft::client::RaftClient;
use kafka::time::Time;
use kafka::zookeeper::ZooKeeper;
use std::any::Any;
use std::sync::Arc;

/// A process of any kind.
#[derive(Clone)]
pub enum Process {
    /// ZooKeeper.
    ZooKeeper(ZooKeeper),
    /// A broker.
    Broker(Box<Broker>),
    /// A controller that is nothing else.
    Controller(Box<ControllerServer>),
    /// A producer.
    Producer(Box<Producer>),
    /// A consumer.
    Consumer(Box<Consumer>),
    /// An operator's tools.
    Operator(Box<Operator>),
    /// Something else: a test's node, or a user's.
    Custom(Box<dyn CustomProcess>),
}

impl Process {
    /// The controller of a quorum that it is, or is among other things, with its part in the quorum.
    #[inline]
    pub fn as_controller(&self) -> Option<(&QuorumController, &RaftClient)> {
        match self {
            Process::Controller(server) => Some((server.controller(), server.raft())),
            Process::Broker(broker) => broker.as_controller(),
            _ => None,
        }
    }

    /// What it is to the others.
    #[inline]
    pub(crate) fn office(&self) -> Office {
        let active = |controller: &QuorumController| Some(ControllerEpoch(controller.active_epoch()?.0));
        match self {
            Process::ZooKeeper(zookeeper) => Office::Keeper(zookeeper.zxid()),
            Process::Broker(broker) if broker.hangs() => Office::Hanging(broker.controller_epoch()),
            Process::Broker(broker) => Office::Controller(match broker.as_controller() {
                Some((controller, _)) => active(controller),
                None => broker.controller_epoch(),
            }),
            Process::Controller(server) => Office::Controller(active(server.controller())),
            _ => Office::default(),
        }
    }
}

/// What a process is to the others, beside its replicas. A step that changes it gives the world another version.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Office {
    /// ZooKeeper, with its last transaction.
    Keeper(i64),
    /// The epoch in which it is the active controller, if it is.
    Controller(Option<ControllerEpoch>),
    /// The same of a broker that hangs in its shutdown.
    Hanging(Option<ControllerEpoch>),
}

impl Default for Office {
    fn default() -> Office {
        Office::Controller(None)
    }
}

/// A process that is none of Kafka's. Every [`Node`] that can be cloned and sent is one.
pub trait CustomProcess: Node + Send + Sync {
    /// A copy.
    fn copy(&self) -> Box<dyn CustomProcess>;
    /// Itself, for whoever knows what it is.
    fn as_any(&self) -> &dyn Any;
}

impl<T: Node + Clone + Send + Sync + 'static> CustomProcess for T {
    fn copy(&self) -> Box<dyn CustomProcess> {
        Box::new(self.clone())
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}

impl Clone for Box<dyn CustomProcess> {
    fn clone(&self) -> Self {
        (**self).copy()
    }
}

/// Whether a process runs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Status {
    /// Not started yet, killed, or ended by itself.
    Down,
    /// Running.
    Up,
    /// Stopped by SIGSTOP or a long GC.
    Paused,
}

/// One place in the cluster: a machine with at most one process.
#[derive(Clone)]
pub struct NodeSlot {
    /// Its name.
    pub name: Arc<str>,
    /// The release it runs.
    pub era: Era,
    /// Whether it runs.
    pub status: Status,
    /// Which life it is in, counted from 1; 0 before the first.
    pub life: u32,
    /// The memory of its process; of a process that is down, nothing may be read but what it is.
    pub process: Arc<Process>,
}

/// All nodes, by `NodeId`.
#[derive(Clone, Default)]
pub struct Nodes {
    /// The slots; the index is the `NodeId`.
    pub slots: Vec<NodeSlot>,
    /// Virtual time.
    pub now: Time,
    /// What a quorum of controllers has agreed on; none in clusters with ZooKeeper.
    pub(crate) agreed: Option<Arc<Agreed>>,
}

impl Nodes {
    /// One node.
    pub fn slot(&self, node: NodeId) -> &NodeSlot {
        &self.slots[usize::from(node.0)]
    }

    /// Its name.
    pub fn name(&self, node: NodeId) -> &str {
        &self.slot(node).name
    }

    /// The node of this name.
    pub fn find(&self, name: &str) -> Option<NodeId> {
        self.slots.iter().position(|slot| &*slot.name == name).map(|index| NodeId(index as u16))
    }

    /// A broker that runs (paused ones included).
    pub fn broker(&self, node: NodeId) -> Option<&Broker> {
        let slot = self.slot(node);
        match (&*slot.process, slot.status) {
            (Process::Broker(broker), Status::Up | Status::Paused) => Some(broker),
            _ => None,
        }
    }

    /// Whether a process that runs does not listen for this: a broker that starts, not the controller beside it.
    pub fn is_closed(&self, node: NodeId, channel: Channel) -> bool {
        let is_for_broker = matches!(channel, Channel::Data | Channel::Coordinator | Channel::Fetcher(_));
        is_for_broker && self.broker(node).is_some_and(Broker::is_closed)
    }

    /// A broker's replica of a partition of today's topic. A log with the id of a deleted topic is none.
    pub fn replica<'a>(&self, broker: &'a Broker, partition: TopicPartition) -> Option<ReplicaView<'a>> {
        let view = broker.replica(partition)?;
        // With ZooKeeper a topic is gone only after its active replicas are, and looking up its id is slow.
        let may_be_deleted = !self.has_zookeeper() || view.role == Role::Idle;
        let id = view.log.topic_id().filter(|_| may_be_deleted);
        id.is_none_or(|id| Some(id) == self.control_plane().topic_id(partition.topic)).then_some(view)
    }

    /// Every broker that runs (paused ones included), by node.
    pub fn brokers(&self) -> impl Iterator<Item = (NodeId, &Broker)> {
        (0..self.slots.len())
            .map(|index| NodeId(index as u16))
            .filter_map(|node| Some((node, self.broker(node)?)))
    }

    /// The places of brokers, running or not, by broker id.
    pub fn broker_nodes(&self) -> impl Iterator<Item = (BrokerId, NodeId)> + '_ {
        self.slots.iter().enumerate().filter_map(|(index, slot)| match &*slot.process {
            Process::Broker(broker) => Some((broker.id(), NodeId(index as u16))),
            _ => None,
        })
    }

    /// The place of a broker, or of a controller of a quorum: no two of them have one id.
    pub fn broker_node(&self, id: BrokerId) -> Option<NodeId> {
        let broker = self.broker_nodes().find(|(broker, _)| *broker == id).map(|(_, node)| node);
        broker.or_else(|| {
            let is_it =
                |slot: &NodeSlot| matches!(&*slot.process, Process::Controller(server) if server.id() == id);
            self.slots.iter().position(is_it).map(|index| NodeId(index as u16))
        })
    }

    /// The process of a node, if it is of type `T`.
    pub fn custom<T: 'static>(&self, node: NodeId) -> Option<&T> {
        match &*self.slot(node).process {
            Process::Custom(custom) => (**custom).as_any().downcast_ref(),
            _ => None,
        }
    }

    /// What the cluster has agreed on, whoever keeps it.
    #[inline]
    pub fn control_plane(&self) -> &dyn ControlPlane {
        match &self.agreed {
            Some(agreed) => &**agreed,
            None => self.zookeeper(),
        }
    }

    /// Whether ZooKeeper keeps it.
    pub fn has_zookeeper(&self) -> bool {
        self.agreed.is_none()
    }

    /// The controllers of a quorum, running or not, by node.
    pub fn controllers(&self) -> impl Iterator<Item = (NodeId, &str)> {
        let slots = self.slots.iter().enumerate();
        let of_quorum = slots.filter(|(_, slot)| slot.process.as_controller().is_some());
        of_quorum.map(|(index, slot)| (NodeId(index as u16), &*slot.name))
    }

    /// A controller of the quorum that runs (paused ones included), and its part in the quorum.
    #[inline]
    pub fn quorum_controller(&self, node: NodeId) -> Option<(&QuorumController, &RaftClient)> {
        let slot = self.slot(node);
        slot.process.as_controller().filter(|_| slot.status != Status::Down)
    }

    /// The node whose controller is active, by its own account; of several, the one in the newest epoch.
    pub fn active_controller(&self) -> Option<(NodeId, ControllerEpoch)> {
        let active = |index: usize| {
            let node = NodeId(index as u16);
            let epoch = match self.quorum_controller(node) {
                Some((controller, _)) => ControllerEpoch(controller.active_epoch()?.0),
                None => self.broker(node)?.controller_epoch()?,
            };
            Some((node, epoch))
        };
        (0..self.slots.len()).filter_map(active).max_by_key(|(_, epoch)| *epoch)
    }

    /// A process has taken a step. If it is a controller of a quorum, perhaps it knows of more that is committed. Returns
    /// whether it is.
    #[inline]
    pub(crate) fn learn_from(&mut self, node: NodeId) -> bool {
        let Some(agreed) = &mut self.agreed else { return false };
        let slot = &self.slots[usize::from(node.0)];
        let Some((controller, raft)) = slot.process.as_controller() else { return false };
        if agreed.is_behind(controller) {
            Arc::make_mut(agreed).read((node, slot.life), controller, raft, self.now);
        }
        true
    }

    /// ZooKeeper. A cluster without it has one all the same, which has never started.
    #[inline]
    pub fn zookeeper(&self) -> &ZooKeeper {
        match &*self.slots[0].process {
            Process::ZooKeeper(zookeeper) => zookeeper,
            _ => unreachable!("node 0 is ZooKeeper"),
        }
    }
}
