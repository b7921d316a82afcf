//! The ids that tests report as acknowledged or processed (`POST /report`).

use kafka::collections::{Collect, SortedMap, SortedSet};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// The most memory for reported ids, in bytes. A report that needs more is refused.
const MOST_BYTES: usize = 256 << 20;

/// The memory that an id takes in addition to its text, in bytes.
pub(crate) const BYTES_PER_ID: usize = 48;

/// The body of `POST /report`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApplicationReport {
    #[serde(default)]
    pub acknowledged: Vec<Box<str>>,
    pub processed: Option<Vec<Box<str>>>,
    /// The consumer group that has processed the records.
    pub group: Option<Box<str>>,
    /// The topic that the records were written to or read from.
    pub topic: Option<Box<str>>,
}

/// Values by the group or the topic that a report names. The key `None` is for the reports that name none.
type ByName<T> = SortedMap<Option<Box<str>>, T>;

/// How often each id was reported as processed.
type Times = SortedMap<Box<str>, u64>;

/// The sum of all reports.
#[derive(Clone, Default, Debug)]
pub(crate) struct Reports {
    /// The acknowledged ids, by topic.
    pub acknowledged: ByName<SortedSet<Box<str>>>,
    /// The processed ids, by group and then by topic. A report with an empty list `processed` also makes an entry.
    processed: ByName<ByName<Times>>,
    /// The groups that reports have named.
    pub groups: SortedSet<Box<str>>,
    /// The topics that reports have named.
    pub topics: SortedSet<Box<str>>,
    bytes: usize,
}

/// What one consumer group has processed.
pub(crate) struct Processed<'a> {
    /// `None` if no report names a group, so that every group may be the application's.
    pub group: Option<&'a str>,
    /// The ids from each topic. Those under `None` may come from any topic of the group.
    pub by_topic: SortedMap<Option<&'a str>, BTreeMap<&'a str, u64>>,
}

impl ApplicationReport {
    /// Parses the body of a request.
    pub fn parse(json: &str) -> Result<ApplicationReport, String> {
        const EXPECTED: &str = r#"expected {"acknowledged": ["id", …], "processed": ["id", …], "group": "name", "topic": "name"}"#;
        if !json.trim_start().starts_with('{') {
            return Err(format!("the report is not a JSON object; {EXPECTED}"));
        }
        serde_json::from_str(json).map_err(|error| format!("the report is invalid: {error}; {EXPECTED}"))
    }
}

impl Reports {
    /// Adds a report, unless it exceeds the memory limit.
    pub fn add(&mut self, report: ApplicationReport) -> Result<(), String> {
        let ApplicationReport { acknowledged, processed, group, topic } = report;
        let texts = acknowledged.iter().chain(processed.iter().flatten()).chain(&group).chain(&topic);
        let bytes = self.bytes + texts.map(|text| BYTES_PER_ID + text.len()).sum::<usize>();
        if bytes > MOST_BYTES {
            let most = MOST_BYTES >> 20;
            return Err(format!(
                "the reported ids need more than {most} MiB; use shorter ids, or reset the cluster"
            ));
        }
        self.bytes = bytes;
        self.groups.extend(group.clone());
        self.topics.extend(topic.clone());
        self.acknowledged.entry(topic.clone()).or_default().extend(acknowledged);
        if let Some(ids) = processed {
            let times = self.processed.entry(group).or_default().entry(topic).or_default();
            ids.into_iter().for_each(|id| *times.entry(id).or_default() += 1);
        }
        Ok(())
    }

    /// Returns the different ids that were reported as processed, or `None` if no report has that list.
    pub fn processed_ids(&self) -> Option<BTreeSet<&str>> {
        let ids = self.processed.values().flat_map(SortedMap::values).flat_map(SortedMap::keys);
        (!self.processed.is_empty()).then(|| ids.map(|id| &**id).collect_btree_set())
    }

    /// Returns what each group has processed. The ids of a report without a group count for every named group.
    pub fn processed_by_group(&self) -> impl Iterator<Item = Processed<'_>> {
        let named = self.groups.iter().map(|group| Some(&**group));
        named.chain(self.groups.is_empty().then_some(None)).filter_map(|group| {
            let own = group.and_then(|group| self.processed.get(&Some(group.into())));
            let mut by_topic: SortedMap<_, BTreeMap<&str, u64>> = SortedMap::new();
            for (topic, ids) in own.into_iter().chain(self.processed.get(&None)).flatten() {
                let sums = by_topic.entry(topic.as_deref()).or_default();
                ids.iter().for_each(|(id, times)| *sums.entry(&**id).or_default() += times);
            }
            (!by_topic.is_empty()).then_some(Processed { group, by_topic })
        })
    }
}

impl Processed<'_> {
    /// Returns whether the group has processed the record of `topic` that has this id.
    pub fn has(&self, id: &str, topic: &str) -> bool {
        let mut lists = self.by_topic.iter().filter(|(of, _)| of.is_none_or(|of| of == topic));
        lists.any(|(_, ids)| ids.contains_key(id))
    }
}
