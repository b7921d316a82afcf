//! Evaluates the condition `share`: what has become of a partition's records in a share group.

use super::Evaluate;
use crate::history::accounts::share_account::ShareAccount;
use crate::history::accounts::share_fates::Fate;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::share::ShareIs;
use crate::language::grammar::words::Table;
use crate::runner::watch::Watch;

impl ShareIs {
    fn account(&self, watch: &Watch<'_>) -> Option<ShareAccount> {
        let mut all = watch.world.checks.share_accounts(&watch.world.nodes).into_iter();
        all.find(|it| {
            *it.group == *self.group
                && it.partition == self.of.0
                && (it.start.is_some() || self.records.is_some())
        })
    }
}

fn most_deliveries(account: &ShareAccount) -> u32 {
    account.entries.iter().map(|entry| entry.deliveries).max().unwrap_or(0)
}

impl Evaluate<ShareIs> for claim::Share {
    fn holds(is: &ShareIs, watch: &Watch<'_>) -> bool {
        is.account(watch).is_some_and(|account| {
            is.start.is_none_or(|start| account.start == Some(start))
                && is.deliveries.is_none_or(|least| most_deliveries(&account) >= least)
                && is
                    .counts()
                    .all(|(word, count)| account.count(|entry| entry.fate.names().0 == word) == *count)
        })
    }

    fn what_is(is: &ShareIs, watch: &Watch<'_>) -> Vec<String> {
        let Some(account) = is.account(watch) else {
            return vec![format!("no leader has loaded {} for share group {}", is.of.0, is.group)];
        };
        let counts =
            Fate::ALL.map(|fate| (fate.names().0.to_owned(), account.count(|entry| entry.fate == fate)));
        let records = Some(Table(counts.into_iter().filter(|(_, count)| *count > 0).collect()));
        vec![
            ShareIs {
                start: account.start,
                records,
                deliveries: Some(most_deliveries(&account)),
                ..is.clone()
            }
            .to_string(),
        ]
    }
}
