//! Assesses what the clients of a run have experienced so far, for the step `expect_clients`. The figures are those of
//! the run's summary.

use super::Runner;
use super::groups::Intended;
use crate::base::damage::Damage;
use crate::base::layout::{counted, few};
use crate::history::accounts::audit::{Audit, RecordFate};
use crate::history::accounts::consumed::Reader;
use crate::history::accounts::ledger::Outcome;
use crate::history::consumption::ReaderFigures;
use crate::language::check::names::ClientKind;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::words::Setting;
use crate::simulation::figures::{Experience, Figures, kinds};
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;

/// The figures of a run that ends now.
pub struct ClientOutcome<'a> {
    /// A copy of the run, because an audit ends the run that it examines.
    ended: Runner<'a>,
    audit: Audit,
    figures: Figures,
    experience: Experience,
}

/// The state of one expectation. It is met if it has evidence, and neither damage nor pending work.
#[derive(Default)]
pub struct Assessment {
    /// What has gone wrong, and cannot be undone.
    pub damage: Vec<String>,
    /// What the clients have not done yet.
    pub pending: Vec<String>,
    /// What the clients have done, or `None` if the expectation has seen nothing.
    pub evidence: Option<String>,
    /// What the expectation could not examine.
    pub not_judged: Vec<String>,
}

fn records(count: u64) -> String {
    counted(count, "record", "records")
}

impl<'a> Runner<'a> {
    pub(crate) fn client_outcome(&self) -> ClientOutcome<'a> {
        let mut ended = self.copy();
        let audit = ended.audit();
        let figures = Figures::of(&ended.world, &audit);
        let experience = Experience::of(&ended.world, &audit);
        ClientOutcome { ended, audit, figures, experience }
    }
}

