//! The safety checks of a partition's log: appends, producer state, recovery, retention and compaction.

super::safety_checks! {
    LogCheck in Log:

    /// Placeholder.
    Placeholder,
}
