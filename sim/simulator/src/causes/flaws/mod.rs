//! The known flaws: Kafka bugs and design flaws that no release fixes for all clusters. Each has one file, with its
//! text, its releases, its prevention, its evidence and its stories. CONTRIBUTING.md says how to add one.

mod prelude;

use super::known::{Details, Known};

mod replication {
    pub mod abandoned_reassignment;
    pub mod deleted_high_watermark;
    pub mod eligible_replicas;
    pub mod former_endpoint;
    pub mod isr_from_log;
    pub mod last_leader;
    pub mod late_deletion;
    pub mod leaving_members;
    pub mod live_brokers;
    pub mod missed_deletion;
    pub mod missed_epoch_start;
    pub mod missed_tombstone;
    pub mod own_isr_write;
    pub mod page_cache;
    pub mod reelected_leader;
    pub mod restored_records;
    pub mod reused_offsets;
    pub mod skipped_tombstone;
    pub mod start_inside_batch;
    pub mod stopped_follower;
    pub mod unflushed_directory;
    pub mod unflushed_time_index;
    pub mod unflushed_truncation;
    pub mod unheard_answer;
    pub mod unordered_swap;
    pub mod wrong_broker;
}

mod quorum {
    pub mod deleted_settings;
    pub mod forgotten_vote;
    pub mod former_directory;
    pub mod metadata_in_page_cache;
    pub mod offline_assignment;
    pub mod removed_leader;
    pub mod reversed_reassignment;
    pub mod stale_registration;
}

mod consumers {
    pub mod downgraded_group;
    pub mod empty_group_expiry;
    pub mod failed_upgrade;
    pub mod first_commit;
    pub mod kept_pattern;
    pub mod kept_position;
    pub mod late_fetch;
    pub mod missed_upgrade;
    pub mod offered_partition;
    pub mod outdated_instance;
    pub mod oversized_group_record;
    pub mod position_validation;
    pub mod rebootstrap_epoch;
    pub mod repeated_connection;
    pub mod reverted_leave;
    pub mod static_rejoin;
    pub mod timed_out_join;
    pub mod unsubscribed_expiry;
}

mod producers {
    pub mod deleted_producer_state;
    pub mod expired_producer;
    pub mod first_sequence;
    pub mod large_batch;
    pub mod new_epoch;
    pub mod overtaken_parts;
    pub mod reused_sequence;
    pub mod wrapped_sequence;
}

mod transactions {
    pub mod batch_fails_in_commit;
    pub mod deleted_marker;
    pub mod forgotten_marker;
    pub mod last_epoch;
    pub mod late_end;
    pub mod late_marker;
    pub mod late_offsets;
    pub mod lost_marker;
    pub mod offset_without_epoch;
    pub mod refused_completion;
    pub mod replaced_pending_offset;
    pub mod transaction_clock;
    pub mod uncommitted_transaction_state;
    pub mod unknown_partition;
}

mod share_groups {
    pub mod aborted_window;
    pub mod finished_offsets;
    pub mod first_start;
    pub mod removed_gap;
    pub mod repeated_initialization;
    pub mod share_leader_epoch;
}

/// The evidence that several flaws have in common.
mod shared {
    pub mod duplicates;
    pub mod groups;
    pub mod metadata_loss;
    pub mod power_loss;
    pub mod transactions;
    pub mod untimed_members;
}

macro_rules! flaws {
    ($($area:ident::$flaw:ident,)*) => {
        /// All known Kafka bugs, in the order in which they are tested as the cause of a failure.
        pub const KNOWN: &[Known] = &[$($area::$flaw::FLAW,)*];

        /// The folder and the details of each entry of [`KNOWN`]. They are a table of their own, so that a program
        /// which prints no details, such as the playground, does not contain their text.
        const DETAILS: &[(&str, Details)] = &[$((stringify!($area), $area::$flaw::DETAILS),)*];
    };
}

