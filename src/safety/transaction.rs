//! The safety checks of the transaction coordinator, and of the runtime that all coordinators share.

super::safety_checks! {
    TransactionCheck in Transaction:

    /// Placeholder.
    Placeholder,
}
