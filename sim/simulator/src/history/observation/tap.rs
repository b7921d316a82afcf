//! Passes the requests and responses of a run to an observer, each with the state of its server.
//!
//! Keeping that state makes the server's next step copy it, so only the analysis of a failure uses the tap.

use super::exchange::Exchange;
use crate::base::nodes::{Nodes, Process};
use kafka::messages::{Request, Response};
use kafka::raft::metadata_log::MetadataLog;
use std::sync::mpsc::Sender;
use std::sync::{Arc, OnceLock};

/// A request that a server is about to handle, or a response that it sends.
#[derive(Clone)]
pub struct Message {
    pub exchange: Exchange,
    /// The server before it handles the request, or after the step in which it has responded.
    pub server: Arc<Process>,
    pub content: Content,
}

#[derive(Clone)]
pub enum Content {
    Request(Box<Request>),
    Response(Box<Response>),
}

impl Message {
    pub fn new(exchange: Exchange, content: Content, nodes: &Nodes) -> Message {
        Message { exchange, server: Arc::clone(&nodes.slot(exchange.server).process), content }
    }
}

fn fetches_metadata(request: &Request) -> bool {
    let mut asked = request.as_fetch().into_iter().flat_map(|fetch| &fetch.partitions);
    asked.any(|it| it.partition == MetadataLog::partition())
}

/// The observer of a run's messages, if it has one.
#[derive(Clone, Default)]
pub(crate) struct Tap(OnceLock<Sender<Message>>);

impl Tap {
    /// Sends all later messages of the run to `observer`, unless the run has an observer already.
    pub fn open(&self, observer: &Sender<Message>) {
        self.0.get_or_init(|| observer.clone());
    }

    /// Passes on a message, unless it is a fetch of the metadata log. Those are frequent, and no observer needs them.
    #[inline]
    pub fn pass(&self, message: impl FnOnce() -> Message) {
        let Some(observer) = self.0.get() else { return };
        let message = message();
        if !matches!(&message.content, Content::Request(request) if fetches_metadata(request)) {
            // An observer may stop listening before the run ends.
            observer.send(message).ok();
        }
    }
}
