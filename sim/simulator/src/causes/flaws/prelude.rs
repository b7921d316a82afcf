//! The names with which every flaw is described, prevented and recognized.

pub(super) use crate::causes::case::Case;
pub(super) use crate::causes::evidence::{Changes, Evidence, Part};
pub(super) use crate::causes::known::{Details, End, Known};
pub(super) use crate::causes::prevention::*;
pub(super) use crate::causes::replay::{OF_A_MISSING_RECORD, Run};
pub(super) use crate::checkers::findings::Finding;
pub(super) use crate::history::marks::Mark;
pub(super) use crate::simulation::World;
pub(super) use kafka::era::Release;
pub(super) use kafka::rules::Subject;
