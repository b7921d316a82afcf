//! Tracks one append of a record on one broker: its arrival, commit, flush, removal from the log, and the removal of
//! the files that still contain it.

use super::causes::Removal;
use super::places::{files_with, is_live_segment};
use super::record::{Append, Event};
use crate::commands::inspect::segment_file::batch_at;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::{NodeId, Offset};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::PartitionLog;
use kafka::log::segment;
use kafka::time::Time;
use simulator::engine::disk::SimDisk;
use simulator::simulation::World;

/// A record batch from a broker's log, with the file and byte position at which it is stored.
pub(super) struct Stored {
    pub path: String,
    pub position: u64,
    pub batch: RecordBatch,
    /// The base offset of the batch's segment.
    segment: Offset,
}

/// Reads the batch that covers an offset from the files of a running broker.
pub(super) fn locate(log: &PartitionLog, offset: Offset, disk: &SimDisk) -> Option<Stored> {
    let infos = log.batches_from(offset);
    infos.first().filter(|info| info.base_offset <= offset)?;
    let segment = log.segments().take_while(|segment| segment.base <= offset).last()?;
    let next = log.segments().map(|segment| segment.base).find(|base| *base > offset);
    let rest = infos.iter().take_while(|info| next.is_none_or(|next| info.base_offset < next));
    let position = segment.size.checked_sub(rest.map(|info| u64::from(info.size)).sum())?;
    [".log", ".log.swap"].into_iter().find_map(|suffix| {
        let path = segment::path(log.directory(), segment.base, suffix);
        Some(Stored { batch: batch_at(disk, &path, position)?, path, position, segment: segment.base })
    })
}

/// The inputs and outputs of one check of what a broker has done with the record that `trial follow` traces. The check
/// reads the simulated cluster (`world`), and adds its findings to `events` and `removals`.
pub(super) struct Observation<'a> {
    pub world: &'a World,
    pub node: NodeId,
    pub append: &'a Append,
    /// The time of a fault that the scenario has injected since this broker was last checked for the traced record.
    /// `None` if there was no fault.
    pub fault: Option<Time>,
    /// The number of events that the simulator had handled when the broker was last checked for the traced record.
    pub previous_event: u64,
    pub events: &'a mut Vec<Event>,
    pub removals: &'a mut Vec<Removal>,
}

impl Observation<'_> {
    fn add(&mut self, at: Time, kind: &'static str, text: String) {
        self.events.push(Event { at, node: self.node, kind, offset: Some(self.append.record.offset), text });
    }

    /// Returns whether an event of type `kind`, such as `LostPower`, has happened to the broker since the previous
    /// check of the traced record.
    fn has_happened(&self, kind: &str) -> bool {
        let lines = self.world.recorder.entries().iter().rev().filter_map(|entry| match entry {
            simulator::story::entry::Entry::Line(line) => Some(line),
            _ => None,
        });
        let mut new = lines.take_while(|line| line.until.0 >= self.previous_event);
        new.any(|line| line.node == self.node && line.is_of(&[kind]))
    }
}

/// The state of the traced record on one broker. Each append of the record is tracked separately.
#[derive(Default)]
pub(super) struct Replica {
    /// Where the traced record is stored, while it is in the broker's log.
    stored: Option<Stored>,
    /// Whether the traced record's history already shows that this broker appended it as the leader. This keeps the
    /// same append from being reported again as replication by a follower.
    is_reported: bool,
    is_committed: bool,
    is_flushed: bool,
    is_below_start: bool,
    /// The time at which the operating system will write the traced record from the page cache to the disk.
    write_back: Option<Time>,
    /// The files that still contain the traced record after it was removed from the log.
    leftovers: Vec<String>,
    /// The incarnation number of the broker's process when the broker's log was last checked for the traced record. 0
    /// before the first check.
    incarnation: u32,
    /// The CRC of a batch that covers the traced record's offset, but is known not to contain that record. It is
    /// remembered so that the batch is not read from the disk again.
    other_crc: Option<u32>,
}

