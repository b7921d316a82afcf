//! A quorum node's epoch, known leader, vote and role (`QuorumState`, `FileQuorumStateStore`).
//!
//! Epoch, leader and vote are stored in the file `quorum-state`, so that a node cannot vote twice in one epoch. Each
//! change is written to a temporary file, flushed and renamed before any other node can see it. Version 1 of the file,
//! used in dynamic quorums, omits the voters and adds the directory id of the candidate that was voted for.
//!
//! ```text
//! {"clusterId":"","leaderId":102,"leaderEpoch":7,"votedId":-1,"appliedOffset":0,
//!  "currentVoters":[{"voterId":101}],"data_version":0}
//! ```

use super::OffsetAndEpoch;
use super::leader_state::LeaderState;
use super::voters::Voters;
use crate::disk::{Disk, DiskError, Extent};
use crate::ids::{BrokerId, LeaderEpoch};
use crate::safety::RaftCheck;
use crate::time::Time;
use bytes::Bytes;
use std::collections::BTreeSet;

/// The name of the quorum state file, which is in the metadata log's directory.
pub const FILE_NAME: &str = "quorum-state";

/// The election state that is stored in the `quorum-state` file (`ElectionState`).
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Election {
    /// The latest quorum epoch that this node knows.
    pub epoch: LeaderEpoch,
    /// The quorum leader in `epoch`, if this node knows it.
    pub leader: Option<BrokerId>,
    /// The candidate that this node has voted for in the epoch.
    pub voted: Option<BrokerId>,
}

/// The Raft role of a node, with the state that belongs to that role (`EpochState`).
#[derive(Clone, Debug)]
pub enum Role {
    /// The node knows no leader and waits for one.
    Unattached {
        /// The time at which the election timeout expires. On an observer, this timeout never expires.
        until: Time,
    },
    /// The node sends pre-vote requests to find out whether it could win an election (KIP-996).
    Prospective(Campaign),
    /// The node has voted for itself and requests votes from the other voters.
    Candidate(Campaign),
    /// The node is the leader of the current epoch.
    Leader(Box<LeaderState>),
    /// The node was the leader of the current epoch and has resigned.
    Resigned {
        /// The time at which the election timeout expires and the node moves to the next epoch.
        until: Time,
        /// The voters that have not yet acknowledged this node's EndQuorumEpoch request.
        unheard: BTreeSet<BrokerId>,
        /// The voters that the resigning leader prefers as the next leader, with the highest log end offset first.
        successors: Vec<BrokerId>,
    },
    /// The node replicates the leader's log.
    Follower {
        /// The time at which the fetch timeout expires.
        until: Time,
        /// Whether this follower has received a successful fetch response from its current leader.
        has_fetched: bool,
    },
}

/// The state of one election or pre-vote.
#[derive(Clone, Default, Debug)]
pub struct Campaign {
    /// The voters that have granted their vote.
    pub granted: BTreeSet<BrokerId>,
    /// The voters that have rejected the vote request.
    pub rejected: BTreeSet<BrokerId>,
    /// The time at which the election times out.
    pub until: Time,
    /// If this node has lost the election, the time until which it backs off before it starts the next election.
    pub backs_off_until: Option<Time>,
}

impl Campaign {
    /// Returns whether a majority of the voters has granted its vote. `voters` is the total number of voters.
    pub fn is_won(&self, voters: usize) -> bool {
        self.granted.len() > voters / 2
    }

    /// Returns whether so many voters have rejected the request that a majority is impossible.
    pub fn is_lost(&self, voters: usize) -> bool {
        voters - self.rejected.len() <= voters / 2
    }
}

impl Role {
    /// Returns the name of the role, such as `Leader`.
    pub fn name(&self) -> &'static str {
        match self {
            Role::Unattached { .. } => "Unattached",
            Role::Prospective(_) => "Prospective",
            Role::Candidate(_) => "Candidate",
            Role::Leader(_) => "Leader",
            Role::Resigned { .. } => "Resigned",
            Role::Follower { .. } => "Follower",
        }
    }
}

impl Election {
    /// Returns the contents of the `quorum-state` file, in Kafka's JSON format.
    fn text(&self, voters: &Voters) -> String {
        let id = |id: Option<BrokerId>| id.map_or(-1, |id| id.0);
        if voters.can_change() {
            let voted = voters.now().iter().find(|voter| Some(voter.id) == self.voted);
            return format!(
                "{{\"leaderId\":{},\"leaderEpoch\":{},\"votedId\":{},\"votedDirectoryId\":\"{}\",\"data_version\":1}}",
                id(self.leader),
                self.epoch,
                id(self.voted),
                voted.map(|voter| voter.directory).unwrap_or_default()
            );
        }
        let voters = voters.now().iter();
        let voters: Vec<String> = voters.map(|voter| format!("{{\"voterId\":{}}}", voter.id)).collect();
        format!(
            "{{\"clusterId\":\"\",\"leaderId\":{},\"leaderEpoch\":{},\"votedId\":{},\"appliedOffset\":0,\"currentVoters\":[{}],\"data_version\":0}}",
            id(self.leader),
            self.epoch,
            id(self.voted),
            voters.join(",")
        )
    }

    fn parse(text: &str) -> Option<Election> {
        let number = |name: &str| -> Option<i32> {
            let (_, after) = text.split_once(&format!("\"{name}\":"))?;
            after[..after.find([',', '}'])?].trim().parse().ok()
        };
        let id = |name: &str| number(name).map(|id| (id >= 0).then_some(BrokerId(id)));
        Some(Election {
            epoch: LeaderEpoch(number("leaderEpoch")?),
            leader: id("leaderId")?,
            voted: id("votedId")?,
        })
    }

