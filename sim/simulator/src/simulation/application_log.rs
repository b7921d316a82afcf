//! A log of the calls that applications make on their clients, and of the results that they receive.
//!
//! No checker reads this log. Tests derive a second account of a run from it, and compare the run's summary with that
//! account. A run keeps the log only on request, because it holds every record.

use super::World;
use crate::base::facts::EventId;
use crate::base::nodes::Process;
use kafka::command::{Delivery, NodeCommand};
use kafka::ids::NodeId;
use kafka::messages::share_fetch::ShareFetchResponse;
use kafka::time::Time;
use std::sync::Arc;

/// Something that the application on a node has done or seen.
#[derive(Clone, Debug)]
pub struct Entry {
    pub at: Time,
    pub event: EventId,
    pub node: NodeId,
    /// The `group.id` of the node's consumer, if it has one.
    pub group: Option<Arc<str>>,
    pub what: What,
}

#[derive(Clone, Debug)]
pub enum What {
    Call(NodeCommand),
    Result(Delivery),
    /// A share consumer has received this response. It reports no results of its own.
    ShareFetch(ShareFetchResponse),
    /// A consumer has sent a JoinGroup request, which its application sees in the client's log.
    JoinGroup {
        is_static: bool,
        /// When the consumer began to join. It may have needed a connection first.
        since: Time,
    },
    /// The process has ended.
    End,
}

impl World {
    /// Starts to keep the log. This does not change the run's hash.
    pub fn keep_application_log(&mut self) {
        self.application_log = Some(Vec::new());
    }

    /// Returns the log, oldest entry first, if the run keeps it.
    pub fn application_log(&self) -> Option<&[Entry]> {
        self.application_log.as_deref()
    }

    #[inline]
    pub(super) fn log_for_application(&mut self, event: EventId, node: NodeId, what: impl FnOnce() -> What) {
        if let Some(log) = &mut self.application_log {
            let group = match &*self.nodes.slot(node).process {
                Process::Consumer(consumer) => {
                    let of_member = consumer.member().map(|member| member.membership.group());
                    of_member.or(consumer.config().group.id.as_ref()).cloned()
                }
                _ => None,
            };
            log.push(Entry { at: self.nodes.now, event, node, group, what: what() });
        }
    }
}
