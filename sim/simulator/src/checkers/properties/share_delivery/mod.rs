//! The properties of share groups. `claims` states them, and the other files check the changes of a leader, the
//! changes of a share coordinator, and the accounts at the end of a run.

pub(crate) mod claims;
pub(crate) mod final_state;
pub(crate) mod leaders;
pub(crate) mod storage;
