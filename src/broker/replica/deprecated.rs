//! Deprecated public methods of the replica manager, which Trial itself does not use.

use super::replica_manager::ReplicaManager;
use crate::node::Env;

impl ReplicaManager {
    /// Makes the process exit if its log directory has failed. An expired ZooKeeper session needs no other action.
    #[deprecated(since = "0.1.1", note = "a broker does not need to report an expired session")]
    pub fn on_session_expired(&mut self, env: &mut Env<'_>) {
        self.exit_if_failed(env);
    }
}
