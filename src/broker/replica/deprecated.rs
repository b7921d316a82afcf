//! Released methods of the replica manager that Trial itself no longer uses.

use super::replica_manager::ReplicaManager;
use crate::node::Env;

impl ReplicaManager {
    /// Asks the process to exit if its log directory has failed. An expired ZooKeeper session needs nothing else.
    #[deprecated(since = "0.1.1", note = "a broker no longer has to report an expired session")]
    pub fn on_session_expired(&mut self, env: &mut Env<'_>) {
        self.settle(env);
    }
}
