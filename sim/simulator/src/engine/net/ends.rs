//! The client's end and the server's end of a simulated TCP connection. This module opens and closes each end, and
//! handles the packets that arrive there.

use super::Network;
use super::connection::{AcceptorEnd, Connection, OpenerEnd, Serving};
use super::rules::Verdict;
use crate::base::facts::EventId;
use crate::engine::packet::{Direction, Packet};
use crate::engine::schedule::scheduler::{Pending, Scheduler};
use crate::engine::schedule::work::Work;
use kafka::endpoint::Address;
use kafka::ids::{CallId, ConnectionId, NodeId};
use kafka::node::{Channel, ReplyTo};
use kafka::time::Time;

/// The outcome of a packet that reached a machine.
#[derive(Debug)]
pub(crate) enum Arrival {
    /// The packet is for the process on this node. The `Work` item holds the packet, and must still be added to the
    /// process's inbox.
    For(NodeId, Work),
    /// The machine's TCP stack handled the packet, so the process does not see it.
    Taken,
    /// The packet cannot be handled yet. Either the server is still handling an earlier request on the same connection,
    /// or the receiving machine is powered off.
    Waits,
    /// The packet is dropped, because the receiving end of its connection is closed.
    Nowhere(Packet),
}

/// The state of the machine at which a network packet arrives: whether it has power, and whether a process is
/// listening.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Machine {
    /// Whether the machine has power.
    pub powered: bool,
    /// Whether a process is listening for connections.
    pub listens: bool,
}

/// What a client process is told next after it has lost a connection: that an in-flight request failed, or that the
/// connection is closed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Loss {
    /// The request with this id has failed, because its connection was lost while the request was in flight. More
    /// notifications about the same connection may follow.
    Call(CallId),
    /// The client's connection to this server node is closed. The client process gets this notification last, after one
    /// failure notification for each request that was in flight.
    Channel(NodeId, Channel),
    /// The client process needs no further notification about the lost connection.
    Nothing,
}

/// The outcome of replying to a request.
#[derive(Debug)]
pub enum Replied {
    /// The server's end of the connection is closed, so no response is sent.
    Nothing,
    /// The server has finished handling this request. If the client expects a response, the response is sent. An
    /// injected fault may still hold or drop that response.
    Sent(Serving),
}

impl Network {
    /// Starts to open a TCP connection from the node `opener` to an address, at which it expects the node `to`. The
    /// [`Channel`] says what the connection is used for. The SYN packet is sent at time `at`.
    pub(crate) fn connect(
        &mut self,
        scheduler: &mut Scheduler,
        (opener, to, channel): (NodeId, NodeId, Channel),
        address: Option<Address>,
        at: Time,
    ) -> ConnectionId {
        let open = self.find(opener, to, channel);
        assert!(open.is_none(), "{opener} opens {channel:?} to {to}, which is already open or opening");
        let id = self.connections.open(opener, to, channel);
        self.channels[usize::from(opener.0)].push((to, channel, id));
        self.send_syn(scheduler, id, address, at);
        id
    }

    /// Opens a connection for a real client, which can have any number of connections to one broker.
    pub(crate) fn connect_external(
        &mut self,
        scheduler: &mut Scheduler,
        (opener, to): (NodeId, NodeId),
        address: Option<Address>,
        at: Time,
    ) -> ConnectionId {
        let id = self.connections.open(opener, to, Channel::Data);
        self.notify_connected(id);
        self.send_syn(scheduler, id, address, at);
        id
    }

    /// Sends the first SYN of a new connection. Without an address, the attempt fails on the opener's own machine.
    fn send_syn(&mut self, scheduler: &mut Scheduler, id: ConnectionId, address: Option<Address>, at: Time) {
        let connection = self.connections.get(id).expect("the connection is new");
        connection.address = address;
        if !self.addresses.is_untouched() {
            let listener = self.addresses.listener_of(connection.channel);
            self.last_attempts.insert((connection.opener, connection.wanted, listener), address);
        }
        if address.is_none() {
            connection.lane(Direction::Forward).abort();
            let error =
                Pending::Packet { connection: id, direction: Direction::Backward, packet: Packet::Refused };
            return scheduler.schedule(at, 0, scheduler.cause, error);
        }
        self.route(id, at);
        self.transmit(scheduler, id, Direction::Forward, Packet::Syn, at, Verdict::Send);
    }

