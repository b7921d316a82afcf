//! The released module `trial::shrink`.

pub use crate::search::shrink::{FEW_SEEDS, Order, Progress, SEEDS, Shrunk, diagnose, shrink};
pub use crate::search::why::executor::{Alone, Executor, Executor as Crew};

pub mod bench {
    pub use crate::search::shrink::bench::{Bench, Tried};
}

pub mod cluster {
    pub use crate::search::shrink::cluster::{
        calmer, fewer_brokers, fewer_clients, fewer_partitions, fewer_replicas, fewer_settings, fewer_topics,
        less_in_force, plainer,
    };
}

pub mod conditions {
    pub use crate::search::shrink::conditions::{all, plainer};
}

pub mod defaults {
    pub use crate::search::shrink::defaults::written_down;
}

pub mod edit {
    pub use crate::scenarios::edit::{mentions, renamed, without};
}

pub mod records {
    pub use crate::search::shrink::records::fewer;
}

pub mod reduce {
    pub use crate::search::shrink::reduce::{ROBUST, all, each, failing};
}

pub mod roles {
    pub use crate::search::shrink::roles::all;
}

pub mod steps {
    pub use crate::search::shrink::steps::{cut_the_end, drop_chunks, plainer};
}

pub mod tell {
    pub use crate::search::shrink::report::tell;
}

pub mod waits {
    pub use crate::search::shrink::waits::{best, give_up_on, longer, not_met, shorter};
}
