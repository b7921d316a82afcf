//! `quorum-leadership`: the leader of the metadata quorum acts only with a majority of the voters.
//!
//! The checker counts the votes and the fetches that the leader has received, and does not read the leader's own count.

use super::step::{Call, ServerStep};
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::protocols::report::Report;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{BrokerId, DirectoryId, LeaderEpoch, NodeId, Offset};
use kafka::log::partition_log::PartitionLog;
use kafka::messages::fetch::FetchRequest;
use kafka::messages::{Request, Response};
use kafka::quorum::QuorumController;
use kafka::raft::Voter;
use kafka::raft::client::RaftClient;
use kafka::raft::metadata_log::MetadataLog;
use kafka::raft::quorum_state::Role;
use kafka::time::{Micros, Time};

pub(crate) const INFO: Property = Property {
    name: "quorum-leadership",
    claim: "a controller leads the metadata quorum only with the votes of a majority, and only once in an epoch. \
         It commits only up to a record of its own epoch that a majority has fetched, and becomes active only \
         after that. It adds or removes one voter at a time, each after the previous change is committed. It \
         stops writing if no other voter fetches",
    broken: "the leader of the metadata quorum acts without a majority",
    source: "KIP-595, KIP-853, KAFKA-15489",
    scope: "The property is not checked with ZooKeeper.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::quorum_leadership, Part::Electing)
};

exceptions! {
    /// A candidate that has lost is a candidate of the same epoch after a restart, and wins if a voter has forgotten
    /// its vote. It must have followed another leader in that epoch, so that `one-quorum-leader` reports the two.
    RestartedCandidate,
}

/// The elections and the current term of one controller.
#[derive(Clone, Default)]
pub(super) struct Leadership {
    votes: SortedSet<(LeaderEpoch, NodeId)>,
    /// The epoch of the last record in the log after the previous step.
    last_epoch: Option<LeaderEpoch>,
    /// The latest epoch in which another controller was known as the leader.
    followed: Option<LeaderEpoch>,
    term: Option<Term>,
}

#[derive(Clone)]
struct Term {
    epoch: LeaderEpoch,
    voters: Vec<Voter>,
    /// The high watermark must pass this offset before the voters may change. It is the start of the epoch, or the log
    /// end offset before the last change.
    settled_after: Offset,
    end: Offset,
    high_watermark: Option<Offset>,
    /// The highest offset at which each node has fetched with a log that matches the leader's.
    fetched: SortedMap<(BrokerId, DirectoryId), Offset>,
    /// The time of the election, or of the latest fetch of another voter.
    last_contact: Time,
}

impl Leadership {
    pub fn on_step(
        &mut self,
        step: &ServerStep<'_>,
        controller: &QuorumController,
        raft: &RaftClient,
        report: &mut Report<'_>,
    ) {
        if let Some(Call { to, vote_in: Some(epoch), .. }) = step.answered
            && matches!(step.response(), Some(Response::Vote(vote)) if vote.granted)
        {
            self.votes.insert((epoch, to));
        }
        let Some(log) = raft.log().map(MetadataLog::log) else { return };
        let last_epoch =
            std::mem::replace(&mut self.last_epoch, log.batches().last().map(|batch| batch.epoch));
        let Role::Leader(leader) = raft.role() else {
            let election = raft.election();
            if raft.voters().iter().any(|voter| Some(voter.id) == election.leader && voter.node != step.node)
            {
                self.followed = Some(election.epoch);
            }
            self.term = None;
            return;
        };
        let epoch = raft.election().epoch;
        let now = step.now;

        if controller.active_epoch() == Some(epoch) && controller.committed_to() < leader.epoch_start {
            let deed = breach!("is the active controller before it has read the start of epoch {epoch}");
            report.add(&INFO, deed);
        }
        if let Some(term) = self.term.as_mut().filter(|term| term.epoch == epoch) {
            if let Some(breach) = term.on_step(step, raft, log) {
                report.add(&INFO, breach);
            }
            return;
        }
        if !is_majority(raft.voters(), |voter| {
            voter.node == step.node || self.votes.contains(&(epoch, voter.node))
        }) {
            report.add(&INFO, breach!("leads epoch {epoch} without the votes of a majority"));
        } else if last_epoch >= Some(epoch)
            && !report.excuses(Exception::RestartedCandidate, self.followed == Some(epoch))
        {
            let deed =
                breach!("is elected in epoch {epoch}, although its log already has records of that epoch");
            report.add(&INFO, deed);
        }
        self.term = Some(Term {
            epoch,
            voters: raft.voters().to_vec(),
            settled_after: leader.epoch_start,
            end: log.end_offset(),
            high_watermark: None,
            fetched: SortedMap::new(),
            last_contact: now,
        });
    }
}

