//! Converts the facts that the simulator kernel reports into lines of the story.

pub use crate::base::facts::{Fact, MessageEvent};

use super::news::Damage;
use super::wording::plain;
use super::wording::{LineContext, Wording};
use super::{Zoom, client_lines, lines, message_lines};
use crate::base::facts::{LifeEvent, Wait};
use kafka::era::Era;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::messages::zookeeper::{ZooKeeperAnswer, ZooKeeperRequest};
use kafka::messages::{Request, Response};
use kafka::node::{ChannelEvent, ExitReason};
use kafka::note::{Decided, Note, ReplicaNote};

impl MessageEvent {
    /// Returns the lowest level of detail at which the run's output shows this network event.
    #[inline]
    fn zoom(self) -> Zoom {
        match self {
            MessageEvent::Held | MessageEvent::Released => Zoom::Story,
            MessageEvent::Sent | MessageEvent::Lost => Zoom::Messages,
            MessageEvent::Arrived => Zoom::Effects,
        }
    }
}

impl Fact<'_> {
    /// Returns whether this fact is recorded before the node reacts to it, so that the node's state has not changed
    /// yet. The arrival of a request is an example.
    pub(super) fn is_before_step(&self) -> bool {
        matches!(
            self,
            Fact::Command(_)
                | Fact::Channel { .. }
                | Fact::Request { event: MessageEvent::Arrived, .. }
                | Fact::Response { event: MessageEvent::Arrived, .. }
        )
    }

    /// Returns the lowest level of detail that prints this message, or `None` if the fact is not about a message.
    #[inline]
    pub(super) fn zoom_of_message(&self) -> Option<Zoom> {
        match self {
            Fact::Request { event, .. } | Fact::Response { event, .. } => Some(event.zoom()),
            _ => None,
        }
    }

    /// If this fact was reported by a replica, such as a log truncation, returns the replica's partition.
    pub(super) fn changed_replica(&self) -> Option<TopicPartition> {
        match self {
            Fact::Note(Note::Replica(partition, _)) => Some(*partition),
            _ => None,
        }
    }
}

/// Returns the printed line for a fact. Returns `None` if the event has no line at the level of detail that is being
/// recorded.
pub(super) fn word(fact: &Fact<'_>, context: &LineContext<'_>) -> Option<Wording> {
    match fact {
        Fact::Note(note) => lines::note(note, context),
        Fact::Delivery(delivery) => client_lines::delivery(delivery, context),
        Fact::Life(life, exit) => {
            let is_ahead = *exit == Some(ExitReason::FollowerAheadOfLeader);
            let decided = is_ahead.then(|| Decided::by(context.era().rules.follower_out_of_range));
            Some(Wording { decided, ..plain(Zoom::Story, self::life(*life, *exit, context)?) })
        }
        Fact::Request { to, request, event, .. } => {
            let is_ping = matches!(request, Request::ZooKeeper(ZooKeeperRequest::Ping));
            message(*to, *event, is_ping, context, |era| match event {
                MessageEvent::Held | MessageEvent::Released => request.api().name_in(era).to_owned(),
                _ => message_lines::request(request, era),
            })
        }
        Fact::Response { to, response, event } => {
            let is_pong = matches!(response, Response::ZooKeeper(it) if it.answer == ZooKeeperAnswer::Pong);
            message(*to, *event, is_pong, context, |era| match (event, response.api()) {
                (MessageEvent::Held | MessageEvent::Released, Some(api)) => {
                    format!("{} response", api.name_in(era))
                }
                _ => message_lines::response(response, context.names, era),
            })
        }
        Fact::Command(command) => {
            context.if_recorded(Zoom::Effects)?;
            Some(plain(Zoom::Effects, format!("receives command {command:?}")))
        }
        Fact::Waits(Wait { what: awaited_event, partition, why: reason }) => {
            let of = partition.filter(|_| context.many);
            let wording = plain(Zoom::Story, format!("waits for {awaited_event}: {reason}"));
            Some(Wording { of, once: true, ..wording })
        }
        Fact::Channel { to, channel, event } => {
            context.if_recorded(Zoom::Effects)?;
            let connection_state = match event {
                ChannelEvent::Connected { .. } => "connected",
                ChannelEvent::Accepted => "connection accepted, but the peer does not respond",
                ChannelEvent::Failed => "could not connect",
                ChannelEvent::Disconnected => "disconnected",
            };
            let peer = context.nodes.name(*to);
            Some(plain(
                Zoom::Effects,
                format!("{connection_state}: {connection_type:?} to {peer}", connection_type = channel),
            ))
        }
    }
}

