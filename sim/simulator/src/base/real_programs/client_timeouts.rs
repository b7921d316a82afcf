//! The timeouts that real clients have asked for, and on which of them their application may rely.
//!
//! A random fault may end a session or a transaction early, in place of an outage that lasts for its timeout. That is
//! fair only if the application is meant to survive such an outage.

use kafka::messages::Request;
use kafka::time::Micros;

/// The default of `session.timeout.ms` in Kafka's Java client and in librdkafka.
pub const DEFAULT_SESSION: Micros = Micros(45_000_000);

/// The default of `transaction.timeout.ms` in those clients.
const DEFAULT_TRANSACTION: Micros = Micros(60_000_000);

/// What the requests of all real clients have shown so far.
#[derive(Copy, Clone, Default, Debug)]
pub struct ClientTimeouts {
    /// The longest `session.timeout.ms`. With the consumer protocol and in share groups, the broker decides it.
    pub session: Micros,
    /// The longest `max.poll.interval.ms`.
    pub rebalance: Micros,
    /// The longest `transaction.timeout.ms`.
    pub transaction: Micros,
    /// Whether a client has tried to join a group of any kind.
    pub has_member: bool,
    /// Whether such a client had a `group.instance.id`.
    pub has_static_member: bool,
    /// Whether a transaction has included a group's offsets.
    pub has_offsets_in_transaction: bool,
}

impl ClientTimeouts {
    pub(crate) fn on_request(&mut self, request: &Request) {
        match request {
            Request::JoinGroup(join) => {
                self.has_member = true;
                self.has_static_member |= join.instance.is_some();
                self.session = self.session.max(join.session_timeout);
                self.rebalance = self.rebalance.max(join.rebalance_timeout);
            }
            Request::ConsumerGroupHeartbeat(heartbeat) => {
                self.has_member = true;
                self.has_static_member |= heartbeat.instance.is_some();
                let millis = heartbeat.rebalance_timeout.unwrap_or(0).max(0);
                self.rebalance = self.rebalance.max(Micros::from_millis(millis.into()));
            }
            Request::ShareGroupHeartbeat(_) => self.has_member = true,
            Request::InitProducerId(init) if init.transactional_id.is_some() => {
                self.transaction = self.transaction.max(init.timeout);
            }
            Request::TxnOffsetCommit(_) => self.has_offsets_in_transaction = true,
            _ => {}
        }
    }

    /// Returns whether the application has arranged for its members to keep their partitions while they are away.
    pub fn relies_on_sessions(&self) -> bool {
        self.has_static_member || self.session > DEFAULT_SESSION
    }

    /// Returns whether the application has arranged for its transactions to stay open for longer than usual.
    pub fn has_raised_transaction_timeout(&self) -> bool {
        self.transaction > DEFAULT_TRANSACTION
    }

    /// Returns whether a service may need its open transaction after a restart. One that keeps its position outside
    /// Kafka, as Flink does, cannot write the records of an aborted transaction again.
    pub fn relies_on_transactions(&self) -> bool {
        self.has_raised_transaction_timeout() || !(self.has_member || self.has_offsets_in_transaction)
    }
}
