//! Keeps the group members of real clients alive during a `skip` step. Their own heartbeats follow the wall clock, so
//! the session sends heartbeats for them, on separate connections of the same client.
//!
//! A heartbeat of the consumer protocol can change a member's epoch and assignment, which its client would not learn.
//! So the coordinator only renews the session of such a member.

use kafka::collections::SortedMap;
use kafka::command::NodeCommand;
use kafka::ids::{ConnectionId, NodeId};
use kafka::messages::heartbeat::HeartbeatRequest;
use kafka::messages::{ApiKey, Request};
use kafka::time::{Micros, Time};
use simulator::base::nodes::Status;
use simulator::engine::kernel::ExternalEvent;
use simulator::simulation::World;
use std::sync::Arc;

/// The time between two heartbeats of a member. It is below any usual `session.timeout.ms`.
const INTERVAL: Micros = Micros(1_000_000);

/// The most members on one connection that are kept alive.
const MOST_PER_CONNECTION: usize = 100;

#[derive(Default)]
pub(super) struct Heartbeats {
    /// The members that have used each connection of a real client.
    members: SortedMap<ConnectionId, Members>,
    /// The connection that the session uses in place of a real client's connection.
    substitutes: SortedMap<ConnectionId, ConnectionId>,
    /// The number of unanswered heartbeats on each of those connections that is still open.
    unanswered: SortedMap<ConnectionId, usize>,
    skip: Option<Skip>,
}

struct Members {
    /// The client's node and the coordinator's node.
    ends: (NodeId, NodeId),
    heartbeats: Vec<Beat>,
}

/// The heartbeat that keeps one member alive.
enum Beat {
    Classic(HeartbeatRequest),
    /// A member of a consumer group or a share group, by its group id and member id.
    Consumer(Arc<str>, Arc<str>),
}

impl Beat {
    fn member(&self) -> (&str, &str) {
        match self {
            Beat::Classic(heartbeat) => (&heartbeat.group, &heartbeat.member),
            Beat::Consumer(group, member) => (group, member),
        }
    }
}

struct Skip {
    next_round: Time,
    until: Time,
    /// The real clients whose group members get no heartbeats during the skip, so that their sessions can expire.
    expire: Vec<NodeId>,
}

impl Heartbeats {
    /// Remembers the heartbeat of the member that has sent a request. A new member sends SyncGroup first.
    pub fn on_request(&mut self, connection: ConnectionId, ends: (NodeId, NodeId), request: &Request) {
        let heartbeat = match request {
            Request::Heartbeat(heartbeat) => Beat::Classic(heartbeat.clone()),
            Request::ConsumerGroupHeartbeat(it) => Beat::Consumer(it.group.clone(), it.member.clone()),
            Request::ShareGroupHeartbeat(it) => Beat::Consumer(it.group.clone(), it.member.clone()),
            Request::SyncGroup(sync) => Beat::Classic(HeartbeatRequest {
                group: sync.group.clone(),
                generation: sync.generation,
                member: sync.member.clone(),
                instance: sync.instance.clone(),
            }),
            _ => return,
        };
        let known = &mut self
            .members
            .entry(connection)
            .or_insert(Members { ends, heartbeats: Vec::new() })
            .heartbeats;
        known.retain(|old| old.member() != heartbeat.member());
        known.insert(0, heartbeat);
        known.truncate(MOST_PER_CONNECTION);
    }

    pub fn on_client_closed(&mut self, connection: ConnectionId) {
        self.members.remove(&connection);
    }

    pub fn begin_skip(&mut self, now: Time, until: Time, expire: Vec<NodeId>) {
        let skip = self.skip.get_or_insert(Skip { next_round: now, until, expire: Vec::new() });
        skip.until = skip.until.max(until);
        skip.expire.extend(expire);
    }

    /// Returns the time at which [`Heartbeats::send_round`] is due.
    pub fn next_round(&self) -> Time {
        self.skip.as_ref().map_or(Time::NEVER, |skip| skip.next_round)
    }

    /// Sends a heartbeat for each member whose last one was answered. At the end of the skip, closes the connections.
    pub fn send_round(&mut self, world: &mut World) {
        let Some(skip) = self.skip.as_mut().filter(|skip| world.now() < skip.until) else {
            self.skip = None;
            self.unanswered.clear();
            for substitute in std::mem::take(&mut self.substitutes).into_values() {
                world.close_external(substitute);
            }
            return;
        };
        skip.next_round = skip.until.min(world.now() + INTERVAL);
        for (connection, Members { ends: (client, broker), heartbeats }) in &self.members {
            if skip.expire.iter().any(|node| node == client || Some(*node) == world.nodes.all_clients) {
                continue;
            }
            let is_reachable = world.nodes.slot(*broker).status == Status::Up
                && !world.kernel.network.links.is_cut(*client, *broker);
            let mut classic = Vec::new();
            for beat in heartbeats {
                match beat {
                    Beat::Classic(heartbeat) => classic.push(heartbeat),
                    Beat::Consumer(group, member) if is_reachable => {
                        world.submit(
                            *broker,
                            NodeCommand::RenewSession { group: group.clone(), member: member.clone() },
                        );
                    }
                    Beat::Consumer(..) => {}
                }
            }
            if classic.is_empty() {
                continue;
            }
            let open = self.substitutes.get(connection).filter(|known| self.unanswered.contains_key(known));
            let substitute =
                open.copied().unwrap_or_else(|| world.connect_as(*connection, (*client, *broker)));
            self.substitutes.insert(*connection, substitute);
            let unanswered = self.unanswered.entry(substitute).or_default();
            if *unanswered == 0 {
                *unanswered = classic.len();
                let version =
                    ApiKey::Heartbeat.newest_version(world.nodes.slot(*broker).era.release).unwrap_or(0);
                for heartbeat in classic {
                    world.send_external(substitute, version, heartbeat.clone().into());
                }
            }
        }
    }

    /// Handles a response on a connection that [`Heartbeats::send_round`] has opened, or its loss.
    pub fn on_arrival(&mut self, event: &ExternalEvent) {
        match event {
            ExternalEvent::Closed(connection) => _ = self.unanswered.remove(connection),
            ExternalEvent::Response(connection, _) => {
                self.unanswered.entry(*connection).and_modify(|unanswered| *unanswered -= 1);
            }
        }
    }
}
