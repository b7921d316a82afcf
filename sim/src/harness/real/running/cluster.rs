//! The processes of a real run: starts and ends them, and passes their bytes on as virtual time advances.

use super::clients::Clients;
use super::clocks::Clocks;
use super::log_files::LogFiles;
use super::metadata::Metadata;
use super::network::{Message, Network, Packet, take_frame, with_size};
use super::quorum_log::QuorumLog;
use super::shares::SharePartition;
use super::zookeeper_log::ZooKeeperLog;
use crate::harness::real::java::installation::OUT_OF_MEMORY;
use crate::harness::real::java::launcher::Launcher;
use crate::harness::real::layout::{DRIVER_PORT, Layout, NodeKind, ZOOKEEPER_PORT, broker_port, container};
use crate::harness::run_history::failover::Failovers;
use crate::host::{ConnectionId, Event, Exit, FileAccess, Host, ProcessEvent, ProcessId, Signal, Survivors};
use bytes::{Bytes, BytesMut};
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, TopicId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use kafka::wire::peer::Struct;
use serde_json::Value;
use simulator::base::spec::DiskSpec;
use simulator::engine::net::link::CutKind;
use simulator::language::syntax::problem::Problem;
use std::collections::VecDeque;
use std::fmt::{Display, Write};
use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::time::Duration;
use xxhash_rust::xxh3::Xxh3;

/// The virtual time that a process usually needs to act on a message. Conditions are evaluated again after it.
const REACTION: Micros = Micros(400);

/// How often conditions are evaluated while no message is sent, since timers change a node too.
pub(super) const TICK: Micros = Micros(50_000);

/// A node's running process.
pub(super) struct Process {
    pub id: ProcessId,
    pub is_paused: bool,
    /// The epoch in which the process was the active controller when it was last paused.
    controller_epoch_at_pause: Option<i32>,
    /// Whether a server has got a connection.
    has_listened: bool,
    is_terminating: bool,
    /// The connection of a client's driver, or that on which a broker is probed.
    pub connection: Option<ConnectionId>,
    received: BytesMut,
    /// The commands that wait until the driver has connected.
    unsent: Vec<Bytes>,
    pub awaits_response: bool,
    pub response: Option<Bytes>,
    /// When the process has last sent or received a message, which makes earlier answers stale.
    pub last_message: Time,
    /// The last response to each probe, with the time of its request.
    pub answers: SortedMap<Bytes, (Time, Struct)>,
}

/// The ids of the network's ends that are no connections of the host begin here.
pub(crate) const FIRST_OUTSIDE_END: ConnectionId = 1 << 62;

/// Something that concerns a client outside the cluster's host.
pub(crate) enum OutsideEvent {
    /// A packet has arrived at an end from [`FIRST_OUTSIDE_END`] on.
    Arrived(ConnectionId, Packet),
    /// A broker has sent a packet on a connection of [`RealCluster::connect_directly`].
    Sent(ConnectionId, Packet),
}

pub(crate) struct RealCluster<'a> {
    pub host: Box<dyn Host + 'a>,
    pub launcher: &'a Launcher<'a>,
    pub layout: &'a Layout,
    pub clocks: Clocks,
    /// The path at which the processes see the launcher's directory.
    seen_root: PathBuf,
    pub(super) processes: SortedMap<NodeId, Process>,
    pub network: Network,
    /// The broker and the incomplete frame of each direct connection.
    direct: SortedMap<ConnectionId, (NodeId, BytesMut)>,
    /// No time passes while this has events.
    pub outside: VecDeque<OutsideEvent>,
    pub clients: Clients,
    pub metadata: Metadata,
    /// The generation of the last successful JoinGroup response of each group.
    pub(super) generations: SortedMap<String, i32>,
    /// The share-partitions, by group, topic and partition.
    pub shares: SortedMap<(String, TopicId, i32), SharePartition>,
    /// The number of logins of each user that a broker has refused.
    pub refused_logins: SortedMap<String, u64>,
    pub failovers: Failovers,
    /// The time that each broker needs to load a segment or to close a log, if the scenario gives one.
    pub segment_costs: SortedMap<NodeId, Duration>,
    /// The number of probes that a running client or a listening broker has not answered.
    pub unanswered_probes: u64,
    /// The hash of all messages and reports, with their times.
    pub hash: Xxh3,
    /// The steps, messages and reports so far, for `--keep`.
    pub journal: String,
    /// Why the run cannot continue.
    failure: Option<Problem>,
}

