//! Optional features of generated scenarios in which a broker starts with a damaged disk, or moves a replica between
//! its log directories.

use crate::language::grammar::step::{Fault as DiskFault, LogDirFault, Step};
use crate::language::grammar::words::{Role, Table};
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::profile::Profile;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{LOG_DIRS, broker, broker_role, millis, set};
use crate::trials::steps::{disk, flipped_bit, has_isr, log_dir, once, replica_move};
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::messages::alter_replica_log_dirs::moves_replicas;
use kafka::time::Micros;

/// The time that a plan allows for a broker to stop or to start.
const RESTART: Micros = Micros::from_millis(3_000);

impl Draft<'_> {
    /// Chooses a replica, and gives its broker two log directories if the release supports that.
    fn replica_with_two_directories(&mut self, random: &Random) -> Option<(TopicPartition, Role)> {
        let is_supported = match self.has_quorum() {
            true => self.has_api(ApiKey::AssignReplicasToDirs, 0),
            false => moves_replicas(self.era.release),
        };
        // The other disk faults of a plan name their files relative to a single log directory.
        require(is_supported && !self.has_step(|step| matches!(step, Step::Disk(_))))?;
        let (of, replicas) = self.partition(random);
        let name = broker(random.of(&replicas) as u32);
        let (_, settings) = self.cluster.brokers.0.0.iter_mut().find(|(known, _)| *known == name)?;
        settings.replace("log.dirs", LOG_DIRS.join(","));
        Some((of, Role::Node(name)))
    }
}

/// Restarts a broker while its second log directory is broken, and again after the directory was repaired.
pub(super) fn start_with_failed_directory(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let (_, node) = plan.replica_with_two_directories(random)?;
    let mut at = plan.moment(random);
    for fault in [LogDirFault::Broken, LogDirFault::Repaired] {
        plan.at(at, Step::Shutdown(node.clone().into()));
        at = at + RESTART;
        plan.at(at, Step::Kill(node.clone()));
        plan.at(at, log_dir(&node, LOG_DIRS[1], fault));
        plan.at(at, Step::restart(node.clone()));
        at = at + RESTART + millis(random.up_to(4_000));
    }
    Some(())
}

/// Moves a replica to each log directory in turn. The second request often cancels the first move.
pub(super) fn move_there_and_back(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let (of, node) = plan.replica_with_two_directories(random)?;
    let mut at = plan.moment(random);
    for to in random.shuffled(&LOG_DIRS) {
        let throttle = random.of(&[None, Some(500)]);
        plan.operate(at, of, vec![replica_move(of, &node, to, throttle)]);
        at = at + millis(random.of(&[5, 300, 3_000]));
    }
    Some(())
}

/// The topic of [`corrupt_after_failed_start`].
pub(crate) const CORRUPTED_TOPIC: &str = "corrupted";

/// Shuts a follower down cleanly, lets its next start fail on an unreadable segment, and corrupts that segment before
/// the start after that. Once the follower is in the ISR again, the leader loses its disk.
pub(super) fn corrupt_after_failed_start(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.profile == Profile::Durability && !plan.has_step(|step| matches!(step, Step::LogDir(_))))?;
    require(plan.cluster.brokers.0.0.iter().all(|(_, settings)| settings.get("log.dirs").is_none()))?;
    let replicas = random.shuffled(&plan.shape.broker_ids())[..2].to_vec();
    let mut budget = plan.budget.clone();
    require(replicas.iter().all(|id| budget.may_damage(*id as u32)))?;
    plan.budget = budget;
    let leader = broker_role(replicas[0]);
    let follower = broker_role(replicas[1]);
    let mut settings = Table::default();
    set(&mut settings, "min.insync.replicas", 2);
    let of = plan.add_topic(CORRUPTED_TOPIC, replicas, settings);
    plan.at(Micros::ZERO, Step::Produce(plan.records(of, CORRUPTED_TOPIC)));

    let file = format!("{of}/{:020}.log", 0);
    let stops = plan.last_moment();
    let (fails, starts) = (stops + RESTART, stops + RESTART + RESTART);
    plan.at(stops, Step::Shutdown(follower.clone().into()));
    plan.at(fails, disk(&follower, DiskFault::Unreadable(file.clone())));
    plan.at(fails, Step::restart(follower.clone()));
    plan.at(starts, Step::Kill(follower.clone()));
    plan.at(starts, disk(&follower, DiskFault::Readable(file.clone())));
    plan.at(starts, flipped_bit(&follower, file));
    plan.at(starts + plan.shape.session, Step::restart(follower.clone()));
    let is_in_sync = has_isr(of, vec![leader.clone(), follower]);
    let loss = Fault::replace_disk(&leader).start;
    plan.at(starts + plan.shape.session + RESTART, once(is_in_sync, loss));
    Some(())
}
