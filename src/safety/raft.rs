//! The safety checks of the Raft protocol of the metadata log.

super::safety_checks! {
    RaftCheck in Raft:

    /// Placeholder.
    Placeholder,
}
