//! Notifies the controller of a failed log directory (`KafkaZkClient.propagateLogDirEvent`, KIP-112).
//!
//! The notification names only the broker. The controller then sends that broker a LeaderAndIsr request for all its
//! replicas. The errors in the response show which replicas are offline.

use crate::broker::control_plane::zk::ZooKeeperControl;
use crate::broker::data_plane::DataPlane;
use crate::common::znode::{LOG_DIR_EVENTS, ZnodeData};
use crate::messages::zookeeper::{Op, ZkError};
use crate::node::Env;
use crate::zookeeper::session::{Outcome, SessionUser, Ticket};

impl ZooKeeperControl {
    /// Creates a znode under `/log_dir_event_notification`.
    pub(super) fn notify_log_dir_event(&mut self, data: &DataPlane, env: &mut Env<'_>) {
        let create = Op::create_sequential(
            format!("{LOG_DIR_EVENTS}/log_dir_event_"),
            ZnodeData::LogDirEvent(data.config.id),
        );
        self.log_dir_events.push(self.session.submit(SessionUser::Broker, vec![create], env));
    }

    /// Handles ZooKeeper's response to the write that notifies the controller of a failed log directory. Repeats the
    /// write if the ZooKeeper session has expired.
    pub(super) fn on_log_dir_event_outcome(
        &mut self,
        ticket: Ticket,
        outcome: &Outcome,
        data: &DataPlane,
        env: &mut Env<'_>,
    ) {
        self.log_dir_events.retain(|pending| *pending != ticket);
        if outcome.contains(&Err(ZkError::SessionExpired)) {
            self.notify_log_dir_event(data, env);
        }
    }
}