/// Returns the printed line for an event of a network message. A message can be sent, delivered or lost. It can also be
/// held back by an injected fault, and released when the fault ends.
fn message(
    to: NodeId,
    event: MessageEvent,
    is_ping: bool,
    context: &LineContext<'_>,
    text: impl Fn(&Era) -> String,
) -> Option<Wording> {
    // ZooKeeper pings are so frequent that they are printed only at the highest level of detail.
    let zoom = if is_ping { Zoom::Effects } else { event.zoom() };
    context.if_recorded(zoom)?;
    let (destination, message) = (context.nodes.name(to), text(context.era()));
    let text = match event {
        MessageEvent::Sent => format!("→ {destination}: {message}"),
        MessageEvent::Arrived => format!("{message} arrives at {destination}"),
        MessageEvent::Held => format!("{message} is HELD on its way to {destination}"),
        MessageEvent::Released => format!("{message} is no longer held, and continues to {destination}"),
        MessageEvent::Lost => format!("{message} is LOST on its way to {destination}"),
    };
    Some(plain(zoom, text))
}

fn life(life: LifeEvent, exit: Option<ExitReason>, context: &LineContext<'_>) -> Option<String> {
    let is_client = context.nodes.slot(context.node).process.is_client();
    let text = match (life, exit) {
        (LifeEvent::Started, _) => return None, // The process reports its own start, in more detail.
        (LifeEvent::Ended, None) if is_client => "is KILLED: loses its memory",
        (LifeEvent::Ended, None) => "is KILLED: loses its memory, but not the page cache",
        (LifeEvent::Ended, Some(reason)) => match exit_in_words(reason) {
            Some((verb, why)) => return Some(format!("{verb}: {why}")),
            None => "stops cleanly",
        },
        (LifeEvent::LostPower, _) => "LOSES POWER",
        (LifeEvent::DiskDamaged, _) => match context.news.damage {
            Damage::File => "its disk is DAMAGED",
            Damage::EmptyDisk => "its disk is EMPTY: all its stored data is lost",
            Damage::EmptyDirectory => "one of its log directories is EMPTY: the data in it is lost",
        },
    };
    Some(text.to_owned())
}

/// Returns the verb and the reason for an exit of a process, or `None` for a clean shutdown.
pub(crate) fn exit_in_words(reason: ExitReason) -> Option<(&'static str, &'static str)> {
    Some(match reason {
        ExitReason::ShutDown => return None,
        ExitReason::NodeExists => {
            ("EXITS", "the znode of its previous incarnation still exists (NodeExists)")
        }
        ExitReason::FollowerAheadOfLeader => {
            ("HALTS", "its log is longer than its leader's, and unclean.leader.election.enable is false")
        }
        ExitReason::LogDirectoryFailed => ("HALTS", "its log directory failed"),
        ExitReason::InconsistentBrokerId => ("EXITS", "its log directory cannot be used"),
        ExitReason::EndpointTaken => ("EXITS", "another broker has registered its advertised address"),
        ExitReason::NoBootstrapServer => ("EXITS", "no host of bootstrap.servers can be resolved"),
        ExitReason::NoZooKeeper => ("EXITS", "it could not connect to ZooKeeper when it started"),
        ExitReason::QuorumFailed => ("HALTS", "fatal error in its metadata log"),
        ExitReason::NotRegistered => {
            ("EXITS", "it could not register with a controller within initial.broker.registration.timeout.ms")
        }
    })
}

/// Returns whether an application can notice an event of a replica, and no other line reports it.
pub(super) fn is_noticeable(note: &ReplicaNote) -> bool {
    match note {
        ReplicaNote::Recovered { cut_bytes, .. } => *cut_bytes > 0,
        ReplicaNote::LogStartRaised { leader, .. } => *leader == BrokerId::NONE,
        ReplicaNote::BecameLeader { .. }
        | ReplicaNote::BecameFollower { .. }
        | ReplicaNote::KeptFollowing { .. }
        | ReplicaNote::ControlRefused { .. }
        | ReplicaNote::LeaderUnavailable { .. }
        | ReplicaNote::AskedEpochEnd { .. }
        | ReplicaNote::ToldEpochEnd { .. }
        | ReplicaNote::FoundDivergence { .. }
        | ReplicaNote::IsrProposed { .. }
        | ReplicaNote::IsrChangeRefused { .. }
        | ReplicaNote::ProduceRefused { .. }
        | ReplicaNote::ReadRefused { .. }
        | ReplicaNote::Stopped { .. }
        | ReplicaNote::LogCreated { .. }
        | ReplicaNote::SegmentRolled { .. }
        | ReplicaNote::SegmentsDeleted { .. } => false,
        _ => true,
    }
}