impl ClientOutcome<'_> {
    /// Returns whether some `send()` call may still write a record, or its transaction may still end.
    pub fn has_open_sends(&self) -> bool {
        self.figures.unanswered + self.figures.under_way + self.figures.open > 0
    }

    pub fn damage(&self) -> Vec<Damage> {
        Damage::of(&self.ended.world, &self.audit, &self.figures, &self.experience)
    }

    /// Assesses `no-send-failed`.
    pub fn of_sends(&self) -> Assessment {
        let figures = &self.figures;
        let mut assessment = Assessment::default();
        if figures.wanted() == 0 {
            assessment.not_judged.push("no record was sent".to_owned());
        } else {
            assessment.evidence = Some(format!("`send()` has succeeded for {}", records(figures.written)));
        }
        if figures.failed() > 0 {
            let errors = kinds(&figures.failed);
            assessment.damage.push(format!(
                "{} of {} FAILED ({errors})",
                figures.failed(),
                records(figures.wanted())
            ));
        }
        if !figures.failed_calls.is_empty() {
            assessment.damage.push(format!("a transactional call THREW ({})", kinds(&figures.failed_calls)));
        }
        for (count, state) in [
            (figures.unanswered, "UNANSWERED"),
            (figures.under_way, "STILL IN FLIGHT with acks=0"),
            (figures.never_sent, "NEVER SENT"),
        ] {
            if count > 0 {
                assessment.pending.push(format!("{} {state}", records(count)));
            }
        }
        let world = &self.ended.world;
        for producer in world.checks.ledger.transactions.with_open() {
            assessment.pending.push(format!("{} has not ended its transaction", world.nodes.name(producer)));
        }
        assessment
    }

    /// Assesses `read-once`.
    pub fn of_reads(&self) -> Assessment {
        let world = &self.ended.world;
        let mut assessment = Assessment::default();
        let (duplicates, _) = world.checks.accounts().duplicates_and_disorder();
        for (count, fate) in [(self.figures.lost, "LOST"), (duplicates, "DUPLICATED")] {
            if count > 0 {
                assessment.damage.push(format!("{} {fate}", records(count)));
            }
        }
        if self.figures.open > 0 {
            assessment.pending.push(format!("{} in OPEN transactions", records(self.figures.open)));
        }
        let written = self.written();
        let readers = self.readers();
        let mut evidence = Vec::new();
        for (reader, intended) in &readers {
            let name = reader.name(&world.nodes);
            let figures = self.figures_of(reader);
            let count = |of: fn(&ReaderFigures) -> u64| figures.map_or(0, of);
            let repeated = count(|figures| figures.processed_again_unasked);
            if repeated > 0 {
                assessment.damage.push(format!("{name} processed {} MORE THAN ONCE", records(repeated)));
            }
            // The figures of a reader leave out the records before its first position, and all if it never had one.
            let unread = self.unread(&written, Some(reader), &|of| intended.iter().any(|it| it.includes(of)));
            if count(|it| it.skipped) > 0 {
                assessment.damage.push(format!("{name} SKIPPED {}", records(count(|it| it.skipped))));
            } else if count(|it| it.unprocessed) > 0 {
                assessment
                    .pending
                    .push(format!("{name} has not processed {}", records(count(|it| it.unprocessed))));
            } else if let Some(unread) = unread {
                assessment.pending.push(format!("{name} has not read {unread}"));
            } else if intended.is_empty() && matches!(reader, Reader::Group(_)) {
                assessment.damage.push(format!("no consumer of {name} has subscribed"));
            } else if count(|it| it.processed) > 0 {
                evidence.push(format!("{name} has processed {}", records(count(|it| it.processed))));
            }
        }
        let has_no_reader = |of| !readers.values().flatten().any(|intended| intended.includes(of));
        if let Some(unread) = self.unread(&written, None, &has_no_reader) {
            let others = if self.audit.shares.is_empty() { "" } else { " outside a share group" };
            assessment.not_judged.push(format!("no consumer{others} reads {unread}"));
        } else if evidence.is_empty() {
            assessment.not_judged.push("no consumer has processed a record".to_owned());
        }
        if !evidence.is_empty() {
            assessment.evidence = Some(few(&evidence, ", "));
        }
        assessment
    }

    /// Returns each group and each consumer without one, with what its consumers were told to read.
    fn readers(&self) -> SortedMap<Reader, Vec<&Intended>> {
        let names = self.ended.names();
        let mut readers = SortedMap::<Reader, Vec<&Intended>>::new();
        for client in &names.clients {
            if client.kind != ClientKind::Consumer || names.share_consumers.contains(&client.name) {
                continue;
            }
            let node = self.ended.world.nodes.find(&client.name).expect("clients are nodes");
            let reader = match client.spec.settings.get("group.id") {
                Some(Setting(group)) => Reader::Group(group.as_str().into()),
                None => Reader::Alone(node),
            };
            readers.entry(reader).or_default().extend(self.ended.applications.intended.get(&node));
        }
        readers
    }

    /// Returns the figures of a reader, or `None` if it has never tried to read.
    fn figures_of(&self, reader: &Reader) -> Option<&ReaderFigures> {
        let name = reader.name(&self.ended.world.nodes);
        self.experience.readers.iter().find(|figures| figures.name == name)
    }

    /// Returns the number of written records of each partition, without those that were lost, aborted or compacted.
    fn written(&self) -> SortedMap<TopicPartition, u64> {
        let mut written = SortedMap::<TopicPartition, u64>::new();
        for record in self.audit.records.all() {
            let compacted = record.removed.as_ref().filter(|removed| !removed.cause.is_retention());
            let is_committed = match record.fate {
                RecordFate::Kept | RecordFate::KeptFrom(_) | RecordFate::Waiting => true,
                // The audit does not say how the transaction of a deleted record had ended.
                RecordFate::Deleted(_) | RecordFate::Expired(_) | RecordFate::TopicDeleted => {
                    !self.ended.world.checks.ledger.transactions.are_possible()
                }
                _ => false,
            };
            if is_committed && matches!(record.result.outcome(), Outcome::Acked(..)) {
                let remaining = record.count.saturating_sub(compacted.map_or(0, |removed| removed.records));
                *written.entry(record.partition).or_default() += remaining;
            }
        }
        written
    }

    /// Describes the written records of the selected partitions that a reader, or any, has not received.
    fn unread(
        &self,
        written: &SortedMap<TopicPartition, u64>,
        reader: Option<&Reader>,
        is_selected: &dyn Fn(TopicPartition) -> bool,
    ) -> Option<String> {
        let mut unread = Vec::new();
        for (partition, count) in written {
            let missing =
                count.saturating_sub(self.ended.world.checks.consumed.distinct_in(*partition, reader));
            if missing > 0 && is_selected(*partition) {
                unread.push(format!("{} of {partition}", records(missing)));
            }
        }
        (!unread.is_empty()).then(|| few(&unread, ", "))
    }

    /// Assesses `groups-progress`.
    pub fn of_groups(&self) -> Assessment {
        let watch = self.ended.watch();
        let partitions = self.ended.world.nodes.control_plane().partitions();
        let mut assessment = Assessment::default();
        let mut evidence = Vec::new();
        for (reader, intended) in &self.readers() {
            let Reader::Group(group) = reader else { continue };
            let caught_up = Condition::CaughtUp(group.to_string());
            if intended.is_empty() {
                assessment.damage.push(format!("no consumer of group {group} has subscribed"));
            } else if !partitions.iter().any(|of| intended.iter().any(|it| it.includes(*of))) {
                assessment.not_judged.push(format!("no topic of group {group} exists"));
            } else if !watch.holds(&caught_up) {
                assessment.pending.extend(watch.what_is(&caught_up));
            } else if self.figures_of(reader).is_none_or(|figures| figures.processed == 0) {
                assessment.not_judged.push(format!("group {group} has processed no record"));
            } else {
                evidence.push(format!("group {group} has committed past all records"));
            }
        }
        if !self.audit.shares.is_empty() {
            assessment.not_judged.push("share groups do not commit offsets".to_owned());
        }
        if !evidence.is_empty() {
            assessment.evidence = Some(few(&evidence, ", "));
        } else if assessment.not_judged.is_empty() {
            assessment.not_judged.push("the run has no consumer group".to_owned());
        }
        assessment
    }
}
