//! What a blind or a guided search has done.

use simulator::language::syntax::problem::Problem;
use simulator::trials::search::{Mismatch, Summary};

/// The results of the trials of a search.
pub(super) struct Ran {
    pub summary: Summary,
    pub millis: u64,
    /// With `--twice`, the first trial whose two runs differed.
    pub differing: Option<Mismatch>,
    /// The error, if a file could not be written.
    pub refused: Option<Problem>,
}