    /// Reads the `quorum-state` file in `directory`. Returns `None` if the file does not exist.
    ///
    /// # Errors
    /// If the file is corrupt ([`DiskError::Io`]), or the disk fails.
    pub fn read(directory: &str, disk: &mut dyn Disk) -> Result<Option<Election>, DiskError> {
        let path = format!("{directory}/{FILE_NAME}");
        if !disk.exists(&path) {
            return Ok(None);
        }
        let file = disk.open(&path, false)?;
        let length = disk.length(file) as usize;
        let bytes = disk.read(file, 0, length)?;
        disk.close(file);
        let election = std::str::from_utf8(&bytes).ok().and_then(Election::parse);
        election.map(Some).ok_or(DiskError::Io)
    }

    /// Writes the `quorum-state` file atomically and flushes it, so that it survives a power failure.
    ///
    /// # Errors
    /// If the disk fails. The previous file is then kept.
    pub fn write(&self, directory: &str, voters: &Voters, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let path = format!("{directory}/{FILE_NAME}");
        let next = format!("{path}.tmp");
        let file = disk.open(&next, true)?;
        disk.truncate(file, 0)?;
        disk.append(file, Extent::plain(Bytes::from(self.text(voters))))?;
        disk.flush(file)?;
        disk.close(file);
        disk.rename(&next, &path)?;
        disk.flush_directory(directory)
    }

    /// Returns the election state and initial role of a starting node, given its `quorum-state` file and log end.
    pub(super) fn after_restart(
        stored: Option<Election>,
        own: BrokerId,
        log_end: OffsetAndEpoch,
    ) -> (Election, Start) {
        match stored {
            Some(stored) if !RaftCheck::ElectionOlderThanLog.decides(stored.epoch < log_end.epoch) => {
                let start = if RaftCheck::RestartedLeader.decides(stored.leader == Some(own)) {
                    Start::WasLeader
                } else if stored.voted == Some(own) {
                    Start::WasCandidate
                } else if stored.leader.is_some() {
                    Start::Follows
                } else {
                    Start::Waits
                };
                (stored, start)
            }
            // The log has a newer epoch than the `quorum-state` file, or the file does not exist. Start in the log's
            // epoch, with no known leader and no vote.
            _ => (Election { epoch: log_end.epoch, ..Election::default() }, Start::Waits),
        }
    }
}

/// What a quorum node was before it restarted, for example the leader or a candidate. This determines the Raft role in
/// which the node starts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Start {
    /// The node was the leader of this epoch before it restarted. It must resign, because it does not know which
    /// records were committed.
    WasLeader,
    /// Before it restarted, the node was a candidate: it had voted for itself.
    WasCandidate,
    /// Before it restarted, the node knew that another node was the quorum leader.
    Follows,
    /// The restarted node knows no quorum leader, and was not a candidate.
    Waits,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{NodeId, Offset};
    use crate::raft::Voter;
    use crate::testing::MemoryDisk;

    fn election(epoch: i32, leader: i32, voted: i32) -> Election {
        let id = |id: i32| (id >= 0).then_some(BrokerId(id));
        Election { epoch: LeaderEpoch(epoch), leader: id(leader), voted: id(voted) }
    }

    #[test]
    fn the_file_is_what_kafka_writes_and_is_read_back() {
        let mut disk = MemoryDisk::default();
        disk.create_directory("/log").expect("made");
        assert_eq!(Election::read("/log", &mut disk), Ok(None));
        let written = election(7, 102, -1);
        let voters = [101, 102].map(|id| Voter::fixed(BrokerId(id), NodeId(0)));
        written.write("/log", &Voters::new(voters.to_vec()), &mut disk).expect("written");
        let file = disk.open("/log/quorum-state", false).expect("there");
        let bytes = disk.read(file, 0, 1000).expect("read");
        assert_eq!(
            std::str::from_utf8(&bytes),
            Ok(
                r#"{"clusterId":"","leaderId":102,"leaderEpoch":7,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":101},{"voterId":102}],"data_version":0}"#
            )
        );
        assert_eq!(Election::read("/log", &mut disk), Ok(Some(written)));
        disk.truncate(file, 30).expect("cut");
        assert_eq!(Election::read("/log", &mut disk), Err(DiskError::Io), "a damaged file is no vote");
    }

    #[test]
    fn the_initial_role_depends_on_the_state_file_and_the_log() {
        let end = |epoch, offset| OffsetAndEpoch { epoch: LeaderEpoch(epoch), offset: Offset(offset) };
        for (situation, stored, log_end, expected, start) in [
            ("new", None, end(0, 0), election(0, -1, -1), Start::Waits),
            ("led", Some(election(3, 1, 1)), end(3, 9), election(3, 1, 1), Start::WasLeader),
            (
                "voted for itself",
                Some(election(3, -1, 1)),
                end(2, 9),
                election(3, -1, 1),
                Start::WasCandidate,
            ),
            (
                "voted for itself, then followed",
                Some(election(3, 2, 1)),
                end(3, 9),
                election(3, 2, 1),
                Start::WasCandidate,
            ),
            ("followed", Some(election(3, 2, -1)), end(3, 9), election(3, 2, -1), Start::Follows),
            ("voted for another", Some(election(3, -1, 2)), end(2, 9), election(3, -1, 2), Start::Waits),
            (
                "log newer than the file",
                Some(election(3, 1, 1)),
                end(4, 9),
                election(4, -1, -1),
                Start::Waits,
            ),
        ] {
            assert_eq!(
                Election::after_restart(stored, BrokerId(1), log_end),
                (expected, start),
                "{situation}"
            );
        }
    }
}
