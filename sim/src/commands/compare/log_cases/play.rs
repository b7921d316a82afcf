//! Runs a retention or compaction test case on Trial's partition log. The results are compared with those recorded from
//! Kafka's own log classes.

use super::case::{CaseRecord, Operation, RecordedLogCase};
use super::state::{self, T0, first_difference};
use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::config::{BrokerConfig, TopicConfig};
use kafka::era::Era;
use kafka::ids::{BrokerId, LeaderEpoch, Offset, Topic, TopicPartition};
use kafka::log::InvalidRecords;
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::log::log_manager::{LOG_DIRECTORY, LogManager};
use kafka::log::partition_log::{LogError, PartitionLog};
use kafka::log::records::{self, ControlRecord, TRANSACTIONAL};
use kafka::time::{Micros, Time, Timestamp};
use serde_json::{Map, Value, json};
use simulator::engine::disk::SimDisk;

/// The value of `segment.index.bytes` with which the retention and compaction test cases were recorded from Kafka. A
/// test case can override it.
const RECORDED_WITH: (&str, &str) = ("segment.index.bytes", "12000");

/// The largest allowed distance between a time in a recorded test case and the start of that test case, in
/// milliseconds. It is about 3,000 years.
const FURTHEST_TIME: i64 = 100_000_000_000_000;

/// The reason why a test case stopped before its last step. The test cases were recorded from Kafka's own log classes.
pub(super) enum Stopped {
    /// Trial's result differs from Kafka's.
    Differs(String),
    /// The recorded test case has an invalid setting or argument.
    Invalid(String),
}

impl From<LogError> for Stopped {
    fn from(error: LogError) -> Stopped {
        Stopped::Differs(format!("Trial's partition log returns the error {error:?}"))
    }
}

/// Replays one test case that was recorded from Kafka's log classes, on a simulated leader log and follower log.
pub(super) struct Player<'a> {
    case: &'a RecordedLogCase,
    era: &'a Era,
    disk: SimDisk,
    leader: PartitionLog,
    follower: PartitionLog,
    /// The offset at which the test case has frozen the high watermark, using its `hold` operation. If `None`, the high
    /// watermark follows the leader's log end offset.
    held: Option<Offset>,
    now: Time,
    wall: Timestamp,
}

impl<'a> Player<'a> {
    /// Replays a test case that was recorded from Kafka. Stops at the first result that differs from Kafka's.
    pub fn play(case: &'a RecordedLogCase, era: &'a Era) -> Result<(), Stopped> {
        let mut player = Player::new(case, era)?;
        let mut compared = 0;
        for (step_number, step) in (1..).zip(&case.steps) {
            let results = player.perform(&step.operation).map_err(|stopped| match stopped {
                Stopped::Differs(difference_from_kafka) => {
                    Stopped::Differs(format!("step {step_number}: {difference_from_kafka}"))
                }
                Stopped::Invalid(why_invalid) => {
                    Stopped::Invalid(format!("step {step_number}: {why_invalid}"))
                }
            })?;
            let Some(results) = results.as_object() else { continue };
            for (name, own) in results {
                let of_kafka = step.fields.get(name).unwrap_or(&Value::Null);
                if let Some(difference_from_kafka) = first_difference(name, of_kafka, own) {
                    let operation = step.fields.get("do").and_then(Value::as_str).unwrap_or_default();
                    return Err(Stopped::Differs(format!(
                        "step {step_number} ({operation}): {difference_from_kafka}"
                    )));
                }
                compared += 1;
            }
        }
        if compared == 0 {
            Err(Stopped::Invalid("the test case checks nothing, because no step has a result".to_owned()))
        } else {
            Ok(())
        }
    }

