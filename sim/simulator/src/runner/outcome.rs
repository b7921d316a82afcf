//! The end of a run: determines what happened to every record, and which properties were violated.

use super::observe::ClusterView;
use super::{RunResult, Runner, Stop};
use crate::base::facts::EventId;
use crate::engine::kernel::probe::Category;
use crate::history::accounts::audit::{Audit, NeverSent};
use crate::language::grammar::file::{Batches, DeclaredLoss, Verdict};
use crate::simulation::World;
use crate::simulation::figures::{Experience, Figures};
use kafka::collections::SortedSet;
use kafka::messages::Request;
use kafka::messages::produce::Acks;

impl Runner<'_> {
    /// Returns the records that scenario steps were due to send, but that were never passed to a producer.
    fn never_sent(&self) -> Vec<NeverSent> {
        let ledger = &self.world.checks.ledger;
        let named = self.sends.never_sent(ledger).into_iter();
        let named =
            named.map(|(producer, name)| NeverSent { name: Some(name.to_owned()), records: 1, producer });
        let waits = self.traffic.left().into_iter().chain(self.sends.fillers_never_sent(ledger));
        named.chain(waits).collect()
    }

    /// Determines what has happened to every record. The run cannot continue afterwards.
    pub(super) fn audit(&mut self) -> Audit {
        let mut under_way = Vec::new();
        self.world.under_way(&mut |request| {
            if let Request::Produce(produce) = request
                && produce.acks == Acks::None
            {
                under_way.push(produce.clone());
            }
        });
        under_way.iter().for_each(|produce| self.world.checks.ledger.is_under_way(produce));
        self.world.checks.run_is_over();
        let mut consumed = std::mem::take(&mut self.world.checks.consumed);
        let mut audit = {
            let World { checks, nodes, .. } = &self.world;
            let on_disk = |node, partition| ClusterView(&self.world).batches_on_disk(node, partition);
            let mut audit = Audit::new(&checks.history, &checks.ledger, nodes, &on_disk);
            consumed.find_unread_copies(&checks.history, &checks.ledger, &on_disk);
            audit.application = checks.accounts().application_account(&audit, &on_disk);
            audit.shares = checks.share_accounts(nodes);
            audit
        };
        self.world.checks.consumed = consumed;
        audit.never_sent = self.never_sent();
        audit.deleted_unread = self.world.checks.accounts().deleted_unread(&audit, &self.world.nodes);
        audit.missed_tombstones = self.world.checks.accounts().missed_tombstones(&self.world.nodes);
        audit
    }

    /// Determines what happened to every record and which correctness properties were violated, and builds the result
    /// of the run.
    pub(super) fn finish(mut self, seed: u64, stopped: Option<Stop>) -> RunResult {
        self.world.kernel.turns_to(Category::Audit);
        let (unmet, is_cut) = match stopped {
            Some(Stop::Unmet(unmet)) => (Some(unmet), false),
            Some(Stop::Enough) => (None, true),
            Some(Stop::Bad(_)) => unreachable!("an aborted run has no result"),
            None => (None, false),
        };
        let mut audit = self.audit();
        let (at, event) = (self.world.now(), EventId(self.world.events()));
        // Only the table of a story names the readers that have skipped a record.
        if self.world.recorder.is_on() {
            audit.skipped_by = Experience::of(&self.world, &audit).readers_by_skipped_send();
        }
        if !is_cut {
            self.world.checks.compare_compacted_replicas();
            self.world.check_stored_logs(event);
            self.world.check_derived_state(event);
            self.world.checks.finish(at, event, &self.world.nodes, &audit);
        }
        self.record_violations();
        self.world.recorder.finish();
        let violations = self.world.checks.violations().to_vec();
        let mut verdict = Verdict::default();
        for violation in &violations {
            if !verdict.violates.iter().any(|known| known == violation.property) {
                verdict.violates.push(violation.property.to_owned());
            }
        }
        let mut nameless_losses = 0;
        let mut allowed_by = Vec::new();
        for (record, declared) in audit.losses() {
            match self.sends.batch_of(&record.name).filter(|_| record.is_named) {
                Some(values) => verdict.loses.extend(values.iter().cloned()),
                None => nameless_losses += record.sends,
            }
            allowed_by.push(declared.and_then(DeclaredLoss::parse));
        }
        // Remove duplicates from the list of lost records. A consume-transform-produce application sends an output
        // record again after an abort, so the same record can be lost more than once.
        let mut named = SortedSet::new();
        verdict.loses.retain(|name| named.insert(name.clone()));
        if nameless_losses > 0 {
            verdict.loses.push(Batches::entry(nameless_losses));
        }
        // Kafka allows acknowledged records to be lost under some settings and faults, such as `acks=1`. Report such a
        // setting or fault as the cause of the data loss only if the same one explains every lost record.
        if let Some(first) = allowed_by.first()
            && allowed_by.iter().all(|other| other == first)
        {
            verdict.by = *first;
        }
        let noted = self.world.recorder.noted();
        let first = self.ready.eras[0].release == self.era.release;
        let unseen = match self.world.recorder.is_on() && first {
            true => self
                .ready
                .scenario()
                .expect_notes
                .iter()
                .filter(|name| !noted.contains(name.as_str()))
                .cloned()
                .collect(),
            false => Vec::new(),
        };
        RunResult {
            era: self.era.clone(),
            seed,
            hash: self.world.hash(),
            events: self.world.events(),
            ended: at,
            verdict,
            nameless_losses,
            violations,
            figures: Figures::of(&self.world, &audit),
            audit,
            longest_wait: self.world.checks.ledger.longest_wait_of_all(at),
            in_vain: !self.not_reached.is_empty(),
            not_reached: if self.not_reached.is_empty() {
                unmet.iter().cloned().collect()
            } else {
                self.not_reached
            },
            unmet,
            only_elsewhere: Vec::new(),
            missed: self.missed,
            unseen,
            unmodelled: self.unmodelled,
            world: self.world,
        }
    }
}