impl Term {
    fn on_step(&mut self, step: &ServerStep<'_>, raft: &RaftClient, log: &PartitionLog) -> Option<Breach> {
        let now = step.now;
        match step.request() {
            Some(Request::Fetch(fetch)) => self.on_fetch(fetch, log, now),
            Some(Request::FetchSnapshot(_)) => self.last_contact = now,
            _ => {}
        }
        let breach = self
            .wrong_commit(step.node, raft, log)
            .or_else(|| self.wrong_voter_change(raft))
            .or_else(|| self.write_without_contact(raft, log, now));
        if self.voters != raft.voters() {
            self.voters = raft.voters().to_vec();
            self.settled_after = self.end;
            self.last_contact = now;
        }
        self.end = log.end_offset();
        self.high_watermark = raft.high_watermark();
        breach.or_else(|| self.early_removal_response(step, raft))
    }

    fn on_fetch(&mut self, fetch: &FetchRequest, log: &PartitionLog, now: Time) {
        let Some(asked) = fetch.partitions.first().filter(|it| it.current_leader_epoch == Some(self.epoch))
        else {
            return;
        };
        if self.voters.iter().any(|voter| voter.id == fetch.replica) {
            self.last_contact = now;
        }
        // Only records of the leader's epoch count, and a log that ends with one of those matches the leader's.
        if asked.last_fetched_epoch == Some(self.epoch) && asked.fetch_offset <= log.end_offset() {
            let reached =
                self.fetched.entry((fetch.replica, fetch.directory.unwrap_or_default())).or_default();
            *reached = asked.fetch_offset.max(*reached);
        }
    }

    fn wrong_commit(&self, leader: NodeId, raft: &RaftClient, log: &PartitionLog) -> Option<Breach> {
        let committed = raft.high_watermark().filter(|new| Some(*new) > self.high_watermark)?;
        let last = log.batches_from(Offset(committed.0 - 1)).first()?;
        if last.epoch != self.epoch {
            return Some(breach!("commits up to offset {committed} without a record of its own epoch"));
        }
        let has_records = |voter: &Voter| {
            let mut fetched = self.fetched.iter();
            voter.node == leader
                || fetched.any(|((id, directory), end)| voter.is(*id, *directory) && *end >= committed)
        };
        // One step can both raise the high watermark and change the voters, in either order.
        let is_replicated = is_majority(&self.voters, has_records) || is_majority(raft.voters(), has_records);
        (!is_replicated).then(|| breach!("commits up to offset {committed}, which no majority has fetched"))
    }

    fn wrong_voter_change(&self, raft: &RaftClient) -> Option<Breach> {
        let voters = raft.voters();
        // An upgrade of `kraft.version` only adds the directory ids.
        if voters.iter().map(|voter| voter.id).eq(self.voters.iter().map(|voter| voter.id)) {
            return None;
        }
        let is_in = |voter: &Voter, set: &[Voter]| set.iter().any(|other| other.id == voter.id);
        let added = voters.iter().filter(|voter| !is_in(voter, &self.voters)).count();
        let removed = self.voters.iter().filter(|voter| !is_in(voter, voters)).count();
        if voters.len() == self.voters.len() && added + removed == 0 {
            None
        } else if added + removed != 1 || voters.is_empty() {
            let ids = Vec::from_iter(voters.iter().map(|voter| voter.id.0));
            Some(breach!("writes the voter set {ids:?}, which is empty or does not differ by one node"))
        } else if raft.high_watermark() <= Some(self.settled_after) {
            Some(breach!("changes the voters before its epoch or the previous change is committed"))
        } else {
            None
        }
    }

    fn early_removal_response(&self, step: &ServerStep<'_>, raft: &RaftClient) -> Option<Breach> {
        step.responses()
            .find(|(_, response)| matches!(response, Response::RemoveRaftVoter(it) if it.outcome.is_ok()))?;
        if self.high_watermark <= Some(self.settled_after) {
            return Some(breach!("confirms the removal of a voter before that is committed"));
        }
        (!raft.is_voter()).then(|| breach!("still leads after its own removal from the voters is committed"))
    }

    fn write_without_contact(&self, raft: &RaftClient, log: &PartitionLog, now: Time) -> Option<Breach> {
        // Kafka's limit is 1.5 fetch timeouts. It can apply twice, because a waiting fetch counts again when the leader
        // answers it.
        let limit = Micros(3 * raft.config().fetch_timeout.0);
        let silence = now.since(self.last_contact);
        (log.end_offset() > self.end && self.voters.len() > 1 && silence > limit).then(|| {
            breach!("still writes, although no voter has fetched for {millis} ms", millis = silence.millis())
        })
    }
}

fn is_majority(voters: &[Voter], agrees: impl Fn(&Voter) -> bool) -> bool {
    voters.iter().filter(|voter| agrees(voter)).count() > voters.len() / 2
}