    fn new(case: &'a RecordedLogCase, era: &'a Era) -> Result<Player<'a>, Stopped> {
        let broker = BrokerConfig::new(era, BrokerId(0), &[]).expect("the default settings are valid");
        let recorded_with = Map::from_iter([(RECORDED_WITH.0.to_owned(), RECORDED_WITH.1.into())]);
        let config =
            with_settings(&with_settings(&broker.topic_defaults, era, &recorded_with)?, era, &case.settings)?;
        let mut disk = SimDisk::new();
        disk.set_wall_clock(T0);
        let opened = LogManager::open(LOG_DIRECTORY, broker.id, era, &config, &mut disk, Time::ZERO);
        let mut logs = opened.expect("an empty disk can be opened").manager;
        let mut create = |topic| {
            logs.create(
                TopicPartition { topic: Topic::new(topic), partition: 0 },
                &config,
                Time::ZERO,
                &mut disk,
            )
        };
        let (leader, follower) = (create("leader")?, create("follower")?);
        Ok(Player { case, era, disk, leader, follower, held: None, now: Time::ZERO, wall: T0 })
    }

    fn high_watermark(&self) -> Offset {
        self.held.unwrap_or(self.leader.end_offset())
    }

    /// Performs one operation of a recorded test case on the log. Returns the results as JSON, with the field names
    /// that the recording uses for Kafka's results.
    fn perform(&mut self, operation: &Operation) -> Result<Value, Stopped> {
        let high_watermark = self.high_watermark();
        match operation {
            Operation::Clock { to } => {
                self.wall = timestamp(*to)?;
                self.now = self.now.max(Time::ZERO + Micros::from_millis(*to));
                self.disk.set_wall_clock(self.wall);
                self.leader.remove_deleted_files(self.now, &mut self.disk)?;
            }
            Operation::Append { records, producer, txn } => {
                return self.append(build(records, *producer, *txn)?);
            }
            Operation::Marker { producer: (id, epoch), commit } => {
                let marker = match commit {
                    true => ControlRecord::Commit { coordinator_epoch: 0 },
                    false => ControlRecord::Abort { coordinator_epoch: 0 },
                };
                let batch = marker.build(*id, *epoch, self.wall).expect("a commit or an abort has a batch");
                return self.append(batch);
            }
            Operation::Hold => self.held = Some(high_watermark),
            Operation::Release => self.held = None,
            Operation::Set { settings } => {
                let config = with_settings(self.leader.config(), self.era, settings)?;
                self.leader.set_config(&config);
                self.follower.set_config(&config);
            }
            Operation::DeleteRecords { offset } => {
                self.leader.advance_start_offset(Offset(*offset), &mut self.disk)?;
            }
            Operation::ExpireProducers => {
                let silent_since = Timestamp(self.wall.0 - i64::from(self.case.producer_expiry));
                self.leader.forget(high_watermark, Some(silent_since));
                return Ok(json!({ "left": self.leader.producers().known().keys().collect::<Vec<_>>() }));
            }
            Operation::Retention => {
                if !self.leader.config().cleanup.compact {
                    self.leader.apply_retention(high_watermark, self.now, self.wall, &mut self.disk)?;
                }
                return Ok(json!({ "log": state::of(&self.leader, high_watermark, &mut self.disk)? }));
            }
            Operation::Clean => return self.clean(),
            Operation::Fetch => return self.fetch(),
        }
        Ok(Value::Null)
    }

    fn append(&mut self, batch: RecordBatch) -> Result<Value, Stopped> {
        let appended = match self.leader.validate_records(&batch.clone().into(), self.wall) {
            Ok(()) => {
                self.leader.append_as_leader(batch, LeaderEpoch(0), self.now, self.wall, &mut self.disk)
            }
            Err(InvalidRecords::Timestamp) => Err(LogError::InvalidTimestamp),
            Err(_) => return Ok(json!({ "error": "INVALID_RECORD" })),
        };
        Ok(match appended {
            Ok(batch) => json!({ "error": null, "offset": batch.header.base_offset.0 }),
            Err(LogError::InvalidTimestamp) => json!({ "error": "INVALID_TIMESTAMP" }),
            Err(LogError::LargerThanSegment) => json!({ "error": "RECORD_LIST_TOO_LARGE" }),
            Err(LogError::Duplicate { first, .. }) => json!({ "error": null, "offset": first.0 }),
            Err(LogError::Sequence(error)) => json!({ "error": error.name(self.era) }),
            Err(other) => return Err(other.into()),
        })
    }

    /// Runs one iteration of the log cleaner thread. If the topic is compacted, this compacts the log if needed, and
    /// then applies retention.
    fn clean(&mut self) -> Result<Value, Stopped> {
        let high_watermark = self.high_watermark();
        let Player { leader: log, disk, now, wall, case, .. } = self;
        let is_compacted = log.config().cleanup.compact;
        let cleanable = log.cleanable(high_watermark, *wall, disk);
        if is_compacted {
            log.reset_invalid_cleaner_checkpoint();
            if cleanable.needs_cleaning {
                let capacity = u64::from(case.map_slots) * 9 / 10;
                log.start_cleaning(&cleanable, capacity as usize, high_watermark, *wall, disk)?;
                while log.continue_cleaning(*now, disk)?.is_some() {}
            }
            log.apply_retention(high_watermark, *now, *wall, disk)?;
        }
        let total = (cleanable.clean_bytes + cleanable.dirty_bytes).max(1);
        Ok(json!({
            "cleaned": cleanable.needs_cleaning,
            "ratio": cleanable.dirty_bytes as f64 / total as f64,
            "checkpoint": log.cleaner_checkpoint().map(|offset| offset.0),
            "log": state::of(log, high_watermark, disk)?,
        }))
    }

    /// Copies the leader's new batches to the follower, one at a time.
    fn fetch(&mut self) -> Result<Value, Stopped> {
        let high_watermark = self.high_watermark();
        for segment in self.leader.segments() {
            for batch in state::batches(&state::read(segment.log, &mut self.disk).map_err(LogError::Disk)?) {
                if batch.header.last_offset() >= self.follower.end_offset() {
                    self.follower.append_as_follower(&batch, self.now, &mut self.disk)?;
                }
            }
        }
        let of_follower = high_watermark.min(self.follower.end_offset());
        Ok(json!({
            "log": state::of(&self.leader, high_watermark, &mut self.disk)?,
            "follower": state::of(&self.follower, of_follower, &mut self.disk)?,
        }))
    }
}

