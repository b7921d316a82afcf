//! The typed faults of the network in a Rust test: cuts, lost packets, addresses, listeners and DNS.

use super::driver::{Cluster, fail, span_of};
use super::faults::role;
use super::state::valid;
use super::steps::one;
use simulator::language::grammar::network::{Answer, HostWord, ListenerWord};
use simulator::language::grammar::step::{
    Advertise, Cut, DnsOutage, Link, NewAddress, Restart, SlowLink, Step,
};
use simulator::language::grammar::words::{Many, Role, Share};
use simulator::language::syntax::problem::Problem;
use std::fmt::Display;
use std::time::Duration;

/// What a cut link does with a packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CutKind {
    /// It drops the packet, so a request waits for its timeout.
    Silent,
    /// It answers with a TCP reset. A new connection is refused, and an established one fails at its next write.
    Reset,
    /// It answers with ICMP's "unreachable". A new connection fails at once, and an established one waits.
    Unreachable,
    /// A proxy accepts the data, and passes it on at the heal, even if its sender has closed the connection.
    Proxy,
}

/// A listener of a server, named after the nodes that connect to it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Listener {
    /// A broker's listener for producers, consumers and admin clients.
    Clients,
    /// A broker's listener for other brokers.
    Brokers,
    /// A KRaft controller's listener, or ZooKeeper's port.
    Controllers,
}

/// The host that a server advertises on a listener.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Host {
    /// The DNS name of its machine.
    Name,
    /// The IP address that its machine has when it starts.
    Address,
    /// An address that leads to the node wherever it runs, such as that of a Service in Kubernetes.
    Stable,
    /// `localhost`, which leads each node to its own machine.
    Localhost,
}

impl Listener {
    pub(super) fn word(self) -> ListenerWord {
        match self {
            Listener::Clients => ListenerWord::Clients,
            Listener::Brokers => ListenerWord::Brokers,
            Listener::Controllers => ListenerWord::Controllers,
        }
    }
}

impl Host {
    pub(super) fn word(self) -> HostWord {
        match self {
            Host::Name => HostWord::Name,
            Host::Address => HostWord::Address,
            Host::Stable => HostWord::Stable,
            Host::Localhost => HostWord::Localhost,
        }
    }
}

