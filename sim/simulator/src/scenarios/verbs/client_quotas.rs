//! The scenario step that sets and removes client quotas, like `kafka-configs.sh --alter`.

use super::admin::committed;
use super::{Verb, verb};
use crate::scenarios::check::security::known_user;
use crate::scenarios::check::worlds::Cluster;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::words::{Setting, Table};
use kafka::broker::ClientQuota;
use kafka::collections::Collect;
use kafka::command::NodeCommand;
use kafka::messages::alter_client_quotas::QuotaAlteration;
use kafka::security::{CLIENT_ID, QuotaEntity, USER};
use kafka::zookeeper::znode::ZnodeData;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A change of client quotas.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct SetQuota {
    /// The `client.id` whose quotas change. A client without that setting uses its name, such as `producer-1`. Without
    /// it and `user`, the step changes the default quotas, which apply to each client id without a quota of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The user whose quotas change.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    #[schemars(
        description = "The user whose quotas change. All clients of the user share them, unless `client_id` is given too."
    )]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The quotas to change: `producer_byte_rate` and `consumer_byte_rate` in bytes per second, and
    /// `request_percentage` in percent of one thread's time. `null` removes a quota.
    pub settings: Table<Option<Setting>>,
}

objects!(SetQuota);

impl SetQuota {
    /// Returns whether the step sets this quota to a value.
    pub(in crate::scenarios) fn sets(&self, quota: ClientQuota) -> bool {
        self.changes().any(|(name, value)| name == quota.name() && value.is_some())
    }

    fn changes(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        let all = self.settings.0.iter();
        all.map(|(name, value)| (name.as_str(), value.as_ref().map(|Setting(value)| value.as_str())))
    }

    fn whose(&self) -> String {
        match (&self.user, &self.client_id) {
            (None, None) => "the default client".to_owned(),
            (None, Some(id)) => format!("client id {id}"),
            (Some(user), None) => format!("user {user}"),
            (Some(user), Some(id)) => format!("client id {id} of user {user}"),
        }
    }

    fn entity(&self) -> QuotaEntity {
        let client = (self.user.is_none() || self.client_id.is_some())
            .then_some((CLIENT_ID, self.client_id.as_deref()));
        QuotaEntity::of(self.user.as_deref().map(|user| (USER, Some(user))).into_iter().chain(client))
    }
}

/// Checks that a client of the scenario can have this client id. A real client can have any.
fn known_client_id(names: &Names, client_id: &str) -> Result<(), Problem> {
    let ids = names.clients.iter().map(|client| {
        let own = client.spec.settings.get("client.id").map(|Setting(id)| id.trim());
        own.filter(|id| !id.is_empty()).unwrap_or(&client.name)
    });
    let ids: std::collections::BTreeSet<&str> = ids.collect_btree_set();
    if ids.contains(client_id) || names.has_real_clients && !client_id.is_empty() {
        return Ok(());
    }
    let help = match ids.is_empty() {
        true => "add a producer or a consumer to `cluster.clients`".to_owned(),
        false => format!("the client ids are: {}", Vec::from_iter(ids).join(", ")),
    };
    Err(Problem::new(format!("no client has the client id `{client_id}`")).help(help))
}

impl Verb<SetQuota> for verb::SetQuota {
    fn check(step: &SetQuota, names: &Names, path: &Path) -> Result<(), Found> {
        if let Some(client_id) = &step.client_id {
            known_client_id(names, client_id).map_err(|problem| (path.key("client_id"), problem))?;
        }
        if let Some(user) = &step.user {
            known_user(names, user).map_err(|problem| (path.key("user"), problem))?;
        }
        let path = path.key("settings");
        if step.settings.0.is_empty() {
            return Err((path, Problem::new("`settings` is empty; expected at least one quota")));
        }
        for (name, value) in step.changes() {
            ClientQuota::validate(name, value).map_err(|what| (path.name(name), Problem::new(what)))?;
        }
        Ok(())
    }

    fn exists(step: &SetQuota, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let release = cluster.era.release;
        let mut quotas = step.changes().filter_map(|(name, _)| ClientQuota::named(name));
        let Some(missing) = quotas.find(|quota| !quota.exists_in(release)) else { return Ok(()) };
        Err(Problem::new(format!("release {release} has no quota `{}`", missing.name()))
            .help("use release 0.11 or later, or limit `producer_byte_rate` or `consumer_byte_rate`"))
    }

    fn no_effect(step: &SetQuota, run: &Runner<'_>) -> Option<String> {
        if let Some(unknown) = step.user.as_ref().and_then(|user| run.unknown_user(user)) {
            return Some(unknown.what);
        }
        let entity = step.entity().name();
        let is_unchanged = if run.world.nodes.has_zookeeper() {
            let znode = run.world.nodes.zookeeper().get(&format!("/config/{entity}"));
            step.changes().all(|(name, value)| match znode {
                Some((ZnodeData::Config(stored), _)) => stored.get(name).map(String::as_str) == value,
                _ => value.is_none(),
            })
        } else {
            let stored = committed(run)?.client_quotas().find(|(name, _)| **name == entity);
            let stored = |name: &str| Some(&**stored?.1.get(name)?);
            step.changes().all(|(name, value)| stored(name) == value)
        };
        is_unchanged.then(|| format!("{} already has these quotas", step.whose()))
    }

    fn act(step: &SetQuota, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let words = step.changes().map(|(name, value)| match value {
            Some(value) => format!("set {name}={value}"),
            None => format!("remove {name}"),
        });
        let text = format!(
            "{quota_changes} for {clients}",
            quota_changes = words.collect::<Vec<_>>().join(", "),
            clients = step.whose()
        );
        let settings = step.changes().map(|(name, value)| (name.to_owned(), value.map(str::to_owned)));
        let command = match step.user {
            Some(_) => NodeCommand::AlterUserQuotas(QuotaAlteration {
                entity: step.entity(),
                settings: settings.collect(),
            }),
            None => {
                let client_id = step.client_id.as_deref().map(Into::into);
                NodeCommand::AlterClientQuotas { client_id, settings: settings.collect_btree_map() }
            }
        };
        run.order(&text, command, None, at)
    }
}
