//! The former, shorter paths of the broker's modules, such as `broker::fetch`.

pub use crate::broker::control::zookeeper::{lifecycle, shutdown, to_controller, topic_configs};
pub use crate::broker::control::{alter_partition_queue, metadata_cache};
pub use crate::broker::follower::{fetcher_manager, follower_log, replica_fetcher};
pub use crate::broker::replica::{
    checkpoints, delete_records, epoch_end, fetch, isr_change, leader, list_offsets, partition, produce,
    purgatory, replica_manager, view,
};
