//! The list of all properties.

use super::properties::*;
use super::protocols::servers::{
    broker_registrations, committed_responses, durable_checkpoints, partition_changes, producer_state,
    quorum_leadership, quorum_voters, replication_steps,
};
use super::protocols::{
    client_leader_epochs, consumer_positions, coordinator_responses, member_protocol, offset_retention,
    producer_sequences, producer_transactions, rebalance_protocol, share_sessions, transaction_log,
};
use super::share::properties::*;
use super::{PropertyClass, PropertyInfo};

/// Takes a list of modules, one for each checked property. Defines the list of all properties (`PROPERTIES`), and an
/// enum that gives each property's index in that list.
macro_rules! properties {
    ($($module:ident,)*) => {
        /// All properties, in the order in which the documentation lists them.
        pub const PROPERTIES: &[PropertyInfo] = &[$($module::INFO,)*];

        /// The class of each property in `PROPERTIES`. It is no field of `PropertyInfo`, because that type is released.
        const CLASSES: &[PropertyClass] = &[$($module::CLASS,)*];

        /// The index of each property in `PROPERTIES`, by the name of its module.
        #[allow(non_camel_case_types, reason = "the variants are named after modules")]
        pub(super) enum PropertyIndex { $($module,)* }
    };
}

properties! {
    leader_completeness,
    candidate_completeness,
    weak_isr,
    log_matching,
    prefix_per_epoch,
    epoch_monotone,
    one_leader_per_epoch,
    one_active_controller,
    bounds,
    high_watermark_monotone,
    end_offset_monotone,
    quorum_superset,
    isr_subset,
    eligible_isr,
    min_isr_high_watermark,
    acked_durable,
    definite_error,
    consistent_read,
    read_below_high_watermark,
    no_silent_gap,
    offset_unique,
    producer_order,
    isr_refills,
    high_watermark_arrives,
    exactly_once_append,
    leader_arrives,
    sends_are_answered,
    consumers_arrive,
    restart_keeps,
    isr_entry,
    isr_shrinks,
    own_orders,
    stopped_in_turn,
    appended_once,
    reset_for_cause,
    completable_produce,
    start_as_ordered,
    start_is_told,
    log_start_arrives,
    fetch_progress,
    group_converges,
    bounded_poll_rate,
    consumer_progress,
    single_owner,
    coordinator_loads,
    committed_offset_owner,
    one_member_per_instance,
    at_least_once,
    one_quorum_leader,
    committed_metadata,
    quorum_high_watermark,
    unfenced_isr,
    metadata_arrives,
    committed_read,
    whole_transaction,
    fenced_producer,
    stable_offset_monotone,
    stable_offset_arrives,
    exactly_one_result,
    retention_allows,
    compaction_keeps_latest,
    compacted_replicas_agree,
    committed_group_state,
    complete_target,
    group_epoch_monotone,
    lost_heartbeat,
    needed_revocation,
    share_single_holder,
    share_delivery_count,
    share_durable_acknowledgement,
    share_no_redelivery,
    share_start_offset,
    share_archive_cause,
    share_committed_read,
    share_lock_limit,
    share_stored_state,
    share_no_skip,
    share_progress,
    derived_state,
    member_fencing,
    stable_offsets,
    transaction_requests,
    produce_conditions,
    read_conditions,
    vote_conditions,
    isr_change_conditions,
    eligible_completeness,
    expected_errors,
    operations_finish,
    members_join,
    writes_succeed,
    complete_read,
    producer_sequences,
    producer_transactions,
    client_leader_epochs,
    consumer_positions,
    member_protocol,
    coordinator_responses,
    transaction_log,
    offset_retention,
    rebalance_protocol,
    share_sessions,
    quorum_voters,
    quorum_leadership,
    committed_responses,
    broker_registrations,
    partition_changes,
    replication_steps,
    producer_state,
    durable_checkpoints,
}

/// Returns the class of the property with this name, if there is one.
pub fn class_of(name: &str) -> Option<PropertyClass> {
    let info = PROPERTIES.iter().find(|info| info.name == name)?;
    Some(CLASSES[info.number])
}
