//! The steps for passwords, sessions and ACLs.

use super::player::{Player, Stop, not_reached};
use crate::harness::real::layout::NodeKind;
use kafka::time::Micros;
use serde_json::json;
use simulator::language::grammar::acls::AclStep;

/// As in the simulation, a step waits at most this long for the brokers, because one may be cut off.
const TIME_FOR_ACLS: Micros = Micros(1_000_000);

impl Player<'_> {
    pub(super) fn set_password(&mut self, user: &str, is_valid: bool) -> Result<(), Stop> {
        if is_valid {
            self.invalid_users.remove(user);
        } else {
            self.invalid_users.insert(user.to_owned());
        }
        Ok(self.cluster.launcher.write_invalid_users(&self.invalid_users)?)
    }

    pub(super) fn expire_sessions(&mut self, user: &str) -> Result<(), Stop> {
        let mut sessions = 0;
        for node in self.cluster.layout.processes() {
            if self.cluster.launcher.user(node).as_deref() == Some(user) {
                sessions += self.cluster.network.expire_sessions(node);
            }
        }
        if sessions == 0 {
            return Err(not_reached(format!("{user} is not logged in at any broker")));
        }
        Ok(())
    }

    pub(super) fn change_acls(&mut self, acls: &[AclStep], grants: bool) -> Result<(), Stop> {
        let brokers = self.cluster.layout.select(NodeKind::is_broker).into_iter();
        let before = Vec::from_iter(brokers.filter_map(|node| Some((node, self.cluster.acl_count(node)?))));
        self.request(json!({ "tool": "AclTool", "acls": acls, "grants": grants }), None)?;
        if self.firing.is_some() {
            return Ok(());
        }
        self.then(move |player| {
            let deadline = player.cluster.now() + TIME_FOR_ACLS;
            player.then_wait_until("the brokers have applied the ACLs", TIME_FOR_ACLS, move |player| {
                player.cluster.now() >= deadline
                    || before.iter().all(|(node, count)| player.cluster.acl_count(*node) != Some(*count))
            });
            Ok(())
        });
        Ok(())
    }
}
