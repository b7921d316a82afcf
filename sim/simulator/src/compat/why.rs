//! The released module `trial::why`.

pub mod case {
    pub use crate::compat::case::Case;
    pub use crate::compat::scenario::run::first_era as era_of;
}

pub mod causes {
    use crate::compat::case::Case;
    use crate::compat::convert::Convert;
    use crate::search::why::causes as working;
    use crate::search::why::search::Judge;

    pub use crate::search::why::causes::{Attribution, Explained};

    pub fn causes(case: &Case, fails_by: &[&'static str], judge: Judge<'_>) -> Attribution {
        working::causes(&case.to_working(), fails_by, judge)
    }
}

pub mod chances {
    use crate::compat::case::Case;
    use crate::compat::convert::Convert;
    use crate::scenarios::problem::Problem;
    use crate::scenarios::run::Budget;
    use crate::search::why::chances as working;
    use crate::search::why::executor::Executor;
    use crate::search::why::failure::Failure;
    use crate::search::why::rerun::Reruns;

    pub use crate::search::why::chances::{Chance, jump};

    pub fn chances<C: Executor>(
        case: &Case,
        failure: &Failure,
        budget: Budget,
        (moments, futures): (u64, u32),
        crew: &C,
    ) -> Result<Vec<Chance>, Problem> {
        let sampling = working::Sampling { moments, futures };
        working::chances(&case.to_working(), failure, Reruns::unlimited(budget), sampling, crew)
    }
}

pub mod change {
    use crate::compat::case::Case;
    use crate::compat::convert::Convert;
    use crate::search::why::change as working;
    use kafka::era::Release;
    use kafka::rules::Rules;

    pub use crate::search::why::change::{Change, overrides, value_of};

    pub fn later(case: &Case) -> Vec<Change> {
        working::later(&case.to_working())
    }

    pub fn rules_of(case: &Case) -> Rules {
        working::rules_of(&case.to_working())
    }

    pub fn rungs(case: &Case) -> impl Iterator<Item = Release> + Clone + use<> {
        working::later_releases(&case.to_working())
    }

    pub fn up_to_date(case: &Case, changes: &[Change]) -> Vec<Change> {
        working::up_to_date(&case.to_working(), changes)
    }
}

pub mod crew {
    pub use crate::search::why::executor::{Alone, Executor, Executor as Crew};
}

pub mod cure {
    pub use crate::search::why::fixing_changes::{Cause, FixingChanges, FixingChanges as Cure, Reason};
}

pub mod failure {
    pub use crate::search::why::failure::{BUDGET, Failure, NEVER_ENDS, UNDECLARED_LOSS, strongest_first};
}

pub mod known {
    pub use crate::search::why::known::{End, KNOWN, Known};
}

pub mod only_known {
    use crate::compat::case::Case;
    use crate::compat::convert::Convert;
    use crate::search::why::causes::Attribution;
    use crate::search::why::only_known as working;
    use crate::search::why::search::Judge;

    pub fn unless_fixed(case: &Case, fails_by: &[&'static str], judge: Judge<'_>) -> Option<Attribution> {
        working::unless_fixed(&case.to_working(), fails_by, judge)
    }

    #[deprecated(note = "this function was renamed: call `unless_fixed` instead")]
    pub fn unless_mended(case: &Case, fails_by: &[&'static str], judge: Judge<'_>) -> Option<Attribution> {
        unless_fixed(case, fails_by, judge)
    }
}

pub mod otherwise {
    use crate::compat::case::Case;
    use crate::compat::convert::{Convert, all_to_working};
    use crate::scenarios::run::Budget;
    use crate::search::why::executor::Executor;
    use crate::search::why::failure::Failure;
    use crate::search::why::rerun::Reruns;
    use crate::search::why::variations as working;
    use std::collections::BTreeSet;

    pub use crate::compat::case::Spared;
    pub use crate::search::why::variations::Ruled;

    pub fn rules<C: Executor>(case: &Case, failure: &Failure, budget: Budget, crew: &C) -> Vec<Ruled> {
        working::rules(&case.to_working(), failure, Reruns::unlimited(budget), crew)
    }

    pub fn steps<C: Executor>(case: &Case, failure: &Failure, budget: Budget, crew: &C) -> Vec<Spared> {
        Convert::from_working(working::steps(&case.to_working(), failure, Reruns::unlimited(budget), crew))
    }

    pub fn needed(spared: &[Spared]) -> BTreeSet<usize> {
        working::needed(&all_to_working(spared))
    }
}

pub mod report {
    use crate::search::why::report as working;
    use serde_json::Value;

    pub use crate::compat::case::Why;

    pub fn text(why: &Why) -> String {
        working::text(&why.to_working())
    }

    pub fn data(why: &Why) -> Value {
        working::data(&why.to_working())
    }
}

pub mod search {
    pub use crate::compat::case::Search;
    pub use crate::search::why::search::{ALIKE, Judge, NEIGHBOURS};
}

pub mod slice {
    use crate::compat::case::Case;
    use crate::compat::convert::Convert;
    use crate::compat::grammar::Step;
    use crate::scenarios::problem::Problem;
    use crate::search::why::failure::Failure;
    use crate::search::why::slice as working;
    use std::collections::BTreeSet;

    pub use crate::search::why::slice::{LONGEST, Part, Slice, SliceEvent as Told, led_to};

    pub fn slice(case: &Case, failure: &Failure, needed: &BTreeSet<usize>) -> Result<Slice, Problem> {
        working::slice(&case.to_working(), failure, needed)
    }

    pub fn is_fault(step: &Step) -> bool {
        working::is_fault(&step.to_working())
    }
}
