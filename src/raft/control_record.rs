//! Control records of the metadata log, which the Raft layer writes alongside the controller's records.
//!
//! | type | record                   | written                                                                   |
//! |------|--------------------------|---------------------------------------------------------------------------|
//! | 2    | [`LeaderChangeMessage`]  | by each new leader, before anything else                                  |
//! | 3    | [`SnapshotHeaderRecord`] | first in each snapshot                                                    |
//! | 4    | [`SnapshotFooterRecord`] | last in each snapshot                                                     |
//! | 5    | [`KRaftVersionRecord`]   | in a dynamic quorum (KIP-853, from 3.9 on), before the first voter set    |
//! | 6    | [`VotersRecord`]         | in a dynamic quorum, whenever the voter set changes                       |
//!
//! In snapshots, types 5 and 6 are in the same batch as the header. A new leader also adds them to its LeaderChange
//! batch if the log lacks its voter set. Types 0 and 1 are transaction markers: see
//! [`crate::log::records::ControlRecord`].
//!
//! A record's key is its type. Its value starts with a version, which is always 0. LeaderChangeMessage has a version 1
//! with directory ids, but no release writes it.

use crate::command::ProducerRecord;
use crate::ids::{BrokerId, DirectoryId};
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::records::{self, CONTROL, Record, RecordsError};
use crate::messages::flexible::{Field, flexible, read_whole};
use crate::messages::schema::{Malformed, Reader, Writer};
use crate::time::Timestamp;
use bytes::Bytes;
use std::sync::Arc;

/// The schema version of all control record keys and values.
const VERSION: i16 = 0;

