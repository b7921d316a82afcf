//! Tells the brokers which clients are real, which simulated clients have a user, and whose password is invalid.

use super::World;
use crate::base::facts::EventId;
use crate::base::nodes::Process;
use kafka::broker::Broker;
use kafka::ids::NodeId;
use kafka::note::{BrokerNote, Note};
use kafka::security::Accounts;
use std::sync::Arc;

impl World {
    pub(crate) fn accounts(&self) -> Option<&Accounts> {
        self.accounts.as_deref()
    }

    /// Returns how many logins of a user have failed while its password was invalid.
    pub(crate) fn failed_logins(&self, user: &str) -> u64 {
        self.failed_logins.get(user).copied().unwrap_or(0)
    }

    /// Returns each user whose logins have failed for an invalid password, with their number.
    pub fn all_failed_logins(&self) -> impl Iterator<Item = (&str, u64)> {
        self.failed_logins.iter().map(|(user, count)| (&**user, *count))
    }

    /// Returns whether the password of some user is invalid, so that the brokers' notes are needed.
    #[inline]
    pub(super) fn counts_failed_logins(&self) -> bool {
        self.accounts.as_ref().is_some_and(|accounts| !accounts.invalid.is_empty())
    }

    pub(super) fn count_failed_login(&mut self, note: &Note) {
        if let Note::Broker(BrokerNote::LoginFailed { user: Some(user), .. }) = note
            && self.accounts().is_some_and(|accounts| accounts.invalid.contains(user))
        {
            *self.failed_logins.entry(user.clone()).or_default() += 1;
        }
    }

    /// Changes the accounts at every broker at once, also at those that are down.
    pub fn change_accounts(&mut self, change: impl FnOnce(&mut Accounts)) {
        change(Arc::make_mut(self.accounts.get_or_insert_default()));
        for (_, node) in Vec::from_iter(self.nodes.broker_nodes()) {
            self.give_accounts_to(node);
        }
    }

    /// Sets the user of a simulated client. A client without one is trusted.
    pub(crate) fn set_user(&mut self, client: NodeId, user: Option<&str>) {
        self.change_accounts(|accounts| match user {
            Some(user) => _ = accounts.simulated.insert(client, user.into()),
            None => _ = accounts.simulated.remove(&client),
        });
        self.give_accounts_to(client);
    }

    /// Starts a simulated client for the first time.
    pub(crate) fn start_with_user(&mut self, client: NodeId, user: &str) {
        self.set_user(client, Some(user));
        self.start_process(client, EventId::default());
    }

    /// Gives a broker all accounts, and a client its user.
    pub(super) fn give_accounts_to(&mut self, node: NodeId) {
        let Some(accounts) = self.accounts.clone() else { return };
        let user = accounts.simulated.get(&node);
        self.configure(node, |process| match process {
            Process::Broker(broker) => broker.set_accounts(Arc::clone(&accounts)),
            Process::Producer(producer) => producer.log_in_as(user.cloned()),
            Process::Consumer(consumer) => consumer.log_in_as(user.cloned()),
            Process::Admin(admin) => admin.log_in_as(user.cloned()),
            _ => {}
        });
    }

    /// Changes a node's current process and the one that each restart begins with, if the node is a broker.
    pub(super) fn configure_broker(&mut self, node: NodeId, change: impl Fn(&mut Broker)) {
        self.configure(node, |process| {
            if let Process::Broker(broker) = process {
                change(broker);
            }
        });
    }
}