    /// Closes a real client's end of a connection. The client no longer waits for any response.
    pub(crate) fn close_external(&mut self, scheduler: &mut Scheduler, id: ConnectionId, at: Time) {
        let Some(connection) = self.connections.get(id) else { return };
        connection.opener_end = OpenerEnd::Closed;
        connection.outstanding.clear();
        if !connection.broken {
            self.transmit(scheduler, id, Direction::Forward, Packet::Close, at, Verdict::Send);
        }
        self.connections.reap(id);
    }

    /// Returns the connection that the node `opener` has open, or is opening, to the node `to` for the given purpose
    /// ([`Channel`]).
    #[inline]
    pub(crate) fn find(&self, opener: NodeId, to: NodeId, channel: Channel) -> Option<ConnectionId> {
        let channels = &self.channels[usize::from(opener.0)];
        channels.iter().find(|(peer, name, _)| *peer == to && *name == channel).map(|(_, _, id)| *id)
    }

    /// Finds the open connection on which the client node `opener` can send a request to the server node `to`. If the
    /// request expects a response, `call` is its id, which is added to the connection's in-flight requests.
    ///
    /// Returns the connection id, the node that has accepted it, and a flag that is false if the client's machine
    /// already knows that the connection is broken. Returns `None` if there is no open connection.
    #[inline]
    pub(crate) fn call(
        &mut self,
        opener: NodeId,
        to: NodeId,
        channel: Channel,
        call: Option<CallId>,
    ) -> Option<(ConnectionId, NodeId, bool)> {
        let id = self.find(opener, to, channel)?;
        let connection = self.connections.get(id).expect("every open channel has a TCP connection");
        if connection.opener_end != OpenerEnd::Open {
            return None;
        }
        if let Some(call) = call {
            assert!(
                !connection.outstanding.contains(&call),
                "{opener} uses the request id {call:?} twice on one connection"
            );
            connection.outstanding.push_back(call);
        }
        Some((id, connection.acceptor, !connection.broken))
    }

    /// Closes a connection from the client's side.
    ///
    /// Returns the connection's id if requests were still in flight. The client process must then be told that they
    /// failed: add a [`Work::Lost`] to its inbox.
    pub(crate) fn disconnect(
        &mut self,
        scheduler: &mut Scheduler,
        opener: NodeId,
        to: NodeId,
        channel: Channel,
        at: Time,
    ) -> Option<ConnectionId> {
        let id = self.find(opener, to, channel)?;
        self.forget_channel(opener, id);
        let connection = self.connections.get(id).expect("every open channel has a TCP connection");
        connection.opener_end = OpenerEnd::Closed;
        let unanswered = !connection.outstanding.is_empty();
        if !connection.broken {
            self.transmit(scheduler, id, Direction::Forward, Packet::Close, at, Verdict::Send);
        }
        self.connections.reap(id);
        unanswered.then_some(id)
    }

    /// Marks a request as handled when the server responds to it.
    ///
    /// A server handles one request at a time on each connection. After this call, [`Network::next_waiting`] can return
    /// the connection's next request.
    pub(crate) fn reply(&mut self, node: NodeId, reply_to: ReplyTo) -> Replied {
        let Some(connection) = self.connections.get(reply_to.connection) else { return Replied::Nothing };
        assert!(
            connection.acceptor == node,
            "{node} responds on a connection that belongs to the server {}",
            connection.acceptor
        );
        if connection.acceptor_end != AcceptorEnd::Open {
            return Replied::Nothing;
        }
        match connection.serving.take() {
            Some(serving) if serving.ordinal == reply_to.ordinal => Replied::Sent(serving),
            serving => panic!(
                "{node} responds to request {reply_to:?}, but the request that it is handling is {serving:?}"
            ),
        }
    }

    /// Removes the oldest packet that waits at the server's end of a connection. Returns the id of the simulator event
    /// that sent it, and the packet as a work item for the server.
    #[inline]
    pub(crate) fn next_waiting(&mut self, id: ConnectionId) -> Option<(EventId, Work)> {
        let connection = self.connections.get(id)?;
        assert!(connection.serving.is_none(), "a connection serves one request at a time");
        let (cause, packet) = connection.waiting.pop_front()?;
        Some((cause, packet_to_work(connection, packet)))
    }

