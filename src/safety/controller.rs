//! The safety checks of the KRaft controller, and of a broker's dealings with it.

super::safety_checks! {
    ControllerCheck in Controller:

    /// Placeholder.
    Placeholder,
}
