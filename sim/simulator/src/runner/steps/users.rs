//! Executes the steps that make a user's logins fail, and that end a user's sessions.

use super::Act;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::Problem;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::broker::Broker;
use kafka::command::NodeCommand;
use kafka::config::ClientCertificates;
use kafka::ids::NodeId;
use kafka::security::{ANONYMOUS, Mechanism};

impl Runner<'_> {
    fn is_invalid(&self, user: &str) -> bool {
        self.world.accounts().is_some_and(|accounts| accounts.invalid.contains(user))
    }

    /// Returns the error for a user that no client can have at present.
    pub(super) fn unknown_user(&self, user: &str) -> Option<Problem> {
        let accounts = self.world.accounts().cloned().unwrap_or_default();
        let of_steps = self.names().later_users.iter().map(String::as_str);
        let known = || {
            accounts
                .users
                .iter()
                .chain(accounts.simulated.values())
                .map(|name| &**name)
                .chain(of_steps.clone())
        };
        // A token or a certificate can name any user.
        let is_possible =
            |(_, broker): (NodeId, &Broker)| match (broker.security_config(), accounts.has_sasl()) {
                (config, true) => {
                    config.mechanisms.contains(&Mechanism::OAuthBearer)
                        || broker.stored().has_credential(user)
                }
                (config, false) => {
                    user == ANONYMOUS || config.client_certificates != ClientCertificates::None
                }
            };
        if known().any(|name| name == user)
            || !accounts.real.is_empty() && self.world.nodes.brokers().any(is_possible)
        {
            return None;
        }
        let problem = Problem::new(format!("there is no user `{user}`"));
        Some(match known().next() {
            Some(_) => problem.near_or_list(user, known()),
            None => problem.help("start Trial with `--user NAME:PASSWORD`"),
        })
    }

    fn brokers_with_sessions(&self, user: &str) -> Vec<NodeId> {
        let brokers = self.world.nodes.brokers();
        brokers
            .filter(|(_, broker)| broker.sessions_of(user, self.world.now()) > 0)
            .map(|(node, _)| node)
            .collect()
    }
}

impl Act<String> for verb::InvalidatePassword {
    fn no_effect(user: &String, run: &Runner<'_>) -> Option<String> {
        run.is_invalid(user).then(|| format!("the password of {user} is already invalid"))
    }

    fn act(user: &String, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.unknown_user(user).map_or(Ok(()), |problem| Err(Stop::Bad((at.argument.clone(), problem))))?;
        run.heading(&format!(
            "make the password of {user} invalid: open connections continue, and logins fail"
        ));
        run.world.change_accounts(|accounts| _ = accounts.invalid.insert(user.as_str().into()));
        Ok(())
    }

    fn needs(user: &String, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        Some(Needs::Login(user.clone(), run.world.failed_logins(user)))
    }
}

impl Act<String> for verb::RestorePassword {
    fn no_effect(user: &String, run: &Runner<'_>) -> Option<String> {
        (!run.is_invalid(user)).then(|| format!("the password of {user} is not invalid"))
    }

    fn act(user: &String, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("make the password of {user} valid again"));
        run.world.change_accounts(|accounts| _ = accounts.invalid.remove(user.as_str()));
        Ok(())
    }
}

impl Act<String> for verb::ExpireUserSessions {
    fn no_effect(user: &String, run: &Runner<'_>) -> Option<String> {
        run.brokers_with_sessions(user).is_empty().then(|| format!("{user} is not logged in at any broker"))
    }

    fn act(user: &String, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("expire the sessions of {user}"));
        for broker in run.brokers_with_sessions(user) {
            run.world.submit(broker, NodeCommand::ExpireLogins(user.as_str().into()));
        }
        Ok(())
    }
}
