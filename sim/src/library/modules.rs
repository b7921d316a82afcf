//! The modules at the crate's root, in which tests find the types of results.

/// The violations of properties that a run reports.
pub mod checkers {
    pub use crate::library::results::Violation;
}

/// The results of random trials.
pub mod explore {
    /// The outcome of a whole search.
    pub mod search {
        pub use crate::library::results::{FailedTrial, Summary};
    }
}

/// The simulated Kafka: its releases, its ids, its time and its brokers.
pub mod kafka {
    pub use kafka::{era, ids, time};

    /// The broker process.
    pub mod broker {
        pub use crate::library::world::Broker;
    }
}

/// Scenarios, and the results of their runs.
pub mod scenario {
    /// A scenario, and the verdict of a run.
    pub mod file {
        pub use crate::library::scenario_file::Scenario;
        pub use simulator::language::grammar::file::{DeclaredLoss, Verdict};
    }

    /// The error for an invalid file or argument.
    pub mod problem {
        pub use crate::library::problem::Problem;
    }

    /// The result of a run.
    pub mod run {
        pub use crate::library::results::RunResult;
        pub use simulator::runner::Unmet;
    }
}

/// The simulated cluster, as a test can observe it.
pub mod world {
    pub use crate::library::world::World;

    /// The processes of the cluster.
    pub mod nodes {
        pub use crate::library::world::Nodes;
    }
}