impl Replica {
    pub fn of_appending_leader() -> Replica {
        Replica { is_reported: true, ..Replica::default() }
    }

    /// Returns whether the traced record is in the broker's log.
    pub fn has_record(&self) -> bool {
        self.stored.is_some()
    }

    /// Adds to the traced record's history what has happened to it on this broker since the previous call. If
    /// `logs_changed` is false, the logs are known to be unchanged, and only files on the disk can have changed.
    pub fn observe(&mut self, seen: &mut Observation<'_>, logs_changed: bool) {
        let world = seen.world;
        let (disk, at) = (world.disk(seen.node), seen.fault.unwrap_or(world.now()));
        let lost_power = seen.fault.is_some() && seen.has_happened("LostPower");
        let until = if lost_power { at } else { world.now() };
        if let Some(due) =
            self.write_back.filter(|due| *due <= until && self.has_record() && !self.is_flushed)
        {
            self.is_flushed = true;
            seen.add(
                due,
                "write_back",
                "the operating system writes the record from the page cache to the disk".to_owned(),
            );
        }
        if logs_changed {
            let view = world.nodes.broker(seen.node).and_then(|broker| broker.replica(seen.append.partition));

            match view {
                Some(view) => {
                    let incarnation = world.nodes.slot(seen.node).life;
                    let has_restarted =
                        (1..incarnation).contains(&std::mem::replace(&mut self.incarnation, incarnation));
                    self.observe_log(seen, view, has_restarted, lost_power);
                }
                None => self.observe_files(seen, lost_power),
            }
        }
        if let Some(stored) = self.stored.as_ref().filter(|_| !self.is_flushed)
            && let Some(state) = disk.file_state(&stored.path, world.now())
        {
            self.write_back = state.written_back_at;
            self.is_flushed = state.flushed >= stored.position + stored.batch.size();
            if self.is_flushed && lost_power {
                seen.add(
                    at,
                    "survive",
                    "loses power, but the record survives: it had reached the disk without a flush"
                        .to_owned(),
                );
            } else if self.is_flushed {
                seen.add(at, "flush", "flushes the record to the disk".to_owned());
            }
        }
        for path in
            self.leftovers.extract_if(.., |path| disk.file_state(path, at).is_none()).collect::<Vec<_>>()
        {
            // A file that contained the traced record is missing. Its directory may only have been renamed, so search
            // the disk for the record again.
            let remaining = files_with(disk, seen.append);
            if remaining.is_empty() {
                seen.add(at, "file_removed", format!("removes {path}: the record's bytes are gone"));
            }
            self.leftovers = remaining.into_iter().map(|(path, ..)| path).collect();
        }
    }

    /// Checks a broker's disk for the traced record while the partition's log is not loaded. The broker is either down
    /// or has deleted the replica.
    fn observe_files(&mut self, seen: &mut Observation<'_>, lost_power: bool) {
        let (world, partition) = (seen.world, seen.append.partition);
        let disk = world.disk(seen.node);
        let is_gone = |stored: &mut Stored| {
            !batch_at(disk, &stored.path, stored.position).is_some_and(|batch| seen.append.is_in(&batch))
        };
        let Some(old) = self.stored.take_if(is_gone) else { return };
        // The record's batch is no longer where it was on the disk. Search the other segment files before reporting a
        // removal, because the log cleaner may only have renamed the file.
        let is_live = |(path, ..): &(String, u64, u64)| is_live_segment(path);
        if let Some((path, position, _)) = files_with(disk, seen.append).into_iter().find(is_live) {
            self.stored = Some(Stored { path, position, ..old });
            return;
        }
        let plane = world.nodes.control_plane();
        let at = seen.fault.unwrap_or(world.now());
        if lost_power || seen.has_happened("DiskDamaged") {
            self.report_loss(seen, lost_power);
        } else if plane.assignment(partition).is_empty() || plane.is_being_deleted(partition.topic) {
            seen.add(
                at,
                "delete",
                format!("DELETES its replica of {partition}, because the topic is deleted"),
            );
        } else {
            seen.add(at, "delete", format!("DELETES its replica of {partition}"));
        }
        self.find_leftovers(seen);
    }

