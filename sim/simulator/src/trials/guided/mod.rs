//! The guided search (`trial explore --guided`). It chooses faults while a run is in progress, and continues runs from
//! states that few others have reached.
//!
//! The search without `--guided` is called *blind*, because it generates each scenario before the run.
//!
//! 1. A run starts from a random cluster, called its [`root`]. The search chooses [`actions`] one at a time from the
//!    current state: a write, a fault, or the end of a fault. Then it ends all faults and checks that the cluster
//!    recovers ([`run`]).
//! 2. Each protocol event of the run is reduced to abstract [`states`], such as "a follower that is two leader epochs
//!    behind truncates its log while a response to it is held".
//! 3. The [`corpus`] keeps one run for each state, and counts how many runs have reached the state.
//! 4. A [`batch`] takes a rare state, repeats its run up to that moment, and continues several times from there.
//!    Other batches start a new cluster.
//! 5. [`triage`] decides which failures are worth finding the cause of.
//!
//! [`search`] runs batches in rounds, and the package `trial` saves the corpus between searches. Only [`triage`] uses
//! the causes that the search has established.
//!
//! No decision depends on a rule. Some actions and settings were, however, chosen to reach bugs of the catalogue: the
//! binary keys in [`applications`] are the two marker keys of KAFKA-14055, its `seekToEnd` calls expose KIP-207, and
//! the aged group in [`root`] prepares KIP-211. Finding those bugs is no evidence that the search finds unknown ones.

mod actions;
mod applications;
pub mod batch;
pub mod corpus;
mod replicas;
pub mod root;
pub mod run;
pub mod saved;
pub mod search;
pub mod states;
pub mod triage;

pub use search::GuidedSearch;
