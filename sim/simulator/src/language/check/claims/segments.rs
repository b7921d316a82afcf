//! Checks and describes the condition `segments`: how a replica's log is divided into segments.

use super::Claim;
use crate::base::layout::counted;
use crate::language::check::mentions::{NodeKinds, partition_at, role};
use crate::language::check::names::Names;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::segments::SegmentsAre;
use crate::language::grammar::words::{Partition, Role};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::fmt;

/// The maximum number of segment base offsets to list in a message. Longer lists are shortened with an ellipsis.
const MOST_LISTED: usize = 20;

/// Checks that the partition and the optional broker named in a scenario condition exist in the cluster.
pub(super) fn check_replica(
    at: Option<&Role>,
    of: Partition,
    names: &Names,
    path: &Path,
) -> Result<(), Found> {
    partition_at(names, of.0, &path.key("of"))?;
    at.map_or(Ok(()), |at| role(names, at, NodeKinds::Brokers, &path.key("at")))
}

pub(crate) fn listed(offsets: impl Iterator<Item = i64>) -> String {
    let mut texts: Vec<String> = offsets.map(|offset| offset.to_string()).collect();
    if texts.len() > MOST_LISTED {
        texts.splice(MOST_LISTED - 1..texts.len() - 1, ["…".to_owned()]);
    }
    texts.join(", ")
}

impl SegmentsAre {
    pub(crate) fn counts(&self) -> [Option<u64>; 3] {
        [self.count, self.at_least, self.at_most]
    }

    pub(crate) fn sizes(&self) -> [Option<u64>; 3] {
        [self.bytes, self.bytes_at_least, self.bytes_at_most]
    }
}

impl Claim<SegmentsAre> for claim::Segments {
    fn check(are: &SegmentsAre, names: &Names, path: &Path) -> Result<(), Found> {
        check_replica(are.at.as_ref(), are.of, names, path)?;
        if are.counts() == [None; 3] && are.sizes() == [None; 3] && are.base_offsets.is_none() {
            let problem = Problem::new("this `segments` condition checks nothing").help(
                "add one of the keys `count`, `at_least`, `at_most`, `base_offsets`, `bytes`, `bytes_at_least`, \
                 `bytes_at_most`",
            );
            return Err((path.clone(), problem));
        }
        for (key, count) in [("count", are.count), ("at_most", are.at_most)] {
            if count == Some(0) {
                let problem =
                    Problem::new(format!("`{key}` must be at least 1: a log always has an active segment"));
                return Err((path.key(key), problem.help("to expect an empty log, write `\"bytes\": 0`")));
            }
        }
        for (min_key, max_key, [_, least, most]) in
            [("at_least", "at_most", are.counts()), ("bytes_at_least", "bytes_at_most", are.sizes())]
        {
            if least.zip(most).is_some_and(|(least, most)| least > most) {
                let what = format!("the lower bound `{min_key}` is greater than the upper bound `{max_key}`");
                return Err((path.key(min_key), Problem::new(what)));
            }
        }
        match &are.base_offsets {
            Some(bases)
                if bases.first().is_none_or(|first| *first < 0) || !bases.is_sorted_by(|a, b| a < b) =>
            {
                let problem =
                    Problem::new("expected one or more non-negative offsets in ascending order: [0, 3, 6]");
                Err((path.key("base_offsets"), problem))
            }
            _ => Ok(()),
        }
    }

    fn say(are: &SegmentsAre, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        for (limits, one, several) in [(are.counts(), "segment", "segments"), (are.sizes(), "byte", "bytes")]
        {
            for (limit, bound) in limits.into_iter().zip(["", "at least ", "at most "]) {
                parts.extend(limit.map(|limit| format!("{bound}{}", counted(limit, one, several))));
            }
        }
        if let Some(bases) = &are.base_offsets {
            let offsets = listed(bases.iter().copied());
            parts.push(format!("segment base offsets [{offsets}]"));
        }
        let (partition, expected_segments) = (are.of, parts.join(", "));
        match &are.at {
            Some(broker) => write!(f, "log of {partition} on {broker}: {expected_segments}"),
            None => write!(f, "log of {partition} on its leader: {expected_segments}"),
        }
    }
}
