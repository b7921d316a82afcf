//! Optional features (extras) of a generated scenario, such as a topic deletion. They exercise the step types and
//! client options that the regular faults and workload never use.
//!
//! An extra damages a disk only within the plan's budget. Only those of [`lasting`] leave a fault in place during the
//! final recovery period.
//!
//! A scenario gets no extras if the user has supplied the cluster or any settings.

mod clients;
mod cluster;
pub(super) mod disks;
mod lasting;
mod members;
mod topics;
pub(super) mod transactions;

use super::draft::Draft;
use super::draw::{Draws, Random};

/// A function that adds one extra to a generated scenario. Returns `None`, and changes nothing, if the Kafka release,
/// the profile or the cluster does not allow the feature.
type Extra = fn(&mut Draft<'_>, &Random) -> Option<()>;

/// All extras. A plan with extras tries each with a chance of one in the given number, in this order. An extra checks
/// that it fits those before it.
const EXTRAS: &[(Extra, u64)] = &[
    (topics::delete_and_recreate, 10),
    (topics::add_partitions, 10),
    (topics::cancel_reassignment, 10),
    (topics::elect_unclean, 14),
    (cluster::set_broker, 14),
    (cluster::upgrade_feature, 14),
    (cluster::replace_voter, 6),
    (clients::vary_settings, 12),
    (clients::fetch_from_followers, 12),
    (clients::close_and_resend, 12),
    (members::use_threads, 12),
    (members::replace_static_member, 12),
    (members::subscribe_to_pattern, 12),
    (members::pause_seek_and_close, 12),
    (members::use_own_assignor, 14),
    (transactions::slow_transform, 12),
    (transactions::use_tools, 6),
    (transactions::abort_abandoned, 12),
    (transactions::start_near_last_epoch, 12),
    (clients::start_near_last_sequence, 12),
    (topics::place_replicas, 8),
    (topics::reassign_coordinator, 6),
    (cluster::unregister_broker, 8),
    (cluster::make_quorum_dynamic, 8),
    (clients::seek_by_time, 5),
    (members::evict, 6),
    (transactions::end_at_coordinator, 6),
    (transactions::expire_ids, 8),
    (disks::start_with_failed_directory, 8),
    (disks::move_there_and_back, 6),
    (disks::corrupt_after_failed_start, 5),
    (lasting::unreachable_read_replica, 16),
    (lasting::hanging_group_leader, 16),
    (lasting::very_late_batch, 8),
    (cluster::vary_settings, 3),
    (clients::use_partitioner_class, 12),
];

/// Adds extras to two plans in three. Each extra has its own stream, so that it does not depend on the others.
pub(super) fn mix_in(plan: &mut Draft<'_>, draws: &Draws) {
    let random = draws.stream("extras");
    if random.one_in(3) {
        return;
    }
    for (extra, rarity) in EXTRAS {
        let own = random.fork();
        if own.one_in(*rarity) {
            extra(plan, &own);
        }
    }
}
