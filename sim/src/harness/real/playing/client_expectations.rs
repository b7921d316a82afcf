//! The step `expect_clients`. Trial's run says which groups and partitions the step is about, and a confirmation needs
//! that run to meet the step too.

use super::player::{Player, Stop};
use crate::harness::real::running::clients::SendResult;
use crate::harness::run_history::facts::{Facts, RecordKind, Tally};
use crate::harness::run_history::processing::{Reader, duplicates};
use kafka::time::{Micros, Time};
use simulator::base::layout::counted;
use simulator::language::grammar::step::{ClientExpectation, PATIENCE};
use simulator::runner::Unmet;
use std::collections::BTreeSet;

/// Each further wait is twice as long, because an assessment reads all logs.
const FIRST_WAIT: Micros = Micros::from_millis(100);

const REPEATS_ON_REQUEST: &str = "a reader also processes records again in Trial, for example after a seek, so on real \
    Kafka only the rows judge its repeated records, and not `expect_clients`";

#[derive(Default)]
struct Assessment {
    /// What has gone wrong, and cannot be undone.
    damage: Vec<String>,
    /// What the clients have not done yet.
    pending: Vec<String>,
}

/// Adds a line about some records, unless there are none.
fn add(lines: &mut Vec<String>, tally: &Tally, what: &str) {
    if tally.count() > 0 {
        lines.push(format!("{} {what}", counted(tally.count(), "record", "records")));
    }
}

impl Player<'_> {
    pub(super) fn expect_of_clients(&mut self, expected: &[ClientExpectation]) {
        let parts = ClientExpectation::parts_of(expected);
        let last_send = self.sources.iter().map(|source| source.last_turn()).max();
        let start = last_send.unwrap_or(Time::ZERO).max(self.cluster.now());
        self.then_sleep(start.since(self.cluster.now()));
        self.assess_after(FIRST_WAIT, start + PATIENCE, parts);
    }

    fn assess_after(&mut self, wait: Micros, deadline: Time, parts: Vec<ClientExpectation>) {
        self.then_sleep(wait.min(deadline.since(self.cluster.now())));
        self.then(move |player| {
            let Assessment { damage, pending } = player.assess(&parts);
            let has_open_sends = player.unanswered_sends().count() > 0;
            if (has_open_sends || !pending.is_empty()) && player.cluster.now() < deadline {
                player.assess_after(Micros(2 * wait.0), deadline, parts);
                return Ok(());
            }
            let instead = [damage, pending].concat();
            if !instead.is_empty() {
                let what = "expectation of the clients not met".to_owned();
                return Err(Stop::NotReached(Unmet { what, instead, place: String::new() }));
            }
            player.conditions_met += 1;
            Ok(())
        });
    }

    fn assess(&mut self, parts: &[ClientExpectation]) -> Assessment {
        let facts = self.facts();
        let mut assessment = Assessment::default();
        for part in parts {
            match part {
                ClientExpectation::NoSendFailed => self.assess_sends(&facts, &mut assessment),
                ClientExpectation::ReadOnce => self.assess_reads(&facts, &mut assessment),
                ClientExpectation::GroupsProgress => self.assess_groups(&mut assessment),
                ClientExpectation::Ok => unreachable!("`ok` is replaced by its parts"),
            }
        }
        assessment
    }

    fn unanswered_sends(&self) -> Tally {
        let mut unanswered = Tally::default();
        for sent in self.cluster.clients.sent.iter().filter(|sent| sent.result == SendResult::Open) {
            unanswered.add(sent.name.as_deref());
        }
        unanswered
    }

    fn assess_sends(&self, facts: &Facts, assessment: &mut Assessment) {
        add(&mut assessment.damage, &facts.failed, "FAILED");
        add(&mut assessment.pending, &self.unanswered_sends(), "UNANSWERED");
        add(&mut assessment.pending, &in_open_transactions(facts), "in OPEN transactions");
        let calls = self.applications.values().flat_map(|application| &application.calls);
        let errors = calls.filter_map(|(_, id)| self.cluster.clients.returned.get(id)?.error.as_deref());
        for error in BTreeSet::from_iter(errors) {
            assessment.damage.push(format!("a transactional call THREW {error}"));
        }
    }

    fn assess_reads(&mut self, facts: &Facts, assessment: &mut Assessment) {
        add(&mut assessment.damage, &facts.lost, "LOST");
        add(&mut assessment.damage, &duplicates(facts), "DUPLICATED");
        add(&mut assessment.pending, &in_open_transactions(facts), "in OPEN transactions");
        let readers = Reader::all_of(facts, &self.ready.names);
        for simulated in Reader::all_of(&self.simulation.facts, &self.ready.names) {
            let name = simulated.name;
            let Some(reader) = readers.iter().find(|reader| reader.name == name) else {
                if !simulated.reads().is_empty() {
                    assessment.pending.push(format!("{name} has read no record"));
                }
                continue;
            };
            // Trial knows which repetitions an application has asked for, and fails the step for the others.
            if simulated.repeated().count() == 0 {
                add(
                    &mut assessment.damage,
                    &reader.repeated(),
                    &format!("processed MORE THAN ONCE by {name}"),
                );
            } else {
                self.deviations.insert(REPEATS_ON_REQUEST);
            }
            let skipped = reader.skipped();
            add(&mut assessment.damage, &skipped, &format!("SKIPPED by {name}"));
            if skipped.count() > 0 {
                continue;
            }
            let mut unprocessed = Tally::default();
            let partitions = &simulated.partitions() | &reader.partitions();
            unprocessed.generated += reader.unprocessed_in(partitions.into_iter()).len() as u64;
            add(&mut assessment.pending, &unprocessed, &format!("not processed by {name}"));
        }
    }

    fn assess_groups(&mut self, assessment: &mut Assessment) {
        for simulated in Reader::all_of(&self.simulation.facts, &self.ready.names) {
            if simulated.is_group
                && !simulated.reads().is_empty()
                && let Err(instead) = self.has_group_caught_up(simulated.name)
            {
                assessment.pending.push(format!("group {}: {instead}", simulated.name));
            }
        }
    }
}

fn in_open_transactions(facts: &Facts) -> Tally {
    let mut open = Tally::default();
    for record in facts.partitions.values().flat_map(|logs| logs.leading()) {
        if record.kind == RecordKind::Open {
            open.add(record.name());
        }
    }
    open
}
