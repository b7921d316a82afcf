//! Compares the disks that a run exports with the files that Kafka 4.3.0 wrote (`vectors/log-dir`). They must have the
//! same files, and the same bytes where a file has no random content. Also checks that `--disks` never deletes a user's
//! files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

const SCENARIO: &str = "../scenarios/quorum/quick-restart-after-kill.json";

/// A temporary folder for one test, removed when the test ends.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Folder {
        let path = std::env::temp_dir().join(format!("trial-disks-{name}-{}", std::process::id()));
        let _ = std::fs::remove_dir_all(&path);
        Folder(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

fn run(folder: &Path, more: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(["run", SCENARIO, "--era", "4.3", "--disks"]).arg(folder).args(more);
    command.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("the command runs")
}

fn names(folder: &Path) -> BTreeSet<String> {
    let entries = std::fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    entries.map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned()).collect()
}

fn read(path: &Path) -> Vec<u8> {
    std::fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn a_node_writes_the_same_files_as_kafka() {
    let folder = Folder::new("files");
    let output = run(&folder.0, &[]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let kafka = Path::new(env!("CARGO_MANIFEST_DIR")).join("vectors/log-dir");
    for node in ["broker-0", "broker-1", "controller-101"] {
        let logs = folder.0.join(node).join("kafka-logs");
        let (own, real) =
            (logs.join("__cluster_metadata-0"), kafka.join("__cluster_metadata/__cluster_metadata-0"));
        // Do not expect the producer state snapshot (`.snapshot`) in the simulated directory. Kafka wrote that file at
        // a clean shutdown, and the simulated nodes are not shut down.
        let mut expected = names(&real);
        expected.retain(|name| !name.ends_with(".snapshot"));
        assert_eq!(names(&own), expected, "{node}");
        assert_eq!(read(&own.join("partition.metadata")), read(&real.join("partition.metadata")), "{node}");
        // Compare only the keys of the simulated and the real `meta.properties`, because the ids and the date in the
        // two files differ.
        let keys = |path: &Path| -> Vec<String> {
            let text = String::from_utf8(read(path)).expect("text");
            let lines = text.lines().filter(|line| !line.starts_with('#'));
            lines.map(|line| line.split('=').next().unwrap_or_default().to_owned()).collect()
        };
        let properties = "meta.properties";
        assert_eq!(
            keys(&logs.join(properties)),
            keys(&kafka.join("log-dir-root").join(properties)),
            "{node}"
        );
    }
    let partition = names(&folder.0.join("broker-0/kafka-logs/orders-0"));
    let mut expected = names(&kafka.join("leader-epochs/leader-epochs-0"));
    expected.retain(|name| !name.ends_with(".snapshot"));
    assert!(partition.is_superset(&expected), "{partition:?}");
}

#[test]
fn only_the_files_of_earlier_runs_are_replaced() {
    let folder = Folder::new("folder");
    assert!(run(&folder.0, &["--seeds", "0..2"]).status.success());
    let place = "scenarios/quorum/quick-restart-after-kill/4.3.2";
    assert_eq!(names(&folder.0.join(place)), ["seed-0", "seed-1"].map(str::to_owned).into());
    let again = run(&folder.0, &[]);
    assert!(again.status.success());
    assert!(String::from_utf8_lossy(&again.stderr).contains("replacing the disks of earlier runs"));
    assert!(!folder.0.join("scenarios").exists(), "the first runs are gone");
    let own = folder.0.join("broker-0/notes.txt");
    std::fs::write(&own, "mine").expect("the file is written");
    let refused = run(&folder.0, &[]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("notes.txt"));
    assert_eq!(read(&own), b"mine");
    assert!(folder.0.join("broker-0/kafka-logs").exists(), "nothing is removed");
}