/// Faults of the network. Their nodes are named as in the other faults.
impl Cluster<'_> {
    /// Returns the nodes that a name stands for in a fault of the network.
    #[track_caller]
    fn nodes_called(&mut self, node: impl Display) -> Many<Role> {
        let name = node.to_string();
        self.run_own_code();
        let Some(executor) = self.executor.as_ref().filter(|_| self.application_named(&name).is_some())
        else {
            self.refuse_misspelt_application(&name);
            return one(role(name));
        };
        let mut clients = Vec::new();
        for node in executor.environment.nodes.borrow().iter().filter(|node| node.application == name) {
            // A paused application may have a client whose node does not exist yet.
            clients
                .extend(self.run.view().world.nodes.find(&node.name).map(|_| Role::Node(node.name.clone())));
        }
        if clients.is_empty() {
            fail(&format!("{name} has not created a client yet"));
        }
        Many(clients)
    }

    #[track_caller]
    fn cut_between(&mut self, node: impl Display, other: impl Display) -> Cut {
        Cut::between(self.nodes_called(node), self.nodes_called(other))
    }

    /// Cuts the network between two nodes, in both directions. It drops their packets silently.
    #[track_caller]
    pub fn cut(&mut self, node: impl Display, other: impl Display) {
        self.cut_with(node, other, CutKind::Silent);
    }

    /// Like [`Cluster::cut`], for any kind of cut.
    ///
    /// ```
    /// use std::time::Duration;
    /// use trial::library::CutKind;
    ///
    /// trial::cluster().era("4.4").topic("orders", 1, 3).check(|cluster| {
    ///     let leader = cluster.leader("orders-0");
    ///     cluster.cut_with("producer-1", leader, CutKind::Reset);
    ///     let record = cluster.produce("orders-0", "m1");
    ///     cluster.run_for(Duration::from_secs(14));
    ///     cluster.heal("producer-1", leader);
    ///     cluster.run_until_within(Duration::from_secs(3), |now| now.is_acked(record));
    /// });
    /// ```
    #[track_caller]
    pub fn cut_with(&mut self, node: impl Display, other: impl Display, kind: CutKind) {
        let answer = match kind {
            CutKind::Silent | CutKind::Proxy => None,
            CutKind::Reset => Some(Answer::Reset),
            CutKind::Unreachable => Some(Answer::Unreachable),
        };
        let cut = Cut { answer, proxy: kind == CutKind::Proxy, ..self.cut_between(node, other) };
        self.execute(Step::Cut(cut));
    }

    /// Drops the packets from one node to another. That also stops the acknowledgements of the other direction.
    #[track_caller]
    pub fn cut_one_way(&mut self, from: impl Display, to: impl Display) {
        let cut = Cut { one_way: true, ..self.cut_between(from, to) };
        self.execute(Step::Cut(cut));
    }

    /// Drops the packets of the connections that a node opens to one listener of a server, as a firewall does.
    #[track_caller]
    pub fn cut_listener(&mut self, from: impl Display, server: impl Display, listener: Listener) {
        let cut = Cut { listener: Some(listener.word()), ..self.cut_between(from, server) };
        self.execute(Step::Cut(cut));
    }

    /// Ends a cut between two nodes. TCP is not told, so blocked data arrives only with its next retransmission, which
    /// can take as long again as the cut.
    #[track_caller]
    pub fn heal(&mut self, node: impl Display, other: impl Display) {
        let link = Link { from: self.nodes_called(node), to: self.nodes_called(other) };
        self.execute(Step::Heal(link));
    }

    /// Cuts a node off from all brokers, controllers and clients, and from ZooKeeper.
    #[track_caller]
    pub fn isolate(&mut self, node: impl Display) {
        let Link { from, to } = self.links_of(&node.to_string());
        self.execute(Step::Cut(Cut::between(from, to)));
    }

    /// Ends all cuts between a node and the others.
    #[track_caller]
    pub fn reconnect(&mut self, node: impl Display) {
        let link = self.links_of(&node.to_string());
        self.execute(Step::Heal(link));
    }

    #[track_caller]
    fn links_of(&mut self, node: &str) -> Link {
        let from = self.nodes_called(node);
        let view = self.run.view();
        let mut others = view.other_nodes(valid(view.node(&from.0[0].to_string())));
        others.retain(|other| !from.0.contains(other));
        Link { from, to: Many(others) }
    }

    /// Makes the link between two nodes lose a share of its packets, such as `5%`, in both directions. `0%` ends that.
    #[track_caller]
    pub fn lose_packets(&mut self, node: impl Display, other: impl Display, share: &str) {
        let loss = Some(valid(Share::parse(share).map_err(Problem::new)));
        let (from, to) = (self.nodes_called(node), self.nodes_called(other));
        let link = SlowLink { from, to, latency: None, jitter: None, bandwidth: None, loss, one_way: false };
        self.execute(Step::SlowLink(link));
    }

    /// Starts a broker or a controller that is down at a new address, as Kubernetes starts a pod. Clients cannot reach
    /// a broker until `ready_after` has passed, which must be zero for a controller.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// trial::cluster().era("4.4").brokers(1).topic("orders", 1, 1).check(|cluster| {
    ///     cluster.stop("broker-0");
    ///     cluster.restart_at_new_address("broker-0", Duration::from_secs(15));
    ///     let record = cluster.produce("orders-0", "m1");
    ///     cluster.run_for(Duration::from_secs(14));
    ///     assert!(!cluster.now().is_acked(record));
    ///     cluster.run_until(|now| now.is_acked(record));
    /// });
    /// ```
    #[track_caller]
    pub fn restart_at_new_address(&mut self, node: impl Display, ready_after: Duration) {
        self.restart_at(node, Some(NewAddress::New), ready_after);
    }

    /// Starts a node that is down at the address at which another one ran before it went down or moved.
    #[track_caller]
    pub fn restart_at_address_of(&mut self, node: impl Display, other: impl Display) {
        self.restart_at(node, Some(NewAddress::FormerOf(role(other))), Duration::ZERO);
    }

    /// Starts a broker that is down. Brokers and controllers reach it at once, and clients after `ready_after`.
    #[track_caller]
    pub fn restart_ready_after(&mut self, broker: impl Display, ready_after: Duration) {
        self.restart_at(broker, None, ready_after);
    }

    #[track_caller]
    fn restart_at(&mut self, node: impl Display, address: Option<NewAddress>, ready_after: Duration) {
        let ready_after = if ready_after.is_zero() { None } else { Some(span_of(ready_after)) };
        self.execute(Step::Restart(Restart { node: role(node), address, ready_after }));
    }

    /// Changes the host that a broker advertises to clients or to brokers, from its next start on.
    ///
    /// ```
    /// use std::time::Duration;
    /// use trial::library::{Host, Listener};
    ///
    /// trial::cluster().era("4.4").topic_with_assignment("orders", &[&[0]]).check(|cluster| {
    ///     cluster.advertise("broker-0", Listener::Clients, Host::Localhost);
    ///     cluster.stop("broker-0");
    ///     cluster.start("broker-0");
    ///     let record = cluster.produce("orders-0", "m1");
    ///     cluster.run_for(Duration::from_secs(125));
    ///     assert_eq!(cluster.now().send_result(record), Some(Err("TimeoutException".to_owned())));
    /// });
    /// ```
    #[track_caller]
    pub fn advertise(&mut self, broker: impl Display, listener: Listener, host: Host) {
        let advertise = Advertise { node: role(broker), listener: listener.word(), host: host.word() };
        self.execute(Step::Advertise(advertise));
    }

    /// Makes every lookup of a name fail for a time, while the test goes on. Open connections and cached addresses
    /// still work. A client that is created meanwhile ends at once, so each of its calls fails.
    #[track_caller]
    pub fn dns_outage(&mut self, duration: Duration) {
        self.execute(Step::DnsOutage(DnsOutage { span: span_of(duration) }));
    }
}
