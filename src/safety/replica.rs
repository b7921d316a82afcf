//! The safety checks of a broker's replicas: leaders, followers, the ISR and the high watermark.

super::safety_checks! {
    ReplicaCheck in Replica:

    /// Placeholder.
    Placeholder,
}
