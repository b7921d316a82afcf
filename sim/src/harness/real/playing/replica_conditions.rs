//! Evaluates the conditions on replicas and their logs. Files are read first, because a probe takes virtual time.

use super::conditions::{equal, require, within};
use super::player::{Holds, Player};
use crate::harness::real::running::log_files::LogFiles;
use crate::harness::real::running::probes::Offsets;
use crate::harness::run_history::facts::{LogRecord, RecordKind};
use kafka::collections::SortedSet;
use kafka::ids::{LeaderEpoch, NodeId, TopicPartition};
use simulator::language::grammar::condition::{
    LatestIs, LeaderIs, OpenTransactionsAre, ReplicaIs, SegmentsAre, TransactionIs,
};
use simulator::language::grammar::words::Role;
use simulator::runner::conditions::replicas::same_log;

/// Returns a record as the key `log` writes it.
fn cell(record: &LogRecord) -> String {
    let label = record.label().unwrap_or_else(|| format!("#{}", record.offset));
    if record.epoch == LeaderEpoch::NONE { label } else { format!("{label}@{}", record.epoch) }
}

impl Player<'_> {
    /// Returns the running broker `at`, or else the leader, with its log.
    pub(super) fn replica(
        &self,
        at: Option<&Role>,
        partition: TopicPartition,
    ) -> Result<(NodeId, LogFiles), String> {
        let node = self.find(at.unwrap_or(&Role::Leader(partition)))?;
        require(self.cluster.is_running(node), || "the broker is down".to_owned())?;
        Ok((
            node,
            self.cluster
                .log_files(node, partition)
                .ok_or_else(|| format!("there is no log of {partition}"))?,
        ))
    }

    fn offsets(&mut self, broker: NodeId, partition: TopicPartition) -> Result<Offsets, String> {
        self.cluster
            .offsets(broker, partition)
            .ok_or_else(|| format!("the broker does not serve {partition}"))
    }

    pub(super) fn offsets_of_leader(&mut self, partition: TopicPartition) -> Result<Offsets, String> {
        self.offsets(self.find(&Role::Leader(partition))?, partition)
    }

    pub(super) fn is_leader(&mut self, is: &LeaderIs) -> Holds {
        let state = self.state(is.of.0)?;
        equal(
            "the leader",
            is.is.as_ref().map(|role| self.id(role)).transpose()?.map(|id| id.0),
            state.leader.0,
        )?;
        equal("the leader epoch", is.epoch, state.leader_epoch)?;
        let (node, _) = self.replica(None, is.of.0)?;
        let knows =
            self.cluster.leads(node, is.of.0) && self.cluster.has_epoch(node, is.of.0, state.leader_epoch);
        require(knows, || {
            format!("broker {} does not act as the leader of epoch {}", state.leader, state.leader_epoch)
        })
    }

    pub(super) fn is_replica(&mut self, is: &ReplicaIs) -> Holds {
        let partition = is.of.0;
        if is.in_isr.is_some() {
            let id = self.id(&is.at)?;
            equal("`in_isr`", is.in_isr, self.state(partition).is_ok_and(|state| state.isr.contains(&id)))?;
            if *is == (ReplicaIs { in_isr: is.in_isr, ..ReplicaIs::any(is.at.clone(), is.of) }) {
                return Ok(());
            }
        }
        let (node, log) = self.replica(Some(&is.at), partition)?;
        equal("the log end offset", is.log_end_offset, log.loaded_end_offset())?;
        if let Some(wanted) = &is.log {
            let cells = Vec::from_iter(log.records().iter().map(cell));
            require(same_log(wanted, &cells), || format!("the log is [{}]", cells.join(" ")))?;
        }
        if let Some(wanted) = &is.epochs {
            let epochs = log.epochs();
            let records = log.records();
            let has_old_format =
                !records.is_empty() && records.iter().all(|record| record.epoch == LeaderEpoch::NONE);
            if !(has_old_format && epochs.is_empty()) {
                equal("the leader epoch checkpoint", Some(wanted), &epochs)?;
            }
        }
        // Only an answer shows that a broker has loaded its log. One that hangs has done so, but gives none.
        if !self.cluster.hangs(node) || is.high_watermark.or(is.log_start_offset).is_some() {
            let offsets = self.offsets(node, partition)?;
            equal("the high watermark", is.high_watermark, offsets.high_watermark)?;
            equal("the log start offset", is.log_start_offset, offsets.log_start)?;
        }
        let mut epoch = is.leader_epoch;
        if let Some(role) = &is.follows {
            let (leader, known_epoch) =
                self.cluster.known_leader(node, partition).ok_or("no leader is known")?;
            equal("the known leader", Some(self.id(role)?.0), leader.0)?;
            epoch = epoch.or(known_epoch);
        }
        if is.leads.is_some() || is.follows.is_some() {
            let leads = self.answered(|player| player.cluster.leads(node, partition))?;
            equal("`leads`", is.leads.or(Some(false)), leads)?;
        }
        let Some(epoch) = epoch else { return Ok(()) };
        require(self.cluster.has_epoch(node, partition, epoch), || format!("the leader epoch is not {epoch}"))
    }

    pub(super) fn has_segments(&self, are: &SegmentsAre) -> Holds {
        let (_, LogFiles { segments, .. }) = self.replica(are.at.as_ref(), are.of.0)?;
        within(
            "the number of segments",
            are.count.or(are.at_least),
            are.count.or(are.at_most),
            segments.len() as u64,
        )?;
        let size = segments.iter().map(|segment| segment.size).sum();
        within(
            "the size of the log",
            are.bytes.or(are.bytes_at_least),
            are.bytes.or(are.bytes_at_most),
            size,
        )?;
        equal(
            "the list of base offsets",
            are.base_offsets.clone(),
            segments.iter().map(|segment| segment.base_offset).collect(),
        )
    }

    pub(super) fn has_latest(&mut self, is: &LatestIs) -> Holds {
        let (node, log) = self.replica(is.at.as_ref(), is.of.0)?;
        let mut records = log.records();
        let offsets = self.offsets(node, is.of.0)?;
        records.retain(|record| (offsets.log_start..offsets.high_watermark).contains(&record.offset.0));
        require(records.iter().all(|record| record.kind != RecordKind::Open), || {
            "an open transaction blocks the reader".to_owned()
        })?;
        let is_own = |record: &&LogRecord| {
            record.kind == RecordKind::Visible && record.key.as_deref() == Some(is.key.as_bytes())
        };
        let value = records
            .iter()
            .rfind(is_own)
            .and_then(|record| record.value.as_deref())
            .map(String::from_utf8_lossy);
        require(value.as_deref() == is.is.as_deref(), || {
            format!("the latest value is {}", value.as_deref().unwrap_or("absent"))
        })
    }

    pub(super) fn has_open_transactions(&self, are: &OpenTransactionsAre) -> Holds {
        let records = self.replica(None, are.of.0)?.1.records();
        let open =
            records.iter().filter(|record| record.kind == RecordKind::Open).map(|record| record.producer);
        equal("the number of open transactions", Some(are.count as usize), SortedSet::from_iter(open).len())
    }

    pub(super) fn is_transaction(&mut self, is: &TransactionIs) -> Holds {
        let value = self.cluster.transaction(&is.id)?;
        equal(
            "the state of the transaction",
            Some(is.is.value()),
            value.ok_or("the coordinator's log lacks the id")?.state,
        )
    }
}
