//! The safety checks of producers and consumers.

super::safety_checks! {
    ClientCheck in Client:

    /// Placeholder.
    Placeholder,
}
