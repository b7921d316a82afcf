//! Configures frequent snapshots of the KRaft metadata log in some randomly generated scenarios.
//!
//! The snapshot settings use their own random values, so the rest of a generated scenario does not depend on them.

use super::draw::{Draws, Purpose};
use super::extensions::Draft;
use super::settings::set;

/// Configures frequent KRaft metadata snapshots in one generated scenario out of three. A snapshot is then taken after
/// every 1 to 10 KB of metadata records, whereas the default is once an hour. Some of these scenarios also delete the
/// older log early.
pub(super) fn mix_in(draws: &Draws, plan: &mut Draft<'_>) {
    let cluster = &mut plan.cluster;
    let draw = draws.about(Purpose::Metadata, 0);
    if !draw.one_in(0, 3) {
        return;
    }
    let between = draw.of(1, &[1_000, 3_000, 10_000]);
    let mut add = |name: &str, value: u64| {
        if cluster.settings.get(name).is_none() {
            set(&mut cluster.settings, name, value);
        }
    };
    add("metadata.log.max.record.bytes.between.snapshots", between);
    if draw.one_in(2, 2) {
        add("metadata.max.retention.bytes", 2 * between);
    }
}
