//! Transactions on the side of brokers (`TransactionCoordinator`, KIP-98).
//!
//! A transactional id belongs to one partition of `__transaction_state`, by the hash of its name; the leader of that partition
//! coordinates it.
//!
//! 1. A producer comes with its id and is given a producer id and an epoch. Whoever had the id before is fenced: its open transaction
//!    is aborted first.
//! 2. Each partition that it writes to joins its transaction, which begins with the first.
//! 3. The producer commits or aborts: that is decided when it stands in the log (*prepared*), and the producer is told.
//! 4. The leaders of all those partitions get a marker ([`markers`]). When all have theirs, the transaction is *complete*, and the next
//!    one can begin.
//! 5. One that takes too long is aborted, an id that nobody uses is forgotten ([`timers`]).
//! 6. When the leadership of the partition moves, the new leader reads all that from its log, and goes on with what was prepared
//!    ([`loading`]).
//!
//! ```text
//!   Empty ---> Ongoing ---> PrepareCommit ---> CompleteCommit
//!                  |                                 |
//!                  +------> PrepareAbort  ---> CompleteAbort ---> Ongoing: the next one
//! ```
//!
//! | file              | what                                                                                  |
//! |-------------------|---------------------------------------------------------------------------------------|
//! | [`metadata`]      | an id, and every way in which it may change (`TransactionMetadata`)                   |
//! | [`coordinator`]   | the coordinator: who may ask, what is written, and what happens when it stands there  |
//! | [`requests`]      | what producers and leaders ask of it                                                  |
//! | [`records`]       | what stands in `__transaction_state`, in bytes                                        |
//! | `producer_ids`    | ids for producers, a block at a time                                                  |
//!
//! Left out: two-phase commit (KIP-939), authorization.

pub mod coordinator;
pub mod loading;
pub mod markers;
pub mod metadata;
pub(crate) mod producer_ids;
pub mod records;
pub mod requests;
pub mod timers;

pub use crate::common::TRANSACTION_STATE_TOPIC;
