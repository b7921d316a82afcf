//! Finds the cause of a violation if a second known flaw violates the same property in the same run.

use super::case::Case;
use super::evidence::Evidence;
use super::fixing_changes::FixingChanges;
use super::known::Known;
use super::search::CauseSearch;
use crate::observers::checkers::Violation;
use crate::scenarios::run::Going;

impl CauseSearch<'_> {
    /// Returns a flaw that the run shows at the very record of its violation. Without that flaw, the property's first
    /// violation must be one at whose record the run shows another.
    pub(super) fn by_first_of_two_flaws(&self, known: &[&'static Known]) -> Option<FixingChanges> {
        let property = self.left[0];
        let direct = Vec::from_iter(known.iter().copied().filter(|flaw| flaw.evidence.explains(property)));
        let first = direct.iter().copied().find(|flaw| self.evidence(flaw).flatten().is_some())?;
        let fixed = first.prevented_in(self.base)?;
        let fix = FixingChanges { known: vec![first], ..FixingChanges::default() };
        let remaining = self.remaining_violation(&fixed)?;
        let mut others = direct.iter().filter(|flaw| flaw.name != first.name);
        let shows_other =
            others.any(|flaw| flaw.evidence.find(&fixed, Some(&remaining), self.budget).is_some());
        (shows_other || self.is_repeated_by_fix(&fix, &fixed)).then_some(fix)
    }

    /// Returns whether the violation that remains in `fixed` is one that the fix itself causes. `new-epoch` is
    /// prevented with the producer of 2.4, which lowers the sequence numbers of the batches behind an expired one.
    /// That too can write a batch twice.
    pub(super) fn is_repeated_by_fix(&self, fix: &FixingChanges, fixed: &Case) -> bool {
        let evidence = Evidence::ResentInNewEpoch;
        fix.known.iter().any(|flaw| flaw.evidence == evidence)
            && evidence.explains(self.left[0])
            && evidence.find(fixed, self.remaining_violation(fixed).as_ref(), self.budget).is_some()
    }

    fn remaining_violation(&self, fixed: &Case) -> Option<Violation> {
        let violations = self.rerun(fixed, Going::default(), &mut |_| true)?.result.violations;
        violations.into_iter().find(|violation| violation.property == self.left[0])
    }
}
