//! Release-dependent behaviour of followers: where they truncate their logs, and how they handle the leader's
//! responses.

pub mod batch_below_start;
pub mod deleted_high_watermark;
pub mod diverging_fetch;
pub mod earliest_epoch;
pub mod emptied_log;
pub mod empty_epoch_cache;
pub mod epoch_cache;
pub mod epoch_entries;
pub mod failed_append;
pub mod failed_fetch;
pub mod fenced_follower;
pub mod fetcher_shutdown;
pub mod follower_out_of_range;
pub mod follower_sequences;
pub mod halting_follower;
pub mod high_watermark_before_cut;
pub mod oversized_batch;
pub mod overtaken_follower;
pub mod restored_records;
pub mod same_leader;
pub mod stale_epoch_answer;
pub mod stale_fetch_answer;
pub mod start_inside_batch;
pub mod truncate_at_log_end;
pub mod truncation;
