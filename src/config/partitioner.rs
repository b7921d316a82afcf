//! The partitioners that come with Kafka, which a producer selects with `partitioner.class`.

use crate::era::{Release, ReleaseRange};

/// One of Kafka's own partitioners.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PartitionerClass {
    /// `DefaultPartitioner`, which was the default up to 3.2.
    Default,
    /// `UniformStickyPartitioner`, which is `DefaultPartitioner` without regard to keys.
    UniformSticky,
    /// `RoundRobinPartitioner`, which ignores keys too.
    RoundRobin,
}

/// Each class with its name and the releases that have it.
const CLASSES: [(PartitionerClass, &str, ReleaseRange); 3] = [
    (
        PartitionerClass::Default,
        "org.apache.kafka.clients.producer.internals.DefaultPartitioner",
        (Release::FIRST, Release::new(4, 0, 0)),
    ),
    (
        PartitionerClass::UniformSticky,
        "org.apache.kafka.clients.producer.UniformStickyPartitioner",
        (Release::new(2, 4, 0), Release::new(4, 0, 0)),
    ),
    (
        PartitionerClass::RoundRobin,
        "org.apache.kafka.clients.producer.RoundRobinPartitioner",
        (Release::new(2, 4, 0), Release::NEXT),
    ),
];

impl PartitionerClass {
    /// Returns the class with this full name, if the release has it.
    pub(super) fn named(name: &str, release: Release) -> Option<PartitionerClass> {
        let found = CLASSES.iter().find(|(_, known, releases)| *known == name && release.is_in(&[*releases]));
        found.map(|(class, ..)| *class)
    }

    /// Returns the full names of the classes that a release has.
    pub(super) fn names_in(release: Release) -> impl Iterator<Item = &'static str> {
        CLASSES.into_iter().filter(move |(.., releases)| release.is_in(&[*releases])).map(|(_, name, _)| name)
    }
}
