//! Tests of `simulator::language::syntax::problem`.

use simulator::language::syntax::problem::near;

#[test]
fn only_similar_names_are_suggested() {
    assert_eq!(near("kil", ["kill", "pause", "say"]), Some("kill"));
    assert_eq!(
        near("min.insync.replica", ["min.insync.replicas", "segment.bytes"]),
        Some("min.insync.replicas")
    );
    assert_eq!(near("Fetch", ["fetch"]), Some("fetch"));
    assert_eq!(near("broker-17", ["zookeeper", "producer-1"]), None);
}
