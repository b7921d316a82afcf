//! Reads the scenario file that `--cluster` names.

use crate::scenarios::text::parse::parse;
use kafka::era::Era;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::source::Source;
use simulator::search::explore::base_cluster::Own;
use simulator::search::explore::profile::Profile;
use std::path::Path;

/// Reads the cluster and the applications of a scenario file.
///
/// # Errors
/// If the file is not valid for this release, or random scenarios cannot be generated for its cluster.
pub fn read_own(file: &str, era: &Era, profile: Profile) -> Result<Own, Problem> {
    Own::of(parse(Source::read(Path::new(file))?)?, file, era, profile)
}
