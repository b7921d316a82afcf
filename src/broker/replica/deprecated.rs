//! Deprecated public methods of the replica manager, which this project itself does not call.

use super::replica_manager::ReplicaManager;
use crate::node::Env;

impl ReplicaManager {
    /// Deprecated handler for the expiry of the broker's ZooKeeper session. The expiry itself needs no action, so this
    /// only makes the process exit if the log directory has failed.
    #[deprecated(since = "0.1.1", note = "a broker does not need to report an expired session")]
    pub fn on_session_expired(&mut self, env: &mut Env<'_>) {
        self.exit_if_failed(env);
    }
}