flaws! {
    replication::page_cache,
    replication::own_isr_write,
    replication::missed_deletion,
    replication::reelected_leader,
    consumers::position_validation,
    replication::leaving_members,
    replication::live_brokers,
    producers::new_epoch,
    producers::first_sequence,
    replication::unheard_answer,
    consumers::static_rejoin,
    consumers::empty_group_expiry,
    consumers::downgraded_group,
    replication::isr_from_log,
    quorum::forgotten_vote,
    quorum::metadata_in_page_cache,
    replication::last_leader,
    replication::eligible_replicas,
    transactions::unknown_partition,
    transactions::late_end,
    transactions::late_marker,
    producers::large_batch,
    producers::overtaken_parts,
    transactions::transaction_clock,
    replication::stopped_follower,
    transactions::lost_marker,
    quorum::deleted_settings,
    consumers::kept_position,
    replication::missed_tombstone,
    replication::missed_epoch_start,
    producers::deleted_producer_state,
    producers::expired_producer,
    replication::reused_offsets,
    replication::unflushed_truncation,
    replication::unflushed_directory,
    share_groups::first_start,
    share_groups::aborted_window,
    share_groups::share_leader_epoch,
    share_groups::repeated_initialization,
    share_groups::finished_offsets,
    transactions::uncommitted_transaction_state,
    transactions::batch_fails_in_commit,
    transactions::replaced_pending_offset,
    producers::wrapped_sequence,
    replication::start_inside_batch,
    replication::restored_records,
    replication::deleted_high_watermark,
    quorum::stale_registration,
    consumers::rebootstrap_epoch,
    consumers::late_fetch,
    consumers::repeated_connection,
    consumers::first_commit,
    share_groups::removed_gap,
    replication::unordered_swap,
    consumers::missed_upgrade,
    consumers::reverted_leave,
    transactions::late_offsets,
    transactions::refused_completion,
    consumers::offered_partition,
    consumers::kept_pattern,
    replication::unflushed_time_index,
    consumers::timed_out_join,
    consumers::unsubscribed_expiry,
    transactions::offset_without_epoch,
    transactions::deleted_marker,
    consumers::outdated_instance,
    quorum::offline_assignment,
    replication::skipped_tombstone,
    producers::reused_sequence,
    replication::abandoned_reassignment,
    consumers::failed_upgrade,
    consumers::oversized_group_record,
    quorum::reversed_reassignment,
    quorum::former_directory,
    quorum::removed_leader,
    transactions::last_epoch,
    replication::wrong_broker,
    transactions::forgotten_marker,
    replication::former_endpoint,
    replication::late_deletion,
}

impl Known {
    /// Returns the known Kafka bug with this name.
    pub fn named(name: &str) -> Option<&'static Known> {
        KNOWN.iter().find(|known| known.name == name)
    }

    /// Returns the area of Kafka under which the manual lists the flaw, as the name of its folder.
    pub fn area(&self) -> &'static str {
        DETAILS[self.index()].0
    }

    /// Returns what is known about the flaw beyond its summary.
    pub fn details(&self) -> &'static Details {
        &DETAILS[self.index()].1
    }

    /// Says whether the recorded runs of real Kafka have confirmed the flaw.
    pub fn on_real_brokers(&self) -> String {
        let mut confirmed = include_str!("confirmed.tsv").lines().filter_map(|line| line.split_once('\t'));
        let status = match confirmed.find(|(name, _)| *name == self.name) {
            Some((_, release)) => format!("confirmed on {release}, with a control."),
            None => "not confirmed.".to_owned(),
        };
        match self.details().real_remark {
            Some(remark) => format!("{status} {remark}"),
            None => status,
        }
    }

    /// Returns sentences that say where the flaw is in Kafka's source, how to prevent it, and how to see it.
    pub fn detailed_sentences(&self) -> Vec<String> {
        let details = self.details();
        vec![
            format!("Source: {}", details.source),
            format!("Prevention: {}", details.prevention),
            format!("Real brokers: {}", self.on_real_brokers()),
            format!("To see it: trial run {}", details.scenarios[0]),
        ]
    }

    fn index(&self) -> usize {
        KNOWN.iter().position(|known| known == self).expect("every flaw is in the list")
    }
}
