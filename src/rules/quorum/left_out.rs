//! What brokers and controllers have mended since Kafka runs without ZooKeeper, and nothing here has. It is a view of
//! [`crate::fixes`], by reason. The page of eras prints it.

use crate::era::{Era, Release};
use crate::fixes::{Fix, Here, Side, WhyNot};
use std::ops::Deref;
use std::sync::LazyLock;

/// Fixes that are left out for one reason.
#[derive(Clone, Debug)]
pub struct LeftOut {
    /// The reason.
    pub why: &'static str,
    /// Each with its number, the first releases that have it, and the flaw.
    pub fixes: &'static [(&'static str, &'static str, &'static str)],
}

/// All of them.
pub const LEFT_OUT: &ByReason = &ByReason;

/// A slice of [`LeftOut`] that is read from the ledger when it is first used.
#[derive(Debug)]
pub struct ByReason;

impl Deref for ByReason {
    type Target = [LeftOut];

    fn deref(&self) -> &[LeftOut] {
        static ALL: LazyLock<Vec<LeftOut>> =
            LazyLock::new(|| WhyNot::ALL.iter().copied().filter_map(left_out).collect());
        &ALL
    }
}

impl<'a> IntoIterator for &'a ByReason {
    type Item = &'a LeftOut;
    type IntoIter = std::slice::Iter<'a, LeftOut>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

fn left_out(why: WhyNot) -> Option<LeftOut> {
    let is_recent = |fix: &Fix| fix.first_in.iter().all(|first| Era::of(*first).has_quorum());
    let counts = |fix: &&Fix| fix.side == Side::Broker && fix.here == Here::Left(why) && is_recent(fix);
    let row = |fix: &'static Fix| {
        let first_in: Vec<String> = fix.first_in.iter().map(Release::to_string).collect();
        (fix.number.as_str(), &*first_in.join(", ").leak(), fix.before)
    };
    let fixes: Vec<_> = Fix::all().iter().filter(counts).map(row).collect();
    (!fixes.is_empty()).then(|| LeftOut { why: why.text().trim_end_matches('.'), fixes: fixes.leak() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_lists_recent_fixes_that_no_rule_has() {
        let is_listed = |number| LEFT_OUT.iter().flat_map(|part| part.fixes).any(|fix| fix.0 == number);
        assert_eq!(["KAFKA-15552", "KAFKA-14334", "KAFKA-7697"].map(is_listed), [true, false, false]);
    }
}
