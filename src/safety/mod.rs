//! Kafka's safety checks, and a probe for each that notices when it decides.
//!
//! A safety check is a place where the newest release refuses, fences, deduplicates, truncates, waits or keeps
//! something in order to prevent harm. Authorization and the validation of a request's form are not among them. A check
//! *decides* when its condition holds, so that the node would act differently without it.
//!
//! The condition passes through the probe: `if ReplicaCheck::FencedLeaderEpoch.decides(epoch < current) { … }`. The
//! probe of a check that is switched off returns `false`, and the node must then behave as if it lacked the check.
//! Planted bugs and `--rule missing-check=NAME` rely on that.

mod client;
mod controller;
mod group;
mod log;
mod probe;
mod raft;
mod replica;
mod share;
mod transaction;

pub(crate) use client::ClientCheck;
pub(crate) use controller::ControllerCheck;
pub(crate) use group::GroupCheck;
pub(crate) use log::LogCheck;
pub(crate) use probe::SwitchedOff;
pub use probe::{CheckSet, take_decided};
pub(crate) use raft::RaftCheck;
pub(crate) use replica::ReplicaCheck;
pub(crate) use share::ShareCheck;
pub(crate) use transaction::TransactionCheck;

use std::fmt;
use std::sync::LazyLock;

/// The parts of Kafka that have safety checks. Each has at most 64.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Area {
    Log,
    Replica,
    Raft,
    Controller,
    Group,
    Share,
    Transaction,
    Client,
}

impl Area {
    const ALL: [Area; 8] = [
        Area::Log,
        Area::Replica,
        Area::Raft,
        Area::Controller,
        Area::Group,
        Area::Share,
        Area::Transaction,
        Area::Client,
    ];

    fn declared(self) -> &'static [Declared] {
        match self {
            Area::Log => LogCheck::DECLARED,
            Area::Replica => ReplicaCheck::DECLARED,
            Area::Raft => RaftCheck::DECLARED,
            Area::Controller => ControllerCheck::DECLARED,
            Area::Group => GroupCheck::DECLARED,
            Area::Share => ShareCheck::DECLARED,
            Area::Transaction => TransactionCheck::DECLARED,
            Area::Client => ClientCheck::DECLARED,
        }
    }
}

/// The variant of a check, and the lines of its comment.
struct Declared {
    variant: &'static str,
    comment: &'static str,
}

impl Declared {
    fn name(&self, area: Area) -> String {
        let mut name = format!("{area:?}/");
        for (position, letter) in self.variant.chars().enumerate() {
            if position > 0 && letter.is_ascii_uppercase() {
                name.push('-');
            }
            name.push(letter);
        }
        name.to_lowercase()
    }
}

/// One safety check. It is displayed as its name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SafetyCheck {
    area: Area,
    index: u8,
}

impl SafetyCheck {
    /// Returns all safety checks, by area.
    pub fn all() -> impl Iterator<Item = SafetyCheck> {
        let of_area =
            |area: Area| (0..area.declared().len() as u8).map(move |index| SafetyCheck { area, index });
        Area::ALL.into_iter().flat_map(of_area)
    }

    /// Returns the name of the check, such as `replica/fenced-leader-epoch`.
    pub fn name(self) -> &'static str {
        static NAMES: LazyLock<[Vec<String>; Area::ALL.len()]> = LazyLock::new(|| {
            Area::ALL.map(|area| area.declared().iter().map(|declared| declared.name(area)).collect())
        });
        &NAMES[self.area as usize][usize::from(self.index)]
    }

    /// Returns what the check does, in sentences.
    pub fn description(self) -> &'static str {
        self.declared().comment.trim_start()
    }

    /// Returns a number that identifies the check, also in versions of Trial that have further checks.
    pub fn number(self) -> u64 {
        self.area as u64 * u64::from(u64::BITS) + u64::from(self.index)
    }

    fn declared(self) -> &'static Declared {
        &self.area.declared()[usize::from(self.index)]
    }
}

impl fmt::Display for SafetyCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Declares the checks of an area as an enum. The comment of each variant is its description in the manual. A new check
/// goes at the end, because corpora identify checks by their positions.
macro_rules! safety_checks {
    ($name:ident in $area:ident: $($(#[doc = $comment:literal])+ $variant:ident,)*) => {
        #[derive(Copy, Clone)]
        pub(crate) enum $name {
            $($(#[doc = $comment])+ $variant,)*
        }

        const _: () = assert!($name::DECLARED.len() <= u64::BITS as usize, "the checks of an area fit into one word");

        impl $name {
            pub(super) const DECLARED: &[super::Declared] =
                &[$(super::Declared { variant: stringify!($variant), comment: concat!($($comment),+) },)*];

            /// Returns `condition`, or `false` if the check is switched off. Notices that the check has decided if
            /// `condition` is true.
            #[inline]
            #[must_use]
            pub(crate) fn decides(self, condition: bool) -> bool {
                condition && super::probe::on_decision(self.into())
            }
        }

        impl From<$name> for super::SafetyCheck {
            #[inline]
            fn from(check: $name) -> super::SafetyCheck {
                super::SafetyCheck { area: super::Area::$area, index: check as u8 }
            }
        }
    };
}

use safety_checks;