    /// Closes a connection from the side that accepted it.
    pub(crate) fn hang_up(&mut self, scheduler: &mut Scheduler, node: NodeId, id: ConnectionId, at: Time) {
        let Some(connection) = self.connections.get(id) else { return };
        assert!(
            connection.acceptor == node,
            "{node} closes the server end of a connection that belongs to {}",
            connection.acceptor
        );
        if connection.acceptor_end == AcceptorEnd::Open {
            self.send_fin_of_acceptor(scheduler, id, at);
            self.acceptor_gone(id);
        }
    }

    /// Tells the opener that the server closes a connection.
    pub(crate) fn send_fin_of_acceptor(&mut self, scheduler: &mut Scheduler, id: ConnectionId, at: Time) {
        self.transmit(scheduler, id, Direction::Backward, Packet::Close, at, Verdict::Send);
    }

    /// Closes the server's end of a connection and discards the packets that wait there.
    pub(crate) fn acceptor_gone(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get(id) {
            connection.acceptor_end = AcceptorEnd::Gone;
            connection.serving = None;
            connection.waiting.clear();
            self.connections.reap(id);
        }
    }

    /// Closes all connections of a process that has ended. If `silently` is true, its peers are not notified.
    pub(crate) fn process_gone(&mut self, scheduler: &mut Scheduler, node: NodeId, at: Time, silently: bool) {
        self.channels[usize::from(node.0)].clear();
        self.last_attempts.retain(|(opener, ..), _| *opener != node);
        for id in self.connections.ids(|connection| connection.opener == node) {
            let connection =
                self.connections.get(id).expect("the connection id was just read from the connection table");
            let closes = connection.opener_end != OpenerEnd::Closed && !connection.broken;
            connection.opener_end = OpenerEnd::Closed;
            connection.outstanding.clear();
            if closes && !silently {
                self.transmit(scheduler, id, Direction::Forward, Packet::Close, at, Verdict::Send);
            }
            self.connections.reap(id);
        }
        let accepted = |connection: &Connection| {
            connection.acceptor == node && connection.acceptor_end == AcceptorEnd::Open
        };
        for id in self.connections.ids(accepted) {
            if !silently {
                self.send_fin_of_acceptor(scheduler, id, at);
            }
            self.acceptor_gone(id);
        }
    }

    /// Resets every connection between two nodes. Returns the notifications for the processes that opened them.
    pub(crate) fn reset(
        &mut self,
        scheduler: &mut Scheduler,
        one: NodeId,
        other: NodeId,
        at: Time,
    ) -> Vec<(NodeId, Work)> {
        let between = |connection: &Connection| {
            let ends = (connection.opener, connection.acceptor);
            (ends == (one, other) || ends == (other, one)) && !connection.broken
        };
        let mut notifications = Vec::new();
        for id in self.connections.ids(between) {
            // Requests that the client has already sent still reach the server. The server sees the connection close
            // only after it has received those requests.
            self.transmit(scheduler, id, Direction::Forward, Packet::Close, at, Verdict::Send);
            let connection =
                self.connections.get(id).expect("the connection id was just read from the connection table");
            connection.broken = true;
            connection.lane(Direction::Backward).finished = true;
            connection.lane(Direction::Backward).backlog.clear();
            if connection.opener_end != OpenerEnd::Closed {
                let work = if connection.established { Work::Lost(id) } else { Work::ConnectFailed(id) };
                notifications.push((connection.opener, work));
            }
        }
        notifications
    }

    /// Returns whether any connection between two nodes is open or opening.
    pub(crate) fn are_connected(&self, one: NodeId, other: NodeId) -> bool {
        let between = |connection: &Connection| {
            let ends = (connection.opener, connection.acceptor);
            (ends == (one, other) || ends == (other, one)) && !connection.broken && !connection.is_over()
        };
        !self.connections.ids(between).is_empty()
    }

