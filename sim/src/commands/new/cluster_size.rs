//! The parts of the sentence in which `trial new` and `trial report` describe a cluster.

use kafka::era::Era;
use simulator::base::layout::counted;
use std::collections::BTreeSet;
use std::fmt;

/// Names a release and its control plane, such as `Kafka 3.9.1 with KRaft`.
pub fn release(era: &Era, uses_kraft: bool) -> String {
    format!("Kafka {era} with {}", if uses_kraft { "KRaft" } else { "ZooKeeper" })
}

/// The size of a cluster and of its traffic.
pub struct ClusterSize<'a> {
    pub brokers: usize,
    pub racks: BTreeSet<&'a String>,
    /// The number of partitions, without those of internal topics.
    pub partitions: u64,
    pub records_per_second: u64,
    pub consumers: u64,
}

impl fmt::Display for ClusterSize<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&counted(self.brokers as u64, "broker", "brokers"))?;
        if !self.racks.is_empty() {
            write!(f, " in {}", counted(self.racks.len() as u64, "rack", "racks"))?;
        }
        write!(
            f,
            ", {partitions}, {records} per second, {consumers}",
            partitions = counted(self.partitions, "partition", "partitions"),
            records = counted(self.records_per_second, "record", "records"),
            consumers = counted(self.consumers, "consumer", "consumers")
        )
    }
}
