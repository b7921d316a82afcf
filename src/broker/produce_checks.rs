//! Checks of a Produce request before any replica is involved (`KafkaApis.handleProduceRequest`,
//! `ProduceRequest.validateRecords`, and the batch header checks of `LogValidator`).
//!
//! The records of a batch are not decoded here. A simulated producer builds valid records, and those of a real client
//! were validated when they were parsed ([`crate::log::ClientRecords`]).

use crate::broker::data_plane::DataPlane;
use crate::coordinator::is_internal;
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use crate::log::batch::{BatchHeader, RecordSet, RejectedBy};
use crate::log::compression::CompressionType;
use crate::log::records::{CONTROL, TRANSACTIONAL};
use crate::messages::produce::{CARRIES_ZSTD, ProduceRequest};

impl DataPlane {
    /// Validates a Produce request. Returns the partitions whose records must not be appended, each with its error.
    pub(super) fn invalid_partitions(
        &self,
        request: &ProduceRequest,
        version: i16,
    ) -> Vec<(TopicPartition, ErrorCode)> {
        let partitions = request.partitions.iter();
        let is_transactional = |records: &RecordSet| match records {
            RecordSet::Batch(batch) => batch.header.attributes & TRANSACTIONAL != 0,
            RecordSet::Messages(_) => false,
        };
        if request.transactional_id.is_none()
            && partitions.clone().any(|(_, records)| is_transactional(records))
            && self.era.rules.missing_transactional_id.is_refused()
        {
            let code = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
            return partitions.map(|(partition, _)| (*partition, code)).collect();
        }
        let check = |partition: TopicPartition, records: &RecordSet| {
            self.replicas.check_exists(partition)?;
            if let RecordSet::Batch(batch) = records
                && let Some((error, RejectedBy::Handler)) = batch.rejection()
            {
                return Err(error);
            }
            if is_internal(partition.topic.name()) {
                return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
            }
            match records {
                RecordSet::Batch(batch) => self.check_header(&batch.header, version),
                RecordSet::Messages(_) => Ok(()),
            }
        };
        partitions
            .filter_map(|(partition, records)| Some((*partition, check(*partition, records).err()?)))
            .collect()
    }

    fn check_header(&self, header: &BatchHeader, version: i16) -> Result<(), ErrorCode> {
        let lacks_sequence = header.producer_id >= 0 && header.base_sequence < 0;
        match CompressionType::of(header.attributes) {
            None => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
            Some(CompressionType::Zstd) if version < CARRIES_ZSTD => {
                Err(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE)
            }
            Some(_) if header.attributes & CONTROL != 0 || lacks_sequence => {
                Err(self.era.rules.compacted_topic.error())
            }
            Some(_) => Ok(()),
        }
    }
}
