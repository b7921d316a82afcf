//! Facts, as the kernel tells them, and which of them need words.

pub use crate::world::facts::{Fact, MessageEvent};

use super::Zoom;
use super::client_lines;
use super::lines::{self, Scene, Wording};
use super::message_lines;
use crate::world::facts::{LifeEvent, Wait};
use kafka::era::Era;
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::zookeeper::{ZooKeeperAnswer, ZooKeeperRequest};
use kafka::messages::{Request, Response};
use kafka::node::{ChannelEvent, ExitReason};
use kafka::note::Note;

impl MessageEvent {
    /// From which zoom on it is told.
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
    /// Whether it was told before the event's step: the processes are still as they were.
    pub(super) fn is_before_step(&self) -> bool {
        matches!(
            self,
            Fact::Command(_)
                | Fact::Channel { .. }
                | Fact::Request { event: MessageEvent::Arrived, .. }
                | Fact::Response { event: MessageEvent::Arrived, .. }
        )
    }

    /// From which zoom on a message is told; nothing is said of other facts.
    #[inline]
    pub(super) fn zoom_of_message(&self) -> Option<Zoom> {
        match self {
            Fact::Request { event, .. } | Fact::Response { event, .. } => Some(event.zoom()),
            _ => None,
        }
    }

    /// The replica that it is about.
    pub(super) fn changed_replica(&self) -> Option<TopicPartition> {
        match self {
            Fact::Note(Note::Replica(partition, _)) => Some(*partition),
            _ => None,
        }
    }
}

/// A fact in words; none if nobody will look so closely.
pub(super) fn word(fact: &Fact<'_>, scene: &Scene<'_>) -> Option<Wording> {
    match fact {
        Fact::Note(note) => lines::note(note, scene),
        Fact::Delivery(delivery) => client_lines::delivery(delivery, scene),
        Fact::Life(life, exit) => Some(lines::plain(Zoom::Story, self::life(*life, *exit)?)),
        Fact::Request { to, request, event, .. } => {
            let is_ping = matches!(request, Request::ZooKeeper(ZooKeeperRequest::Ping));
            message(*to, *event, is_ping, scene, |era| match event {
                MessageEvent::Held | MessageEvent::Released => request.api().name_in(era).to_owned(),
                _ => message_lines::request(request, era),
            })
        }
        Fact::Response { to, response, event } => {
            let is_pong = matches!(response, Response::ZooKeeper(it) if it.answer == ZooKeeperAnswer::Pong);
            message(*to, *event, is_pong, scene, |era| match (event, response.api()) {
                (MessageEvent::Held | MessageEvent::Released, Some(api)) => {
                    format!("{} answer", api.name_in(era))
                }
                _ => message_lines::response(response, scene.names, era),
            })
        }
        Fact::Command(command) => {
            scene.tells(Zoom::Effects)?;
            Some(lines::plain(Zoom::Effects, format!("is asked: {command:?}")))
        }
        Fact::Waits(Wait { what, partition, why }) => {
            let of = partition.filter(|_| scene.many);
            let wording = lines::plain(Zoom::Story, format!("waits for {what}: {why}"));
            Some(Wording { of, once: true, ..wording })
        }
        Fact::Channel { to, channel, event } => {
            scene.tells(Zoom::Effects)?;
            let event = match event {
                ChannelEvent::Connected { .. } => "connected",
                ChannelEvent::Accepted => "accepted, but not answered",
                ChannelEvent::Failed => "could not connect",
                ChannelEvent::Disconnected => "disconnected",
            };
            let to = scene.nodes.name(*to);
            Some(lines::plain(Zoom::Effects, format!("{event}: {channel:?} to {to}")))
        }
    }
}

/// A message in words, with its fate.
fn message(
    to: NodeId,
    event: MessageEvent,
    says_it_lives: bool,
    scene: &Scene<'_>,
    text: impl Fn(&Era) -> String,
) -> Option<Wording> {
    // That a session lives is said again and again.
    let zoom = if says_it_lives { Zoom::Effects } else { event.zoom() };
    scene.tells(zoom)?;
    let (to, text) = (scene.nodes.name(to), text(scene.era()));
    let text = match event {
        MessageEvent::Sent => format!("→ {to}: {text}"),
        MessageEvent::Arrived => format!("{text} arrives at {to}"),
        MessageEvent::Held => format!("{text} is HELD on its way to {to}"),
        MessageEvent::Released => format!("{text} is released to {to}"),
        MessageEvent::Lost => format!("{text} is LOST on its way to {to}"),
    };
    Some(lines::plain(zoom, text))
}

fn life(life: LifeEvent, exit: Option<ExitReason>) -> Option<String> {
    let text = match (life, exit) {
        (LifeEvent::Started, _) => return None, // its own note says more
        (LifeEvent::Ended, None) => "is KILLED: its memory is gone, its page cache is not",
        (LifeEvent::Ended, Some(ExitReason::ShutDown)) => "stops cleanly",
        (LifeEvent::Ended, Some(ExitReason::NodeExists)) => {
            "EXITS: its znode of an earlier life is still there (NodeExists)"
        }
        (LifeEvent::Ended, Some(ExitReason::FollowerAheadOfLeader)) => {
            "HALTS: its log is longer than its leader's"
        }
        (LifeEvent::Ended, Some(ExitReason::LogDirectoryFailed)) => "HALTS: its log directory failed",
        (LifeEvent::Ended, Some(ExitReason::InconsistentBrokerId)) => {
            "EXITS: its log directory cannot be used"
        }
        (LifeEvent::Ended, Some(ExitReason::QuorumFailed)) => "HALTS: it cannot go on with its metadata log",
        (LifeEvent::Ended, Some(ExitReason::NotRegistered)) => {
            "EXITS: no controller has taken it in for a minute"
        }
        (LifeEvent::LostPower, _) => "LOSES POWER",
        (LifeEvent::DiskDamaged, _) => "its disk is DAMAGED",
    };
    Some(text.to_owned())
}
