//! Finds the behaviour changes of later releases that each prevent a failure.
//!
//! An old release has over a hundred later changes, and the shrinker asks about them for every candidate that fails.
//! Hardly any of them matter, so they are applied in groups first.

use simulator::causes::case::Case;
use simulator::causes::change::{Change, in_groups, overrides};
use simulator::causes::failure::Failure;
use simulator::runner::Budget;

/// The most changes in a group. In a larger one, it is likelier that one change brings back what another prevents.
const LARGEST_GROUP: usize = 12;

/// Returns the changes with each of which a test case runs to its end without its failure. It makes the reruns as its
/// results are asked for.
pub(super) fn preventing<'a>(
    changes: &'a [Change],
    case: &'a Case,
    failure: &'a Failure,
    budget: Budget,
) -> impl Iterator<Item = &'a Change> {
    let fails = move |changes: &[Change]| case.with(&overrides(changes)).fails(failure, budget);
    let suspects = in_groups(changes, LARGEST_GROUP)
        .into_iter()
        .filter(move |group| group.len() == 1 || fails(group) != Some(true));
    suspects.flatten().filter(move |change| fails(std::slice::from_ref(change)) == Some(false))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse::read_text;
    use kafka::era::Era;
    use simulator::causes::change::later;
    use simulator::language::builtin;
    use simulator::language::syntax::source::Source;

    #[test]
    fn groups_find_the_same_changes_as_single_reruns() {
        let (name, text) =
            builtin::scenarios().find(|(name, _)| *name == "truncation/high-watermark").unwrap();
        let era = Era::parse("0.10.2").unwrap();
        let ready = read_text(Source::of(name, text), Some(&era), &[], &[]).unwrap();
        let case = Case::of(ready.scenario(), &era, 0);
        let failure = Failure::in_verdict(&case.first(false).unwrap().result).remove(0);
        let (changes, budget) = (later(&case), Budget::default());
        let prevents =
            |change: &&Change| case.with(&[change.as_override()]).fails(&failure, budget) == Some(false);
        let one_by_one = Vec::from_iter(changes.iter().filter(prevents));
        assert!(!one_by_one.is_empty());
        assert_eq!(Vec::from_iter(preventing(&changes, &case, &failure, budget)), one_by_one);
        assert!(in_groups(&changes, LARGEST_GROUP).len() * 5 < changes.len());
    }
}
