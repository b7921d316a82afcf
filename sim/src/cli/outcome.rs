//! The outcome of a command.

/// The outcome of a command, which determines the exit code.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CommandOutcome {
    /// Every run ended as expected.
    AsExpected,
    /// Ctrl-C stopped the command before any run failed.
    Interrupted,
    /// A run's result differs from the expected one, or a property is violated.
    Differs,
}
