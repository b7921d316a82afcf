//! Facts about a transactional id, as its coordinator has them.

use super::notes;
use crate::common::TransactionState;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};

notes! {
    /// A fact about a transactional id.
    TransactionNote {
        /// A change stands in the log, and counts.
        StateChanged {
            /// How far it is.
            state: TransactionState,
            /// Who may write.
            producer: ProducerIdAndEpoch,
            /// The partitions of the transaction.
            partitions: Vec<TopicPartition>,
        },
        /// Somebody else has come with the id while its transaction was open.
        TakenOver,
        /// Its transaction has lasted too long.
        TimedOut,
        /// A change stays pending for ever: nobody can use the id until its coordinator moves.
        Blocked,
        /// Nobody has used it for a long time: it is forgotten.
        Expired,
        /// A new coordinator has read it.
        Loaded {
            /// How far it is.
            state: TransactionState,
            /// Who may write.
            producer: ProducerIdAndEpoch,
        },
        /// The coordinator has forgotten it.
        Unloaded,
    }
}