    /// Simulates the loss of a message by breaking its connection. TCP retransmits lost packets, so a message can be
    /// lost only together with its connection. Packets that were sent earlier still arrive, and then both ends see the
    /// connection close.
    pub(super) fn lose(&mut self, scheduler: &mut Scheduler, id: ConnectionId, at: Time) {
        let Some(connection) = self.connections.get(id).filter(|connection| !connection.broken) else {
            return; // The connection is already broken.
        };
        // Drop the responses that an injected fault is holding back. Otherwise the packet that closes the connection
        // would queue behind these responses, and reach the client late.
        connection.lane(Direction::Backward).backlog.retain(|parked| parked.held_by.is_none());
        for direction in [Direction::Forward, Direction::Backward] {
            self.transmit(scheduler, id, direction, Packet::Close, at, Verdict::Send);
        }
    }

    /// Times out a connection attempt that is still pending. Returns whether the connecting process must be notified.
    pub(crate) fn time_out(&mut self, scheduler: &mut Scheduler, id: ConnectionId, at: Time) -> bool {
        let Some(connection) = self.connections.get(id) else { return false };
        if connection.opener_end != OpenerEnd::Opening || connection.established || connection.broken {
            return false;
        }
        connection.broken = true;
        self.transmit(scheduler, id, Direction::Forward, Packet::Close, at, Verdict::Send);
        true
    }

    /// Handles a packet that reaches the receiving machine.
    #[inline]
    pub(crate) fn arrive(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        direction: Direction,
        packet: Packet,
        machine: Machine,
        at: Time,
    ) -> Arrival {
        if self.connections.get(id).is_none() {
            return Arrival::Nowhere(packet);
        }
        if !machine.powered {
            self.keep_unanswered(scheduler, (id, direction), packet, at);
            return Arrival::Waits;
        }
        match direction {
            Direction::Forward => self.arrive_at_acceptor(scheduler, id, packet, machine.listens, at),
            Direction::Backward => self.arrive_at_opener(scheduler, id, packet, at),
        }
    }

    fn arrive_at_acceptor(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        packet: Packet,
        listens: bool,
        at: Time,
    ) -> Arrival {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        if matches!(packet, Packet::Close) {
            self.links.close(connection.acceptor, connection.opener, id, at);
        }
        match (connection.acceptor_end, packet) {
            (AcceptorEnd::NotYet, Packet::Syn) => {
                let answer = if listens {
                    connection.acceptor_end = AcceptorEnd::Open;
                    Packet::SynAck
                } else {
                    Packet::Refused
                };
                self.transmit(scheduler, id, Direction::Backward, answer, at, Verdict::Send);
                Arrival::Taken
            }
            (AcceptorEnd::Open, packet) => {
                if connection.serving.is_some() || !connection.waiting.is_empty() {
                    connection.waiting.push_back((scheduler.cause, packet));
                    return Arrival::Waits;
                }
                Arrival::For(connection.acceptor, packet_to_work(connection, packet))
            }
            (_, Packet::Close) => Arrival::Taken,
            (_, packet) => {
                self.reset_closed_socket(scheduler, id, Direction::Backward, at);
                Arrival::Nowhere(packet)
            }
        }
    }

    fn arrive_at_opener(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        packet: Packet,
        at: Time,
    ) -> Arrival {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        let opener = connection.opener;
        if connection.broken || connection.opener_end == OpenerEnd::Closed {
            if !matches!(packet, Packet::Close | Packet::Refused) {
                self.reset_closed_socket(scheduler, id, Direction::Forward, at);
            }
            return Arrival::Nowhere(packet);
        }
        match packet {
            Packet::SynAck => {
                connection.established = true;
                Arrival::For(opener, Work::Connected(id))
            }
            Packet::Refused => {
                connection.broken = true;
                Arrival::For(opener, Work::ConnectFailed(id))
            }
            Packet::Close => {
                connection.broken = true;
                let work = if connection.established { Work::Lost(id) } else { Work::ConnectFailed(id) };
                Arrival::For(opener, work)
            }
            Packet::Response { call, response } => {
                Arrival::For(opener, Work::Response { connection: id, call, response })
            }
            Packet::Push(event) => Arrival::For(opener, Work::Pushed { connection: id, event }),
            Packet::Syn | Packet::Request { .. } => {
                unreachable!("only the connecting node sends SYN and requests")
            }
        }
    }

    /// Marks the client's end of a connection as open.
    ///
    /// Returns the server node and the connection's purpose, which are needed to notify the client process. Returns
    /// `None` if the client is no longer waiting for the connection.
    pub(crate) fn notify_connected(&mut self, id: ConnectionId) -> Option<(NodeId, Channel)> {
        let connection = self.connections.get(id)?;
        if connection.opener_end != OpenerEnd::Opening {
            return None;
        }
        connection.opener_end = OpenerEnd::Open;
        Some((connection.wanted, connection.channel))
    }

