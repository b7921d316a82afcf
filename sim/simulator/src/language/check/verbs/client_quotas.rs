//! Checks the step that sets and removes client quotas.

use super::Verb;
use crate::language::check::names::Names;
use crate::language::check::security::known_user;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::step::client_quotas::SetQuota;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Setting;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::broker::ClientQuota;
use kafka::collections::Collect;

impl SetQuota {
    /// Returns whether the step sets this quota to a value.
    pub(crate) fn sets(&self, quota: ClientQuota) -> bool {
        self.changes().any(|(name, value)| name == quota.name() && value.is_some())
    }

    pub(crate) fn changes(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        let all = self.settings.0.iter();
        all.map(|(name, value)| (name.as_str(), value.as_ref().map(|Setting(value)| value.as_str())))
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
}
