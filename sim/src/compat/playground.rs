//! The released module `trial::playground`.

use simulator::compat::convert::Convert;
use simulator::compat::grammar::ValidScenario;
use simulator::scenarios::problem::Problem;

pub use crate::analysis::playground::search::Tell;
pub use crate::analysis::playground::{Subject, answer};

impl Subject {
    pub fn read(&self) -> Result<ValidScenario, Problem> {
        Convert::from_working(self.validated())
    }

    pub fn side_by_side(&self) -> Result<(ValidScenario, Option<ValidScenario>), Problem> {
        Convert::from_working(self.both_sides())
    }

    pub fn seed_of(&self, ready: &ValidScenario) -> Result<u64, Problem> {
        self.seed_for(&ready.to_working())
    }
}