macro_rules! control_records {
    ($($(#[$doc:meta])* $variant:ident($name:ident) = $type:literal { $($fields:tt)* })*) => {
        $(flexible! { $(#[$doc])* $name { $($fields)* } })*

        /// A control record of the quorum.
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub enum ControlRecord { $($(#[$doc])* $variant($name),)* }

        impl ControlRecord {
            /// Kafka's number for this kind of record (`ControlRecordType`).
            pub fn record_type(&self) -> i16 {
                match self { $(ControlRecord::$variant(_) => $type,)* }
            }

            fn write(&self, writer: &mut Writer) {
                match self { $(ControlRecord::$variant(record) => record.write(writer, VERSION),)* }
            }

            fn read(record_type: i16, value: Reader) -> Result<ControlRecord, Malformed> {
                match record_type {
                    $($type => read_whole(value, VERSION).map(ControlRecord::$variant),)*
                    _ => Err(Malformed),
                }
            }
        }
    };
}

flexible! {
    /// A voter listed in a LeaderChange record.
    LeaderChangeVoter {
        /// The node id of the voter.
        voter_id: BrokerId,
    }
}

flexible! {
    /// A voter and its endpoints, as listed in a VotersRecord.
    Voter {
        /// The node id of the voter.
        voter_id: BrokerId,
        /// The directory id of the voter. The same node id with a different directory id is a different voter.
        voter_directory_id: DirectoryId,
        /// The listeners of the voter.
        endpoints: Vec<VoterEndpoint>,
        /// The levels of `kraft.version` that the voter supports.
        kraft_version_feature: KRaftVersionFeature,
    }
}

flexible! {
    /// A listener of a voter.
    VoterEndpoint {
        /// The listener's name.
        name: Arc<str>,
        /// The host name of the listener.
        host: Arc<str>,
        /// The port of the listener.
        port: u16,
    }
}

flexible! {
    /// The levels of `kraft.version` that a voter supports.
    KRaftVersionFeature {
        /// The lowest supported level of `kraft.version`.
        min_supported_version: i16,
        /// The highest supported level of `kraft.version`.
        max_supported_version: i16,
    }
}

control_records! {
    /// The first record that a leader writes in its epoch.
    LeaderChange(LeaderChangeMessage) = 2 {
        /// The node id of the new leader.
        leader_id: BrokerId,
        /// All voters of the quorum.
        voters: Vec<LeaderChangeVoter>,
        /// The voters that voted for the new leader.
        granting_voters: Vec<LeaderChangeVoter>,
    }

    /// The first record of a snapshot.
    SnapshotHeader(SnapshotHeaderRecord) = 3 {
        /// The append time of the last log record that the snapshot covers.
        last_contained_log_timestamp: Timestamp,
    }

    /// The last record of a snapshot.
    SnapshotFooter(SnapshotFooterRecord) = 4 {}

    /// A control record that sets the feature level of `kraft.version`, the version of the Raft protocol.
    KRaftVersion(KRaftVersionRecord) = 5 {
        /// The level of `kraft.version`.
        kraft_version: i16,
    }

    /// A control record that replaces the voters of the metadata quorum. It applies from its own offset on.
    KRaftVoters(VotersRecord) = 6 {
        /// The complete new voter set.
        voters: Vec<Voter>,
    }
}

impl ControlRecord {
    /// The record's key.
    pub fn key(&self) -> Bytes {
        let mut writer = Writer::versioned(VERSION);
        writer.int16(self.record_type());
        writer.finish()
    }

    /// The record's value.
    pub fn value(&self) -> Bytes {
        let mut writer = Writer::flexible();
        writer.int16(VERSION);
        self.write(&mut writer);
        writer.finish()
    }

    /// Reads a control record's key and value.
    ///
    /// # Errors
    /// If the key or value is not that of a Raft control record.
    pub fn decode(key: &Bytes, value: &Bytes) -> Result<ControlRecord, Malformed> {
        let mut key = Reader::new(key);
        // Like Kafka, parse a control record key of any later version as if it had version 0.
        let (key_version, record_type) = (key.int16()?, key.int16()?);
        let mut value = Reader::flexible(value);
        if key_version < 0 || value.int16()? != VERSION {
            return Err(Malformed);
        }
        ControlRecord::read(record_type, value)
    }

    /// Builds a control batch from these records. Its base offset is 0 and it has no leader epoch: the CRC covers
    /// neither field, and both are set when the batch is appended.
    ///
    /// # Panics
    /// If `control` is empty.
    pub fn build(timestamp: Timestamp, control: &[ControlRecord]) -> RecordBatch {
        let plain: Vec<ProducerRecord> = control.iter().map(ControlRecord::to_record).collect();
        let batch = records::build_at(timestamp, &plain);
        records::seal(BatchHeader { attributes: CONTROL, ..batch.header }, batch.records)
    }

    /// Decodes all records of a control batch. Returns an empty list for a data batch.
    ///
    /// # Errors
    /// If a record is not a Raft control record.
    pub fn of(batch: &RecordBatch) -> Result<Vec<ControlRecord>, Malformed> {
        if batch.header.attributes & CONTROL == 0 {
            return Ok(Vec::new());
        }
        let read = |record: Result<Record, RecordsError>| {
            let record = record.map_err(|_| Malformed)?;
            ControlRecord::decode(&record.key.ok_or(Malformed)?, &record.value.ok_or(Malformed)?)
        };
        batch.records().map(read).collect()
    }

    fn to_record(&self) -> ProducerRecord {
        ProducerRecord { key: Some(self.key()), value: Some(self.value()), headers: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::collections::SortedSet;
    use crate::ids::{LeaderEpoch, Offset};
    use crate::metadata::tests::{BATCHES, hex, rows};

    fn voter(id: i32, directory: &str, endpoints: Vec<VoterEndpoint>) -> Voter {
        Voter {
            voter_id: BrokerId(id),
            voter_directory_id: DirectoryId::parse(directory).expect("an id"),
            endpoints,
            kraft_version_feature: KRaftVersionFeature { min_supported_version: 0, max_supported_version: 1 },
        }
    }

    fn example(name: &str) -> ControlRecord {
        let voters =
            |ids: &[i32]| ids.iter().map(|id| LeaderChangeVoter { voter_id: BrokerId(*id) }).collect();
        match name {
            "LeaderChangeMessage" => ControlRecord::LeaderChange(LeaderChangeMessage {
                leader_id: BrokerId(102),
                voters: voters(&[101, 102, 103]),
                granting_voters: voters(&[102, 103]),
            }),
            "SnapshotHeaderRecord" => ControlRecord::SnapshotHeader(SnapshotHeaderRecord {
                last_contained_log_timestamp: Timestamp(1_699_999_999_000),
            }),
            "SnapshotFooterRecord" => ControlRecord::SnapshotFooter(SnapshotFooterRecord {}),
            "KRaftVersionRecord" => ControlRecord::KRaftVersion(KRaftVersionRecord { kraft_version: 1 }),
            "VotersRecord" => {
                let endpoint =
                    VoterEndpoint { name: "CONTROLLER".into(), host: "controller-101".into(), port: 9093 };
                let first = voter(101, "w4Rv4KV2QqG2B7s7VHdLcQ", vec![endpoint]);
                let second = voter(102, "AAAAAAAAAAAAAAAAAAAAZg", vec![]);
                ControlRecord::KRaftVoters(VotersRecord { voters: vec![first, second] })
            }
            _ => panic!("there is no example record for {name}"),
        }
    }

    #[test]
    fn batches_have_the_bytes_that_kafka_writes() {
        let rows = rows(BATCHES);
        let mut types = SortedSet::new();
        for row in rows.iter().filter(|row| row["records"] != "Topic+NoOp") {
            let control: Vec<ControlRecord> = row["records"].split('+').map(example).collect();
            let mut batch = ControlRecord::build(Timestamp(1_700_000_000_000), &control);
            (batch.header.base_offset, batch.header.partition_leader_epoch) = (Offset(77), LeaderEpoch(5));
            assert_eq!([&batch.header.encode()[..], &batch.records].concat(), hex(row["bytes"]), "{row:?}");
            assert!(batch.is_valid());
            types.extend(control.iter().map(ControlRecord::record_type));
            assert_eq!(ControlRecord::of(&batch), Ok(control));
        }
        assert!(types.into_iter().eq(2..=6));
    }

    #[test]
    fn truncated_and_non_raft_records_are_errors() {
        for name in ["LeaderChangeMessage", "SnapshotHeaderRecord", "KRaftVersionRecord", "VotersRecord"] {
            let record = example(name);
            let (key, value) = (record.key(), record.value());
            for length in 0..value.len() {
                assert_eq!(ControlRecord::decode(&key, &value.slice(..length)), Err(Malformed), "{name}");
            }
            assert_eq!(ControlRecord::decode(&key, &[&value[..], &[0]].concat().into()), Err(Malformed));
            assert_eq!(ControlRecord::decode(&key.slice(..3), &value), Err(Malformed));
        }
        // Decoding a transaction marker as a Raft control record must fail.
        let marker = records::ControlRecord::Commit { coordinator_epoch: 9 };
        let marker = marker.build(7, 1, Timestamp(5)).expect("a marker");
        assert_eq!(ControlRecord::of(&marker), Err(Malformed));
        let plain = records::build_at(Timestamp(5), &[example("KRaftVersionRecord").to_record()]);
        assert_eq!(ControlRecord::of(&plain), Ok(vec![]));
    }
}
