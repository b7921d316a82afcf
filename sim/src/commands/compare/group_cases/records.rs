//! Converts the records of `__consumer_offsets` to the form in which a group case has them.

use super::names::{Names, set_of};
use crate::commands::compare::nulls::without_nulls;
use bytes::Bytes;
use kafka::consumer::protocol::read_assignment;
use kafka::era::Era;
use kafka::group::consumer_group::records::Record;
use kafka::group::consumer_group::{Assignment, MemberState, Subscription};
use kafka::group::records::{GroupMetadataValue, Key, OffsetAndMetadata};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{ControlRecord, TRANSACTIONAL};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The rebalance timeout and the session timeout of members, in milliseconds, unless a case says otherwise.
pub(super) const USUAL_TIMEOUT: i32 = 1_800_000;

const WRITTEN: &str = "the coordinator writes valid records";

/// Sorts neighbouring records of one kind by key, because Kafka writes them in hash order. The order of a tombstone and
/// a value is not chance, and is kept.
pub(super) fn sort_neighbours(records: &mut [Value]) {
    let is_tombstone =
        |record: &Value| record.as_array().and_then(|it| it.last()).is_some_and(Value::is_null);
    let are_alike = |one: &Value, next: &Value| one[0] == next[0] && is_tombstone(one) == is_tombstone(next);
    for run in records.chunk_by_mut(are_alike).filter(|run| run[0].get(2).is_some()) {
        run.sort_by_key(|record| (record[1].to_string(), record[2].as_i64()));
    }
}

/// Returns the assignment of a classic member in the form of a case.
pub(super) fn classic_assignment(bytes: &Bytes) -> Value {
    set_of(read_assignment(bytes).unwrap_or_default().iter().map(|of| (of.topic.name(), of.partition)))
}

/// The converter of one case.
#[derive(Default)]
pub(super) struct Records {
    /// The hashes of subscribed topics so far. A case numbers them from 1.
    hashes: Vec<i64>,
}

impl Records {
    /// Converts batches to the records of a case.
    pub fn convert(&mut self, batches: &[RecordBatch], names: &Names, era: &Era) -> Vec<Value> {
        let mut all = Vec::new();
        for batch in batches {
            if let Some(marker) = ControlRecord::of(batch) {
                all.push(json!([
                    "marker",
                    if matches!(marker, ControlRecord::Commit { .. }) { "commit" } else { "abort" }
                ]));
                continue;
            }
            let offset_kind =
                if batch.header.attributes & TRANSACTIONAL == 0 { "offset" } else { "pending-offset" };
            for record in batch.records().map(|record| record.expect(WRITTEN)) {
                let (key, value) = (record.key.expect(WRITTEN), record.value);
                all.push(match Key::read(&key).expect(WRITTEN) {
                    Key::Offset { partition, .. } => {
                        let offset =
                            value.map(|value| OffsetAndMetadata::read(&value).expect(WRITTEN).offset.0);
                        json!([offset_kind, partition.topic.name(), partition.partition, offset])
                    }
                    Key::Group { .. } => {
                        json!(["classic-group", value.map(|value| classic_group(&value, names))])
                    }
                    Key::Unknown { .. } => {
                        let (_, record) = Record::read(&key, value.as_ref()).expect(WRITTEN).expect(WRITTEN);
                        self.of_consumer_group(record, names, era)
                    }
                });
            }
        }
        all
    }

    fn of_consumer_group(&mut self, record: Record, names: &Names, era: &Era) -> Value {
        match record {
            Record::Epoch(value) => {
                let is_hashed = era.rules.subscription_metadata.is_hashed();
                let fields = |(epoch, hash)| {
                    without_nulls(json!({ "epoch": epoch, "hash": is_hashed.then(|| self.number(hash)) }))
                };
                json!(["epoch", value.map(fields)])
            }
            Record::Topics(sizes) => {
                let sizes = sizes.map(|sizes| {
                    Map::from_iter(sizes.iter().map(|(name, (_, size))| (name.to_string(), json!(size))))
                });
                json!(["topics", sizes])
            }
            Record::Subscription(id, value) => {
                json!(["member", names.member(&id), value.as_deref().map(subscription)])
            }
            Record::TargetEpoch(value) => json!(["target-epoch", value.map(|(epoch, _)| epoch)]),
            Record::Target(id, target) => {
                json!(["target", names.member(&id), target.map(|target| names.set(target.iter()))])
            }
            Record::Assignment(id, value) => {
                json!(["current", names.member(&id), value.map(|value| assignment(&value, names, era))])
            }
            Record::Matches(pattern, matches) => {
                json!([
                    "regex",
                    *pattern,
                    matches.map(|it| Value::from_iter(it.topics.iter().map(|name| &**name)))
                ])
            }
        }
    }

    fn number(&mut self, hash: i64) -> usize {
        if hash != 0 && !self.hashes.contains(&hash) {
            self.hashes.push(hash);
        }
        self.hashes.iter().position(|known| *known == hash).map_or(0, |index| index + 1)
    }
}

fn subscription(member: &Subscription) -> Value {
    without_nulls(json!({
        "topics": Value::from_iter(member.topics.iter().map(|name| &**name)),
        "instance": member.instance.as_deref(),
        "rack": member.rack.as_deref(),
        "regex": member.pattern.as_deref(),
        "assignor": member.assignor.as_deref(),
        "classic": member.classic.is_some().then_some(true),
        "timeout": Some(member.rebalance_timeout).filter(|timeout| *timeout != USUAL_TIMEOUT),
    }))
}

fn assignment(member: &Assignment, names: &Names, era: &Era) -> Value {
    let mut since = BTreeMap::<&str, Vec<i32>>::new();
    for ((id, _), epoch) in BTreeMap::from_iter(member.assigned.iter().chain(&member.revoking)) {
        since.entry(names.of_id(*id)).or_default().push(*epoch);
    }
    without_nulls(json!({
        "epoch": member.epoch,
        "previous": member.previous_epoch,
        "state": match member.state {
            MemberState::Stable => "stable",
            MemberState::Unrevoked => "unrevoked",
            MemberState::Unreleased => "unreleased",
        },
        "assigned": names.set(member.assigned.keys()),
        "revoking": (!member.revoking.is_empty()).then(|| names.set(member.revoking.keys())),
        "since": (era.rules.older_commit.is_checked_by_partition() && !since.is_empty()).then_some(since),
    }))
}

fn classic_group(value: &Bytes, names: &Names) -> Value {
    let group = GroupMetadataValue::read(value).expect(WRITTEN);
    let members = group
        .members
        .iter()
        .map(|it| (names.member(&it.member).to_owned(), classic_assignment(&it.assignment)));
    json!({ "generation": group.generation, "protocol": group.protocol.as_deref(), "members": Map::from_iter(members) })
}
