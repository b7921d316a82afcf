//! A member that has missed a rebalance still reports that it owns its old partitions, although other members own them
//! by then. To detect this, the cooperative-sticky assignor needs the generation in which the member got the
//! partitions.

use crate::era::Release;

rule! {
    /// Where a consumer with the cooperative-sticky assignor reports the generation in which it got its partitions.
    SubscriptionGeneration("subscription-generation", Members) {
        /// The consumer does not report the generation of its owned partitions.
        Nowhere("nowhere", "before KAFKA-13081", [(Release::FIRST, Release::new(2, 8, 1))]),
        /// The consumer reports the generation of its owned partitions in the assignor's user data.
        UserData("user-data", "KAFKA-13081", [(Release::new(2, 8, 1), Release::new(3, 4, 0))]),
        /// The consumer also reports the generation of its owned partitions in a field of the subscription, with any
        /// assignor.
        Field("field", "KIP-792", [(Release::new(3, 4, 0), Release::NEXT)]),
    }
}

impl SubscriptionGeneration {
    /// Returns whether a consumer reports the generation of its owned partitions in the assignor's user data.
    pub fn in_user_data(self) -> bool {
        self != SubscriptionGeneration::Nowhere
    }

    /// Returns whether a consumer reports the generation of its owned partitions in a field of the subscription
    /// (version 2).
    pub fn in_field(self) -> bool {
        self == SubscriptionGeneration::Field
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (rule, in_user_data, in_field) in [
            (SubscriptionGeneration::Nowhere, false, false),
            (SubscriptionGeneration::UserData, true, false),
            (SubscriptionGeneration::Field, true, true),
        ] {
            assert_eq!((rule.in_user_data(), rule.in_field()), (in_user_data, in_field), "{rule}");
        }
    }
}
