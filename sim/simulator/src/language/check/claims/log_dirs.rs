//! Checks and describes the conditions on a broker's log directories.

use super::Claim;
use crate::language::check::log_dirs::directory_at;
use crate::language::check::mentions::partition_at;
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::log_dirs::{OfflineDirIs, ReplicaDirIs};
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;
use std::fmt;

impl Claim<OfflineDirIs> for claim::OfflineDir {
    fn check(is: &OfflineDirIs, names: &Names, path: &Path) -> Result<(), Found> {
        directory_at(names, &is.at, ("dir", Some(&is.dir)), path)
    }

    fn say(is: &OfflineDirIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log directory {path} of {broker} is offline", path = is.dir, broker = is.at)
    }
}

impl Claim<ReplicaDirIs> for claim::ReplicaDir {
    fn check(is: &ReplicaDirIs, names: &Names, path: &Path) -> Result<(), Found> {
        partition_at(names, is.of.0, &path.key("of"))?;
        directory_at(names, &is.at, ("is", Some(&is.is)), path)
    }

    fn say(is: &ReplicaDirIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (partition, broker, directory) = (&is.of, &is.at, &is.is);
        match is.moving {
            None => write!(f, "the replica of {partition} on {broker} is in {directory}"),
            Some(true) => {
                write!(f, "the replica of {partition} on {broker} is in {directory} and is being moved")
            }
            Some(false) => {
                write!(f, "the replica of {partition} on {broker} is in {directory} and is not being moved")
            }
        }
    }
}
