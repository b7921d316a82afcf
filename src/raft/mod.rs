//! A log that a quorum agrees on (`org.apache.kafka.raft`, KIP-595): the metadata log of clusters without ZooKeeper.
//!
//! ```text
//!   Unattached --> Prospective --> Candidate --> Leader --> Resigned
//!       ^              (4.0)          |                        |
//!       |______________ Follower <____|________________________|
//! ```
//!
//! | file             | what                                                                        |
//! |------------------|-----------------------------------------------------------------------------|
//! | [`client`]       | one member of the quorum, or somebody who only reads: its turns             |
//! | `election`       | how it takes another role                                                   |
//! | `requests`       | what it answers, and what it learns from answers                            |
//! | [`quorum_state`] | its epoch, leader, vote, and role; what of it stands on disk                |
//! | [`leader_state`] | what only a leader knows: how far the others are, what is to be appended    |
//! | [`metadata_log`] | the log on disk                                                             |
//! | [`snapshot`]     | what it adds up to, on disk                                                 |
//! | `snapshot_fetch` | who makes snapshots, and who copies them                                    |
//! | [`voters`]       | who votes, and with which disk                                              |
//! | `voter_change`   | operators add voters, and remove them                                       |
//! | `voter_upgrade`  | voters of the settings become voters that can change                        |
//! | `errands`        | a controller registers, and asks for a vote                                 |
//! | [`control_record`] | what the quorum itself writes into it                                     |
//!
//! Left out: the cluster id.

pub mod client;
pub mod control_record;
mod election;
mod errands;
pub mod leader_state;
pub mod metadata_log;
mod peers;
pub mod quorum_state;
mod requests;
pub mod snapshot;
mod snapshot_fetch;
#[cfg(test)]
mod tests;
mod voter_change;
mod voter_upgrade;
pub mod voters;

pub use crate::common::{OffsetAndEpoch, QuorumConfig, Voter};
/// What releases decide differently; a quorum asks for some of it.
pub use crate::rules::Rules as QuorumRules;
