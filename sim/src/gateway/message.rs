//! What the gateway reports.

use super::control::{Call, Caller};
use super::system_ports::Notice;
use crate::host::{ConnectionId, ProcessEvent, ProcessId, Stop};
use bytes::Bytes;
use kafka::ids::BrokerId;
use serde::{Deserialize, Serialize};
use simulator::base::part_name::PartName;
use std::net::SocketAddr;
use std::sync::Arc;

/// What a program connects to.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Peer {
    /// The broker with this id.
    Broker(i32),
    Server(PartName),
    /// The program's own machine, at the port of a broker that advertises `localhost`.
    Localhost,
}

/// Something that a program or the user has done.
pub(crate) enum Message {
    /// A client has connected to a broker. Either its process or the address tells which instance it belongs to.
    Opened {
        connection: ConnectionId,
        broker: BrokerId,
        address: SocketAddr,
        process: Option<ProcessId>,
    },
    /// The TLS client of a connection has shown a certificate for this user.
    Certified {
        connection: ConnectionId,
        user: Arc<str>,
    },
    /// A request frame without its size.
    Frame {
        connection: ConnectionId,
        frame: Bytes,
    },
    /// A connection has ended, with the reason if the gateway has refused what the client sent.
    Closed {
        connection: ConnectionId,
        refusal: Option<String>,
    },
    Control(Call, Caller),
    System(Notice),
    Process(ProcessId, ProcessEvent),
    Stop(Stop),
}

impl Message {
    /// Returns whether the message is about a program or one of its connections.
    pub fn is_of_client(&self) -> bool {
        !matches!(self, Message::Control(..) | Message::Stop(_))
    }
}
