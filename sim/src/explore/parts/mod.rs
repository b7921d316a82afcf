//! A search cut into parts that need not know of each other.
//!
//! 1. Of n parts, part k runs every n-th seed, from the k-th on ([`Part`]). So parts have equal shares, and a search that is
//!    limited by time can be cut, too.
//! 2. A part that has finished writes one file, whole or not at all ([`Finished`]). It says what was asked, by which Trial
//!    ([`Search`]), and what came of it. A part that dies leaves no such file.
//! 3. [`Sum`] adds up the files of a folder. Nothing in a summary depends on the order of trials, so the sum of all parts is the
//!    summary of the uncut search.

mod file;
mod folder;
mod place;
mod search;

pub use file::Finished;
pub use folder::{Sum, finished_before};
pub use place::Part;
pub use search::Search;
