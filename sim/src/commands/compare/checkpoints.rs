//! Tolerates an outdated high watermark checkpoint in a recording of a real cluster. The recording script may have read
//! a follower's `replication-offset-checkpoint` just before the follower rewrote the file.
//!
//! The script reads the cluster state one second after the last change that it can observe. A follower's checkpoint can
//! take longer, because of two delays:
//!
//! 1. The follower learns the final high watermark from an empty fetch response. This takes up to
//!    `replica.fetch.wait.max.ms` after the last append.
//! 2. The follower writes the checkpoint up to `replica.high.watermark.checkpoint.interval.ms` later.
//!
//! If these delays add up to a second or more, the comparison also accepts the follower's previous checkpoint value. A
//! leader's checkpoint must always match exactly.

use super::cluster::QUIET;
use super::facts::About;
use super::file::Recording;
use super::observe::checkpointed_high_watermarks;
use kafka::collections::SortedMap;
use kafka::config::BrokerConfig;
use kafka::ids::{BrokerId, Offset, TopicPartition};
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;

/// Checkpointed high watermarks, by partition and broker id.
type Checkpoints = SortedMap<(TopicPartition, i32), Offset>;

/// The current and the previous high watermarks in the simulated brokers' checkpoint files. A recording of a real
/// cluster may show a previous value, if the file was read just before an update.
#[derive(Clone, Default, Debug)]
pub(super) struct LateCheckpoints {
    current: Checkpoints,
    /// The previous high watermark of each replica whose entry in `replication-offset-checkpoint` was rewritten. This
    /// is the value that the entry had before the latest write.
    previous: Checkpoints,
}

impl LateCheckpoints {
    /// Starts to watch for changes to the brokers' high watermark checkpoint files.
    pub fn since_now(world: &World) -> LateCheckpoints {
        LateCheckpoints { current: read(world), previous: Checkpoints::new() }
    }

    /// Reads the simulated brokers' high watermark checkpoint files. If a checkpointed high watermark has changed since
    /// the last read, remembers its old value for the comparison with the real cluster.
    pub fn update(&mut self, world: &World) {
        let before = std::mem::replace(&mut self.current, read(world));
        let current = &self.current;
        self.previous
            .extend(before.into_iter().filter(|(replica, offset)| current.get(replica) != Some(offset)));
    }

    /// Checks whether a checkpointed high watermark differs between the simulated and the real cluster only because of
    /// a race: the real checkpoint file was read just before the follower rewrote the file. If so, returns a
    /// description of the race.
    pub fn explain(
        &self,
        recording: &Recording,
        world: &World,
        about: &About,
        recorded: &str,
    ) -> Option<String> {
        let About::HighWatermark(partition, broker) = *about else { return None };
        let config = BrokerConfig::new(&recording.era, BrokerId(broker), &recording.settings).ok()?;
        let may_be_late = config.replica_fetch_wait_max + config.high_watermark_checkpoint_interval >= QUIET;
        let is_follower = ClusterView(world).leader(partition).is_some_and(|leader| leader.0 != broker);
        let is_previous =
            self.previous.get(&(partition, broker)).is_some_and(|offset| offset.to_string() == recorded);
        (may_be_late && is_follower && is_previous).then(|| {
            format!(
                "the simulator reads the cluster state before follower broker-{broker} checkpoints the latest \
                     high watermark of {partition}"
            )
        })
    }
}

fn read(world: &World) -> Checkpoints {
    let mut all = Checkpoints::new();
    for (broker, node) in world.nodes.broker_nodes() {
        let offsets = checkpointed_high_watermarks(&mut world.disk(node).to_look_at());
        all.extend(offsets.into_iter().map(|(of, offset)| ((of, broker.0), offset)));
    }
    all
}
