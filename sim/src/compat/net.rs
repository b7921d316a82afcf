//! The released module `trial::net`.

pub use crate::engine::net::{
    Arrival, CONNECTION_SETUP_TIMEOUT, Loss, Network, Packet, Replied, SYSTEM_CONNECT_TIMEOUT,
};

pub mod connection {
    pub use crate::engine::net::connection::{
        AcceptorEnd, Connection, Connections, Direction, Lane, OpenerEnd, Parked, Serving,
    };
}

pub mod ends {
    pub use crate::engine::net::ends::{Arrival, Loss, Machine, Replied};
}

pub mod link {
    pub use crate::engine::net::link::{LOOPBACK_LATENCY, Links, transmission};
}

pub mod rules {
    pub use crate::engine::net::rules::{MessageRules, Verdict};
}
