//! Which random faults a run may have: the profile of `--chaos`, without the kinds of `--without`.

use super::profile::Profile;
use simulator::scenarios::problem::{list, near};
use simulator::scenarios::step::Step;
use std::collections::BTreeSet;

/// The kind that stands for ending the sessions and transactions of an instance as soon as it has ended.
const EXPIRE_ON_EXIT: &str = "expire_on_exit";

/// The kinds of random faults. Each but the last is the verb of a step that begins such a fault.
pub(super) const KINDS: [&str; 29] = [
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

#[derive(Clone, Debug)]
pub(crate) struct Chaos {
    pub profile: Profile,
    /// Entries of [`KINDS`].
    pub without: BTreeSet<&'static str>,
}

impl Chaos {
    pub const NONE: Chaos = Chaos { profile: Profile::None, without: BTreeSet::new() };

    /// Returns the kind of fault with this name.
    ///
    /// # Errors
    /// If there is none.
    pub fn read_kind(name: &str) -> Result<&'static str, String> {
        let name = name.trim().to_ascii_lowercase().replace('-', "_");
        if let Some(kind) = KINDS.into_iter().find(|kind| *kind == name) {
            return Ok(kind);
        }
        let suggestion = near(&name, KINDS).map_or(String::new(), |near| format!("did you mean `{near}`? "));
        Err(format!("{suggestion}expected one of {}", list(&KINDS)))
    }

    /// Returns a warning if kinds are left out of no faults.
    pub fn warning(&self) -> Option<String> {
        let is_idle = self.profile == Profile::None && !self.without.is_empty();
        is_idle.then(|| "warning: `--without` has no effect, because the run has no random faults".to_owned())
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