/// Applies the topic settings of a recorded test case. The test case may set `segment.bytes` below the minimum that the
/// Kafka release allows.
fn with_settings(
    config: &TopicConfig,
    era: &Era,
    settings: &Map<String, Value>,
) -> Result<TopicConfig, Stopped> {
    let setting = |(name, value): (&String, &Value)| {
        let name = if name == "segment.bytes" { "internal.segment.bytes" } else { name };
        (name.to_owned(), value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    };
    let settings: Vec<(String, String)> = settings.iter().map(setting).collect();
    config.with(era, &settings).map_err(|error| Stopped::Invalid(error.to_string()))
}

/// Converts a time in a recorded test case (milliseconds after the start of the case) to a wall-clock timestamp.
fn timestamp(millis: i64) -> Result<Timestamp, Stopped> {
    match (-FURTHEST_TIME..=FURTHEST_TIME).contains(&millis) {
        true => Ok(Timestamp(T0.0 + millis)),
        false => Err(Stopped::Invalid(format!(
            "the time {millis} ms is more than {FURTHEST_TIME} ms away from the start of the test case"
        ))),
    }
}

/// Builds a record batch as a producer would send it. `producer` holds the producer id, the producer epoch and the base
/// sequence number.
fn build(
    given: &[CaseRecord],
    producer: Option<(i64, i16, i32)>,
    is_transactional: bool,
) -> Result<RecordBatch, Stopped> {
    if given.is_empty() {
        return Err(Stopped::Invalid("`records` is empty; a batch needs at least one record".to_owned()));
    }
    let record = |(key, size, time): &CaseRecord| {
        let value = size.map(|size| Bytes::from(vec![b'v'; usize::from(size)]));
        let record = ProducerRecord { key: key.clone().map(Bytes::from), value, headers: Vec::new() };
        Ok((time.map_or(Ok(Timestamp::NONE), timestamp)?, record))
    };
    let batch = records::build(&given.iter().map(record).collect::<Result<Vec<_>, Stopped>>()?);
    let (producer_id, producer_epoch, base_sequence) = producer.unwrap_or((-1, -1, -1));
    let attributes = if is_transactional { TRANSACTIONAL } else { 0 };
    let header = BatchHeader { attributes, producer_id, producer_epoch, base_sequence, ..batch.header };
    Ok(records::seal(header, batch.records))
}
