//! Reads the scenario file that `--cluster` names.

use crate::input::parse::parse;
use kafka::era::Era;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::trials::base_cluster::Own;
use simulator::trials::profile::Profile;
use std::path::Path;

/// Reads the cluster and the applications of a scenario file.
///
/// # Errors
/// If the file is not valid for this release, or random scenarios cannot be generated for its cluster.
pub fn read_own(file: &str, era: &Era, profile: Profile) -> Result<Own, Problem> {
    Own::of(parse(Source::read(Path::new(file))?)?, file, era, profile)
}
