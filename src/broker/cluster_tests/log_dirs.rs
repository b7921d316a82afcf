//! Tests of brokers with two log directories, in a cluster with ZooKeeper.

use super::{Cluster, Process, is_acked, tp};
use crate::command::NodeCommand;
use crate::disk::{Disk, DiskError};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::log::log_manager::{CLEAN_SHUTDOWN, HIGH_WATERMARKS};
use crate::messages::Response;
use crate::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use crate::node::ExitReason;

const RELEASES: [&str; 4] = ["1.1", "2.3", "2.8", "3.9"];

/// Starts a cluster in which broker 2 leads `a-0` and `b-0`, and broker 3 follows both. On broker 2, `a-0` is in the
/// log directory `/a` and `b-0` is in `/b`.
///
/// `replica.fetch.max.bytes` is 1, so a move between log directories copies one batch at a time.
fn cluster(release: &str) -> Cluster {
    let settings =
        [("log.dirs", "/a,/b"), ("replica.fetch.max.bytes", "1"), ("zookeeper.session.timeout.ms", "6000")];
    let mut cluster = Cluster::new(Era::parse(release).expect("a release"), 3, &settings);
    cluster.create_topic("a", &[2, 3]);
    cluster.create_topic("b", &[2, 3]);
    cluster
}

/// Returns the log directory of a partition on broker 2.
fn directory<'a>(cluster: &'a Cluster, partition: &str) -> Option<&'a str> {
    Some(cluster.broker(2)?.replica(tp(partition))?.log.log_directory())
}

/// Reports an I/O error in a log directory of broker 2.
fn fail(cluster: &mut Cluster, directory: usize) {
    let Some(Process::Broker(broker)) = &mut cluster.nodes[2] else { panic!("broker 2 runs") };
    broker.data.replicas.fail_directory(directory, DiskError::Io.into());
    cluster.run(6_000);
}

/// Asks broker 2 to move `a-0` to the log directory `to`, at about one batch a second. Returns the error in the
/// broker's response.
fn start_move(cluster: &mut Cluster, to: &str) -> Option<ErrorCode> {
    let request =
        AlterReplicaLogDirsRequest { partition: tp("a-0"), directory: to.into(), throttle: Some(70) };
    cluster.ask(2, 0, request.into());
    let Some(Response::AlterReplicaLogDirs(response)) = cluster.replies.pop() else { panic!("no response") };
    cluster.run(100);
    response.error
}

/// Returns the name suffixes, such as `future` or `delete`, of the directories of partition `a-0` in one log directory
/// of broker 2.
fn copies(cluster: &mut Cluster, directory: &str) -> Vec<String> {
    let names = cluster.envs[2].disk.list(directory).expect("the directory exists");
    let of_partition = names.iter().filter(|name| name.starts_with("a-0"));
    of_partition.filter_map(|name| Some(name.rsplit_once('-')?.1.to_owned())).collect()
}

#[test]
fn each_directory_has_its_own_checkpoint_and_clean_shutdown_file() {
    let mut cluster = cluster("2.8");
    assert_eq!([directory(&cluster, "a-0"), directory(&cluster, "b-0")], [Some("/a"), Some("/b")]);
    cluster.step(2, NodeCommand::ShutDown.into());
    cluster.run(2_000);
    let disk = &mut cluster.envs[2].disk;
    for name in ["a", "b"] {
        assert!(disk.exists(&format!("/{name}/{CLEAN_SHUTDOWN}")));
        let file = disk.open(&format!("/{name}/{HIGH_WATERMARKS}"), false).expect("the checkpoint exists");
        assert_eq!(disk.read(file, 0, 100), Ok(format!("0\n1\n{name} 0 0\n").into()));
    }
}

#[test]
fn a_failed_directory_loses_its_leaders_and_the_last_one_halts_the_broker() {
    for release in RELEASES {
        let mut cluster = cluster(release);
        fail(&mut cluster, 1);
        assert_eq!([cluster.leader("a-0"), cluster.leader("b-0")], [Some(2), Some(3)], "{release}");
        assert!(cluster.broker(2).is_some_and(|broker| broker.is_replica_offline(tp("b-0"))), "{release}");
        assert!(is_acked(cluster.produce("b-0", "m1")), "{release}");
        cluster.create_topic("c", &[2]);
        assert_eq!(directory(&cluster, "c-0"), Some("/a"), "{release}");
        assert_eq!(start_move(&mut cluster, "/b"), Some(ErrorCode::KAFKA_STORAGE_ERROR), "{release}");
        fail(&mut cluster, 0);
        assert_eq!(cluster.exits, [(2, ExitReason::LogDirectoryFailed)], "{release}");
    }
}

#[test]
fn a_leader_moves_while_it_takes_records_and_a_move_can_be_cancelled() {
    for release in RELEASES {
        let mut cluster = cluster(release);
        (0..4).for_each(|_| assert!(is_acked(cluster.produce("a-0", "m1")), "{release}"));
        assert_eq!([start_move(&mut cluster, "/b"), start_move(&mut cluster, "/a")], [None, None]);
        assert_eq!(copies(&mut cluster, "/b"), ["delete"], "{release}");
        assert_eq!(start_move(&mut cluster, "/b"), None);
        assert!(is_acked(cluster.produce("a-0", "m2")), "{release}");
        assert_eq!(copies(&mut cluster, "/b"), ["delete", "future"], "{release}");
        cluster.run(10_000);
        assert_eq!(directory(&cluster, "a-0"), Some("/b"), "{release}");
        assert_eq!(copies(&mut cluster, "/a"), ["delete"], "{release}");
        assert!(is_acked(cluster.produce("a-0", "m3")), "{release}");
        let [moved, other] = [2, 3].map(|node| cluster.broker(node).unwrap().replica(tp("a-0")).unwrap().log);
        assert_eq!((moved.batches().len(), moved.batches()), (6, other.batches()), "{release}");
        cluster.run(61_000);
        assert_eq!((copies(&mut cluster, "/a").len(), copies(&mut cluster, "/b").len()), (0, 1), "{release}");
    }
}

#[test]
fn a_broker_with_one_partition_in_two_directories_does_not_start() {
    let mut cluster = cluster("2.7");
    cluster.kill(2);
    cluster.envs[2].disk.create_directory("/b/a-0").expect("no fault");
    cluster.start(2);
    assert_eq!(cluster.exits, [(2, ExitReason::InconsistentBrokerId)]);
}