    /// Sends the ApiVersions response to a client that connected while the server process was paused. The server's
    /// machine accepted the TCP connection at that time, but the process could not respond until it resumed.
    pub(crate) fn greet(&mut self, scheduler: &mut Scheduler, id: ConnectionId, at: Time) {
        if self.as_accepted(id).is_some() && self.as_opened(id).is_some() {
            self.transmit(scheduler, id, Direction::Backward, Packet::SynAck, at, Verdict::Send);
        }
    }

    /// Closes the client's end of a failed connection attempt.
    ///
    /// Returns the server node and the connection's purpose, which are needed to notify the client process. Returns
    /// `None` if the client had already cancelled the attempt.
    pub(crate) fn notify_connect_failed(&mut self, id: ConnectionId) -> Option<(NodeId, Channel)> {
        let connection = self.connections.get(id)?;
        if connection.opener_end != OpenerEnd::Opening {
            return None;
        }
        connection.opener_end = OpenerEnd::Closed;
        let (opener, peer) = (connection.opener, (connection.wanted, connection.channel));
        self.forget_channel(opener, id);
        self.connections.reap(id);
        Some(peer)
    }

    /// Returns the next failure to report to the process that opened a lost connection. Each in-flight request is
    /// reported as failed first. The closing of the connection is reported last.
    pub(crate) fn next_loss_notification(&mut self, id: ConnectionId) -> Loss {
        let Some(connection) = self.connections.get(id) else { return Loss::Nothing };
        if let Some(call) = connection.outstanding.pop_front() {
            self.connections.reap(id);
            return Loss::Call(call);
        }
        if connection.opener_end != OpenerEnd::Open {
            return Loss::Nothing;
        }
        connection.opener_end = OpenerEnd::Closed;
        let (opener, to, channel) = (connection.opener, connection.wanted, connection.channel);
        self.forget_channel(opener, id);
        self.connections.reap(id);
        Loss::Channel(to, channel)
    }

    /// Completes an in-flight request when its response is delivered. Returns false if the request has already failed.
    #[inline]
    pub(crate) fn complete_call(&mut self, id: ConnectionId, call: CallId) -> bool {
        let Some(connection) = self.connections.get(id) else { return false };
        if connection.opener_end != OpenerEnd::Open {
            return false;
        }
        let is_next = connection.outstanding.front() == Some(&call);
        if is_next {
            connection.outstanding.pop_front();
        }
        is_next
    }

    /// Returns the node that a connection's opener wants and its purpose ([`Channel`]), or `None` if the client's end
    /// is not open.
    pub(crate) fn as_opened(&mut self, id: ConnectionId) -> Option<(NodeId, Channel)> {
        let connection = self.connections.get(id)?;
        (connection.opener_end == OpenerEnd::Open).then_some((connection.wanted, connection.channel))
    }

    /// Returns a connection's client node and purpose ([`Channel`]), or `None` if the server's end of the connection is
    /// not open.
    #[inline]
    pub(crate) fn as_accepted(&mut self, id: ConnectionId) -> Option<(NodeId, Channel)> {
        let connection = self.connections.get(id)?;
        (connection.acceptor_end == AcceptorEnd::Open).then_some((connection.opener, connection.channel))
    }

    fn forget_channel(&mut self, opener: NodeId, id: ConnectionId) {
        self.channels[usize::from(opener.0)].retain(|(_, _, connection)| *connection != id);
    }
}

/// Converts a packet that has arrived at a server into a work item for the server process: either a request to handle,
/// or a notification that the client has closed the connection.
fn packet_to_work(connection: &mut Connection, packet: Packet) -> Work {
    match packet {
        Packet::Request { call, version, expects_answer, request } => {
            let ordinal = connection.requests;
            connection.requests += 1;
            connection.serving = Some(Serving { ordinal, call, expects_answer });
            Work::Request { reply_to: ReplyTo { connection: connection.id, ordinal }, version, request }
        }
        Packet::Close => Work::PeerGone(connection.id),
        other => unreachable!("the connecting node does not send {other:?} on an open connection"),
    }
}
