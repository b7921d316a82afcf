//! Splits a search into independent parts, each of which is run by one process.
//!
//! 1. Part k of n runs every n-th seed, starting with the k-th ([`Part`]). Parts therefore get equal shares, and a
//!    search with a time limit can be split too.
//! 2. A finished part atomically writes one result file ([`Finished`]). The file has the search parameters
//!    ([`SplitSearch`]), the build of Trial, and a summary of the part's runs. A part that is killed leaves no result
//!    file.
//! 3. [`Sum`] adds up the result files in a folder. A summary does not depend on the order of the runs, so the sum of
//!    all parts equals the summary of the unsplit search. A guided search differs, because each part learns by itself.

pub mod file;
mod folder;
mod search;

pub use file::Finished;
pub use folder::finished_before;
pub use folder::{Sum, as_ranges};
pub use search::SplitSearch;
