//! Finds the cause of a violation if a second known flaw violates the same property in the same run.

use super::fixing_changes::FixingChanges;
use super::known::Known;
use super::search::CauseSearch;
use crate::scenarios::run::Going;

impl CauseSearch<'_> {
    /// Returns a flaw that the run shows at the very record of its violation. Without that flaw, the property's first
    /// violation must be one at whose record the run shows another.
    pub(super) fn by_first_of_two_flaws(&self, known: &[&'static Known]) -> Option<FixingChanges> {
        let property = self.left[0];
        let direct = Vec::from_iter(known.iter().copied().filter(|flaw| flaw.evidence.explains(property)));
        let first = direct.iter().copied().find(|flaw| self.evidence(flaw).flatten().is_some())?;
        let fixed = first.prevented_in(self.base)?;
        let violations = self.rerun(&fixed, Going::default(), &mut |_| true)?.result.violations;
        let remaining = violations.iter().find(|violation| violation.property == property)?;
        let mut others = direct.iter().filter(|flaw| flaw.name != first.name);
        let shows_other =
            others.any(|flaw| flaw.evidence.find(&fixed, Some(remaining), self.budget).is_some());
        shows_other.then(|| FixingChanges { known: vec![first], ..FixingChanges::default() })
    }
}
