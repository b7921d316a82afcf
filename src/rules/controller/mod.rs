//! Release-dependent behaviour of the controller of a ZooKeeper-based cluster.

pub mod alter_partition_checks;
pub mod broker_bounce;
pub mod controller_election;
pub mod controller_round_trips;
pub mod controller_session;
pub mod controller_writes;
pub mod dead_followers;
pub mod election_retry;
pub mod full_metadata;
pub mod last_isr_member;
pub mod late_partitions;
pub mod leader_rebalance;
pub mod leaderless_partitions;
pub mod leaving_leader;
pub mod log_dir_events;
pub mod metadata_after_failure;
pub mod missed_deletion;
pub mod moving_epoch;
pub mod own_isr_write;
pub mod preferred_election;
pub mod reassignment;
pub mod rebalance_while_moving;
pub mod resigned_moves;
pub mod stateless_replica;
pub mod stop_replica_requests;
pub mod unclean_setting;
