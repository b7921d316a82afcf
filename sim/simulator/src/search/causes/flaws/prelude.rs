//! The names with which every flaw is described, prevented and recognized.

pub(super) use crate::observers::checkers::findings::Finding;
pub(super) use crate::observers::marks::Mark;
pub(super) use crate::search::causes::case::Case;
pub(super) use crate::search::causes::evidence::{Changes, Evidence, Part};
pub(super) use crate::search::causes::known::{Details, End, Known};
pub(super) use crate::search::causes::prevention::*;
pub(super) use crate::search::causes::replay::{OF_A_MISSING_RECORD, Run};
pub(super) use crate::simulation::World;
pub(super) use kafka::era::Release;
pub(super) use kafka::rules::Subject;
