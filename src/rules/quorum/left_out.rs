//! The broker and controller fixes from releases with KRaft that Trial does not model. This is a view of
//! [`crate::fixes`], grouped by reason. `sim/lab/unmodelled-fixes.md` lists them.

use crate::era::{Era, Release};
use crate::fixes::{Fix, Here, Side, WhyNot};
use std::ops::Deref;
use std::sync::LazyLock;

/// A group of Kafka fixes that are not modelled for the same reason.
#[derive(Clone, Debug)]
pub struct LeftOut {
    /// The reason why the simulator does not model this group of Kafka bug fixes.
    pub why: &'static str,
    /// For each fix: its issue number, the first releases that have it, and the bug that it fixes.
    pub fixes: &'static [(&'static str, &'static str, &'static str)],
}

/// All fixes from releases with KRaft that are not modelled, grouped by reason.
pub const LEFT_OUT: &ByReason = &ByReason;

/// The Kafka bug fixes that are not modelled, grouped by reason. This type acts as a slice of [`LeftOut`], which is
/// built from [`crate::fixes`] on first use.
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
    fn only_recent_fixes_that_no_rule_models_are_listed() {
        let is_listed = |number| LEFT_OUT.iter().flat_map(|part| part.fixes).any(|fix| fix.0 == number);
        assert_eq!(["KAFKA-15552", "KAFKA-14334", "KAFKA-7697"].map(is_listed), [true, false, false]);
    }
}
