//! The packets of a simulated TCP connection, and their directions.

use kafka::ids::CallId;
use kafka::messages::zookeeper::WatchEvent;
use kafka::messages::{Request, Response};

/// A packet on a simulated TCP connection. Requests and responses are boxed to keep this type small. The size matters
/// because each packet is moved in memory about a dozen times before delivery.
#[derive(Clone, Debug)]
pub enum Packet {
    /// A SYN packet, which requests a connection.
    Syn,
    /// A SYN-ACK packet, which accepts a connection.
    SynAck,
    /// Refuses a connection because no process is listening: an RST in reply to a SYN.
    Refused,
    /// A Kafka or ZooKeeper request.
    Request {
        /// The id that the sender gave to the request.
        call: CallId,
        /// The API version.
        version: i16,
        /// Whether the sender expects a response.
        expects_answer: bool,
        /// The request body.
        request: Box<Request>,
    },
    /// The response to a request.
    Response {
        /// The id of the request that the response belongs to.
        call: CallId,
        /// The response body.
        response: Box<Response>,
    },
    /// A ZooKeeper watch event.
    Push(WatchEvent),
    /// FIN or RST: the sender has closed its end of the connection.
    Close,
}

/// The size in bytes of a packet without payload: the TCP and IP headers.
const BARE_PACKET: u64 = 40;

const PUSH_SIZE: u64 = 96;

impl Packet {
    /// Returns the approximate size of the packet in bytes.
    pub fn wire_size(&self) -> u64 {
        BARE_PACKET
            + match self {
                Packet::Request { request, .. } => request.wire_size(),
                Packet::Response { response, .. } => response.wire_size(),
                Packet::Push(_) => PUSH_SIZE,
                Packet::Syn | Packet::SynAck | Packet::Refused | Packet::Close => 0,
            }
    }
}

/// A direction on a connection.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Direction {
    /// From the node that opened the connection to the node that accepted it. Carries requests.
    Forward = 0,
    /// From the node that accepted the connection to the node that opened it. Carries responses and ZooKeeper watch
    /// events.
    Backward = 1,
}

impl Direction {
    /// Returns the other direction.
    #[must_use]
    pub fn opposite(self) -> Direction {
        match self {
            Direction::Forward => Direction::Backward,
            Direction::Backward => Direction::Forward,
        }
    }
}
