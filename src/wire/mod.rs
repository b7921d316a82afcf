//! Kafka's wire protocol, without sockets or clocks. A [`Translator`] turns a client's request frame into the messages
//! that a simulated broker handles, and the broker's responses into a response frame.
//!
//! 1. `decode` reads the frame by the table of Kafka's message schemas (`schema`), into fields by name (`value`).
//! 2. The API's function in `apis` turns the fields into [`crate::messages::Request`]s. A request that names several
//!    groups or topics can become several requests.
//! 3. The caller sends these to the broker, in order on one connection, and collects the responses.
//! 4. The API's function turns the responses into fields, and `encode` writes them.
//!
//! This module decides nothing that a broker decides. It refuses only what the messages cannot represent.

#[macro_use]
mod value;

mod apis;
#[cfg(test)]
mod codec_tests;
mod context;
mod decode;
mod encode;
#[cfg(any(test, feature = "wire-fuzzing"))]
pub mod fuzzing;
pub mod peer;
#[cfg(all(test, peer_codec))]
mod peer_codec_tests;
mod schema;
pub mod secrets;
mod translator;
mod unsupported;

pub use context::{Address, MOST_TOPIC_NAMES, Software};
pub use translator::{Call, MOST_REQUESTS, Pending, Translator};

use std::fmt;

/// The reason why a request gets no response and its connection must be closed. Kafka does the same with a request that
/// it cannot parse, because the protocol has no general error response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refusal(String);

impl Refusal {
    pub(crate) fn new(reason: impl Into<String>) -> Refusal {
        Refusal(reason.into())
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Refusal {}
