//! Which random faults a run may have: the profile of `--chaos`, with `--with` and without `--without`.

use super::profile::Profile;
use kafka::collections::SortedSet;
use kafka::error::ErrorCode;
use simulator::base::part_name::PartName;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::{Problem, list, near};
use std::fmt;

/// The kind that stands for ending the sessions and transactions of an instance as soon as it has ended.
const EXPIRE_ON_EXIT: &str = "expire_on_exit";

/// The kinds of random faults. Each but the last is the verb of a step that begins such a fault.
pub(super) const KINDS: [&str; 39] = [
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
    "slow_link",
    "dns_outage",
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
    "set_quota",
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
    /// Faults before the service has shown that it works, when a new group has no offsets yet.
    FirstStart,
    /// The loss of the only broker that a service has in `bootstrap.servers`.
    LoseBootstrap,
}

impl Optional {
    pub const ALL: [Optional; 7] = [
        Optional::RejectRecord,
        Optional::OffsetOutOfRange,
        Optional::AddPartitions,
        Optional::FatalErrors,
        Optional::PowerOffInstance,
        Optional::FirstStart,
        Optional::LoseBootstrap,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Optional::RejectRecord => "reject_record",
            Optional::OffsetOutOfRange => "offset_out_of_range",
            Optional::AddPartitions => "add_partitions",
            Optional::FatalErrors => "fatal_errors",
            Optional::PowerOffInstance => "power_off_instance",
            Optional::FirstStart => "first_start",
            Optional::LoseBootstrap => "lose_bootstrap",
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
    if let Some(known) = names.iter().find(|known| known.eq_ignore_ascii_case(&name)) {
        return Ok(known);
    }
    let suggestion =
        near(&name, names.iter().copied()).map_or(String::new(), |near| format!("did you mean `{near}`? "));
    Err(format!("{suggestion}expected one of {}", list(names)))
}

/// What `--without` leaves out.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Omitted {
    /// An entry of [`KINDS`].
    Kind(&'static str),
    /// The injections of the error with this name.
    Error(&'static str),
    /// All faults at the port of a server or a service.
    Server(PartName),
}

impl Omitted {
    /// Any other name is taken for that of a server, which [`Chaos::check`] looks for.
    ///
    /// # Errors
    /// If the text cannot be a name at all.
    pub fn read(text: &str) -> Result<Omitted, String> {
        let kind = one_of(text, &KINDS).map(Omitted::Kind);
        let error = one_of(text, &error_names()).map(Omitted::Error);
        kind.or(error).or_else(|_| text.trim().parse().map(Omitted::Server))
    }
}

impl fmt::Display for Omitted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Omitted::Kind(name) | Omitted::Error(name) => f.write_str(name),
            Omitted::Server(name) => name.fmt(f),
        }
    }
}

fn error_names() -> Vec<&'static str> {
    ErrorCode::ALL.iter().map(|error| error.newest_name()).collect()
}

#[derive(Clone, Debug)]
pub(crate) struct Chaos {
    pub profile: Profile,
    pub with: SortedSet<Optional>,
    pub without: SortedSet<Omitted>,
}

impl Chaos {
    pub const NONE: Chaos =
        Chaos { profile: Profile::None, with: SortedSet::new(), without: SortedSet::new() };

    /// `servers` has the parts of the system that have a port.
    ///
    /// # Errors
    /// If `--without` has a name that stands for nothing.
    pub fn check(&self, servers: &[PartName]) -> Result<(), Problem> {
        for omitted in &self.without {
            if let Omitted::Server(name) = omitted
                && !servers.contains(name)
            {
                let known =
                    KINDS.into_iter().chain(error_names()).chain(servers.iter().map(|server| server.text()));
                let what = format!(
                    "`--without`: `{name}` is no kind of fault, no error code, and no part with a port"
                );
                return Err(Problem::new(what).near_or_list(name.text(), known));
            }
        }
        Ok(())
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
                Optional::FirstStart if !is_fed => "`--feed`",
                Optional::FirstStart if self.profile != Profile::None => continue,
                _ if !self.profile.reaches_application() => "`--chaos services`",
                Optional::AddPartitions | Optional::LoseBootstrap if self.profile != Profile::Services => {
                    "`--chaos services`"
                }
                Optional::AddPartitions
                | Optional::RejectRecord
                | Optional::PowerOffInstance
                | Optional::LoseBootstrap
                    if !is_fed =>
                {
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
        let is_omitted = |step: &Step| {
            let server = step.at_server().map(|at| Omitted::Server(at.server));
            let has_error = |omitted: &Omitted| matches!((omitted, step), (Omitted::Error(name), Step::Respond(respond)) if *name == respond.error);
            let mut own = [step.verb(), general(step)].map(Omitted::Kind).into_iter().chain(server);
            own.any(|own| self.without.contains(&own)) || self.without.iter().any(has_error)
        };
        !steps.iter().map(Step::bare).any(is_omitted)
    }

    pub(super) fn allows_expiry_on_exit(&self) -> bool {
        self.profile != Profile::None && !self.without.contains(&Omitted::Kind(EXPIRE_ON_EXIT))
    }
}
