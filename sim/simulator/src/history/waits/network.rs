//! Finds the causes that lie between two working nodes: TCP's backoff, addresses, listeners and DNS.

use super::cause::{Cause, CauseKind};
use super::scene::Scene;
use crate::engine::net::connection::Connection;
use crate::engine::net::reach::Obstacle;
use crate::history::ways::{Backoff, Way};

fn on_way(kind: CauseKind, way: Way) -> Cause {
    Cause { listener: Some(way.listener), ..kind.at(way.to).by(way.from) }
}

fn of_obstacle(obstacle: Obstacle, way: Way) -> Cause {
    let kind = match obstacle {
        Obstacle::Cut => CauseKind::Unreachable,
        Obstacle::ListenerBlocked => CauseKind::BlockedListener,
        Obstacle::StaleCache { answers: None } => CauseKind::CachedAddress,
        Obstacle::StaleCache { answers: Some(_) } | Obstacle::OtherNode(_) => CauseKind::WrongBroker,
        Obstacle::Vacant => CauseKind::VacantAddress,
        Obstacle::WrongHost => CauseKind::WrongListener,
        Obstacle::DnsOutage => CauseKind::DnsOutage,
        Obstacle::NotReady => CauseKind::NotReady,
    };
    on_way(kind, way)
}

fn of_backoff(backoff: Backoff, way: Way) -> Cause {
    match backoff {
        Backoff::AfterRepair => on_way(CauseKind::Retransmission, way),
        Backoff::Loss => on_way(CauseKind::PacketLoss, way),
    }
}

impl Scene<'_> {
    /// Returns the cause if nothing gets through on a way.
    pub(super) fn obstacle(self, way: Way) -> Option<Cause> {
        Some(of_obstacle(way.obstacle(&self.kernel.network, self.nodes.now)?, way))
    }

    /// Returns the cause if an address, a listener or DNS keeps a node from another.
    pub(super) fn obstacle_besides_cut(self, way: Way) -> Option<Cause> {
        self.obstacle(way).filter(|cause| cause.kind != CauseKind::Unreachable)
    }

    /// Like [`Scene::obstacle_besides_cut`], but also returns a wait for TCP's timer.
    pub(super) fn hindrance(self, way: Way) -> Option<Cause> {
        let backoff = || Some(of_backoff(way.backoff(&self.kernel.network, self.nodes)?, way));
        self.obstacle_besides_cut(way).or_else(backoff)
    }

    /// Like [`Scene::hindrance`], for one connection.
    pub(super) fn hindrance_on(self, connection: &Connection) -> Option<Cause> {
        let network = &self.kernel.network;
        let way = Way::of(connection, network);
        match network.obstacle_on(connection, self.nodes.now) {
            Some(Obstacle::Cut) => None,
            Some(obstacle) => Some(of_obstacle(obstacle, way)),
            None => Some(of_backoff(Backoff::of(connection, network, self.nodes)?, way)),
        }
    }

    /// Describes a cause of this file, which holds at present.
    pub(super) fn network_sentence(self, cause: Cause) -> String {
        let (Some(from), Some(to), Some(listener)) = (cause.waiting, cause.awaited, cause.listener) else {
            unreachable!("{cause:?} names its way");
        };
        let (way, network, now) = (Way { from, to, listener }, &self.kernel.network, self.nodes.now);
        match cause.kind {
            CauseKind::Retransmission => way.backoff_in_words(Backoff::AfterRepair, self.nodes),
            CauseKind::PacketLoss => way.backoff_in_words(Backoff::Loss, self.nodes),
            _ => {
                let own = network.connections.all().filter(|it| Way::of(it, network) == way);
                let of_connections = own.filter_map(|it| network.obstacle_on(it, now));
                let mut all = way.obstacle(network, now).into_iter().chain(of_connections);
                let obstacle = all.find(|obstacle| of_obstacle(*obstacle, way).kind == cause.kind);
                way.obstacle_in_words(obstacle.expect("the cause holds at present"), self.nodes)
            }
        }
    }
}
