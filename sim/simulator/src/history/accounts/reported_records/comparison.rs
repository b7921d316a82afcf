//! The account of the user's application: compares the record ids that a test has reported as acknowledged or
//! processed with the logs, and with the offsets that consumer groups have committed.

use super::processing::{LateStarts, Processing};
use super::whereabouts::{OnDisk, Whereabouts};
use crate::history::accounts::audit::Audit;
use crate::history::accounts::external::application_account::{ApplicationAccount, ApplicationLoss, Origin};
use crate::history::accounts::external::reports::Reports;
use crate::history::accounts::external::skipped::Skipped;
use crate::history::accounts::view::Accounts;
use crate::history::observation::committed_log::CommittedLog;
use kafka::collections::{Collect, SharedSort, SortedSet};
use kafka::coordinator::is_internal;
use kafka::ids::{Offset, Topic};
use std::collections::BTreeSet;

impl<'a> Accounts<'a> {
    /// Returns the offsets that groups have committed past without fetching them. This is no violation, because a seek
    /// or an offset reset has the same effect.
    pub fn skipped_by_external_groups(&self) -> Vec<Skipped> {
        let mut all = Vec::new();
        for group in &self.external.groups {
            for &partition in self.groups.get(group).into_iter().flat_map(|seen| seen.committed.keys()) {
                let is_compacted = self.history.cleanups.is_compacted(partition);
                let log = self.history.get(partition).filter(|_| !is_compacted);
                let Some((log, committed)) = log.zip(self.committed_offset(group, partition)) else {
                    continue;
                };
                let offsets = log.deleted.0..committed.min(log.committed_end()).0;
                all.extend(self.external.fetches.skipped(group, partition, offsets));
            }
        }
        all.shared_sort_by_key(|skipped| skipped.partition);
        all
    }

    /// Returns the groups that exist or have existed, and those that a client has tried to join or to commit for.
    pub fn known_groups(&self) -> BTreeSet<&'a str> {
        let (stored, joined) =
            (self.groups.all().map(|(name, _)| name), self.external.application.subscriptions.keys());
        stored.chain(joined).chain(&self.external.groups).map(|name| &**name).collect_btree_set()
    }

    /// Returns the topics that exist or have existed, except Kafka's internal ones.
    pub fn known_topics(&self) -> BTreeSet<&'a str> {
        let partitions = self.history.partitions().chain(self.external.deleted_after.keys().copied());
        partitions.map(|of| of.topic.name()).filter(|topic| !is_internal(topic)).collect_btree_set()
    }

    /// Returns the account of the user's application, or `None` if there is neither a report nor `--fail-on`.
    pub fn application_account(&self, audit: &Audit, on_disk: OnDisk<'_>) -> Option<ApplicationAccount> {
        let (application, no_reports) = (&self.external.application, Reports::default());
        let reports =
            application.reports.as_deref().or((!application.fail_on.is_empty()).then_some(&no_reports))?;
        let records = self.whereabouts(application.record_id.as_ref()?, audit, on_disk);
        let not_in = |named: &SortedSet<Box<str>>, known: BTreeSet<&str>| {
            named.iter().filter(|name| !known.contains(&***name)).cloned().collect()
        };
        let mut account = ApplicationAccount {
            has_reports: application.reports.is_some(),
            unknown_groups: not_in(&reports.groups, self.known_groups()),
            unknown_topics: not_in(&reports.topics, self.known_topics()),
            fail_on: application.fail_on.clone(),
            ..ApplicationAccount::default()
        };
        let is_own =
            |topic: &Topic| !records.of_frameworks.contains(topic) || reports.topics.contains(topic.name());
        for (id, places) in
            records.readable.iter().filter(|(topic, _)| is_own(topic)).flat_map(|(_, ids)| ids)
        {
            account.written += 1;
            if places.len() > 1 {
                account
                    .duplicated
                    .entry(id.clone())
                    .or_insert(Origin { place: places.first().copied(), group: None });
            }
        }
        self.add_acknowledged(reports, &records, &mut account);
        if let Some(ids) = reports.processed_ids() {
            account.processed = Some(ids.len() as u64);
            account.unknown.extend(ids.into_iter().filter(|id| !records.knows(id)).map(Box::from));
            let late_starts = self.skipped_by_external_groups().into_iter().filter(|one| one.started_at_end);
            let late_starts: LateStarts =
                late_starts.map(|one| ((one.group, one.partition), one.offsets)).collect_map();
            for processed in reports.processed_by_group() {
                if processed
                    .group
                    .is_some_and(|group| account.unknown_groups.binary_search(&group.into()).is_ok())
                {
                    continue;
                }
                let processing = Processing::new(*self, &records, &processed);
                processing.add_processed(&mut account);
                processing.add_unprocessed(&late_starts, &mut account);
            }
        }
        account.lost.shared_sort_by_key(|loss| loss.place);
        Some(account)
    }

    /// Adds the ids that were reported as acknowledged, and that their topic does not have.
    fn add_acknowledged(&self, reports: &Reports, records: &Whereabouts, account: &mut ApplicationAccount) {
        // The id of a record that was sent with `acks=0` is known only while the record is in a log.
        let has_deleted = |committed_log: &CommittedLog| {
            !is_internal(committed_log.partition.topic.name())
                && (committed_log.deleted > Offset::ZERO
                    || committed_log.is_made_anew
                    || self.history.cleanups.is_compacted(committed_log.partition))
        };
        let knows_all_ids = !self.external.application.has_forgotten
            && (self.external.counts.unacknowledged == 0 || !self.history.committed_logs().any(has_deleted));
        account.acknowledged = reports.acknowledged.values().flatten().collect_set().len() as u64;
        let mut lost = SortedSet::new();
        for (named, ids) in &reports.acknowledged {
            if named.as_ref().is_some_and(|topic| account.unknown_topics.binary_search(topic).is_ok()) {
                continue;
            }
            let counts = |topic: Topic| named.as_deref().is_none_or(|named| named == topic.name());
            let missing = match named {
                Some(topic) => format!("topic {topic} has no record with this id"),
                None => "no log has a record with this id".to_owned(),
            };
            for id in ids {
                let (place, cause) = match records.loss(id, counts) {
                    Some((place, cause)) => (Some(place), cause),
                    None if records.has(id, counts) => continue,
                    None if knows_all_ids => (None, missing.as_str()),
                    None => {
                        account.unknown.insert(id.clone());
                        continue;
                    }
                };
                if lost.insert(id) {
                    let cause = format!("reported as acknowledged, but {cause}");
                    account.lost.push(ApplicationLoss { id: id.clone(), place, group: None, cause });
                }
            }
        }
    }
}
