//! Which random faults a run may have: the profile of `--chaos`, with `--with` and without `--without`.

use super::profile::Profile;
use simulator::scenarios::problem::{list, near};
use simulator::scenarios::step::Step;
use std::collections::BTreeSet;

/// The kind that stands for ending the sessions and transactions of an instance as soon as it has ended.
const EXPIRE_ON_EXIT: &str = "expire_on_exit";

/// The kinds of random faults. Each but the last is the verb of a step that begins such a fault.
pub(super) const KINDS: [&str; 36] = [
    "kill_instance",
    "stop_instance",
    "pause_instance",
    "add_instance",
    "respond",
    "evict",
    "fence_producer",
    "time_out_transaction",
    "kill",
    "shutdown",
    "pause",
    "power_off",
    "fence",
    "disk",
    "cut",
    "reset",
    "hold",
    "delay",
    "drop",
    "delete_znode",
    "move_leaders",
    "reassign",
    "rolling_restart",
    "add_partitions",
    "close_idle",
    "pause_feed",
    "lose_broker",
    "lose_request",
    "lose_reply",
    "answer_503",
    "delay_connection",
    "kill_caller",
    "pause_caller",
    "refuse_connections",
    "kill_server",
    EXPIRE_ON_EXIT,
];

/// A kind of random fault that a correct service with usual settings may not survive.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Optional {
    RejectRecord,
    OffsetOutOfRange,
    /// A new partition, even if the consumers would not read it from its start.
    AddPartitions,
    /// The errors after which a consumer or an idempotent producer cannot be used any more.
    FatalErrors,
    PowerOffInstance,
}

impl Optional {
    pub const ALL: [Optional; 5] = [
        Optional::RejectRecord,
        Optional::OffsetOutOfRange,
        Optional::AddPartitions,
        Optional::FatalErrors,
        Optional::PowerOffInstance,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Optional::RejectRecord => "reject_record",
            Optional::OffsetOutOfRange => "offset_out_of_range",
            Optional::AddPartitions => "add_partitions",
            Optional::FatalErrors => "fatal_errors",
            Optional::PowerOffInstance => "power_off_instance",
        }
    }

    /// # Errors
    /// If no optional kind has this name.
    pub fn read(name: &str) -> Result<Optional, String> {
        let name = one_of(name, &Optional::ALL.map(Optional::name))?;
        Ok(Optional::ALL.into_iter().find(|kind| kind.name() == name).expect("the name is among the kinds"))
    }
}

/// Returns the entry of `names` that a user means.
fn one_of(name: &str, names: &[&'static str]) -> Result<&'static str, String> {
    let name = name.trim().to_ascii_lowercase().replace('-', "_");
    if let Some(known) = names.iter().find(|known| **known == name) {
        return Ok(known);
    }
    let suggestion =
        near(&name, names.iter().copied()).map_or(String::new(), |near| format!("did you mean `{near}`? "));
    Err(format!("{suggestion}expected one of {}", list(names)))
}

#[derive(Clone, Debug)]
pub(crate) struct Chaos {
    pub profile: Profile,
    pub with: BTreeSet<Optional>,
    /// Entries of [`KINDS`].
    pub without: BTreeSet<&'static str>,
}

impl Chaos {
    pub const NONE: Chaos = Chaos { profile: Profile::None, with: BTreeSet::new(), without: BTreeSet::new() };

    /// Returns the kind of fault with this name.
    ///
    /// # Errors
    /// If there is none.
    pub fn read_kind(name: &str) -> Result<&'static str, String> {
        one_of(name, &KINDS)
    }

    /// Returns a warning for each option that has no effect.
    pub fn warnings(&self, is_fed: bool) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.profile == Profile::None && !self.without.is_empty() {
            warnings
                .push("warning: `--without` has no effect, because the run has no random faults".to_owned());
        }
        for kind in &self.with {
            let needs = match kind {
                _ if !self.profile.reaches_application() => "`--chaos services`",
                Optional::AddPartitions if self.profile != Profile::Services => "`--chaos services`",
                Optional::AddPartitions | Optional::RejectRecord | Optional::PowerOffInstance if !is_fed => {
                    "`--feed`"
                }
                _ => continue,
            };
            warnings.push(format!("warning: `--with {}` has no effect without {needs}", kind.name()));
        }
        warnings
    }

    /// Returns whether a fault with these steps may be injected.
    pub(super) fn allows(&self, steps: &[Step]) -> bool {
        // Who leaves out the kills or the pauses of instances wants none at a reply either.
        let general = |step: &Step| match step {
            Step::KillCaller(_) => "kill_instance",
            Step::PauseCaller(_) => "pause_instance",
            _ => step.verb(),
        };
        steps.iter().all(|step| !self.without.contains(step.verb()) && !self.without.contains(general(step)))
    }

    pub(super) fn allows_expiry_on_exit(&self) -> bool {
        self.profile != Profile::None && !self.without.contains(EXPIRE_ON_EXIT)
    }
}
