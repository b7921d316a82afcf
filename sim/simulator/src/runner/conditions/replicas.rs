//! Evaluates the condition `replica`: the state of a replica on its broker.

use super::Evaluate;
use crate::engine::kernel::changes::LooksAt;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::replicas::ReplicaIs;
use crate::language::grammar::words::Role;
use crate::runner::watch::Watch;
use kafka::broker::replica::view::Role as ReplicaRole;
use kafka::ids::{LeaderEpoch, Offset};

impl ReplicaIs {
    /// Returns the parts of the cluster state that this `replica` condition depends on. A waiting scenario evaluates
    /// the condition again only when one of these parts changes.
    ///
    /// Returns `None` if the condition checks the log's records or the followers' offsets. The simulator does not track
    /// changes to those.
    pub(super) fn looks_at(&self) -> Option<LooksAt> {
        let offsets = [self.log_start_offset, self.log_end_offset, self.high_watermark];
        let logs = offsets.iter().any(Option::is_some) || self.epochs.is_some();
        (self.remembers.is_none() && self.log.is_none()).then_some(LooksAt { logs, ..LooksAt::ROLES })
    }
}

impl Evaluate<ReplicaIs> for claim::Replica {
    fn holds(is: &ReplicaIs, watch: &Watch<'_>) -> bool {
        let observed = watch.observed();
        let of = is.of.0;
        let Ok(node) = observed.find(&is.at) else { return false };
        let in_isr = || {
            let broker = observed.broker_id(node);
            observed.state(of).map(|(state, _)| broker.is_some_and(|broker| state.isr.contains(&broker)))
        };
        if is.in_isr.is_some() && is.in_isr != in_isr() {
            return false;
        }
        let only_isr = || *is == ReplicaIs { in_isr: is.in_isr, ..ReplicaIs::any(is.at.clone(), is.of) };
        let Some(view) = observed.replica(node, of) else { return only_isr() && is.in_isr.is_some() };
        let leads = view.role == ReplicaRole::Leader;
        let follows =
            |role: &Role| watch.broker(role).is_some_and(|leader| view.role == ReplicaRole::Follower(leader));
        is.leads.is_none_or(|wanted| wanted == leads)
            && is.follows.as_ref().is_none_or(follows)
            && is.log_start_offset.is_none_or(|wanted| view.log.start_offset() == Offset(wanted))
            && is.log_end_offset.is_none_or(|wanted| view.log.end_offset() == Offset(wanted))
            && is.high_watermark.is_none_or(|wanted| view.high_watermark == Offset(wanted))
            && is.leader_epoch.is_none_or(|wanted| view.leader_epoch == LeaderEpoch(wanted))
            && is.remembers.as_ref().is_none_or(|wanted| {
                wanted.0.iter().all(|(name, at)| {
                    let broker = watch.broker(&Role::Node(name.clone()));
                    view.followers
                        .iter()
                        .any(|known| Some(known.broker) == broker && known.log_end == Offset(*at))
                })
            })
            && is.log.as_ref().is_none_or(|wanted| {
                // To save time, read the records only if the log's offset range matches the expected number of records.
                // Always read a damaged or compacted log, because it may have fewer records than its offsets suggest.
                let length = view.log.end_offset() - view.log.start_offset();
                let committed_log = observed.0.checks.history.get(of);
                let damaged =
                    committed_log.is_some_and(|committed_log| committed_log.damaged.contains(&node));
                let has_gaps = view.log.config().cleanup.compact || view.log.replacements() > 0;
                (damaged || has_gaps || length == wanted.len() as i64)
                    && same_log(wanted, &observed.log(node, of))
            })
            && is.epochs.as_ref().is_none_or(|wanted| {
                let has: Vec<String> = view
                    .log
                    .epochs()
                    .iter()
                    .map(|entry| format!("{} {}", entry.epoch, entry.start))
                    .collect();
                let without_epochs = view.log.batches().iter().all(|batch| batch.epoch == LeaderEpoch::NONE);
                has == *wanted || (has.is_empty() && without_epochs && !view.log.batches().is_empty())
            })
    }

    fn what_is(is: &ReplicaIs, watch: &Watch<'_>) -> Vec<String> {
        let (observed, of) = (watch.observed(), is.of.0);
        let mut lines = vec![match observed.find(&is.at) {
            Ok(node) => observed.replica_in_words(node, of),
            Err(problem) => problem.what,
        }];
        if let (Some(_), Ok(node)) = (&is.remembers, observed.find(&is.at)) {
            lines.push(observed.remembered_in_words(node, of));
        }
        if is.in_isr.is_some() {
            lines.push(observed.state_in_words(of));
        }
        lines
    }
}

/// Returns whether a replica's log (`has`) contains exactly the expected records (`wanted`). A record is written as its
/// value with an optional leader epoch: `m1` or `m1@0`. Epochs are compared only if both records have one. An expected
/// `m1` thus matches any epoch, and an expected `m1@0` matches `m1` in a message format without epochs.
pub fn same_log(wanted: &[String], has: &[String]) -> bool {
    fn split(cell: &str) -> (&str, Option<&str>) {
        cell.rsplit_once('@').map_or((cell, None), |(name, epoch)| (name, Some(epoch)))
    }
    wanted.len() == has.len()
        && wanted.iter().zip(has).all(|(wanted, has)| {
            let ((name, epoch), (has_name, has_epoch)) = (split(wanted), split(has));
            name == has_name && (epoch.is_none() || has_epoch.is_none() || epoch == has_epoch)
        })
}
