//! Compares the ids that a consumer group has reported as processed with its topics and its committed offsets.

use super::whereabouts::Whereabouts;
use crate::history::accounts::external::application_account::{
    ApplicationAccount, ApplicationLoss, Origin, Place,
};
use crate::history::accounts::external::reports::Processed;
use crate::history::accounts::view::Accounts;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::ids::{Offset, Topic, TopicPartition};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

const STARTED_AT_END: &str = ". The group started at the end of the partition, after this record";

const DELETED: &str =
    ". Retention or DeleteRecords has deleted the record, possibly before the group read it";

/// The offsets that each group has skipped in a partition, because it began at the partition's end.
pub(super) type LateStarts = SortedMap<(Arc<str>, TopicPartition), Range<i64>>;

/// The comparison for one group, or for all groups together if no report names one.
pub(super) struct Processing<'a> {
    accounts: Accounts<'a>,
    records: &'a Whereabouts,
    processed: &'a Processed<'a>,
    /// The committed offsets of the groups, lowest first.
    committed: SortedMap<TopicPartition, SortedSet<(Offset, Arc<str>)>>,
    /// For each group, the topics that it has subscribed to or has committed offsets for, except those of frameworks.
    consumed: Vec<BTreeSet<Topic>>,
}

impl<'a> Processing<'a> {
    pub fn new(
        accounts: Accounts<'a>,
        records: &'a Whereabouts,
        processed: &'a Processed<'a>,
    ) -> Processing<'a> {
        let mut processing =
            Processing { accounts, records, processed, committed: SortedMap::new(), consumed: Vec::new() };
        let subscriptions = &accounts.external.application.subscriptions;
        let groups: SortedSet<&Arc<str>> =
            accounts.external.groups.iter().chain(subscriptions.keys()).collect_set();
        for group in groups.into_iter().filter(|group| processed.group.is_none_or(|named| named == &***group))
        {
            let mut topics = subscriptions.get(group).cloned().unwrap_or_default();
            for &partition in accounts.groups.get(group).into_iter().flat_map(|seen| seen.committed.keys()) {
                let Some(offset) = accounts.committed_offset(group, partition) else { continue };
                processing.committed.entry(partition).or_default().insert((offset, Arc::clone(group)));
                topics.insert(partition.topic);
            }
            topics.retain(|topic| !records.of_frameworks.contains(topic));
            processing.consumed.push(topics);
        }
        processing
    }

    fn is_consumed(&self, topic: Topic) -> bool {
        self.consumed.iter().any(|topics| topics.contains(&topic))
    }

    /// Returns the topics whose records the application must process: those that its reports name, and for reports
    /// without a topic, those of its group.
    ///
    /// If the group or its topics are unknown, these are assumed to be the topics with a processed record and the other
    /// topics of their groups, or all topics if none has a processed record.
    fn inputs(&self) -> BTreeSet<Topic> {
        let (Processed { group, by_topic }, readable) = (self.processed, &self.records.readable);
        let mut inputs: BTreeSet<Topic> = readable
            .keys()
            .copied()
            .filter(|topic| by_topic.contains_key(&Some(topic.name())))
            .collect_btree_set();
        let Some(processed) = by_topic.get(&None) else { return inputs };
        if let (Some(_), [topics]) = (group, &self.consumed[..])
            && !topics.is_empty()
        {
            return &inputs | topics;
        }
        let own = readable.iter().filter(|(topic, _)| !self.records.of_frameworks.contains(*topic));
        let with_processed =
            own.clone().filter(|(_, ids)| ids.keys().any(|id| processed.contains_key(&**id)));
        let with_processed: BTreeSet<Topic> = with_processed.map(|(topic, _)| *topic).collect_btree_set();
        if with_processed.is_empty() {
            inputs.extend(own.map(|(topic, _)| *topic));
        }
        inputs.extend(self.consumed.iter().filter(|topics| !topics.is_disjoint(&with_processed)).flatten());
        &inputs | &with_processed
    }

    fn origin(&self, place: Option<Place>) -> Origin {
        Origin { place, group: self.processed.group.map(Arc::from) }
    }

    /// Adds the ids that were processed too often, and those of aborted records.
    pub fn add_processed(&self, account: &mut ApplicationAccount) {
        let (records, inputs) = (self.records, self.inputs());
        let knows_committed_ids = !self.accounts.external.application.has_forgotten;
        for (&named, ids) in &self.processed.by_topic {
            let is_named = |topic: Topic| named.is_none_or(|named| named == topic.name());
            let is_source = |topic: Topic| is_named(topic) && (named.is_some() || self.is_consumed(topic));
            for (&id, &times) in ids {
                let aborted =
                    records.only_aborted(id, is_source).or_else(|| records.only_aborted(id, is_named));
                if let Some(place) = aborted.filter(|_| knows_committed_ids) {
                    account.aborted.entry(id.into()).or_insert_with(|| self.origin(Some(place)));
                }
                // A group that finds an id in several of its topics may process it once for each.
                let copies = |topics: &BTreeSet<Topic>| {
                    topics
                        .iter()
                        .filter(|topic| is_named(**topic))
                        .filter_map(|topic| records.place(id, *topic))
                        .count()
                };
                if times > 1 && self.consumed.iter().all(|topics| times > copies(topics) as u64) {
                    let sources = inputs.iter().filter(|topic| is_source(**topic));
                    let place = sources.chain(&inputs).find_map(|topic| records.place(id, *topic));
                    account.repeated.entry(id.into()).or_insert_with(|| self.origin(place));
                }
            }
        }
    }

    /// Adds each input record that is not reported as processed to the list of `account` that fits it. A record is lost
    /// if every group that has an offset for its partition has committed past it.
    pub fn add_unprocessed(&self, late_starts: &LateStarts, account: &mut ApplicationAccount) {
        let passed_by_all = |(partition, offset): &Place| {
            self.committed.get(partition)?.first().filter(|(lowest, _)| lowest > offset)
        };
        let is_passed_by_any = |(partition, offset): &Place| {
            self.committed
                .get(partition)
                .and_then(SortedSet::last)
                .is_some_and(|(highest, _)| highest > offset)
        };
        let is_deleted = |(partition, offset): &Place| {
            self.accounts.history.get(*partition).is_some_and(|committed_log| *offset < committed_log.deleted)
        };
        let (mut lost, mut others) = (SortedSet::new(), Vec::new());
        for (id, places) in
            self.inputs().iter().filter_map(|topic| self.records.readable.get(topic)).flatten()
        {
            let place @ (partition, offset) = *places.first().expect("a readable record has a place");
            let passed =
                passed_by_all(&place).filter(|_| places.iter().all(|it| passed_by_all(it).is_some()));
            account.inputs += 1;
            account.passed += u64::from(passed.is_some());
            if self.processed.has(id, partition.topic.name()) {
                continue;
            }
            let Some((committed, group)) = passed else {
                others.push((id, place, places));
                continue;
            };
            let reason = match late_starts.get(&(Arc::clone(group), partition)) {
                _ if places.iter().all(is_deleted) => DELETED,
                Some(skipped) if skipped.contains(&offset.0) => STARTED_AT_END,
                _ => "",
            };
            account.lost.extend(lost.insert(id).then(|| ApplicationLoss {
                id: id.clone(),
                place: Some(place),
                group: Some(Arc::clone(group)),
                cause: format!(
                    "never reported as processed, but group {group} has committed offset {committed}{reason}"
                ),
            }));
        }
        for (id, place, places) in others.into_iter().filter(|(id, ..)| !lost.contains(id)) {
            let list = if self.processed.group.is_none() && places.iter().all(is_passed_by_any) {
                &mut account.undecided
            } else if places.iter().all(is_deleted) {
                &mut account.expired
            } else {
                &mut account.pending
            };
            list.entry(id.clone()).or_insert_with(|| self.origin(Some(place)));
        }
    }
}
