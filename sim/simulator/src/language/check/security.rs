//! Checks the users that a scenario names, and reports the settings for SASL, TLS and ACLs that have no effect.

use super::names::{Client, Names};
use super::notes::UnusedSetting;
use super::plan::plan;
use super::valid::ValidScenario;
use crate::base::nodes::{Nodes, Process};
use crate::base::spec::NodeKind;
use crate::language::grammar::cluster::Cluster;
use crate::language::syntax::problem::Problem;
use kafka::collections::{Collect, SortedMap};
use kafka::config::{ClientCertificates, SecurityConfig, USER_SETTING};
use kafka::era::Era;
use kafka::ids::BrokerId;
use kafka::security::{ANONYMOUS, Mechanism, WILDCARD};
use std::collections::BTreeSet;
use std::sync::Arc;

const AUTHORIZER: &str = "authorizer.class.name";
const OF_AUTHORIZER: [&str; 2] = ["super.users", "allow.everyone.if.no.acl.found"];
const MECHANISMS: &str = "sasl.enabled.mechanisms";
const OF_SASL: [&str; 3] = [MECHANISMS, "connections.max.reauth.ms", "sasl.server.max.receive.size"];
const OF_TLS: [&str; 2] = ["ssl.client.auth", "ssl.principal.mapping.rules"];

impl Client {
    /// Returns the user of a simulated client. A client without one is trusted.
    pub(crate) fn user(&self) -> Option<&str> {
        self.spec.settings.get(USER_SETTING).map(|user| user.0.trim()).filter(|user| !user.is_empty())
    }
}

impl Cluster {
    /// Makes all clients trusted, for runs whose generated traffic the ACLs would deny. Returns whether one was not.
    pub(crate) fn remove_users(&mut self) -> bool {
        let all = self.clients.0.iter_mut().map(|(_, spec)| spec).chain([&mut self.consumers]);
        self.acls.0.clear();
        all.map(|spec| spec.settings.0.extract_if(.., |(name, _)| name == USER_SETTING).count())
            .sum::<usize>()
            > 0
    }
}

impl Names {
    fn users(&self) -> BTreeSet<&str> {
        self.clients
            .iter()
            .filter_map(Client::user)
            .chain(self.later_users.iter().map(String::as_str))
            .collect_btree_set()
    }
}

/// Checks that a client of the scenario can have this user. A real client can have any.
pub(crate) fn known_user(names: &Names, user: &str) -> Result<(), Problem> {
    if let Some(name) = user.strip_prefix("User:") {
        return Err(Problem::new("a user is named without `User:`").help(format!("write `{name}`")));
    }
    let (known, problem) = (names.users(), Problem::new(format!("no client has the user `{user}`")));
    match known.is_empty() {
        _ if known.contains(user) || names.has_real_clients && !user.is_empty() => Ok(()),
        true => Err(problem.help(format!("give a client the setting `{USER_SETTING}`"))),
        false => Err(problem.near_or_list(user, known)),
    }
}

/// Returns whether some broker has an authorizer, also if it is down.
pub(crate) fn has_authorizer(nodes: &Nodes) -> bool {
    nodes
        .slots
        .iter()
        .any(|slot| matches!(&*slot.process, Process::Broker(it) if it.security_config().has_authorizer))
}

impl ValidScenario {
    /// Returns the settings for SASL, TLS and ACLs with which each broker starts.
    pub fn security_of_brokers(&self, era: &Era) -> SortedMap<BrokerId, SecurityConfig> {
        let of_broker = |kind: NodeKind| match kind {
            NodeKind::Broker(config) | NodeKind::Combined(config) => Some((config.id, config.security)),
            _ => None,
        };
        plan(self, era).spec.nodes.into_iter().filter_map(|node| of_broker(node.kind)).collect_map()
    }

    /// Returns the value that the scenario gives a setting at some broker.
    fn of_some_broker(&self, name: &str) -> Option<&str> {
        let cluster = &self.scenario().cluster;
        let own = || cluster.brokers.0.0.iter().find_map(|(_, own)| own.get(name));
        cluster.settings.get(name).or_else(own).map(|value| value.0.trim()).filter(|value| !value.is_empty())
    }

