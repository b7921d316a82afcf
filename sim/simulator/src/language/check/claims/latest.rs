//! Checks and describes the condition `latest`: the latest value that a consumer reads for a key.

use super::Claim;
use super::segments::check_replica;
use crate::language::check::mentions::value;
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::latest::LatestIs;
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::Path;
use std::fmt;

impl Claim<LatestIs> for claim::Latest {
    fn check(latest: &LatestIs, names: &Names, path: &Path) -> Result<(), Found> {
        check_replica(latest.at.as_ref(), latest.of, names, path)?;
        names.produced_key(&latest.key, &path.key("key"))?;
        latest.is.as_ref().map_or(Ok(()), |is| value(names, is, &path.key("is")))
    }

    fn say(latest: &LatestIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LatestIs { of, at, key, is } = latest;
        let at = at.as_ref().map_or(String::new(), |at| format!(" at {at}"));
        match is {
            Some(value) => write!(f, "the latest value of key {key} in {of}{at} is {value}"),
            None => write!(f, "key {key} has no value in {of}{at}"),
        }
    }
}
