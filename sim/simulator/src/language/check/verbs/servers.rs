//! Checks the steps that disturb the servers of a system, or the exchanges with them.

use super::Verb;
use super::program_faults::check_span;
use crate::base::part_name::PartName;
use crate::base::real_programs::system::Outage;
use crate::language::check::names::Names;
use crate::language::grammar::step::servers::ServerStep;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Kind {
    LoseRequest,
    LoseReply,
    Answer503,
    DelayConnection,
    KillCaller,
    PauseCaller,
    RefuseConnections,
    KillServer,
}

impl Kind {
    pub(crate) fn outage(self) -> Option<Outage> {
        match self {
            Kind::RefuseConnections => Some(Outage::Refusing),
            Kind::KillServer => Some(Outage::Killed),
            _ => None,
        }
    }
}

impl ServerStep {
    fn check(&self, kind: Kind, names: &Names, path: &Path) -> Result<(), Found> {
        let fail = |key: &str, what: &str| Err((path.key(key), Problem::new(what)));
        let Some(system) = &names.system else {
            let problem = Problem::new("this step needs the servers of a system, and there is none");
            return Err((path.clone(), problem.help("use `trial test FILE --system SYSTEM`")));
        };
        let server = self.server;
        if !system.with_ports().any(|known| known == server) {
            let problem = Problem::new(format!("nothing in the system has a port and the name `{server}`"));
            return Err((
                path.key("server"),
                problem.near_or_list(server.text(), system.with_ports().map(PartName::text)),
            ));
        }
        if kind == Kind::KillServer && !system.servers.iter().any(|one| one.name == server && one.killable) {
            return fail("server", &format!("`{server}` lacks `killable: true` in the system file"));
        }
        match (kind, self.span) {
            (Kind::LoseRequest | Kind::LoseReply | Kind::Answer503, Some(_)) => {
                fail("for", "this fault hits one exchange, and has no duration")
            }
            (Kind::DelayConnection | Kind::PauseCaller | Kind::RefuseConnections, None) => {
                Err((path.clone(), Problem::new("this fault needs its duration in `for`")))
            }
            _ if self.reply && kind != Kind::DelayConnection => {
                fail("reply", "only `delay_connection` has `reply`")
            }
            _ if self.expire && kind != Kind::PauseCaller => {
                fail("expire", "only `pause_caller` has `expire`")
            }
            _ if kind.outage().is_some() && self.after_id.is_some() => {
                fail("after_id", "this fault begins at once")
            }
            _ if kind.outage().is_some() && self.name.is_some() => fail("as", "this fault ends by itself"),
            _ => check_span(self.span, path),
        }
    }
}

/// Validates the verbs, which differ only in their [`Kind`].
macro_rules! server_faults {
    ($($verb:ident),*) => {
        $(impl Verb<ServerStep> for verb::$verb {
            fn names(step: &ServerStep, names: &mut Names, path: &Path) -> Result<(), Found> {
                names.message_rule(step.name.as_ref(), path)
            }

            fn check(step: &ServerStep, names: &Names, path: &Path) -> Result<(), Found> {
                step.check(Kind::$verb, names, path)
            }
        })*
    };
}

server_faults!(
    LoseRequest,
    LoseReply,
    Answer503,
    DelayConnection,
    KillCaller,
    PauseCaller,
    RefuseConnections,
    KillServer
);
