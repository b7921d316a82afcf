//! The upgrade report. It lists every behaviour in which two releases differ ([`kafka::fixes`]), and the built-in
//! scenarios that show the differences.
//!
//! 1. [`Upgrade::between`] compares the releases: fixed bugs, new bugs, other changes of behaviour, and defaults.
//! 2. `stories` looks for a built-in scenario that demonstrates each change. It runs the scenario in both releases, and
//!    then again with only the changed rule taken from the other release. The report names the scenario only if these
//!    runs show that the change causes a different result.
//! 3. `worse` finds the built-in scenarios that end worse after the upgrade, whatever the cause.
//! 4. `conditions` says what a change needs besides the new release.
//! 5. `report` formats the result as text or JSON.

pub mod changes;
mod conditions;
mod features;
mod report;
mod stories;
mod worse;

pub(crate) use conditions::conditions_in_words;
pub(crate) use features::{Features, producers_with_weak_acks};
pub(crate) use report::{default_in_words, worse_json};
pub use report::{json, text};
pub(crate) use stories::effect;
pub use stories::stories;
pub(crate) use worse::{Unchanged, violations_in_words, worse_stories};
