//! The safety checks of share groups, share-partitions and the share coordinator.

super::safety_checks! {
    ShareCheck in Share:

    /// Placeholder.
    Placeholder,
}
