//! Checks the steps `expect_clients` and `expect_no_damage`.

use super::Verb;
use crate::base::damage::Damage;
use crate::language::check::names::Names;
use crate::language::grammar::step::client_expectations::ClientExpectation;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Many;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl ClientExpectation {
    pub(crate) fn name(self) -> &'static str {
        match self {
            ClientExpectation::Ok => "ok",
            ClientExpectation::NoSendFailed => "no-send-failed",
            ClientExpectation::ReadOnce => "read-once",
            ClientExpectation::GroupsProgress => "groups-progress",
        }
    }
}

impl Verb<Many<ClientExpectation>> for verb::ExpectClients {
    fn check(_: &Many<ClientExpectation>, names: &Names, path: &Path) -> Result<(), Found> {
        if names.has_real_clients {
            let problem = Problem::new("`expect_clients` cannot see the results of real clients");
            return Err((path.clone(), problem.help("use `--expect`, or the condition `caught_up`")));
        }
        Ok(())
    }
}

impl Verb<Many<String>> for verb::ExpectNoDamage {
    fn check(Many(kinds): &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
        if names.has_real_clients {
            return Err((
                path.clone(),
                Problem::new("`expect_no_damage` cannot see the results of real clients"),
            ));
        }
        let known = Damage::ALL.map(Damage::name);
        match kinds.iter().find(|kind| !known.contains(&kind.as_str())) {
            Some(kind) => Err((
                path.clone(),
                Problem::new(format!("there is no damage `{kind}`")).near_or_list(kind, known),
            )),
            None => Ok(()),
        }
    }
}
