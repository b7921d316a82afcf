//! An instance of the user's service: its name, its faults, and how it ends.

use crate::base::nodes::INSTANCE_PREFIX;
use crate::base::part_name::PartName;
use kafka::time::Micros;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The most instances of a service.
pub const MOST_INSTANCES: u16 = 64;

/// The time after which an instance that has ended is started again, unless its fault says otherwise.
pub const RESTART_DELAY: Micros = Micros(1_000_000);

/// One copy of a service.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
#[serde(from = "StoredId", into = "StoredId")]
pub struct InstanceId {
    /// `None` for the command of a run without a system file.
    pub service: Option<PartName>,
    /// The number within the service, counted from 1.
    pub number: u16,
}

#[derive(Deserialize, Serialize)]
#[serde(untagged)]
enum StoredId {
    OfCommand(u16),
    OfService(PartName, u16),
}

impl From<StoredId> for InstanceId {
    fn from(stored: StoredId) -> InstanceId {
        match stored {
            StoredId::OfCommand(number) => InstanceId::of_command(number),
            StoredId::OfService(service, number) => InstanceId { service: Some(service), number },
        }
    }
}

impl From<InstanceId> for StoredId {
    fn from(InstanceId { service, number }: InstanceId) -> StoredId {
        service.map_or(StoredId::OfCommand(number), |service| StoredId::OfService(service, number))
    }
}

impl InstanceId {
    /// Returns an instance of a run without a system file.
    pub const fn of_command(number: u16) -> InstanceId {
        InstanceId { service: None, number }
    }

    /// Returns the name of the instance's service, which is `instance` without a system file.
    pub fn kind(self) -> &'static str {
        self.service.map_or("instance", PartName::text)
    }

    /// Returns the name in the column of a story.
    pub fn node_name(self) -> String {
        match self.service {
            Some(service) => format!("{INSTANCE_PREFIX}{service}-{}", self.number),
            None => format!("{INSTANCE_PREFIX}{}", self.number),
        }
    }
}

impl fmt::Display for InstanceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind(), self.number)
    }
}

/// This text is a part of the hash of a fault that is aimed at an instance.
impl fmt::Debug for InstanceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.service {
            Some(service) => write!(f, "InstanceId({service}, {})", self.number),
            None => write!(f, "InstanceId({})", self.number),
        }
    }
}

/// How a process has ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Exit {
    Code(i32),
    Signal(i32),
}

impl Exit {
    pub fn is_success(self) -> bool {
        self == Exit::Code(0)
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Code(code) => write!(f, "code {code}"),
            Exit::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}

/// A fault for an instance.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum InstanceFault {
    Kill {
        down_for: Micros,
    },
    PowerOff {
        down_for: Micros,
    },
    Stop {
        down_for: Micros,
    },
    /// With `expires`, the instance's sessions and transactions time out at the start of the pause.
    Pause {
        span: Micros,
        expires: bool,
    },
    /// Starts a further instance, which is stopped after `lifetime`.
    Add {
        lifetime: Option<Micros>,
    },
}

/// What a step has done to an instance.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Change {
    /// The `service` step has started it.
    Started,
    Fault(InstanceFault),
}
