//! The run-time switches of a measurement. `mutants.py copy` adds this file to its copy of the core.

use crate::safety::SafetyCheck;
use std::sync::LazyLock;

/// The safety check that is off.
pub static OFF: LazyLock<Option<SafetyCheck>> = LazyLock::new(|| {
    let name = std::env::var("TRIAL_MUTANT").ok()?;
    let check = SafetyCheck::all().find(|check| check.to_string() == name);
    Some(check.unwrap_or_else(|| panic!("there is no safety check `{name}`")))
});

/// Whether the search has neither episodes nor the feedback of the probes.
pub static IS_PLAIN: LazyLock<bool> = LazyLock::new(|| std::env::var_os("TRIAL_PLAIN_PLANS").is_some());
