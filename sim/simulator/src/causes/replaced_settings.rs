//! The broker settings that have taken over a job of another setting, which Kafka still has.
//!
//! After an upgrade, the value that a scenario gives to the older setting no longer does that job. A failure that
//! disappears for this reason is not fixed.

use super::case::Case;
use crate::language::grammar::words::Setting;
use kafka::config::{ConfigKind, is_missing_from};
use kafka::era::{Era, Release};

/// Each newer setting, and the setting that did its job before.
const REPLACED: &[(&str, &str)] = &[("producer.id.expiration.ms", "transactional.id.expiration.ms")];

/// Returns the setting that does the job of `setting` in a release.
pub(super) fn in_force_in(release: Release, setting: &'static str) -> &'static str {
    match REPLACED.iter().find(|(newer, _)| *newer == setting) {
        Some((_, older)) if is_missing_from(ConfigKind::Broker, &Era::of(release), setting) => older,
        _ => setting,
    }
}

/// Returns a copy of the test case in a later release, with the values of the settings that it has replaced.
pub(super) fn upgraded(case: &Case, release: Release) -> Case {
    let mut upgraded = case.in_release(release);
    for (newer, older) in REPLACED {
        if in_force_in(case.release, newer) != in_force_in(release, newer)
            && let Some(Setting(value)) = case.plan.cluster.settings.get(older)
        {
            upgraded.plan.cluster.settings.replace(newer, value);
        }
    }
    upgraded
}
