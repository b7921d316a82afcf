//! The older formats of session files.
//!
//! Each format has only added kinds of entries, events and optional fields, so the entries of an older session are
//! valid in the current format. A session also has the text of a scenario file, which may lack its format number,
//! and lists of steps, which have none.

use super::scenario::put_proxies;
use simulator::language::grammar::step::Step;

/// Takes a list of steps that was posted in a session. Returns the steps that mean the same today, if those differ.
pub fn converted_steps(mut steps: Vec<Step>, session_format: u32) -> Option<Vec<Step>> {
    (older_scenario_format(session_format).is_some() && put_proxies(&mut steps)).then_some(steps)
}

/// Returns the scenario format that was the newest when a session was recorded, unless it still is.
pub fn older_scenario_format(session_format: u32) -> Option<u64> {
    match session_format {
        ..=4 => Some(2),
        5 | 6 => Some(3),
        _ => None,
    }
}