    /// Returns each setting of the authorizer that has no effect.
    pub(super) fn unused_authorizer_settings(&self) -> Vec<UnusedSetting> {
        if self.of_some_broker(AUTHORIZER).is_none() {
            let given = OF_AUTHORIZER.into_iter().filter(|name| self.of_some_broker(name).is_some());
            return given.map(|name| UnusedSetting::new(name, format!("{AUTHORIZER} is not set"))).collect();
        }
        let reason = format!("ACLs apply only to clients with the setting {USER_SETTING}");
        Vec::from_iter((!self.has_users()).then(|| UnusedSetting::new(AUTHORIZER, reason)))
    }

    fn has_users(&self) -> bool {
        self.names.has_real_clients || !self.names.users().is_empty()
    }

    /// Returns a note on an entry of `super.users` that cannot match a user.
    pub(super) fn odd_super_user(&self, era: &Era) -> Option<String> {
        self.of_some_broker(AUTHORIZER).filter(|_| self.has_users())?;
        let brokers = self.security_of_brokers(era);
        let mut principals = brokers.values().flat_map(|config| &config.super_users);
        let odd =
            principals.find(|it| !it.is_empty() && (!it.starts_with("User:") || it.contains(",User:")))?;
        Some(format!(
            "`{odd}` in super.users matches no user: expected a list such as User:admin;User:orders"
        ))
    }

    /// Returns warnings about the brokers' settings, for real clients that log in as `users` if there are any.
    /// The command of the server logs in as `first`.
    pub fn warnings_for_listener(
        &self,
        brokers: &SortedMap<BrokerId, SecurityConfig>,
        (users, first): (&BTreeSet<Arc<str>>, Option<&str>),
        has_tls: bool,
    ) -> Vec<String> {
        let of_sasl = OF_SASL.into_iter().filter(|_| users.is_empty()).map(|name| (name, "`--user`"));
        let of_tls = OF_TLS.into_iter().filter(|_| !has_tls).map(|name| (name, "`--tls`"));
        let unused = of_sasl.chain(of_tls).filter(|(name, _)| self.of_some_broker(name).is_some());
        let mut warnings =
            Vec::from_iter(unused.map(|(name, option)| format!("{name} has no effect without {option}")));
        let listed =
            self.of_some_broker(MECHANISMS).into_iter().flat_map(|all| all.split(',')).map(str::trim);
        let is_enabled = |it: Mechanism| brokers.values().any(|config| config.mechanisms.contains(&it));
        let missing =
            listed.filter(|name| !users.is_empty() && !Mechanism::named(name).is_some_and(is_enabled));
        warnings.extend(missing.map(|name| format!("the SASL mechanism {name} is not available")));
        let denies_all = |config: &SecurityConfig| {
            let is_super =
                |user: &str| config.super_users.iter().any(|it| it.strip_prefix("User:") == Some(user));
            let is_open = match users.is_empty() {
                true => {
                    is_super(ANONYMOUS) || has_tls && config.client_certificates != ClientCertificates::None
                }
                false => users.iter().any(|user| is_super(user)),
            };
            config.has_authorizer && !config.allows_without_acl && !is_open
        };
        let has_acls = !self.scenario().cluster.acls.0.is_empty()
            || self.scenario().steps.iter().any(|step| step.verb() == "grant_acl");
        if !has_acls && brokers.values().all(denies_all) {
            let user = first.unwrap_or(ANONYMOUS);
            warnings.push(format!(
                "there is no ACL and no client is a super user, so the authorizer denies everything until a `grant_acl` \
                 step. To change that, use `--set super.users=User:{user}`"
            ));
        }
        let has_certificates =
            has_tls && brokers.values().any(|config| config.client_certificates != ClientCertificates::None);
        let is_possible = |user: &str| match users.is_empty() {
            _ if user == WILDCARD || self.names.users().contains(user) => true,
            true => user == ANONYMOUS || has_certificates,
            false => users.contains(user) || is_enabled(Mechanism::OAuthBearer),
        };
        let named = self.scenario().cluster.acls.0.iter().map(|acl| &*acl.user).collect_set();
        warnings.extend(
            named
                .into_iter()
                .filter(|user| !is_possible(user))
                .map(|user| format!("`cluster.acls` names the user {user}, which no `--user` option has")),
        );
        warnings.iter().map(|warning| format!("warning: {warning}")).collect()
    }
}
