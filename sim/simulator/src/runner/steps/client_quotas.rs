//! Executes the step that sets and removes client quotas, like `kafka-configs.sh --alter`.

use super::Act;
use super::admin::committed;
use crate::language::grammar::step::client_quotas::SetQuota;
use crate::language::grammar::step::verb;
use crate::runner::{At, Runner, Stop};
use kafka::collections::Collect;
use kafka::command::NodeCommand;
use kafka::common::znode::ZnodeData;
use kafka::messages::alter_client_quotas::QuotaAlteration;
use kafka::security::{CLIENT_ID, QuotaEntity, USER};

impl SetQuota {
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

impl Act<SetQuota> for verb::SetQuota {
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