impl<'a> RealCluster<'a> {
    /// Declares the ports and the disks, and starts no process.
    pub fn new(
        mut host: Box<dyn Host + 'a>,
        launcher: &'a Launcher<'a>,
        seen_root: PathBuf,
        network: Network,
        disks: &DiskSpec,
    ) -> io::Result<RealCluster<'a>> {
        let layout = launcher.layout;
        host.listen((Ipv4Addr::LOCALHOST, DRIVER_PORT).into())?;
        host.relay_own_connections();
        let write_back = disks.written_back.map_or(Duration::MAX, |span| Duration::from_micros(span.0));
        for node in layout.processes() {
            host.set_disk(container(node), &launcher.disk(node), write_back)?;
            for port in layout.ports(node) {
                host.declare((Ipv4Addr::LOCALHOST, port).into())?;
            }
        }
        let directory = |node| launcher.log_directories(node).remove(0);
        let metadata = match layout.select(|kind| kind == NodeKind::ZooKeeper).first() {
            Some(zookeeper) => Metadata::ZooKeeper(ZooKeeperLog::new(directory(*zookeeper))),
            None => {
                let voters = layout.select(NodeKind::is_voter).into_iter();
                let directories = voters.filter_map(|node| Some((layout.kind(node).id()?, directory(node))));
                Metadata::Quorum(Box::new(QuorumLog::new(directories.collect())))
            }
        };
        Ok(RealCluster {
            host,
            launcher,
            layout,
            clocks: Clocks::default(),
            seen_root,
            processes: SortedMap::new(),
            network,
            direct: SortedMap::new(),
            outside: VecDeque::new(),
            clients: Clients::default(),
            metadata,
            generations: SortedMap::new(),
            shares: SortedMap::new(),
            refused_logins: SortedMap::new(),
            failovers: Failovers::default(),
            segment_costs: SortedMap::new(),
            unanswered_probes: 0,
            hash: Xxh3::new(),
            journal: String::new(),
            failure: None,
        })
    }

    pub fn now(&self) -> Time {
        Time(self.host.now().as_micros() as u64)
    }

    /// Returns the date that the application of a node sees, in milliseconds since 1970.
    pub fn date_of(&self, node: NodeId) -> i64 {
        self.host.date() + self.clocks.offset(node, self.now())
    }

    pub fn log(&mut self, text: impl Display) {
        let now = self.now().0;
        writeln!(self.journal, "{:4}.{:06} {text}", now / 1_000_000, now % 1_000_000)
            .expect("a string has room");
    }

    /// Ends the run with an error.
    pub fn fail(&mut self, what: String) {
        self.failure.get_or_insert(Problem::new(what));
    }

    pub fn is_running(&self, node: NodeId) -> bool {
        self.processes.contains_key(&node)
    }

    pub fn is_paused(&self, node: NodeId) -> bool {
        self.processes.get(&node).is_some_and(|process| process.is_paused)
    }

    /// Returns whether a server listens on any of its ports.
    pub fn is_listening(&self, node: NodeId) -> bool {
        let Some(process) = self.processes.get(&node) else { return false };
        self.layout.ports(node).into_iter().any(|port| self.host.is_listening(process.id, port))
    }

    /// Returns whether a node listens as a broker. The controller of a combined node listens earlier.
    pub fn accepts_clients(&self, node: NodeId) -> bool {
        self.processes.get(&node).is_some_and(|process| self.host.is_listening(process.id, broker_port(node)))
    }

    /// Returns whether a broker is registered, and listens.
    pub fn is_serving(&self, node: NodeId) -> bool {
        self.layout.kind(node).id().is_some_and(|id| self.metadata.is_registered(id))
            && self.accepts_clients(node)
    }

    /// Returns whether a server has closed its ports by itself, but has not exited.
    pub fn hangs(&self, node: NodeId) -> bool {
        self.processes.get(&node).is_some_and(|process| process.has_listened && !process.is_terminating)
            && !self.is_listening(node)
    }

    /// Returns the leader of a partition according to the cluster metadata.
    pub fn leader(&self, partition: TopicPartition) -> Option<NodeId> {
        self.layout.with_id(self.metadata.state(partition)?.leader)
    }

    /// Returns the running node that considers itself the active controller. A paused one has not noticed a successor.
    pub fn controller(&self) -> Option<NodeId> {
        let elected = self.metadata.controller().and_then(|(id, _)| self.layout.with_id(id));
        let paused = self.processes.iter().filter(|(_, process)| process.is_paused);
        let former =
            paused.filter_map(|(node, process)| Some((process.controller_epoch_at_pause?, *node))).max();
        elected.filter(|node| self.is_running(*node)).or(former.map(|(_, node)| node))
    }

    pub fn log_files(&self, broker: NodeId, partition: TopicPartition) -> Option<LogFiles> {
        let mut places =
            self.launcher.log_directories(broker).into_iter().map(|top| top.join(partition.to_string()));
        places.find(|place| place.is_dir()).map(LogFiles::list)
    }

    pub fn start(&mut self, node: NodeId) -> io::Result<()> {
        assert!(!self.is_running(node), "a node has one process");
        self.network.power_on(node);
        self.update_reachability();
        self.slow_down_logs(node, FileAccess::Open);
        let (command, output) = self.launcher.command(node, &self.seen_root)?;
        let process = Process {
            id: self.host.spawn(command, Some(output), container(node))?,
            is_paused: false,
            controller_epoch_at_pause: None,
            has_listened: false,
            is_terminating: false,
            connection: None,
            received: BytesMut::new(),
            unsent: Vec::new(),
            awaits_response: false,
            response: None,
            last_message: Time::ZERO,
            answers: SortedMap::new(),
        };
        self.processes.insert(node, process);
        if self.layout.kind(node).is_client() {
            self.command(node, &self.launcher.first_command(node));
        }
        Ok(())
    }

    /// Does nothing if the node is down.
    pub fn signal(&mut self, node: NodeId, signal: Signal) {
        let Some(process) = self.processes.get_mut(&node) else { return };
        self.host.signal(process.id, signal);
        match signal {
            Signal::Kill => self.forget_process(node),
            Signal::Pause => {
                let own =
                    self.metadata.controller().filter(|(id, _)| self.layout.kind(node).id() == Some(*id));
                process.controller_epoch_at_pause = own.map(|(_, epoch)| epoch);
                process.is_paused = true;
            }
            Signal::Resume => process.is_paused = false,
            Signal::Terminate if process.is_terminating => {}
            Signal::Terminate => {
                process.is_terminating = true;
                self.slow_down_logs(node, FileAccess::Sync);
            }
        }
    }

    fn forget_process(&mut self, node: NodeId) {
        if let Some(connection) = self.processes.remove(&node).and_then(|process| process.connection) {
            self.host.close(connection);
        }
        self.clients.on_end_of_process(node, self.now());
        self.failovers.on_end_of_process(node, self.now());
    }

    pub fn power_off(&mut self, node: NodeId, survivors: Survivors) -> io::Result<()> {
        self.network.power_off(node);
        self.update_reachability();
        self.signal(node, Signal::Kill);
        self.host.lose_unsynced(container(node), survivors)
    }

    pub fn set_cut(&mut self, from: NodeId, to: NodeId, cut: Option<CutKind>) {
        self.network.set_cut(from, to, cut, self.now());
        self.update_reachability();
    }

    fn update_reachability(&mut self) {
        for from in self.layout.processes() {
            for to in self.layout.all() {
                for port in self.layout.ports(to) {
                    let address = (Ipv4Addr::LOCALHOST, port).into();
                    self.host.set_reach_from(container(from), address, self.network.reach(from, to));
                }
            }
        }
    }

    /// Connects to a broker without the network. Returns `None` if it does not listen.
    pub fn connect_directly(&mut self, broker: NodeId) -> Option<ConnectionId> {
        let connection = self.host.connect(self.processes.get(&broker)?.id, broker_port(broker))?;
        self.direct.insert(connection, (broker, BytesMut::new()));
        Some(connection)
    }

    /// Gives the network the bytes that one of its ends sends.
    pub fn transmit(&mut self, end: ConnectionId, bytes: &[u8]) {
        for message in self.network.receive(end, bytes, self.now()) {
            self.on_message(&message);
        }
    }

    /// Sends a command to the driver of a client, unless that is down.
    pub fn command(&mut self, node: NodeId, command: &Value) {
        let Some(process) = self.processes.get_mut(&node) else { return };
        let line = Bytes::from(format!("{command}\n"));
        match process.connection {
            Some(connection) => self.host.send(connection, vec![line]),
            None => process.unsent.push(line),
        }
    }

    /// Delivers the messages that are due, and lets the processes run until a condition may have changed, but at most
    /// until `until`.
    pub fn advance(&mut self, until: Time) -> Result<(), Problem> {
        let mut until = until.min(self.now() + TICK);
        if self.clocks.are_changed() {
            for node in self.layout.processes() {
                let offset = self.clocks.offset_of_process(node, self.layout.kind(node), self.now());
                self.host.set_clock_offset(container(node), offset);
            }
        }
        while let Some((connection, node, packet)) = self.network.take_arrived(self.now()) {
            self.note_message(node);
            until = until.min(self.now() + REACTION);
            match packet {
                _ if connection >= FIRST_OUTSIDE_END => {
                    self.outside.push_back(OutsideEvent::Arrived(connection, packet))
                }
                Packet::Frame(frame) => self.host.send(connection, with_size(frame)),
                Packet::Close => self.host.close_when_sent(connection),
            }
        }
        while self.outside.is_empty()
            && let Some(event) = self.next_event(until.min(self.network.next_arrival()))
        {
            if matches!(event, Event::Received(..) | Event::Process(_, ProcessEvent::Exited(_))) {
                until = until.min(self.now() + REACTION);
            }
            self.handle(event);
        }
        self.failure.clone().map_or_else(|| self.metadata.refresh(), Err)?;
        if self.layout.has_quorum
            && let Some((id, epoch)) = self.metadata.controller()
            && let Some(node) = self.layout.with_id(id).filter(|node| self.is_running(*node))
        {
            self.failovers.on_controller(node, epoch, self.now());
        }
        Ok(())
    }

    pub(super) fn next_event(&mut self, until: Time) -> Option<Event> {
        if self.failure.is_some() {
            return None;
        }
        // A turn can end after `until`, and what it has sent must still be taken.
        self.host.wait(Duration::from_micros(until.max(self.now()).0))
    }

    fn note_message(&mut self, node: NodeId) {
        let now = self.now();
        if let Some(process) = self.processes.get_mut(&node) {
            process.last_message = now;
        }
    }

    fn node_where(&self, is_wanted: impl Fn(&Process) -> bool) -> Option<NodeId> {
        self.processes.iter().find(|(_, process)| is_wanted(process)).map(|(node, _)| *node)
    }

    fn node_of(&self, id: ProcessId) -> NodeId {
        self.node_where(|process| process.id == id)
            .expect("the host reports only processes that were not killed")
    }

    pub(super) fn process(&mut self, node: NodeId) -> &mut Process {
        self.processes.get_mut(&node).expect("the node is running")
    }

    pub(super) fn handle(&mut self, event: Event) {
        let now = self.now();
        match event {
            Event::Connected { connection, process, .. } => {
                let driver = self.process(self.node_of(process.expect("virtual time knows who connects")));
                driver.connection = Some(connection);
                let unsent = std::mem::take(&mut driver.unsent);
                self.host.send(connection, unsent);
            }
            Event::Relayed { address, client, server } => {
                let [client, server] =
                    [client, server].map(|(connection, process)| (connection, self.node_of(process)));
                self.process(server.1).has_listened = true;
                self.network.connect(client, server, address.port() != ZOOKEEPER_PORT, now);
            }
            Event::Received(connection, bytes) => {
                self.hash.update(&now.0.to_le_bytes());
                self.hash.update(&bytes);
                if let Some((broker, received)) = self.direct.get_mut(&connection) {
                    received.extend_from_slice(&bytes);
                    while let Some(frame) = take_frame(received) {
                        self.outside.push_back(OutsideEvent::Sent(connection, Packet::Frame(frame)));
                    }
                    let broker = *broker;
                    return self.note_message(broker);
                }
                match self.node_where(|process| process.connection == Some(connection)) {
                    Some(node) => self.on_own_connection(node, &bytes),
                    None => self.transmit(connection, &bytes),
                }
            }
            Event::InputEnded(connection) => {
                self.host.close(connection);
                match self.node_where(|process| process.connection == Some(connection)) {
                    Some(node) => {
                        let process = self.process(node);
                        process.connection = None;
                        process.awaits_response = false;
                        process.received.clear();
                    }
                    None if self.direct.contains_key(&connection) => {
                        self.outside.push_back(OutsideEvent::Sent(connection, Packet::Close));
                    }
                    None => self.network.close(connection, now),
                }
            }
            Event::Process(process, ProcessEvent::Exited(exit)) => self.on_exit(self.node_of(process), exit),
            Event::Stop(_) => self.failure = Some(Problem::new("the run was interrupted")),
            Event::Process(..) | Event::Drained(_) => {}
        }
    }

    fn on_exit(&mut self, node: NodeId, exit: Exit) {
        self.log(format!("{} exits: {exit:?}", self.layout.name(node)));
        self.forget_process(node);
        // Kafka itself exits with 1 after a fatal error, which is a result of the scenario.
        let has_crashed = matches!(exit, Exit::Code(OUT_OF_MEMORY))
            || self.layout.kind(node).is_client() && exit != Exit::Code(0);
        if has_crashed {
            self.failure = Some(self.launcher.failure(node, "has crashed"));
        }
    }

    /// Takes the reports of a driver, or the response to a probe.
    fn on_own_connection(&mut self, node: NodeId, bytes: &[u8]) {
        self.process(node).received.extend_from_slice(bytes);
        if !self.layout.kind(node).is_client() {
            let process = self.process(node);
            process.response = take_frame(&mut process.received);
            process.awaits_response = process.response.is_none();
            return;
        }
        let name = self.layout.name(node);
        while let Some(end) = self.process(node).received.iter().position(|byte| *byte == b'\n') {
            let line = self.process(node).received.split_to(end + 1);
            self.log(format_args!("{name}: {}", String::from_utf8_lossy(&line).trim_end()));
            let report = serde_json::from_slice(&line).expect("the driver and this module have one protocol");
            if let Err(exception) = self.clients.on_report(node, report, self.now()) {
                self.failure =
                    Some(Problem::new(format!("on real Kafka, {name} has ended with {exception}")));
            }
        }
    }

    fn on_message(&mut self, message: &Message) {
        self.note_message(message.from);
        let Some(request) = &message.request else { return };
        let [from, to] = [message.from, message.to].map(|node| self.layout.name(node));
        let kind = if message.is_response { "response" } else { "request" };
        self.log(format_args!(
            "  {from} → {to}: {} {kind}, {} bytes",
            request.api.name(),
            message.frame.len()
        ));
        let is_followed = matches!(
            request.api,
            ApiKey::SaslAuthenticate
                | ApiKey::JoinGroup
                | ApiKey::ReadShareGroupState
                | ApiKey::WriteShareGroupState
        );
        if message.is_response
            && is_followed
            && let Err(refusal) = self.follow(request, message)
        {
            self.failure =
                Some(Problem::new(format!("Trial cannot read a message of this Kafka: {refusal}")));
        }
    }
}
