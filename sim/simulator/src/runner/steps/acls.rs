//! Executes the steps that add and remove ACLs, as `kafka-acls.sh` does.

use super::Act;
use crate::language::check::security::has_authorizer;
use crate::language::grammar::acls::AclStep;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::{At, Runner, Stop};
use kafka::command::NodeCommand;
use kafka::security::WILDCARD;
use kafka::time::Micros;

/// How long and how often a step checks whether the brokers have applied its change.
const LONGEST_WAIT: Micros = Micros(1_000_000);
const INTERVAL: Micros = Micros(2_000);

impl AclStep {
    /// Returns whether every running broker has each of the ACLs, or else none of them.
    pub(crate) fn is_everywhere(&self, run: &Runner<'_>, is_stored: bool) -> bool {
        let (acls, mut brokers) = (self.acls(), run.world.nodes.brokers().peekable());
        brokers.peek().is_some()
            && brokers.all(|(_, broker)| {
                acls.iter().all(|acl| broker.stored().acls().any(|own| own == acl) == is_stored)
            })
    }

    /// Makes the step wait until the brokers have applied it, but at most for `left`, because one may be cut off.
    fn await_brokers(self, is_stored: bool, left: Micros, run: &mut Runner<'_>, at: &At<'_>) {
        if at.in_trigger || left < INTERVAL {
            return;
        }
        run.then(move |run, at| {
            if !self.is_everywhere(run, is_stored) {
                run.then_sleep(INTERVAL);
                self.await_brokers(is_stored, Micros(left.0 - INTERVAL.0), run, at);
            }
            Ok(())
        });
    }

    fn in_words(&self) -> String {
        let (first, operations) =
            (self.acls().swap_remove(0), self.acls().into_iter().map(|acl| acl.operation.name()));
        let one = format!(" {} on ", first.operation.name());
        first.to_string().replacen(&one, &format!(" {} on ", Vec::from_iter(operations).join(", ")), 1)
    }
}

impl Act<AclStep> for verb::GrantAcl {
    fn no_effect(step: &AclStep, run: &Runner<'_>) -> Option<String> {
        let (user, principal) = (&step.user, format!("User:{}", step.user).into());
        if run
            .world
            .nodes
            .brokers()
            .any(|(_, broker)| broker.security_config().super_users.contains(&principal))
        {
            return Some(format!("{user} is a super user, to whom no ACL applies"));
        }
        let unknown = run.unknown_user(user).filter(|_| user != WILDCARD).map(|problem| problem.what);
        unknown.or_else(|| {
            step.is_everywhere(run, true).then(|| format!("the ACL `{}` already exists", step.in_words()))
        })
    }

    fn act(step: &AclStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        needs_authorizer(run, &at.argument)?;
        run.order(
            &format!("add the ACL: {}", step.in_words()),
            NodeCommand::CreateAcls(step.acls()),
            None,
            at,
        )?;
        step.clone().await_brokers(true, LONGEST_WAIT, run, at);
        Ok(())
    }
}

impl Act<AclStep> for verb::RevokeAcl {
    fn no_effect(step: &AclStep, run: &Runner<'_>) -> Option<String> {
        step.is_everywhere(run, false).then(|| format!("there is no ACL `{}`", step.in_words()))
    }

    fn act(step: &AclStep, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        needs_authorizer(run, &at.argument)?;
        run.order(
            &format!("remove the ACL: {}", step.in_words()),
            NodeCommand::DeleteAcls(step.acls()),
            None,
            at,
        )?;
        step.clone().await_brokers(false, LONGEST_WAIT, run, at);
        Ok(())
    }
}

/// Checks that some broker has an authorizer. A step may have restarted it with one.
pub(super) fn needs_authorizer(run: &Runner<'_>, path: &Path) -> Result<(), Stop> {
    if has_authorizer(&run.world.nodes) {
        return Ok(());
    }
    let help = "add the broker setting authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    Err(Stop::Bad((path.clone(), Problem::new("ACLs need an authorizer, and no broker has one").help(help))))
}
