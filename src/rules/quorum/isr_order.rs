//! The order of the ISR has no effect in Kafka, but it is visible in the metadata log and in Metadata responses.

use crate::era::Release;
use crate::ids::BrokerId;

rule! {
    /// How a partition leader orders the members of an ISR that it proposes to the controller.
    IsrOrder("isr-order", Committing) {
        /// The leader adds a new member at the end of the proposed ISR.
        NewestLast("newest-last", "up to 4.1", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The leader sorts the proposed ISR by broker id.
        Ascending("ascending", "from 4.2 on", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl IsrOrder {
    /// Orders the members of a proposed ISR as this release does: by broker id, or with the newest member last.
    pub fn arrange(self, isr: &mut [BrokerId]) {
        if self == IsrOrder::Ascending {
            isr.sort_unstable();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_isr_is_sorted_by_broker_id_from_4_2_on() {
        for (release, expected) in [(Release::new(4, 1, 2), [2, 3, 1]), (Release::new(4, 2, 0), [1, 2, 3])] {
            let mut isr = [2, 3, 1].map(BrokerId);
            IsrOrder::of(release).arrange(&mut isr);
            assert_eq!(isr, expected.map(BrokerId), "{release}");
        }
    }
}
