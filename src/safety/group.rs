//! The safety checks of the group coordinator, for classic groups, the consumer protocol and offsets.

super::safety_checks! {
    GroupCheck in Group:

    /// Placeholder.
    Placeholder,
}
