//! If producer ids come from the controller, new idempotent producers depend on the controller being available.

use crate::era::Release;

rule! {
    /// Where a broker in ZooKeeper mode gets the ids for idempotent producers.
    ProducerIdSource("producer-id-source", Storing) {
        /// The broker allocates producer ids directly in ZooKeeper.
        ZooKeeper("zookeeper", "KIP-98", [(Release::FIRST, Release::new(3, 0, 0))]),
        /// The broker requests producer ids from the controller. New producers cannot start while there is no
        /// controller.
        Controller("controller", "KAFKA-12620", [(Release::new(3, 0, 0), Release::NEXT)]),
    }
}

impl ProducerIdSource {
    /// Returns whether the broker requests producer ids from the controller.
    pub fn is_controller(self) -> bool {
        self == ProducerIdSource::Controller
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn ids_come_from_the_controller_from_3_0() {
        assert!(!ProducerIdSource::of(Release::new(2, 8, 2)).is_controller());
        assert!(ProducerIdSource::of(Release::new(3, 0, 0)).is_controller());
    }
}
