//! The released module `trial::museum`.

use super::explore::profile::Profile;
use crate::search::catalogue::category::BugCategory;
use crate::search::catalogue::flaws::Flaw;
use crate::search::catalogue::results_file::{ReleaseResults, ResultsFile};
use crate::search::catalogue::work::Place;
use kafka::era::Release;
use kafka::rules::Rules;
use simulator::compat::convert::Convert;
use simulator::compat::grammar::Scenario;
use std::sync::Arc;

pub mod book {
    pub use crate::search::catalogue::results_file::{
        Catch, Found, GRAMMAR, Mutation, ReleaseResults, ReleaseResults as Rung, ResultsFile,
        ResultsFile as Book, Shrunk, Unattributed,
    };
}

pub mod fingerprint {
    pub use crate::search::catalogue::fingerprint::fingerprint;
}

pub mod flaws {
    pub use crate::search::catalogue::flaws::{FLAWS, FixedBy, FixedBy as Mender, Flaw, key_of};
}

pub mod planted {
    use crate::compat::explore::line::Line;
    use crate::search::catalogue::planted;
    use kafka::era::Release;
    use simulator::compat::convert::Convert;

    pub use crate::search::catalogue::planted::{Planted, category_of as wing_of, mutations};

    pub fn found_by(release: Release, mutation: &str, trial: u64) -> Option<(Line, Vec<&'static str>)> {
        Convert::from_working(planted::found_by(release, mutation, trial))
    }
}

pub mod table {
    pub use crate::search::catalogue::table::{Museum, TrialsToFind as Search, search};
}

pub mod wing {
    pub use crate::search::catalogue::category::BugCategory as Wing;
}

pub mod work {
    use super::{BugCategory, Convert, Profile, Release, ReleaseResults};
    use crate::compat::explore::trial::{Outcome, Question};
    use crate::search::catalogue::work;

    pub use crate::search::catalogue::results_file::BASES;
    pub use crate::search::catalogue::work::{Place, round, try_again};

    pub fn question(release: Release, profile: Profile) -> Question {
        Question::from_working(work::question(release, profile.working()))
    }

    pub fn trial(wing: BugCategory, release: Release, trial: u64) -> Outcome {
        Outcome::from_working(work::trial(wing, release, trial))
    }

    pub fn take(rung: &mut ReleaseResults, outcome: &Outcome, micros: u64) {
        work::take(rung, &outcome.to_working(), micros);
    }
}

impl BugCategory {
    pub fn profiles(self) -> &'static [Profile] {
        // The profiles of each category are adjacent in `Profile::ALL`.
        let own = self.fault_profiles();
        &Profile::ALL[own[0] as usize..][..own.len()]
    }

    pub fn rungs(self) -> Vec<Release> {
        self.tested_releases()
    }

    pub fn rung_of(self, release: Release) -> Option<Release> {
        self.tested_release_of(release)
    }

    #[deprecated(since = "0.1.1", note = "use `rungs()` or `rung_of(release)`")]
    pub fn has_rungs_by(self, rule: &str) -> bool {
        Rules::list().iter().any(|known| known.name == rule && self.separates_releases_by(known))
    }
}

impl ResultsFile {
    pub fn rung(&self, wing: BugCategory, release: Release) -> Option<&ReleaseResults> {
        self.results(wing, release)
    }

    pub fn of_wing(&self, wing: BugCategory) -> impl Iterator<Item = &ReleaseResults> {
        self.of_category(wing)
    }
}

impl Flaw {
    pub fn read(&self) -> Arc<Scenario> {
        Convert::from_working(self.parsed())
    }

    pub fn wing(&self) -> BugCategory {
        self.category()
    }
}

impl Place {
    pub fn at(wing: BugCategory, profile: Profile, seed: u64) -> Option<Place> {
        Place::find(wing, profile.working(), seed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_category_has_the_same_profiles_in_both_forms() {
        for category in BugCategory::ALL {
            let released = Vec::from_iter(category.profiles().iter().map(|profile| profile.working()));
            assert_eq!(released, category.fault_profiles());
        }
    }
}
