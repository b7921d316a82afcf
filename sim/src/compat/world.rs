//! The released module `trial::world`.

pub use crate::base::facts::{DiskFault, EventId, MessageFate, MessageMatch, MessageRuleId, Side, Survives};
pub use crate::simulation::{RunOptions, Stopped, World};

pub mod control_plane {
    pub use crate::base::control_plane::{Agreed, ControlPlane, Settings};
}

pub mod facts {
    pub use crate::base::facts::{
        DiskFault, EventId, Fact, Handed, LifeEvent, MessageEvent, MessageFate, MessageMatch, MessageRuleId,
        Observed, Side, Survives, Wait,
    };
}

pub mod faults {}

pub mod nodes {
    pub use crate::base::nodes::{CustomProcess, NodeSlot, Nodes, Process, Status};
}

pub mod phases {}

pub mod spec {
    pub use crate::base::spec::{
        DiskSpec, EXPIRES_AFTER, Journal, NetworkSpec, NodeKind, NodeSpec, WorldSpec,
    };
}