    fn report_loss(&self, seen: &mut Observation<'_>, lost_power: bool) {
        let text = match (lost_power, self.is_flushed) {
            (true, false) => "LOSES the record in a power failure: it was only in the page cache",
            (true, true) => "LOSES the record in a power failure",
            (false, _) => "LOSES the record because the disk is damaged",
        };
        seen.add(seen.fault.unwrap_or(seen.world.now()), "lose", text.to_owned());
    }

    fn observe_log(
        &mut self,
        seen: &mut Observation<'_>,
        view: ReplicaView<'_>,
        has_restarted: bool,
        lost_power: bool,
    ) {
        let (world, log, offset) = (seen.world, view.log, seen.append.record.offset);
        let now = if has_restarted { seen.fault.unwrap_or(world.now()) } else { world.now() };
        let crc =
            log.batches_from(offset).first().filter(|info| info.base_offset <= offset).map(|info| info.crc);
        let segment = log.segments().map(|segment| segment.base).take_while(|base| *base <= offset).last();
        let is_unchanged = match &self.stored {
            Some(stored) => {
                (Some(stored.batch.header.crc), Some(stored.segment)) == (crc, segment)
                    && stored.path.starts_with(log.directory())
                    // Check that the batch is still at its known position on the disk. The log cleaner can move a batch
                    // to another position or file without changing it.
                    && batch_at(world.disk(seen.node), &stored.path, stored.position).as_ref() == Some(&stored.batch)
                    && seen.fault.is_none()
            }
            None => crc.is_none() || crc == self.other_crc,
        };
        if !is_unchanged {
            let found = locate(log, offset, world.disk(seen.node));
            let found = found.filter(|stored| seen.append.is_in(&stored.batch));
            self.other_crc = crc.filter(|_| found.is_none());
            match (std::mem::replace(&mut self.stored, found), &self.stored) {
                (None, Some(stored)) => {
                    let file = stored.path.rsplit('/').next().unwrap_or_default();
                    if has_restarted {
                        seen.add(
                            now,
                            "recover",
                            format!("restarts and loads the record at offset {offset} from {file}"),
                        );
                    } else if !std::mem::take(&mut self.is_reported) {
                        seen.add(
                            now,
                            "replicate",
                            format!("appends the record as a follower at offset {offset}, in {file}"),
                        );
                    }
                    (self.is_committed, self.is_flushed, self.is_below_start) = (false, has_restarted, false);
                    self.write_back = None;
                }
                (Some(old), Some(new)) if !old.path.starts_with(log.directory()) => {
                    let new_path = &new.path;
                    seen.add(now, "move", format!("has MOVED its replica: the record is now in {new_path}"));
                    self.write_back = None;
                    self.is_flushed &= world
                        .disk(seen.node)
                        .file_state(&new.path, world.now())
                        .is_some_and(|state| state.flushed >= new.position + new.batch.size());
                }
                (Some(old), Some(new)) if old.batch.header.crc != new.batch.header.crc => {
                    let text = format!(
                        "the log cleaner rewrites the record's batch, and keeps the record at offset {offset}"
                    );
                    seen.add(now, "rewrite", text);
                }
                (Some(_), None) => {
                    self.report_removal(seen, view, has_restarted, lost_power, now);
                    self.find_leftovers(seen);
                }
                _ => {}
            }
        }
        if !self.has_record() {
            return;
        }
        if view.high_watermark > offset && !std::mem::replace(&mut self.is_committed, true) {
            let high_watermark = view.high_watermark;
            if view.role == Role::Leader {
                let isr: Vec<String> = view.isr.iter().map(ToString::to_string).collect();
                let isr = isr.join(",");
                let text = format!("commits offset {offset}: high watermark {high_watermark}, ISR {{{isr}}}");
                seen.add(now, "commit", text);
            } else {
                let text =
                    format!("learns that offset {offset} is committed: high watermark {high_watermark}");
                seen.add(now, "learn_commit", text);
            }
        }
        let is_below_start = offset < log.start_offset();
        match (std::mem::replace(&mut self.is_below_start, is_below_start), is_below_start) {
            (false, true) => {
                let why_deleted = raised(view);
                seen.add(now, "delete", format!("{why_deleted}; the record's bytes stay in the segment"))
            }
            (true, false) => {
                let text = format!(
                    "has the record in its log AGAIN: the log start offset moved back to {start_offset}",
                    start_offset = log.start_offset()
                );
                seen.add(now, "recover", text);
            }
            _ => {}
        }
    }

