//! The released module `trial::metrics`.

pub use crate::observers::metrics::{
    Metrics, OF_BROKERS, OF_CONSUMERS, OF_PRODUCERS, Story, Value, names_of, of_brokers, of_controllers,
};

pub mod quorum {
    pub use crate::observers::metrics::quorum::{OF_CONTROLLERS, OF_MEMBERS, OF_READERS};
}

pub mod report {
    pub use crate::simulation::metrics_report::{json, text};
}

pub mod sampled {
    pub use crate::observers::metrics::sampled::Sampled;
}
