//! The released module `trial::figures`.

pub use crate::simulation::figures::{Figures, GAINS, RECORDS_READ};