    /// Adds an event to the traced record's history that says why a running broker's log no longer contains the record.
    fn report_removal(
        &self,
        seen: &mut Observation<'_>,
        view: ReplicaView<'_>,
        has_restarted: bool,
        lost_power: bool,
        now: Time,
    ) {
        let (log, offset) = (view.log, seen.append.record.offset);
        let end = log.end_offset();
        if lost_power || (seen.fault.is_some() && seen.has_happened("DiskDamaged")) {
            return self.report_loss(seen, lost_power);
        }
        let (kind, text) = if has_restarted && offset >= end {
            ("truncate", format!("drops the record: log recovery truncates the log to offset {end}"))
        } else if has_restarted {
            ("delete", "drops the record while loading the log after a restart".to_owned())
        } else if offset >= end {
            let text = match view.last_cut {
                Some(cut) => format!(
                    "drops the record by truncating its log to offset {end} \
                     (rule {rule}: {value})",
                    rule = cut.rule,
                    value = cut.value
                ),
                None => format!("drops the record by truncating its log to offset {end}"),
            };
            ("truncate", text)
        } else if self.is_below_start && log.segments().next().is_some_and(|first| first.base <= offset) {
            ("compact", format!("compaction REMOVES offset {offset}, which is below the log start offset"))
        } else if self.is_below_start {
            ("delete", "deletes the record's segment, which is below the log start offset".to_owned())
        } else {
            seen.removals.push(Removal {
                index: seen.events.len(),
                after_event: seen.previous_event,
                node: seen.node,
                partition: seen.append.partition,
                offset,
            });
            match offset < log.start_offset() {
                true => ("delete", raised(view)),
                false => ("compact", format!("compaction REMOVES offset {offset}")),
            }
        };
        seen.add(now, kind, text);
    }

    /// Finds the files that still contain the traced record after its removal from the log. Adds the first of these
    /// files to the record's history.
    fn find_leftovers(&mut self, seen: &mut Observation<'_>) {
        let files = files_with(seen.world.disk(seen.node), seen.append);
        self.leftovers = files.into_iter().map(|(path, ..)| path).collect();
        if let (Some(path), Some(at)) = (self.leftovers.first(), seen.events.last().map(|event| event.at)) {
            seen.add(at, "file_kept", format!("still has the record's bytes in {path}"));
        }
    }
}

/// Describes why a replica's log start offset has moved past the traced record, when retention is not the cause: a
/// leader has handled DeleteRecords, or a follower has adopted the leader's log start offset.
fn raised(view: ReplicaView<'_>) -> String {
    let start = view.log.start_offset();
    match view.role {
        Role::Leader => format!("DELETES the record: DeleteRecords raises the log start offset to {start}"),
        _ => format!("DELETES the record: the follower adopts the leader's log start offset {start}"),
    }
}
