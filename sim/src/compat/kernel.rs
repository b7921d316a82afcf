//! The released module `trial::kernel`.

pub use crate::engine::kernel::{Pending, Scheduler};

pub mod calendar {
    pub use crate::engine::kernel::calendar::Calendar;
}

pub mod clock {
    pub use crate::engine::kernel::clock::WallClock;
}

pub mod effects {}

pub mod encoding {
    pub use crate::engine::kernel::encoding::{
        EventKind, channel, command, event, request, response, watch_event,
    };
}

pub mod entropy {
    pub use crate::engine::kernel::entropy::{Domain, Entropy, mix, up_to};
}

pub mod hash {
    pub use crate::engine::kernel::hash::{RunningHash, two};
}

pub mod host {
    pub use crate::engine::kernel::host::{host, host_name};
}

pub mod machine {
    pub use crate::engine::kernel::machine::{LONGEST_SPIN, Machine, NodeEntropy, Spin};
}

pub mod probe {
    pub use crate::engine::kernel::probe::{Activity, Probe};
}

pub mod queue {
    pub use crate::engine::kernel::queue::{Key, Queue, Turns};
}

pub mod step {}

pub mod work {
    pub use crate::engine::kernel::work::{Item, Work};
}
