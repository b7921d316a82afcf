//! From Produce version 3 on, each partition must have exactly one batch of the current format. A client that is
//! disconnected for another request gets no error code, and may retry forever.

use crate::era::Release;

rule! {
    /// What a broker does with a Produce request in which a partition has the wrong number or format of batches.
    MalformedProduce("malformed-produce", RealClients) {
        /// The partition gets an error.
        PartitionError("partition-error", "before 0.11, and from 2.1.1 on", [
            (Release::FIRST, Release::new_0(11, 0, 0)),
            (Release::new(2, 1, 1), Release::NEXT),
        ]),
        /// The broker checks the batches while it parses the request, and closes the connection.
        Disconnects("disconnects", "Kafka 0.11", [(Release::new_0(11, 0, 0), Release::new(2, 1, 1))]),
    }
}

impl MalformedProduce {
    /// Returns whether the broker closes the connection.
    pub fn closes_connection(self) -> bool {
        self == MalformedProduce::Disconnects
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_0_11_and_2_1_1() {
        for (release, expected) in [
            (Release::new_0(10, 2, 2), false),
            (Release::new_0(11, 0, 0), true),
            (Release::new(2, 1, 0), true),
            (Release::new(2, 1, 1), false),
        ] {
            assert_eq!(MalformedProduce::of(release).closes_connection(), expected, "{release}");
        }
    }
}
